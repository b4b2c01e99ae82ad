package kvctl.node.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.IntStream;
import kvctl.node.kv.ShardState.Status;
import kvctl.node.migration.MigrationLimits;
import kvctl.node.topology.Topology;
import kvctl.protocol.Change;
import kvctl.sim.Simulation;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests on virtual time that shard migrations and snapshot transfers need few round trips between distant nodes. */
@Tag("ci")
class LongRoundTripTest {
    private static final int ROUND_TRIP_MS = 60;
    private static final int KEYS = 1_200;
    private static final int VALUE_BYTES = 20_000;
    private static final int MIN_BYTES_PER_MS = 5_000;

    /** The round trips that fit into the time that the data takes at 5 MB/s. */
    private static final int MAX_ROUND_TRIPS = KEYS * VALUE_BYTES / MIN_BYTES_PER_MS / ROUND_TRIP_MS;

    private static final long TIMEOUT_MS = 120_000;

    private final SimKvCluster cluster =
            new SimKvCluster(new Simulation(1), createTopology(), MigrationLimits.DEFAULT, false).startAllNodes();
    private final SimWorkload load =
            new SimWorkload(cluster, new SimWorkload.Options(2, 6, 60, 0.3, 0.2)).preloadKeys(KEYS, VALUE_BYTES);

    private static Topology createTopology() {
        List<Topology.Group> groups =
                List.of(new Topology.Group(1, "g1", List.of(1, 2)), new Topology.Group(2, "g2", List.of(3, 4)));
        return ClusterRunParameters.topology(1, 4, 100, 16 << 20, groups);
    }

    private void setRoundTripMs(int ms) {
        cluster.network().setPropagationDelayUs(ms * 1000L / 2);
    }

    private long countRoundTrips(Runnable action) {
        long startUs = cluster.simulation().nowUs();
        action.run();
        return (cluster.simulation().nowUs() - startUs) / 1000 / ROUND_TRIP_MS;
    }

    private void awaitShardStatus(int groupId, Status status) {
        cluster.await(
                "shard in the state " + status,
                () -> cluster.invariantChecker().observedGroupState(groupId).status(0) == status,
                TIMEOUT_MS);
    }

    private void copyReplica() {
        SimAdmin.reconfigure(cluster, new Change.Place(List.of(new Change.Placed("g1", List.of(1, 2, 3)))), TIMEOUT_MS);
        SimAdmin.awaitDesiredMembership(cluster, TIMEOUT_MS);
    }

    private void stopAndVerify() {
        load.stop();
        cluster.awaitQuiescenceAndVerify(TIMEOUT_MS);
        load.runFinalChecks();
    }

    @Test
    void migrationNeedsFewRoundTripsAndFreezesShardBriefly() {
        setRoundTripMs(ROUND_TRIP_MS);
        load.start();
        long untilFrozen = countRoundTrips(() -> {
            SimAdmin.reconfigure(cluster, new Change.Move(0, "g2"), TIMEOUT_MS);
            awaitShardStatus(1, Status.FROZEN);
        });
        long whileFrozen = countRoundTrips(() -> awaitShardStatus(2, Status.SERVING));
        assertThat(untilFrozen + whileFrozen).isLessThanOrEqualTo(MAX_ROUND_TRIPS);
        assertThat(whileFrozen).isLessThanOrEqualTo(3);
        stopAndVerify();
    }

    @Test
    void migrationSpeedsUpIfRoundTripBecomesLongWhileItRuns() {
        SimAdmin.reconfigure(cluster, new Change.Move(0, "g2"), TIMEOUT_MS);
        awaitShardStatus(2, Status.RECEIVING);
        cluster.runFor(30);
        setRoundTripMs(ROUND_TRIP_MS);
        assertThat(countRoundTrips(() -> awaitShardStatus(2, Status.SERVING))).isBetween(10L, 2L * MAX_ROUND_TRIPS);
        stopAndVerify();
    }

    @Test
    void shardIsNotFrozenWhileLargeChunkOfChangesIsInFlight() {
        setRoundTripMs(ROUND_TRIP_MS);
        SimAdmin.reconfigure(cluster, new Change.Move(0, "g2"), TIMEOUT_MS);
        awaitShardStatus(2, Status.RECEIVING);
        // These changes do not fit in the chunk with the last rows.
        IntStream.range(0, 180).forEach(i -> load.put("changed" + i, "x".repeat(VALUE_BYTES)));
        awaitShardStatus(1, Status.FROZEN);
        long bytesBefore = cluster.network().sentBytes();
        awaitShardStatus(2, Status.SERVING);
        assertThat(cluster.network().sentBytes() - bytesBefore).isLessThan(MigrationLimits.DEFAULT.chunkBytes());
        stopAndVerify();
    }

    @Test
    void snapshotTransferNeedsFewRoundTrips() {
        setRoundTripMs(ROUND_TRIP_MS);
        load.start();
        assertThat(countRoundTrips(this::copyReplica)).isLessThanOrEqualTo(MAX_ROUND_TRIPS);
        assertThat(cluster.coverageTracker().snapshotChunkCount()).isPositive();
        stopAndVerify();
    }

    @Test
    void snapshotChunksStaySmallBetweenNearbyNodes() {
        copyReplica();
        assertThat(cluster.coverageTracker().snapshotChunkCount()).isGreaterThan(KEYS * VALUE_BYTES / (300 << 10));
    }
}
