package kvctl.sim;

/**
 * The network interface of a simulated node. All of the node's outgoing messages, to peers and to clients, wait in one
 * queue and leave at a limited rate. The queue drops nothing, because TCP would deliver those bytes later anyway.
 */
public final class SimUplink {
    /** The size of the Ethernet, IP and TCP headers. */
    private static final int HEADER_BYTES = 66;

    private long bytesPerS;
    private long idleAtUs;
    private long sentBytes;

    /** Sets the rate, or removes the limit with 0, and empties the queue. */
    public void setRate(long newBytesPerS) {
        bytesPerS = newBytesPerS;
        idleAtUs = 0;
    }

    /** Queues a message, and returns the time until its last byte has left. */
    public long enqueue(long bytes, long nowUs) {
        sentBytes += bytes;
        if (bytesPerS == 0) {
            return 0;
        }
        idleAtUs = Math.max(idleAtUs, nowUs) + (bytes + HEADER_BYTES) * 1_000_000 / bytesPerS;
        return idleAtUs - nowUs;
    }

    public long sentBytes() {
        return sentBytes;
    }
}
