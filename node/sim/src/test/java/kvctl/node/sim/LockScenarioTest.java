package kvctl.node.sim;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.KvLock;
import kvctl.client.Reads;
import kvctl.client.Result;
import kvctl.node.topology.Topology;
import kvctl.sim.LinkFaults;
import kvctl.sim.Simulation;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests {@link KvLock} in a simulated cluster. All times are virtual. */
class LockScenarioTest {
    private static final long TIMEOUT_MS = 60_000;
    private static final byte[] KEY = "lock".getBytes(UTF_8);
    private static final Set<Integer> ALL_NODES = Set.of(1, 2, 3);

    private SimKvCluster cluster;
    private KvClient observer;

    /** A client of its own together with the lock that it has requested. */
    private record Contender(SimKvCluster.Client client, KvLock lock) {
        /**
         * Closes the lock on the client's event loop, because waiting would block the simulation. A loss is reported
         * through {@link KvLock#released}.
         */
        void close() {
            lock.released();
            client.transport().execute(lock::close);
        }

        boolean isHolder() {
            return !lock.remainingTime().isZero();
        }
    }

    private void startCluster(long seed) {
        List<Topology.Group> groups = List.of(new Topology.Group(1, "g1", List.of(1, 2, 3)));
        cluster = new SimKvCluster(
                new Simulation(seed), ClusterRunParameters.topology(1, 3, 40, 16 << 20, groups), false);
        observer = cluster.startAllNodes().withClientTimeout(10_000).newClient().kv();
        readKey();
        cluster.withClientTimeout(1_000);
    }

    @Test
    void tokenStaysTheSameWhileHolderRenewsAndRisesForNextHolder() {
        startCluster(1);
        Contender first = acquire(3_000);
        long token = first.lock().token();
        Contender second = request(3_000, TIMEOUT_MS);

        cluster.runFor(10_000);
        assertThat(first.lock().lost()).isNotDone();
        assertThat(first.lock().token()).isEqualTo(token);
        assertThat(second.lock().acquired()).isNotDone();
        Result renewed = readKey();
        assertThat(renewed.valueAsString()).isEqualTo(first.lock().holder());
        assertThat(renewed.version()).isGreaterThan(token);

        first.close();
        cluster.await(second.lock().acquired(), 100);
        assertThat(second.lock().token()).isGreaterThan(renewed.version());
        assertThat(first.lock().lost()).isNotDone();
    }

    @Test
    void lockAndPlainCasExcludeEachOther() {
        startCluster(1);
        long casToken = await(observer.casAsync("lock", 0, "ann", Duration.ofSeconds(5)))
                .version();

        assertThat(awaitFailure(request(3_000, 0)).code()).isEqualTo(KvException.Code.CONFLICT);
        assertThat(awaitFailure(request(3_000, 1_000))).hasMessage("The lock 'lock' is held by 'ann'.");

        assertThat(acquire(3_000).lock().token()).isGreaterThan(casToken);
        assertThat(await(observer.casAsync("lock", 0, "bob", Duration.ofSeconds(5)))
                        .done())
                .isFalse();
    }

    @Test
    void shortTtlAndKeyWithoutTtlAreRejected() {
        startCluster(1);
        assertThat(awaitFailure(request(1_999, TIMEOUT_MS))).hasMessageContaining("at least 2 seconds");
        assertThat(readKey().done()).isFalse();

        await(observer.putAsync("lock", "data"));
        assertThat(awaitFailure(request(3_000, TIMEOUT_MS))).hasMessageContaining("has no TTL");
        assertThat(readKey().valueAsString()).isEqualTo("data");
    }

    @ForEachClusterSeed
    void holderKeepsLockThroughElection(long seed) {
        startCluster(seed);
        Contender holder = acquire(10_000);
        cluster.runFor(1_990);

        cluster.crashNode(cluster.leaderId(1));
        cluster.runFor(12_000);

        assertThat(holder.lock().lost()).isNotDone();
        assertThat(readKey().valueAsString()).isEqualTo(holder.lock().holder());
    }

    @Test
    void partitionedHolderIsWarnedBeforeLockExpiresAndDoesNotReleaseNextHolder() {
        startCluster(1);
        Contender first = acquire(3_000);
        Contender second = request(3_000, TIMEOUT_MS);

        first.client().transport().partitionFromNodes(ALL_NODES);
        assertThat(await(first.lock().lost()).code()).isEqualTo(KvException.Code.TIMED_OUT);
        assertThat(first.lock().remainingTime()).isBetween(Duration.ofMillis(450), Duration.ofMillis(500));
        await(second.lock().acquired());
        assertThat(first.isHolder()).isFalse();

        first.client().transport().partitionFromNodes(Set.of());
        cluster.runFor(2_000);
        first.close();
        cluster.runFor(2_000);
        assertThat(readKey().valueAsString()).isEqualTo(second.lock().holder());
    }

