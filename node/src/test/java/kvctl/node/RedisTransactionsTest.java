package kvctl.node;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import kvctl.client.KvClient;
import kvctl.client.Watch;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Limits;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Response;
import redis.clients.jedis.Transaction;

/** Tests TTLs, conditional writes and transactions through the Redis protocol. */
final class RedisTransactionsTest {
    private static final String EXECABORT_REPLY = "-EXECABORT Transaction discarded because of previous errors.";

    @TempDir
    static Path directory;

    private static TestCluster cluster;

    @BeforeAll
    static void start() throws IOException {
        cluster = new TestCluster(
                        directory,
                        2,
                        "{ g1: [n1], g2: [n2] }",
                        "{ heartbeat: 50ms, election: 300ms }\nanswer_within: 60s")
                .startAll();
        cluster.awaitLeader(1);
        cluster.awaitLeader(2);
    }

    @AfterAll
    static void stop() {
        cluster.close();
    }

    private static Jedis connectJedis(int nodeId) {
        return new Jedis(cluster.node(nodeId).host(), cluster.node(nodeId).port(), 60_000);
    }

    @Test
    void E13_watchersSeeEveryPipelinedSetInOrder() throws IOException {
        try (KvClient client = cluster.createClient(60_000);
                Watch watch = client.watch(KeyEvent.Scope.PREFIX, TestCluster.utf8Bytes("{batch}"), null)) {
            client.await(watch.begun());
            assertThat(runPipeline("set {batch}b 1, set {batch}a 2, set {batch}b 3, set {batch}b 4, set {batch}c 5"))
                    .isEqualTo("+OK +OK +OK +OK +OK");
            StringBuilder values = new StringBuilder();
            while (values.indexOf("5") < 0) {
                watch.next().forEach(event -> values.append((char) event.value()[0]));
            }
            assertThat(values).hasToString("12345");
        }
    }

    /**
     * Sends comma-separated commands as one pipeline, and returns the replies as a single line without the length
     * prefixes of bulk strings.
     */
    private static String runPipeline(String commands) throws IOException {
        try (RawClient client = new RawClient(cluster.node(1))) {
            return client.sendAndReadToEnd(commands.replace(", ", "\r\n") + "\r\n")
                    .replaceAll("\\$\\d+\r\n", "")
                    .replace("$-1", "nil")
                    .replace("\r\n", " ")
                    .strip();
        }
    }

    @Test
    void keysExpireAndRetainTtlsAsInRedis() throws IOException {
        assertThat(runPipeline(
                        "set e 1 ex 5000, incr e, append e 0, setrange e 0 3, incrbyfloat e 1, set e 7 keepttl, ttl e"))
                .matches("\\+OK :2 :2 :2 31 \\+OK :(5000|49..)");
        assertThat(
                        runPipeline(
                                "getset e 8, ttl e, expire e 100 xx, expire e 100 gt, expire e 900 lt, expire e 2000 nx, persist e, persist e"))
                .isEqualTo("7 :-1 :0 :0 :1 :0 :1 :0");
        assertThat(runPipeline(
                        "setex {e}a 5000 v, rename {e}a {e}b, copy {e}b {e}c, renamenx {e}b {e}c, ttl {e}a, ttl {e}c"))
                .matches("\\+OK \\+OK :1 :0 :-2 :(5000|49..)");
        assertThat(runPipeline("getex {e}c persist, ttl {e}c, expireat {e}c 1, exists {e}c, set e 1 ex 0"))
                .isEqualTo("v :-1 :1 :0 -ERR invalid expire time in 'set' command");
        try (Jedis jedis = connectJedis(2)) {
            long expiresAt = Long.parseLong(jedis.time().get(0)) + 5000;
            assertThat(jedis.expireAt("e", expiresAt)).isOne();
            assertThat(jedis.expireTime("e")).isEqualTo(expiresAt);
            assertThat(jedis.pexpire("e", 20)).isOne();
            await().atMost(Duration.ofSeconds(30)).until(() -> !jedis.exists("e"));
        }
    }

