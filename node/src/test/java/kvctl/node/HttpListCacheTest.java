package kvctl.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.net.http.HttpClient;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import kvctl.client.KvClient;
import kvctl.client.Reads;
import kvctl.node.topology.Topology;
import kvctl.protocol.Change;
import kvctl.protocol.Shards;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that a cache built from {@code /v1/keys} and {@code /v1/watch} ends up equal to the store. */
@Tag("ci")
final class HttpListCacheTest {
    private static final int SHARDS = 8;
    private static final int ROUNDS = 9;
    private static final int MAX_WRITTEN_KEYS = 20_000;

    private final HttpClient http =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final AtomicBoolean isWriting = new AtomicBoolean(true);

    @AfterEach
    void stopThreads() {
        threads.shutdownNow();
    }

    @ParameterizedTest
    @ValueSource(strings = {"linearizable", "stale"})
    void cacheEqualsStoreAfterWritesElectionsAndMigrations(String defaultRead, @TempDir Path directory)
            throws Exception {
        String settings = "{ heartbeat: 50ms, election: 500ms }\nread: " + defaultRead;
        try (TestCluster cluster = TestCluster.ofThreeNodes(directory, settings).startAll();
                KvClient client = cluster.createClient(60_000)) {
            List<String> addresses = new ArrayList<>(cluster.topology.nodes().stream()
                    .map(Topology.Node::address)
                    .toList());
            List<String> markers = markerOfEachShard();
            client.put("c", "The store has a key outside the prefix.");
            Future<?> writer = threads.submit(() -> write(client));
            List<Future<HttpCache>> caches = new ArrayList<>();
            for (int round = 0; round < ROUNDS; round++) {
                Collections.rotate(addresses, 1);
                HttpCache cache = new HttpCache(http, List.copyOf(addresses), "c/");
                caches.add(threads.submit(() -> {
                    cache.load();
                    cache.follow(entries -> entries.keySet().containsAll(markers));
                    return cache;
                }));
                disrupt(cluster, client, round);
            }
            isWriting.set(false);
            writer.get(2, TimeUnit.MINUTES);
            await().atMost(Duration.ofMinutes(1))
                    .until(() -> readStore(client).values().stream().noneMatch(value -> value.startsWith("expiring")));
            markers.forEach(marker -> client.put(marker, "last"));

            Map<String, String> store = readStore(client);
            List<Integer> loadCounts = new ArrayList<>();
            for (Future<HttpCache> each : caches) {
                HttpCache cache = each.get(2, TimeUnit.MINUTES);
                assertThat(cache.entries()).containsExactlyInAnyOrderEntriesOf(store);
                loadCounts.add(cache.loadCount());
            }
            assertThat(loadCounts).as("some caches needed only one list").contains(1);
        }
    }

    /** Returns a key for each shard. A cache that has received all of them has received all earlier events too. */
    private static List<String> markerOfEachShard() {
        Map<Integer, String> markers = new TreeMap<>();
        for (int i = 0; markers.size() < SHARDS; i++) {
            markers.put(Shards.forKey(TestCluster.utf8Bytes("c/last" + i), SHARDS), "c/last" + i);
        }
        return List.copyOf(markers.values());
    }

    /** Writes most keys only once, so that no later event can hide a missed one. */
    private void write(KvClient client) {
        SplittableRandom random = new SplittableRandom(1);
        for (int i = 1; isWriting.get() && i < MAX_WRITTEN_KEYS; i++) {
            String earlier = "c/" + random.nextInt(i);
            CompletableFuture<?> change = switch (random.nextInt(4)) {
                case 0 -> client.putAsync(earlier, "expiring", Duration.ofMillis(random.nextInt(1, 500)));
                case 1 -> client.appendAsync(earlier, "+");
                default -> client.deleteAsync(earlier);
            };
            client.put("c/" + i, "value" + i);
            client.await(change);
        }
    }

    private static void disrupt(TestCluster cluster, KvClient client, int round) {
        int groupId = 1 + round % 2;
        if (round == 2) {
            int leader = cluster.awaitLeader(groupId);
            cluster.stop(leader);
            cluster.awaitLeader(groupId);
            cluster.start(leader);
        } else if (round % 3 == 0) {
            // The transfer may lose against an election, which disrupts the group just as well.
            client.admin()
                    .transferLeadershipAsync(groupId, 1 + cluster.awaitLeader(groupId) % 3)
                    .handle((result, failure) -> null)
                    .join();
        } else {
            int shardId = round % SHARDS;
            String target = client.await(client.admin().shardMapAsync()).shardGroups()[shardId] == 1 ? "g2" : "g1";
            client.await(client.admin().reconfigureAsync(new Change.Move(shardId, target), 0, false));
            await().atMost(Duration.ofMinutes(1))
                    .until(() ->
                            client.await(client.admin().configurationAsync(0)).movesLeft() == 0);
        }
    }

    private static Map<String, String> readStore(KvClient client) {
        Map<String, String> store = new TreeMap<>();
        client.with(Reads.LINEARIZABLE)
                .scan("c/")
                .forEach(row -> store.put(row.keyAsString(), HttpCache.describe(row.valueAsString(), row.version())));
        return store;
    }
}
