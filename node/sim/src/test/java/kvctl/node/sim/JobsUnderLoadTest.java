package kvctl.node.sim;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import kvctl.TestSet;
import kvctl.client.KvClient;
import kvctl.node.kv.KvStateMachine;
import kvctl.node.kv.ShardState;
import kvctl.node.migration.MigrationLimits;
import kvctl.node.placement.PlacementManager;
import kvctl.node.sim.SustainedLoad.Kind;
import kvctl.node.sim.SustainedLoad.Order;
import kvctl.node.sim.SustainedLoad.ReadLevel;
import kvctl.node.topology.Topology;
import kvctl.protocol.Change;
import kvctl.protocol.Response;
import kvctl.protocol.Shards;
import kvctl.raft.RaftStatus;
import kvctl.sim.LinkFaults;
import kvctl.sim.Simulation;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Runs each background job during a load that saturates the nodes until the job has finished (HAZARDS A15). The event
 * loops are charged for their traffic and their reads, so the job and the clients compete for them. A
 * {@link Bystander} works beside each load. Jobs that can never finish, or that a faulty follower causes again and
 * again, must leave the writers alone.
 */
@Tag("ci")
public final class JobsUnderLoadTest {
    private static final int SHARDS = 2;
    private static final int LOG_BYTES = 1 << 20;
    private static final int WARM_UP_MS = 2_000;
    private static final int PRELOADED_VALUE_BYTES = 2_000;
    private static final int STEP_MS = 10;
    private static final int CLIENT_TIMEOUT_MS = 30_000;

    /** A migration copies about 1 MB per second here, including the rows that are inserted meanwhile. */
    private static final int MAX_JOB_MS = 60_000;

    /** Such a migration fills an uplink of 2 Mbit/s for about a minute. */
    private static final int MAX_NARROW_JOB_MS = 90_000;

    private static final int MAX_ELECTIONS = 2;

    /** A bystander waits for a frozen shard and for a saturated event loop, but not for the slowed writers. */
    private static final int MAX_BYSTANDER_WAIT_MS = 2_000;

    /** The time within which the README promises normal speed. */
    private static final int MAX_RECOVERY_MS = 20_000;

    /** The node that receives a new replica or a shard. */
    private static final int TARGET_NODE = 4;

    /** The space that a node may use besides the keys, for its log and for what a job retains. */
    private static final long MAX_EXTRA_DISK_BYTES = 64 << 20;

    /** A saturated node handles 10 MB of traffic per second, which keeps the simulated data small. */
    private static final long LOOP_NS_PER_BYTE = 100;

    private static final long UNCACHED_ROW_NS = 200_000;

    /** A narrow uplink carries this much less than the loop handles. */
    private static final int NARROWING = 4;

    enum Job {
        RETURNING_FOLLOWER,
        NEW_REPLICA,
        MIGRATION,
        BACKUP,
        VERIFICATION,
        EXPIRY
    }

    enum Fault {
        NONE,
        SLOW_SYNCS,
        DISTANCE,
        NARROW_UPLINKS,

        /** Uplinks of 2 Mbit/s, on which the load queues several seconds of large values. */
        VERY_NARROW_UPLINKS
    }

    enum Spread {
        ONE_SHARD,
        ALL_SHARDS
    }

    /** The reason why the receiver of a copy confirms nothing more. */
    enum Obstacle {
        LOST_PIECES,
        LOST_CONFIRMATIONS,
        CRASH
    }

    /** A lasting fault that makes one follower fall behind again and again. */
    enum FollowerFault {
        LOSES_MANY_MESSAGES,
        LOSES_SOME_MESSAGES,
        FLAPPING_LINKS,
        REPEATED_PAUSES,
        REPEATED_CRASHES
    }

    enum Pace {
        LIGHT,
        SATURATING
    }

    public record FaultyFollowerCase(FollowerFault fault, Kind load, Pace pace) {}

    public record EndlessCase(Job job, Kind load, Obstacle obstacle) {}

    public record Case(Job job, Kind load, Fault fault, Spread spread, Order order, ReadLevel level) {
        boolean isVeryNarrow() {
            return fault == Fault.VERY_NARROW_UPLINKS;
        }

        /**
         * A simulated uplink is a single queue, in which a large volume of responses would block the heartbeats for over an
         * election timeout. TCP shares the link instead, so only the test on real nodes has these cases.
         */
        boolean isModelled() {
            if (isVeryNarrow()) {
                return job != Job.BACKUP && job != Job.VERIFICATION;
            }
            return fault != Fault.NARROW_UPLINKS || load != Kind.SCANS;
        }

