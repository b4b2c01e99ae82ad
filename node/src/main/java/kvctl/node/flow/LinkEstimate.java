package kvctl.node.flow;

import org.jspecify.annotations.Nullable;

/** The measured rate and round trip of the link to one peer, and the size of the pieces that suit it. */
final class LinkEstimate {
    static final int MIN_PIECE_BYTES = 2 << 10;
    static final int FIRST_PIECE_BYTES = 8 << 10;

    /** The rate that is assumed until one has been measured, which is 1 Mbit/s. */
    static final int ASSUMED_BYTES_PER_MS = 125;

    /** The rate of one of four pieces that share such a link. A wait that even this rate cannot explain is a delay. */
    private static final int MIN_BYTES_PER_MS = ASSUMED_BYTES_PER_MS / 4;

    /** A piece occupies the link for one round trip, but for at least and at most these times. */
    private static final int MIN_PIECE_MS = 25;

    private static final int MAX_PIECE_MS = 100;

    /** The number of slower samples in a row that lower the estimate. One may be due to a busy event loop. */
    private static final int MAX_SLOWER_SAMPLES = 3;

    /** The number of first samples in which the whole round trip of an oversized value counts as its transmission. */
    private static final int CAUTIOUS_SAMPLES = 3;

    private static final int MAX_FAST_MS = 2;
    private static final int MIN_SLOW_SYNC_MS = 5;
    private static final int MIN_SATURATED_SAMPLES = 5;

    /** The largest segment that TCP passes to a network interface or a traffic shaper. */
    private static final int MAX_SEGMENT_BYTES = 64 << 10;

    /** The number of samples without a long gap after which such a gap no longer limits the window. */
    private static final int MAX_SAMPLES_AFTER_GAP = 8;

    private record Sample(long bytes, long ms) {}

    private @Nullable Sample best;
    private @Nullable Sample lastLongGap;
    private long lastLongGapCount;
    private long sampleCount;
    private long lastOversizedCount = -MAX_SAMPLES_AFTER_GAP;
    private int slowerSamples;
    private long limitedSamples;
    private long roundTripMs;

    /**
     * Records that the link has needed {@code gapMs} for a message, in addition to its round trip. The pings may each have
     * waited for a sync. That wait does not depend on the size of the piece, so it
     * would keep the pieces small on any link.
     */
    void record(long bytes, long gapMs, long sampledRoundTripMs, long syncMs) {
        long syncWaitMs = syncMs < MIN_SLOW_SYNC_MS ? 0 : Math.min(syncMs, MIN_PIECE_MS);
        long transmissionMs = Math.max(0, gapMs - syncWaitMs);
        // The minimum rises slowly, so that it follows a longer route but not a passing queue.
        boolean hasGap = transmissionMs > MAX_FAST_MS;
        long riseMs = 1 + (hasGap ? roundTripMs / 8 : 0);
        roundTripMs = best == null ? sampledRoundTripMs : Math.min(sampledRoundTripMs, roundTripMs + riseMs);
        // A long first round trip may be a queue, in which case several large values would delay the heartbeats.
        boolean isOversized = bytes > Math.max(2 * FIRST_PIECE_BYTES, 3L * pieceBytes(1) / 2);
        long distanceMs = ++sampleCount <= CAUTIOUS_SAMPLES && isOversized ? 0 : roundTripMs;
        if (isOversized) {
            lastOversizedCount = sampleCount;
        }
        boolean hasLongGap = transmissionMs >= MIN_PIECE_MS / 2;
        if (hasLongGap) {
            lastLongGap = new Sample(bytes, transmissionMs);
            lastLongGapCount = sampleCount;
        }
        // TCP may send both pings in one segment with the piece. The transmission then appears as a longer round trip.
        Sample atMost = new Sample(bytes, transmissionMs + Math.max(0, sampledRoundTripMs - distanceMs - syncWaitMs));
        boolean mayBeTransmission = atMost.ms > MAX_FAST_MS && atMost.ms <= bytes / MIN_BYTES_PER_MS;
        boolean isLimited = hasGap || mayBeTransmission && !isFast();
        limitedSamples = isLimited ? limitedSamples + 1 + bytes / (64 << 10) : 0;
        boolean mayBeOneSegment = bytes <= MAX_SEGMENT_BYTES && !isFast();
        long slowerMs = Math.max(transmissionMs, mayBeOneSegment ? Math.min(atMost.ms, 3 * pieceMs() / 2) : 0);
        // A long gap counts by itself, because a message for several followers is only a fraction of a piece.
        if (hasLongGap || slowerMs >= pieceMs() / 2) {
            slowerSamples++;
        } else if (atMost.ms < pieceMs() / 2) {
            slowerSamples = 0;
        }
        if (best == null || pieceBytes(atMost, 1) >= pieceBytes(best, 1)) {
            best = atMost;
            slowerSamples = 0;
        } else if (slowerSamples >= MAX_SLOWER_SAMPLES || transmissionMs > 4 * pieceMs()) {
            best = new Sample(bytes, slowerMs);
            slowerSamples = 0;
        }
    }

