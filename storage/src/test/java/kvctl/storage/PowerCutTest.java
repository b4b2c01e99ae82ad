package kvctl.storage;

import static kvctl.storage.StorageContract.DELHI;
import static kvctl.storage.StorageContract.bytes;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.Stream;
import kvctl.raft.Entry;
import kvctl.raft.HardState;
import kvctl.raft.Store.RestoredState;
import kvctl.raft.Store.Save;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests crash consistency by simulating a power failure before, during or after any I/O operation of either storage
 * thread. From the written and the synced data, the test builds a directory that the disk could contain at that point:
 * each unsynced sector has its old or new content, and recently created or deleted files may or may not exist. Every
 * such directory must contain all acknowledged data, and no replica may be marked as recovering (HAZARDS D4, D10).
 */
@Timeout(3_000)
class PowerCutTest {
    private static final int STATES = "full".equals(System.getProperty("kvctl.rounds")) ? 20_000 : 150;
    private static final int STATES_PER_RUN = 50;
    private static final int SECTOR_BYTES = 512;
    private static final StorageConfig CONFIG = new StorageConfig(1 << 20, 0, 1_000, 64, 256 << 10);

    @org.junit.jupiter.api.io.TempDir
    Path temp;

    private Random random;
    private Path dir;
    private int states;

    /**
     * The content of each file as of its last sync, by file name. WAL segments are not tracked, because each of their
     * writes is synchronous.
     */
    private final Map<String, byte[]> synced = new TreeMap<>();

    /** The acknowledged log entries, which must survive the next power failure. */
    private List<Entry> log;

    /** The save that is in flight, or null between saves. */
    private Save under;

    private HardState promise;

    @Test
    void D10_D4_whereverThePowerFailsNothingAcknowledgedIsLost() throws IOException {
        for (int run = 1; states < STATES; run++) {
            random = new Random(run);
            dir = temp.resolve("run" + run);
            synced.clear();
            log = new ArrayList<>();
            under = null;
            promise = HardState.INITIAL;
            write(states + STATES_PER_RUN);
            delete(dir);
        }
        System.out.printf("power cuts: %d states of a disk, nothing was lost%n", states);
    }

    private void write(int enough) {
        try (Storage storage = Storage.open(dir, DELHI, CONFIG, new Calls())) {
            storage.save(List.of(new Save(2, new HardState(3, 1), null, StorageContract.entries(1, 3, 3), null)));
            while (states < enough) {
                int applied = (int) storage.tables(1).lastApplied();
                int what = random.nextInt(10);
                if (what < 6) {
                    save(storage, applied);
                } else if (what < 9 && log.size() > applied) {
                    int to = applied + 1 + random.nextInt(log.size() - applied);
                    storage.applyAtomically(() -> {
                        storage.tables(1).table("rows").put(bytes("key" + random.nextInt(20)), noise(5_000));
                        storage.tables(1).table("rows").put(bytes("last"), Records.indexKey(to));
                        storage.tables(1).applied(to, log.get(to - 1).term());
                    });
                } else {
                    storage.maintain(0);
                }
            }
        }
    }

    private void save(Storage storage, int applied) {
        boolean replaces = random.nextInt(5) == 0;
        int from = replaces ? applied + random.nextInt(log.size() - applied + 1) : log.size();
        long term = promise.currentTerm() + (replaces ? 1 : 0);
        HardState next = replaces ? new HardState(term, random.nextInt(3)) : null;
        List<Entry> entries = new ArrayList<>();
        for (int i = 1; i <= 1 + random.nextInt(3); i++) {
            entries.add(Entry.command(from + i, term, noise(random.nextInt(10) == 0 ? 60_000 : 2_000)));
        }
        Save save = new Save(1, next, null, entries, null);
        set(save);
        storage.save(List.of(save));
        acknowledge(save);
    }

    private synchronized void set(Save save) {
        under = save;
    }

    private synchronized void acknowledge(Save save) {
        log = with(save, save.entries().size());
        promise = save.hardState() == null ? promise : save.hardState();
        under = null;
    }

    private List<Entry> with(Save save, int first) {
        List<Entry> result =
                new ArrayList<>(log.subList(0, (int) save.entries().get(0).index() - 1));
        result.addAll(save.entries().subList(0, first));
        return result;
    }

    private byte[] noise(int most) {
        byte[] noise = new byte[random.nextInt(most)];
        random.nextBytes(noise);
        return noise;
    }

    // ---- disk simulation

    /**
     * Simulates power failures at random I/O operations. It serializes the operations, so that the files can be
     * captured before and after each one.
     */
    private final class Calls implements DiskFaults {
        @Override
        public void before(String call) {}

        @Override
        public void around(String call, Call body) throws IOException {
            synchronized (PowerCutTest.this) {
                boolean cuts = log != null && random.nextInt(12) == 0;
                Map<String, byte[]> before = cuts ? files(dir) : Map.of();
                body.run();
                if (cuts) {
                    assertNothingIsLost(call, cut(call, before, files(dir)));
                }
                note(call);
            }
        }
    }

