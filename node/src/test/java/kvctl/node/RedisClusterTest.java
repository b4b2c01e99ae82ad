package kvctl.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.lettuce.core.RedisURI;
import io.lettuce.core.cluster.ClusterClientOptions;
import io.lettuce.core.cluster.ClusterTopologyRefreshOptions;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.cluster.api.sync.RedisAdvancedClusterCommands;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.Supplier;
import kvctl.client.KvClient;
import kvctl.node.topology.Topology;
import kvctl.protocol.Change;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Protocol.Command;
import redis.clients.jedis.exceptions.JedisMovedDataException;
import redis.clients.jedis.params.ScanParams;
import redis.clients.jedis.resps.ClusterShardInfo;

/** Tests Redis Cluster clients against nodes that are configured to reply with MOVED redirects. */
@Tag("ci")
final class RedisClusterTest {
    @TempDir
    Path directory;

    /**
     * A client that writes keys and reads them back until it is stopped. It records the last acknowledged value of each
     * key.
     */
    private record ReadWriteWorker(
            String name,
            BiConsumer<String, String> set,
            Function<String, String> get,
            Map<String, String> acknowledged) {
        ReadWriteWorker(String name, BiConsumer<String, String> set, Function<String, String> get) {
            this(name, set, get, new ConcurrentSkipListMap<>());
        }

        int runUntilStopped(AtomicBoolean stop) {
            int count = 0;
            while (!stop.get()) {
                String key = name + count % 50;
                String value = "v" + count++;
                withRetry(() -> {
                    set.accept(key, value);
                    return value;
                });
                acknowledged.put(key, value);
                assertThat(withRetry(() -> get.apply(key))).isEqualTo(value);
            }
            return count;
        }

        /**
         * Runs a command, retrying it after transient errors. On a busy machine, a node may find no leader for several
         * seconds and report an error. Retrying is safe because a repeated SET writes the same value.
         */
        private static String withRetry(Supplier<String> command) {
            return eventually()
                    .pollDelay(Duration.ZERO)
                    .pollInSameThread()
                    .dontCatchUncaughtExceptions()
                    .ignoreExceptionsMatching(ReadWriteWorker::isTransient)
                    .until(command::get, reply -> true);
        }

        private static boolean isTransient(Throwable error) {
            return error instanceof io.lettuce.core.RedisConnectionException
                    || error instanceof io.lettuce.core.RedisCommandTimeoutException
                    || String.valueOf(error.getMessage()).matches("(?s)(CLUSTERDOWN|TRYAGAIN|UNKNOWN) .*");
        }
    }

    @Test
    void jedisAndLettuceSurviveLeaderFailureAndShardMigration() throws Exception {
        try (TestCluster cluster = new TestCluster(
                        directory,
                        4,
                        "{ g1: [n1, n2, n3], g2: [n4] }",
                        "{ heartbeat: 50ms, election: 300ms }\nredis: moved")
                .startAll()) {
            cluster.awaitLeader(2);
            // Retried because the node may at first proxy the command to the leader instead of redirecting it.
            eventually().ignoreExceptions().untilAsserted(() -> assertMovedRedirects(cluster));
            int other = cluster.awaitLeader(1) % 3 + 1;
            RedisClusterClient lettuce = RedisClusterClient.create(uri(cluster, other));
            lettuce.setOptions(ClusterClientOptions.builder()
                    .topologyRefreshOptions(ClusterTopologyRefreshOptions.builder()
                            .adaptiveRefreshTriggersTimeout(Duration.ofMillis(200))
                            .build())
                    .build());
            HostAndPort start = new HostAndPort(
                    cluster.node(other).host(), cluster.node(other).port());
            DefaultJedisClientConfig clientConfig = DefaultJedisClientConfig.builder()
                    .socketTimeoutMillis(10_000)
                    .build();
            try (redis.clients.jedis.RedisClusterClient jedis = redis.clients.jedis.RedisClusterClient.builder()
                    .nodes(Set.of(start))
                    .clientConfig(clientConfig)
                    .maxAttempts(20)
                    .build()) {
                RedisAdvancedClusterCommands<String, String> commands =
                        lettuce.connect().sync();
                List<ReadWriteWorker> workers = List.of(
                        new ReadWriteWorker("j", jedis::set, jedis::get),
                        new ReadWriteWorker("l", commands::set, commands::get));
                runWorkersThroughFailoverAndMigration(cluster, workers);
                for (ReadWriteWorker worker : workers) {
                    assertThat(worker.acknowledged()).hasSize(50);
                    worker.acknowledged()
                            .forEach((key, value) -> assertThat(ReadWriteWorker.withRetry(
                                            () -> worker.get().apply(key)))
                                    .isEqualTo(value));
                }
            } finally {
                lettuce.shutdown(Duration.ZERO, Duration.ofSeconds(1));
            }
        }
    }

