package kvctl.storage;

import static kvctl.storage.StorageContract.DELHI;
import static kvctl.storage.StorageContract.append;
import static kvctl.storage.StorageContract.bytes;
import static kvctl.storage.StorageContract.cut;
import static kvctl.storage.StorageContract.entries;
import static kvctl.storage.StorageContract.log;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicInteger;
import kvctl.raft.Entry;
import kvctl.raft.HardState;
import kvctl.raft.Store.LogStart;
import kvctl.raft.Store.RestoredState;
import kvctl.raft.Store.Save;
import org.junit.jupiter.api.Test;

/** Tests the ordering of writes and syncs, I/O error handling and startup checks in a real data directory. */
class DiskHazardsTest extends DiskFixture {
    /** The timeout is generous because a child JVM has to start. */
    private static final Duration PATIENCE = Duration.ofSeconds(60);

    // ---- D1, D2, D6, D7

    @Test
    void D1_effectsAndAppliedIndexSurviveAKillTogether() throws IOException {
        Storage storage = open(dir);
        for (long index = 1; index <= 15; index++) {
            storage.save(append(1, entries(index, index, 1)));
            apply(storage, 1, index, 1);
            Storage copy = open(killed());
            assertThat(copy.restore(1).entries()).hasSize((int) index);
            byte[] last = copy.tables(1).table("rows").get(bytes("last"));
            assertThat(last == null ? 0 : Records.index(last))
                    .isEqualTo(copy.tables(1).lastApplied());
        }
    }

    @Test
    void D1_killedProcessLosesNothingThatItAcknowledged() throws Exception {
        for (int round = 0; round < 2; round++) {
            Path output = temp.resolve("output" + round);
            Process child = Child.start(dir, output);
            await().atMost(PATIENCE).until(() -> Files.readAllLines(output).size() > 40);
            child.destroyForcibly().waitFor();
            List<String> lines = Files.readAllLines(output);
            lines.removeIf(line -> !line.matches("\\d+"));
            long acknowledged = Long.parseLong(lines.get(lines.size() - 2)); // The last line may be truncated.
            Storage storage = open(dir);
            RestoredState restored = storage.restore(1);
            assertThat(restored.recovering()).isFalse();
            assertThat(restored.entries()).hasSizeGreaterThanOrEqualTo((int) acknowledged);
            assertThat(log(restored))
                    .isEqualTo(log(entries(1, restored.entries().size(), 1)));
            byte[] last = storage.tables(1).table("rows").get(bytes("last"));
            assertThat(last == null ? 0 : Records.index(last))
                    .isEqualTo(storage.tables(1).lastApplied());
            storage.close();
        }
    }

    @Test
    void D2_saveIsOnDiskBeforeItReturns() throws IOException {
        Storage storage = open(dir);
        for (int i = 1; i <= 20; i++) {
            resetCalls(-1);
            storage.save(append(1, entries(i, i, 1)));
            assertThat(syncs()).isEqualTo(1);
            assertThat(callsToSave()).containsExactly("writeJournal", "syncJournal");
            resetCalls(-1);
            apply(storage, 1, i, 1);
            assertThat(callsToSave()).isEmpty();
        }
        Storage copy = open(powerCut());
        assertThat(log(copy.restore(1))).isEqualTo(log(entries(1, 20, 1)));
        assertThat(copy.restore(1).recovering()).isFalse();
        assertThat(copy.tables(1).lastApplied()).as("the log brings it again").isZero();
    }

    @Test
    void D2_oneSyncServesAllGroups() {
        Storage storage = open(dir);
        resetCalls(-1);
        List<Save> saves = new ArrayList<>();
        for (int group = 1; group <= 50; group++) {
            saves.add(new Save(group, new HardState(1, 0), null, entries(1, 3, 1), null));
        }
        storage.save(saves);
        assertThat(syncs()).isEqualTo(1);
    }

    @Test
    void D2_rollOverToTheNextFileLosesNothing() throws IOException {
        Storage storage = open(dir);
        byte[] command = new byte[3 << 20];
        for (long index = 1; index <= 6; index++) {
            storage.save(append(1, List.of(Entry.command(index, 1, command))));
        }
        assertThat(Files.exists(dir.resolve("journal/3"))).isTrue();
        assertThat(open(powerCut()).restore(1).entries()).hasSize(6);
    }

    @Test
    void D6_effectsRunOnceEach() {
        Storage storage = open(dir);
        int[] runs = {0};
        for (int i = 1; i <= 200; i++) {
            storage.applyAtomically(() -> runs[0]++);
            storage.save(append(1, entries(i, i, 1)));
        }
        assertThat(runs[0]).isEqualTo(200);
    }

