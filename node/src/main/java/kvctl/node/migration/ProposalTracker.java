package kvctl.node.migration;

import java.util.Map;
import java.util.TreeMap;
import kvctl.raft.CompletionCallback;
import kvctl.raft.MultiRaft;

/**
 * Tracks the migration steps that this node has recently proposed, so that each is proposed once and is retried only if
 * it was not applied in time. It also tracks when its owner must next wake up. It holds no entries when idle.
 */
final class ProposalTracker {
    /** The time after which a proposed step may be proposed again, in milliseconds. */
    static final long AGAIN_MS = 100;

    private final MultiRaft turn;
    private final MigrationLimits pace;
    private final Map<Step, Long> proposed = new TreeMap<>();
    private long nextMs = Long.MAX_VALUE;
    private long nowMs;

    /** Identifies a migration step by its group, shard and configuration number. */
    record Step(int groupId, int shardId, long number) implements Comparable<Step> {
        @Override
        public int compareTo(Step other) {
            int byGroup = Integer.compare(groupId, other.groupId);
            int byShard = Integer.compare(shardId, other.shardId);
            return byGroup != 0 ? byGroup : byShard != 0 ? byShard : Long.compare(number, other.number);
        }
    }

    ProposalTracker(MultiRaft turn, MigrationLimits pace) {
        this.turn = turn;
        this.pace = pace;
    }

    MigrationLimits pace() {
        return pace;
    }

    long nowMs() {
        return nowMs;
    }

    /** Sets the current time. */
    void at(long now) {
        nowMs = now;
    }

    /**
     * Starts a pass over all pending work: discards the proposals whose retry delay has elapsed and recomputes the next
     * wake-up time.
     */
    void begin() {
        nextMs = Long.MAX_VALUE;
        proposed.values().removeIf(untilMs -> untilMs <= nowMs);
        proposed.values().forEach(this::wakeBy);
    }

    long nextMs() {
        return nextMs;
    }

    void wakeBy(long atMs) {
        nextMs = Math.min(nextMs, atMs);
    }

    /**
     * Records an attempt at the step and returns true, unless the step was already attempted within the retry delay.
     */
    boolean isDue(Step step) {
        Long untilMs = proposed.get(step);
        if (untilMs != null && untilMs > nowMs) {
            return false;
        }
        proposed.put(step, nowMs + AGAIN_MS);
        wakeBy(nowMs + AGAIN_MS);
        return true;
    }

    /**
     * Proposes the command for a migration step to the step's group.
     *
     * @param onApplied runs once the entry has been applied
     */
    void propose(Step step, byte[] command, Runnable then) {
        turn.propose(step.groupId(), command, new CompletionCallback() {
            @Override
            public void onSuccess(long index, Object reply) {
                proposed.remove(step);
                wakeBy(nowMs);
                then.run();
            }

            @Override
            public void onFailure(Failure why) {
                // Nothing to do: after the retry delay, the group's leader at that time proposes the step again.
            }
        });
    }
}
