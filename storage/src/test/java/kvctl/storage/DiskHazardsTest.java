package kvctl.storage;

import static kvctl.storage.StorageContract.DELHI_IDENTITY;
import static kvctl.storage.StorageContract.bytes;
import static kvctl.storage.StorageContract.describeLog;
import static kvctl.storage.StorageContract.entries;
import static kvctl.storage.StorageContract.updateWithEntries;
import static kvctl.storage.StorageContract.updateWithLogStart;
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
import kvctl.raft.RaftStore.LogStart;
import kvctl.raft.RaftStore.RaftStateUpdate;
import kvctl.raft.RaftStore.RestoredState;
import kvctl.storage.common.DiskFaultHook;
import kvctl.storage.common.StorageException;
import kvctl.storage.common.StorageIdentity;
import kvctl.storage.upgrade.FromFormat2Upgrader;
import kvctl.storage.wal.FileMetadataStore;
import kvctl.storage.wal.HardStateFile;
import kvctl.storage.wal.RecordCodec;
import kvctl.storage.xodus.XodusLogFiles;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the ordering of writes and syncs, I/O error handling and startup checks in a real data directory. */
@Tag("ci")
class DiskHazardsTest extends DiskFixture {
    /** The timeout is generous because a child JVM has to start. */
    private static final Duration CHILD_TIMEOUT = Duration.ofSeconds(60);

    // ---- durability and atomicity (HAZARDS D1, D2, D6, D7)

    @Test
    void D1_tableWritesAndAppliedIndexSurviveAKillTogether() throws IOException {
        Storage storage = openStorage(dir);
        for (long index = 1; index <= 15; index++) {
            storage.save(updateWithEntries(1, entries(index, index, 1)));
            applyUpTo(storage, 1, index, 1);
            Storage copy = openStorage(copyAsIfKilled());
            assertThat(copy.loadRaftState(1).entries()).hasSize((int) index);
            byte[] last = copy.groupTables(1).table("rows").get(bytes("last"));
            assertThat(last == null ? 0 : RecordCodec.decodeLogIndexKey(last))
                    .isEqualTo(copy.groupTables(1).lastApplied());
        }
    }

    @Test
    void D1_killedProcessLosesNoAcknowledgedEntry() throws Exception {
        for (int round = 0; round < 2; round++) {
            Path output = temp.resolve("output" + round);
            Process child = StorageChildProcess.start(dir, output);
            await().atMost(CHILD_TIMEOUT).until(() -> Files.readAllLines(output).size() > 40);
            child.destroyForcibly().waitFor();
            List<String> lines = Files.readAllLines(output);
            lines.removeIf(line -> !line.matches("\\d+"));
            // Skip the last line of the killed process's output, which may be truncated.
            long acknowledged = Long.parseLong(lines.get(lines.size() - 2));
            Storage storage = openStorage(dir);
            RestoredState restored = storage.loadRaftState(1);
            assertThat(restored.recovering()).isFalse();
            assertThat(restored.entries()).hasSizeGreaterThanOrEqualTo((int) acknowledged);
            assertThat(describeLog(restored))
                    .isEqualTo(describeLog(entries(1, restored.entries().size(), 1)));
            byte[] last = storage.groupTables(1).table("rows").get(bytes("last"));
            assertThat(last == null ? 0 : RecordCodec.decodeLogIndexKey(last))
                    .isEqualTo(storage.groupTables(1).lastApplied());
            storage.close();
        }
    }

    @Test
    void D2_saveIsDurableBeforeItReturns() throws IOException {
        Storage storage = openStorage(dir);
        for (int i = 1; i <= 20; i++) {
            resetIoCallsAndFailAt(-1);
            storage.save(updateWithEntries(1, entries(i, i, 1)));
            assertThat(walSyncCount()).isEqualTo(1);
            assertThat(ioCallsExceptPreallocation()).containsExactly("writeJournal", "syncJournal");
            resetIoCallsAndFailAt(-1);
            applyUpTo(storage, 1, i, 1);
            assertThat(ioCallsExceptPreallocation()).isEmpty();
        }
        Storage copy = openStorage(copyAsIfPowerFailed());
        assertThat(describeLog(copy.loadRaftState(1))).isEqualTo(describeLog(entries(1, 20, 1)));
        assertThat(copy.loadRaftState(1).recovering()).isFalse();
        assertThat(copy.groupTables(1).lastApplied())
                .as("applied again from the log")
                .isZero();
    }