        /** Slowed writers share 16 kB per second, so the requests of more clients would wait for most of their timeout. */
        int clients() {
            return isVeryNarrow() ? 10 : 256;
        }

        /** The load itself queues seconds of entries on a narrow uplink, even beside a job that slows nobody. */
        int maxBystanderWaitMs() {
            return switch (fault) {
                case VERY_NARROW_UPLINKS -> 6_000;
                case NARROW_UPLINKS -> 4_000;
                default -> MAX_BYSTANDER_WAIT_MS;
            };
        }

        int valueBytes() {
            return isVeryNarrow() ? 20_000 : PRELOADED_VALUE_BYTES;
        }

        int preloadedKeys() {
            return SustainedLoad.HOT_KEYS / (isVeryNarrow() ? 4 : 1);
        }
    }

    private SimKvCluster cluster;
    private KvClient client;
    private SustainedLoad.Keys keys;
    private SustainedLoad load;
    private Bystander bystander;
    private long peakDiskBytes;

    static List<Case> pairs() {
        List<Case> all = PairwiseCases.generate(Case.class).stream()
                .filter(Case::isModelled)
                .toList();
        return TestSet.sample(all, 3);
    }

    /** Returns the other combinations of a job, a load and a fault. */
    static Stream<Case> remainingCases() {
        return PairwiseCases.generate(Case.class).stream()
                .flatMap(pair -> Stream.of(Fault.values())
                        .filter(fault -> fault != pair.fault())
                        .map(fault ->
                                new Case(pair.job(), pair.load(), fault, pair.spread(), pair.order(), pair.level())))
                .filter(Case::isModelled);
    }

    @ParameterizedTest
    @MethodSource("pairs")
    void A15_jobFinishesWhileClientsKeepWorking(Case test) {
        startCluster(test, test.valueBytes(), List.of(2, 3, TARGET_NODE));
        load.start(test.clients(), Runnable::run);
        assertJobFinishes(test);
    }

    /** The load inserts 3 MB per second. Its slowed writes queue for seconds at the rate of a distant receiver. */
    @ParameterizedTest
    @EnumSource(names = {"NEW_REPLICA", "MIGRATION"})
    void A18_smallWritesOvertakeSlowedLargeOnes(Job job) {
        Case test = new Case(job, Kind.INSERTS, Fault.NONE, Spread.ONE_SHARD, Order.RANDOM, ReadLevel.LINEARIZABLE);
        startCluster(test, 100_000, List.of(TARGET_NODE));
        for (int nodeId = 1; nodeId < TARGET_NODE; nodeId++) {
            cluster.network().setPropagationDelayUs(nodeId, TARGET_NODE, 100_000);
        }
        for (int i = 0; i < 128; i++) {
            pause(i * 30L).execute(() -> load.start(1, pause(128 * 30)));
        }
        assertJobFinishes(test);
    }

    static List<EndlessCase> endlessCases() {
        Stream<Enum<?>> withoutReceiver = Stream.of(Job.BACKUP, Job.VERIFICATION, Job.EXPIRY);
        Stream<Kind> reads = Stream.of(Kind.values()).filter(kind -> !kind.isWrite());
        Enum<?>[] excluded = Stream.concat(withoutReceiver, reads).toArray(Enum<?>[]::new);
        return TestSet.sample(PairwiseCases.generate(EndlessCase.class, excluded), 6);
    }

    @ParameterizedTest
    @MethodSource("endlessCases")
    void A18_jobThatCannotAdvanceDoesNotSlowItsWriters(EndlessCase test) {
        startCluster(
                new Case(test.job(), test.load(), Fault.NONE, Spread.ONE_SHARD, Order.RANDOM, ReadLevel.LINEARIZABLE),
                10_000,
                List.of(TARGET_NODE));
        load.start(8, pause(50));
        long usualRequests = countRequests(WARM_UP_MS);
        int receiver = test.job() == Job.RETURNING_FOLLOWER ? findFollower() : TARGET_NODE;
        BooleanSupplier isFinished = startJob(test.job());
        cluster.await("the first piece", () -> isReceiving(receiver), CLIENT_TIMEOUT_MS);

        obstruct(receiver, test.obstacle());

        for (int elapsedMs = 0; elapsedMs < MAX_RECOVERY_MS; elapsedMs += WARM_UP_MS) {
            assertThat(countRequests(WARM_UP_MS))
                    .as("the writes from %d ms after the job has stopped", elapsedMs)
                    .isGreaterThan(usualRequests / 2);
        }
        assertThat(load.failures()).isEmpty();
        bystander.assertUndisturbed();
        assertThat(test.obstacle() == Obstacle.CRASH || !isFinished.getAsBoolean())
                .as("the obstacle has stopped the job")
                .isTrue();
    }

