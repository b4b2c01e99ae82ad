package kvctl.node.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import kvctl.node.kv.ShardState;
import kvctl.node.topology.Topology;
import kvctl.protocol.ShardMap;
import kvctl.sim.Simulation;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Takes out each leader that is involved in a shard migration, at every migration step and with every kind of failure.
 * The next leader must always complete the migration, and no write may be lost or duplicated (HAZARDS G12).
 */
class KilledLeaderTest {
    private static final int SHARD = 1;
    private static final int VALUES = 24;
    private static final int VALUE_BYTES = 20_000;
    private static final long COMPLETE_MS = 20_000;

    /** The group whose leader fails. */
    enum Victim {
        SOURCE,
        TARGET,
        CONTROLLER
    }

    /** The migration step right after which the leader fails. */
    enum Step {
        /** The source group has applied the log entry that starts the copy. */
        COPY_BEGUN,
        /** The target group has installed some of the rows. */
        ROWS_UNDER_WAY,
        /** The source group has stopped serving the shard. */
        FROZEN,
        /** The target group serves the shard, but the controller has not recorded that yet. */
        INSTALLED,
        /** The controller has recorded the migration, but the source group has not deleted the rows yet. */
        MOVED
    }

    /** The way in which the leader fails. */
    enum Fate {
        /** The leader crashes and stays down until the migration is complete. */
        DEAD,
        /** The leader crashes and restarts immediately. */
        RESTARTED,
        /** The leader is paused, and resumes after it has been deposed. */
        PAUSED,
        /** The leader is temporarily partitioned from all other nodes. */
        CUT_OFF
    }

    static Stream<Arguments> all() {
        List<Arguments> all = new ArrayList<>();
        for (boolean shared : new boolean[] {false, true}) {
            for (Victim victim : Victim.values()) {
                for (Step step : Step.values()) {
                    for (Fate fate : Fate.values()) {
                        all.add(Arguments.of(victim, step, fate, shared));
                    }
                }
            }
        }
        return all.stream();
    }

    @ParameterizedTest(name = "{0} leader {2} at {1}, one set of nodes for all: {3}")
    @MethodSource("all")
    void G12_theMoveIsCompletedByWhoeverLeads(Victim victim, Step step, Fate fate, boolean shared) {
        long seed = ((victim.ordinal() * 10L + step.ordinal()) * 10 + fate.ordinal()) * 10 + (shared ? 1 : 0);
        List<Integer> source = shared ? List.of(1, 2, 3) : List.of(4, 5, 6);
        Integer[] target = shared ? new Integer[] {1, 2, 3} : new Integer[] {7, 8, 9};
        Topology topology =
                ShardSwarm.topology(2, shared ? 3 : 9, 40, 16 << 20, List.of(new Topology.Group(1, "g1", source)));
        KvCluster cluster = new KvCluster(new Simulation(seed), topology, false).startAll();
        Load load = new Load(cluster, new Load.Options(3, 6, 10, 0.3, 0.2));
        load.fill(VALUES, VALUE_BYTES).start();
        Trap trap = new Trap(cluster, victim, step, fate);
        cluster.reconfigure(KvCluster.join("g2", target), COMPLETE_MS);
        cluster.await("step " + step, () -> trap.victim != 0, COMPLETE_MS);
        if (fate == Fate.DEAD) {
            cluster.awaitComplete(COMPLETE_MS);
        }
        cluster.runFor(700);
        cluster.startAll();
        cluster.awaitComplete(COMPLETE_MS);
        load.stop();
        cluster.awaitQuiet(COMPLETE_MS);
        load.verify();
        assertThat(cluster.map().shardGroups()[SHARD]).isEqualTo(cluster.groupId("g2"));
        assertThat(load.done()).isGreaterThan(VALUES + 20);
    }

    /** Waits for a migration step and makes the chosen leader fail at that same virtual instant. */
    private static final class Trap {
        private final KvCluster cluster;
        private final Victim whose;
        private final Step step;
        private final Fate fate;
        private int pieces;
        private int victim;

        Trap(KvCluster cluster, Victim whose, Step step, Fate fate) {
            this.cluster = cluster;
            this.whose = whose;
            this.step = step;
            this.fate = fate;
            cluster.checks().onChange(this::look);
        }

        private void look() {
            if (victim != 0 || !isReached()) {
                return;
            }
            int leader = cluster.leader(groupId());
            if (leader == 0) {
                return;
            }
            victim = leader;
            cluster.simulation().schedule(0, this::spring);
        }

        private int groupId() {
            return switch (whose) {
                case SOURCE -> 1;
                case TARGET -> 2;
                case CONTROLLER -> ShardMap.CONTROLLER;
            };
        }

        private boolean isReached() {
            ShardState.Status source = cluster.checks().group(1).status(SHARD);
            ShardState.Status target = cluster.checks().group(2).status(SHARD);
            boolean known = cluster.map().number() == 2 && cluster.map().movingTo()[SHARD] == ShardMap.NO_GROUP;
            return switch (step) {
                case COPY_BEGUN -> source == ShardState.Status.COPYING;
                case ROWS_UNDER_WAY -> target == ShardState.Status.RECEIVING && ++pieces > 2;
                case FROZEN -> source == ShardState.Status.FROZEN;
                case INSTALLED -> target == ShardState.Status.SERVING && !known;
                case MOVED -> known && source == ShardState.Status.FROZEN;
            };
        }

        private void spring() {
            SimServer server = cluster.server(victim);
            switch (fate) {
                case DEAD -> server.crash();
                case RESTARTED -> {
                    server.crash();
                    server.start();
                }
                case PAUSED -> {
                    server.pause();
                    cluster.simulation().schedule(600_000, server::resume);
                }
                case CUT_OFF -> {
                    cluster.network().isolate(victim);
                    cluster.simulation().schedule(600_000, cluster.network()::healAll);
                }
            }
        }
    }
}
