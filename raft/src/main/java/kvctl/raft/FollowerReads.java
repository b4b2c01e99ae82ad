package kvctl.raft;

import java.util.ArrayDeque;
import java.util.LinkedList;
import java.util.List;
import java.util.random.RandomGenerator;
import kvctl.raft.Message.ReadIndex;
import kvctl.raft.Message.ReadIndexReply;
import org.jspecify.annotations.Nullable;

/**
 * Implements linearizable follower reads with the ReadIndex protocol (thesis §6.4). The follower requests a read index
 * from its leader and serves the reads locally once it has applied that index. All reads that arrive before a request
 * is first sent share that request. Reads fail when the leader changes, or after one election timeout (HAZARDS C3,
 * C11). All times include process pauses; see {@link Raft#nowIncludingPausesMs}.
 */
final class FollowerReads {
    private static final long NO_READ_INDEX = -1;

    /**
     * The upper bound of the random token that identifies the first ReadIndex request. A random start ensures that
     * replies to requests from before a restart are ignored (HAZARDS C2).
     */
    private static final long MAX_FIRST_TOKEN = 1L << 48;

    private static final class ReadIndexRequest {
        final long token;
        final long sentMs;
        final List<CompletionCallback> callbacks;
        long readIndex = NO_READ_INDEX;

        ReadIndexRequest(long token, long sentMs, List<CompletionCallback> callbacks) {
            this.token = token;
            this.sentMs = sentMs;
            this.callbacks = callbacks;
        }

        boolean isReadIndexCommitted(long commitIndex) {
            return readIndex != NO_READ_INDEX && readIndex <= commitIndex;
        }
    }

    private final RaftConfig config;
    private final RandomGenerator random;
    private final List<CompletionCallback> queuedReads = new LinkedList<>();
    private final ArrayDeque<ReadIndexRequest> requests = new ArrayDeque<>();
    /**
     * Reads that failed without obtaining a read index. {@link ReadCoordinator} drains this list and notifies the
     * callbacks.
     */
    final List<CompletionCallback> failedReads = new LinkedList<>();

    private int inflightReadCount;
    private long term;
    private int leaderId = HardState.NO_NODE;
    private long firstToken;
    private long token;
    private long retryAtMs;

    FollowerReads(RaftConfig config, RandomGenerator random) {
        this.config = config;
        this.random = random;
    }

    /** Queues a follower read. Returns false if too many reads are already pending. */
    boolean tryEnqueue(CompletionCallback callback) {
        boolean accepted =
                queuedReads.size() + inflightReadCount < config.limits().maxPendingReads();
        if (accepted) {
            queuedReads.add(callback);
        }
        return accepted;
    }

    /**
     * Records the current term and leader. If either has changed, all outstanding ReadIndex requests fail, because only
     * the previous leader could answer them. Queued reads also fail if there is no other node to query.
     */
    void updateLeader(long currentTerm, int newLeaderId) {
        if (currentTerm != term || newLeaderId != leaderId) {
            requests.forEach(request -> failedReads.addAll(request.callbacks));
            requests.clear();
            inflightReadCount = 0;
            term = currentTerm;
            leaderId = newLeaderId;
        }
        if (newLeaderId == HardState.NO_NODE || newLeaderId == config.nodeId()) {
            failedReads.addAll(queuedReads);
            queuedReads.clear();
        }
    }

    /**
     * Moves reads whose read index is committed locally to {@code confirmed}, and fails those that have waited for an
     * election timeout.
     */
    void confirmOrExpireReads(long commitIndex, long nowMs, List<LeaderState.PendingRead> confirmed) {
        while (!requests.isEmpty()) {
            ReadIndexRequest oldest = requests.peek();
            if (oldest.isReadIndexCommitted(commitIndex)) {
                oldest.callbacks.forEach(
                        callback -> confirmed.add(new LeaderState.PendingRead(callback, oldest.readIndex, 0)));
            } else if (nowMs - oldest.sentMs >= config.electionTimeoutMaxMs()) {
                failedReads.addAll(oldest.callbacks);
            } else {
                return;
            }
            requests.remove();
            inflightReadCount -= oldest.callbacks.size();
        }
    }

    /**
     * Returns the ReadIndex request to send to the leader now, either for newly queued reads or as a retry, or null if
     * none is due.
     */
    @Nullable
    ReadIndex pollReadIndexRequest(long nowMs) {
        if (!queuedReads.isEmpty()) {
            if (token == 0) {
                firstToken = 1 + random.nextLong(MAX_FIRST_TOKEN);
                token = firstToken - 1;
            }
            requests.add(new ReadIndexRequest(++token, nowMs, List.copyOf(queuedReads)));
            inflightReadCount += queuedReads.size();
            queuedReads.clear();
        } else if (requests.isEmpty() || requests.getLast().readIndex != NO_READ_INDEX || nowMs < retryAtMs) {
            return null;
        }
        retryAtMs = nowMs + config.heartbeatMs();
        return new ReadIndex(term, token);
    }

    /**
     * Records the leader's read index for the matching request and for all earlier unanswered requests, for which it is
     * also valid.
     *
     * @return the time at which the newest of those requests was first sent, or {@link ReadFreshness#NEVER} if the
     *     reply completes no request
     */
    long handleReadIndexReply(ReadIndexReply reply) {
        long sentMs = ReadFreshness.NEVER;
        boolean isKnown = reply.term() == term && reply.token() >= firstToken && reply.token() <= token;
        for (ReadIndexRequest request : requests) {
            if (isKnown && request.token <= reply.token() && request.readIndex == NO_READ_INDEX) {
                request.readIndex = reply.readIndex();
                sentMs = request.sentMs;
            }
        }
        return sentMs;
    }

    /**
     * Returns the time of the next ReadIndex retry or timeout, or {@link Long#MAX_VALUE} if no request is outstanding.
     */
    long nextDeadlineMs() {
        if (requests.isEmpty()) {
            return Long.MAX_VALUE;
        }
        long expiryMs = requests.peek().sentMs + config.electionTimeoutMaxMs();
        return requests.getLast().readIndex == NO_READ_INDEX ? Math.min(retryAtMs, expiryMs) : expiryMs;
    }
}