    static List<FaultyFollowerCase> faultyFollowerCases() {
        Enum<?>[] reads =
                Stream.of(Kind.values()).filter(kind -> !kind.isWrite()).toArray(Enum<?>[]::new);
        return TestSet.sample(PairwiseCases.generate(FaultyFollowerCase.class, reads), 3);
    }

    @ParameterizedTest
    @MethodSource("faultyFollowerCases")
    void A18_followerThatKeepsFallingBehindDoesNotSlowTheMajority(FaultyFollowerCase test) {
        startCluster(
                new Case(Job.BACKUP, test.load(), Fault.NONE, Spread.ONE_SHARD, Order.RANDOM, ReadLevel.LINEARIZABLE),
                6_000,
                List.of(TARGET_NODE));
        load.start(8, test.pace() == Pace.LIGHT ? pause(200) : Runnable::run);
        long usualRequests = countRequests(WARM_UP_MS);
        int follower = findFollower();

        for (int period = 0; period < 12; period++) {
            setFault(follower, test.fault(), period % 3 == 0);
            long requests = countRequests(WARM_UP_MS);
            // The first outage looks like a restart, after which a copy may slow the writers.
            if (period >= 4 || test.pace() == Pace.LIGHT) {
                assertThat(requests)
                        .as("the writes from %d ms after the fault has begun", period * WARM_UP_MS)
                        .isGreaterThan(usualRequests * 2 / 3);
            }
        }
        assertThat(load.failures()).isEmpty();
        bystander.assertUndisturbed();
    }

    private void setFault(int nodeId, FollowerFault fault, boolean isOutage) {
        SimServer server = cluster.server(nodeId);
        switch (fault) {
            case LOSES_MANY_MESSAGES -> loseMessages(nodeId, 0.3);
            case LOSES_SOME_MESSAGES -> loseMessages(nodeId, 0.05);
            case FLAPPING_LINKS -> loseMessages(nodeId, isOutage ? 1 : 0);
            case REPEATED_PAUSES -> {
                if (isOutage) {
                    server.pause();
                } else if (server.isPaused()) {
                    server.resume();
                }
            }
            case REPEATED_CRASHES -> {
                if (isOutage) {
                    cluster.crashNode(nodeId);
                } else if (!server.isUp()) {
                    cluster.startNode(nodeId);
                }
            }
        }
    }

    private void loseMessages(int nodeId, double share) {
        LinkFaults lossy =
                new LinkFaults(LinkFaults.NONE.delayMinUs(), LinkFaults.NONE.delayMeanUs(), share, 0, 0, 0, 0);
        IntStream.rangeClosed(1, TARGET_NODE).filter(peerId -> peerId != nodeId).forEach(peerId -> {
            cluster.network().setFaults(nodeId, peerId, lossy);
            cluster.network().setFaults(peerId, nodeId, lossy);
        });
    }

    /** Runs the cases that detect the mutants of flow control. */
    public static void runForMutants() {
        new JobsUnderLoadTest()
                .A18_jobThatCannotAdvanceDoesNotSlowItsWriters(
                        new EndlessCase(Job.MIGRATION, Kind.INSERTS, Obstacle.LOST_PIECES));
        new JobsUnderLoadTest().A18_smallWritesOvertakeSlowedLargeOnes(Job.MIGRATION);
    }

    private boolean isReceiving(int nodeId) {
        return cluster.server(TARGET_NODE).core().stateMachine(2).shardStates().stream()
                        .anyMatch(state -> state.status() == ShardState.Status.RECEIVING)
                || cluster.server(cluster.leaderId(1)).core().raftStatus(1).peers().stream()
                        .anyMatch(follower -> follower.nodeId() == nodeId && follower.snapshotOffset() > 0);
    }

    private void obstruct(int receiver, Obstacle obstacle) {
        IntStream others = IntStream.rangeClosed(1, TARGET_NODE).filter(nodeId -> nodeId != receiver);
        switch (obstacle) {
            case LOST_PIECES -> others.forEach(nodeId -> cluster.network().cutLink(nodeId, receiver));
            case LOST_CONFIRMATIONS ->
                others.forEach(nodeId -> cluster.network().cutLink(receiver, nodeId));
            case CRASH -> cluster.crashNode(receiver);
        }
    }

