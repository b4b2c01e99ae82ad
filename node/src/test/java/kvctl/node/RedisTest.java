package kvctl.node;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.sync.RedisCommands;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.cluster.api.sync.RedisAdvancedClusterCommands;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import kvctl.node.memory.MemoryBudget.Share;
import kvctl.node.topology.Topology;
import kvctl.protocol.Limits;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Pipeline;
import redis.clients.jedis.Protocol.Command;
import redis.clients.jedis.RedisProtocol;
import redis.clients.jedis.Response;
import redis.clients.jedis.exceptions.JedisDataException;
import redis.clients.jedis.params.ScanParams;
import redis.clients.jedis.params.SetParams;
import redis.clients.jedis.resps.ScanResult;

/** Tests Redis clients that connect to a single node, which proxies their commands to the rest of the cluster. */
final class RedisTest {
    @TempDir
    static Path directory;

    private static TestCluster cluster;

    @BeforeAll
    static void start() throws IOException {
        cluster = new TestCluster(directory, 2, "{ g1: [n1], g2: [n2] }", "{ heartbeat: 50ms, election: 300ms }")
                .startAll();
        cluster.awaitLeader(1);
        cluster.awaitLeader(2);
    }

    @AfterAll
    static void stop() {
        cluster.close();
    }

    private static Jedis connectJedis(RedisProtocol protocol) {
        Topology.Node node = cluster.node(1);
        return new Jedis(
                node.host(),
                node.port(),
                DefaultJedisClientConfig.builder()
                        .protocol(protocol)
                        .clientName("test")
                        .socketTimeoutMillis(60_000)
                        .build());
    }

    /**
     * Retries an assertion about key counts. The counts are collected from all nodes, and a node that takes a second to
     * respond is treated as down.
     */
    private static void assertEventually(ThrowingRunnable assertion) {
        await().atMost(Duration.ofSeconds(30)).ignoreExceptions().untilAsserted(assertion);
    }

    /** Sends raw bytes to n1 and returns everything received until the node closes the connection. */
    private static String sendRaw(String commands) throws IOException {
        try (RawClient client = new RawClient(cluster.node(1))) {
            client.sendBytes(commands.getBytes(ISO_8859_1));
            return client.readToEnd();
        }
    }

    @ParameterizedTest
    @EnumSource(RedisProtocol.class)
    void stringCommandsBehaveAsInRedis(RedisProtocol protocol) {
        String prefix = protocol + ":";
        try (Jedis jedis = connectJedis(protocol)) {
            assertThat(jedis.ping()).isEqualTo("PONG");
            assertThat(jedis.clientGetname()).isEqualTo("test");
            assertThat(jedis.get(prefix + "a")).isNull();
            assertThat(jedis.set(prefix + "a", "1")).isEqualTo("OK");
            assertThat(jedis.append(prefix + "a", "234")).isEqualTo(4);
            assertThat(jedis.strlen(prefix + "a")).isEqualTo(4);
            assertThat(jedis.set(prefix + "a", "x", SetParams.setParams().nx())).isNull();
            assertThat(jedis.set(prefix + "b", "x", SetParams.setParams().xx())).isNull();
            assertThat(jedis.set(prefix + "a", "x", SetParams.setParams().xx().keepTtl()))
                    .isEqualTo("OK");
            assertThat(jedis.setGet(prefix + "a", "y")).isEqualTo("x");
            assertThat(jedis.setGet(prefix + "b", "z", SetParams.setParams().nx()))
                    .isNull();
            assertThat(jedis.setGet(prefix + "b", "no", SetParams.setParams().nx()))
                    .isEqualTo("z");
            assertThat(jedis.sendCommand(Command.SETNX, prefix + "b", "no")).isEqualTo(0L);
            assertThat(jedis.mset(prefix + "c", "3")).isEqualTo("OK");
            assertThat(jedis.mset(prefix + "d", "4")).isEqualTo("OK");
            assertThat(jedis.mget(prefix + "a", prefix + "none", prefix + "d")).containsExactly("y", null, "4");
            assertThat(jedis.exists(prefix + "a", prefix + "none", prefix + "a"))
                    .isEqualTo(2);
            assertThat(jedis.incr(prefix + "c")).isEqualTo(4);
            assertThat(jedis.decrBy(prefix + "c", 10)).isEqualTo(-6);
            assertThat(jedis.getDel(prefix + "c")).isEqualTo("-6");
            assertThat(jedis.type(prefix + "c")).isEqualTo("none");
            assertThat(jedis.incrByFloat(prefix + "d", 0.5)).isEqualTo(4.5);
            assertThat(jedis.setrange(prefix + "d", 4, "x")).isEqualTo(5);
            assertThat(jedis.getrange(prefix + "d", -2, -1)).isEqualTo("\0x");
            assertThat(jedis.setbit(prefix + "d", 1, true)).isFalse();
            assertThat(jedis.getbit(prefix + "d", 1)).isTrue();
            assertThat(jedis.touch(prefix + "a", prefix + "none")).isEqualTo(1);
            assertThat(jedis.del(prefix + "a", prefix + "b", prefix + "c", prefix + "d"))
                    .isEqualTo(3);
        }
    }