    /**
     * Clients list all keys by querying the masters, and some clients remember only the last role that was reported for
     * a node. Each node must therefore have a single role.
     */
    @Test
    void leaderOfAnyGroupIsReportedOnlyAsMaster() throws Exception {
        try (TestCluster cluster = new TestCluster(
                        directory,
                        3,
                        "{ g1: [n1, n2, n3], g2: [n1, n2, n3] }",
                        TestCluster.STABLE_LEADER_SETTINGS + "\nredis: moved")
                .startAll()) {
            int first = cluster.awaitLeader(1);
            int second = first % 3 + 1;
            int follower = second % 3 + 1;
            try (KvClient client = cluster.createClient(30_000)) {
                putTestKeys(client);
                assignLeaders(cluster, client, Map.of(1, first, 2, second));
            }
            for (Topology.Node node : cluster.topology.nodes()) {
                eventually().untilAsserted(() -> {
                    try (Jedis jedis = connectJedis(node)) {
                        assertThat(parseRolesByPort((List<?>) jedis.sendCommand(Command.CLUSTER, "SLOTS")))
                                .isEqualTo(Map.of(
                                        cluster.node(first).port(), "master",
                                        cluster.node(second).port(), "master",
                                        cluster.node(follower).port(), "replica"));
                        assertThat(jedis.clusterShards())
                                .hasSize(2)
                                .flatExtracting(ClusterShardInfo::getNodes)
                                .extracting(each -> each.getPort().intValue() + each.getRole())
                                .containsExactlyInAnyOrder(
                                        cluster.node(first).port() + "master",
                                        cluster.node(second).port() + "master",
                                        cluster.node(follower).port() + "replica");
                    }
                });
            }
            eventually()
                    .untilAsserted(() -> assertThat(
                                    countKeysListedByNode(cluster, first) + countKeysListedByNode(cluster, second))
                            .isEqualTo(100));
            eventually()
                    .untilAsserted(() -> assertThat(countKeysListedByNode(cluster, follower))
                            .as("keys replicated on the follower")
                            .isEqualTo(100));
            assertThat(replicationInfo(cluster, first)).contains("role:master\r\n", "connected_slaves:2\r\n");
            assertThat(replicationInfo(cluster, follower)).contains("role:slave\r\n", "master_link_status:up\r\n");
        }
    }

    /** The controller group owns no shards, so leading it must not make a node the master of all keys. */
    @Test
    void flushAllOnMasterDeletesOnlyItsOwnKeys() throws Exception {
        try (TestCluster cluster = createRedirectingCluster().startAll();
                KvClient client = cluster.createClient(30_000)) {
            putTestKeys(client);
            assignLeaders(cluster, client, Map.of(ShardMap.CONTROLLER, 1, 1, 1, 2, 2));
            eventually()
                    .untilAsserted(
                            () -> assertThat(countKeysListedByNode(cluster, 1) + countKeysListedByNode(cluster, 2))
                                    .isEqualTo(100));
            int otherMasterKeys = countKeysListedByNode(cluster, 2);
            try (Jedis jedis = connectJedis(cluster.node(1))) {
                jedis.clusterShards();
                assertThat(jedis.flushAll()).isEqualTo("OK");
            }
            assertThat(countAllKeys(client)).isEqualTo(otherMasterKeys).isPositive();
        }
    }

    /**
     * Clients discover a new leader when they use one of its keys, and some of them then treat the old leader as a
     * replica of the new one for all slots.
     */
    @Test
    void clientWithStaleTopologyStillSeesAllKeys() throws Exception {
        try (TestCluster cluster = createRedirectingCluster().startAll();
                KvClient client = cluster.createClient(30_000)) {
            putTestKeys(client);
            assignLeaders(cluster, client, Map.of(1, 1, 2, 1));
            eventually()
                    .untilAsserted(
                            () -> assertThat(countKeysListedByNode(cluster, 1)).isEqualTo(100));
            try (Jedis before = connectJedis(cluster.node(1));
                    Jedis atOtherNode = connectJedis(cluster.node(2))) {
                before.ping();
                atOtherNode.ping();
                assignLeaders(cluster, client, Map.of(1, 1, 2, 2));
                eventually()
                        .untilAsserted(() ->
                                assertThat(countKeysListedByNode(cluster, 1)).isBetween(1, 99));
                eventually()
                        .untilAsserted(() ->
                                assertThat(countKeysListedByNode(cluster, 2)).isBetween(1, 99));
                for (Jedis old : List.of(before, atOtherNode)) {
                    assertThat(old.keys("*").size()).isEqualTo(100);
                    assertThat(old.scan("0", new ScanParams().count(1000)).getResult())
                            .hasSize(100);
                }
                assertThatThrownBy(before::flushAll).hasMessageStartingWith("ERR the masters have changed");
                assertThat(countAllKeys(client)).isEqualTo(100);
                before.clusterShards();
                assertThat(before.keys("*"))
                        .as("after refreshing the topology")
                        .hasSize(countKeysListedByNode(cluster, 1));
            }
        }
    }