    private long pieceMs() {
        return Math.max(MIN_PIECE_MS, Math.min(MAX_PIECE_MS, roundTripMs));
    }

    /** Returns the largest size for a piece that is sent to this many nodes at once. */
    int pieceBytes(int recipients) {
        return best == null ? FIRST_PIECE_BYTES : pieceBytes(best, recipients);
    }

    private int pieceBytes(Sample sample, int recipients) {
        // Pieces grow in steps, because a traffic shaper lets a short burst pass at full speed.
        long provenBytes = Math.max(FIRST_PIECE_BYTES, sample.bytes * (pieceMs() > MIN_PIECE_MS ? 4 : 2));
        long fittingBytes = sample.bytes * pieceMs() / Math.max(1, sample.ms * recipients);
        return (int) Math.max(MIN_PIECE_BYTES, Math.min(provenBytes, fittingBytes));
    }

    /**
     * Returns the bytes in flight below which another piece may follow. A recent long gap counts more than the best sample,
     * because the gap vanishes whenever TCP sends both pings in one segment.
     */
    long windowBytes() {
        if (lastLongGap != null && sampleCount - lastLongGapCount < MAX_SAMPLES_AFTER_GAP) {
            return Math.min(pieceBytes(1), pieceBytes(lastLongGap, 1));
        }
        return isWide() ? Long.MAX_VALUE : pieceBytes(1);
    }

    long transmissionMs(long bytes) {
        return best == null ? bytes / ASSUMED_BYTES_PER_MS : bytes * best.ms / best.bytes;
    }

    /** Returns whether the rate has limited several pieces in a row, or a very large one. Packet loss or a stall delays only some. */
    boolean isSaturated() {
        return limitedSamples >= MIN_SATURATED_SAMPLES;
    }

    /** Returns whether a recent message was much larger than a piece, because a value cannot be split. */
    boolean carriesOversizedValues() {
        return sampleCount - lastOversizedCount < MAX_SAMPLES_AFTER_GAP;
    }

    /** Returns whether a slice of background work would occupy the link for longer than a piece should. */
    boolean isNarrow() {
        return transmissionMs(BackgroundBudget.SLICE_BYTES) > MIN_PIECE_MS;
    }

    /** Returns whether pieces cross the link so quickly that they delay nothing. */
    boolean isFast() {
        return best != null && best.ms <= MAX_FAST_MS;
    }

    /** Returns whether the link is so fast and short that it does not determine the size of the pieces. */
    boolean isLocal() {
        return isWide() && roundTripMs < MIN_PIECE_MS / 2;
    }

    /** Returns whether even a piece of several segments has crossed the link at once, however long the link is. */
    private boolean isWide() {
        return isFast() && best.bytes > 2 * MAX_SEGMENT_BYTES;
    }

    int roundTripMs() {
        return (int) roundTripMs;
    }
}