    @Test
    void invalidAndUnsupportedCommandsAreRejected() {
        try (Jedis jedis = connectJedis(RedisProtocol.RESP2)) {
            jedis.set("text", "x");
            assertThatThrownBy(() -> jedis.incr("text")).hasMessage("ERR value is not an integer or out of range");
            jedis.set("agent", "007");
            assertThatThrownBy(() -> jedis.incr("agent")).hasMessage("ERR value is not an integer or out of range");
            assertThatThrownBy(() -> jedis.incrByFloat("text", 1)).hasMessage("ERR value is not a valid float");
            assertThatThrownBy(() -> jedis.setrange("text", Limits.MAX_VALUE_BYTES, "x"))
                    .hasMessageStartingWith("ERR string exceeds maximum allowed size");
            assertThatThrownBy(() -> jedis.setbit("text", 8L * Limits.MAX_VALUE_BYTES, true))
                    .hasMessageStartingWith("ERR string exceeds maximum allowed size");
            assertThatThrownBy(() -> jedis.setbit("text", 1L << 32, true))
                    .hasMessage("ERR bit offset is not an integer or out of range");
            assertThat(jedis.getbit("text", (1L << 32) - 1)).isFalse();
            assertThatThrownBy(() -> jedis.msetnx("a", "1", "b", "2"))
                    .hasMessageStartingWith("CROSSSLOT Key 'a' is in shard 7 and 'b' in shard 1");
            assertThatThrownBy(() -> jedis.lpush("list", "a", "b"))
                    .hasMessage("ERR unknown command 'LPUSH', with args beginning with: 'list' 'a' 'b' ");
            assertThatThrownBy(() -> jedis.select(1)).hasMessageStartingWith("NODB DB index is out of range");
            assertThatThrownBy(() -> jedis.set("a", "1")).hasMessageEndingWith("until SELECT 0");
            jedis.select(0);
            assertThatThrownBy(() -> jedis.set(new byte[] {1}, new byte[Limits.MAX_VALUE_BYTES + 1]))
                    .hasMessageContaining("a value can have at most 4 MiB");
            String name = "n".repeat(200);
            assertThatThrownBy(() -> jedis.clientSetname(name)).hasMessageContaining("at most 128 bytes");
            assertThatThrownBy(() -> jedis.sendCommand(Command.CLIENT, "SETINFO", "LIB-VER", name))
                    .hasMessageContaining("at most 128 bytes");
            assertThatThrownBy(() -> jedis.sendCommand(Command.HELLO, "3", "SETNAME", name))
                    .hasMessageContaining("at most 128 bytes");
            assertThatThrownBy(() -> jedis.scan("0", new ScanParams().match("*" + name.repeat(2))))
                    .hasMessageContaining("at most 256 bytes");
            assertThatThrownBy(() -> jedis.auth("secret")).hasMessageStartingWith("ERR AUTH <password> called without");
            assertThat(jedis.get("a")).isNull();
        }
    }

