package kvctl.node.migration;

import java.util.Map;
import java.util.TreeMap;
import kvctl.node.flow.BackgroundBudget;
import kvctl.raft.CompletionCallback;
import kvctl.raft.MultiRaft;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the migration steps that this node has recently proposed, so that each is proposed once and is retried only if
 * it was not applied in time. It also tracks when its owner must next wake up. It holds no entries when idle.
 */
final class MigrationProposalTracker {
    /** The time after which a proposed step may be proposed again, in milliseconds. */
    static final long RETRY_DELAY_MS = 100;

    /** The interval at which a step checks whether its rows have been prefetched. */
    static final long PREFETCH_POLL_MS = 2;

    private final MultiRaft raft;

    private final MigrationLimits limits;
    private final Map<StepId, Long> retryAtMs = new TreeMap<>();

    /** The time before which a group proposes no deletion. It is {@link Long#MAX_VALUE} while one is in flight. */
    private final Map<Integer, Long> nextDeletionMs = new TreeMap<>();

    private long nextWakeUpMs = Long.MAX_VALUE;
    private long nowMs;

    /** Identifies a migration step by its group, shard and configuration number. */
    record StepId(int groupId, int shardId, long configNumber) implements Comparable<StepId> {
        @Override
        public int compareTo(StepId other) {
            int byGroup = Integer.compare(groupId, other.groupId);
            int byShard = Integer.compare(shardId, other.shardId);
            return byGroup != 0 ? byGroup : byShard != 0 ? byShard : Long.compare(configNumber, other.configNumber);
        }
    }

    MigrationProposalTracker(MultiRaft raft, MigrationLimits limits) {
        this.raft = raft;
        this.limits = limits;
    }

    MigrationLimits migrationLimits() {
        return limits;
    }

    long nowMs() {
        return nowMs;
    }

    /** Sets the current time, from which retry delays are measured. */
    void setCurrentTime(long now) {
        nowMs = now;
    }

    /**
     * Starts a pass over the pending migration steps: forgets the proposals whose retry delay has elapsed and
     * recomputes the next wake-up time.
     */
    void expireRetryDelays() {
        nextWakeUpMs = Long.MAX_VALUE;
        retryAtMs.values().removeIf(untilMs -> untilMs <= nowMs);
        retryAtMs.values().forEach(this::scheduleWakeUp);
        nextDeletionMs.values().removeIf(untilMs -> untilMs <= nowMs);
        nextDeletionMs.values().forEach(this::scheduleWakeUp);
    }

    long nextWakeUpMs() {
        return nextWakeUpMs;
    }

    void scheduleWakeUp(long atMs) {
        nextWakeUpMs = Math.min(nextWakeUpMs, atMs);
    }

    /**
     * Records an attempt to perform a migration step and returns true, unless the step was already attempted within the
     * retry delay.
     */
    boolean tryStartStep(StepId step) {
        Long untilMs = retryAtMs.get(step);
        if (untilMs != null && untilMs > nowMs) {
            return false;
        }
        retryAtMs.put(step, nowMs + RETRY_DELAY_MS);
        scheduleWakeUp(nowMs + RETRY_DELAY_MS);
        return true;
    }

    /**
     * Proposes the command for a migration step to the step's group.
     *
     * @param onApplied runs once the entry has been applied
     */
    void propose(StepId step, byte[] command, Runnable onApplied) {
        raft.propose(step.groupId(), command, new CompletionCallback() {
            @Override
            public void onSuccess(long index, @Nullable Object reply) {
                retryAtMs.remove(step);
                scheduleWakeUp(nowMs);
                onApplied.run();
            }

            @Override
            public void onFailure(Failure failure) {
                // A failed proposal needs no handling: after the retry delay, the group's leader at that time proposes
                // the migration step again.
            }
        });
    }

    /**
     * Proposes an entry that deletes rows, as a slice of background work. Unlike the other steps, it is not repeated while it
     * is in flight, because each duplicate would delete more rows.
     */
    void proposeDeletion(int groupId, byte[] command, BackgroundBudget budget) {
        if (nextDeletionMs.containsKey(groupId) || !budget.tryStartSlice(new Deletion(groupId))) {
            return;
        }
        nextDeletionMs.put(groupId, Long.MAX_VALUE);
        raft.propose(groupId, command, new CompletionCallback() {
            @Override
            public void onSuccess(long index, @Nullable Object reply) {
                allowDeletionAt(groupId, nowMs);
            }

            @Override
            public void onFailure(Failure failure) {
                allowDeletionAt(groupId, nowMs + RETRY_DELAY_MS);
            }
        });
    }

    private void allowDeletionAt(int groupId, long atMs) {
        nextDeletionMs.put(groupId, atMs);
        scheduleWakeUp(atMs);
    }

    private record Deletion(int groupId) {}
}
