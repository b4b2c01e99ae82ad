package kvctl.raft;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.random.RandomGenerator;
import kvctl.raft.Ready.OutgoingMessage;
import org.jspecify.annotations.Nullable;

/**
 * Drives all Raft replicas of one node (multi-Raft) and is the only class that orders their side effects. Each
 * iteration of the caller's event loop consists of these calls:
 *
 * <pre>
 *   receive / propose / read ...   pass in all queued input
 *   tickAndCollectSaves(now)          fire timers; send messages that need no disk write
 *   save()                         write one durable commit for all groups
 *   finishIteration(now)           send the remaining messages; apply entries; run callbacks
 * </pre>
 *
 * <p>The table at the top of {@code raft/HAZARDS.md} specifies this order. The same class runs in production and in the
 * simulator, which may crash the node between any two of these calls. It is not thread-safe: a single event loop owns
 * it (HAZARDS R17). Any exception is fatal for the node (R18, D8).
 */
public final class MultiRaft {
    /** The limit on concurrent outgoing snapshots across all groups. Each one holds two chunks (HAZARDS A1). */
    private static final int MAX_OUTGOING_SNAPSHOTS = 4;

    /** The delay before the store is asked again whether it can apply entries, or is ready to transfer a snapshot. */
    private static final long STORE_RETRY_MS = 2;

    private final int nodeId;
    private final RaftStore store;
    private final Outbox outbox;
    private final TreeMap<Integer, Replica> replicas = new TreeMap<>();
    private final List<RaftStore.RaftStateUpdate> saves = new ArrayList<>();

    private final SharedLogMemory logMemory;

    /** The group with which applying continues, if the last transaction ended before it reached all groups. */
    private int nextGroupToApply;

    /** The time of the next attempt to apply entries, which is in the past unless the store is full. */
    private long nextApplyMs = Long.MIN_VALUE;

    private long nextChunkRetryMs = Long.MAX_VALUE;
    private RaftObserver observer = RaftObserver.NONE;

    /** Creates a node whose logs are limited only by the settings of each group. */
    public MultiRaft(int nodeId, RaftStore store, Outbox outbox) {
        this(nodeId, store, outbox, SharedLogMemory.UNLIMITED);
    }

    /**
     * Creates a node without replicas.
     *
     * @param maxLogBytes the memory for the logs of all groups together, which one entry may exceed
     */
    public MultiRaft(int nodeId, RaftStore store, Outbox outbox, long maxLogBytes) {
        this.logMemory = new SharedLogMemory(maxLogBytes, replicas.values(), outbox);
        this.nodeId = nodeId;
        this.store = store;
        this.outbox = outbox;
    }

    /** Starts this node's replica of a group from its persisted state. */
    public void addGroup(int groupId, RaftConfig config, StateMachine machine, RandomGenerator random, long nowMs) {
        addGroup(groupId, config, machine, random, random::nextInt, nowMs);
    }

    /**
     * Starts this node's replica of a group from its persisted state, with the given source of election timeouts.
     *
     * @param jitter may be shared with other groups
     */
    public void addGroup(
            int groupId,
            RaftConfig config,
            StateMachine machine,
            RandomGenerator random,
            ElectionTimeoutSource jitter,
            long nowMs) {
        Invariant.check(config.nodeId() == nodeId, "replica belongs to this node", config.nodeId(), nodeId);
        RaftStore.RestoredState restored = store.loadRaftState(groupId);
        boolean isInitialMember = config.voters().contains(nodeId);
        Invariant.check(
                isInitialMember || restored.replicaId() != 0, "a joining replica has a replica id", groupId, nodeId);
        Raft raft = new Raft(groupId, config, restored, machine.lastApplied(), jitter, nowMs);
        ReadCoordinator reads = new ReadCoordinator(raft, config, machine, random);
        replicas.put(groupId, new Replica(groupId, config, raft, machine, store, reads));
    }

    /**
     * Stops this node's replica of a group and fails its pending proposals and reads. Call this only between event-loop
     * iterations.
     */
    public void removeGroup(int groupId) {
        Replica replica = replicas.remove(groupId);
        if (replica != null) {
            replica.stop();
        }
    }

    public void setObserver(RaftObserver newObserver) {
        observer = newObserver;
    }

    public RaftObserver observer() {
        return observer;
    }

    // --- inputs ---

    /**
     * Delivers a Raft message to the local replica of a group, or drops it if this node has no such replica (HAZARDS
     * M7). Entries and snapshot chunks are also dropped while the node {@linkplain #isBacklogged is backlogged}.
     */
    public void receive(int groupId, int from, Message message, long nowMs) {
        Replica replica = replicas.get(groupId);
        if (replica != null && !(message instanceof Message.InstallSnapshot && isStoreFull())) {
            replica.receive(from, logMemory.admit(message), observer, nowMs);
        }
    }

