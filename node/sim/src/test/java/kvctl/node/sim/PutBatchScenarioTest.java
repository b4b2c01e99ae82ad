package kvctl.node.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;
import kvctl.client.Result;
import kvctl.node.topology.Topology;
import kvctl.sim.Simulation;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Sends bursts of puts, which share log entries, while leaders crash, logs are compacted and shards migrate. */
class PutBatchScenarioTest {
    private static final int BURSTS = 60;
    private static final int PUTS_PER_BURST = 12;
    private static final long TIMEOUT_MS = 60_000;

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3, 4, 5, 6, 7, 8})
    void E1_batchedPutsAreLinearizableDuringCrashesAndMigrations(long seed) {
        Topology topology = ClusterRunParameters.topology(
                4, 3, 40, 16 << 20, List.of(new Topology.Group(1, "g1", List.of(1, 2, 3))));
        SimKvCluster cluster = new SimKvCluster(new Simulation(seed), topology, true).startAllNodes();
        RandomGenerator random = cluster.simulation().newRandom("bursts");
        SimWorkload load = new SimWorkload(cluster, SimWorkload.Options.DEFAULT).preloadKeys(20, 10);
        List<CompletableFuture<Result>> puts = new ArrayList<>();
        List<CompletableFuture<Result>> gets = new ArrayList<>();
        for (int burst = 0; burst < BURSTS; burst++) {
            for (int i = 0; i < PUTS_PER_BURST; i++) {
                puts.add(load.put("k" + random.nextInt(30), "v" + puts.size()));
                gets.add(load.get("k" + random.nextInt(30)));
            }
            if (burst == BURSTS / 3) {
                SimAdmin.reconfigure(cluster, SimAdmin.newJoinGroupChange("g2", 1, 2, 3), TIMEOUT_MS);
            }
            int leader = cluster.leaderId(1);
            if (burst % 10 == 5 && leader != 0) {
                cluster.runFor(random.nextInt(4));
                cluster.crashNode(leader);
            } else if (burst % 10 == 9) {
                cluster.startAllNodes();
            }
            cluster.await("the responses to a burst", load::isIdle, TIMEOUT_MS);
        }
        SimAdmin.awaitMigrations(cluster, TIMEOUT_MS);
        cluster.awaitQuiescenceAndVerify(TIMEOUT_MS);
        load.runFinalChecks();
        assertThat(gets).noneMatch(CompletableFuture::isCompletedExceptionally);
        long entries = puts.stream()
                .map(CompletableFuture::join)
                .map(result -> result.groupId() + "/" + result.index())
                .distinct()
                .count();
        assertThat(entries).as("log entries").isLessThan(puts.size() * 3L / 4);
    }
}
