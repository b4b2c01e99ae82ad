package kvctl.node.control;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import kvctl.node.topology.Topology;
import kvctl.storage.MemoryDisk;
import kvctl.storage.Storage;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.common.StorageIdentity;
import org.junit.jupiter.api.Test;

/** Checks that a node that has missed the controller's broadcast asks a node that can send it the shard map. */
final class ShardMapCacheTest {
    private static final Topology ONE_NODE = Topology.parse("topology", "nodes: [oak]\n");

    @Test
    void theOnlyNodeDoesNotPoll() {
        assertThat(nodesPolledBy(1, ONE_NODE)).isEmpty();
    }

    @Test
    void nodeAddedToASingleNodePollsIt() {
        assertThat(nodesPolledBy(2, ONE_NODE.adding(2, "elm", "127.0.0.1", 9002)))
                .containsOnly(1);
    }

    @Test
    void addedNodePollsTheCurrentNodesAfterAllInitialNodesHaveBeenRemoved() {
        Topology topology = Topology.parse("topology", "nodes: [oak, elm]\n")
                .adding(3, "fir", "127.0.0.1", 9003)
                .adding(4, "ash", "127.0.0.1", 9004)
                .removing(1)
                .removing(2)
                .adding(5, "yew", "127.0.0.1", 9005);
        assertThat(nodesPolledBy(5, topology)).containsOnly(3, 4);
    }

    /** Returns the recipients of a new node's polls during its first 20 poll intervals. */
    private static List<Integer> nodesPolledBy(int nodeId, Topology topology) {
        List<Integer> recipients = new ArrayList<>();
        StorageIdentity identity = new StorageIdentity("cluster", "node", nodeId);
        try (Storage storage = Storage.openSimulated(new MemoryDisk(), identity, 1, StorageConfig.DEFAULT)) {
            ShardMapCache cache =
                    new ShardMapCache(nodeId, topology, storage.nodeMetadata(), (to, message) -> recipients.add(to), 0);
            for (int i = 0; i < 20; i++) {
                cache.pollIfDue(i * ShardMapCache.POLL_INTERVAL_MS);
            }
        }
        return recipients;
    }
}
