package kvctl.node.core;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntPredicate;
import kvctl.node.flow.BackgroundBudget;
import kvctl.node.kv.KvStateMachine;
import kvctl.node.kv.ShardClocks;
import kvctl.raft.CompletionCallback;
import kvctl.raft.MultiRaft;
import org.jspecify.annotations.Nullable;

/**
 * Expires keys on time even when no client writes, by proposing tick entries in the groups that this node leads. A tick
 * entry advances a shard's clock and deletes expired rows. Only the node's event loop thread uses this class.
 */
final class ExpiryScheduler {
    /**
     * The usual number of expired rows that one round of expiry entries deletes in a group. If more remain, each further
     * round is a slice of the {@link BackgroundBudget}, so that expiry does not starve clients (HAZARDS T3).
     */
    private static final int MIN_ROWS_PER_ROUND = 64;

    /** A group has one round in flight, so a round grows with the time that distance or load adds to a commit. */
    private static final int ROWS_PER_COMMIT_MS = 4;

    private static final int MAX_ROWS_PER_ROUND = 512;

    /** The pause after a round that has failed or left no expired rows. Keys that expire meanwhile share one round. */
    private static final long PAUSE_MS = 5;

    private final MultiRaft raft;
    private final ReplicaManager replicaManager;
    private final BackgroundBudget budget;
    private final IntPredicate hasDiskSpace;
    private final Map<Integer, ExpiryRound> rounds = new HashMap<>();
    private long nextCheckMs = Long.MAX_VALUE;

    /**
     * True if a key expiry entry was proposed that will not be sent to followers until the next event-loop iteration.
     */
    private boolean hasProposed;

    /** Tracks a group's in-flight proposals of key expiry entries. */
    private final class ExpiryRound implements CompletionCallback {
        int inFlight;
        boolean hasFailed;
        long startMs;
        long commitMs;
        long endMs = Long.MIN_VALUE;

        @Override
        public void onSuccess(long index, @Nullable Object reply) {
            inFlight--;
            endMs = replicaManager.nowMs();
            commitMs = hasFailed ? 0 : endMs - startMs;
        }

        @Override
        public void onFailure(Failure reason) {
            hasFailed = true;
            onSuccess(0, null);
        }
    }

    /**
     * Creates an expiry scheduler for the node's groups.
     *
     * @param hasDiskSpace tests whether a group that this node leads has the disk space to commit a small entry
     *     (HAZARDS D12)
     */
    ExpiryScheduler(MultiRaft raft, ReplicaManager replicaManager, BackgroundBudget budget, IntPredicate hasDiskSpace) {
        this.budget = budget;
        this.hasDiskSpace = hasDiskSpace;
        this.raft = raft;
        this.replicaManager = replicaManager;
    }

    /**
     * Proposes the log entries that are due to advance shard clocks and expire keys. Called at the end of each
     * event-loop iteration.
     */
    void proposeDueClockTicks(long nowMs) {
        nextCheckMs = Long.MAX_VALUE;
        for (Map.Entry<Integer, KvStateMachine> each :
                replicaManager.stateMachinesByGroup().entrySet()) {
            ShardClocks clocks = each.getValue().shardClocks();
            long dueMs = clocks.nextTickMs();
            if (dueMs != Long.MAX_VALUE && canProposeClockTick(each.getKey())) {
                nextCheckMs = Math.min(nextCheckMs, startExpiryRoundIfDue(each.getKey(), clocks, dueMs, nowMs));
            }
        }
        nextCheckMs = hasProposed ? nowMs : nextCheckMs;
        hasProposed = false;
    }

    /**
     * Proposes a round of key expiry entries in the group if one is due, and returns the time at which to check the
     * group again.
     */
    private long startExpiryRoundIfDue(int groupId, ShardClocks clocks, long dueMs, long nowMs) {
        ExpiryRound round = expiryRoundOf(groupId);
        if (round.inFlight > 0) {
            return Long.MAX_VALUE;
        }
        boolean hasBacklog = !round.hasFailed && clocks.hasExpiredRows();
        long atMs = dueMs > nowMs || hasBacklog ? dueMs : round.endMs + PAUSE_MS;
        if (atMs > nowMs) {
            return atMs;
        } else if (hasBacklog && !budget.tryStartSlice(round)) {
            return Long.MAX_VALUE;
        }
        List<Integer> dueShards = clocks.shardsDueForClockTick();
        round.inFlight = dueShards.size();
        round.hasFailed = false;
        round.startMs = nowMs;
        int rows = chooseRows(round);
        dueShards.forEach(shardId -> proposeClockTick(groupId, shardId, Math.max(1, rows / dueShards.size()), round));
        return Long.MAX_VALUE;
    }

