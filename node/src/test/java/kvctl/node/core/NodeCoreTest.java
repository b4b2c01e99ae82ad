package kvctl.node.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.SplittableRandom;
import kvctl.node.control.ControlMessage;
import kvctl.node.memory.MemoryBudget;
import kvctl.node.topology.JvmMemory;
import kvctl.node.topology.NodeFiles;
import kvctl.node.topology.Topology;
import kvctl.raft.Members;
import kvctl.raft.Message;
import kvctl.raft.StateMachine;
import kvctl.storage.MemoryDisk;
import kvctl.storage.Storage;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.common.StorageIdentity;
import org.junit.jupiter.api.Test;

/** Tests the core of one node in a three-node cluster, with event-loop iterations driven by the test. */
class NodeCoreTest {
    private final MemoryDisk disk = new MemoryDisk();
    private final Storage storage = openStorage(disk);
    private final NodeCore core = startCore(storage);
    private long nowMs;

    private static final class DroppingTransport implements NodeCore.PeerTransport {
        @Override
        public void send(int groupId, int to, Message message) {}

        @Override
        public void send(int to, ControlMessage message) {}
    }

    private static Storage openStorage(MemoryDisk memoryDisk) {
        return Storage.openSimulated(memoryDisk, new StorageIdentity("test", "n1", 1), 1, StorageConfig.DEFAULT);
    }

    private static NodeCore startCore(Storage nodeStorage) {
        return new NodeCore(
                Topology.parse("t", "cluster: test\nnodes: { n1: , n2: , n3: }\ngroups: { g1: [n1, n2, n3] }"),
                1,
                new NodeCore.Dependencies(
                        nodeStorage,
                        new DroppingTransport(),
                        new SplittableRandom(1),
                        () -> null,
                        new MemoryBudget(JvmMemory.DEFAULT_HEAP_BYTES)),
                0);
    }

    @Test
    void tablesThatOutlastTheRecordOfTheirDeletionAreNotStartedAsAReplica() {
        storage.applyAtomically(() -> {
            storage.saveMembers(7, Members.ofInitialVoters(List.of(1, 2, 3)));
            storage.groupTables(7).setLastApplied(50, 1);
        });
        storage.nodeMetadata().put("deletion", new byte[] {8, 1}); // A later deletion, of another group.
        storage.close();

        Storage reopened = openStorage(disk);
        assertThat(reopened.groupIds()).contains(7);
        assertThat(startCore(reopened).localGroupIds()).doesNotContain(7);
        assertThat(reopened.groupIds()).doesNotContain(7);
        assertThat(reopened.nodeMetadata().get("deletion"))
                .as("the deletion of a started replica would be recorded")
                .containsExactly(8, 1);
    }

    private void advanceAndRunIteration(long ms) {
        nowMs += ms;
        core.beginIteration(nowMs);
        core.persistState();
        core.finishIteration(nowMs);
        core.runMaintenance(nowMs);
    }

    /** Returns the first chunk of a snapshot as another node would send it. */
    private static byte[] firstSnapshotChunk() {
        Storage other = openStorage(new MemoryDisk());
        other.applyAtomically(() -> {
            other.groupTables(1).table("kv").put(new byte[] {1}, new byte[1 << 20]);
            other.groupTables(1).setLastApplied(50, 1);
        });
        try (StateMachine.SnapshotSource source = other.groupTables(1).openSnapshot()) {
            return source.read(1);
        }
    }

    /** The partial snapshot may itself be what fills the disk, and nothing else would ever delete it. */
    @Test
    void D12_partialSnapshotIsDeletedWhenDiskSpaceStaysLow() {
        advanceAndRunIteration(0);
        byte[] chunk = firstSnapshotChunk();
        long before = storage.diskUsage().bytes();
        core.receive(1, 2, new Message.InstallSnapshot(100, 2, 50, 1, 1, 0, chunk, false, 0, 1), nowMs);
        advanceAndRunIteration(1);
        disk.setFreeBytes(NodeFiles.DISK_LOW_WATERMARK_BYTES - 1);
        advanceAndRunIteration(100);
        advanceAndRunIteration(5_000);
        assertThat(storage.diskUsage().bytes())
                .as("disk space may be freed soon")
                .isGreaterThan(before + chunk.length / 2);
        advanceAndRunIteration(5_000);
        // The partial snapshot's rows are deleted first, and later iterations reclaim their disk space.
        advanceAndRunIteration(1_000);
        advanceAndRunIteration(1_000);
        advanceAndRunIteration(1_000);
        assertThat(storage.diskUsage().bytes()).isLessThan(before + chunk.length / 2);
    }
}
