package kvctl.node.placement;

import java.util.ArrayDeque;
import java.util.Arrays;
import kvctl.node.control.ControlMessage.LinkLatency;

/**
 * The latest latency samples of one link. A probe that has not been answered counts with its age, so a lossy link looks
 * like a slow one. The estimates are high percentiles, because loss and starvation hardly move a median.
 */
final class LatencyWindow {
    /** The number of probes that an estimate needs. */
    static final int SIZE = 80;

    /** A link is slow only if it was so among this many probes at each end of the window, which one stall is not. */
    private static final int END_SIZE = SIZE / 4;

    private static final int LOW_PERCENTILE = 92;
    private static final int HIGH_PERCENTILE = 97;
    private static final int UNANSWERED = -1;

    private static final class Sample {
        final long round;
        final long sentMs;
        long latencyMs = UNANSWERED;

        Sample(long round, long sentMs) {
            this.round = round;
            this.sentMs = sentMs;
        }

        int latencyMs(long nowMs) {
            return (int) Math.min(Integer.MAX_VALUE, latencyMs == UNANSWERED ? nowMs - sentMs : latencyMs);
        }
    }

    private final ArrayDeque<Sample> samples = new ArrayDeque<>();

    void recordProbe(long round, long nowMs) {
        if (samples.size() == SIZE) {
            samples.removeFirst();
        }
        samples.addLast(new Sample(round, nowMs));
    }

    /**
     * Records the reply to a probe, and returns its latency, or 0 if the probe is unknown or has been answered. A probe
     * that has already left the window counts as being as old as the window.
     */
    long recordReply(long round, int diskMs, long nowMs) {
        if (isFull() && round < samples.getFirst().round) {
            return nowMs - samples.getFirst().sentMs;
        }
        for (Sample sample : samples) {
            if (sample.round == round && sample.latencyMs == UNANSWERED) {
                sample.latencyMs = nowMs - sample.sentMs + diskMs;
                return sample.latencyMs;
            }
        }
        return 0;
    }

    /** Returns the latency of the latest probe so far, or 0 if there is none. */
    int latestMs(long nowMs) {
        return samples.isEmpty() ? 0 : samples.getLast().latencyMs(nowMs);
    }

    boolean isFull() {
        return samples.size() == SIZE;
    }

    void clear() {
        samples.clear();
    }

    /** Returns the estimates of a window that is full. */
    LinkLatency estimate(int nodeId, long nowMs) {
        int[] latencies =
                samples.stream().mapToInt(sample -> sample.latencyMs(nowMs)).toArray();
        int lowMs = Math.min(
                Arrays.stream(latencies, 0, END_SIZE).max().orElseThrow(),
                Arrays.stream(latencies, SIZE - END_SIZE, SIZE).max().orElseThrow());
        Arrays.sort(latencies);
        return new LinkLatency(
                nodeId,
                Math.min(lowMs, latencies[SIZE * LOW_PERCENTILE / 100]),
                latencies[SIZE * HIGH_PERCENTILE / 100]);
    }
}
