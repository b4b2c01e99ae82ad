package kvctl.raft;

import java.util.ArrayDeque;
import java.util.List;
import java.util.random.RandomGenerator;
import kvctl.raft.Message.ReadIndex;
import kvctl.raft.Message.ReadIndexReply;
import kvctl.raft.Ready.Outgoing;

/**
 * Who wants to read the state machine of one replica, and when he may: at the leader after a round ({@link LeaderState}) or
 * under its lease, at a follower after a question ({@link FollowerReads}), in each case once enough is applied (HAZARDS C4).
 */
final class WaitingReads {
    /** So that many long scans do not keep a leader from its heartbeats (HAZARDS A3). */
    private static final int PER_TURN = 512;

    private final Raft raft;
    private final StateMachine machine;
    private final int most;
    private final FollowerReads atFollower;
    private final ArrayDeque<LeaderState.Read> confirmed = new ArrayDeque<>();

    /** What was acknowledged before {@code asOfMs} is in a state that has applied {@code asOfIndex}. */
    private long asOfMs = ReadFreshness.NEVER;

    private long asOfIndex;

    WaitingReads(Raft raft, RaftConfig config, StateMachine machine, RandomGenerator random) {
        this.raft = raft;
        this.machine = machine;
        this.most = config.limits().waitingReads();
        this.atFollower = new FollowerReads(config, random);
    }

    void atLeader(CompletionCallback waiter) {
        LeaderState leadership = raft.leadership();
        if (leadership == null) {
            waiter.failed(CompletionCallback.Failure.NOT_LEADER);
        } else if (leadership.tooManyReads() || confirmed.size() >= most) {
            waiter.failed(CompletionCallback.Failure.TOO_BUSY);
        } else {
            leadership.read(waiter);
        }
    }

    void here(CompletionCallback waiter) {
        if (raft.leads()) {
            atLeader(waiter);
        } else if (!atFollower.read(waiter)) {
            waiter.failed(CompletionCallback.Failure.TOO_BUSY);
        }
    }

    boolean underLease(CompletionCallback waiter, long nowMs) {
        LeaderState leadership = raft.leadership();
        boolean holds = leadership != null
                && confirmed.size() < most
                && leadership.holdsLease(raft.commitIndex(), raft.realMs(nowMs));
        if (holds) {
            confirmed.add(new LeaderState.Read(waiter, raft.commitIndex(), 0));
        }
        return holds;
    }

    /** See {@link MultiRaft#recency}. */
    ReadFreshness recency(long nowMs) {
        long lastApplied = machine.lastApplied();
        long realMs = raft.realMs(nowMs);
        long heardMs = raft.leads() ? raft.leadership().ledMs() : raft.heardMs();
        return new ReadFreshness(
                heardMs == ReadFreshness.NEVER ? -1 : realMs - heardMs,
                ReadFreshness.longest(lastApplied >= asOfIndex ? asOfMs : ReadFreshness.NEVER, realMs),
                raft.standing.holdsAllAppliedBefore(lastApplied));
    }

    // --- the turn ---

    void answered(ReadIndexReply reply) {
        learn(atFollower.answered(reply), reply.readIndex());
    }

    private void learn(long newAsOfMs, long index) {
        if (newAsOfMs > asOfMs) {
            asOfMs = newAsOfMs;
            asOfIndex = index;
        }
    }

    /** Puts a question to the leader among what is sent in this turn; its term must be durable before. */
    void ask(Ready ready, long nowMs) {
        if (raft.leads()) {
            learn(raft.leadership().ledMs(), raft.leadership().ledIndex());
        }
        atFollower.follow(raft.currentTerm(), raft.leaderId());
        atFollower.confirm(raft.commitIndex(), raft.realMs(nowMs), raft.confirmedReads);
        ReadIndex question = atFollower.question(raft.realMs(nowMs));
        if (question != null) {
            boolean promised = ready.save() == null || ready.save().hardState() == null;
            (promised ? ready.early() : ready.late()).add(new Outgoing(raft.leaderId(), question));
        }
    }

    /** When {@link #ask} has something to do next. */
    long nextMs() {
        return atFollower.nextMs() - raft.realMs(0);
    }

    /** True if one may be served now. */
    boolean canAnswer() {
        return !confirmed.isEmpty() && confirmed.peek().readIndex() <= machine.lastApplied();
    }

    /** Answers those that may be served now, and those that nobody will confirm any more. */
    void answer() {
        confirmed.addAll(raft.confirmedReads);
        raft.confirmedReads.clear();
        int most = PER_TURN;
        while (most-- > 0 && canAnswer()) {
            LeaderState.Read read = confirmed.remove();
            read.waiter().done(machine.lastApplied(), null);
        }
        fail(raft.failedReads, CompletionCallback.Failure.NOT_LEADER);
        fail(atFollower.failed, CompletionCallback.Failure.TOO_OLD);
    }

    private static void fail(List<CompletionCallback> waiters, CompletionCallback.Failure why) {
        if (waiters.isEmpty()) {
            return;
        }
        List<CompletionCallback> taken = List.copyOf(waiters);
        waiters.clear();
        taken.forEach(waiter -> waiter.failed(why));
    }

    void stop() {
        confirmed.addAll(raft.confirmedReads);
        raft.confirmedReads.clear();
        List<LeaderState.Read> left = List.copyOf(confirmed);
        confirmed.clear();
        left.forEach(read -> read.waiter().failed(CompletionCallback.Failure.STOPPED));
        fail(raft.failedReads, CompletionCallback.Failure.NOT_LEADER);
        if (raft.leads()) {
            raft.leadership().pendingReads().forEach(waiter -> waiter.failed(CompletionCallback.Failure.STOPPED));
        }
        atFollower.follow(raft.currentTerm(), HardState.NOBODY);
        fail(atFollower.failed, CompletionCallback.Failure.TOO_OLD);
    }
}