    @Test
    void D7_whatWasAppliedIsDurableWhenItsSegmentsAreGivenUp() throws IOException {
        Storage storage = open(dir);
        for (long index = 1; index <= 20; index++) {
            storage.save(append(1, List.of(Entry.command(index, 1, new byte[1 << 20]))));
            apply(storage, 1, index, 1);
            if (index % 3 == 0) {
                storage.maintain(0);
            }
            Storage copy = open(powerCut());
            RestoredState restored = copy.restore(1);
            assertThat(restored.recovering()).isFalse();
            assertThat(restored.logStart().index() + restored.entries().size()).isEqualTo(index);
            assertThat(copy.tables(1).lastApplied())
                    .isBetween(restored.logStart().index(), index);
            copy.close();
        }
        assertThat(open(powerCut()).restore(1).logStart().index()).isPositive();
    }

    // ---- D3

    @Test
    void D3_saveUnderAnInterruptIsDurableAndKeepsIt() throws IOException {
        Storage storage = open(dir);
        for (int i = 1; i <= 5; i++) {
            resetCalls(-1);
            Thread.currentThread().interrupt();
            storage.save(append(1, entries(i, i, 1)));
            assertThat(Thread.interrupted()).isTrue();
            assertThat(syncs()).isEqualTo(1);
            Thread.currentThread().interrupt();
            apply(storage, 1, i, 1);
            assertThat(Thread.interrupted()).isTrue();
        }
        assertThat(open(powerCut()).restore(1).entries()).hasSize(5);
    }

    @Test
    void D3_interruptBetweenWriteAndSyncDoesNotCloseTheFile() throws IOException {
        XodusFiles files = new XodusFiles(dir.resolve("env"));
        Storage storage = Storage.open(dir, DELHI, CONFIG, files);
        opened.add(storage);
        files.faults(call -> {
            if (call.equals("syncJournal")) {
                Thread.currentThread().interrupt();
            }
        });
        storage.save(append(1, entries(1, 1, 1)));
        storage.save(append(1, entries(2, 2, 1)));
        assertThat(Thread.interrupted()).isTrue();
        assertThat(open(killed()).restore(1).entries()).hasSize(2);
    }

    // ---- D8, D9

    /**
     * Writes enough data to trigger every kind of I/O operation on the write-ahead log and the tables, including those
     * of the background thread.
     */
    private static void writeMuch(Storage storage) {
        for (long index = 11; index <= 14; index++) {
            long applied = index;
            storage.save(append(1, List.of(Entry.command(index, 1, new byte[4 << 20]))));
            storage.applyAtomically(() -> {
                storage.tables(1).table("rows").put(bytes("a" + applied), new byte[4 << 20]);
                storage.tables(1).applied(applied, 1);
            });
            flush(storage);
        }
    }

    @Test
    void D8_errorAtAnyCallIsFinalAndNothingIsRetried() throws IOException {
        Storage healthy = open(temp.resolve("healthy"));
        healthy.save(append(1, entries(1, 10, 1)));
        resetCalls(-1);
        writeMuch(healthy);
        healthy.close();
        Set<String> sorts = new TreeSet<>(calls);
        assertThat(sorts).contains("writeJournal", "syncJournal", "write", "sync", "open", "trailer", "syncDirectory");
        sorts.remove("allocateJournal"); // A failed preallocation is retried when the file is needed.
        for (String sort : sorts) {
            for (int nth = 1; nth <= 2; nth++) {
                assertErrorIsFinal(sort, nth);
            }
        }
    }

    private void assertErrorIsFinal(String sort, int nth) throws IOException {
        Path at = temp.resolve(sort + nth);
        AtomicInteger left = new AtomicInteger(Integer.MAX_VALUE);
        AtomicInteger later = new AtomicInteger();
        Storage storage = Storage.open(at, DELHI, CONFIG, call -> {
            if (left.get() <= 0 && !call.equals("allocateJournal")) { // Preallocation only writes zeros for later use.
                later.incrementAndGet();
            }
            if (call.equals(sort) && left.decrementAndGet() == 0) {
                throw new IOException("injected EIO");
            }
        });
        opened.add(storage);
        storage.save(append(1, entries(1, 10, 1)));
        left.set(nth);
        try {
            writeMuch(storage);
            assertThat(left.get()).as(sort + " is rarer than " + nth).isPositive();
            return;
        } catch (StorageException e) {
            assertThat(e).hasStackTraceContaining("injected EIO");
        }
        int before = later.get();
        assertThatThrownBy(() -> storage.save(List.of())).isInstanceOf(StorageException.class);
        assertThatThrownBy(() -> storage.applyAtomically(() -> {})).isInstanceOf(StorageException.class);
        assertThatThrownBy(() -> storage.restore(1)).isInstanceOf(StorageException.class);
        storage.close();
        assertThat(later.get() - before).as("nothing more is written").isZero();
        Storage again = open(at);
        RestoredState restored = again.restore(1);
        assertThat(restored.recovering()).as(sort + nth).isFalse();
        assertThat(restored.logStart().index() + restored.entries().size()).isBetween(10L, 14L);
        again.close();
    }

