package kvctl.node.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import kvctl.node.kv.ShardState;
import kvctl.node.topology.Topology;
import kvctl.protocol.ShardMap;
import kvctl.sim.Simulation;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Makes each leader that is involved in a shard migration fail, at every migration step and with every kind of failure.
 * The next leader must always complete the migration, and no write may be lost or duplicated (HAZARDS G12).
 */
@Tag("ci")
class MigrationLeaderFailureTest {
    private static final int SHARD = 1;
    private static final int VALUES = 24;
    private static final int VALUE_BYTES = 20_000;
    private static final long MIGRATION_TIMEOUT_MS = 20_000;

    /** The Raft group whose leader the test makes fail. */
    enum VictimGroup {
        SOURCE,
        TARGET,
        CONTROLLER
    }

    /** The migration step right after which the leader fails. */
    enum MigrationStep {
        /** The source group has applied the log entry that starts the copy. */
        COPY_STARTED,
        /** The target group has installed some of the rows. */
        PARTLY_INSTALLED,
        /** The source group has stopped serving the shard. */
        FROZEN,
        /** The target group serves the shard, but the controller has not recorded that yet. */
        INSTALLED,
        /** The controller has recorded the migration, but the source group has not deleted the rows yet. */
        MOVED
    }

    /** The way in which the leader fails. */
    enum FailureMode {
        /** The leader crashes and stays down until the migration is complete. */
        DEAD,
        /** The leader crashes and restarts immediately. */
        RESTARTED,
        /** The leader is paused, and resumes after it has been deposed. */
        PAUSED,
        /** The leader is temporarily partitioned from all other nodes. */
        PARTITIONED
    }

    static Stream<Arguments> allScenarios() {
        List<Arguments> all = new ArrayList<>();
        for (boolean shared : new boolean[] {false, true}) {
            for (VictimGroup victim : VictimGroup.values()) {
                for (MigrationStep step : MigrationStep.values()) {
                    for (FailureMode failureMode : FailureMode.values()) {
                        all.add(Arguments.of(victim, step, failureMode, shared));
                    }
                }
            }
        }
        return all.stream();
    }

    @ParameterizedTest(name = "{0} leader {2} at {1}, groups share nodes: {3}")
    @MethodSource("allScenarios")
    void G12_migrationCompletesAfterLeaderFailsAtAnyStep(
            VictimGroup victim, MigrationStep step, FailureMode failureMode, boolean shared) {
        long seed = ((victim.ordinal() * 10L + step.ordinal()) * 10 + failureMode.ordinal()) * 10 + (shared ? 1 : 0);
        List<Integer> source = shared ? List.of(1, 2, 3) : List.of(4, 5, 6);
        Integer[] target = shared ? new Integer[] {1, 2, 3} : new Integer[] {7, 8, 9};
        Topology topology = ClusterRunParameters.topology(
                2, shared ? 3 : 9, 40, 16 << 20, List.of(new Topology.Group(1, "g1", source)));
        SimKvCluster cluster = new SimKvCluster(new Simulation(seed), topology, false).startAllNodes();
        SimWorkload load = new SimWorkload(cluster, new SimWorkload.Options(3, 6, 10, 0.3, 0.2));
        load.preloadKeys(VALUES, VALUE_BYTES).start();
        LeaderFailureTrigger trigger = new LeaderFailureTrigger(cluster, victim, step, failureMode);
        SimAdmin.reconfigure(cluster, SimAdmin.newJoinGroupChange("g2", target), MIGRATION_TIMEOUT_MS);
        cluster.await("step " + step, () -> trigger.victim != 0, MIGRATION_TIMEOUT_MS);
        if (failureMode == FailureMode.DEAD) {
            SimAdmin.awaitMigrations(cluster, MIGRATION_TIMEOUT_MS);
        }
        cluster.runFor(700);
        cluster.startAllNodes();
        SimAdmin.awaitMigrations(cluster, MIGRATION_TIMEOUT_MS);
        load.stop();
        cluster.awaitQuiescenceAndVerify(MIGRATION_TIMEOUT_MS);
        load.runFinalChecks();
        assertThat(cluster.shardMap().shardGroups()[SHARD]).isEqualTo(SimAdmin.groupId(cluster, "g2"));
        assertThat(load.completedCount()).isGreaterThan(VALUES + 20);
    }

    /** Waits for a migration step and makes the chosen leader fail at that same virtual instant. */
    private static final class LeaderFailureTrigger {
        private final SimKvCluster cluster;
        private final VictimGroup victimGroup;
        private final MigrationStep step;
        private final FailureMode failureMode;
        private int chunks;
        private int victim;

        LeaderFailureTrigger(
                SimKvCluster cluster, VictimGroup victimGroup, MigrationStep step, FailureMode failureMode) {
            this.cluster = cluster;
            this.victimGroup = victimGroup;
            this.step = step;
            this.failureMode = failureMode;
            cluster.invariantChecker().setChangeListener(this::onClusterChange);
        }

        private void onClusterChange() {
            if (victim != 0 || !isStepReached()) {
                return;
            }
            int leader = cluster.leaderId(groupId());
            if (leader == 0) {
                return;
            }
            victim = leader;
            cluster.simulation().schedule(0, this::failLeader);
        }

        private int groupId() {
            return switch (victimGroup) {
                case SOURCE -> 1;
                case TARGET -> 2;
                case CONTROLLER -> ShardMap.CONTROLLER;
            };
        }

        private boolean isStepReached() {
            ShardState.Status source =
                    cluster.invariantChecker().observedGroupState(1).status(SHARD);
            ShardState.Status target =
                    cluster.invariantChecker().observedGroupState(2).status(SHARD);
            boolean recorded =
                    cluster.shardMap().number() == 2 && cluster.shardMap().movingTo()[SHARD] == ShardMap.NO_GROUP;
            return switch (step) {
                case COPY_STARTED -> source == ShardState.Status.COPYING;
                case PARTLY_INSTALLED -> target == ShardState.Status.RECEIVING && ++chunks > 2;
                case FROZEN -> source == ShardState.Status.FROZEN;
                case INSTALLED -> target == ShardState.Status.SERVING && !recorded;
                case MOVED -> recorded && source == ShardState.Status.FROZEN;
            };
        }

        private void failLeader() {
            SimServer server = cluster.server(victim);
            switch (failureMode) {
                case DEAD -> server.crash();
                case RESTARTED -> {
                    server.crash();
                    server.start();
                }
                case PAUSED -> {
                    server.pause();
                    cluster.simulation().schedule(600_000, server::resume);
                }
                case PARTITIONED -> {
                    cluster.network().isolate(victim);
                    cluster.simulation().schedule(600_000, cluster.network()::healAll);
                }
            }
        }
    }
}
