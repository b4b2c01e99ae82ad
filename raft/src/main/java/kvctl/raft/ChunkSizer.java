package kvctl.raft;

/**
 * Adapts the chunk size of a stop-and-wait transfer to the link, as delay-based congestion control does. The fastest
 * exchange of a chunk and its acknowledgement estimates the round trip. Whatever a chunk takes beyond that is spent on
 * reading, transmitting and storing it, and delays other work. The size doubles while this extra time is short, and is
 * halved when it is long, so chunks stay small between nearby nodes and on links with little bandwidth.
 */
public final class ChunkSizer {
    /** Limits a chunk to the bandwidth-delay product of a transfer at 16 MiB per second. */
    private static final int MAX_BYTES_PER_ROUND_TRIP_MS = 16 << 10;

    /** The limit on a chunk's extra time, which may not exceed the round trip either. */
    private static final long MAX_EXTRA_MS = 100;

    /** After an exchange this slow, a larger chunk could hold up heartbeats for longer than an election timeout. */
    private static final long MAX_GROWTH_EXCHANGE_MS = 400;

    private final int minBytes;
    private final int maxBytes;
    private int chunkBytes;
    private long roundTripMs = Integer.MAX_VALUE;

    /** Creates a sizer that starts at {@code minBytes}. */
    public ChunkSizer(int minBytes, int maxBytes) {
        this.minBytes = minBytes;
        this.maxBytes = maxBytes;
        this.chunkBytes = minBytes;
    }

    /** Returns the size of the next chunk to read. */
    public int chunkBytes() {
        return chunkBytes;
    }

    /**
     * Records the time from sending a chunk to its acknowledgement. The caller must not report a chunk that was sent
     * more than once, because it cannot tell which copy was acknowledged (Karn's algorithm).
     */
    public void onAcknowledged(int sentBytes, long elapsedMs) {
        if (chunkBytes == minBytes) {
            roundTripMs += roundTripMs / 8 + 1; // The estimate expires, because a leader may move further away.
        }
        roundTripMs = Math.min(roundTripMs, Math.max(0, elapsedMs));
        long extraMs = elapsedMs - roundTripMs;
        long maxExtraMs = Math.min(roundTripMs, MAX_EXTRA_MS);
        if (extraMs > maxExtraMs) {
            resize(Math.min(chunkBytes, sentBytes) / 2);
        } else if (extraMs <= maxExtraMs / 2 && elapsedMs < MAX_GROWTH_EXCHANGE_MS) {
            resize(Math.max(chunkBytes, 2L * Math.min(chunkBytes, sentBytes)));
        }
    }

    /** Records that a chunk had to be sent again, which a large one may have caused by arriving late. */
    public void onRetransmitted() {
        resize(chunkBytes / 2);
    }

    private void resize(long bytes) {
        long limitBytes = Math.min(maxBytes, roundTripMs * MAX_BYTES_PER_ROUND_TRIP_MS);
        chunkBytes = (int) Math.max(minBytes, Math.min(limitBytes, bytes));
    }
}
