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
    private static final int PART = 5;
    private static final long VERSION = 1000;
    private static final long LIMIT_MS = 60_000;

    private KvCluster cluster;
    private KvClient client;

    @Seeds
    void everyKeyIsRestoredOnceWithANewVersion(long seed) {
        Topology topology =
                ShardSwarm.topology(SHARDS, 3, 40, 16 << 20, List.of(new Topology.Group(1, "g1", List.of(1, 2, 3))));
        cluster = new KvCluster(new Simulation(seed), topology, true).startAll();
        client = cluster.client().kv();
        RandomGenerator random = new java.util.SplittableRandom(seed);
        for (int shard = 0; shard < SHARDS; shard++) {
            restore(shard, List.of());
            List<Response.Row> rows = rows(shard);
            for (int from = 0; from < rows.size(); from += PART) {
                disturb(random, shard, from);
                restore(shard, rows.subList(from, Math.min(rows.size(), from + PART)));
            }
        }
        cluster.startAll();
        cluster.awaitComplete(LIMIT_MS);
        cluster.awaitQuiet(LIMIT_MS);
        for (int shard = 0; shard < SHARDS; shard++) {
            long version = VERSION;
            for (Response.Row row : rows(shard)) {
                Result found = cluster.await(client.getAsync(row.key()), LIMIT_MS);
                assertThat(found.version()).isEqualTo(++version);
            }
            Result next = cluster.await(client.putAsync(rows(shard).get(0).key(), new byte[1]), LIMIT_MS);
            assertThat(next.version()).isGreaterThan(version);
        }
    }

    private void disturb(RandomGenerator random, int shard, int from) {
        if (shard == 1 && from == PART) {
            cluster.reconfigure(KvCluster.join("g2", 1, 2, 3), LIMIT_MS);
        }
        int leader = cluster.leader(1);
        if (leader != 0 && random.nextInt(4) == 0) {
            cluster.crash(leader);
            cluster.simulation().schedule(300_000, () -> cluster.start(leader));
        }
    }

    private static List<Response.Row> rows(int shard) {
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
    private void restore(int shard, List<Response.Row> rows) {
        RequestId id = null;
        while (true) {
            CompletableFuture<Result> asked = client.restoreAsync(shard, VERSION, rows, id);
            cluster.await("answer", asked::isDone, LIMIT_MS);
            if (!asked.isCompletedExceptionally()) {
                assertThat(asked.join().response()).isInstanceOf(Response.Written.class);
                assertThat(asked.join().valueBytes()).isEqualTo(rows.size());
                return;
            }
            KvException why =
                    asked.handle((result, thrown) -> KvClient.failure(thrown)).join();
            assertThat(why.code().retryable()).as(why.getMessage()).isTrue();
            id = why.requestId().orElse(null);
        }
    }
}
