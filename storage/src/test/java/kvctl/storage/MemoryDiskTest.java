package kvctl.storage;

import static kvctl.storage.StorageContract.DELHI_IDENTITY;
import static kvctl.storage.StorageContract.bytes;
import static kvctl.storage.StorageContract.decodeUtf8;
import static kvctl.storage.StorageContract.describeLog;
import static kvctl.storage.StorageContract.entries;
import static kvctl.storage.StorageContract.entry;
import static kvctl.storage.StorageContract.readSnapshotChunks;
import static kvctl.storage.StorageContract.updateWithEntries;
import static kvctl.storage.StorageContract.updateWithHardState;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import kvctl.raft.Entry;
import kvctl.raft.HardState;
import kvctl.raft.RaftStore.LogStart;
import kvctl.raft.RaftStore.RaftStateUpdate;
import kvctl.raft.RaftStore.RestoredState;
import kvctl.raft.StateMachine;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.common.StorageException;
import kvctl.storage.wal.HardStateFile;
import kvctl.storage.wal.WalSegments;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests storage recovery from crashes, lost writes and I/O errors that are injected at precise points of a simulated
 * disk.
 */
class MemoryDiskTest {
    private final MemoryDisk disk = new MemoryDisk();

    private Storage openStorage(MemoryDisk memoryDisk) {
        memoryDisk.setFreeBytes(0); // With little free space, every maintenance call starts a flush.
        return Storage.openSimulated(memoryDisk, DELHI_IDENTITY, 1, new StorageConfig(1 << 20, 0, 1_000, 512 << 10));
    }

    private static void applyRowWrite(Storage storage, int group, long index, long term, String value) {
        storage.applyAtomically(() -> {
            storage.groupTables(group).table("rows").put(bytes("a"), bytes(value));
            storage.groupTables(group).setLastApplied(index, term);
        });
    }

    private static String readRowValue(Storage storage, int group) {
        return decodeUtf8(storage.groupTables(group).table("rows").get(bytes("a")));
    }

    /** Corrupts the given entry in the first segment of the write-ahead log. */
    private void corruptEntry(int group, long index) {
        WalSegments segments = disk.walSegments();
        byte[] file = new byte[segments.segmentBytes()];
        segments.read(0, file);
        for (int at = 0; at < file.length - 40; at++) {
            ByteBuffer window = ByteBuffer.wrap(file, at, 40);
            if (window.get() == 5 && window.getInt() == group && window.getLong(at + 13) == index) {
                file[at + 33] ^= 1;
                segments.write(0, 0, file, file.length);
                return;
            }
        }
        throw new AssertionError("no entry " + index);
    }

    /**
     * The old on-disk format stays in use until a group's membership changes, so that a rolling upgrade can be rolled
     * back until then.
     */
    @Test
    void formatIsUpgradedOnlyWhenAReplicaIdIsStored() {
        Storage storage = openStorage(disk);
        storage.save(List.of(new RaftStateUpdate(1, new HardState(3, 2), null, entries(1, 10, 1), null)));
        assertThat(HardStateFile.read(disk.metadataStore()).formatVersion()).isEqualTo(HardStateFile.FORMAT);
        storage.createJoiningReplica(2, 77);
        storage.close();
        assertThat(HardStateFile.read(disk.metadataStore()).formatVersion())
                .isEqualTo(HardStateFile.FORMAT_WITH_REPLICA_IDS);
        storage = openStorage(disk);
        assertThat(storage.loadRaftState(1).hardState()).isEqualTo(new HardState(3, 2));
        assertThat(storage.loadRaftState(1).replicaId()).isZero();
        assertThat(storage.loadRaftState(2).replicaId()).isEqualTo(77);
    }

