package kvctl.node.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import kvctl.node.control.ControlMessage;
import kvctl.node.topology.Topology;
import kvctl.protocol.Hello;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Shards;
import kvctl.protocol.Txn;
import kvctl.raft.Message;
import kvctl.storage.MemoryDisk;
import kvctl.storage.Storage;
import kvctl.storage.StorageConfig;
import kvctl.storage.StorageIdentity;
import org.junit.jupiter.api.Test;

/** Tests that a leader writes entries that older releases cannot read only when no node needs such a release. */
class UpgradePolicyTest {
    private static final Topology TOPOLOGY =
            Topology.parse("t", "cluster: test\nshards: 2\nnodes: { n1: }\ngroups: { g1: [n1] }");

    private final Storage storage =
            Storage.openSimulated(new MemoryDisk(), new StorageIdentity("test", "n1", 1), 1, StorageConfig.DEFAULT);
    private Peer peer = Peer.CURRENT;
    private Core core;
    private long nowMs;
    private long seq;

    private enum Peer {
        CURRENT,
        OLDER,
        NEVER_CONNECTED
    }

    private final class FakeLinks implements Core.Links {
        @Override
        public void send(int groupId, int to, Message message) {}

        @Override
        public void send(int to, ControlMessage note) {}

        @Override
        public String older(int version, boolean isThere) {
            return peer == Peer.OLDER && version > Hello.KEEPS_TIME ? "n2" : null;
        }

        @Override
        public boolean allNodesSupport(int version) {
            return peer == Peer.CURRENT;
        }
    }

    private void start() {
        core = new Core(TOPOLOGY, 1, new Core.Ports(storage, new FakeLinks(), new SplittableRandom(1), () -> null), 0);
        runTurns();
    }

    private void runTurns() {
        for (int i = 0; i < 20; i++) {
            nowMs += 100;
            core.prepare(nowMs);
            core.save();
            core.finish(nowMs);
        }
    }

    private Response send(Request request) {
        List<Response> responses = new ArrayList<>();
        PendingRequest.ResponseSink door = new PendingRequest.ResponseSink() {
            @Override
            public void answer(PendingRequest pending, Response response) {
                responses.add(response);
            }

            @Override
            public boolean isFull() {
                return false;
            }
        };
        core.take(new PendingRequest(door, 1, request, Long.MAX_VALUE, 0), 0, nowMs);
        runTurns();
        return responses.get(0);
    }

    private Request.Tag nextTag() {
        return new Request.Tag(1, 1, ++seq, 1);
    }

    private static byte[] keyIn(int shardId) {
        byte[] key = {0};
        while (Shards.forKey(key, 2) != shardId) {
            key[0]++;
        }
        return key;
    }

    private boolean isUpgradedAfterPut(int shardId) {
        assertThat(send(new Request.Put(nextTag(), keyIn(shardId), new byte[1])))
                .isInstanceOf(Response.Written.class);
        return core.machine(1).isUpgraded(shardId);
    }

    private boolean isUpgradedAfterTransaction(int shardId) {
        assertThat(send(new Request.Transact(nextTag(), Txn.of(Txn.Write.delete(keyIn(shardId))))))
                .isInstanceOf(Response.Committed.class);
        return core.machine(1).isUpgraded(shardId);
    }

    @Test
    void noShardIsUpgradedWhileANodeMayRunAnOlderRelease() {
        start();
        for (Peer each : List.of(Peer.NEVER_CONNECTED, Peer.OLDER)) {
            peer = each;
            assertThat(isUpgradedAfterPut(0)).isFalse();
            assertThat(isUpgradedAfterTransaction(0)).isFalse();
        }
        assertThat(send(new Request.Restore(nextTag(), 0, 1000, List.of()))).isInstanceOf(Response.Refused.class);
        peer = Peer.CURRENT;
        assertThat(isUpgradedAfterPut(0)).isTrue();
    }

    @Test
    void aClusterFromAnOlderReleaseCanBeDowngradedUntilItsFirstTransaction() {
        storage.metadata().put("founded", new byte[] {1});
        start();
        assertThat(isUpgradedAfterPut(0)).isFalse();
        assertThat(isUpgradedAfterTransaction(0)).isTrue();
        peer = Peer.NEVER_CONNECTED;
        assertThat(isUpgradedAfterPut(1)).isTrue();
    }
}
