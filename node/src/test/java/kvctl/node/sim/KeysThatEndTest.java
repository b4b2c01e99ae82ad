package kvctl.node.sim;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.Result;
import kvctl.client.Watch;
import kvctl.node.topology.Topology;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Response;
import kvctl.protocol.Shards;
import kvctl.protocol.Txn;
import kvctl.sim.Simulation;
import org.junit.jupiter.api.Test;

/** Tests TTLs and watches in a simulated cluster, with one scripted scenario per test. */
class KeysThatEndTest {
    private static final int SHARDS = 4;
    private static final long LIMIT_MS = 60_000;
    private static final byte[] LOCK = bytes("lock");

    private KvCluster cluster;
    private KvClient client;

    private void start(long seed) {
        List<Topology.Group> groups = List.of(new Topology.Group(1, "g1", List.of(1, 2, 3)));
        cluster = new KvCluster(new Simulation(seed), ShardSwarm.topology(SHARDS, 6, 40, 16 << 20, groups), true);
        client = cluster.startAll().clientTimeout(10_000).client().kv();
        await(client.getAsync(LOCK));
    }

    @Seeds
    void T2_aKeyEndsOnTimeAlthoughItsLeaderDied(long seed) {
        start(seed);
        long beganMs = nowMs();
        txn(Txn.Write.put(LOCK, bytes("ann"), 4000));
        cluster.runFor(1500);
        cluster.crash(cluster.leader(1));
        assertThat(goneAtMs(LOCK) - beganMs).isBetween(4000L, 4400L);
    }

    @Seeds
    void T1_aKeyEndsOnTimeAlthoughItsShardMoved(long seed) {
        start(seed);
        long beganMs = nowMs();
        List<byte[]> keys = onePerShard();
        keys.forEach(key -> txn(Txn.Write.put(key, key, 8000)));
        cluster.runFor(3000);
        cluster.reconfigure(KvCluster.join("g2", 4, 5, 6), LIMIT_MS);
        cluster.awaitComplete(LIMIT_MS);
        for (byte[] key : keys) {
            assertThat(await(client.getAsync(key)).ttlMs()).isBetween(1L, 5300L);
        }
        for (byte[] key : keys) {
            assertThat(goneAtMs(key) - beganMs).isBetween(8000L, 8600L);
        }
        cluster.awaitQuiet(LIMIT_MS);
    }

    @Test
    void T2_theTimeOfAnOutageIsNotCounted() {
        start(1);
        txn(Txn.Write.put(LOCK, bytes("ann"), 60_000));
        cluster.runFor(20_000);
        cluster.nodeIds().forEach(cluster::crash);
        cluster.runFor(100_000);
        cluster.startAll();
        assertThat(await(client.getAsync(LOCK)).ttlMs()).isBetween(35_000L, 45_100L);
    }

    @Test
    void aKeyThatNobodyAsksForIsDeletedAndThenTheLogRests() {
        start(1);
        txn(Txn.Write.put(LOCK, bytes("ann"), 500));
        cluster.runFor(600);
        int shardId = Shards.forKey(LOCK, SHARDS);
        assertThat(cluster.server(cluster.leader(1)).core().machine(1).keys(shardId))
                .isZero();
        long index = await(client.getAsync(LOCK)).index();
        cluster.runFor(20_000);
        assertThat(await(client.getAsync(LOCK)).index()).isEqualTo(index);
    }

    @Test
    void T3_aScanPassesOverEndedKeysAndAWatchTakesLargeValuesOfAllShards() {
        start(1);
        Watch watch = client.watch(KeyEvent.Scope.PREFIX, bytes("k"), null);
        await(watch.begun());
        List<byte[]> keys = onePerShard();
        keys.forEach(key -> await(client.putAsync(key, new byte[100_000])));
        for (int i = 0; i < SHARDS; i++) {
            assertThat(await(watch.nextAsync())).hasSize(1);
        }
        watch.close();

        long endMs = nowMs() + 2000;
        for (int part = 0; part < 10; part++) {
            txn(IntStream.range(100 * part, 100 * part + 100)
                    .mapToObj(i -> Txn.Write.put(bytes("{a}" + i), new byte[1500], endMs - nowMs()))
                    .toArray(Txn.Write[]::new));
        }
        await(client.putAsync(bytes("{a}last"), LOCK));
        goneAtMs(bytes("{a}999"));
        Result page = await(client.pageAsync(Shards.forKey(bytes("{a}"), SHARDS), bytes("{a}"), new byte[0], 10));
        assertThat(((Response.Page) page.response()).rows()).hasSize(1);
    }

    @Test
    void T5_aWatchThatIsBehindFetchesOneLargeAnswerAtATime() {
        start(1);
        Watch watch = client.watch(KeyEvent.Scope.PREFIX, bytes("k"), null);
        await(watch.begun());
        onePerShard().forEach(key -> await(client.putAsync(key, new byte[150_000])));
        for (int served = 1; served <= SHARDS; served++) {
            cluster.runFor(500);
            assertThat(await(watch.nextAsync())).hasSize(1);
            assertThat(client.inFlight())
                    .as("the shards that were served, and one more")
                    .isLessThanOrEqualTo(served + 1);
        }
    }