    @Test
    void crashLosesUnflushedStateButNotTheLog() {
        Storage storage = openStorage(disk);
        storage.save(updateWithEntries(1, entries(1, 10, 1)));
        applyRowWrite(storage, 1, 3, 1, "v3");
        disk.crash(0);
        Storage reopened = openStorage(disk);
        assertThat(describeLog(reopened.loadRaftState(1))).isEqualTo(describeLog(entries(1, 10, 1)));
        assertThat(reopened.loadRaftState(1).recovering()).isFalse();
        assertThat(reopened.groupTables(1).lastApplied()).isZero();
        assertThat(readRowValue(reopened, 1)).isNull();
        applyRowWrite(reopened, 1, 3, 1, "v3");
        reopened.runMaintenance(0);
        applyRowWrite(reopened, 1, 5, 1, "v5");
        disk.crash(disk.pendingTaskCount());
        assertThat(openStorage(disk).groupTables(1).lastApplied()).isEqualTo(3);
        assertThat(readRowValue(openStorage(disk), 1)).isEqualTo("v3");
    }

    @Test
    void maintenanceSyncsAtMostOnceOnTheEventLoop() {
        Storage storage = Storage.openSimulated(disk, DELHI_IDENTITY, 1, StorageConfig.DEFAULT);
        storage.save(updateWithEntries(1, entries(1, 3, 1)));
        applyRowWrite(storage, 1, 3, 1, "v3");
        List<Long> syncCounts = new ArrayList<>();
        for (int i = 0; i < 3; i++) {
            long before = disk.syncCount();
            storage.runMaintenance(i);
            syncCounts.add(disk.syncCount() - before);
        }
        assertThat(syncCounts).as("the commit index, an empty batch, nothing").containsExactly(1L, 1L, 0L);
        disk.crash(0);
        assertThat(Storage.openSimulated(disk, DELHI_IDENTITY, 1, StorageConfig.DEFAULT)
                        .loadRaftState(1)
                        .commitIndex())
                .isEqualTo(3);
    }

    @Test
    void D10_tornWriteIsDiscardedWithoutLosingEarlierData() {
        for (int seed = 0; seed < 50; seed++) {
            MemoryDisk testDisk = new MemoryDisk();
            Storage storage = openStorage(testDisk);
            storage.save(updateWithHardState(1, 3, 1));
            storage.save(updateWithEntries(1, entries(1, 5, 1)));
            testDisk.tearNextWalWrite(new SplittableRandom(seed));
            assertThatThrownBy(() -> storage.save(updateWithEntries(1, entries(6, 90, 2))))
                    .isInstanceOf(StorageException.class);
            testDisk.crash(0);
            RestoredState restored = openStorage(testDisk).loadRaftState(1);
            assertThat(restored.recovering()).isFalse();
            assertThat(restored.hardState()).isEqualTo(new HardState(3, 1));
            assertThat(restored.entries()).hasSizeBetween(5, 90);
        }
    }

    @Test
    void D4_lossOfSyncedWritesMarksReplicaAsRecovering() {
        Storage storage = openStorage(disk);
        storage.save(updateWithHardState(1, 1, 1));
        storage.save(updateWithEntries(1, entries(1, 5, 1)));
        storage.save(updateWithEntries(1, entries(6, 9, 1)));
        assertThat(disk.crashAndLoseWalWrites(1)).isEqualTo(1);
        Storage reopened = openStorage(disk);
        assertThat(describeLog(reopened.loadRaftState(1))).isEqualTo(describeLog(entries(1, 5, 1)));
        assertThat(reopened.loadRaftState(1).recovering()).isTrue();
        disk.crash(0);
        reopened = openStorage(disk);
        assertThat(reopened.loadRaftState(1).recovering()).isTrue();
        reopened.markReplicaRecovered(1);
        assertThat(openStorage(disk).loadRaftState(1).recovering())
                .as("not before the next save")
                .isTrue();
        reopened = openStorage(disk);
        reopened.loadRaftState(1);
        reopened.markReplicaRecovered(1);
        reopened.save(updateWithEntries(1, entries(6, 6, 2)));
        disk.crash(0);
        assertThat(openStorage(disk).loadRaftState(1).recovering()).isFalse();
    }

