package kvctl.raft;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;
import kvctl.raft.Message.ReadIndex;
import kvctl.raft.Message.ReadIndexReply;

/**
 * Linearizable reads at a follower (thesis §6.4): it asks its leader how far it must have applied, and serves them itself
 * when it has. Those that have come when a question is first sent share it. They wait for one leader only, and for an
 * election timeout at most (HAZARDS C3, C11). Times are real ones: see {@link Raft#realMs}.
 */
final class FollowerReads {
    private static final long UNANSWERED = -1;

    /** Tokens begin below it, so that answers to questions of the process before this one mean nothing (HAZARDS C2). */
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
    /** What {@link WaitingReads} takes: those that ended without an answer. */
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

    /** False if too many wait. */
    boolean read(CompletionCallback waiter) {
        boolean taken = arrived.size() + asking < config.limits().waitingReads();
        if (taken) {
            arrived.add(waiter);
        }
        return taken;
    }

    /** Whom this replica follows now; nobody else answers what was asked of the one before. */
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

    /** Hands over those that may be served once {@code commitIndex} is applied, and gives up those that waited too long. */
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

    /** The question to send to the leader now, for those that have come or once more; null: none. */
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
     * An answer holds for the questions before the one that it answers, too.
     *
     * @return when the newest of them was asked; {@link ReadFreshness#NEVER} if there is none that had no answer yet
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

    /** When to ask again or give up. */
    long nextMs() {
        if (questions.isEmpty()) {
            return Long.MAX_VALUE;
        }
        long giveUpMs = questions.peek().askedMs + config.electionTimeoutMaxMs();
        return questions.getLast().readIndex == UNANSWERED ? Math.min(askAgainMs, giveUpMs) : giveUpMs;
    }
}
