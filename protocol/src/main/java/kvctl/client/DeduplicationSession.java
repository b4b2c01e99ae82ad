package kvctl.client;

import java.util.Deque;
import java.util.LinkedList;
import java.util.random.RandomGenerator;
import kvctl.protocol.Limits;
import kvctl.protocol.Request;

/**
 * A client session for deduplicating writes to one shard. It assigns sequence numbers and tracks which writes have
 * completed (HAZARDS E3). At most {@link Limits#MAX_SESSION_IN_FLIGHT} numbers are in use, counted from the lowest incomplete
 * one, and further writes wait.
 */
final class DeduplicationSession {
    private static final long DAY_MS = 86_400_000;

    final long sessionMs;
    final long sessionRandom;

    /** The writes that are waiting for a free sequence number in the session's window. */
    final Deque<Call> waitingWrites = new LinkedList<>();

    private final boolean[] completed = new boolean[Limits.MAX_SESSION_IN_FLIGHT];

    /** The largest number of sequence numbers that one write of this session takes. */
    private final int maxIdsPerWrite;

    private long completedBelow = 1;
    private long nextSeq = 1;
    private boolean retired;

    DeduplicationSession(long sessionMs, long sessionRandom, int maxIdsPerWrite) {
        this.maxIdsPerWrite = maxIdsPerWrite;
        this.sessionMs = sessionMs;
        this.sessionRandom = sessionRandom;
    }

    boolean hasWindowCapacity() {
        return nextSeq - completedBelow + maxIdsPerWrite <= Limits.MAX_SESSION_IN_FLIGHT;
    }

    /** Allocates {@code count} consecutive request ids, and returns the first. */
    Request.WriteId allocateRequestIds(int count) {
        Request.WriteId first = new Request.WriteId(sessionMs, sessionRandom, nextSeq, completedBelow);
        for (int i = 0; i < count; i++) {
            completed[(int) (nextSeq++ % Limits.MAX_SESSION_IN_FLIGHT)] = false;
        }
        return first;
    }

    /** Marks a write as completed: it has received its response or was never sent, and it will not be retried. */
    void markCompleted(long firstSeq, int count) {
        for (int i = 0; i < count; i++) {
            completed[(int) ((firstSeq + i) % Limits.MAX_SESSION_IN_FLIGHT)] = true;
        }
        while (completedBelow < nextSeq && completed[(int) (completedBelow % Limits.MAX_SESSION_IN_FLIGHT)]) {
            completedBelow++;
        }
    }

    /**
     * Creates the replacement for this deduplication session after the nodes have evicted it. Nodes evict the session
     * with the oldest timestamp first, so if other clients' clocks are ahead, the new timestamp must be ahead of the
     * local clock too. It is then placed well above the eviction threshold.
     *
     * @param rememberedFromMs the node's eviction threshold; if it is not ahead of the local clock, the timestamp is
     *     advanced in exponentially growing steps
     */
    DeduplicationSession createReplacement(long nowMs, long rememberedFromMs, int tries, RandomGenerator random) {
        long reportedSkewMs = Math.min(DAY_MS, rememberedFromMs - nowMs);
        long aheadMs = reportedSkewMs > 0 ? reportedSkewMs : 1000L << Math.min(tries, 22);
        long nextMs = Math.max(sessionMs, rememberedFromMs) + aheadMs;
        return new DeduplicationSession(Math.max(nowMs, nextMs), random.nextLong(), maxIdsPerWrite);
    }

    /**
     * Stops new writes from using this session, either because the nodes have evicted it or because one of its writes
     * may still be retried with its request id.
     */
    void retire() {
        retired = true;
    }

    boolean isRetired() {
        return retired;
    }
}