    /** Proposes a command. The callback completes once the command is applied, or fails with the reason. */
    public void propose(int groupId, byte[] command, CompletionCallback callback) {
        Replica replica = admitProposal(groupId, command, callback);
        if (replica != null) {
            replica.propose(command, callback);
        }
    }

    /**
     * Proposes a command like {@link #propose}, but completes the callback as soon as the entry is durable on the
     * leader, at the end of this iteration. The entry is still replicated and applied normally, but is lost if a
     * replica without it becomes leader. A new leader that has not yet applied all entries of earlier terms falls back
     * to the behavior of {@link #propose}.
     */
    public void proposeWithLeaderOnlyAck(int groupId, byte[] command, CompletionCallback callback) {
        Replica replica = admitProposal(groupId, command, callback);
        if (replica != null) {
            replica.proposeWithLeaderOnlyAck(command, callback);
        }
    }

    /** Returns the group's replica if it leads and the command fits. Otherwise fails the callback and returns null. */
    private @Nullable Replica admitProposal(int groupId, byte[] command, CompletionCallback callback) {
        Replica replica = replicas.get(groupId);
        if (replica == null || !replica.raft.isLeader()) {
            callback.onFailure(CompletionCallback.Failure.NOT_LEADER);
            return null;
        } else if (!logMemory.canPropose(command.length)) {
            callback.onFailure(CompletionCallback.Failure.TOO_BUSY);
            return null;
        }
        logMemory.onProposed(command.length + Entry.OVERHEAD_BYTES);
        return replica;
    }

    /**
     * Returns whether the logs have capacity for a command of this size. Otherwise its proposal fails with TOO_BUSY.
     */
    public boolean hasLogCapacity(long commandBytes) {
        return logMemory.canPropose(commandBytes);
    }

    /**
     * Returns whether received entries or snapshot chunks would be dropped, because earlier ones still use the memory.
     */
    public boolean isBacklogged() {
        if (logMemory.isBacklogged()) {
            return true;
        }
        for (Replica replica : replicas.values()) {
            if (replica.isReceivingSnapshot()) {
                return isStoreFull();
            }
        }
        return false;
    }

    private boolean isStoreFull() {
        return store.writePressure() == RaftStore.WritePressure.FULL;
    }

    /** Returns the memory that the logs of all groups use. */
    public long logBytes() {
        return logMemory.usedBytes();
    }

    /**
     * Requests a linearizable read on the leader. The callback completes once the group's state machine may be read, or
     * fails with the reason.
     */
    public void readLinearizableOnLeader(int groupId, CompletionCallback callback) {
        Replica replica = replicas.get(groupId);
        if (replica == null) {
            callback.onFailure(CompletionCallback.Failure.NOT_LEADER);
        } else {
            replica.reads.readOnLeader(callback);
        }
    }

    /**
     * Requests a linearizable read like {@link #readLinearizableOnLeader}, but also works on a follower, which obtains a read index from
     * its leader.
     */
    public void readLinearizableOnAnyReplica(int groupId, CompletionCallback callback) {
        Replica replica = replicas.get(groupId);
        if (replica == null) {
            callback.onFailure(CompletionCallback.Failure.TOO_OLD);
        } else {
            replica.readOnAnyReplica(callback);
        }
    }

    /**
     * Requests a linearizable read like {@link #readLinearizableOnLeader}, but relies on the leader lease instead of contacting followers.
     * The lease is valid if a majority heard from this leader too recently to have voted for another one. This assumes
     * that no clock runs more than {@value ReadFreshness#MAX_CLOCK_DRIFT_PERCENT}% slower than another (HAZARDS C6).
     *
     * @param nowMs must be read after the request arrived, because the process may have been paused before that
     *     (HAZARDS C7)
     * @return false if the lease is not valid or too many reads are pending; the callback is then not used
     */
    public boolean readUnderLease(int groupId, CompletionCallback callback, long nowMs) {
        Replica replica = replicas.get(groupId);
        return replica != null && replica.reads.tryReadUnderLease(callback, nowMs);
    }

    /** Returns how fresh the group's local state machine is, or null if this node has no replica of the group. */
    public @Nullable ReadFreshness replicaFreshness(int groupId, long nowMs) {
        Replica replica = replicas.get(groupId);
        return replica == null ? null : replica.reads.replicaFreshness(nowMs);
    }

