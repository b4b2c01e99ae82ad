package kvctl.client;

import kvctl.protocol.Frame;

/** Times one read or write of a connection at a time, to find out whether the connection is often slow. */
final class LatencySampler {
    private static final long PERIOD_MS = 2_000;
    private static final long MIN_SLOW_MS = 50;

    /** A period is slow if slow requests were being timed for this part of it. */
    private static final int SLOW_PERIOD_DIVISOR = 4;

    private long periodStartMs;
    private long sampledId;
    private long sentMs;
    private long sampleDeadlineMs = Long.MIN_VALUE;
    private long slowMs;
    private int slowSamples;

    LatencySampler(long nowMs) {
        periodStartMs = nowMs;
    }

    void onRequest(Frame.Ask request, long nowMs) {
        if (nowMs > sampleDeadlineMs && request.request().op() != null) {
            sampledId = request.correlationId();
            sentMs = nowMs;
            sampleDeadlineMs = nowMs + request.timeLeftMs();
        }
    }

    void onResponse(long correlationId, long nowMs) {
        if (correlationId == sampledId && sampleDeadlineMs != Long.MIN_VALUE) {
            sampleDeadlineMs = Long.MIN_VALUE;
            if (nowMs - sentMs >= MIN_SLOW_MS) {
                slowMs += nowMs - sentMs;
                slowSamples++;
            }
        }
    }

    /** Ends a period that is over. Returns the mean latency of its slow requests if it was slow, and otherwise 0. */
    long pollSlowLatencyMs(long nowMs) {
        if (nowMs - periodStartMs < PERIOD_MS) {
            return 0;
        }
        long latencyMs = slowMs * SLOW_PERIOD_DIVISOR >= PERIOD_MS ? slowMs / slowSamples : 0;
        periodStartMs = nowMs;
        slowMs = 0;
        slowSamples = 0;
        return latencyMs;
    }
}