    @Test
    void D8_errorOfTheCleanersThreadStopsTheStorage() throws IOException {
        XodusFiles files = new XodusFiles(dir.resolve("env"));
        Storage storage = Storage.open(dir, DELHI, CONFIG, files);
        opened.add(storage);
        storage.save(append(1, entries(1, 1, 1)));
        files.faults(call -> {
            throw new IOException("injected EIO");
        });
        assertThatThrownBy(files::syncDirectory).isInstanceOf(IllegalStateException.class);
        files.faults(call -> {});
        await().untilAsserted(
                        () -> assertThatThrownBy(() -> storage.maintain(0)).isInstanceOf(StorageException.class));
        assertThatThrownBy(() -> storage.save(append(1, entries(2, 2, 1)))).isInstanceOf(StorageException.class);
    }

    @Test
    void D8_errorOfAPromiseIsFinalAndThePromiseIsNotMade() throws IOException {
        for (String failing : List.of("writePromises", "syncPromises")) {
            Path at = temp.resolve(failing);
            boolean[] broken = new boolean[1];
            Storage storage = Storage.open(at, DELHI, CONFIG, call -> {
                if (broken[0] && call.equals(failing)) {
                    throw new IOException("injected EIO");
                }
            });
            opened.add(storage);
            storage.save(append(1, entries(1, 1, 1)));
            broken[0] = true;
            HardState vote = new HardState(7, 1);
            assertThatThrownBy(() -> storage.save(List.of(new Save(1, vote, null, List.of(), null))))
                    .isInstanceOf(StorageException.class)
                    .hasMessageContaining("injected EIO");
            broken[0] = false;
            assertThatThrownBy(() -> storage.save(List.of())).isInstanceOf(StorageException.class);
        }
    }

    @Test
    void D9_directoryThatCanNotBeSyncedIsRefused() {
        XodusFiles files = new XodusFiles(dir.resolve("env"));
        files.faults(call -> {
            if (call.equals("syncDirectory")) {
                throw new IOException("not supported");
            }
        });
        assertThatThrownBy(() -> Storage.open(dir, DELHI, CONFIG, files))
                .isInstanceOf(StorageException.class)
                .hasMessageContaining("syncDirectory")
                .hasMessageContaining("not supported");
    }

    @Test
    void D9_newFilesAreMadeKnownToTheirDirectory() throws IOException {
        Storage storage = open(dir);
        storage.save(append(1, entries(1, 10, 1)));
        resetCalls(-1);
        writeMuch(storage);
        assertThat(lastFile(dir).getFileName()).as("a second file").isNotEqualTo(Path.of("00000000000.xd"));
        assertThat(calls.indexOf("syncDirectory")).isGreaterThan(calls.indexOf("open"));
    }

    // ---- D14, D15, D16

    @Test
    void D14_logThatBeginsAfterTheStateIsRefused() {
        Storage storage = open(dir);
        storage.save(append(1, entries(1, 20, 1)));
        apply(storage, 1, 10, 1);
        assertThatThrownBy(() -> storage.save(cut(1, 11, 1))).isInstanceOf(StorageException.class);
        storage.close();
        Storage again = open(dir);
        assertThat(again.restore(1).entries()).as("nothing was cut").hasSize(20);
    }

    /** Simulates a power failure after a snapshot was installed but before the log recorded its new start. */
    @Test
    void D14_aLogThatEndsBeforeTheStateBeginsAnewBehindIt() {
        Storage storage = open(dir);
        storage.save(append(1, entries(1, 20, 1)));
        apply(storage, 1, 25, 2);
        storage.close();
        for (long last = 25; last < 28; last++) {
            Storage again = open(dir);
            RestoredState restored = again.restore(1);
            assertThat(restored.logStart()).isEqualTo(new LogStart(25, 2));
            assertThat(log(restored)).isEqualTo(log(entries(26, last, 2)));
            assertThat(restored.recovering()).isFalse();
            again.save(append(1, entries(last + 1, last + 1, 2)));
            again.close();
        }
    }

