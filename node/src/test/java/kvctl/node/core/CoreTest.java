package kvctl.node.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.SplittableRandom;
import kvctl.node.control.ControlMessage;
import kvctl.node.control.DiskWatermarks;
import kvctl.node.topology.Topology;
import kvctl.raft.Message;
import kvctl.raft.StateMachine;
import kvctl.storage.MemoryDisk;
import kvctl.storage.Storage;
import kvctl.storage.StorageConfig;
import kvctl.storage.StorageIdentity;
import org.junit.jupiter.api.Test;

/** Tests the core of one node in a three-node cluster, with event-loop iterations driven by the test. */
class CoreTest {
    private final MemoryDisk disk = new MemoryDisk();
    private final Storage storage = open(disk);
    private final Core core = new Core(
            Topology.parse("t", "cluster: test\nnodes: { n1: , n2: , n3: }\ngroups: { g1: [n1, n2, n3] }"),
            1,
            new Core.Ports(storage, new DeadLinks(), new SplittableRandom(1), () -> null),
            0);
    private long nowMs;

    private static final class DeadLinks implements Core.Links {
        @Override
        public void send(int groupId, int to, Message message) {}

        @Override
        public void send(int to, ControlMessage note) {}
    }

    private static Storage open(MemoryDisk on) {
        return Storage.openSimulated(on, new StorageIdentity("test", "n1", 1), 1, StorageConfig.DEFAULT);
    }

    private void pass(long ms) {
        nowMs += ms;
        core.prepare(nowMs);
        core.save();
        core.finish(nowMs);
        core.maintain(nowMs);
    }

    /** Returns the first chunk of a snapshot as another node would send it. */
    private static byte[] piece() {
        Storage other = open(new MemoryDisk());
        other.applyAtomically(() -> {
            other.tables(1).table("kv").put(new byte[] {1}, new byte[1 << 20]);
            other.tables(1).setLastApplied(50, 1);
        });
        try (StateMachine.SnapshotSource source = other.tables(1).openSnapshot()) {
            return source.read(1);
        }
    }

    /** The partial snapshot may itself be what fills the disk, and nothing else would ever delete it. */
    @Test
    void D12_halfASnapshotIsGivenUpWhenItsRestHasHadNoRoomForLong() {
        pass(0);
        byte[] piece = piece();
        long before = storage.usage().bytes();
        core.receive(1, 2, new Message.InstallSnapshot(100, 2, 50, 1, 1, 0, piece, false, 0, 1), nowMs);
        pass(1);
        disk.setFreeBytes(DiskWatermarks.LITTLE_DISK_BYTES - 1);
        pass(100);
        pass(5_000);
        assertThat(storage.usage().bytes()).as("there may be room again soon").isGreaterThan(before + piece.length / 2);
        pass(5_000);
        pass(1_000); // The rows are deleted first, and their disk space is reclaimed afterwards.
        pass(1_000);
        pass(1_000);
        assertThat(storage.usage().bytes()).isLessThan(before + piece.length / 2);
    }
}