    @Test
    void D2_saveOfManyGroupsUsesOneSync() {
        Storage storage = openStorage(dir);
        resetIoCallsAndFailAt(-1);
        List<RaftStateUpdate> saves = new ArrayList<>();
        for (int group = 1; group <= 50; group++) {
            saves.add(new RaftStateUpdate(group, new HardState(1, 0), null, entries(1, 3, 1), null));
        }
        storage.save(saves);
        assertThat(walSyncCount()).isEqualTo(1);
    }

    @Test
    void D2_segmentRolloverLosesNoEntries() throws IOException {
        Storage storage = openStorage(dir);
        byte[] command = new byte[3 << 20];
        for (long index = 1; index <= 6; index++) {
            storage.save(updateWithEntries(1, List.of(Entry.ofCommand(index, 1, command))));
        }
        assertThat(Files.exists(dir.resolve("journal/3"))).isTrue();
        assertThat(openStorage(copyAsIfPowerFailed()).loadRaftState(1).entries())
                .hasSize(6);
    }

    @Test
    void D6_eachTransactionRunsExactlyOnce() {
        Storage storage = openStorage(dir);
        int[] runs = {0};
        for (int i = 1; i <= 200; i++) {
            storage.applyAtomically(() -> runs[0]++);
            storage.save(updateWithEntries(1, entries(i, i, 1)));
        }
        assertThat(runs[0]).isEqualTo(200);
    }

    @Test
    void D7_appliedStateIsDurableBeforeItsSegmentsAreReleased() throws IOException {
        Storage storage = openStorage(dir);
        for (long index = 1; index <= 20; index++) {
            storage.save(updateWithEntries(1, List.of(Entry.ofCommand(index, 1, new byte[1 << 20]))));
            applyUpTo(storage, 1, index, 1);
            if (index % 3 == 0) {
                storage.stateStore().startFlush();
                storage.runMaintenance(0);
            }
            Storage copy = openStorage(copyAsIfPowerFailed());
            RestoredState restored = copy.loadRaftState(1);
            assertThat(restored.recovering()).isFalse();
            assertThat(restored.logStart().index() + restored.entries().size()).isEqualTo(index);
            assertThat(copy.groupTables(1).lastApplied())
                    .isBetween(restored.logStart().index(), index);
            copy.close();
        }
        assertThat(openStorage(copyAsIfPowerFailed())
                        .loadRaftState(1)
                        .logStart()
                        .index())
                .isPositive();
    }

    // ---- thread interrupts (HAZARDS D3)

    @Test
    void D3_interruptedSaveIsDurableAndPreservesInterruptStatus() throws IOException {
        Storage storage = openStorage(dir);
        for (int i = 1; i <= 5; i++) {
            resetIoCallsAndFailAt(-1);
            Thread.currentThread().interrupt();
            storage.save(updateWithEntries(1, entries(i, i, 1)));
            assertThat(Thread.interrupted()).isTrue();
            assertThat(walSyncCount()).isEqualTo(1);
            Thread.currentThread().interrupt();
            applyUpTo(storage, 1, i, 1);
            assertThat(Thread.interrupted()).isTrue();
        }
        assertThat(openStorage(copyAsIfPowerFailed()).loadRaftState(1).entries())
                .hasSize(5);
    }

    @Test
    void D3_interruptBetweenWriteAndSyncDoesNotCloseTheFile() throws IOException {
        XodusLogFiles files = new XodusLogFiles(dir.resolve("env"));
        Storage storage = Storage.open(dir, DELHI_IDENTITY, CONFIG, files);
        opened.add(storage);
        files.setFaultHook(call -> {
            if (call.equals("syncJournal")) {
                Thread.currentThread().interrupt();
            }
        });
        storage.save(updateWithEntries(1, entries(1, 1, 1)));
        storage.save(updateWithEntries(1, entries(2, 2, 1)));
        assertThat(Thread.interrupted()).isTrue();
        assertThat(openStorage(copyAsIfKilled()).loadRaftState(1).entries()).hasSize(2);
    }

    // ---- I/O errors and directory syncs (HAZARDS D8, D9)