    /** A time that had been converted to a TTL would be off by the latency of the writes. */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "set K 1 exat S",
                "set K 1 pxat S000",
                "getex K exat S",
                "getex K pxat S000",
                "expireat K S",
                "pexpireat K S000"
            })
    void absoluteExpiryTimeStaysExact(String command) throws IOException {
        String commands =
                "set K 1, " + command + ", incr K, append K 0, setbit K 7 1, set K 2 keepttl, copy K K2 replace,"
                        + " rename K2 K, pexpireat K S000 gt, pexpireat K S000 lt, pexpiretime K, expiretime K,"
                        + " pexpireat K S001 gt, pexpiretime K";

        assertThat(runPipeline(commands.replace("K", "{at}").replace("S", "4000000000")))
                .endsWith(":0 :0 :4000000000000 :4000000000 :1 :4000000000001");
    }

    @Test
    void onlyLockHolderCanRenewOrReleaseLock() throws IOException {
        assertThat(
                        runPipeline(
                                "set lock me nx ex 900, set lock you nx ex 900, set lock you ifeq you, set lock me ifeq me ex 900"))
                .isEqualTo("+OK nil nil +OK");
        assertThat(
                        runPipeline(
                                "delifeq lock you, delex lock ifne me, delex lock ifeq me, delex lock ifne me, set lock you ifne me"))
                .isEqualTo(":0 :0 :1 :0 +OK");
        assertThat(runPipeline(
                        "msetnx {lock}a 1 lock 1, exists {lock}a, msetnx {lock}a 1 {lock}b 2, mget {lock}a {lock}b"))
                .isEqualTo(":0 :0 :1 *2 1 2");
    }

    @Test
    void lcsFindsLongestCommonSubsequence() throws IOException {
        assertThat(
                        runPipeline(
                                "mset {l}a leader {l}b reload, lcs {l}a {l}b, lcs {l}a {l}none len, lcs {l}a {l}b idx minmatchlen 2"))
                .isEqualTo("+OK ead :0 *4 matches *1 *2 *2 :2 :3 *2 :4 :5 len :3");
        assertThat(runPipeline("setrange {l}a 2000 x, lcs {l}a {l}a")).contains("-ERR values are too long for LCS");
    }

    @Test
    void commandsInTransactionSeeEarlierWritesAndFailIndividually() throws IOException {
        assertThat(runPipeline(
                        "multi, incr {t}n, expire {t}n 900, set {t}s x, incr {t}s, ping, del {t}none, get {t}n, exec"))
                .endsWith("+QUEUED *7 :1 :1 +OK -ERR value is not an integer or out of range +PONG :0 1");
        assertThat(runPipeline(
                        "multi, incr limit, expire limit 900 nx, exec, multi, incr limit, expire limit 900 nx, exec"))
                .containsSubsequence("*2 :1 :1", "*2 :2 :0");
        assertThat(runPipeline("multi, incr {t}s, incr {t}n, exec, multi, exec"))
                .endsWith("*2 -ERR value is not an integer or out of range :2 +OK *0");
    }

    @Test
    void messageIsPublishedOnlyIfItsTransactionCommits() throws IOException {
        try (RawClient subscriber = new RawClient(cluster.node(1))) {
            subscriber.sendBytes("subscribe m\r\n".getBytes(US_ASCII));
            assertThat(readNthLine(subscriber, 6)).isEqualTo(":1");
            assertThat(runPipeline("watch m, set m 1, multi, publish m no, exec, multi, getdel m, publish m yes, exec"))
                    .endsWith("*-1 +OK +QUEUED +QUEUED *2 1 :1");
            assertThat(readNthLine(subscriber, 7)).isEqualTo("yes");
        }
    }

    private static String readNthLine(RawClient client, int lines) throws IOException {
        for (int i = 1; i < lines; i++) {
            client.readLine();
        }
        return client.readLine();
    }

    @Test
    void discardedOrRejectedTransactionsWriteNothing() throws IOException {
        assertThat(runPipeline("exec, multi, multi, watch d, set d 1, discard, discard, multi, set d 1, reset"))
                .isEqualTo(
                        "-ERR EXEC without MULTI +OK -ERR MULTI calls can not be nested -ERR WATCH inside MULTI is not"
                                + " allowed +QUEUED +OK -ERR DISCARD without MULTI +OK +QUEUED +RESET");
        assertThat(runPipeline("multi, set d 1, lpush d 1, exec")).endsWith(EXECABORT_REPLY);
        assertThat(runPipeline("multi, set d 1, get, exec")).endsWith(EXECABORT_REPLY);
        assertThat(runPipeline("multi, set d 1, flushall, exec")).contains("-EXECABORT", "FLUSHALL can't be part of");
        assertThat(runPipeline("multi, set d 1, set b 1, exec"))
                .matches(".* -CROSSSLOT Key 'd' .* -EXECABORT .* Key 'd' is in shard . and 'b' in shard 1.*");
        assertThat(runPipeline("watch d b, multi, set d 1, exec")).contains("-EXECABORT");
        assertThat(runPipeline("exists d b")).isEqualTo(":0");
    }

    @Test
    void changeToWatchedKeyAbortsOnlyNextTransaction() throws IOException {
        assertThat(runPipeline("watch w, set w 1, watch w, multi, set w 2, exec, multi, get w, exec"))
                .isEqualTo("+OK +OK +OK +OK +QUEUED *-1 +OK +QUEUED *1 1");
        assertThat(runPipeline("watch w, expire w 900, multi, exec")).endsWith("*-1");
        assertThat(runPipeline("watch w, set w 3, unwatch, multi, incr w, exec"))
                .endsWith("*1 :4");
        assertThat(runPipeline("watch w {w}none, multi, get w, del w, exec")).endsWith("*2 4 :1");
    }

    @Test
    void concurrentTransfersOnTwoNodesPreserveTotalBalance() {
        List<CompletableFuture<Void>> clients = IntStream.range(0, 4)
                .mapToObj(i ->
                        CompletableFuture.runAsync(() -> runBankTransfers(1 + i % 2), task -> new Thread(task).start()))
                .toList();
        clients.forEach(CompletableFuture::join);
        try (Jedis jedis = connectJedis(1)) {
            assertThat(jedis.mget("{bank}a", "{bank}b")).containsExactly("-40", "40");
        }
    }

    private static void runBankTransfers(int nodeId) {
        try (Jedis jedis = connectJedis(nodeId)) {
            for (int i = 0; i < 10; i++) {
                Transaction txn = jedis.multi();
                Response<Long> from = txn.decr("{bank}a");
                Response<Long> to = txn.incr("{bank}b");
                txn.exec();
                assertThat(from.get() + to.get()).isZero();
            }
        }
    }

    @Test
    void A1_transactionSizeIsLimitedAndItsMemoryIsReleased() throws IOException {
        String large = "x".repeat(Limits.MAX_VALUE_BYTES);
        for (int i = 0; i < 5; i++) {
            // Together, these transactions exceed the node's memory budget unless each one releases its memory.
            try (Jedis jedis = connectJedis(1)) {
                Transaction dropped = jedis.multi();
                dropped.set("big", large);
                assertThat(i < 4 ? dropped.discard() : dropped.exec().get(0)).isEqualTo("OK");
            }
        }
        assertThat(runPipeline("multi, set {big}a 1, get big, get big, get big, exec"))
                .endsWith("8 MiB at most: nothing was written");
        assertThat(runPipeline("multi, " + "setbit big 0 1, ".repeat(17) + "exec"))
                .contains("64 MiB of values at most");
        assertThat(runPipeline("multi, " + "ping, ".repeat(10_001) + "exec")).endsWith("10000 commands at most");
        try (Jedis jedis = connectJedis(1)) {
            Transaction wide = jedis.multi();
            IntStream.rangeClosed(0, Limits.MAX_TXN_STEPS).forEach(i -> wide.set("{big}" + i, "v"));
            assertThatThrownBy(wide::exec).hasMessageContaining("1024 keys at most");
            assertThat(jedis.exists("{big}a", "{big}0")).isZero();
        }
    }

    @Test
    void infoCountsCommandsReceivedByNode() {
        try (Jedis jedis = connectJedis(1)) {
            long before = processedCommandCount(jedis);
            jedis.ping();
            jedis.mget("a", "b", "c");
            assertThat(processedCommandCount(jedis)).isEqualTo(before + 3);
        }
    }

    private static long processedCommandCount(Jedis jedis) {
        return Long.parseLong(jedis.info("stats").replaceAll("(?s).*total_commands_processed:(\\d+).*", "$1"));
    }
}