    /** On a slow disk, the rows themselves would make the rounds long. */
    private int chooseRows(ExpiryRound round) {
        long rows = replicaManager.isDiskSlow() ? 0 : round.commitMs * ROWS_PER_COMMIT_MS;
        return (int) Math.max(MIN_ROWS_PER_ROUND, Math.min(MAX_ROWS_PER_ROUND, rows));
    }

    private ExpiryRound expiryRoundOf(int groupId) {
        if (!rounds.containsKey(groupId)) { // Forget the groups that have left this node.
            rounds.keySet().retainAll(replicaManager.stateMachinesByGroup().keySet());
        }
        return rounds.computeIfAbsent(groupId, id -> new ExpiryRound());
    }

    long nextExpiryCheckMs() {
        return nextCheckMs;
    }

    /**
     * Proposes a tick (a log entry that advances the shard's clock) to expire keys before they are read, if a TTL has
     * elapsed and no log entry has expired its key yet.
     *
     * @return false if no tick was proposed, in which case the callback is never invoked
     */
    boolean expireKeysBeforeRead(int groupId, int shardId, List<byte[]> keys, CompletionCallback callback) {
        boolean isNeeded = shouldProposeKeyExpiry(groupId, shardId, keys);
        if (isNeeded) {
            proposeClockTick(groupId, shardId, 1, callback);
        }
        return isNeeded;
    }

    /**
     * Proposes a tick (a log entry that advances the shard's clock) to expire the key if its TTL has elapsed. Call it
     * before proposing a write that has no timestamp of its own, so that the tick precedes the write in the log.
     */
    void expireKeyBeforeWrite(int groupId, int shardId, byte[] key) {
        if (shouldProposeKeyExpiry(groupId, shardId, List.of(key))) {
            proposeClockTickInRound(groupId, shardId);
        }
    }

    private boolean shouldProposeKeyExpiry(int groupId, int shardId, List<byte[]> keys) {
        return shardClocksOf(groupId).isAnyExpiryOverdue(shardId, keys) && canProposeClockTick(groupId);
    }

    /**
     * Starts the clocks of those shards that have none yet, by proposing log entries with their first timestamps. From
     * then on, a shard's recent watch events migrate with it, in a format that older releases cannot read.
     *
     * @param callback receives the outcome of the last entry
     * @return false if no entry was proposed, in which case the callback is never invoked
     */
    boolean startShardClocks(int groupId, List<Integer> shardIds, CompletionCallback callback) {
        KvStateMachine machine = replicaManager.stateMachinesByGroup().get(groupId);
        List<Integer> stopped = shardIds.stream()
                .filter(id -> machine.servesShard(id) && !machine.shardClocks().hasUsedTimestampsOrTtls(id))
                .toList();
        if (stopped.isEmpty() || !canProposeClockTick(groupId)) {
            return false;
        }
        stopped.subList(0, stopped.size() - 1).forEach(shardId -> proposeClockTickInRound(groupId, shardId));
        proposeClockTick(groupId, stopped.getLast(), 1, callback);
        return true;
    }

    private void proposeClockTickInRound(int groupId, int shardId) {
        ExpiryRound round = expiryRoundOf(groupId);
        round.startMs = round.inFlight == 0 ? replicaManager.nowMs() : round.startMs;
        round.inFlight++;
        proposeClockTick(groupId, shardId, 1, round);
    }

    private boolean canProposeClockTick(int groupId) {
        return raft.isLeaderWithNoopApplied(groupId) && hasDiskSpace.test(groupId);
    }

    private ShardClocks shardClocksOf(int groupId) {
        return replicaManager.stateMachinesByGroup().get(groupId).shardClocks();
    }

    private void proposeClockTick(int groupId, int shardId, int maxRows, CompletionCallback callback) {
        hasProposed = true;
        raft.propose(groupId, shardClocksOf(groupId).encodeClockTick(shardId, maxRows), callback);
    }
}