    @Test
    void scanFindsEveryKeyOnce() {
        try (Jedis jedis = connectJedis(RedisProtocol.RESP3)) {
            Set<String> expected = new TreeSet<>();
            for (int i = 0; i < 300; i++) {
                expected.add("scan:" + i);
                jedis.set("scan:" + i, "x".repeat(i));
            }
            for (ScanParams params : List.of(
                    new ScanParams().match("scan:*"),
                    new ScanParams().match("*can:*").count(1000))) {
                List<String> found = new ArrayList<>();
                String cursor = "0";
                do {
                    ScanResult<String> page = jedis.scan(cursor, params);
                    found.addAll(page.getResult());
                    cursor = page.getCursor();
                } while (!cursor.equals("0"));
                assertThat(found).hasSize(300);
                assertThat(new TreeSet<>(found)).isEqualTo(expected);
            }
            assertEventually(() -> assertThat(jedis.dbSize()).isGreaterThanOrEqualTo(300));
            assertThatThrownBy(() -> jedis.scan("12345")).hasMessageContaining("start again with 0");
        }
    }

    @Test
    void A1_scanLimitsSizeOfEachReply() {
        try (Jedis jedis = connectJedis(RedisProtocol.RESP2)) {
            int count = 1200;
            Pipeline pipeline = jedis.pipelined();
            for (int i = 0; i < count; i++) {
                pipeline.set("{long}" + "x".repeat(1000) + i, "");
            }
            pipeline.sync();
            ScanParams all = new ScanParams().match("{long}*").count(1_000_000);
            ScanResult<String> first = jedis.scan("0", all);
            int found = first.getResult().size();
            assertThat(found).isBetween(500, count - 1);
            found += jedis.scan(first.getCursor(), all).getResult().size();
            assertThat(found).isEqualTo(count);
        }
    }

    @Test
    void lettuceThreadsCanShareOneConnection() {
        RedisClient client = RedisClient.create(RedisURI.builder()
                .withHost(cluster.node(1).host())
                .withPort(cluster.node(1).port())
                .withTimeout(Duration.ofSeconds(20))
                .build());
        try {
            RedisCommands<String, String> redis = client.connect().sync();
            IntStream.range(0, 200).parallel().forEach(i -> {
                redis.set("lettuce:" + i, "v" + i);
                assertThat(redis.get("lettuce:" + i)).isEqualTo("v" + i);
                redis.append("lettuce", ".");
            });
            assertThat(redis.strlen("lettuce")).isEqualTo(200);
            assertThat(redis.info()).contains("kvctl_node:n1");
            assertThat(redis.commandCount()).isGreaterThan(30);
        } finally {
            client.shutdown(Duration.ZERO, Duration.ofSeconds(1));
        }
    }

    /**
     * A Redis Cluster client queries every master for its keys and merges the results. Some clients also check whether
     * cluster mode is enabled.
     */
    @Test
    void redisClusterClientSeesEveryKeyOnce() {
        RedisClusterClient client = RedisClusterClient.create(RedisURI.builder()
                .withHost(cluster.node(1).host())
                .withPort(cluster.node(1).port())
                .withTimeout(Duration.ofSeconds(20))
                .build());
        try (Jedis jedis = connectJedis(RedisProtocol.RESP2)) {
            RedisAdvancedClusterCommands<String, String> redis =
                    client.connect().sync();
            for (int i = 0; i < 50; i++) {
                redis.set("once:" + i, "v");
            }
            assertThat(redis.keys("once:*")).hasSize(50).doesNotHaveDuplicates();
            assertEventually(
                    () -> assertThat(redis.dbsize()).isEqualTo(jedis.dbSize()).isGreaterThanOrEqualTo(50));
            for (Topology.Node each : cluster.topology.nodes()) {
                try (Jedis other = new Jedis(each.host(), each.port(), 60_000)) {
                    assertEventually(() -> assertThat(other.info())
                            .contains("cluster_enabled:1\r\n", "role:master\r\n", "db0:keys=" + redis.dbsize() + ","));
                }
            }
        } finally {
            client.shutdown(Duration.ZERO, Duration.ofSeconds(1));
        }
    }