    private Executor pause(long ms) {
        return task -> cluster.simulation().schedule(ms * 1000, task);
    }

    /** Runs the cluster for the given time, and returns the number of requests that the load has completed in it. */
    private long countRequests(int durationMs) {
        long before = load.completedRequests();
        for (int elapsedMs = 0; elapsedMs < durationMs; elapsedMs += STEP_MS) {
            cluster.runFor(STEP_MS);
            bystander.poll();
        }
        return load.completedRequests() - before;
    }

    private void assertJobFinishes(Case test) {
        countRequests(WARM_UP_MS);
        long startTerm = leaderStatus().currentTerm();
        long startMs = nowMs();
        long startRequests = load.completedRequests();

        BooleanSupplier isFinished = startJob(test.job());
        do {
            countRequests(STEP_MS);
            recordDiskUsage();
            assertThat(load.failures()).isEmpty();
            assertThat(nowMs() - startMs)
                    .as("the time of the job in %s", cluster)
                    .isLessThan(test.isVeryNarrow() ? MAX_NARROW_JOB_MS : MAX_JOB_MS);
        } while (!isFinished.getAsBoolean());
        countRequests(1_000);

        assertThat(load.failures()).isEmpty();
        assertThat(load.completedRequests()).isGreaterThan(startRequests);
        assertThat(leaderStatus().currentTerm() - startTerm).as("elections").isLessThanOrEqualTo(MAX_ELECTIONS);
        assertThat(peakDiskBytes).as("disk space besides the keys").isLessThan(MAX_EXTRA_DISK_BYTES);
        bystander.assertUndisturbed();
    }

    @ParameterizedTest
    @MethodSource("remainingCases")
    @Tag("soak")
    void everyCombinationFinishes(Case test) {
        A15_jobFinishesWhileClientsKeepWorking(test);
    }

    private long nowMs() {
        return cluster.simulation().nowUs() / 1000;
    }

    private void startCluster(Case test, int valueBytes, List<Integer> targetNodeIds) {
        Topology.Settings usual = Topology.Settings.DEFAULT;
        Topology.Settings settings = new Topology.Settings(
                usual.heapBytes(), usual.snapshotEntries(), LOG_BYTES, usual.heartbeatMs(), usual.electionMs(), true);
        List<Topology.Group> groups =
                List.of(new Topology.Group(1, "g1", List.of(1, 2, 3)), new Topology.Group(2, "g2", targetNodeIds));
        Topology topology = ClusterRunParameters.topology(SHARDS, 4, settings, groups, false);
        cluster = new SimKvCluster(new Simulation(1), topology, MigrationLimits.DEFAULT, false)
                .enableAutomaticPlacement(PlacementManager.POLL_INTERVAL_MS, message -> {})
                .withClientTimeout(CLIENT_TIMEOUT_MS)
                .startAllNodes();
        client = cluster.newClient().kv();
        reconfigure(new Change.Move(1, "g1"));
        SimAdmin.awaitMigrations(cluster, MAX_JOB_MS);
        String prefix = test.spread() == Spread.ONE_SHARD ? "{one}" : "all";
        keys = new SustainedLoad.Keys(List.of(prefix), test.preloadedKeys(), test.order());
        load = new SustainedLoad(test.level().applyTo(cluster.newClient().kv()), test.load(), keys, valueBytes);
        preload(test.job() == Job.EXPIRY ? Duration.ofMillis(WARM_UP_MS) : null);
        for (SimServer server : cluster.servers()) {
            server.setLoopNsPerByte(LOOP_NS_PER_BYTE);
            if (test.load() == Kind.UNCACHED_READS) {
                server.setLoopNsPerRow(UNCACHED_ROW_NS);
            }
            switch (test.fault()) {
                case NONE -> {}
                case SLOW_SYNCS -> server.setMinSyncMs(10);
                case DISTANCE -> cluster.network().setPropagationDelayUs(15_000);
                case NARROW_UPLINKS -> server.uplink().setRate(1_000_000_000 / LOOP_NS_PER_BYTE / NARROWING);
                case VERY_NARROW_UPLINKS -> server.uplink().setRate(250_000);
            }
        }
        String hashTag = test.spread() == Spread.ONE_SHARD ? prefix : "{" + new String(keys.key(0), US_ASCII) + "}";
        bystander = new Bystander(cluster, hashTag, test.maxBystanderWaitMs());
        if (test.job() == Job.RETURNING_FOLLOWER) {
            cluster.crashNode(findFollower());
        }
    }

