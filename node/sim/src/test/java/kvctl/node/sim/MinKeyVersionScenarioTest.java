package kvctl.node.sim;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.Result;
import kvctl.node.topology.Topology;
import kvctl.protocol.Change;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Txn;
import kvctl.sim.Simulation;

/**
 * Tests nodes that start with a minimum key version (the version floor), as after a checkpoint restore, while shards
 * migrate and clients are already sending requests.
 */
class MinKeyVersionScenarioTest {
    private static final long VERSION_FLOOR = 1L << 48;
    private static final long TIMEOUT_MS = 60_000;
    private static final List<byte[]> KEYS =
            IntStream.range(0, 12).mapToObj(i -> ("k" + i).getBytes(UTF_8)).toList();

    private SimKvCluster cluster;

    @ForEachClusterSeed
    void T6_noClientGetsAVersionFromBeforeTheRestore(long seed) {
        List<Topology.Group> groups = List.of(new Topology.Group(1, "g1", List.of(1, 2, 3)));
        cluster =
                new SimKvCluster(new Simulation(seed), ClusterRunParameters.topology(4, 3, 40, 16 << 20, groups), true);
        KvClient client = cluster.startAllNodes()
                .withClientTimeout(TIMEOUT_MS)
                .newClient()
                .kv();
        KEYS.forEach(key -> await(client.putAsync(key, key)));
        byte[] lock = "lock".getBytes(UTF_8);
        long token = await(client.putAsync(lock, lock)).version();
        SimAdmin.reconfigure(cluster, SimAdmin.newJoinGroupChange("g2", 1, 2, 3), TIMEOUT_MS);
        cluster.runFor(seed % 10 * 20);

        cluster.nodeIds().forEach(cluster::crashNode);
        List<CompletableFuture<Result>> early = KEYS.stream()
                .flatMap(key -> Stream.of(client.getAsync(key), client.appendAsync(key, key)))
                .toList();
        startWithVersionFloor();
        early.forEach(result -> assertThat(await(result).version()).isGreaterThanOrEqualTo(VERSION_FLOOR));
        Txn fenced = Txn.when(Txn.Condition.version(lock, token)).then(Txn.Write.delete(lock));
        assertThat(await(client.txnAsync(fenced, null)).done()).isFalse();
        assertThat(await(client.casAsync(lock, token, lock)).done()).isFalse();
        assertThatThrownBy(() ->
                        await(client.watch(KeyEvent.Scope.KEY, lock, "" + token).begun()))
                .cause()
                .isInstanceOfSatisfying(
                        KvException.class, e -> assertThat(e.code()).isEqualTo(KvException.Code.CONFLICT));

        // Key versions are raised once after a checkpoint restore. A migration or a restart must not raise them again.
        SimAdmin.awaitMigrations(cluster, TIMEOUT_MS);
        SimAdmin.reconfigure(cluster, new Change.Leave(List.of("g1")), TIMEOUT_MS);
        SimAdmin.awaitMigrations(cluster, TIMEOUT_MS);
        cluster.nodeIds().forEach(cluster::crashNode);
        startWithVersionFloor();
        assertThat(await(client.scan(lock, lock, 1).rest()).get(0).version()).isEqualTo(VERSION_FLOOR);
        assertThat(await(client.casAsync(lock, VERSION_FLOOR, lock)).done()).isTrue();
        cluster.awaitQuiescenceAndVerify(TIMEOUT_MS);
    }

    private void startWithVersionFloor() {
        cluster.startAllNodes().servers().forEach(server -> server.core().setMinKeyVersionAfterRestore(VERSION_FLOOR));
    }

    private <T> T await(CompletableFuture<T> future) {
        return cluster.await(future, TIMEOUT_MS);
    }
}
