package kvctl.node.placement;

import org.jspecify.annotations.Nullable;

/**
 * Treats each takeover of a group as an experiment (HAZARDS M18). If the successor is not much faster, the load was the
 * cause, and the wait before the next optional move grows. Each member observes this for itself.
 */
public final class TakeoverBackoff {
    /** The waits after the first and each further takeover that has not helped, in rounds of probes. */
    private static final int[] WAIT_ROUNDS = {100, 800, 6_400, 36_000};

    private final long roundMs;
    private @Nullable LeaderScore expected;
    private int trials;
    private long movedAtMs;

    /** The time of the last change of the leader for any reason. Earlier latencies do not include its load. */
    private long leaderSinceMs;

    public TakeoverBackoff(long roundMs) {
        this.roundMs = roundMs;
    }

    /** Records a change of the leader, with the score that the successor had before it. */
    public void onLeaderChanged(LeaderScore score, long nowMs) {
        leaderSinceMs = nowMs;
        if (score.isBetter()) {
            trials = expected == null ? 0 : Math.min(trials + 1, WAIT_ROUNDS.length - 1);
            expected = score;
            movedAtMs = nowMs;
        }
    }

    /** Returns whether the last takeover has not been seen to help. */
    public boolean isOnTrial() {
        return expected != null;
    }

    /** Ends the wait once the leader has been as fast as expected for a whole measurement. */
    public void update(LatencyComparison links, int leaderId, long nowMs) {
        if (expected != null
                && nowMs - leaderSinceMs >= LatencyWindow.SIZE * roundMs
                && (links.reports().isEmpty()
                        || expected.gainedIds().isEmpty()
                        || expected.gainedIds().stream()
                                .anyMatch(id -> id != leaderId
                                        && LatencyComparison.isMuchSlower(
                                                expected.leaderMs(), links.highMs(id, leaderId), 0)))) {
            expected = null;
        }
    }

    /** Returns whether a move must wait. A leader that is much slower still has a new fault, and is replaced at once. */
    public boolean mustWait(LeaderScore score, long nowMs) {
        return expected != null
                && waitedMs(nowMs) < WAIT_ROUNDS[trials] * roundMs
                && !LatencyComparison.isMuchSlower(score.leaderMs(), expected.leaderMs(), 1);
    }

    public long waitedMs(long nowMs) {
        return nowMs - movedAtMs;
    }
}