    private void preload(Duration ttl) {
        byte[] value = new byte[PRELOADED_VALUE_BYTES];
        cluster.await(
                CompletableFuture.allOf(IntStream.range(0, keys.preloaded())
                        .mapToObj(keys::key)
                        .map(key -> ttl == null ? client.putAsync(key, value) : client.putAsync(key, value, ttl))
                        .toArray(CompletableFuture<?>[]::new)),
                CLIENT_TIMEOUT_MS);
    }

    private void recordDiskUsage() {
        for (SimServer server : cluster.servers()) {
            if (server.storage() != null) {
                // A node may hold a shard for two groups during a migration.
                peakDiskBytes =
                        Math.max(peakDiskBytes, server.storage().diskUsage().bytes() - 2 * load.insertedBytes());
            }
        }
    }

    private SimServer leader() {
        cluster.await("a leader", () -> cluster.leaderId(1) != 0, CLIENT_TIMEOUT_MS);
        return cluster.server(cluster.leaderId(1));
    }

    private RaftStatus leaderStatus() {
        return leader().core().raftStatus(1);
    }

    private KvStateMachine leaderStateMachine() {
        return leader().core().stateMachine(1);
    }

    private int findFollower() {
        return leader().nodeId() == 3 ? 2 : 3;
    }

    /** Starts a job, and returns the test of whether it has finished. */
    private BooleanSupplier startJob(Job job) {
        return switch (job) {
            case RETURNING_FOLLOWER -> restartFollower();
            case NEW_REPLICA -> {
                reconfigure(new Change.Place(List.of(new Change.Placed("g1", List.of(1, 2, 3, 4)))));
                yield () -> leaderStatus().members().voterNodeIds().contains(4);
            }
            case MIGRATION -> moveShard();
            case BACKUP -> readShards(0);
            case VERIFICATION -> readShards(1, 2, 3);
            case EXPIRY -> {
                countRequests(WARM_UP_MS);
                yield () -> !leaderStateMachine().shardClocks().hasExpiredRows();
            }
        };
    }

    private void reconfigure(Change change) {
        SimAdmin.reconfigure(cluster, change, CLIENT_TIMEOUT_MS);
    }

    /** The follower has caught up once it has applied what was committed half a second earlier. */
    private BooleanSupplier restartFollower() {
        SimServer follower = cluster.servers().stream()
                .filter(server -> !server.isUp())
                .findFirst()
                .orElseThrow();
        cluster.startNode(follower.nodeId());
        return () -> {
            long committed = leaderStatus().commitIndex();
            countRequests(500);
            return follower.core().raftStatus(1).lastApplied() >= committed;
        };
    }

    /** The move has finished once the source has deleted the shard. */
    private BooleanSupplier moveShard() {
        int shard = Shards.forKey(keys.key(0), SHARDS);
        reconfigure(new Change.Move(shard, "g2"));
        return () -> leaderStateMachine().shardStates().stream().noneMatch(state -> state.shardId() == shard);
    }

    /** Reads a snapshot of each shard from each of the given nodes. Node 0 is the leader. */
    private BooleanSupplier readShards(int... nodeIds) {
        List<CompletableFuture<?>> reads = new ArrayList<>();
        for (int nodeId : nodeIds) {
            IntStream.range(0, SHARDS).forEach(shard -> reads.add(readShard(shard, nodeId)));
        }
        return () -> reads.stream().allMatch(read -> read.isDone() && read.join() == null);
    }

    /** Like the command, this starts again if a follower cannot reach its leader in time. */
    private CompletableFuture<Void> readShard(int shard, int nodeId) {
        return readPages(shard, nodeId, 0, new byte[0])
                .exceptionallyCompose(
                        failure -> KvClient.failure(failure).code().retryable()
                                ? readShard(shard, nodeId)
                                : CompletableFuture.failedFuture(failure));
    }

    private CompletableFuture<Void> readPages(int shard, int nodeId, long viewId, byte[] from) {
        return client.admin().snapshotPageAsync(shard, nodeId, viewId, from).thenCompose(result -> {
            Response.ViewPage view = (Response.ViewPage) result.response();
            if (!view.page().more()) {
                return CompletableFuture.completedFuture(null);
            }
            byte[] last = view.page().rows().get(view.page().rows().size() - 1).key();
            return readPages(shard, result.nodeId(), view.viewId(), Arrays.copyOf(last, last.length + 1));
        });
    }
}
