package kvctl.raft;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;
import kvctl.raft.Message.ReadIndex;
import kvctl.raft.Message.ReadIndexReply;

/**
 * Implements linearizable follower reads with the ReadIndex protocol (thesis §6.4). The follower requests a read index
 * from its leader and serves the reads locally once it has applied that index. All reads that arrive before a request
 * is first sent share that request. Reads fail when the leader changes, or after one election timeout (HAZARDS C3,
 * C11). All times include process pauses; see {@link Raft#realMs}.
 */
final class FollowerReads {
    private static final long UNANSWERED = -1;

    /**
     * The upper bound of the random first request token. A random start ensures that replies to requests from before a
     * restart are ignored (HAZARDS C2).
     */
    private static final long FIRST_TOKENS = 1L << 48;

    private static final class Question {
        final long token;
        final long askedMs;
        final List<CompletionCallback> waiters;
        long readIndex = UNANSWERED;

        Question(long token, long askedMs, List<CompletionCallback> waiters) {
            this.token = token;
            this.askedMs = askedMs;
            this.waiters = waiters;
        }

        boolean isAnswered(long commitIndex) {
            return readIndex != UNANSWERED && readIndex <= commitIndex;
        }
    }

    private final RaftConfig config;
    private final RandomGenerator random;
    private final List<CompletionCallback> arrived = new ArrayList<>();
    private final ArrayDeque<Question> questions = new ArrayDeque<>();
    /**
     * Reads that failed without obtaining a read index. {@link ReadCoordinator} drains this list and notifies the
     * callbacks.
     */
    final List<CompletionCallback> failed = new ArrayList<>();

    private int asking;
    private long term;
    private int leaderId = HardState.NOBODY;
    private long firstToken;
    private long token;
    private long askAgainMs;

    FollowerReads(RaftConfig config, RandomGenerator random) {
        this.config = config;
        this.random = random;
    }

    /** Queues a follower read. Returns false if too many reads are already pending. */
    boolean read(CompletionCallback waiter) {
        boolean taken = arrived.size() + asking < config.limits().waitingReads();
        if (taken) {
            arrived.add(waiter);
        }
        return taken;
    }

    /**
     * Records the current term and leader. If either has changed, all outstanding ReadIndex requests fail, because only
     * the previous leader could answer them. Queued reads also fail if there is no other node to query.
     */
    void follow(long currentTerm, int newLeaderId) {
        if (currentTerm != term || newLeaderId != leaderId) {
            questions.forEach(question -> failed.addAll(question.waiters));
            questions.clear();
            asking = 0;
            term = currentTerm;
            leaderId = newLeaderId;
        }
        if (newLeaderId == HardState.NOBODY || newLeaderId == config.nodeId()) {
            failed.addAll(arrived);
            arrived.clear();
        }
    }

    /**
     * Moves reads whose read index is committed locally to {@code confirmed}, and fails those that have waited for an
     * election timeout.
     */
    void confirm(long commitIndex, long nowMs, List<LeaderState.Read> confirmed) {
        while (!questions.isEmpty()) {
            Question oldest = questions.peek();
            if (oldest.isAnswered(commitIndex)) {
                oldest.waiters.forEach(waiter -> confirmed.add(new LeaderState.Read(waiter, oldest.readIndex, 0)));
            } else if (nowMs - oldest.askedMs >= config.electionTimeoutMaxMs()) {
                failed.addAll(oldest.waiters);
            } else {
                return;
            }
            questions.remove();
            asking -= oldest.waiters.size();
        }
    }

    /**
     * Returns the ReadIndex request to send to the leader now, either for newly queued reads or as a retry, or null if
     * none is due.
     */
    ReadIndex question(long nowMs) {
        if (!arrived.isEmpty()) {
            if (token == 0) {
                firstToken = 1 + random.nextLong(FIRST_TOKENS);
                token = firstToken - 1;
            }
            questions.add(new Question(++token, nowMs, List.copyOf(arrived)));
            asking += arrived.size();
            arrived.clear();
        } else if (questions.isEmpty() || questions.getLast().readIndex != UNANSWERED || nowMs < askAgainMs) {
            return null;
        }
        askAgainMs = nowMs + config.heartbeatMs();
        return new ReadIndex(term, token);
    }

    /**
     * Records the leader's read index for the matching request and for all earlier unanswered requests, for which it is
     * also valid.
     *
     * @return the time at which the newest of those requests was first sent, or {@link ReadFreshness#NEVER} if the
     *     reply completes no request
     */
    long answered(ReadIndexReply reply) {
        long askedMs = ReadFreshness.NEVER;
        boolean isKnown = reply.term() == term && reply.token() >= firstToken && reply.token() <= token;
        for (Question question : questions) {
            if (isKnown && question.token <= reply.token() && question.readIndex == UNANSWERED) {
                question.readIndex = reply.readIndex();
                askedMs = question.askedMs;
            }
        }
        return askedMs;
    }

    /**
     * Returns the time of the next ReadIndex retry or timeout, or {@link Long#MAX_VALUE} if no request is outstanding.
     */
    long nextMs() {
        if (questions.isEmpty()) {
            return Long.MAX_VALUE;
        }
        long giveUpMs = questions.peek().askedMs + config.electionTimeoutMaxMs();
        return questions.getLast().readIndex == UNANSWERED ? Math.min(askAgainMs, giveUpMs) : giveUpMs;
    }
}