    @Test
    void pipelineBehavesLikeSequentialExecution() throws IOException {
        StringBuilder commands = new StringBuilder();
        StringBuilder replies = new StringBuilder();
        for (int i = 1; i <= 100; i++) {
            commands.append(
                    "set p%d %d\r\nappend pipe x\r\nget pipe\r\nget p%d\r\nnonsense\r\n".formatted(i % 7, i, i % 7));
            replies.append("+OK\r\n:%d\r\n$%d\r\n%s\r\n".formatted(i, i, "x".repeat(i)))
                    .append("$%d\r\n%d\r\n".formatted(Integer.toString(i).length(), i))
                    .append("-ERR unknown command 'nonsense', with args beginning with: \r\n");
        }
        assertThat(sendRaw(commands + "quit\r\n")).isEqualTo(replies + "+OK\r\n");
    }

    /** Each command in a pipeline sees the effects of the commands before it, including FLUSHALL. */
    @Test
    void pipelinedFlushAllDeletesOnlyEarlierWrites() {
        try (Jedis jedis = connectJedis(RedisProtocol.RESP3);
                Pipeline pipeline = jedis.pipelined()) {
            IntStream.range(0, 300).forEach(i -> pipeline.set("flushed:" + i, "x"));
            Response<Object> done = pipeline.sendCommand(Command.FLUSHALL, "SYNC");
            Response<Long> left = pipeline.exists("flushed:1", "flushed:299");
            pipeline.set("flushed:last", "x");
            Response<Set<String>> keys = pipeline.keys("*");
            pipeline.sync();
            assertThat((byte[]) done.get()).asString(UTF_8).isEqualTo("OK");
            assertThat(left.get()).isZero();
            assertThat(keys.get()).containsExactly("flushed:last");
            assertThat(jedis.randomKey()).isEqualTo("flushed:last");
            assertThatThrownBy(() -> jedis.sendCommand(Command.FLUSHDB, "now")).hasMessage("ERR syntax error");
        }
    }

    @Test
    void keysCommandListsMatchingKeys() throws IOException {
        try (Jedis jedis = connectJedis(RedisProtocol.RESP2)) {
            for (int i = 0; i < 30; i++) {
                jedis.set("listed" + i, "x");
            }
            assertThat(jedis.keys("listed?")).hasSize(10);
            assertThat(jedis.keys("*")).hasSizeGreaterThanOrEqualTo(30);
            assertThat(jedis.ttl("listed1")).isEqualTo(-1);
            assertThat(jedis.pttl("listed99")).isEqualTo(-2);
            assertThatThrownBy(() -> jedis.keys("x".repeat(300))).hasMessageContaining("at most 256 bytes");
        }
        // A command that is pipelined after KEYS waits until KEYS has completed.
        String commands = "set late x\r\nkeys lat?\r\ndel late\r\n";
        assertThat(sendRaw(commands.repeat(50) + "quit\r\n"))
                .isEqualTo("+OK\r\n*1\r\n$4\r\nlate\r\n:1\r\n".repeat(50) + "+OK\r\n");
    }

    /** Interactive users often press Enter first to see whether the server responds. */
    @Test
    void emptyLinesAreIgnored() throws IOException {
        assertThat(sendRaw("\r\n\nping\r\n\r\nping a b\r\nmsetnx a 1 b\r\nquit\r\n"))
                .isEqualTo("+PONG\r\n-ERR wrong number of arguments for 'ping' command\r\n"
                        + "-ERR wrong number of arguments for 'msetnx' command\r\n+OK\r\n");
    }

