package kvctl.node.sim;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.KvLock;
import kvctl.client.Result;
import kvctl.node.topology.Topology;
import kvctl.sim.LinkFaults;
import kvctl.sim.Simulation;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests the locks of a simulated client whose link to the cluster is slow or cut. All times are virtual. */
class LockOnUnreliableLinkTest {
    private static final long TIMEOUT_MS = 60_000;
    private static final byte[] LOCK_KEY = "lock".getBytes(UTF_8);
    private static final Set<Integer> ALL_NODES = Set.of(1, 2, 3);

    private SimKvCluster cluster;
    private KvClient observer;

    @BeforeEach
    void startCluster() {
        List<Topology.Group> groups = List.of(new Topology.Group(1, "g1", List.of(1, 2, 3)));
        cluster = new SimKvCluster(new Simulation(1), ClusterRunParameters.topology(1, 3, 40, 16 << 20, groups), false);
        observer = cluster.startAllNodes().withClientTimeout(10_000).newClient().kv();
        readLockKey();
    }

    @Test
    void remainingTimeOfLockNeverExceedsItsTtlWhenRenewalsAreSlow() {
        SimKvCluster.Client holder = cluster.newClient();
        KvLock lock = holder.kv().requestLock(LOCK_KEY, Duration.ofSeconds(10), Duration.ZERO);
        await(lock.acquired());
        holder.transport().setLinkFaults(new LinkFaults(1_500_000, 300, 0, 0, 0, 0, 0));
        for (int i = 0; i < 100; i++) {
            cluster.runFor(100);
            Duration ttl = readLockKey().ttl().orElseThrow();
            assertThat(lock.remainingTime()).isLessThanOrEqualTo(ttl);
        }
        assertThat(lock.lost()).isNotDone();
    }

    @Test
    void closingLockDeletesTheKeyOfAWriteWithUnknownOutcome() {
        SimKvCluster.Client contender = cluster.withClientTimeout(1_000).newClient();
        KvLock lock = contender.kv().requestLock(LOCK_KEY, Duration.ofMinutes(10), Duration.ofMinutes(1));
        SimServer leader = cluster.server(cluster.leaderId(1));
        cluster.await("the key", () -> leader.core().stateMachine(1).keyCount(0) == 1, TIMEOUT_MS);
        contender.transport().partitionFromNodes(ALL_NODES);
        cluster.runFor(3_000);
        assertThat(lock.acquired()).isNotDone();

        contender.transport().execute(lock::close);
        contender.transport().partitionFromNodes(Set.of());
        assertThat(await(lock.released())).isFalse();
        assertThat(readLockKey().done()).isFalse();
    }

    @Test
    void failedAcquisitionHasUnknownOutcomeIfAnEarlierWriteMayHoldTheKey() {
        SimKvCluster.Client contender = cluster.withClientTimeout(1_000).newClient();
        KvLock lock = contender.kv().requestLock(LOCK_KEY, Duration.ofMinutes(10), Duration.ofSeconds(5));
        CompletableFuture<KvException> failure = lock.acquired().handle((held, thrown) -> KvClient.failure(thrown));
        SimServer leader = cluster.server(cluster.leaderId(1));
        cluster.await("the key", () -> leader.core().stateMachine(1).keyCount(0) == 1, TIMEOUT_MS);
        contender.transport().partitionFromNodes(ALL_NODES);

        assertThat(await(failure).outcome()).isEqualTo(KvException.Outcome.UNKNOWN);
        assertThat(readLockKey().done()).isTrue();
    }

    private Result readLockKey() {
        return await(observer.getAsync(LOCK_KEY));
    }

    private <T> T await(CompletableFuture<T> future) {
        return cluster.await(future, TIMEOUT_MS);
    }
}
