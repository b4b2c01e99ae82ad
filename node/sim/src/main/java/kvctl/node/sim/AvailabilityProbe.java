package kvctl.node.sim;

import java.nio.charset.StandardCharsets;
import java.util.Set;
import java.util.TreeSet;
import kvctl.node.sim.LastingFault.Kind;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;

/**
 * Writes to one shard of each group, again and again. Once a write to a group has succeeded, each further one must
 * succeed within the minimum election timeout and the time for its disk waits, which a leadership transfer does not need and any other outage does.
 */
final class AvailabilityProbe {
    private static final int PAUSE_MS = 80;

    /** The number of disk operations for which a write may have to wait if it meets a leadership transfer. */
    private static final int DISK_WAITS_PER_TRANSFER = 14;

    /**
     * The time for which a fault that has begun or ended may still delay writes: a leader keeps entries for a lost
     * follower until its maximum election timeout has passed. No automatic action starts that early.
     */
    private static final int GRACE_MS = 5 * ClusterRunParameters.ELECTION_TIMEOUT_MS / 2;

    private static final int MAX_KEY_TRIALS = 200;

    private final SimKvCluster cluster;
    private final SimKvCluster.Client client;
    private final LastingFaultInjector faults;
    private final int flushStepMs;
    private int syncMs;

    private boolean isStopped;

    /** Starts to write, and allows for disks that need the given time for each step of a flush. */
    AvailabilityProbe(SimKvCluster cluster, LastingFaultInjector faults, int flushStepMs) {
        this.cluster = cluster;
        this.faults = faults;
        this.flushStepMs = flushStepMs;
        this.client = cluster.newClient();
        ShardMap map = cluster.shardMap();
        Set<Integer> groupIds = new TreeSet<>();
        for (int i = 0; i < MAX_KEY_TRIALS; i++) {
            byte[] key = ("probe" + i).getBytes(StandardCharsets.UTF_8);
            ShardMap.Group group = map.owner(Shards.forKey(key, map.shardGroups().length));
            if (groupIds.add(group.groupId())) {
                write(group, key, false);
            }
        }
    }

    private void write(ShardMap.Group group, byte[] key, boolean wasAvailable) {
        if (isStopped) {
            return;
        }
        long startUs = cluster.simulation().nowUs();
        client.kv().putAsync(key, key).whenComplete((result, failure) -> {
            long tookUs = cluster.simulation().nowUs() - startUs;
            // The check runs as an event of its own, because the future would swallow its exception.
            cluster.simulation().schedule(PAUSE_MS * 1000L, () -> {
                RuleViolationException.throwUnless(
                        !wasAvailable || !isUndisturbedSince(startUs) || failure == null && tookUs <= limitUs(),
                        ClusterRule.HARMLESS_PLACEMENT,
                        "a write to %s, which was available, %s after %d ms; faults %s; %s",
                        group.name(),
                        failure == null ? "succeeded only" : "failed",
                        tookUs / 1000,
                        faults.all(),
                        cluster);
                // A full follower stores a few more writes, which does not make its group available.
                boolean canCommit = new PlacementOracle(cluster, faults).canCommit(group);
                write(group, key, failure == null && canCommit && isUndisturbedSince(startUs));
            });
        });
    }

    /** Returns whether only an action can have delayed a write. A majority may depend on a lossy or slow link. */
    private boolean isUndisturbedSince(long startUs) {
        return startUs >= faults.lastChangeUs() + 1000L * GRACE_MS
                && !faults.hasAny(Kind.LOSSY_LINK, Kind.DELAYED_LINK);
    }

    private long limitUs() {
        syncMs = faults.hasAny(Kind.SLOW_DISK, Kind.ALL_DISKS_SLOW) ? LastingFaultInjector.SLOW_SYNC_MS : syncMs;
        return 1000L * (ClusterRunParameters.ELECTION_TIMEOUT_MS + DISK_WAITS_PER_TRANSFER * (flushStepMs + syncMs));
    }

    void stop() {
        isStopped = true;
    }
}