    @Test
    void D4_voteLostFromWalIsRestoredFromHardStateFile() {
        Storage storage = openStorage(disk);
        storage.save(updateWithHardState(1, 1, 1));
        storage.save(updateWithHardState(1, 2, 3));
        disk.crashAndLoseWalWrites(1);
        assertThat(openStorage(disk).loadRaftState(1).hardState()).isEqualTo(new HardState(2, 3));
        assertThat(openStorage(disk).loadRaftState(1).recovering()).isTrue();
    }

    /** The entries after the corrupt one are still readable, but they are dropped because a log cannot have gaps. */
    @Test
    void D5_D10_corruptUnappliedEntryMarksReplicaAsRecovering() {
        Storage storage = openStorage(disk);
        storage.save(updateWithHardState(1, 1, 1));
        for (int i = 1; i <= 20; i++) {
            storage.save(updateWithEntries(1, entries(i, i, 1)));
        }
        applyRowWrite(storage, 1, 5, 1, "5");
        storage.close();
        corruptEntry(1, 12);
        for (int pass = 0; pass < 2; pass++) {
            Storage reopened = openStorage(disk);
            RestoredState restored = reopened.loadRaftState(1);
            assertThat(restored.recovering()).isTrue();
            assertThat(restored.hardState()).isEqualTo(new HardState(1, 1));
            assertThat(restored.logStart()).isEqualTo(new LogStart(5, 1));
            assertThat(restored.entries()).isEmpty();
            assertThat(readRowValue(reopened, 1)).isEqualTo("5");
            reopened.close();
        }
        Storage reopened = openStorage(disk);
        reopened.loadRaftState(1);
        reopened.save(updateWithEntries(1, entries(6, 13, 2)));
        reopened.close();
        assertThat(describeLog(openStorage(disk).loadRaftState(1))).isEqualTo(describeLog(entries(6, 13, 2)));
    }

    /** The WAL segments are small in this test, so the first ones soon become obsolete. */
    @Test
    void D5_corruptAppliedEntryCausesNoDataLoss() {
        Storage storage = openStorage(disk);
        storage.save(updateWithHardState(1, 1, 1));
        long last = 0;
        while (disk.walSegments().fileCount() < 4) {
            storage.save(updateWithEntries(1, List.of(Entry.ofCommand(++last, 1, new byte[50_000]))));
            if (last > 3) {
                applyRowWrite(storage, 1, last - 3, 1, "state");
            }
            storage.runMaintenance(0);
        }
        storage.close();
        corruptEntry(1, 2);
        RestoredState restored = openStorage(disk).loadRaftState(1);
        assertThat(restored.recovering()).isFalse();
        assertThat(restored.logStart().index()).isBetween(2L, last - 3);
        assertThat(restored.logStart().index() + restored.entries().size()).isEqualTo(last);
    }

    @Test
    void D8_failedWriteOrSyncIsFatal() {
        for (boolean write : new boolean[] {true, false}) {
            MemoryDisk testDisk = new MemoryDisk();
            Storage storage = openStorage(testDisk);
            storage.save(updateWithEntries(1, entries(1, 1, 1)));
            if (write) {
                testDisk.failNthWrite(2);
            } else {
                testDisk.failNthSync(2);
            }
            storage.save(updateWithEntries(1, entries(2, 2, 1)));
            assertThatThrownBy(() -> storage.save(updateWithEntries(1, entries(3, 3, 1))))
                    .isInstanceOf(StorageException.class);
            long syncs = testDisk.syncCount();
            assertThatThrownBy(() -> storage.save(List.of())).isInstanceOf(StorageException.class);
            assertThat(testDisk.syncCount()).isEqualTo(syncs);
            testDisk.crash(0);
            assertThat(openStorage(testDisk).loadRaftState(1).entries()).hasSize(write ? 2 : 3);
        }
    }

