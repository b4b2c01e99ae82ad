package kvctl.raft;

import java.util.ArrayDeque;
import java.util.List;
import java.util.random.RandomGenerator;
import kvctl.raft.Message.ReadIndex;
import kvctl.raft.Message.ReadIndexReply;
import kvctl.raft.Ready.Outgoing;

/**
 * Tracks the pending linearizable reads of one replica. A read is confirmed on the leader by a heartbeat round
 * ({@link LeaderState}) or by the lease, and on a follower by a ReadIndex request ({@link FollowerReads}). It is served
 * once its read index has been applied (HAZARDS C4).
 */
final class WaitingReads {
    /**
     * Limits the reads served in one event-loop iteration, so that many long scans cannot delay a leader's heartbeats
     * (HAZARDS A3).
     */
    private static final int PER_TURN = 512;

    private final Raft raft;
    private final StateMachine machine;
    private final int most;
    private final FollowerReads atFollower;
    private final ArrayDeque<LeaderState.Read> confirmed = new ArrayDeque<>();

    /**
     * The latest freshness guarantee: a state that has applied {@code asOfIndex} contains every write acknowledged
     * before {@code asOfMs}.
     */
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

    /** Returns how stale this replica's state may be. See {@link MultiRaft#readFreshness}. */
    ReadFreshness recency(long nowMs) {
        long lastApplied = machine.lastApplied();
        long realMs = raft.realMs(nowMs);
        long heardMs = raft.leads() ? raft.leadership().ledMs() : raft.heardMs();
        return new ReadFreshness(
                heardMs == ReadFreshness.NEVER ? -1 : realMs - heardMs,
                ReadFreshness.longest(lastApplied >= asOfIndex ? asOfMs : ReadFreshness.NEVER, realMs),
                raft.standing.holdsAllAppliedBefore(lastApplied));
    }

    // --- event-loop iteration ---

    void answered(ReadIndexReply reply) {
        learn(atFollower.answered(reply), reply.readIndex());
    }

    private void learn(long newAsOfMs, long index) {
        if (newAsOfMs > asOfMs) {
            asOfMs = newAsOfMs;
            asOfIndex = index;
        }
    }

    /**
     * Updates the pending follower reads and adds a ReadIndex request to this iteration's messages if one is due. If
     * the current term is not durable yet, the request is sent after the save.
     */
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

    /**
     * Returns the time, on the {@code nowMs} clock, at which {@link #prepareFollowerReads} must next retry or expire a
     * request.
     */
    long nextMs() {
        return atFollower.nextMs() - raft.realMs(0);
    }

    /** Returns true if the oldest confirmed read can be served because its read index has been applied. */
    boolean canAnswer() {
        return !confirmed.isEmpty() && confirmed.peek().readIndex() <= machine.lastApplied();
    }

    /** Completes the reads that can be served now, and fails those that can no longer be confirmed. */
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
