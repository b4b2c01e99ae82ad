package kvctl.node.core;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntPredicate;
import kvctl.node.kv.KvMachine;
import kvctl.node.kv.ShardClocks;
import kvctl.raft.CompletionCallback;
import kvctl.raft.MultiRaft;

/** Proposes the entries by which keys end while nobody writes, in the groups that this node leads. One thread uses it: the node's loop. */
final class ExpiryScheduler {
    /** The rows that one round of a group deletes. A pause follows, at least as long as the round: clients keep the node (HAZARDS T3). */
    private static final int ROUND_ROWS = 64;

    private static final long LEAST_PAUSE_MS = 5;

    private static final long LONGEST_PAUSE_MS = 50;

    private final MultiRaft turn;
    private final ReplicaManager groups;
    private final IntPredicate hasRoom;
    private final Map<Integer, Round> rounds = new HashMap<>();
    private long nextMs = Long.MAX_VALUE;

    /** An entry was proposed that only the next turn sends. */
    private boolean hasProposed;

    /** The ticks of a group that are under way. */
    private final class Round implements CompletionCallback {
        int underWay;
        long beganMs;
        long nextMs = Long.MIN_VALUE;

        @Override
        public void done(long index, Object reply) {
            underWay--;
            nextMs = groups.nowMs() + Math.max(LEAST_PAUSE_MS, Math.min(LONGEST_PAUSE_MS, groups.nowMs() - beganMs));
        }

        @Override
        public void failed(Failure why) {
            done(0, null);
        }
    }

    /** @param hasRoom whether a group that is led here can commit a small entry (HAZARDS D12) */
    ExpiryScheduler(MultiRaft turn, ReplicaManager groups, IntPredicate hasRoom) {
        this.hasRoom = hasRoom;
        this.turn = turn;
        this.groups = groups;
    }

    /** Proposes the ticks that are due, at the end of each turn. */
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

    /** @return when the group is to be looked at again */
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
     * Has a key end before it is read, if its time has come and no entry says so yet.
     *
     * @return false if there is no need: the waiter hears nothing
     */
    boolean endFirst(int groupId, int shardId, byte[] key, CompletionCallback waiter) {
        boolean isNeeded = isOverdue(groupId, shardId, key);
        if (isNeeded) {
            propose(groupId, shardId, 1, waiter);
        }
        return isNeeded;
    }

    /** The same before a write that has no stamp of its own, and follows in the log. */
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
     * Gives a shard its first stamp. From then on its latest events move with it, which older releases could not read.
     *
     * @return false if there is no need: the waiter hears nothing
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
        return turn.isSettled(groupId) && hasRoom.test(groupId);
    }

    private ShardClocks clocks(int groupId) {
        return groups.machines().get(groupId).clocks();
    }

    private void propose(int groupId, int shardId, int mostRows, CompletionCallback waiter) {
        hasProposed = true;
        turn.propose(groupId, clocks(groupId).tick(shardId, mostRows), waiter);
    }
}
