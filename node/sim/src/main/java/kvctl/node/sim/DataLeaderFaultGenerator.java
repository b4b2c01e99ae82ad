package kvctl.node.sim;

import java.util.List;
import java.util.random.RandomGenerator;
import kvctl.node.kv.ShardState;
import kvctl.protocol.ShardMap;
import kvctl.sim.ChaosInjector;
import kvctl.sim.Fault;
import org.jspecify.annotations.Nullable;

/**
 * Generates faults around the leader of a data group that independent random faults rarely combine into. A seed has at
 * most one type of them, and half of the seeds have none.
 */
final class DataLeaderFaultGenerator {
    private static final int LAG_INTERVAL_MS = 30;
    private static final int MEAN_LAG_MS = 2_000;
    private static final int ROLLBACK_INTERVAL_MS = 400;
    private static final int MEAN_FOLLOWER_CUT_MS = 100;
    private static final int MAX_ROLLBACK_COMMITS = 16;

    /** The leader stays down long enough for the other replicas to hold an election. */
    private static final long LEADER_DOWNTIME_US = 4_000L * ClusterRunParameters.ELECTION_TIMEOUT_MS;

    private final SimKvCluster cluster;
    private final RandomGenerator random;

    DataLeaderFaultGenerator(SimKvCluster cluster) {
        this.cluster = cluster;
        this.random = cluster.simulation().newRandom("leader faults");
    }

    void start(ChaosInjector chaos, SimWorkload load) {
        int type = random.nextInt(6);
        boolean hasLaggingLeaders = type >= 4;
        chaos.injectPeriodically(random, hasLaggingLeaders ? LAG_INTERVAL_MS : 0, this::newLaggingLeaderFault);
        chaos.injectPeriodically(random, type == 1 ? ROLLBACK_INTERVAL_MS : 0, this::newQuorumRollbackFault);
        if (hasLaggingLeaders) {
            load.startReadsAtFormerOwners();
        }
    }

    /**
     * Creates a fault in which the leader of a group that is handing over a shard falls behind the rest of the cluster.
     * It misses the end of the migration, and so keeps the frozen shard while the new owner serves it (HAZARDS G5).
     */
    private @Nullable Fault newLaggingLeaderFault() {
        ShardMap map = cluster.shardMap();
        int shardId = random.nextInt(map.shardGroups().length);
        int groupId = map.shardGroups()[shardId];
        int leader = cluster.leaderId(groupId);
        if (leader == 0 || map.movingTo()[shardId] == 0 || !hasStartedToMigrate(groupId, shardId)) {
            return null;
        }
        String text = "n%d loses shard maps and the messages of all groups but %s"
                .formatted(leader, map.group(groupId).name());
        return Fault.createSingleStepFault(Fault.Kind.DROP, text, Fault.randomDurationGenerator(MEAN_LAG_MS), on -> {
            SimKvCluster target = ClusterFaultInjector.clusterOf(on);
            if (target.laggingNode() != null) {
                return null;
            }
            target.setLaggingNode(new SimKvCluster.LaggingNode(leader, groupId));
            return () -> target.setLaggingNode(null);
        });
    }

    private boolean hasStartedToMigrate(int groupId, int shardId) {
        ShardState.Status status =
                cluster.invariantChecker().observedGroupState(groupId).status(shardId);
        return status == ShardState.Status.COPYING || status == ShardState.Status.FROZEN;
    }

    /**
     * Creates a fault that leaves committed entries only on a leader that is down. One follower misses the entries, and
     * the other loses them in a disk rollback, so these two must not elect a leader (HAZARDS D4).
     */
    private @Nullable Fault newQuorumRollbackFault() {
        List<ShardMap.Group> groups = cluster.shardMap().dataGroups();
        ShardMap.Group group = groups.get(random.nextInt(groups.size()));
        int leader = cluster.leaderId(group.groupId());
        List<Integer> followers =
                group.nodeIds().stream().filter(id -> id != leader).toList();
        if (followers.size() != 2 || leader == 0) {
            return null;
        }
        int index = random.nextInt(2);
        int behind = followers.get(index);
        int rolledBack = followers.get(1 - index);
        int commits = 1 + random.nextInt(MAX_ROLLBACK_COMMITS);
        String text = "connection from n%d to n%d is dead; then kill n%d and roll the disk of n%d back by %d commits"
                .formatted(leader, behind, leader, rolledBack, commits);
        return Fault.createSingleStepFault(
                Fault.Kind.ROLLBACK, text, Fault.randomDurationGenerator(MEAN_FOLLOWER_CUT_MS), on -> {
                    ClusterFaultInjector injector = (ClusterFaultInjector) on;
                    if (!injector.canRollBackDisk(rolledBack) || !on.network().killConnection(leader, behind)) {
                        return null;
                    }
                    return () -> {
                        on.network().replaceDeadConnection(leader, behind);
                        if (injector.canRollBackDisk(rolledBack)) {
                            killLeaderAndRollBack(ClusterFaultInjector.clusterOf(on), leader, rolledBack, commits);
                        }
                    };
                });
    }

    private static void killLeaderAndRollBack(SimKvCluster target, int leader, int follower, int commits) {
        target.crashNode(leader);
        target.simulation().schedule(LEADER_DOWNTIME_US, () -> target.startNode(leader));
        target.server(follower).crashAndRollBackDisk(commits);
        target.startNode(follower);
    }
}
