package kvctl.node.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import kvctl.node.topology.Topology;
import kvctl.sim.Simulation;

/**
 * The one kvraft scenario of the MIT 6.5840 course that needs to inspect node internals. The other scenarios are cases
 * of {@code kvctl verify}, which the tests of the cli module run on virtual time. The test method has the name of the
 * course's test.
 */
class KvRaftScenariosTest {
    private static final int GROUP = 1;
    private static final long TIMEOUT_MS = 60_000;
    private static final int MAX_RAFT_STATE = 1_000;

    @ForEachClusterSeed
    void SnapshotSize(long seed) {
        Topology topology = ClusterRunParameters.topology(
                4, 3, 8, MAX_RAFT_STATE, List.of(new Topology.Group(GROUP, "g1", List.of(1, 2, 3))));
        SimKvCluster cluster = new SimKvCluster(new Simulation(seed), topology, false).withClientTimeout(TIMEOUT_MS);
        SimWorkload load = new SimWorkload(cluster, new SimWorkload.Options(1, 1, 5, 0.5, 0));
        cluster.startAllNodes();
        for (int i = 0; i < 400; i++) {
            cluster.await(load.put("x", "" + i % 2), TIMEOUT_MS);
            cluster.await(load.get("x"), TIMEOUT_MS);
        }
        for (SimServer server : cluster.servers()) {
            cluster.await(
                    "short log of n" + server.nodeId(),
                    () -> server.core().raftStatus(GROUP).logBytes() <= 8 * MAX_RAFT_STATE,
                    TIMEOUT_MS);
        }
        cluster.awaitQuiescenceAndVerify(TIMEOUT_MS);
        load.runFinalChecks();
        assertThat(cluster.server(1).core().stateMachine(GROUP).keyCount()).isEqualTo(1);
    }
}
