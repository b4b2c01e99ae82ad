package kvctl.storage;

import static kvctl.storage.StorageContract.DELHI_IDENTITY;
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
import kvctl.TestSet;
import kvctl.raft.Entry;
import kvctl.raft.HardState;
import kvctl.raft.RaftStore.RaftStateUpdate;
import kvctl.raft.RaftStore.RestoredState;
import kvctl.storage.common.DiskFaultHook;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.wal.RecordCodec;
import org.junit.jupiter.api.Test;

/**
 * Tests crash consistency by simulating a power failure before, during or after any I/O operation of either storage
 * thread. From the written and the synced data, the test builds a directory that the disk could contain at that point:
 * each unsynced sector has its old or new content, and recently created or deleted files may or may not exist. Every
 * such directory must contain all acknowledged data, and no replica may be marked as recovering (HAZARDS D4, D10).
 */
class PowerCutTest {
    private static final int CRASH_STATES = TestSet.IS_SOAK ? 3_000 : 150;
    private static final int STATES_PER_RUN = 50;
    private static final int SECTOR_BYTES = 512;
    private static final StorageConfig CONFIG = new StorageConfig(1 << 20, 0, 1_000, 256 << 10);

    @org.junit.jupiter.api.io.TempDir
    Path temp;

    private Random random;
    private Path dir;
    private int checkedStates;

    /**
     * The content of each file as of its last sync, by file name. WAL segments are not tracked, because each of their
     * writes is synchronous.
     */
    private final Map<String, byte[]> syncedFiles = new TreeMap<>();

    /** The acknowledged log entries, which must survive the next power failure. */
    private List<Entry> log;

    /** The save that is in flight, or null between saves. */
    private RaftStateUpdate inFlightSave;

    private HardState hardState;

    @Test
    void D10_D4_powerFailureAtAnyPointLosesNoAcknowledgedData() throws IOException {
        for (int run = 1; checkedStates < CRASH_STATES; run++) {
            random = new Random(run);
            dir = temp.resolve("run" + run);
            syncedFiles.clear();
            log = new ArrayList<>();
            inFlightSave = null;
            hardState = HardState.INITIAL;
            runWorkload(checkedStates + STATES_PER_RUN);
            deleteRecursively(dir);
        }
        System.out.printf("power failures: %d disk states checked, no data was lost%n", checkedStates);
    }

    private void runWorkload(int targetStates) {
        try (Storage storage = Storage.open(dir, DELHI_IDENTITY, CONFIG, new PowerFailureInjector())) {
            storage.save(
                    List.of(new RaftStateUpdate(2, new HardState(3, 1), null, StorageContract.entries(1, 3, 3), null)));
            while (checkedStates < targetStates) {
                int applied = (int) storage.groupTables(1).lastApplied();
                int action = random.nextInt(10);
                if (action < 6) {
                    saveRandomEntries(storage, applied);
                } else if (action < 9 && log.size() > applied) {
                    int to = applied + 1 + random.nextInt(log.size() - applied);
                    storage.applyAtomically(() -> {
                        storage.groupTables(1).table("rows").put(bytes("key" + random.nextInt(20)), randomBytes(5_000));
                        storage.groupTables(1).table("rows").put(bytes("last"), RecordCodec.encodeLogIndexKey(to));
                        storage.groupTables(1)
                                .setLastApplied(to, log.get(to - 1).term());
                    });
                } else {
                    storage.stateStore().startFlush();
                    storage.runMaintenance(0);
                }
            }
        }
    }

    private void saveRandomEntries(Storage storage, int applied) {
        boolean replaces = random.nextInt(5) == 0;
        int from = replaces ? applied + random.nextInt(log.size() - applied + 1) : log.size();
        long term = hardState.currentTerm() + (replaces ? 1 : 0);
        HardState next = replaces ? new HardState(term, random.nextInt(3)) : null;
        List<Entry> entries = new ArrayList<>();
        for (int i = 1; i <= 1 + random.nextInt(3); i++) {
            entries.add(Entry.ofCommand(from + i, term, randomBytes(random.nextInt(10) == 0 ? 60_000 : 2_000)));
        }
        RaftStateUpdate save = new RaftStateUpdate(1, next, null, entries, null);
        setInFlightSave(save);
        storage.save(List.of(save));
        recordAcknowledgedSave(save);
    }

    private synchronized void setInFlightSave(RaftStateUpdate save) {
        inFlightSave = save;
    }

    private synchronized void recordAcknowledgedSave(RaftStateUpdate save) {
        log = expectedLogAfterSave(save, save.entries().size());
        hardState = save.hardState() == null ? hardState : save.hardState();
        inFlightSave = null;
    }

    private List<Entry> expectedLogAfterSave(RaftStateUpdate save, int entryCount) {
        List<Entry> result =
                new ArrayList<>(log.subList(0, (int) save.entries().get(0).index() - 1));
        result.addAll(save.entries().subList(0, entryCount));
        return result;
    }

    private byte[] randomBytes(int maxBytes) {
        byte[] data = new byte[random.nextInt(maxBytes)];
        random.nextBytes(data);
        return data;
    }

    // ---- disk simulation

    /**
     * Simulates power failures at random I/O operations. It serializes the operations, so that the files can be
     * captured before and after each one.
     */
    private final class PowerFailureInjector implements DiskFaultHook {
        @Override
        public void beforeIo(String call) {}

