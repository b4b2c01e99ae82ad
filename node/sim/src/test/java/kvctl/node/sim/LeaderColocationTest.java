package kvctl.node.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.IntStream;
import kvctl.node.topology.Topology;
import kvctl.sim.Simulation;
import org.junit.jupiter.api.Test;

/** Tests that when nodes share a host, one node usually leads all groups, because that uses the least CPU. */
class LeaderColocationTest {
    private static final int SEEDS = 20;
    private static final long ELECTION_WAIT_MS = 10_000;

    /**
     * Time for the first heartbeats to arrive in all groups. After that, each node uses the same election timeout for
     * all of its groups.
     */
    private static final long FIRST_HEARTBEATS_MS = 500;

    @Test
    void oneNodeUsuallyLeadsAllGroupsAtStartAndAfterLeaderCrash() {
        int colocatedAtStart = 0;
        int colocatedAfterCrash = 0;
        for (int seed = 1; seed <= SEEDS; seed++) {
            Topology topology = Topology.parse("t", """
                    cluster: t
                    nodes: { n1: { port: 1 }, n2: { port: 2 }, n3: { port: 3 } }
                    groups: { g1: [n1, n2, n3], g2: [n1, n2, n3], g3: [n1, n2, n3] }
                    """);
            SimKvCluster cluster = new SimKvCluster(new Simulation(seed), topology, false).startAllNodes();
            List<Integer> leaders = awaitLeaders(cluster);
            colocatedAtStart += leaders.size() == 1 ? 1 : 0;
            cluster.runFor(FIRST_HEARTBEATS_MS);
            cluster.crashNode(leaders.get(0));
            colocatedAfterCrash += awaitLeaders(cluster).size() == 1 ? 1 : 0;
        }
        assertThat(colocatedAtStart).isGreaterThan(SEEDS * 8 / 10);
        assertThat(colocatedAfterCrash).isGreaterThan(SEEDS * 8 / 10);
    }

    /** Waits until every group has a leader, and returns the distinct ids of the leading nodes. */
    private static List<Integer> awaitLeaders(SimKvCluster cluster) {
        cluster.await(
                "leaders",
                () -> IntStream.range(0, 4).allMatch(group -> cluster.leaderId(group) != 0),
                ELECTION_WAIT_MS);
        return IntStream.range(0, 4).mapToObj(cluster::leaderId).distinct().toList();
    }
}