    @Test
    @Tag("ci")
    void holderKeepsLockWhileItsClientIsSaturated() {
        startCluster(1);
        Contender holder = acquire(3_000);
        KvClient busy = holder.client().kv();
        busy.setRequestTimeout(Duration.ofMillis(TIMEOUT_MS));
        // Reads that are pinned to a paused follower fill the client's queue, and fail only slowly.
        int follower = cluster.leaderId(1) % 3 + 1;
        cluster.server(follower).pause();
        KvClient pinned = busy.with(Reads.STALE.from(follower));
        for (int i = 0; i < 65_536; i++) {
            pinned.getAsync("other");
        }

        cluster.runFor(4_000);

        assertThat(busy.inFlight()).isGreaterThan(10_000);
        assertThat(holder.lock().lost()).isNotDone();
        holder.close();
        cluster.runFor(100);
        assertThat(readKey().done()).isFalse();
    }

    @Test
    void renewalDoesNotWaitForWindowOfApplicationsSession() {
        startCluster(1);
        Contender holder = acquire(3_000);
        KvClient busy = holder.client().kv();
        busy.setRequestTimeout(Duration.ofMillis(TIMEOUT_MS));
        for (int i = 0; i < 3_000; i++) {
            busy.putAsync("{lock}other", "value");
        }

        holder.close();

        assertThat(await(holder.lock().released())).isTrue();
        assertThat(busy.inFlight()).isGreaterThan(1_000);
    }

    @Test
    void releaseReportsWhetherLockWasStillHeld() {
        startCluster(1);
        Contender deleted = acquire(600_000);
        await(observer.deleteAsync("lock"));
        Contender partitioned = acquire(600_000);
        Contender waiter = request(600_000, TIMEOUT_MS);
        partitioned.client().transport().partitionFromNodes(ALL_NODES);

        List.of(deleted, partitioned, waiter).forEach(Contender::close);

        assertThat(await(deleted.lock().released())).isFalse();
        assertThat(await(waiter.lock().released())).isFalse();
        Throwable thrown = await(partitioned.lock().released().handle((ignored, failure) -> failure));
        assertThat(thrown).hasCauseInstanceOf(KvException.class);
    }

    @Test
    void closeWithoutResponseThrowsOnlyIfLockMayHaveExpired() {
        startCluster(1);
        Contender expired = acquire(3_000);
        expired.client().transport().partitionFromNodes(ALL_NODES);
        Contender valid = acquire(600_000);
        valid.client().transport().partitionFromNodes(ALL_NODES);

        assertThat(closeAndGetFailure(expired)).hasCauseInstanceOf(KvException.class);
        assertThat(closeAndGetFailure(valid)).isNull();
    }

    private Throwable closeAndGetFailure(Contender holder) {
        return await(
                CompletableFuture.runAsync(holder.lock()::close, holder.client().transport()::execute)
                        .handle((ignored, failure) -> failure));
    }

    @Test
    void overwrittenLockIsLostAndNotRenewed() {
        startCluster(1);
        Contender holder = acquire(3_000);

        await(observer.putAsync("lock", "other"));

        assertThat(await(holder.lock().lost()).code()).isEqualTo(KvException.Code.CONFLICT);
        assertThat(holder.isHolder()).isFalse();
        assertThat(readKey().ttl()).isEmpty();
    }

    @Test
    void acquisitionWithUnknownOutcomeDoesNotWaitForItsOwnKey() {
        startCluster(1);
        Contender contender = request(600_000, TIMEOUT_MS);
        awaitKeyWritten();

        contender.client().transport().partitionFromNodes(ALL_NODES);
        cluster.runFor(3_000);
        Result unconfirmed = readKey();
        assertThat(contender.lock().acquired()).isNotDone();
        contender.client().transport().partitionFromNodes(Set.of());

        await(contender.lock().acquired());
        assertThat(contender.lock().token()).isGreaterThan(unconfirmed.version());
        assertThat(contender.lock().holder()).isNotEqualTo(unconfirmed.valueAsString());
    }

    @Test
    void lateResponseIsNotTakenForValidLock() {
        startCluster(1);
        cluster.withClientTimeout(TIMEOUT_MS);
        Contender late = request(2_000, TIMEOUT_MS);
        awaitKeyWritten();
        late.client().transport().partitionFromNodes(ALL_NODES);
        Contender next = acquire(2_000);

        late.client().transport().partitionFromNodes(Set.of());
        cluster.runFor(5_000);
        assertThat(late.lock().acquired()).isNotDone();

        next.close();
        await(late.lock().acquired());
        assertThat(late.lock().token()).isGreaterThan(next.lock().token());
    }

