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
class TtlAndWatchScenarioTest {
    private static final int SHARDS = 4;
    private static final long TIMEOUT_MS = 60_000;
    private static final byte[] LOCK = toUtf8Bytes("lock");

    private SimKvCluster cluster;
    private KvClient client;

    private void startCluster(long seed) {
        List<Topology.Group> groups = List.of(new Topology.Group(1, "g1", List.of(1, 2, 3)));
        cluster = new SimKvCluster(
                new Simulation(seed), ClusterRunParameters.topology(SHARDS, 6, 40, 16 << 20, groups), true);
        client = cluster.startAllNodes().withClientTimeout(10_000).newClient().kv();
        await(client.getAsync(LOCK));
    }

    @ForEachClusterSeed
    void T2_keyExpiresOnTimeAfterLeaderCrash(long seed) {
        startCluster(seed);
        long startMs = nowMs();
        commitTxn(Txn.Write.put(LOCK, toUtf8Bytes("ann"), 4000));
        cluster.runFor(1500);
        cluster.crashNode(cluster.leaderId(1));
        assertThat(awaitExpiryTimeMs(LOCK) - startMs).isBetween(4000L, 4400L);
    }

    @ForEachClusterSeed
    void T1_keyExpiresOnTimeAfterShardMigration(long seed) {
        startCluster(seed);
        long startMs = nowMs();
        List<byte[]> keys = oneKeyPerShard();
        keys.forEach(key -> commitTxn(Txn.Write.put(key, key, 8000)));
        cluster.runFor(3000);
        SimAdmin.reconfigure(cluster, SimAdmin.newJoinGroupChange("g2", 4, 5, 6), TIMEOUT_MS);
        SimAdmin.awaitMigrations(cluster, TIMEOUT_MS);
        for (byte[] key : keys) {
            assertThat(await(client.getAsync(key)).ttlMs()).isBetween(1L, 5300L);
        }
        for (byte[] key : keys) {
            assertThat(awaitExpiryTimeMs(key) - startMs).isBetween(8000L, 8600L);
        }
        cluster.awaitQuiescenceAndVerify(TIMEOUT_MS);
    }

    @Test
    void T2_clusterDowntimeDoesNotCountTowardTtl() {
        startCluster(1);
        commitTxn(Txn.Write.put(LOCK, toUtf8Bytes("ann"), 60_000));
        cluster.runFor(20_000);
        cluster.nodeIds().forEach(cluster::crashNode);
        cluster.runFor(100_000);
        cluster.startAllNodes();
        assertThat(await(client.getAsync(LOCK)).ttlMs()).isBetween(35_000L, 45_100L);
    }

    @Test
    void expiredKeyIsDeletedWithoutReadsAndLogThenStopsGrowing() {
        startCluster(1);
        commitTxn(Txn.Write.put(LOCK, toUtf8Bytes("ann"), 500));
        cluster.runFor(600);
        int shardId = Shards.forKey(LOCK, SHARDS);
        assertThat(cluster.server(cluster.leaderId(1)).core().stateMachine(1).keyCount(shardId))
                .isZero();
        long index = await(client.getAsync(LOCK)).index();
        cluster.runFor(20_000);
        assertThat(await(client.getAsync(LOCK)).index()).isEqualTo(index);
    }

    @Test
    void T1_slowCommitOfOneExpiryDoesNotDelayTheNext() {
        startCluster(1);
        SimServer leader = cluster.server(cluster.leaderId(1));
        List<SimServer> followers =
                cluster.servers().stream().filter(server -> server != leader).toList();
        commitTxn(
                Txn.Write.put(toUtf8Bytes("{lock}first"), LOCK, 500),
                Txn.Write.put(toUtf8Bytes("{lock}second"), LOCK, 520));
        cluster.runFor(480);
        followers.forEach(SimServer::pause);
        cluster.runFor(80);
        followers.forEach(SimServer::resume);
        cluster.runFor(25);
        assertThat(leader.core().stateMachine(1).keyCount(Shards.forKey(LOCK, SHARDS)))
                .isZero();
    }

    @Test
    void T3_scanSkipsExpiredKeysAndWatchDeliversLargeValuesOfAllShards() {
        startCluster(1);
        Watch watch = client.watch(KeyEvent.Scope.PREFIX, toUtf8Bytes("k"), null);
        await(watch.begun());
        List<byte[]> keys = oneKeyPerShard();
        keys.forEach(key -> await(client.putAsync(key, new byte[100_000])));
        for (int i = 0; i < SHARDS; i++) {
            assertThat(await(watch.nextAsync())).hasSize(1);
        }
        watch.close();

        long expiryMs = nowMs() + 2000;
        for (int part = 0; part < 10; part++) {
            commitTxn(IntStream.range(100 * part, 100 * part + 100)
                    .mapToObj(i -> Txn.Write.put(toUtf8Bytes("{a}" + i), new byte[1500], expiryMs - nowMs()))
                    .toArray(Txn.Write[]::new));
        }
        await(client.putAsync(toUtf8Bytes("{a}last"), LOCK));
        awaitExpiryTimeMs(toUtf8Bytes("{a}999"));
        Result page = await(client.admin()
                .scanPageAsync(Shards.forKey(toUtf8Bytes("{a}"), SHARDS), toUtf8Bytes("{a}"), new byte[0], 10));
        assertThat(((Response.Page) page.response()).rows()).hasSize(1);
    }