    /**
     * Reports time that has passed, or may have passed, without being counted in {@code nowMs}, such as a process
     * pause. Lease expiry and the staleness of reads take this time into account (HAZARDS C7).
     */
    public void addPauseTimeToLeaseClock(long ms) {
        replicas.values().forEach(replica -> replica.raft.addPauseTimeToLeaseClock(ms));
    }

    /**
     * Transfers leadership to a follower once it has caught up. The transfer is aborted after an election timeout. Does
     * nothing unless this node is the leader.
     */
    public void transferLeadership(int groupId, int toNodeId, long nowMs) {
        Replica replica = replicas.get(groupId);
        if (replica != null) {
            replica.raft.transferLeadership(toNodeId, nowMs);
        }
    }

    /**
     * Forces a replica to start an election as if it had received TimeoutNow from its leader. That leader may still
     * rely on its lease, so this is a fault comparable to a clock jump (HAZARDS C6).
     *
     * @return false if the replica is the leader, or is not eligible to become it
     */
    public boolean forceElection(int groupId, long nowMs) {
        boolean hasStarted = replicas.get(groupId).raft.forceElection(nowMs);
        if (hasStarted) {
            observer.onElectionForced(groupId);
        }
        return hasStarted;
    }

    /** Discards all applied entries of a log. A follower that is missing one of them then needs a snapshot. */
    public void compactLog(int groupId) {
        Replica replica = replicas.get(groupId);
        long lastApplied = replica.status().lastApplied();
        if (replica.compactLog(lastApplied)) {
            observer.onLogCompacted(groupId, lastApplied);
        }
    }

    /**
     * Returns true if a leader on this node has committed entries since it last sent a message. Its followers would
     * learn of those commits only from the next heartbeat.
     */
    public boolean hasUnannouncedCommits() {
        for (Replica replica : replicas.values()) {
            if (replica.hasUnannouncedCommits()) {
                return true;
            }
        }
        return false;
    }

    /**
     * Makes every leader whose followers have not been sent its latest commit index send a heartbeat in the current
     * event-loop iteration.
     */
    public void announceCommits(long nowMs) {
        for (Replica replica : replicas.values()) {
            if (replica.hasUnannouncedCommits()) {
                replica.raft.leaderState().heartbeatDueMs = nowMs;
            }
        }
    }

    // --- membership changes ---

    /**
     * Changes the membership of a group. The new configuration takes effect on each replica as soon as its entry is
     * appended. If the voters change, the group first enters joint consensus, which the leader then leaves
     * automatically (paper §6). {@link RaftStatus#members} shows the progress.
     *
     * <p>The callback completes when the change is committed. It fails with {@code TOO_BUSY} while another change is in
     * progress, or if a learner to be promoted does not know yet that it is a member.
     *
     * @param change computes the new configuration from the current one, for example
     *     {@code members -> members.withoutMember(3)}
     * @throws IllegalArgumentException if the change is not valid for the current configuration; the message gives the
     *     reason
     */
    public void changeMembers(int groupId, UnaryOperator<Members> change, CompletionCallback callback, long nowMs) {
        Replica replica = replicas.get(groupId);
        if (replica == null) {
            callback.onFailure(CompletionCallback.Failure.NOT_LEADER);
        } else {
            replica.changeMembers(change, callback, nowMs);
        }
    }

    /**
     * Returns the availability risks of passing {@code change} to {@link #changeMembers}, so that the caller can decide
     * whether to proceed. The result is empty unless this node is the group's leader.
     */
    public Set<MembershipRisk> assessMembershipRisks(int groupId, UnaryOperator<Members> change, long nowMs) {
        Replica replica = replicas.get(groupId);
        return replica == null ? Set.of() : replica.assessMembershipRisks(change, nowMs);
    }

    // --- event-loop iteration ---

    /** Fires due timers and sends the messages that do not depend on unsaved state. */
    public void tickAndCollectSaves(long nowMs) {
        saves.clear();
        nextChunkRetryMs = Long.MAX_VALUE;
        for (Replica replica : replicas.values()) {
            if (replica.pollIncomingSnapshot(observer, nowMs)) {
                nextChunkRetryMs = nowMs + STORE_RETRY_MS;
            }
            replica.raft.tick(nowMs);
            replica.ready = replica.raft.collectReady(nowMs, outbox);
            replica.reads.processPendingFollowerReads(replica.ready, nowMs);
            send(replica, replica.ready.beforeSave());
            for (Ready.SnapshotChunkRequest request : replica.ready.chunks()) {
                sendSnapshotChunk(replica, request, nowMs);
            }
            if (replica.ready.save() != null) {
                saves.add(replica.ready.save());
            }
        }
    }