    /**
     * Uncommitted entries must be copied to a newer WAL segment. Otherwise a few entries of a group that has no
     * majority would pin every segment that the other groups write.
     */
    @Test
    void S12_uncommittedEntriesDoNotPinTheWholeWal() {
        Storage storage = openStorage(disk);
        storage.save(updateWithHardState(1, 1, 1));
        storage.save(updateWithEntries(1, entries(1, 3, 1)));
        for (int i = 1; i <= 400; i++) {
            storage.save(updateWithEntries(2, List.of(Entry.ofCommand(i, 1, new byte[50_000]))));
            applyRowWrite(storage, 2, i, 1, "state");
            storage.runMaintenance(i);
        }
        assertThat(disk.walSegments().fileCount()).isLessThan(16);
        disk.crash(0);
        Storage reopened = openStorage(disk);
        assertThat(describeLog(reopened.loadRaftState(1))).isEqualTo(describeLog(entries(1, 3, 1)));
        assertThat(reopened.loadRaftState(1).recovering()).isFalse();
        RestoredState other = reopened.loadRaftState(2);
        assertThat(other.recovering()).isFalse();
        assertThat(other.logStart().index() + other.entries().size()).isEqualTo(400);
    }

    @Test
    void D17_failedMultiGroupSavePersistsNothing() {
        Storage storage = openStorage(disk);
        List<RaftStateUpdate> first = new ArrayList<>();
        List<RaftStateUpdate> second = new ArrayList<>();
        for (int group = 1; group <= 5; group++) {
            first.add(new RaftStateUpdate(group, new HardState(1, 1), null, entries(1, 5, 1), null));
            second.add(
                    new RaftStateUpdate(group, new HardState(2, group), null, entries(group == 3 ? 9 : 6, 9, 2), null));
        }
        storage.save(first);
        assertThatThrownBy(() -> storage.save(second)).isInstanceOf(StorageException.class);
        disk.crash(1);
        Storage reopened = openStorage(disk);
        for (int group = 1; group <= 5; group++) {
            RestoredState restored = reopened.loadRaftState(group);
            assertThat(describeLog(restored)).isEqualTo(describeLog(entries(1, 5, 1)));
            assertThat(restored.hardState()).isEqualTo(new HardState(1, 1));
            assertThat(restored.recovering()).isFalse();
        }
    }

    /** Runs maintenance until all applied changes are on the disk. */
    private static void flushTables(Storage storage) {
        for (int i = 0; i < 6; i++) {
            storage.runMaintenance(0);
        }
    }

    /**
     * Simulates power failures while uncommitted entries are being rewritten, after some of them are written and before
     * the rest.
     */
    @Test
    void D2_S12_crashWhileRewritingEntriesLosesNoneOfThem() {
        Storage storage = openStorage(disk);
        storage.save(updateWithHardState(1, 1, 1));
        storage.save(updateWithEntries(1, entries(1, 4, 1)));
        applyRowWrite(storage, 1, 4, 1, "state");
        flushTables(storage);
        for (int i = 5; i <= 9; i++) {
            storage.save(updateWithEntries(1, List.of(Entry.ofCommand(i, 1, new byte[150_000]))));
        }
        for (int i = 1; i <= 200; i++) {
            storage.save(updateWithEntries(2, List.of(Entry.ofCommand(i, 1, new byte[50_000]))));
            applyRowWrite(storage, 2, i, 1, "state");
            storage.runMaintenance(i);
            if (i % 10 == 0) {
                disk.crash(i % 3);
                storage = openStorage(disk);
                RestoredState restored = storage.loadRaftState(1);
                assertThat(storage.loadRaftState(2).recovering()).isFalse();
                assertThat(restored.recovering()).isFalse();
                assertThat(restored.logStart().index() + restored.entries().size())
                        .as("after " + i)
                        .isEqualTo(9);
                applyRowWrite(storage, 2, i, 1, "again");
            }
        }
        assertThat(disk.walSegments().fileCount()).isLessThan(16);
    }

    private static List<byte[]> createSnapshotChunks() {
        Storage source = Storage.openSimulated(new MemoryDisk(), DELHI_IDENTITY, 1, StorageConfig.DEFAULT);
        source.save(updateWithEntries(1, entries(1, 50, 4)));
        source.applyAtomically(() -> {
            for (int i = 0; i < 100; i++) {
                source.groupTables(1).table("rows").put(bytes("key" + i), bytes("value" + i));
            }
            source.groupTables(1).table("rows").put(bytes("a"), bytes("new"));
            source.groupTables(1).setLastApplied(50, 4);
        });
        return readSnapshotChunks(source.groupTables(1).openSnapshot(), 200);
    }