        @Override
        public void interceptIo(String call, IoOperation body) throws IOException {
            synchronized (PowerCutTest.this) {
                boolean failsNow = log != null && random.nextInt(12) == 0;
                Map<String, byte[]> before = failsNow ? readFilesWithRetry(dir) : Map.of();
                body.run();
                if (failsNow) {
                    assertNothingIsLost(call, createCrashImage(call, before, readFilesWithRetry(dir)));
                }
                recordSyncedFiles(call);
            }
        }
    }

    /** Records the file contents that an I/O operation has made durable. */
    private void recordSyncedFiles(String call) throws IOException {
        if (call.equals("sync")) {
            Map<String, byte[]> now = readFilesWithRetry(dir);
            now.keySet().removeIf(name -> !name.startsWith("env"));
            syncedFiles.putAll(now); // All Xodus files are now durable, because only the last one had unsynced changes.
        } else if (call.equals("syncPromises")) {
            syncedFiles.put("promises", Files.readAllBytes(dir.resolve("promises")));
        } else if (call.equals("syncDirectory")) {
            syncedFiles.keySet().removeIf(name -> !Files.exists(dir.resolve(name)));
        }
    }

    private Path createCrashImage(String call, Map<String, byte[]> before, Map<String, byte[]> now) throws IOException {
        Path to = temp.resolve("cut" + checkedStates++);
        int writtenTenths = random.nextInt(11);
        Map<String, byte[]> all = new TreeMap<>(syncedFiles);
        all.putAll(now);
        for (Map.Entry<String, byte[]> file : all.entrySet()) {
            String name = file.getKey();
            byte[] old = name.startsWith("journal") ? before.get(name) : syncedFiles.get(name);
            boolean durable =
                    name.startsWith("journal") && !call.equals("syncJournal") && !call.equals("allocateJournal");
            boolean missing = !now.containsKey(name) || old == null;
            if (durable) {
                writeSparseFile(to.resolve(name), file.getValue());
            } else if (name.equals("mark") ? random.nextBoolean() : !missing || random.nextBoolean()) {
                writeSparseFile(to.resolve(name), tearSectors(old, file.getValue(), writtenTenths));
            }
        }
        return to;
    }

    private byte[] tearSectors(byte[] old, byte[] now, int writtenTenths) {
        byte[] result = now.clone();
        for (int at = 0; at < now.length; at += SECTOR_BYTES) {
            int end = Math.min(now.length, at + SECTOR_BYTES);
            if (random.nextInt(10) >= writtenTenths) {
                if (old == null || old.length < end) {
                    Arrays.fill(result, at, end, (byte) 0);
                } else {
                    System.arraycopy(old, at, result, at, end - at);
                }
            }
        }
        return result;
    }

    private static Map<String, byte[]> readFilesWithRetry(Path root) throws IOException {
        while (true) {
            try {
                return readFiles(root);
            } catch (NoSuchFileException | UncheckedIOException e) {
                continue; // The other thread has just renamed a file, so retry.
            }
        }
    }

    private static Map<String, byte[]> readFiles(Path root) throws IOException {
        Map<String, byte[]> files = new TreeMap<>();
        try (Stream<Path> all = Files.walk(root)) {
            for (Path each : all.filter(Files::isRegularFile).toList()) {
                String name = root.relativize(each).toString();
                if (!name.equals("reserve") && !name.equals("lock")) {
                    files.put(name, Files.readAllBytes(each));
                }
            }
        }
        return files;
    }

    /** Writes a sparse file, skipping blocks of zeros to save time. */
    private static void writeSparseFile(Path file, byte[] content) throws IOException {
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

    private static void deleteRecursively(Path directory) throws IOException {
        try (Stream<Path> all = Files.walk(directory)) {
            for (Path each : all.sorted((a, b) -> b.compareTo(a)).toList()) {
                Files.delete(each);
            }
        }
    }

    private static List<String> describeEntries(List<Entry> entries, int from) {
        return entries.subList(from, entries.size()).stream()
                .map(entry -> entry + " " + Arrays.hashCode(entry.command()))
                .toList();
    }

    private void assertNothingIsLost(String call, Path crashImage) throws IOException {
        String description = "%s, state %d, during %s".formatted(dir.getFileName(), checkedStates, call);
        try (Storage storage = Storage.open(crashImage, DELHI_IDENTITY, CONFIG)) {
            RestoredState restored = storage.loadRaftState(1);
            assertThat(restored.recovering()).as(description).isFalse();
            assertThat(storage.loadRaftState(2).recovering()).as(description).isFalse();
            int start = (int) restored.logStart().index();
            List<List<Entry>> possible = new ArrayList<>(List.of(log));
            for (int entryCount = 1;
                    inFlightSave != null && entryCount <= inFlightSave.entries().size();
                    entryCount++) {
                possible.add(expectedLogAfterSave(inFlightSave, entryCount));
            }
            assertThat(possible.stream().filter(each -> each.size() >= start).map(each -> describeEntries(each, start)))
                    .as(description)
                    .contains(describeEntries(restored.entries(), 0));
            assertThat(restored.hardState())
                    .as(description)
                    .isIn(
                            hardState,
                            inFlightSave == null || inFlightSave.hardState() == null
                                    ? hardState
                                    : inFlightSave.hardState());
            long applied = storage.groupTables(1).lastApplied();
            byte[] last = storage.groupTables(1).table("rows").get(bytes("last"));
            assertThat(last == null ? 0 : RecordCodec.decodeLogIndexKey(last))
                    .as(description)
                    .isEqualTo(applied);
            assertThat(applied)
                    .as(description)
                    .isBetween((long) start, start + (long) restored.entries().size());
        }
        deleteRecursively(crashImage);
    }
}
