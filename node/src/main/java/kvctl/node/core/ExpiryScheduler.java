package kvctl.node.core;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntPredicate;
import kvctl.node.kv.KvMachine;
import kvctl.node.kv.ShardClocks;
import kvctl.raft.CompletionCallback;
import kvctl.raft.MultiRaft;

/**
 * Expires keys on time even when no client writes, by proposing tick entries in the groups that this node leads. A tick
 * entry advances a shard's clock and deletes expired rows. Only the node's event loop thread uses this class.
 */
final class ExpiryScheduler {
    /**
     * The maximum number of expired rows that one round of ticks deletes in a group. Each round is followed by a pause
     * as long as the round took, within the limits below, so that expiry does not starve clients (HAZARDS T3).
     */
    private static final int ROUND_ROWS = 64;

    private static final long LEAST_PAUSE_MS = 5;

    private static final long LONGEST_PAUSE_MS = 50;

    private final MultiRaft turn;
    private final ReplicaManager groups;
    private final IntPredicate hasRoom;
    private final Map<Integer, Round> rounds = new HashMap<>();
    private long nextMs = Long.MAX_VALUE;

    /** True if a tick was proposed that only the next event-loop iteration will send. */
    private boolean hasProposed;

    /** Tracks a group's in-flight tick proposals and the earliest time for its next round of ticks. */
    private final class Round implements CompletionCallback {
        int underWay;
        long beganMs;
        long nextMs = Long.MIN_VALUE;

        @Override
        public void onSuccess(long index, Object reply) {
            underWay--;
            nextMs = groups.nowMs() + Math.max(LEAST_PAUSE_MS, Math.min(LONGEST_PAUSE_MS, groups.nowMs() - beganMs));
        }

        @Override
        public void onFailure(Failure why) {
            onSuccess(0, null);
        }
    }

    /**
     * Creates an expiry scheduler for the node's groups.
     *
     * @param hasDiskSpace tests whether a group that this node leads has the disk space to commit a small entry
     *     (HAZARDS D12)
     */
    ExpiryScheduler(MultiRaft turn, ReplicaManager groups, IntPredicate hasRoom) {
        this.hasRoom = hasRoom;
        this.turn = turn;
        this.groups = groups;
    }

    /** Proposes the tick entries that are due. Called at the end of each event-loop iteration. */
    void tick(long nowMs) {
        nextMs = Long.MAX_VALUE;
        for (Map.Entry<Integer, KvMachine> each : groups.machines().entrySet()) {
            ShardClocks clocks = each.getValue().clocks();
            long dueMs = clocks.nextDueMs();
            if (dueMs != Long.MAX_VALUE && mayTick(each.getKey())) {
                nextMs = Math.min(nextMs, tick(each.getKey(), clocks, dueMs, nowMs));
            }
        }
        nextMs = hasProposed ? nowMs : nextMs;
        hasProposed = false;
    }

    /** Starts a round of ticks in the group if one is due, and returns the time at which to check the group again. */
    private long tick(int groupId, ShardClocks clocks, long dueMs, long nowMs) {
        Round round = round(groupId);
        if (round.underWay > 0) {
            return Long.MAX_VALUE;
        }
        long atMs = Math.max(dueMs, round.nextMs);
        if (atMs > nowMs) {
            return atMs;
        }
        List<Integer> due = clocks.due();
        round.underWay = due.size();
        round.beganMs = nowMs;
        due.forEach(shardId -> propose(groupId, shardId, Math.max(1, ROUND_ROWS / due.size()), round));
        return Long.MAX_VALUE;
    }

    private Round round(int groupId) {
        return rounds.computeIfAbsent(groupId, unknown -> new Round());
    }

    long nextDeadlineMs() {
        return nextMs;
    }

    /**
     * Proposes a tick that expires the key before it is read, if its TTL has elapsed and no log entry has expired it
     * yet.
     *
     * @return false if no tick was proposed, in which case the callback is never invoked
     */
    boolean endFirst(int groupId, int shardId, byte[] key, CompletionCallback waiter) {
        boolean isNeeded = isOverdue(groupId, shardId, key);
        if (isNeeded) {
            propose(groupId, shardId, 1, waiter);
        }
        return isNeeded;
    }

    /**
     * Proposes a tick that expires the key if its TTL has elapsed. Call it before proposing a write that has no
     * timestamp of its own, so that the tick precedes the write in the log.
     */
    void endFirst(int groupId, int shardId, byte[] key) {
        if (isOverdue(groupId, shardId, key)) {
            Round round = round(groupId);
            round.beganMs = round.underWay++ == 0 ? groups.nowMs() : round.beganMs;
            propose(groupId, shardId, 1, round);
        }
    }

    private boolean isOverdue(int groupId, int shardId, byte[] key) {
        return clocks(groupId).isOverdue(shardId, key) && mayTick(groupId);
    }

    /**
     * Proposes a shard's first timestamp if it has none yet. From then on, the shard's recent events migrate with it,
     * in a format that older releases cannot read.
     *
     * @return false if no tick was proposed, in which case the callback is never invoked
     */
    boolean begin(int groupId, int shardId, CompletionCallback waiter) {
        boolean isNeeded = !clocks(groupId).isTimed(shardId)
                && groups.machines().get(groupId).serves(shardId)
                && mayTick(groupId);
        if (isNeeded) {
            propose(groupId, shardId, 1, waiter);
        }
        return isNeeded;
    }

    private boolean mayTick(int groupId) {
        return turn.isLeaderReady(groupId) && hasRoom.test(groupId);
    }

    private ShardClocks clocks(int groupId) {
        return groups.machines().get(groupId).clocks();
    }

    private void propose(int groupId, int shardId, int mostRows, CompletionCallback waiter) {
        hasProposed = true;
        turn.propose(groupId, clocks(groupId).tick(shardId, mostRows), waiter);
    }
}