    @Test
    void S1_S5_crashDuringSnapshotInstallLeavesOldOrNewState() {
        List<byte[]> chunks = createSnapshotChunks();
        boolean seenOld = false;
        boolean seenNew = false;
        for (int write = 1; write <= chunks.size() + 8; write++) {
            MemoryDisk testDisk = new MemoryDisk();
            Storage storage = openStorage(testDisk);
            storage.save(updateWithEntries(1, entries(1, 10, 1)));
            applyRowWrite(storage, 1, 10, 1, "old");
            flushTables(storage);
            testDisk.failNthWrite(write);
            try {
                StateMachine.SnapshotSink sink = storage.groupTables(1).startReceivingSnapshot(50, 4);
                chunks.forEach(sink::write);
                storage.save(
                        List.of(new RaftStateUpdate(1, new HardState(4, 0), new LogStart(50, 4), List.of(), sink)));
                for (int i = 0; i < 7; i++) {
                    storage.runMaintenance(i);
                }
            } catch (StorageException e) {
                // Expected: the test injected this failure.
            }
            testDisk.crash(testDisk.pendingTaskCount() * (write % 2));
            Storage reopened = openStorage(testDisk);
            RestoredState restored = reopened.loadRaftState(1);
            boolean isNew = "new".equals(readRowValue(reopened, 1));
            seenNew |= isNew;
            seenOld |= !isNew;
            assertThat(readRowValue(reopened, 1)).isEqualTo(isNew ? "new" : "old");
            assertThat(reopened.groupTables(1).lastApplied()).isEqualTo(isNew ? 50 : 10);
            assertThat(restored.logStart().index() + restored.entries().size()).isEqualTo(isNew ? 50 : 10);
            int[] rows = {0};
            reopened.groupTables(1).table("rows").scan(new byte[0], (key, value) -> ++rows[0] > 0);
            assertThat(rows[0]).isEqualTo(isNew ? 101 : 1);
        }
        assertThat(seenOld && seenNew).isTrue();
    }

    @Test
    void S5_partialSnapshotIsDeletedAfterRestart() {
        List<byte[]> chunks = createSnapshotChunks();
        Storage storage = openStorage(disk);
        storage.save(updateWithEntries(1, entries(1, 10, 1)));
        applyRowWrite(storage, 1, 10, 1, "old");
        flushTables(storage);
        long before = storage.diskUsage().bytes();
        StateMachine.SnapshotSink sink = storage.groupTables(1).startReceivingSnapshot(50, 4);
        chunks.subList(0, 5).forEach(sink::write);
        flushTables(storage);
        assertThat(storage.diskUsage().bytes()).isGreaterThan(before);
        disk.crash(100);
        Storage reopened = openStorage(disk);
        flushTables(reopened);
        assertThat(reopened.diskUsage().bytes()).isEqualTo(before);
        StateMachine.SnapshotSink aborted = reopened.groupTables(1).startReceivingSnapshot(50, 4);
        aborted.write(chunks.get(0));
        aborted.abort();
        flushTables(reopened);
        assertThat(reopened.diskUsage().bytes()).isEqualTo(before);
    }

    @Test
    void S5_abortedSnapshotTransfersDoNotAccumulate() {
        List<byte[]> chunks = createSnapshotChunks();
        Storage storage = Storage.openSimulated(disk, DELHI_IDENTITY, 1, new StorageConfig(1 << 20, 0, 1, 6 << 20));
        long before = storage.diskUsage().bytes();
        long bytesPerTransfer = 0;
        for (int transfer = 1; transfer <= 20; transfer++) {
            StateMachine.SnapshotSink sink = storage.groupTables(1).startReceivingSnapshot(50, 4);
            chunks.forEach(sink::write);
            sink.abort();
            flushTables(storage);
            bytesPerTransfer = transfer == 1 ? storage.diskUsage().bytes() - before : bytesPerTransfer;
            assertThat(storage.diskUsage().bytes() - before).isLessThanOrEqualTo(2 * bytesPerTransfer);
        }
    }

