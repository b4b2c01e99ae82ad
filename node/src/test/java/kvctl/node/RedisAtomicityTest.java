package kvctl.node;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import kvctl.client.KvClient;
import kvctl.node.resp.command.OptimisticTxn;
import kvctl.node.resp.command.RedisCommand;
import kvctl.protocol.Limits;
import kvctl.protocol.Request;
import kvctl.protocol.Txn;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Transaction;

/** Tests that the commands in the table of Redis commands are atomic within a shard, and that {@code WATCH} sees them. */
final class RedisAtomicityTest {
    private static final String GROUPS = "{ g1: [n1], g2: [n2] }";
    private static final String SETTINGS = "{ heartbeat: 50ms, election: 300ms }\nanswer_within: 60s";

    @TempDir
    static Path directory;

    private static TestCluster cluster;
    private static KvClient client;

    @BeforeAll
    static void start() throws IOException {
        cluster = new TestCluster(directory, 2, GROUPS, SETTINGS).startAll();
        client = cluster.createClient(60_000);
    }

    @AfterAll
    static void stop() {
        client.close();
        cluster.close();
    }

    private static Jedis connect(TestCluster target) {
        return new Jedis(target.node(1).host(), target.node(1).port(), 60_000);
    }

    private static Stream<RedisCommand> keyCommands(RedisCommand.Kind kind) {
        return Stream.of(RedisCommand.values())
                .filter(command -> command.kind == kind && OptimisticTxn.supportsCommand(command));
    }

    static Stream<RedisCommand> writes() {
        return keyCommands(RedisCommand.Kind.WRITE);
    }

    static Stream<RedisCommand> writesOfAnyNumberOfKeys() {
        return writes().filter(command -> command.lastKey < 0);
    }

    static Stream<RedisCommand> readsOfAnyNumberOfKeys() {
        return keyCommands(RedisCommand.Kind.READ).filter(command -> command.lastKey < 0);
    }

    static Stream<RedisCommand> commandsThatCountKeys() {
        return Stream.of(RedisCommand.DEL, RedisCommand.UNLINK, RedisCommand.EXISTS, RedisCommand.TOUCH);
    }

    static Stream<RedisCommand> commandsWithAnyNumberOfValues() {
        return Stream.concat(writesOfAnyNumberOfKeys(), readsOfAnyNumberOfKeys())
                .filter(command -> commandsThatCountKeys().noneMatch(command::equals));
    }

    private static List<String> keys(String prefix, int count) {
        return IntStream.range(0, count).mapToObj(i -> prefix + i).toList();
    }

    /** Sends a command with the given keys. All other arguments are 1. */
    private static Object send(Jedis jedis, RedisCommand command, List<String> keys) {
        List<String> args = new ArrayList<>();
        keys.forEach(key -> args.addAll(command.keyStep == 2 ? List.of(key, "1") : List.of(key)));
        while (args.size() + 1 < Math.abs(command.arity)) {
            args.add("1");
        }
        return jedis.sendCommand(() -> command.name().getBytes(UTF_8), args.toArray(String[]::new));
    }

    private static void putAll(List<String> keys) {
        client.txn(Txn.of(keys.stream().map(key -> Txn.Write.put(key, "v")).toArray(Txn.Write[]::new)));
    }

    private static long shardVersion(String tag) {
        return client.await(client.getAsync((tag + "missing").getBytes(UTF_8)))
                .response()
                .shardVersion();
    }

    @ParameterizedTest
    @MethodSource("writesOfAnyNumberOfKeys")
    void writeChangesAllKeysOfAShardWithOneVersion(RedisCommand command) {
        String tag = "{" + command + "}";
        List<String> keys = keys(tag, 200);
        boolean isDelete = command.keyStep == 1;
        if (isDelete) {
            putAll(keys.subList(0, 150));
        }
        long before = shardVersion(tag);
        try (Jedis jedis = connect(cluster)) {
            Object reply = send(jedis, command, keys);

            assertThat(shardVersion(tag)).isEqualTo(before + 1);
            assertThat(jedis.exists(keys.toArray(String[]::new))).isEqualTo(isDelete ? 0 : 200);
            assertThat(!isDelete || reply.equals(150L))
                    .as("the reply %s", reply)
                    .isTrue();
        }
    }

    @ParameterizedTest
    @MethodSource("readsOfAnyNumberOfKeys")
    void readSeesAllOrNoneOfATransaction(RedisCommand command) {
        List<String> keys = keys("{" + command + "}", 200);
        Txn deleteAll = Txn.of(keys.stream().map(Txn.Write::delete).toArray(Txn.Write[]::new));
        AtomicBoolean isDone = new AtomicBoolean();
        Runnable writes = () -> {
            while (!isDone.get()) {
                putAll(keys);
                client.txn(deleteAll);
            }
        };
        CompletableFuture<Void> writer = CompletableFuture.runAsync(writes, task -> new Thread(task).start());
        try (Jedis jedis = connect(cluster)) {
            long previous = 0;
            for (int changes = 0; changes < 20 && !writer.isDone(); ) {
                Object reply = send(jedis, command, keys);
                long found = reply instanceof List<?> values
                        ? values.stream().filter(value -> value != null).count()
                        : (Long) reply;
                assertThat(found).isIn(0L, 200L);
                changes += found == previous ? 0 : 1;
                previous = found;
            }
        } finally {
            isDone.set(true);
            writer.join();
        }
    }

