package kvctl.node.sim;

import static kvctl.node.sim.SimWorkload.toLatin1Bytes;
import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import kvctl.client.KvClient;
import kvctl.node.topology.Topology;
import kvctl.protocol.Change;
import kvctl.protocol.Shards;
import kvctl.sim.Simulation;
import org.junit.jupiter.api.Test;

/** Tests a key whose TTL was set in another group, so that the filter of its present group has not seen it. */
public class MovedTtlScenarioTest {
    private static final long TIMEOUT_MS = 10_000;
    private static final byte[] KEY = toLatin1Bytes("a");

    @Test
    public void R15_firstPutAfterAMigrationRemovesTheTtl() {
        Topology topology = Topology.parse("sim", "nodes: 3\ngroups: 2\nshards: 2");
        SimKvCluster cluster = new SimKvCluster(new Simulation(1), topology, false).startAllNodes();
        KvClient client = cluster.newClient().kv();
        cluster.await(client.putAsync(KEY, KEY, Duration.ofMillis(2 * TIMEOUT_MS)), TIMEOUT_MS);
        int shard = Shards.forKey(KEY, 2);
        String target = cluster.shardMap().owner(shard).name().equals("g1") ? "g2" : "g1";
        SimAdmin.reconfigure(cluster, new Change.Move(shard, target), TIMEOUT_MS);
        cluster.runFor(TIMEOUT_MS);
        assertThat(cluster.shardMap().moves()).isZero();

        cluster.await(client.putAsync(KEY, KEY), TIMEOUT_MS);
        cluster.runFor(2 * TIMEOUT_MS);

        assertThat(cluster.await(client.getAsync(KEY), TIMEOUT_MS).value()).isEqualTo(KEY);
    }
}
