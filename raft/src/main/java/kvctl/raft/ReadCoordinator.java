package kvctl.raft;

import java.util.Deque;
import java.util.LinkedList;
import java.util.List;
import java.util.random.RandomGenerator;
import kvctl.raft.Message.ReadIndex;
import kvctl.raft.Message.ReadIndexReply;
import kvctl.raft.Ready.OutgoingMessage;

/**
 * Tracks the pending linearizable reads of one replica. A read is confirmed on the leader by a heartbeat round
 * ({@link LeaderState}) or by the lease, and on a follower by a ReadIndex request ({@link FollowerReads}). It is served
 * once its read index has been applied (HAZARDS C4).
 */
final class ReadCoordinator {
    /**
     * Limits the reads served in one event-loop iteration, so that many long scans cannot delay a leader's heartbeats
     * (HAZARDS A3).
     */
    private static final int MAX_READS_PER_ITERATION = 512;

    private final Raft raft;
    private final StateMachine machine;
    private final int maxPendingReads;
    private final FollowerReads followerReads;
    private final Deque<LeaderState.PendingRead> confirmed = new LinkedList<>();

    /**
     * The latest freshness guarantee: a state that has applied {@code asOfIndex} contains every write acknowledged
     * before {@code asOfMs}.
     */
    private long asOfMs = ReadFreshness.NEVER;

    private long asOfIndex;

    ReadCoordinator(Raft raft, RaftConfig config, StateMachine machine, RandomGenerator random) {
        this.raft = raft;
        this.machine = machine;
        this.maxPendingReads = config.limits().maxPendingReads();
        this.followerReads = new FollowerReads(config, random);
    }

    void readOnLeader(CompletionCallback callback) {
        LeaderState leaderState = raft.leaderState();
        if (leaderState == null) {
            callback.onFailure(CompletionCallback.Failure.NOT_LEADER);
        } else if (leaderState.hasTooManyPendingReads() || confirmed.size() >= maxPendingReads) {
            callback.onFailure(CompletionCallback.Failure.TOO_BUSY);
        } else {
            leaderState.enqueueRead(callback);
        }
    }

    void readOnAnyReplica(CompletionCallback callback) {
        if (raft.isLeader()) {
            readOnLeader(callback);
        } else if (!followerReads.tryEnqueue(callback)) {
            callback.onFailure(CompletionCallback.Failure.TOO_BUSY);
        }
    }

    boolean tryReadUnderLease(CompletionCallback callback, long nowMs) {
        LeaderState leaderState = raft.leaderState();
        boolean hasLease = leaderState != null
                && confirmed.size() < maxPendingReads
                && leaderState.holdsLease(raft.commitIndex(), raft.nowIncludingPausesMs(nowMs));
        if (hasLease) {
            confirmed.add(new LeaderState.PendingRead(callback, raft.commitIndex(), 0));
        }
        return hasLease;
    }

    /** Returns how stale this replica's state may be. See {@link MultiRaft#replicaFreshness}. */
    ReadFreshness replicaFreshness(long nowMs) {
        long lastApplied = machine.lastApplied();
        long realMs = raft.nowIncludingPausesMs(nowMs);
        long lastContactMs = raft.isLeader() ? raft.leaderState().leaseStartMs() : raft.lastLeaderContactMs();
        return new ReadFreshness(
                lastContactMs == ReadFreshness.NEVER ? -1 : realMs - lastContactMs,
                ReadFreshness.maxElapsedOnAnyClockMs(lastApplied >= asOfIndex ? asOfMs : ReadFreshness.NEVER, realMs),
                raft.eligibility.isStateMachineRestored(lastApplied));
    }

    // --- event-loop iteration ---

    void handleReadIndexReply(ReadIndexReply reply) {
        updateFreshness(followerReads.handleReadIndexReply(reply), reply.readIndex());
    }

    private void updateFreshness(long newAsOfMs, long index) {
        if (newAsOfMs > asOfMs) {
            asOfMs = newAsOfMs;
            asOfIndex = index;
        }
    }

    /**
     * Updates the pending follower reads and adds a ReadIndex request to this iteration's messages if one is due. If
     * the current term is not durable yet, the request is sent after the save.
     */
    void processPendingFollowerReads(Ready ready, long nowMs) {
        if (raft.isLeader()) {
            updateFreshness(
                    raft.leaderState().leaseStartMs(), raft.leaderState().leaseStartIndex());
        }
        followerReads.updateLeader(raft.currentTerm(), raft.leaderId());
        followerReads.confirmOrExpireReads(raft.commitIndex(), raft.nowIncludingPausesMs(nowMs), raft.confirmedReads);
        ReadIndex request = followerReads.pollReadIndexRequest(raft.nowIncludingPausesMs(nowMs));
        if (request != null) {
            boolean hardStateIsSaved = ready.save() == null || ready.save().hardState() == null;
            (hardStateIsSaved ? ready.beforeSave() : ready.afterSave())
                    .add(new OutgoingMessage(raft.leaderId(), request));
        }
    }

    /**
     * Returns the time, on the {@code nowMs} clock, at which {@link #processPendingFollowerReads} must next retry or expire a
     * request.
     */
    long nextFollowerReadDeadlineMs() {
        return followerReads.nextDeadlineMs() - raft.nowIncludingPausesMs(0);
    }

    /** Returns true if the oldest confirmed read can be served because its read index has been applied. */
    boolean hasServableRead() {
        return !confirmed.isEmpty() && confirmed.peek().readIndex() <= machine.lastApplied();
    }

    /** Completes the reads that can be served now, and fails those that can no longer be confirmed. */
    void completeReads() {
        while (!raft.confirmedReads.isEmpty()) {
            confirmed.add(raft.confirmedReads.removeFirst());
        }
        int budget = MAX_READS_PER_ITERATION;
        while (budget-- > 0 && hasServableRead()) {
            LeaderState.PendingRead read = confirmed.remove();
            read.callback().onSuccess(machine.lastApplied(), null);
        }
        drainAndFailCallbacks(raft.failedReads, CompletionCallback.Failure.NOT_LEADER);
        drainAndFailCallbacks(followerReads.failedReads, CompletionCallback.Failure.TOO_OLD);
    }

    private static void drainAndFailCallbacks(List<CompletionCallback> callbacks, CompletionCallback.Failure reason) {
        if (callbacks.isEmpty()) {
            return;
        }
        List<CompletionCallback> drained = List.copyOf(callbacks);
        callbacks.clear();
        drained.forEach(callback -> callback.onFailure(reason));
    }

    void stop() {
        confirmed.addAll(raft.confirmedReads);
        raft.confirmedReads.clear();
        List<LeaderState.PendingRead> unserved = List.copyOf(confirmed);
        confirmed.clear();
        unserved.forEach(read -> read.callback().onFailure(CompletionCallback.Failure.STOPPED));
        drainAndFailCallbacks(raft.failedReads, CompletionCallback.Failure.NOT_LEADER);
        if (raft.isLeader()) {
            raft.leaderState()
                    .unconfirmedReads()
                    .forEach(callback -> callback.onFailure(CompletionCallback.Failure.STOPPED));
        }
        followerReads.updateLeader(raft.currentTerm(), HardState.NO_NODE);
        drainAndFailCallbacks(followerReads.failedReads, CompletionCallback.Failure.TOO_OLD);
    }
}
