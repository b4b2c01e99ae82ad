package kvctl.node.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import kvctl.client.KvClient;
import kvctl.node.topology.Topology;
import kvctl.protocol.Change;
import kvctl.sim.Simulation;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests into how many log entries a migration divides a shard of small rows. */
class MigrationSliceTest {
    private static final long LIMIT_MS = 20_000;

    @ParameterizedTest
    @CsvSource({"true, 10, 30", "false, 1, 6"})
    void A15_smallRowsMoveInSmallChunksOnlyWhileThereAreClients(boolean hasClients, long minEntries, long maxEntries) {
        SimKvCluster cluster = new SimKvCluster(
                        new Simulation(1),
                        Topology.parse("sim", "nodes: 1\nshards: 1\ngroups: {g1: [n1], g2: [n1]}"),
                        false)
                .startAllNodes();
        KvClient client = cluster.newClient().kv();
        cluster.await(
                CompletableFuture.allOf(IntStream.range(0, 4_000)
                        .mapToObj(i -> client.putAsync("key" + i, "value"))
                        .toArray(CompletableFuture<?>[]::new)),
                LIMIT_MS);
        cluster.runFor(hasClients ? 0 : 5_000);
        SimAdmin.reconfigure(cluster, new Change.Move(0, "g2"), LIMIT_MS);
        SimAdmin.awaitMigrations(cluster, LIMIT_MS);
        assertThat(cluster.server(1).core().raftStatus(2).lastLogIndex()).isBetween(minEntries, maxEntries);
    }
}