    /**
     * Writes enough data to trigger every kind of I/O operation on the write-ahead log and the tables, including those
     * of the background thread.
     */
    private static void exerciseAllIoOperations(Storage storage) {
        for (long index = 11; index <= 14; index++) {
            long applied = index;
            storage.save(updateWithEntries(1, List.of(Entry.ofCommand(index, 1, new byte[4 << 20]))));
            storage.applyAtomically(() -> {
                storage.groupTables(1).table("rows").put(bytes("a" + applied), new byte[4 << 20]);
                storage.groupTables(1).setLastApplied(applied, 1);
            });
            flushTables(storage);
        }
    }

    @Test
    void D8_anyIoErrorIsFatalAndNeverRetried() throws IOException {
        Storage healthy = openStorage(temp.resolve("healthy"));
        healthy.save(updateWithEntries(1, entries(1, 10, 1)));
        resetIoCallsAndFailAt(-1);
        exerciseAllIoOperations(healthy);
        healthy.close();
        Set<String> operations = new TreeSet<>(ioCalls);
        assertThat(operations)
                .contains(
                        "writeJournal",
                        "syncJournal",
                        "write",
                        "writeBack",
                        "sync",
                        "open",
                        "trailer",
                        "syncDirectory");
        // A failed WAL segment preallocation is not fatal: it is retried when the file is needed.
        operations.remove("allocateJournal");
        for (String operation : operations) {
            for (int nth = 1; nth <= 2; nth++) {
                assertIoErrorIsFatal(operation, nth);
            }
        }
    }

    private void assertIoErrorIsFatal(String operation, int nth) throws IOException {
        Path dataDir = temp.resolve(operation + nth);
        AtomicInteger callsUntilFailure = new AtomicInteger(Integer.MAX_VALUE);
        AtomicInteger callsAfterFailure = new AtomicInteger();
        Storage storage = Storage.open(dataDir, DELHI_IDENTITY, CONFIG, call -> {
            if (callsUntilFailure.get() <= 0 && !call.equals("allocateJournal")) {
                // Ignore WAL segment preallocation, which only writes zeros for later use.
                callsAfterFailure.incrementAndGet();
            }
            if (call.equals(operation) && callsUntilFailure.decrementAndGet() == 0) {
                throw new IOException("injected EIO");
            }
        });
        opened.add(storage);
        storage.save(updateWithEntries(1, entries(1, 10, 1)));
        callsUntilFailure.set(nth);
        try {
            exerciseAllIoOperations(storage);
            assertThat(callsUntilFailure.get())
                    .as(operation + " occurs fewer times than " + nth)
                    .isPositive();
            return;
        } catch (StorageException e) {
            assertThat(e).hasStackTraceContaining("injected EIO");
        }
        int before = callsAfterFailure.get();
        assertThatThrownBy(() -> storage.save(List.of())).isInstanceOf(StorageException.class);
        assertThatThrownBy(() -> storage.applyAtomically(() -> {})).isInstanceOf(StorageException.class);
        assertThatThrownBy(() -> storage.loadRaftState(1)).isInstanceOf(StorageException.class);
        storage.close();
        assertThat(callsAfterFailure.get() - before)
                .as("nothing more is written")
                .isZero();
        Storage reopened = openStorage(dataDir);
        RestoredState restored = reopened.loadRaftState(1);
        assertThat(restored.recovering()).as(operation + nth).isFalse();
        assertThat(restored.logStart().index() + restored.entries().size()).isBetween(10L, 14L);
        reopened.close();
    }

    @Test
    void D8_ioErrorOnCleanerThreadStopsTheStorage() throws IOException {
        XodusLogFiles files = new XodusLogFiles(dir.resolve("env"));
        Storage storage = Storage.open(dir, DELHI_IDENTITY, CONFIG, files);
        opened.add(storage);
        storage.save(updateWithEntries(1, entries(1, 1, 1)));
        files.setFaultHook(call -> {
            throw new IOException("injected EIO");
        });
        assertThatThrownBy(files::syncDirectory).isInstanceOf(IllegalStateException.class);
        files.setFaultHook(call -> {});
        await().atMost(Duration.ofMinutes(2))
                .untilAsserted(() ->
                        assertThatThrownBy(() -> storage.runMaintenance(0)).isInstanceOf(StorageException.class));
        assertThatThrownBy(() -> storage.save(updateWithEntries(1, entries(2, 2, 1))))
                .isInstanceOf(StorageException.class);
    }