    @ParameterizedTest
    @MethodSource("commandsWithAnyNumberOfValues")
    void commandThatIsTooLargeToBeAtomicIsRefused(RedisCommand command) {
        List<String> keys = keys("{large" + command + "}", Request.GetMany.MAX_KEYS + 1);
        putAll(keys.subList(0, 1));
        try (Jedis jedis = connect(cluster)) {
            assertThatThrownBy(() -> send(jedis, command, keys))
                    .hasMessageContaining(command == RedisCommand.MSETNX ? "1024 keys" : "redis_split_mset");
            assertThat(jedis.mget(keys.get(0), keys.get(1))).containsExactly("v", null);
        }
    }

    @ParameterizedTest
    @MethodSource("commandsThatCountKeys")
    void commandThatCountsKeysIsSplitIfItIsTooLarge(RedisCommand command) {
        List<String> many = keys("{many" + command + "}", Request.GetMany.MAX_KEYS + 1);
        putAll(many.subList(0, Limits.MAX_TXN_STEPS));
        putAll(List.of(many.getLast()));
        List<String> large = keys("{heavy}", Limits.MAX_TXN_ACCESSED_BYTES / Limits.MAX_VALUE_BYTES + 1);
        large.forEach(key -> client.put(key, "x".repeat(Limits.MAX_VALUE_BYTES)));
        boolean isDelete = command.kind == RedisCommand.Kind.WRITE;
        try (Jedis jedis = connect(cluster)) {
            assertThat(send(jedis, command, many)).isEqualTo(Limits.MAX_TXN_STEPS + 1L);
            assertThat(send(jedis, command, large)).isEqualTo((long) large.size());

            assertThat(jedis.exists(many.getFirst(), many.getLast(), large.getFirst(), large.getLast()))
                    .isEqualTo(isDelete ? 0 : 4);
        }
    }

    @Test
    void msetAcrossShardsIsRefusedAndWritesNothing() {
        List<String> keys = keys("apart", 20);
        try (Jedis jedis = connect(cluster)) {
            assertThatThrownBy(() -> send(jedis, RedisCommand.MSET, keys))
                    .hasMessageStartingWith("CROSSSLOT ")
                    .hasMessageContainingAll("{tag}", "shards: 1", "redis_split_mset: true");
            assertThat(send(jedis, RedisCommand.EXISTS, keys)).isEqualTo(0L);
        }
    }

    @Test
    void repeatedKeysCountAsInRedis() {
        try (Jedis jedis = connect(cluster)) {
            jedis.mset("{r}b", "1", "{r}a", "2", "{r}b", "3");

            assertThat(jedis.mget("{r}b", "none", "{r}a", "{r}b")).containsExactly("3", null, "2", "3");
            assertThat(jedis.exists("{r}b", "{r}a", "{r}b")).isEqualTo(3);
            assertThat(jedis.del("{r}b", "{r}a", "{r}b", "none")).isEqualTo(2);
        }
    }

    @Test
    void settingSplitsCommandsThatCannotBeAtomic(@TempDir Path other) throws IOException {
        List<String> keys = new ArrayList<>(keys("apart", 20));
        keys.addAll(keys("{one}", Limits.MAX_TXN_STEPS + 1));
        String value = "x".repeat(Limits.MAX_ENTRY_BYTES / 2 + 1);
        try (TestCluster split = new TestCluster(other, 2, GROUPS, SETTINGS + "\nredis_split_mset: true").startAll();
                Jedis jedis = connect(split)) {
            send(jedis, RedisCommand.MSET, keys);
            assertThat(send(jedis, RedisCommand.DEL, keys)).isEqualTo((long) keys.size());

            jedis.mset("{big}a", value, "{big}b", value);
            assertThat(jedis.mget("{big}a", "{big}b").equals(List.of(value, value)))
                    .isTrue();
        }
    }

    @ParameterizedTest
    @MethodSource("writes")
    void execAbortsIfAWatchedKeyWasCreatedAndDeleted(RedisCommand command) {
        String key = "{watch" + command + "}";
        try (Jedis watcher = connect(cluster);
                Jedis writer = connect(cluster)) {
            for (boolean readsKey : new boolean[] {false, true}) {
                writer.set(key + "source", "v");
                watcher.watch(key);
                long before = shardVersion(key);
                send(writer, command, command.lastKey == 2 ? List.of(key + "source", key) : List.of(key));
                boolean wasCreated = shardVersion(key) > before;
                writer.del(key, key + "source");

                Transaction transaction = watcher.multi();
                if (readsKey) {
                    transaction.get(key);
                }
                transaction.set(key + "result", "v");

                assertThat(transaction.exec() == null).as("aborted").isEqualTo(wasCreated);
                assertThat(writer.del(key + "result")).isEqualTo(wasCreated ? 0 : 1);
            }
        }
    }
}