    @Test
    void filteredCommandListReturnsWellFormedEmptyArray() throws IOException {
        assertThat(sendRaw("command list filterby module x\r\nquit\r\n")).isEqualTo("*0\r\n+OK\r\n");
    }

    @Test
    void protocolErrorClosesConnectionAfterEarlierReplies() throws IOException {
        assertThat(sendRaw("ping\r\n*1\r\nping\r\nget a\r\n"))
                .isEqualTo("+PONG\r\n-ERR Protocol error: expected '$', got 'p'\r\n");
        assertThat(sendRaw("*1\r\n$4\r\nhello\r\n")).isEqualTo("-ERR Protocol error: expected the end of a string\r\n");
    }

    /**
     * Stores a value of the given size under a key whose leader is n2, so that n1 has to fetch it remotely, and returns
     * the key.
     */
    private static byte[] putValueOnRemoteNode(Jedis jedis, int bytes) {
        byte[] key = "{0}far".getBytes(UTF_8);
        jedis.set(key, new byte[bytes]);
        return key;
    }

    @Test
    void halfClosedConnectionGetsAllReplies() throws IOException {
        try (RawClient client = new RawClient(cluster.node(1))) {
            assertThat(client.sendAndReadToEnd("SET half 1\r\nINCR half\r\nGET half\r\n"))
                    .isEqualTo("+OK\r\n:2\r\n$1\r\n2\r\n");
        }
        String large = "x".repeat(3 << 20);
        try (Jedis jedis = connectJedis(RedisProtocol.RESP2);
                RawClient client = new RawClient(cluster.node(1))) {
            jedis.set("large", large);
            assertThat(client.sendAndReadToEnd("GET large\r\n")).isEqualTo("$3145728\r\n" + large + "\r\n");
        }
        try (RawClient client = new RawClient(cluster.node(1))) {
            assertThat(client.sendAndReadToEnd("*2\r\n$3\r\nGET\r\n$4\r\nha")).isEmpty();
        }
    }

    /**
     * Covers the commands that client libraries send automatically when they connect, regardless of the application.
     */
    @Test
    void connectionSetupCommandsOfClientLibrariesSucceed() throws Exception {
        for (String line : List.of("SET /a 1", "GET /a", "KEYS *")) {
            // These inline Redis commands must not be mistaken for the start of an HTTP request.
            try (RawClient client = new RawClient(cluster.node(1))) {
                assertThat(client.sendAndReadToEnd(line + "\r\n")).as(line).doesNotContain("HTTP");
            }
        }
        try (Jedis jedis = connectJedis(RedisProtocol.RESP3)) {
            assertThat(jedis.auth("default", "secret")).isEqualTo("OK");
            assertThat(jedis.sendCommand(Command.CLIENT, "TRACKING", "ON", "OPTIN"))
                    .isEqualTo("OK".getBytes(UTF_8));
            assertThat(jedis.clientInfo()).matches("(\\S+=\\S* ?)+\n").contains(" idle=", " qbuf=", " sub=");
            assertThat(jedis.info())
                    .contains("\r\nused_memory:", "\r\nblocked_clients:0", "\r\ntotal_commands_processed:");
            jedis.del("/a");
        }
    }

    @Test
    void concurrentIncrementsAreNotLost() {
        List<CompletableFuture<Void>> counting = IntStream.range(0, 10)
                .mapToObj(i -> CompletableFuture.runAsync(
                        () -> {
                            try (Jedis jedis = connectJedis(RedisProtocol.RESP3)) {
                                IntStream.range(0, 30).forEach(each -> incrementWithRetry(jedis, "counter"));
                            }
                        },
                        task -> new Thread(task, "counting").start()))
                .toList();
        counting.forEach(CompletableFuture::join);
        try (Jedis jedis = connectJedis(RedisProtocol.RESP2)) {
            assertThat(jedis.get("counter")).isEqualTo("300");
        }
    }

