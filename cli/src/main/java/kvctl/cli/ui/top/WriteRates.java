package kvctl.cli.ui.top;

import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import kvctl.cli.core.monitor.ClusterSnapshot;
import kvctl.protocol.NodeSight;
import kvctl.protocol.ShardMap;

/**
 * Computes each group's write rate from its leader's counters over a sliding window of two seconds. It also tracks
 * recent commit indexes, to tell lagging followers from entries in flight.
 */
public final class WriteRates {
    private static final long OVER_MS = 2_000;

    /** The time within which a healthy follower is expected to receive the leader's entries. */
    private static final long ON_ITS_WAY_MS = 300;

    private final Map<Integer, ArrayDeque<Count>> counts = new HashMap<>();

    private record Count(int leader, long atMs, long writes, long committed) {}

    void note(ClusterSnapshot now) {
        for (ShardMap.Group group : now.map().groups()) {
            ArrayDeque<Count> known = counts.computeIfAbsent(group.groupId(), id -> new ArrayDeque<>());
            int leader = now.leader(group.groupId());
            if (known.isEmpty() || known.getLast().leader() != leader) {
                known.clear();
            }
            if (leader != 0) {
                NodeSight.Replica replica = now.node(leader).replica(group.groupId());
                long atMs = now.node(leader).sight().nowMs();
                known.add(new Count(leader, atMs, replica.writes(), replica.commitIndex()));
                known.removeIf(each -> each.atMs() > atMs || each.atMs() < atMs - OVER_MS);
            }
        }
    }

    /** Returns a group's writes per second, or 0 if the group has no leader. */
    long writes(int groupId) {
        ArrayDeque<Count> known = counts.getOrDefault(groupId, new ArrayDeque<>());
        long ms =
                known.isEmpty() ? 0 : known.getLast().atMs() - known.getFirst().atMs();
        return ms == 0 ? 0 : (known.getLast().writes() - known.getFirst().writes()) * 1_000 / ms;
    }

    /**
     * Returns the highest log index that every follower should have by now, because it was committed at least
     * {@link #ON_ITS_WAY_MS} ms ago.
     */
    long settled(int groupId) {
        ArrayDeque<Count> known = counts.getOrDefault(groupId, new ArrayDeque<>());
        long settled = 0;
        for (Count each : known) {
            settled = each.atMs() <= known.getLast().atMs() - ON_ITS_WAY_MS ? each.committed() : settled;
        }
        return settled;
    }
}