    /**
     * Returns whether a snapshot transfer may start or continue. If not, the leader asks again after a timeout. Only
     * one transfer at a time may hold large rows.
     */
    private boolean mayReadSnapshot(Replica sender, int to) {
        if (!sender.hasOutgoingSnapshot(to) && isOutgoingSnapshotLimitReached()) {
            return false;
        }
        return sender.isSendingLargeSnapshotRowsTo(to)
                || replicas.values().stream().noneMatch(Replica::isSendingLargeSnapshotRows);
    }

    private boolean isOutgoingSnapshotLimitReached() {
        return replicas.values().stream()
                        .mapToLong(Replica::activeSnapshotTransferCount)
                        .sum()
                >= MAX_OUTGOING_SNAPSHOTS;
    }

    /** Returns the size of the new entries that all local leaders have sent to a node, and that it has not acknowledged. */
    public long newEntryBytesInFlightTo(int peerId, long nowMs) {
        long bytes = 0;
        for (Replica replica : replicas.values()) {
            bytes += replica.raft.isLeader() ? replica.raft.leaderState().newEntryBytesInFlightTo(peerId, nowMs) : 0;
        }
        return bytes;
    }

    /** Returns true if {@link #save} will write to disk in this iteration. */
    public boolean hasUnsavedState() {
        boolean unsaved = !saves.isEmpty();
        for (Replica replica : replicas.values()) {
            unsaved |= replica.finishingRecovery;
        }
        return unsaved;
    }

    /**
     * Persists the hard state, log entries and snapshots of all groups. The rest of the event-loop iteration relies on
     * them being durable.
     */
    public void save() {
        if (hasUnsavedState()) {
            store.save(saves);
        }
    }

    /** Sends the messages that had to wait for the disk write, applies committed entries and completes callbacks. */
    public void finishIteration(long nowMs) {
        for (Replica replica : replicas.values()) {
            if (replica.ready.save() != null && replica.ready.save().snapshot() != null) {
                replica.loadMembers();
            }
            replica.raft.onStateSaved();
            send(replica, replica.ready.afterSave());
            if (replica.finishingRecovery) {
                replica.finishingRecovery = false;
                replica.raft.eligibility.finishRecovery();
            } else if (replica.raft.canFinishRecovery()) {
                // Persist the end of recovery before the replica votes or counts toward quorums again. Otherwise a
                // crash would put the replica back into recovery, possibly at the same time as another replica.
                replica.finishingRecovery = true;
                store.markReplicaRecovered(replica.groupId);
            }
        }
        applyCommittedEntries(nowMs);
        for (Replica replica : replicas.values()) {
            replica.completeReadsAndProposals();
            replica.closeStaleSnapshotTransfers(nowMs);
        }
        logMemory.compactLogs(nowMs);
    }

    /** Returns true if the last attempt to apply committed entries was put off because the store was full. */
    public boolean isApplyDeferred() {
        return nextApplyMs != Long.MIN_VALUE;
    }

    /** Returns true if a replica has entries that are committed and durable locally, but not applied yet. */
    public boolean hasEntriesToApply() {
        for (Replica replica : replicas.values()) {
            if (replica.hasEntriesToApply()) {
                return true;
            }
        }
        return false;
    }

    /**
     * Applies as many entries as fit into one transaction. While the store is full, it applies none instead of waiting.
     */
    private void applyCommittedEntries(long nowMs) {
        nextApplyMs = Long.MIN_VALUE;
        List<Replica> applying = new ArrayList<>();
        int first = 0;
        for (Replica replica : replicas.values()) {
            if (replica.hasEntriesToApply()) {
                applying.add(replica);
                first += replica.groupId < nextGroupToApply ? 1 : 0;
            }
        }
        if (applying.isEmpty()) {
            return;
        }
        if (isStoreFull()) {
            nextApplyMs = nowMs + STORE_RETRY_MS;
            return;
        }
        Collections.rotate(applying, -first);
        List<Runnable> completions = new ArrayList<>();
        store.applyAtomically(() -> applyUntilTransactionIsFull(applying, completions));
        completions.forEach(Runnable::run);
    }

    private void applyUntilTransactionIsFull(List<Replica> applying, List<Runnable> completions) {
        nextGroupToApply = 0;
        for (Replica replica : applying) {
            completions.addAll(replica.applyCommittedEntries());
            if (store.isTransactionFull()) {
                nextGroupToApply = replica.groupId + 1;
                return;
            }
        }
    }