    /**
     * A connection pool connects to a node on first use, which may be long after its client last fetched the cluster
     * topology.
     */
    @Test
    void newConnectionToFormerLeaderStillSeesAllKeys() throws Exception {
        try (TestCluster cluster = createRedirectingCluster().startAll();
                KvClient client = cluster.createClient(30_000)) {
            putTestKeys(client);
            assignLeaders(cluster, client, Map.of(1, 1, 2, 1));
            eventually()
                    .untilAsserted(
                            () -> assertThat(countKeysListedByNode(cluster, 1)).isEqualTo(100));
            assignLeaders(cluster, client, Map.of(1, 1, 2, 3));
            eventually()
                    .untilAsserted(
                            () -> assertThat(countKeysListedByNode(cluster, 1)).isBetween(1, 99));
            try (Jedis late = connectJedis(cluster.node(1))) {
                assertThat(late.keys("*")).hasSize(100);
                assertListedKeysCanBeReadButNotWritten(late);
                assertThatThrownBy(late::flushAll).hasMessageContaining("send CLUSTER SLOTS");
                assertThatThrownBy(late::flushDB).hasMessageContaining("nothing was deleted");
                assertThat(countAllKeys(client)).isEqualTo(100);
                long counted = late.dbSize();
                late.clusterShards();
                assertThatThrownBy(() -> late.type("{0}")).isInstanceOf(JedisMovedDataException.class);
                assertThat(late.flushAll()).isEqualTo("OK");
                assertThat(countAllKeys(client)).isEqualTo(100 - counted);
            }
        }
    }

    /** Tools such as {@code redis-cli --bigkeys} inspect each key that they scan, and do not follow redirects. */
    private static void assertListedKeysCanBeReadButNotWritten(Jedis jedis) {
        assertThat(jedis.scan("0", new ScanParams().count(1000)).getResult())
                .hasSize(100)
                .extracting(key -> jedis.type(key) + jedis.strlen(key))
                .containsOnly("string1");
        assertThatThrownBy(() -> jedis.set("{0}", "v")).isInstanceOf(JedisMovedDataException.class);
    }

    @Test
    void flushIsRejectedOnSourceAndTargetOfMigration() throws Exception {
        try (TestCluster cluster = new TestCluster(
                                directory,
                                2,
                                "{ g1: [n1], g2: [n2] }",
                                "{ heartbeat: 50ms, election: 300ms }\nredis: moved")
                        .startAll();
                KvClient client = cluster.createClient(30_000)) {
            putTestKeys(client);
            client.await(client.admin().updateMigrationSettingsAsync(true, -1));
            client.await(client.admin().reconfigureAsync(new Change.Move(0, "g2"), 0, false));
            for (Topology.Node node : cluster.topology.nodes()) {
                eventually().until(() -> {
                    try (RawClient raw = RawClient.connect(node)) {
                        return ((Response.MapReply) raw.call(new Request.GetMap()))
                                        .map()
                                        .moves()
                                == 1;
                    }
                });
                try (Jedis jedis = connectJedis(node)) {
                    jedis.clusterShards();
                    assertThatThrownBy(jedis::flushAll).hasMessageStartingWith("TRYAGAIN shard 0 is moving");
                }
            }
            assertThat(countAllKeys(client)).isEqualTo(100);
        }
    }

    private TestCluster createRedirectingCluster() throws IOException {
        return new TestCluster(
                directory,
                3,
                "{ g1: [n1, n2, n3], g2: [n1, n2, n3] }",
                TestCluster.STABLE_LEADER_SETTINGS + "\nredis: moved");
    }

    private static void putTestKeys(KvClient client) {
        for (int i = 0; i < 100; i++) {
            client.put("k" + i, "v");
        }
    }

    private static long countAllKeys(KvClient client) {
        return client.await(
                client.scan(new byte[0], new byte[0], Long.MAX_VALUE).count());
    }

    /**
     * Transfers leadership until each group has the requested leader.
     *
     * @param leaders the id of the desired leader node for each group id
     */
    private static void assignLeaders(TestCluster cluster, KvClient client, Map<Integer, Integer> leaders) {
        eventually().until(() -> {
            leaders.forEach((groupId, nodeId) -> client.await(client.admin().transferLeadershipAsync(groupId, nodeId)));
            return leaders.entrySet().stream().allMatch(each -> cluster.awaitLeader(each.getKey()) == each.getValue());
        });
    }