    @Test
    void D8_failedHardStateWriteIsFatalAndNotAcknowledged() throws IOException {
        for (String failing : List.of("writePromises", "syncPromises")) {
            Path dataDir = temp.resolve(failing);
            boolean[] broken = new boolean[1];
            Storage storage = Storage.open(dataDir, DELHI_IDENTITY, CONFIG, call -> {
                if (broken[0] && call.equals(failing)) {
                    throw new IOException("injected EIO");
                }
            });
            opened.add(storage);
            storage.save(updateWithEntries(1, entries(1, 1, 1)));
            broken[0] = true;
            HardState vote = new HardState(7, 1);
            assertThatThrownBy(() -> storage.save(List.of(new RaftStateUpdate(1, vote, null, List.of(), null))))
                    .isInstanceOf(StorageException.class)
                    .hasMessageContaining("injected EIO");
            broken[0] = false;
            assertThatThrownBy(() -> storage.save(List.of())).isInstanceOf(StorageException.class);
        }
    }

    @Test
    void D9_openFailsIfDirectoryCannotBeSynced() {
        XodusLogFiles files = new XodusLogFiles(dir.resolve("env"));
        files.setFaultHook(call -> {
            if (call.equals("syncDirectory")) {
                throw new IOException("not supported");
            }
        });
        assertThatThrownBy(() -> Storage.open(dir, DELHI_IDENTITY, CONFIG, files))
                .isInstanceOf(StorageException.class)
                .hasMessageContaining("syncDirectory")
                .hasMessageContaining("not supported");
    }

    @Test
    void D9_directoryIsSyncedAfterCreatingAFile() throws IOException {
        Storage storage = openStorage(dir);
        storage.save(updateWithEntries(1, entries(1, 10, 1)));
        resetIoCallsAndFailAt(-1);
        exerciseAllIoOperations(storage);
        assertThat(lastXodusFile(dir).getFileName()).as("a second file").isNotEqualTo(Path.of("00000000000.xd"));
        assertThat(ioCalls.indexOf("syncDirectory")).isGreaterThan(ioCalls.indexOf("open"));
    }

    // ---- log consistency, startup checks and idle snapshots (HAZARDS D14, D15, D16)

    @Test
    void D14_logStartBeyondAppliedIndexIsRejected() {
        Storage storage = openStorage(dir);
        storage.save(updateWithEntries(1, entries(1, 20, 1)));
        applyUpTo(storage, 1, 10, 1);
        assertThatThrownBy(() -> storage.save(updateWithLogStart(1, 11, 1))).isInstanceOf(StorageException.class);
        storage.close();
        Storage reopened = openStorage(dir);
        assertThat(reopened.loadRaftState(1).entries()).as("nothing was cut").hasSize(20);
    }

    /** Simulates a power failure after a snapshot was installed but before the log recorded its new start. */
    @Test
    void D14_logEndingBeforeAppliedIndexRestartsAfterThatIndex() {
        Storage storage = openStorage(dir);
        storage.save(updateWithEntries(1, entries(1, 20, 1)));
        applyUpTo(storage, 1, 25, 2);
        storage.close();
        for (long last = 25; last < 28; last++) {
            Storage reopened = openStorage(dir);
            RestoredState restored = reopened.loadRaftState(1);
            assertThat(restored.logStart()).isEqualTo(new LogStart(25, 2));
            assertThat(describeLog(restored)).isEqualTo(describeLog(entries(26, last, 2)));
            assertThat(restored.recovering()).isFalse();
            reopened.save(updateWithEntries(1, entries(last + 1, last + 1, 2)));
            reopened.close();
        }
    }

    @Test
    void D15_lockedDirectoryErrorReportsOwnerPid() throws Exception {
        openStorage(dir);
        assertThatThrownBy(() -> openStorage(dir))
                .isInstanceOf(StorageException.class)
                .hasMessage(
                        dir + " is in use by process " + ProcessHandle.current().pid());
        Path other = temp.resolve("other");
        Path output = temp.resolve("output");
        Process child = StorageChildProcess.start(other, output);
        try {
            await().atMost(CHILD_TIMEOUT)
                    .until(() -> Files.readString(output).lines().anyMatch(line -> line.startsWith("ready")));
            assertThatThrownBy(() -> openStorage(other))
                    .isInstanceOf(StorageException.class)
                    .hasMessage(other + " is in use by process " + child.pid());
        } finally {
            child.destroyForcibly().waitFor();
        }
        assertThat(openStorage(other).loadRaftState(1).recovering()).isFalse();
    }