    private void sendSnapshotChunk(Replica replica, Ready.SnapshotChunkRequest request, long nowMs) {
        int to = request.to();
        if (!replica.prepareSnapshotChunk(to, outbox)) {
            nextChunkRetryMs = nowMs + STORE_RETRY_MS;
        } else if (outbox.tryStartSnapshotChunk(replica.groupId, to)) {
            FollowerProgress progress = replica.raft.leaderState().progressOf(to);
            progress.onSnapshotChunkSent(nowMs, request.round());
            Message chunk = mayReadSnapshot(replica, to) ? replica.nextSnapshotMessage(request, outbox) : null;
            if (chunk != null) {
                outbox.chargePiece(to, chunk.payloadBytes(), false);
                outbox.send(replica.groupId, to, chunk);
                replica.raft.leaderState().reportCopyProgress(progress, chunk.payloadBytes(), outbox);
            }
        }
    }

    private void send(Replica replica, List<OutgoingMessage> messages) {
        for (OutgoingMessage outgoing : messages) {
            if (outgoing.message() instanceof Message.AppendEntries
                    && replica.raft.isLeader()
                    && replica.raft.leaderState().isOutsideFastestQuorum(outgoing.to())) {
                outbox.sendDeferrable(replica.groupId, outgoing.to(), outgoing.message());
            } else {
                outbox.send(replica.groupId, outgoing.to(), outgoing.message());
            }
        }
    }

    /** Returns the time at which the next event-loop iteration must run if no input arrives. It may be in the past. */
    public long nextDeadlineMs() {
        long deadlineMs = nextChunkRetryMs;
        for (Replica replica : replicas.values()) {
            if (replica.hasPendingWork()) {
                return Long.MIN_VALUE;
            }
            deadlineMs = Math.min(deadlineMs, replica.raft.nextHeartbeatOrElectionMs());
            deadlineMs = Math.min(deadlineMs, replica.reads.nextFollowerReadDeadlineMs());
            if (replica.hasEntriesToApply()) {
                deadlineMs = Math.min(deadlineMs, nextApplyMs);
            }
        }
        return deadlineMs;
    }

    /**
     * Discards all partially received snapshots, whose leaders will be asked to restart the transfers. Call this only
     * between event-loop iterations.
     */
    public void abortIncomingSnapshots() {
        replicas.values().forEach(Replica::abortIncomingSnapshot);
    }

    /** Fails all pending proposals and reads. No callback is invoked afterwards (HAZARDS A9). */
    public void stop() {
        replicas.values().forEach(Replica::stop);
    }

    /** Returns the ids of the groups that have a replica on this node, in ascending order. */
    public List<Integer> groupIds() {
        return List.copyOf(replicas.keySet());
    }

    /**
     * Returns the node id of the group's leader, or 0 if the leader is unknown or this node has no replica of the
     * group.
     */
    public int leaderId(int groupId) {
        Replica replica = replicas.get(groupId);
        return replica == null ? HardState.NO_NODE : replica.raft.leaderId();
    }

    /** Returns the node to which this node is transferring the group's leadership, or 0 if there is none. */
    public int transferTargetId(int groupId) {
        Replica replica = replicas.get(groupId);
        LeaderState leaderState = replica == null ? null : replica.raft.leaderState();
        return leaderState == null ? HardState.NO_NODE : leaderState.transferTarget();
    }

    /**
     * Returns true if this node is the group's leader and has applied an entry of its own term, and therefore all
     * entries from earlier terms.
     */
    public boolean isLeaderWithNoopApplied(int groupId) {
        Replica replica = replicas.get(groupId);
        return replica != null && replica.isLeaderWithNoopApplied();
    }

    /**
     * Returns the commands that the group's local leader has proposed and not applied. Once it has {@linkplain
     * #isLeaderWithNoopApplied applied its no-op entry}, no others precede its next proposal.
     */
    public UnappliedProposals unappliedProposals(int groupId) {
        return replicas.get(groupId).unappliedProposals();
    }

    /** Returns the last {@code maxCount} runs of consecutive same-term entries in the group's log, oldest first. */
    public List<RaftStatus.TermRun> lastLogTermRanges(int groupId, int maxCount) {
        return replicas.get(groupId).raft.log.lastTermRuns(maxCount);
    }

    /** Returns the last {@code maxCount} entries of the group's log, oldest first. */
    public List<Entry> logTail(int groupId, int maxCount) {
        RaftLog log = replicas.get(groupId).raft.log;
        return log.slice(Math.max(log.firstIndex(), log.lastIndex() - maxCount + 1), log.lastIndex(), Long.MAX_VALUE);
    }

    /** Returns a copy of the current Raft state of the group's local replica. */
    public RaftStatus replicaStatus(int groupId) {
        return replicas.get(groupId).status();
    }
}