    @Test
    void closingDuringAcquisitionLeavesNoKey() {
        startCluster(1);
        Contender contender = request(600_000, TIMEOUT_MS);
        awaitKeyWritten();

        contender.close();

        assertThat(awaitFailure(contender).code()).isEqualTo(KvException.Code.CLOSED);
        assertThat(readKey().done()).isFalse();
    }

    @Test
    void waiterRecoversWhenItsWatchHasMissedEvents() {
        startCluster(1);
        await(observer.casAsync("lock", 0, "ann", Duration.ofHours(1)));
        Contender waiter = request(3_000, 10 * TIMEOUT_MS);
        cluster.runFor(1_000);

        waiter.client().transport().partitionFromNodes(ALL_NODES);
        await(observer.deleteAsync("lock"));
        // Force a snapshot, so that the restarted nodes do not rebuild the event from their logs.
        for (int i = 0; i < 100; i++) {
            await(observer.putAsync("other", "value"));
        }
        cluster.runFor(5_000);
        cluster.nodeIds().forEach(cluster::crashNode);
        cluster.startAllNodes();
        readKey();
        waiter.client().transport().partitionFromNodes(Set.of());

        await(waiter.lock().acquired());
        assertThat(readKey().valueAsString()).isEqualTo(waiter.lock().holder());
    }

    @Test
    void closingClientIsReportedToHolderAndWaiter() {
        startCluster(1);
        Contender holder = acquire(600_000);
        Contender waiter = request(600_000, 10 * TIMEOUT_MS);
        cluster.runFor(1_000);

        holder.client().kv().close();
        waiter.client().kv().close();

        assertThat(await(holder.lock().lost()).code()).isEqualTo(KvException.Code.CLOSED);
        assertThat(awaitFailure(waiter).code()).isEqualTo(KvException.Code.CLOSED);
    }

    @Tag("ci")
    @ForEachClusterSeed
    void holdersNeverOverlapUnderCrashesPartitionsAndLoss(long seed) {
        startCluster(seed);
        Random random = new Random(seed);
        List<Contender> contenders = new ArrayList<>();
        List<Long> tokens = new ArrayList<>();
        for (int round = 0; round < 40; round++) {
            while (contenders.size() < 5) {
                Contender contender = request(2_000, 10 * TIMEOUT_MS);
                contender.client().transport().setLinkFaults(LinkFaults.UNRELIABLE);
                contender
                        .lock()
                        .acquired()
                        .thenRun(() -> tokens.add(contender.lock().token()));
                contenders.add(contender);
            }
            int crashed = random.nextInt(4) == 0 ? cluster.leaderId(1) : 0;
            if (crashed != 0) {
                cluster.crashNode(crashed);
            }
            SimTransport partitioned =
                    contenders.get(random.nextInt(5)).client().transport();
            partitioned.partitionFromNodes(ALL_NODES);

            assertThat(cluster.runUntil(
                            () -> contenders.stream()
                                            .filter(Contender::isHolder)
                                            .count()
                                    > 1,
                            random.nextInt(4_000)))
                    .as("two holders in round %d", round)
                    .isFalse();

            partitioned.partitionFromNodes(Set.of());
            if (crashed != 0) {
                cluster.startNode(crashed);
            }
            List<Contender> finished = contenders.stream()
                    .filter(each -> each.lock().acquired().isDone())
                    .toList();
            finished.forEach(Contender::close);
            contenders.removeAll(finished);
        }
        assertThat(tokens).hasSizeGreaterThan(10).isSorted().doesNotHaveDuplicates();
    }

    private Contender request(long ttlMs, long maxWaitMs) {
        SimKvCluster.Client client = cluster.newClient();
        return new Contender(
                client, client.kv().requestLock(KEY, Duration.ofMillis(ttlMs), Duration.ofMillis(maxWaitMs)));
    }

    private Contender acquire(long ttlMs) {
        Contender contender = request(ttlMs, TIMEOUT_MS);
        await(contender.lock().acquired());
        return contender;
    }

    /** Runs until the leader has applied the write of the key, whose response is then still in flight. */
    private void awaitKeyWritten() {
        SimServer leader = cluster.server(cluster.leaderId(1));
        cluster.await("the key", () -> leader.core().stateMachine(1).keyCount(0) == 1, TIMEOUT_MS);
    }

    private KvException awaitFailure(Contender contender) {
        Throwable thrown = await(contender.lock().acquired().handle((ignored, failure) -> failure));
        assertThat(thrown).isNotNull();
        return KvClient.failure(thrown);
    }

    private Result readKey() {
        return await(observer.getAsync(KEY));
    }

    private <T> T await(CompletableFuture<T> future) {
        return cluster.await(future, TIMEOUT_MS);
    }
}
