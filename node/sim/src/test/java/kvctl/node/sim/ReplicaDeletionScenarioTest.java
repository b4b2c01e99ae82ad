package kvctl.node.sim;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import kvctl.client.KvClient;
import kvctl.node.topology.Topology;
import kvctl.protocol.Change;
import kvctl.sim.Simulation;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests that a node with a slow disk deletes a replica without a flush on its event loop. */
class ReplicaDeletionScenarioTest {
    private static final long TIMEOUT_MS = 20_000;
    private static final int FLUSH_STEP_MS = 300;
    private static final int VALUE_BYTES = 20_000;
    private static final int KEYS = 100;

    private SimKvCluster cluster;
    private KvClient client;

    @BeforeEach
    void startClusterWithUnflushedWrites() {
        SimLimits usual = SimLimits.production(SimLimits.DEFAULT_MIGRATION);
        SimLimits slow = new SimLimits(
                usual.migration(),
                usual.core(),
                usual.storage(),
                usual.inboxCount(),
                usual.inboxLogBytes(),
                FLUSH_STEP_MS);
        Topology topology = Topology.parse("sim", "nodes: 3\ncontroller: [n1]\ngroups: 2");
        cluster = new SimKvCluster(new Simulation(1), topology, slow, false).startAllNodes();
        client = cluster.newClient().kv();
        for (int i = 0; i < KEYS; i++) {
            cluster.await(client.putAsync(("key" + i).getBytes(UTF_8), new byte[VALUE_BYTES]), TIMEOUT_MS);
        }
    }

    @Test
    void replicaIsDeletedWithoutWaitingForAFlush() {
        removeN3FromG1();
        cluster.await("the deletion", this::isDeleted, TIMEOUT_MS / 4);
        assertThat(cluster.server(3).disk().tableBytes()).isLessThan(VALUE_BYTES);
        cluster.await("the flush", () -> cluster.server(3).disk().tableBytes() > VALUE_BYTES, TIMEOUT_MS / 4);
    }

    @Test
    void A15_replicaIsDeletedAlthoughClientsKeepTheMemtablesFilled() {
        SustainedLoad.Keys keys = new SustainedLoad.Keys(List.of("a", "b", "c"), 0, SustainedLoad.Order.ASCENDING);
        new SustainedLoad(client, SustainedLoad.Kind.INSERTS, keys, VALUE_BYTES).start(1, Runnable::run);
        removeN3FromG1();
        cluster.await("the deletion", this::isDeleted, TIMEOUT_MS / 4);
    }

    private void removeN3FromG1() {
        var unused = cluster.submitConfigChange(new Change.Place(List.of(new Change.Placed("g1", List.of(1, 2)))));
    }

    private boolean isDeleted() {
        return !cluster.server(3).storage().groupIds().contains(1);
    }
}
