package kvctl.node.sim;

import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import kvctl.node.kv.ShardState;
import kvctl.protocol.Change;
import kvctl.protocol.ShardMap;
import kvctl.sim.ChaosInjector;
import kvctl.sim.Fault;
import org.jspecify.annotations.Nullable;

/**
 * Cancels migrations in a random phase, moves one of their shards again, and changes the members of their groups
 * (HAZARDS G16). It is active in a third of the seeds, so that the migrations of the others finish.
 */
final class CancellationFaultGenerator {
    /** The mean interval between two inspections, which is short enough to meet a frozen shard. */
    private static final int POLL_INTERVAL_MS = 3;

    private static final int MEMBERSHIP_INTERVAL_MS = 800;
    private static final long RETRY_US = 150_000;
    private static final int GROUP_SIZE = 3;

    /** The states of a source in which to cancel. A source is never RECEIVING, so some migrations finish. */
    private static final List<ShardState.Status> PHASES = List.of(
            ShardState.Status.SERVING,
            ShardState.Status.COPYING,
            ShardState.Status.FROZEN,
            ShardState.Status.RECEIVING);

    private final SimKvCluster cluster;
    private final RandomGenerator random;
    private ShardState.Status phase = ShardState.Status.SERVING;
    private Change.@Nullable Move repetition;
    private long nextRequestUs;

    CancellationFaultGenerator(SimKvCluster cluster) {
        this.cluster = cluster;
        this.random = cluster.simulation().newRandom("cancellations");
    }

    void start(ChaosInjector chaos) {
        boolean isActive = random.nextInt(3) == 0;
        chaos.injectPeriodically(random, isActive ? POLL_INTERVAL_MS : 0, this::cancelOrRepeat);
        chaos.injectPeriodically(random, isActive ? MEMBERSHIP_INTERVAL_MS : 0, this::replaceMember);
    }

    /** Returns a migrating shard, or -1 if there is none. */
    private int pickMovingShard(ShardMap map) {
        int[] shards = IntStream.range(0, map.movingTo().length)
                .filter(shard -> map.taker(shard) != null)
                .toArray();
        return shards.length == 0 ? -1 : shards[random.nextInt(shards.length)];
    }

    private @Nullable Fault cancelOrRepeat() {
        ShardMap map = cluster.shardMap();
        int shard = pickMovingShard(map);
        if (shard < 0) {
            phase = PHASES.get(random.nextInt(PHASES.size()));
            Change.Move move = repetition;
            repetition = null;
            return move == null ? null : moveAgain(map, move);
        }
        long nowUs = cluster.simulation().nowUs();
        if (nowUs < nextRequestUs
                || cluster.invariantChecker()
                                .observedGroupState(map.shardGroups()[shard])
                                .status(shard)
                        != phase) {
            return null;
        }
        nextRequestUs = nowUs + RETRY_US;
        repetition = new Change.Move(shard, map.taker(shard).name());
        return ClusterFaultInjector.newAdminRequestFault(
                "migrate cancel",
                target -> ClusterFaultInjector.clusterOf(target).cancelMigrations(map.number()));
    }

    /** Repeats a move, with another target if its own was a group whose join has been cancelled. */
    private Fault moveAgain(ShardMap map, Change.Move move) {
        String group = map.group(move.group()) != null
                ? move.group()
                : map.dataGroups().get(random.nextInt(map.dataGroups().size())).name();
        return submit("move " + move.shardId() + " " + group, new Change.Move(move.shardId(), group));
    }

    private @Nullable Fault replaceMember() {
        ShardMap map = cluster.shardMap();
        int shard = pickMovingShard(map);
        if (shard < 0) {
            return null;
        }
        ShardMap.Group group = random.nextBoolean() ? map.owner(shard) : map.taker(shard);
        int nodeId = cluster.nodeIds().get(random.nextInt(cluster.nodeIds().size()));
        if (group.nodeIds().size() != GROUP_SIZE || group.nodeIds().contains(nodeId)) {
            return null;
        }
        List<Integer> nodeIds = new ArrayList<>(group.nodeIds());
        int replacedId = nodeIds.set(random.nextInt(nodeIds.size()), nodeId);
        return submit(
                "replica move " + group.name() + " n" + replacedId + " n" + nodeId,
                new Change.Place(List.of(new Change.Placed(group.name(), nodeIds))));
    }

    private static Fault submit(String text, Change change) {
        return ClusterFaultInjector.newAdminRequestFault(
                text, target -> ClusterFaultInjector.clusterOf(target).submitConfigChange(change));
    }
}