    @Test
    void D22_removedGroupIsDeletedWithoutReadingItsRowsOrFurtherWrites() {
        Storage storage = openStorage(disk);
        long before = storage.diskUsage().bytes();
        storage.applyAtomically(() -> {
            for (int i = 0; i < 10_000; i++) {
                storage.groupTables(1).table("rows").put(bytes("key" + i), new byte[10]);
            }
        });
        flushTables(storage);
        long scannedRows = disk.scannedRowCount();
        storage.removeGroup(1);
        flushTables(storage);
        assertThat(storage.diskUsage().bytes()).isEqualTo(before);
        assertThat(disk.scannedRowCount()).isEqualTo(scannedRows);
    }

    @Test
    void S10_outOfOrderOrCorruptSnapshotChunksAreRejected() {
        List<byte[]> chunks = createSnapshotChunks();
        Storage storage = openStorage(disk);
        StateMachine.SnapshotSink sink = storage.groupTables(1).startReceivingSnapshot(50, 4);
        sink.write(chunks.get(0));
        assertThatThrownBy(() -> sink.write(chunks.get(2))).isInstanceOf(StorageException.class);
        byte[] damaged = chunks.get(1).clone();
        damaged[20] ^= 1;
        assertThatThrownBy(() -> sink.write(damaged)).isInstanceOf(StorageException.class);
        sink.write(chunks.get(1));
        assertThatThrownBy(sink::install).as("not complete").isInstanceOf(IllegalStateException.class);
    }

    /**
     * Checks random saves, applies and crashes against a model: the log must contain all saved entries, and the state
     * must reflect a prefix of them.
     */
    @Test
    @Tag("ci")
    void D1_D14_stateAndLogStayConsistentAfterRandomCrashes() {
        for (long seed = 1; seed <= 50; seed++) {
            SplittableRandom random = new SplittableRandom(seed);
            MemoryDisk testDisk = new MemoryDisk();
            Storage storage = openStorage(testDisk);
            List<Entry> saved = new ArrayList<>();
            List<String> states = new ArrayList<>(List.of(describeState(storage)));
            for (int step = 1; step < 200; step++) {
                int applied = (int) storage.groupTables(1).lastApplied();
                int action = random.nextInt(10);
                if (action < 4) {
                    int from = applied + random.nextInt(saved.size() - applied + 1);
                    saved.subList(from, saved.size()).clear();
                    byte[] command = new byte[random.nextInt(60_000)];
                    List<Entry> more = List.of(Entry.ofCommand(from + 1, step, command), entry(from + 2, step));
                    saved.addAll(more);
                    HardState hardState = new HardState(step, random.nextInt(3));
                    storage.save(List.of(new RaftStateUpdate(1, hardState, null, more, null)));
                } else if (action < 7 && saved.size() > applied) {
                    int to = applied + 1 + random.nextInt(saved.size() - applied);
                    applyRowWrite(storage, 1, to, saved.get(to - 1).term(), seed + ":" + step);
                    states.add(describeState(storage));
                } else if (action < 9) {
                    storage.runMaintenance(step);
                } else {
                    testDisk.crash(random.nextInt(testDisk.pendingTaskCount() + 1));
                    storage = openStorage(testDisk);
                    RestoredState restored = storage.loadRaftState(1);
                    int start = (int) restored.logStart().index();
                    assertThat(restored.recovering()).as("seed " + seed).isFalse();
                    assertThat(describeLog(restored)).isEqualTo(describeLog(saved.subList(start, saved.size())));
                    assertThat(states).as("seed " + seed).contains(describeState(storage));
                    assertThat((long) start)
                            .isLessThanOrEqualTo(storage.groupTables(1).lastApplied());
                }
            }
        }
    }

    private static String describeState(Storage storage) {
        return storage.groupTables(1).lastApplied() + " " + readRowValue(storage, 1);
    }
}
