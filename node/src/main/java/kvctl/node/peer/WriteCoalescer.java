package kvctl.node.peer;

/**
 * Decides when the messages that are buffered for one peer are written. Under load, deferrable messages share one write
 * per interval, so a follower that the quorum does not need wakes up and syncs far less often. After a pause, they are
 * written at once. Only the main loop uses this class.
 */
final class WriteCoalescer {
    /**
     * The first message after this interval is written with the earlier ones. It leaves together with the messages for
     * the other followers, so the peer rejoins the quorum if it has become the faster one.
     */
    static final long INTERVAL_MS = 3;

    /** The limit on the time between two writes, and therefore on the delay that a stalled follower causes. */
    static final long MAX_DELAY_MS = 2 * INTERVAL_MS;

    /** Deferred entries count as in flight, so they must not fill the link's replication window. */
    static final int MAX_DEFERRED_BYTES = 8 << 10;

    private long lastWriteMs = Long.MIN_VALUE / 2;
    private long dueMs = Long.MAX_VALUE;

    void onUrgentMessage() {
        dueMs = Long.MIN_VALUE;
    }

    /** Records a deferrable message, given the size of all buffered messages. */
    void onDeferrableMessage(int bufferedBytes, long nowMs) {
        if (nowMs - lastWriteMs >= INTERVAL_MS || bufferedBytes >= MAX_DEFERRED_BYTES) {
            onUrgentMessage();
        } else {
            dueMs = Math.min(dueMs, lastWriteMs + MAX_DELAY_MS);
        }
    }

    void onWrite(long nowMs) {
        lastWriteMs = nowMs;
        dueMs = Long.MAX_VALUE;
    }

    /** Returns the time at which the buffered messages must be written, or {@link Long#MAX_VALUE} if there are none. */
    long dueMs() {
        return dueMs;
    }
}
