package kvctl.node.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import kvctl.node.topology.Topology;
import kvctl.protocol.Change;
import kvctl.sim.Simulation;
import kvctl.storage.common.StorageConfig;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests that a snapshot keeps its content while its sender applies and flushes later writes. The random seeds of the
 * cluster simulation store so little data that a flush rarely starts before a snapshot is complete.
 */
@Tag("ci")
public class SnapshotUnderLoadTest {
    private static final int KEYS = 1_000;
    private static final int VALUE_BYTES = 2_000;
    private static final int ROUND_TRIP_MS = 60;
    private static final long TIMEOUT_MS = 120_000;

    /** The largest entry. The memtables hold only three of them, so the nodes flush after a few writes. */
    private static final long ENTRY_BYTES = 3_000;

    @Test
    void newReplicaEqualsTheOthersDespiteFlushesDuringItsSnapshot() {
        assertThat(runSeed(1).coverageTracker().snapshotChunkCount()).isGreaterThan(1);
    }

    /**
     * Copies a replica to a distant node while clients write, and returns the cluster. Mutation tests also call this.
     *
     * @throws RuleViolationException if the replicas differ or the history is not linearizable
     */
    public static SimKvCluster runSeed(long seed) {
        Topology topology =
                ClusterRunParameters.topology(1, 3, 100, 16 << 20, List.of(new Topology.Group(1, "g1", List.of(1, 2))));
        SimKvCluster cluster = new SimKvCluster(new Simulation(seed), topology, createLimits(), true).startAllNodes();
        SimWorkload load =
                new SimWorkload(cluster, new SimWorkload.Options(12, 12, 5, 0.1, 0.6)).preloadKeys(KEYS, VALUE_BYTES);
        cluster.network().setPropagationDelayUs(ROUND_TRIP_MS * 1000L / 2);
        load.start();
        SimAdmin.reconfigure(cluster, new Change.Place(List.of(new Change.Placed("g1", List.of(1, 2, 3)))), TIMEOUT_MS);
        SimAdmin.awaitDesiredMembership(cluster, TIMEOUT_MS);
        load.stop();
        cluster.awaitQuiescenceAndVerify(TIMEOUT_MS);
        load.runFinalChecks();
        return cluster;
    }

    private static SimLimits createLimits() {
        SimLimits usual = SimLimits.production(SimLimits.DEFAULT_MIGRATION);
        StorageConfig storage = new StorageConfig(
                usual.storage().cacheBytes(),
                3 * ENTRY_BYTES,
                ENTRY_BYTES,
                usual.storage().lockWaitMs(),
                usual.storage().snapshotIdleTimeoutMs(),
                usual.storage().segmentBytes());
        return new SimLimits(
                usual.migration(),
                usual.core(),
                storage,
                usual.inboxCount(),
                usual.inboxLogBytes(),
                usual.flushStepMs());
    }
}