    @Test
    void D15_directoryInUseNamesItsOwner() throws Exception {
        open(dir);
        assertThatThrownBy(() -> open(dir))
                .isInstanceOf(StorageException.class)
                .hasMessage(
                        dir + " is in use by process " + ProcessHandle.current().pid());
        Path other = temp.resolve("other");
        Path output = temp.resolve("output");
        Process child = Child.start(other, output);
        try {
            await().atMost(PATIENCE).until(() -> Files.readString(output).startsWith("ready"));
            assertThatThrownBy(() -> open(other))
                    .isInstanceOf(StorageException.class)
                    .hasMessage(other + " is in use by process " + child.pid());
        } finally {
            child.destroyForcibly().waitFor();
        }
        assertThat(open(other).restore(1).recovering()).isFalse();
    }

    @Test
    void D15_failedOpenLeavesTheLockFree() {
        open(dir).close();
        Identity other = new Identity("c-1", "mumbai", 2);
        assertThatThrownBy(() -> Storage.open(dir, other, CONFIG))
                .isInstanceOf(StorageException.class)
                .hasMessage(
                        dir + " belongs to node delhi (id 1) of cluster c-1, not to node mumbai (id 2) of cluster c-1;"
                                + " choose another directory");
        assertThatThrownBy(() -> Storage.open(dir, new Identity("c-2", "delhi", 1), CONFIG))
                .hasMessageContaining("belongs to");
        open(dir);
    }

    @Test
    void D15_anotherFormatIsRefused() throws IOException {
        open(dir).close();
        stampFormat(HardStateFile.WITH_REPLICAS + 1);
        assertThatThrownBy(() -> open(dir))
                .isInstanceOf(StorageException.class)
                .hasMessageContaining("format " + (HardStateFile.WITH_REPLICAS + 1))
                .hasMessageContaining("use the newer release");
        stampFormat(Format2.FORMAT - 1);
        assertThatThrownBy(() -> open(dir))
                .isInstanceOf(StorageException.class)
                .hasMessageContaining("start with an empty directory");
    }

    private void stampFormat(int format) throws IOException {
        FileMetadataStore witness = new FileMetadataStore(dir, DiskFaults.NONE);
        for (int slot = 0; slot < 2; slot++) {
            byte[] content = witness.slot(slot);
            if (content != null) {
                content[3] = (byte) format;
                witness.slot(slot, content);
            }
        }
        witness.close();
    }

    @Test
    void D15_settingsFileOfXodusIsRefused() throws IOException {
        open(dir).close();
        Files.writeString(dir.resolve("env/exodus.properties"), "exodus.gc.enabled=false\n");
        assertThatThrownBy(() -> open(dir)).hasMessageContaining("exodus.properties");
    }

    @Test
    void S6_snapshotThatIsReadSlowlyIsReadToItsEnd() {
        Storage storage = open(dir);
        storage.save(append(1, entries(1, 10, 1)));
        storage.applyAtomically(() -> {
            for (int i = 0; i < 5; i++) {
                storage.tables(1).table("rows").put(bytes("key" + i), bytes("value"));
            }
            storage.tables(1).applied(10, 1);
        });
        var slow = storage.tables(1).openSnapshot();
        for (int chunk = 0; chunk < 5; chunk++) {
            assertThat(slow.read(1)).as("chunk " + chunk).isNotEmpty();
            storage.maintain(chunk * CONFIG.snapshotMaxMs());
        }
        slow.close();
    }

    @Test
    void D16_snapshotThatNobodyReadsIsTakenBack() {
        Storage storage = open(dir);
        storage.save(append(1, entries(1, 10, 1)));
        apply(storage, 1, 10, 1);
        var left = storage.tables(1).openSnapshot();
        storage.maintain(100);
        var fresh = storage.tables(1).openSnapshot();
        storage.maintain(100 + CONFIG.snapshotMaxMs() - 1);
        assertThat(left.read(1)).isNotEmpty();
        storage.maintain(200 + CONFIG.snapshotMaxMs());
        storage.maintain(200 + 2 * CONFIG.snapshotMaxMs() - 1);
        assertThat(fresh.read(1)).isNull();
        storage.maintain(200 + 2 * CONFIG.snapshotMaxMs());
        assertThat(left.read(1)).isNull();
        left.close();
        fresh.close();
        storage.save(append(1, entries(11, 11, 1)));
    }
}