    @Test
    void T4_keysOfTwoShardsAreRefusedByName() {
        start(1);
        List<byte[]> keys = onePerShard();
        assertThatThrownBy(() -> txn(Txn.Write.put(keys.get(0), LOCK), Txn.Write.put(keys.get(1), LOCK)))
                .hasMessageContaining("'%s' is in shard 0 and '%s' in shard 1", text(keys.get(0)), text(keys.get(1)));
        assertThat(await(client.getAsync(keys.get(0))).done()).isFalse();
    }

    @Seeds
    void T5_aWatchMissesNothingWhileLeadersDieAndShardsMove(long seed) {
        start(seed);
        Watch watch = client.watch(KeyEvent.Scope.PREFIX, bytes("k"), null);
        await(watch.begun());
        List<KeyEvent> told = new ArrayList<>();
        follow(watch, told);
        List<byte[]> keys = onePerShard();
        int rounds = 30;
        for (int round = 0; round < rounds; round++) {
            keys.forEach(key -> txn(Txn.Write.incr(key, 1)));
            await(client.putAsync(LOCK, LOCK));
            if (round == 5) {
                cluster.crash(cluster.leader(1));
            } else if (round == 10) {
                cluster.reconfigure(KvCluster.join("g2", 4, 5, 6), LIMIT_MS);
            }
        }
        cluster.awaitComplete(LIMIT_MS);
        keys.forEach(key -> txn(Txn.Write.expire(key, 100)));
        cluster.await("all events", () -> told.size() == SHARDS * (rounds + 2), LIMIT_MS);
        for (byte[] key : keys) {
            List<KeyEvent> ofKey = told.stream()
                    .filter(event -> text(event.key()).equals(text(key)))
                    .toList();
            for (int i = 0; i < rounds; i++) {
                assertThat(text(ofKey.get(i).value())).isEqualTo("" + (i + 1));
            }
            assertThat(ofKey.get(rounds + 1).kind()).isEqualTo(KeyEvent.Kind.EXPIRE);
        }
    }

    @Test
    void T5_aWatchGoesOnFromItsPositionAfterAMoveAndFailsAtAGap() {
        start(1);
        Watch first = client.watch(KeyEvent.Scope.PREFIX, bytes("k"), null);
        await(first.begun());
        first.close();
        List<byte[]> keys = onePerShard();
        keys.forEach(key -> await(client.putAsync(key, key)));
        cluster.reconfigure(KvCluster.join("g2", 4, 5, 6), LIMIT_MS);
        cluster.awaitQuiet(LIMIT_MS);

        List<KeyEvent> told = new ArrayList<>();
        Watch second = client.watch(KeyEvent.Scope.PREFIX, bytes("k"), first.position());
        follow(second, told);
        cluster.await("an event of each shard", () -> told.size() == SHARDS, LIMIT_MS);
        second.close();

        cluster.nodeIds().forEach(cluster::crash);
        cluster.startAll();
        Response.Row far = new Response.Row(keys.get(0), LOCK, 50);
        await(client.restoreAsync(0, 50, List.of(far), null));
        assertThatThrownBy(() ->
                        await(client.watch(KeyEvent.Scope.KEY, keys.get(0), "0").nextAsync()))
                .cause()
                .isInstanceOfSatisfying(
                        KvException.class, gap -> assertThat(gap.code()).isEqualTo(KvException.Code.CONFLICT))
                .hasMessageContaining("no longer keeps the events after version 0");
    }

    private static void follow(Watch watch, List<KeyEvent> told) {
        CompletableFuture<?> unused = watch.nextAsync().thenAccept(events -> {
            told.addAll(events);
            follow(watch, told);
        });
    }

    /** Polls the key until it no longer exists, and returns the virtual time at which it was first found missing. */
    private long goneAtMs(byte[] key) {
        while (await(client.getAsync(key)).done()) {
            cluster.runFor(20);
        }
        return nowMs();
    }

    private static List<byte[]> onePerShard() {
        List<byte[]> keys = new ArrayList<>();
        for (int i = 0; keys.size() < SHARDS; i++) {
            if (Shards.forKey(bytes("k" + i), SHARDS) == keys.size()) {
                keys.add(bytes("k" + i));
            }
        }
        return keys;
    }

    private Result txn(Txn.Write... writes) {
        return await(client.txnAsync(Txn.of(writes), null));
    }

    private <T> T await(CompletableFuture<T> future) {
        return cluster.await(future, LIMIT_MS);
    }

    private long nowMs() {
        return cluster.simulation().nowUs() / 1000;
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private static String text(byte[] bytes) {
        return new String(bytes, UTF_8);
    }
}