    /**
     * Increments a counter, retrying after errors that mean the command was not applied. Such errors occur if the disk
     * is slow and other clients are ahead in the queue.
     */
    private static void incrementWithRetry(Jedis jedis, String key) {
        while (true) {
            try {
                jedis.incr(key);
                return;
            } catch (JedisDataException e) {
                if (!e.getMessage().matches("(?s)(TRYAGAIN|CLUSTERDOWN) .*")) {
                    throw e;
                }
            }
        }
    }

    @Test
    @Tag("ci")
    void A1_proxiedRepliesCountAgainstMemoryBudget() throws Exception {
        List<RawClient> greedy = new ArrayList<>();
        try (Jedis jedis = connectJedis(RedisProtocol.RESP2)) {
            String key = new String(putValueOnRemoteNode(jedis, Limits.MAX_VALUE_BYTES), UTF_8);
            for (int i = 0; i < 30; i++) {
                greedy.add(new RawClient(cluster.node(1)));
                greedy.get(i).sendBytes(("get " + key + "\r\n").repeat(3).getBytes(UTF_8));
            }
            await().atMost(Duration.ofSeconds(20))
                    .pollInterval(Duration.ofMillis(1))
                    .until(() -> cluster.queuedResponseBytes(1)
                            > cluster.memoryBudget(1).fullResponseBytes() / 2);
            await().during(Duration.ofSeconds(1))
                    .pollInterval(Duration.ofMillis(5))
                    .until(() -> cluster.queuedResponseBytes(1)
                            < cluster.memoryBudget(1).limitBytes(Share.RESPONSES));
        } finally {
            for (RawClient each : greedy) {
                each.close();
            }
        }
    }

    @Test
    void A1_multiKeyCommandNeitherExhaustsMemoryNorBlocksNode() throws Exception {
        try (Jedis jedis = connectJedis(RedisProtocol.RESP2);
                Jedis other = connectJedis(RedisProtocol.RESP2)) {
            byte[][] large = Collections.nCopies(3, putValueOnRemoteNode(jedis, Limits.MAX_VALUE_BYTES))
                    .toArray(byte[][]::new);
            assertThatThrownBy(() -> jedis.mget(large)).hasMessageContaining("request fewer keys at a time");
            String[] many = IntStream.range(0, 56_000).mapToObj(i -> "many" + i).toArray(String[]::new);
            CompletableFuture<Long> counted = CompletableFuture.supplyAsync(() -> jedis.exists(many));
            int pings = 0;
            while (!counted.isDone()) {
                other.ping();
                pings++;
            }
            assertThat(counted.get()).isZero();
            assertThat(pings).isGreaterThan(10);
        }
    }

    @Test
    void A1_allLargeValuesInPipelineAreDelivered() throws IOException {
        try (Jedis jedis = connectJedis(RedisProtocol.RESP2)) {
            jedis.set("large".getBytes(UTF_8), new byte[Limits.MAX_VALUE_BYTES]);
            Pipeline pipeline = jedis.pipelined();
            for (int i = 0; i < 20; i++) {
                pipeline.set(("large" + i).getBytes(UTF_8), new byte[1 << 20]);
            }
            pipeline.sync();
            for (int i = 0; i < 50; i++) {
                // After these small replies, the node no longer expects large replies on this connection.
                pipeline.get("none");
            }
            pipeline.sync();
            List<Response<byte[]>> values = new ArrayList<>();
            for (int i = 0; i < 10; i++) { // Together, these values exceed the memory budget for replies.
                values.add(pipeline.get("large".getBytes(UTF_8)));
            }
            pipeline.sync();
            assertThat(values).allSatisfy(value -> assertThat(value.get()).hasSize(Limits.MAX_VALUE_BYTES));
        }
    }
}
