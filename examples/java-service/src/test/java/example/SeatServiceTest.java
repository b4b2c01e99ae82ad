package example;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import kvctl.client.KvClient;
import kvctl.cluster.Cluster;
import kvctl.cluster.LocalCluster;
import kvctl.cluster.junit.ClusterExtension;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Both tests share one cluster, which the extension repairs after each of them. */
class SeatServiceTest {
    @RegisterExtension
    static final ClusterExtension KVCTL = new ClusterExtension(Cluster.builder().nodes(3));

    @Test
    void reservationSurvivesTheLossOfTheLeader(LocalCluster cluster, KvClient client) {
        SeatService service = new SeatService(client);
        assertTrue(service.reserve("A1", "Ann"));

        cluster.kill(cluster.leaderOf("seat/A1"));

        assertFalse(service.reserve("A1", "Bob"));
        assertEquals("Ann", service.reservations().get("A1"));
    }

    @Test
    void majorityKeepsSellingWhileTheLeaderIsIsolated(LocalCluster cluster, KvClient client) {
        SeatService service = new SeatService(client);
        String leader = cluster.leaderOf("seat/B1");

        cluster.isolate(leader);
        cluster.awaitNewLeader("seat/B1", leader);

        assertTrue(service.reserve("B1", "Cem"));
        cluster.heal();
        assertEquals("Cem", service.reservations().get("B1"));
    }
}
