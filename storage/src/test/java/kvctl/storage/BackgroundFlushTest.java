package kvctl.storage;

import static kvctl.storage.StorageContract.DELHI_IDENTITY;
import static kvctl.storage.StorageContract.bytes;
import static kvctl.storage.StorageContract.decodeUtf8;
import static kvctl.storage.StorageContract.entries;
import static kvctl.storage.StorageContract.readSnapshotChunks;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import kvctl.raft.HardState;
import kvctl.raft.RaftStore.LogStart;
import kvctl.raft.RaftStore.RaftStateUpdate;
import kvctl.raft.RaftStore.RestoredState;
import kvctl.raft.StateMachine;
import kvctl.storage.common.StorageConfig;
import org.junit.jupiter.api.Test;

/** Tests that installing a snapshot and removing a group leave their flush to the background thread. */
final class BackgroundFlushTest {
    private static final StorageConfig CONFIG = new StorageConfig(1 << 20, 0, 1_000, 64 << 10);
    private static final int SNAPSHOT_INDEX = 50;
    private static final int LAST_LOG_INDEX = 20;

    /** A background thread that runs only when the test triggers it. */
    private static final MemoryDisk.Scheduler MANUAL = new MemoryDisk.Scheduler() {
        @Override
        public void onTaskSubmitted() {}

        @Override
        public boolean preemptsLookup() {
            return false;
        }
    };

    private final List<byte[]> chunks = createSnapshotChunks();
    private MemoryDisk disk;
    private Storage storage;

    private static List<byte[]> createSnapshotChunks() {
        Storage source = Storage.openSimulated(new MemoryDisk(), DELHI_IDENTITY, 1, CONFIG);
        apply(source, SNAPSHOT_INDEX);
        return readSnapshotChunks(source.groupTables(1).openSnapshot(), 200);
    }

    private static void apply(Storage target, long index) {
        target.applyAtomically(() -> {
            target.groupTables(1).table("rows").put(bytes("a"), bytes("v" + index));
            target.groupTables(1).setLastApplied(index, 1);
        });
    }

    private void startWithOneAppliedEntry() {
        disk = new MemoryDisk();
        disk.setScheduler(MANUAL);
        storage = Storage.openSimulated(disk, DELHI_IDENTITY, 1, CONFIG);
        storage.save(List.of(new RaftStateUpdate(1, new HardState(1, 0), null, entries(1, LAST_LOG_INDEX, 1), null)));
        apply(storage, 1);
        storage.flushTables();
    }

    private StateMachine.SnapshotSink receiveSnapshot() {
        StateMachine.SnapshotSink sink = storage.groupTables(1).startReceivingSnapshot(SNAPSHOT_INDEX, 1);
        chunks.forEach(sink::write);
        return sink;
    }

    private void install(StateMachine.SnapshotSink sink) {
        storage.save(List.of(new RaftStateUpdate(1, null, new LogStart(SNAPSHOT_INDEX, 1), List.of(), sink)));
    }

    private void runBackgroundTasks() {
        while (disk.pendingTaskCount() > 0) {
            disk.runBackgroundStep();
        }
    }

    private void crash(SplittableRandom random) {
        disk.crashAndLoseUnsyncedWrites(random);
        storage = Storage.openSimulated(disk, DELHI_IDENTITY, 1, CONFIG);
    }

    private long countSyncs(Runnable action) {
        long before = disk.syncCount();
        action.run();
        return disk.syncCount() - before;
    }

    @Test
    void S11_preparedSnapshotIsInstalledWithOneSyncOfTheLog() {
        startWithOneAppliedEntry();
        StateMachine.SnapshotSink sink = receiveSnapshot();
        assertThat(countSyncs(() -> assertThat(sink.prepareInstall()).isFalse()))
                .isZero();
        runBackgroundTasks();
        assertThat(sink.prepareInstall()).isTrue();
        assertThat(storage.groupTables(1).lastApplied()).isOne();
        assertThat(countSyncs(() -> install(sink))).isOne();
        crash(new SplittableRandom(1));
        assertThat(storage.groupTables(1).lastApplied()).isEqualTo(SNAPSHOT_INDEX);
    }

    /** Prepares a snapshot while entries are applied and flushes advance, installs or aborts it, and crashes. */
    @Test
    void S1_S5_crashAtAnyStepOfAPreparedSnapshotLeavesOldOrNewState() {
        Set<String> outcomes = new HashSet<>();
        for (int seed = 0; seed < 400; seed++) {
            SplittableRandom random = new SplittableRandom(seed);
            startWithOneAppliedEntry();
            String end = runRandomSteps(random);
            crash(random);
            RestoredState restored = storage.loadRaftState(1);
            long applied = storage.groupTables(1).lastApplied();
            assertThat(decodeUtf8(storage.groupTables(1).table("rows").get(bytes("a"))))
                    .as("seed " + seed)
                    .isEqualTo("v" + applied);
            assertThat(restored.recovering()).as("seed " + seed).isFalse();
            assertThat(restored.logStart().index() + restored.entries().size())
                    .isEqualTo(Math.max(applied, LAST_LOG_INDEX));
            outcomes.add(end + (applied == SNAPSHOT_INDEX ? " new" : " old"));
        }
        assertThat(outcomes).contains("open old", "open new", "aborted old", "installed new");
        assertThat(outcomes).doesNotContain("installed old");
    }

    private String runRandomSteps(SplittableRandom random) {
        StateMachine.SnapshotSink sink = receiveSnapshot();
        String end = "open";
        for (int steps = random.nextInt(LAST_LOG_INDEX); steps > 0; steps--) {
            int action = random.nextInt(10);
            if (action < 4) {
                disk.runBackgroundStep();
            } else if (action == 4) {
                storage.stateStore().isFlushing();
                storage.stateStore().startFlush();
            } else if (action == 5 && !end.equals("installed")) {
                apply(storage, storage.groupTables(1).lastApplied() + 1);
            } else if (action == 6 && end.equals("open")) {
                sink.abort();
                end = "aborted";
            } else if (end.equals("open") && sink.prepareInstall() && random.nextBoolean()) {
                install(sink);
                end = "installed";
            }
        }
        return end;
    }

    @Test
    void removalSyncsOnlyTheLogAndCanBeRepeatedAfterACrash() {
        startWithOneAppliedEntry();
        assertThat(countSyncs(() -> storage.removeGroup(1))).isOne();
        assertThat(storage.isRemovalDurable(1)).isFalse();
        crash(new SplittableRandom(1));
        assertThat(storage.groupIds()).containsExactly(1);
        assertThat(storage.hasHardState(1)).isFalse();

        storage.removeGroup(1);
        runBackgroundTasks();
        assertThat(storage.isRemovalDurable(1)).isTrue();
        crash(new SplittableRandom(1));
        assertThat(storage.groupIds()).isEmpty();
    }

    @Test
    void M6_newReplicaNeverFindsTheTablesOfItsPredecessor() {
        startWithOneAppliedEntry();
        storage.removeGroup(1);
        storage.createJoiningReplica(1, 77);
        crash(new SplittableRandom(1));
        assertThat(storage.replicaId(1)).isEqualTo(77);
        assertThat(storage.groupTables(1).lastApplied()).isZero();
    }
}
