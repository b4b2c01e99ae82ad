package kvctl.node.sim;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.RequestId;
import kvctl.client.Result;
import kvctl.node.topology.Topology;
import kvctl.protocol.Response;
import kvctl.protocol.Shards;
import kvctl.sim.Simulation;

/** Tests restoring a backup while leaders crash and shards migrate. */
class RestoreScenarioTest {
    private static final int SHARDS = 4;
    private static final int KEYS = 120;
    private static final int BATCH_SIZE = 5;
    private static final long VERSION = 1000;
    private static final long TIMEOUT_MS = 60_000;

    private SimKvCluster cluster;
    private KvClient client;

    @ForEachClusterSeed
    void everyKeyIsRestoredOnceWithANewVersion(long seed) {
        Topology topology = ClusterRunParameters.topology(
                SHARDS, 3, 40, 16 << 20, List.of(new Topology.Group(1, "g1", List.of(1, 2, 3))));
        cluster = new SimKvCluster(new Simulation(seed), topology, true).startAllNodes();
        client = cluster.newClient().kv();
        RandomGenerator random = new java.util.SplittableRandom(seed);
        for (int shard = 0; shard < SHARDS; shard++) {
            restoreWithRetries(shard, List.of());
            List<Response.Row> rows = generateBackupRows(shard);
            for (int from = 0; from < rows.size(); from += BATCH_SIZE) {
                injectFaults(random, shard, from);
                restoreWithRetries(shard, rows.subList(from, Math.min(rows.size(), from + BATCH_SIZE)));
            }
        }
        cluster.startAllNodes();
        SimAdmin.awaitMigrations(cluster, TIMEOUT_MS);
        cluster.awaitQuiescenceAndVerify(TIMEOUT_MS);
        for (int shard = 0; shard < SHARDS; shard++) {
            long version = VERSION;
            for (Response.Row row : generateBackupRows(shard)) {
                Result found = cluster.await(client.getAsync(row.key()), TIMEOUT_MS);
                assertThat(found.version()).isEqualTo(++version);
            }
            Result next = cluster.await(
                    client.putAsync(generateBackupRows(shard).get(0).key(), new byte[1]), TIMEOUT_MS);
            assertThat(next.version()).isGreaterThan(version);
        }
    }

    private void injectFaults(RandomGenerator random, int shard, int from) {
        if (shard == 1 && from == BATCH_SIZE) {
            SimAdmin.reconfigure(cluster, SimAdmin.newJoinGroupChange("g2", 1, 2, 3), TIMEOUT_MS);
        }
        int leader = cluster.leaderId(1);
        if (leader != 0 && random.nextInt(4) == 0) {
            cluster.crashNode(leader);
            cluster.simulation().schedule(300_000, () -> cluster.startNode(leader));
        }
    }

    private static List<Response.Row> generateBackupRows(int shard) {
        List<Response.Row> rows = new ArrayList<>();
        for (int i = 0; i < KEYS; i++) {
            byte[] key = ("k" + i).getBytes(UTF_8);
            if (Shards.forKey(key, SHARDS) == shard) {
                rows.add(new Response.Row(key, ("v" + i).getBytes(UTF_8), i + 1));
            }
        }
        return rows;
    }

    /**
     * Restores a batch of rows as the CLI does: retries until it succeeds, and reuses the request id if the outcome was
     * unknown.
     */
    private void restoreWithRetries(int shard, List<Response.Row> rows) {
        RequestId id = null;
        while (true) {
            CompletableFuture<Result> request = client.admin().restoreAsync(shard, VERSION, rows, id);
            cluster.await("answer", request::isDone, TIMEOUT_MS);
            if (!request.isCompletedExceptionally()) {
                assertThat(request.join().response()).isInstanceOf(Response.Written.class);
                assertThat(request.join().valueBytes()).isEqualTo(rows.size());
                return;
            }
            KvException failure =
                    request.handle((result, thrown) -> KvClient.failure(thrown)).join();
            assertThat(failure.code().retryable()).as(failure.getMessage()).isTrue();
            id = failure.requestId().orElse(null);
        }
    }
}
