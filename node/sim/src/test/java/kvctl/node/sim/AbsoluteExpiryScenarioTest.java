package kvctl.node.sim;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import kvctl.client.KvClient;
import kvctl.client.Result;
import kvctl.node.topology.Topology;
import kvctl.protocol.AbsoluteExpiry;
import kvctl.protocol.Op;
import kvctl.protocol.Txn;
import kvctl.sim.Simulation;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests that no write sees a key after its absolute expiry time, even if the leader has not applied the key yet. */
final class AbsoluteExpiryScenarioTest {
    private static final long TIMEOUT_MS = 30_000;
    private static final long ONE_WAY_MS = 150;
    private static final byte[] OLD = "10".getBytes(US_ASCII);
    private static final byte[] NEW = "7".getBytes(US_ASCII);

    private SimKvCluster cluster;
    private KvClient client;

    /** Returns the operations that write. A null stands for a transaction. */
    static Stream<@Nullable Op> writes() {
        return Stream.concat(Stream.of(Op.values()).filter(Op::writes), Stream.of((Op) null));
    }

    private void startCluster() {
        String yaml = "{ nodes: 3, shards: 1, groups: 1, node: { election: 1s } }";
        cluster = new SimKvCluster(new Simulation(1), Topology.parse("sim", yaml), false);
        client = cluster.startAllNodes()
                .withClientTimeout(TIMEOUT_MS)
                .newClient()
                .kv();
        cluster.servers().forEach(server -> server.core().setWallClock(this::nowMs));
        cluster.await(client.putAsync(key(-1), OLD), TIMEOUT_MS);
        cluster.network().setPropagationDelayUs(ONE_WAY_MS * 1000);
    }

    private long nowMs() {
        return cluster.simulation().nowUs() / 1000;
    }

    private static byte[] key(int number) {
        return ("key" + number).getBytes(US_ASCII);
    }

    private CompletableFuture<Result> putUntil(byte[] key, long expiryMs) {
        return client.txnAsync(Txn.of(Txn.Write.put(key, OLD, AbsoluteExpiry.encode(expiryMs))));
    }

    /** Sends a write, and returns whether it has had the effect that it has on a missing key. */
    private CompletableFuture<Boolean> writeAndExpectAbsence(@Nullable Op op, byte[] key) {
        CompletableFuture<Result> write = switch (op) {
            case PUT -> client.putAsync(key, NEW);
            case APPEND -> client.appendAsync(key, NEW);
            case CAS -> client.casAsync(key, 0, NEW);
            case DELETE -> client.deleteAsync(key);
            case GET, SCAN -> throw new IllegalArgumentException(op + " does not write");
            case null -> client.txnAsync(Txn.of(Txn.Write.incr(key, 7)));
        };
        return op == Op.DELETE
                ? write.thenApply(result -> !result.done())
                : write.thenCompose(result -> client.getAsync(key))
                        .thenApply(found -> "7".equals(found.valueAsString()));
    }

    @ParameterizedTest
    @MethodSource("writes")
    void T8_newLeaderDoesNotWriteToAKeyThatExpiredBeforeItsElection(@Nullable Op op) {
        assertNewLeaderSeesExpiry(op, 1_500);
    }

    @ParameterizedTest
    @MethodSource("writes")
    void T8_newLeaderDoesNotWriteToAnExpiredKeyThatIsOnlyInItsLog(@Nullable Op op) {
        assertNewLeaderSeesExpiry(op, ONE_WAY_MS * 3 / 2);
    }

    /** Crashes the leader at the given time after it has received the keys, and lets them expire before the election. */
    private void assertNewLeaderSeesExpiry(@Nullable Op op, long crashAfterMs) {
        startCluster();
        long expiryMs = nowMs() + 3_000;
        List<byte[]> keys =
                IntStream.range(0, 8).mapToObj(AbsoluteExpiryScenarioTest::key).toList();
        List<CompletableFuture<Result>> puts =
                keys.stream().map(key -> putUntil(key, expiryMs)).toList();
        cluster.runFor(crashAfterMs);
        int leaderId = cluster.leaderId(1);
        SimServer follower = cluster.server(leaderId % 3 + 1);
        follower.pause();
        cluster.crashNode(leaderId);
        cluster.runFor(expiryMs + 1 - nowMs());

        List<CompletableFuture<Boolean>> writes =
                keys.stream().map(key -> writeAndExpectAbsence(op, key)).toList();
        follower.resume();

        assertThat(writes).allMatch(write -> cluster.await(write, TIMEOUT_MS));
        assertThat(puts).allMatch(put -> cluster.await(put, TIMEOUT_MS).done());
    }

    @ParameterizedTest
    @MethodSource("writes")
    void T8_leaderDoesNotWriteToAKeyThatExpiresBeforeItsEntryIsCommitted(@Nullable Op op) {
        startCluster();
        CompletableFuture<Result> put = putUntil(key(0), nowMs() + ONE_WAY_MS / 2);
        cluster.runFor(ONE_WAY_MS);
        assertThat(put).isNotDone();

        assertThat(cluster.await(writeAndExpectAbsence(op, key(0)), TIMEOUT_MS)).isTrue();
    }
}