    /**
     * Parses a {@code CLUSTER SLOTS} reply into the role of each node, keyed by port. Each range in the reply lists the
     * first slot, the last slot, the master and the replicas.
     */
    private static Map<Integer, String> parseRolesByPort(List<?> ranges) {
        Map<Integer, String> roles = new TreeMap<>();
        for (Object range : ranges) {
            List<?> parts = (List<?>) range;
            for (int i = 2; i < parts.size(); i++) {
                int port = ((Long) ((List<?>) parts.get(i)).get(1)).intValue();
                String role = i == 2 ? "master" : "replica";
                assertThat(roles.merge(port, role, (old, now) -> old.equals(now) ? now : "both"))
                        .isEqualTo(role);
            }
        }
        return roles;
    }

    /** Returns the number of keys that the node lists for a client that has just fetched the cluster topology. */
    private static int countKeysListedByNode(TestCluster cluster, int nodeId) {
        try (Jedis jedis = connectJedis(cluster.node(nodeId))) {
            jedis.clusterShards();
            int keys = jedis.keys("*").size();
            assertThat(jedis.dbSize()).isEqualTo(keys);
            return keys;
        }
    }

    private static String replicationInfo(TestCluster cluster, int nodeId) {
        try (Jedis jedis = connectJedis(cluster.node(nodeId))) {
            return jedis.info("replication");
        }
    }

    private static void runWorkersThroughFailoverAndMigration(TestCluster cluster, List<ReadWriteWorker> workers)
            throws Exception {
        AtomicBoolean stop = new AtomicBoolean();
        List<CompletableFuture<Integer>> running = new ArrayList<>();
        workers.forEach(worker -> running.add(
                CompletableFuture.supplyAsync(() -> worker.runUntilStopped(stop), task -> new Thread(task).start())));
        try (KvClient client = cluster.createClient(30_000)) {
            awaitProgress(workers);
            cluster.stop(cluster.awaitLeader(1));
            cluster.awaitLeader(1);
            awaitProgress(workers);
            client.await(client.admin().reconfigureAsync(new Change.Move(0, "g2"), 0, false));
            eventually()
                    .until(() -> client.await(client.admin().shardMapAsync()).moves() == 0);
            awaitProgress(workers);
        } finally {
            stop.set(true);
        }
        for (CompletableFuture<Integer> each : running) {
            assertThat(each.get()).isGreaterThan(100);
        }
    }

    private static void awaitProgress(List<ReadWriteWorker> workers) {
        for (ReadWriteWorker worker : workers) {
            Map<String, String> before = Map.copyOf(worker.acknowledged());
            eventually()
                    .until(() -> worker.acknowledged().size() == 50
                            && worker.acknowledged().entrySet().stream()
                                    .noneMatch(each -> each.getValue().equals(before.get(each.getKey()))));
        }
    }

    private static ConditionFactory eventually() {
        return Awaitility.await().atMost(Duration.ofSeconds(60));
    }

    private static Jedis connectJedis(Topology.Node node) {
        return new Jedis(node.host(), node.port(), 20_000);
    }

    private static RedisURI uri(TestCluster cluster, int nodeId) {
        return RedisURI.builder()
                .withHost(cluster.node(nodeId).host())
                .withPort(cluster.node(nodeId).port())
                .withTimeout(Duration.ofSeconds(20))
                .build();
    }

    /**
     * Asserts that a key of each group gets a MOVED redirect from a node that is a follower of g1 and has no replica of
     * g2.
     */
    private static void assertMovedRedirects(TestCluster cluster) {
        int leader = cluster.awaitLeader(1);
        try (Jedis jedis = connectJedis(cluster.node(leader % 3 + 1))) {
            String[] keys = {"{3}", "{0}"};
            int[] owners = {leader, 4};
            for (int i = 0; i < keys.length; i++) {
                String key = keys[i];
                int owner = owners[i];
                assertThat(catchThrowableOfType(JedisMovedDataException.class, () -> jedis.get(key)))
                        .satisfies(moved -> {
                            assertThat(moved.getTargetNode().getPort())
                                    .isEqualTo(cluster.node(owner).port());
                            assertThat((long) moved.getSlot()).isEqualTo(jedis.clusterKeySlot(key));
                        });
            }
            assertThat(jedis.readonly()).isEqualTo("OK");
            assertThat(jedis.get(keys[0])).as("read from the local replica").isNull();
            assertThat(jedis.clusterNodes().lines()).hasSize(4).anyMatch(line -> line.endsWith(" 0-8191"));
        }
    }
}