    @Test
    void D15_failedOpenReleasesTheLock() {
        openStorage(dir).close();
        StorageIdentity other = new StorageIdentity("c-1", "mumbai", 2);
        assertThatThrownBy(() -> Storage.open(dir, other, CONFIG))
                .isInstanceOf(StorageException.class)
                .hasMessage(
                        dir + " belongs to node delhi (id 1) of cluster c-1, not to node mumbai (id 2) of cluster c-1;"
                                + " choose another directory");
        assertThatThrownBy(() -> Storage.open(dir, new StorageIdentity("c-2", "delhi", 1), CONFIG))
                .hasMessageContaining("belongs to");
        openStorage(dir);
    }

    @Test
    void D15_unsupportedFormatIsRejected() throws IOException {
        openStorage(dir).close();
        overwriteFormatVersion(HardStateFile.FORMAT_WITH_REPLICA_IDS + 1);
        assertThatThrownBy(() -> openStorage(dir))
                .isInstanceOf(StorageException.class)
                .hasMessageContaining("format " + (HardStateFile.FORMAT_WITH_REPLICA_IDS + 1))
                .hasMessageContaining("use the newer release");
        overwriteFormatVersion(FromFormat2Upgrader.FORMAT - 1);
        assertThatThrownBy(() -> openStorage(dir))
                .isInstanceOf(StorageException.class)
                .hasMessageContaining("start with an empty directory");
    }

    private void overwriteFormatVersion(int format) throws IOException {
        FileMetadataStore metadataStore = new FileMetadataStore(dir, DiskFaultHook.NONE);
        for (int slot = 0; slot < 2; slot++) {
            byte[] content = metadataStore.readHardStateSlot(slot);
            if (content != null) {
                content[3] = (byte) format;
                metadataStore.writeHardStateSlot(slot, content);
            }
        }
        metadataStore.close();
    }

    @Test
    void D15_xodusPropertiesFileIsRejected() throws IOException {
        openStorage(dir).close();
        Files.writeString(dir.resolve("env/exodus.properties"), "exodus.gc.enabled=false\n");
        assertThatThrownBy(() -> openStorage(dir)).hasMessageContaining("exodus.properties");
    }

    @Test
    void S6_slowlyReadSnapshotDoesNotExpire() {
        Storage storage = openStorage(dir);
        storage.save(updateWithEntries(1, entries(1, 10, 1)));
        storage.applyAtomically(() -> {
            for (int i = 0; i < 5; i++) {
                storage.groupTables(1).table("rows").put(bytes("key" + i), bytes("value"));
            }
            storage.groupTables(1).setLastApplied(10, 1);
        });
        var slow = storage.groupTables(1).openSnapshot();
        for (int chunk = 0; chunk < 5; chunk++) {
            assertThat(slow.read(1)).as("chunk " + chunk).isNotEmpty();
            storage.runMaintenance(chunk * CONFIG.snapshotIdleTimeoutMs());
        }
        slow.close();
    }

    @Test
    void D16_idleSnapshotExpires() {
        Storage storage = openStorage(dir);
        storage.save(updateWithEntries(1, entries(1, 10, 1)));
        applyUpTo(storage, 1, 10, 1);
        var older = storage.groupTables(1).openSnapshot();
        storage.runMaintenance(100);
        var fresh = storage.groupTables(1).openSnapshot();
        storage.runMaintenance(100 + CONFIG.snapshotIdleTimeoutMs() - 1);
        assertThat(older.read(1)).isNotEmpty();
        storage.runMaintenance(200 + CONFIG.snapshotIdleTimeoutMs());
        storage.runMaintenance(200 + 2 * CONFIG.snapshotIdleTimeoutMs() - 1);
        assertThat(fresh.read(1)).isNull();
        storage.runMaintenance(200 + 2 * CONFIG.snapshotIdleTimeoutMs());
        assertThat(older.read(1)).isNull();
        older.close();
        fresh.close();
        storage.save(updateWithEntries(1, entries(11, 11, 1)));
    }
}