    /** Records the file contents that an I/O operation has made durable. */
    private void note(String call) throws IOException {
        if (call.equals("sync")) {
            Map<String, byte[]> now = files(dir);
            now.keySet().removeIf(name -> !name.startsWith("env"));
            synced.putAll(now); // Only the last file has changed since it was last synced.
        } else if (call.equals("syncPromises")) {
            synced.put("promises", Files.readAllBytes(dir.resolve("promises")));
        } else if (call.equals("syncDirectory")) {
            synced.keySet().removeIf(name -> !Files.exists(dir.resolve(name)));
        }
    }

    private Path cut(String call, Map<String, byte[]> before, Map<String, byte[]> now) throws IOException {
        Path to = temp.resolve("cut" + states++);
        int newOfTen = random.nextInt(11);
        Map<String, byte[]> all = new TreeMap<>(synced);
        all.putAll(now);
        for (Map.Entry<String, byte[]> file : all.entrySet()) {
            String name = file.getKey();
            byte[] old = name.startsWith("journal") ? before.get(name) : synced.get(name);
            boolean durable =
                    name.startsWith("journal") && !call.equals("syncJournal") && !call.equals("allocateJournal");
            boolean missing = !now.containsKey(name) || old == null;
            if (durable) {
                put(to.resolve(name), file.getValue());
            } else if (name.equals("mark") ? random.nextBoolean() : !missing || random.nextBoolean()) {
                put(to.resolve(name), torn(old, file.getValue(), newOfTen));
            }
        }
        return to;
    }

    private byte[] torn(byte[] old, byte[] now, int newOfTen) {
        byte[] result = now.clone();
        for (int at = 0; at < now.length; at += SECTOR_BYTES) {
            int end = Math.min(now.length, at + SECTOR_BYTES);
            if (random.nextInt(10) >= newOfTen) {
                if (old == null || old.length < end) {
                    Arrays.fill(result, at, end, (byte) 0);
                } else {
                    System.arraycopy(old, at, result, at, end - at);
                }
            }
        }
        return result;
    }

    private static Map<String, byte[]> files(Path at) throws IOException {
        while (true) {
            try {
                return filesNow(at);
            } catch (NoSuchFileException | UncheckedIOException e) {
                continue; // The other thread has just renamed a file, so retry.
            }
        }
    }

    private static Map<String, byte[]> filesNow(Path at) throws IOException {
        Map<String, byte[]> files = new TreeMap<>();
        try (Stream<Path> all = Files.walk(at)) {
            for (Path each : all.filter(Files::isRegularFile).toList()) {
                String name = at.relativize(each).toString();
                if (!name.equals("reserve") && !name.equals("lock")) {
                    files.put(name, Files.readAllBytes(each));
                }
            }
        }
        return files;
    }

    /** Writes a sparse file, skipping blocks of zeros to save time. */
    private static void put(Path file, byte[] content) throws IOException {
        Files.createDirectories(file.getParent());
        byte[] zeros = new byte[4_096];
        try (RandomAccessFile out = new RandomAccessFile(file.toFile(), "rw")) {
            out.setLength(content.length);
            for (int at = 0; at < content.length; at += zeros.length) {
                int end = Math.min(content.length, at + zeros.length);
                if (!Arrays.equals(content, at, end, zeros, 0, end - at)) {
                    out.seek(at);
                    out.write(content, at, end - at);
                }
            }
        }
    }

    private static void delete(Path folder) throws IOException {
        try (Stream<Path> all = Files.walk(folder)) {
            for (Path each : all.sorted((a, b) -> b.compareTo(a)).toList()) {
                Files.delete(each);
            }
        }
    }

    private static List<String> text(List<Entry> entries, int from) {
        return entries.subList(from, entries.size()).stream()
                .map(entry -> entry + " " + Arrays.hashCode(entry.command()))
                .toList();
    }

    private void assertNothingIsLost(String call, Path cut) throws IOException {
        String what = "%s, state %d, during %s".formatted(dir.getFileName(), states, call);
        try (Storage storage = Storage.open(cut, DELHI, CONFIG)) {
            RestoredState restored = storage.restore(1);
            assertThat(restored.recovering()).as(what).isFalse();
            assertThat(storage.restore(2).recovering()).as(what).isFalse();
            int start = (int) restored.logStart().index();
            List<List<Entry>> possible = new ArrayList<>(List.of(log));
            for (int first = 1; under != null && first <= under.entries().size(); first++) {
                possible.add(with(under, first));
            }
            assertThat(possible.stream().filter(each -> each.size() >= start).map(each -> text(each, start)))
                    .as(what)
                    .contains(text(restored.entries(), 0));
            assertThat(restored.hardState())
                    .as(what)
                    .isIn(promise, under == null || under.hardState() == null ? promise : under.hardState());
            long applied = storage.tables(1).lastApplied();
            byte[] last = storage.tables(1).table("rows").get(bytes("last"));
            assertThat(last == null ? 0 : Records.index(last)).as(what).isEqualTo(applied);
            assertThat(applied)
                    .as(what)
                    .isBetween((long) start, start + (long) restored.entries().size());
        }
        delete(cut);
    }
}