    @Test
    void T5_laggingWatchFetchesOneLargeResponseAtATime() {
        startCluster(1);
        Watch watch = client.watch(KeyEvent.Scope.PREFIX, toUtf8Bytes("k"), null);
        await(watch.begun());
        oneKeyPerShard().forEach(key -> await(client.putAsync(key, new byte[150_000])));
        for (int served = 1; served <= SHARDS; served++) {
            cluster.runFor(500);
            assertThat(await(watch.nextAsync())).hasSize(1);
            assertThat(client.inFlight())
                    .as("the shards that were served, and one more")
                    .isLessThanOrEqualTo(served + 1);
        }
    }

    @Test
    void T4_crossShardTransactionIsRejectedWithErrorNamingTheKeys() {
        startCluster(1);
        List<byte[]> keys = oneKeyPerShard();
        assertThatThrownBy(() -> commitTxn(Txn.Write.put(keys.get(0), LOCK), Txn.Write.put(keys.get(1), LOCK)))
                .hasMessageContaining(
                        "'%s' is in shard 0 and '%s' in shard 1", decodeUtf8(keys.get(0)), decodeUtf8(keys.get(1)));
        assertThat(await(client.getAsync(keys.get(0))).done()).isFalse();
    }

    @ForEachClusterSeed
    void T5_watchMissesNoEventsDuringLeaderCrashAndMigration(long seed) {
        startCluster(seed);
        Watch watch = client.watch(KeyEvent.Scope.PREFIX, toUtf8Bytes("k"), null);
        await(watch.begun());
        List<KeyEvent> received = new ArrayList<>();
        collectEvents(watch, received);
        List<byte[]> keys = oneKeyPerShard();
        int rounds = 30;
        for (int round = 0; round < rounds; round++) {
            keys.forEach(key -> commitTxn(Txn.Write.incr(key, 1)));
            await(client.putAsync(LOCK, LOCK));
            if (round == 5) {
                cluster.crashNode(cluster.leaderId(1));
            } else if (round == 10) {
                SimAdmin.reconfigure(cluster, SimAdmin.newJoinGroupChange("g2", 4, 5, 6), TIMEOUT_MS);
            }
        }
        SimAdmin.awaitMigrations(cluster, TIMEOUT_MS);
        keys.forEach(key -> commitTxn(Txn.Write.expire(key, 100)));
        cluster.await("all events", () -> received.size() == SHARDS * (rounds + 2), TIMEOUT_MS);
        for (byte[] key : keys) {
            List<KeyEvent> keyEvents = received.stream()
                    .filter(event -> decodeUtf8(event.key()).equals(decodeUtf8(key)))
                    .toList();
            for (int i = 0; i < rounds; i++) {
                assertThat(decodeUtf8(keyEvents.get(i).value())).isEqualTo("" + (i + 1));
            }
            assertThat(keyEvents.get(rounds + 1).kind()).isEqualTo(KeyEvent.Kind.EXPIRE);
        }
    }

    @Test
    void T5_watchResumesAfterMigrationAndFailsIfEventsAreMissing() {
        startCluster(1);
        Watch first = client.watch(KeyEvent.Scope.PREFIX, toUtf8Bytes("k"), null);
        await(first.begun());
        first.close();
        List<byte[]> keys = oneKeyPerShard();
        keys.forEach(key -> await(client.putAsync(key, key)));
        SimAdmin.reconfigure(cluster, SimAdmin.newJoinGroupChange("g2", 4, 5, 6), TIMEOUT_MS);
        cluster.awaitQuiescenceAndVerify(TIMEOUT_MS);

        List<KeyEvent> received = new ArrayList<>();
        Watch second = client.watch(KeyEvent.Scope.PREFIX, toUtf8Bytes("k"), first.position());
        collectEvents(second, received);
        cluster.await("an event of each shard", () -> received.size() == SHARDS, TIMEOUT_MS);
        second.close();

        cluster.nodeIds().forEach(cluster::crashNode);
        cluster.startAllNodes();
        Response.Row restoredRow = new Response.Row(keys.get(0), LOCK, 50);
        await(client.admin().restoreAsync(0, 50, List.of(restoredRow), null));
        assertThatThrownBy(() ->
                        await(client.watch(KeyEvent.Scope.KEY, keys.get(0), "0").nextAsync()))
                .cause()
                .isInstanceOfSatisfying(
                        KvException.class, gap -> assertThat(gap.code()).isEqualTo(KvException.Code.CONFLICT))
                .hasMessageContaining("no longer keeps the events after version 0");
    }

    private static void collectEvents(Watch watch, List<KeyEvent> received) {
        CompletableFuture<?> unused = watch.nextAsync().thenAccept(events -> {
            received.addAll(events);
            collectEvents(watch, received);
        });
    }

    /** Polls the key until it no longer exists, and returns the virtual time at which it was first found missing. */
    private long awaitExpiryTimeMs(byte[] key) {
        while (await(client.getAsync(key)).done()) {
            cluster.runFor(20);
        }
        return nowMs();
    }

    private static List<byte[]> oneKeyPerShard() {
        List<byte[]> keys = new ArrayList<>();
        for (int i = 0; keys.size() < SHARDS; i++) {
            if (Shards.forKey(toUtf8Bytes("k" + i), SHARDS) == keys.size()) {
                keys.add(toUtf8Bytes("k" + i));
            }
        }
        return keys;
    }

    private Result commitTxn(Txn.Write... writes) {
        return await(client.txnAsync(Txn.of(writes), null));
    }

    private <T> T await(CompletableFuture<T> future) {
        return cluster.await(future, TIMEOUT_MS);
    }

    private long nowMs() {
        return cluster.simulation().nowUs() / 1000;
    }

    private static byte[] toUtf8Bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private static String decodeUtf8(byte[] bytes) {
        return new String(bytes, UTF_8);
    }
}
