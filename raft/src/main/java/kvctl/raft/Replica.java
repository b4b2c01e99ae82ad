package kvctl.raft;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.LinkedList;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.IntPredicate;
import java.util.function.UnaryOperator;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * This node's replica of one Raft group. It connects the Raft algorithm to the state machine, and tracks pending
 * proposals and reads as well as incoming and outgoing snapshots.
 */
final class Replica {
    private record PendingProposal(long index, long term, CompletionCallback callback) {}

    final int groupId;
    final Raft raft;
    private final StateMachine machine;
    private final RaftStore store;
    private final RaftConfig config;
    private final LogCompactionPolicy compaction;
    private final Deque<PendingProposal> proposals = new LinkedList<>();
    /**
     * Proposals that need only the leader's acknowledgement, and so complete as soon as their entries are durable
     * locally.
     */
    private final List<PendingProposal> leaderAckProposals = new LinkedList<>();

    final ReadCoordinator reads;
    private final TreeMap<Integer, OutgoingSnapshot> outgoingSnapshots = new TreeMap<>();
    private @Nullable IncomingSnapshot incomingSnapshot;
    /** The membership configuration stored with the applied state, or null if none has been stored yet. */
    private @Nullable Members storedMembers;

    private boolean stopped;

    /** The last term in which this replica has proposed a command, and the totals of that term's unapplied commands. */
    private long proposalTerm;

    private long unappliedCommands;
    private long unappliedBytes;

    /**
     * True if the recovering replica has caught up and will count toward quorums again once the next save has persisted
     * that fact (HAZARDS D4).
     */
    boolean finishingRecovery;

    Ready ready;

    Replica(int groupId, RaftConfig config, Raft raft, StateMachine machine, RaftStore store, ReadCoordinator reads) {
        this.groupId = groupId;
        this.config = config;
        this.raft = raft;
        this.machine = machine;
        this.store = store;
        this.reads = reads;
        this.compaction = new LogCompactionPolicy(raft.log, machine, config.limits());
        loadMembers();
    }

    // --- inputs ---

    void receive(int from, Message message, RaftObserver observer, long nowMs) {
        if (from == config.nodeId()) {
            return;
        }
        if (message instanceof Message.InstallSnapshot chunk) {
            if (raft.shouldAcceptSnapshotChunk(from, chunk, nowMs)) {
                receiveSnapshotChunk(from, chunk, observer);
            }
        } else {
            raft.receive(from, message, nowMs);
            if (message instanceof Message.ReadIndexReply reply) {
                reads.handleReadIndexReply(reply);
            } else if (raft.voteRefusal != null) {
                observer.onVoteRefused(groupId, from, message, raft.currentTerm(), raft.voteRefusal);
                raft.voteRefusal = null;
            }
        }
    }

    void propose(byte[] command, CompletionCallback callback) {
        propose(command, callback, proposals);
    }

    /**
     * Proposes a command that completes once it is durable on the leader. A leader that has not applied its no-op entry
     * yet may be unaware of earlier decisions, so it treats the command as a normal proposal.
     */
    void proposeWithLeaderOnlyAck(byte[] command, CompletionCallback callback) {
        propose(command, callback, isLeaderWithNoopApplied() ? leaderAckProposals : proposals);
    }

    boolean hasUnannouncedCommits() {
        return raft.isLeader() && raft.leaderState().hasUnannouncedCommits(raft.commitIndex());
    }

    /**
     * Returns true if this replica is the leader and has applied an entry of its own term. See
     * {@link MultiRaft#isLeaderWithNoopApplied}.
     */
    boolean isLeaderWithNoopApplied() {
        return raft.isLeader() && machine.lastApplied() >= raft.leaderState().noopIndex();
    }

    private void propose(byte[] command, CompletionCallback callback, Collection<PendingProposal> queue) {
        CompletionCallback.Failure rejection = raft.findProposalRejectionReason(command.length + Entry.OVERHEAD_BYTES);
        if (rejection != null) {
            callback.onFailure(rejection);
        } else {
            queue.add(new PendingProposal(raft.propose(command), raft.currentTerm(), callback));
            if (proposalTerm != raft.currentTerm()) {
                proposalTerm = raft.currentTerm();
                unappliedCommands = 0;
                unappliedBytes = 0;
            }
            countUnapplied(command, 1);
        }
    }

    private void countUnapplied(byte[] command, int sign) {
        unappliedCommands += (long) sign * machine.countCommands(command);
        unappliedBytes += (long) sign * command.length;
    }

    UnappliedProposals unappliedProposals() {
        return proposalTerm == raft.currentTerm()
                ? new UnappliedProposals(unappliedCommands, unappliedBytes)
                : UnappliedProposals.NONE;
    }

    /** Proposes a membership change. See {@link MultiRaft#changeMembers}. */
    void changeMembers(UnaryOperator<Members> change, CompletionCallback callback, long nowMs) {
        LeaderState leaderState = raft.leaderState();
        if (leaderState == null) {
            callback.onFailure(CompletionCallback.Failure.NOT_LEADER);
        } else if (!leaderState.canChangeMembers(raft.commitIndex())) {
            callback.onFailure(CompletionCallback.Failure.TOO_BUSY);
        } else {
            Members current = raft.membershipHistory().latest();
            Members next = current.transitionConfigurationFor(change.apply(current));
            if (leaderState.doNewVotersKnowTheyAreMembers(next)) {
                proposals.add(new PendingProposal(
                        leaderState.appendMembershipEntry(next, nowMs), raft.currentTerm(), callback));
            } else {
                callback.onFailure(CompletionCallback.Failure.TOO_BUSY);
            }
        }
    }

    /** Returns the availability risks of a membership change. See {@link MultiRaft#assessMembershipRisks}. */
    Set<MembershipRisk> assessMembershipRisks(UnaryOperator<Members> change, long nowMs) {
        Members next = change.apply(raft.membershipHistory().latest());
        return raft.isLeader() ? raft.leaderState().assessMembershipRisks(next, raft.commitIndex(), nowMs) : Set.of();
    }

    /**
     * Requests a linearizable read on this replica, whether it is the leader or a follower. The read fails immediately
     * while a snapshot is being received, because it would have to wait for the whole transfer (HAZARDS C11).
     */
    void readOnAnyReplica(CompletionCallback callback) {
        if (incomingSnapshot == null) {
            reads.readOnAnyReplica(callback);
        } else {
            callback.onFailure(CompletionCallback.Failure.TOO_OLD);
        }
    }

    // --- end of an event-loop iteration ---

    boolean hasEntriesToApply() {
        return raft.hasEntriesToApply(machine.lastApplied());
    }

    /**
     * Applies the next batch of committed entries. Returns the proposal completions, which the caller runs after the
     * store transaction has committed.
     */
    List<Runnable> applyCommittedEntries() {
        List<Entry> entries = raft.nextEntriesToApply(machine.lastApplied());
        List<Object> replies = machine.apply(entries);
        storeMembers();
        if (incomingSnapshot != null && machine.lastApplied() >= incomingSnapshot.lastIncludedIndex) {
            // The incoming snapshot is obsolete, because the entries that it covers have since arrived from another
            // leader.
            abortIncomingSnapshot();
        }
        List<Runnable> completions = new ArrayList<>();
        for (int i = 0; i < replies.size(); i++) {
            Entry entry = entries.get(i);
            if (entry.term() == proposalTerm && entry.kind() == Entry.EntryKind.COMMAND) {
                countUnapplied(entry.command(), -1);
            }
            PendingProposal pending = proposals.peek();
            boolean skipped = pending != null && pending.index() < entry.index();
            Invariant.check(!skipped || !raft.isLeader(), "a leader completes all proposals in log order");
            if (pending != null && pending.index() == entry.index()) {
                proposals.remove();
                Object reply = replies.get(i);
                boolean sameTerm = pending.term() == entry.term();
                completions.add(() -> {
                    if (sameTerm) {
                        pending.callback().onSuccess(pending.index(), reply);
                    } else {
                        pending.callback().onFailure(CompletionCallback.Failure.LOST_LEADERSHIP);
                    }
                });
            }
        }
        return completions;
    }

    /**
     * Loads the membership configuration from the applied state. Called at startup and after a snapshot has replaced
     * the state.
     */
    void loadMembers() {
        storedMembers = store.loadMembers(groupId);
        raft.membershipHistory().replaceHistoryUpTo(machine.lastApplied(), storedMembers);
    }

    /**
     * Stores the membership configuration with the applied state, so that it survives compaction of its log entry
     * (HAZARDS M8).
     */
    private void storeMembers() {
        Members members = raft.membershipHistory().configurationAt(machine.lastApplied());
        if (!members.equals(storedMembers)) {
            store.saveMembers(groupId, members);
            storedMembers = members;
            raft.membershipHistory().dropBefore(machine.lastApplied());
        }
    }

    /**
     * Completes the reads that are ready, and the proposals that need only the leader's acknowledgement. If leadership
     * has been lost, fails pending proposals and closes outgoing snapshots.
     */
    void completeReadsAndProposals() {
        reads.completeReads();
        completeLeaderOnlyAckProposals();
        if (!raft.isLeader() && !proposals.isEmpty()) {
            List<PendingProposal> lost = List.copyOf(proposals);
            proposals.clear();
            lost.forEach(pending -> pending.callback().onFailure(CompletionCallback.Failure.LOST_LEADERSHIP));
        }
        if (!raft.isLeader() && !outgoingSnapshots.isEmpty()) {
            outgoingSnapshots.values().forEach(OutgoingSnapshot::close);
            outgoingSnapshots.clear();
        }
    }

    /**
     * Completes the proposals that need only the leader's acknowledgement, now that this event-loop iteration has made
     * their entries durable.
     */
    private void completeLeaderOnlyAckProposals() {
        if (leaderAckProposals.isEmpty()) {
            return;
        }
        List<PendingProposal> saved = List.copyOf(leaderAckProposals);
        leaderAckProposals.clear();
        for (PendingProposal pending : saved) {
            if (raft.isLeader() && raft.currentTerm() == pending.term()) {
                pending.callback().onSuccess(pending.index(), pending.term());
            } else {
                pending.callback().onFailure(CompletionCallback.Failure.LOST_LEADERSHIP);
            }
        }
    }

    /**
     * Compacts the log if it exceeds its limits. The log is held in memory, so discarded entries that snapshot
     * receivers will still need are retained on disk with their snapshots (HAZARDS S6, S12).
     *
     * @param targetBytes the size to which the log must shrink because the node's logs use too much memory
     * @param mayWaitFor the followers for which a leader keeps large entries, as long as they keep up
     */
    void maybeCompactLog(long targetBytes, IntPredicate mayWaitFor, long nowMs) {
        if (compaction.isWithinLimits(targetBytes)) {
            return;
        }
        long upTo = compaction.lastCompactableIndex(
                targetBytes,
                () -> raft.isLeader()
                        ? raft.leaderState().lastIndexOnFollowersThatKeepUp(mayWaitFor, nowMs)
                        : Long.MAX_VALUE,
                () -> raft.isLeader() ? raft.leaderState().lastIndexSentToFollowersThatKeepUp(nowMs) : Long.MAX_VALUE);
        compactLog(upTo);
    }

    /** Discards the applied entries up to an index, and returns whether there were any. */
    boolean compactLog(long upTo) {
        long first = raft.log.firstIndex();
        if (upTo >= first) {
            List<Entry> dropped = outgoingSnapshots.isEmpty() ? List.of() : raft.log.slice(first, upTo, Long.MAX_VALUE);
            raft.maybeCompactLog(upTo);
            if (raft.log.firstIndex() > first) {
                outgoingSnapshots.values().forEach(transfer -> transfer.retainEntries(dropped, config.limits()));
            }
        }
        return raft.log.firstIndex() > first;
    }

    /** Returns true if this replica leads and has entries that it will be able to discard without new proposals. */
    boolean isReplicating(IntPredicate mayWaitFor, IntPredicate canStoreEntries, long nowMs) {
        if (!raft.isLeader()) {
            return false;
        }
        LeaderState leader = raft.leaderState();
        long lastCommittable = leader.canCommit(canStoreEntries, nowMs) ? raft.log.lastIndex() : raft.commitIndex();
        return lastCommittable
                > Math.min(machine.lastApplied(), leader.lastIndexOnFollowersThatKeepUp(mayWaitFor, nowMs));
    }

    /** Returns true if there is work for another iteration even without new input, apart from applying entries. */
    boolean hasPendingWork() {
        return reads.hasServableRead() || raft.hasPendingWork();
    }

    RaftStatus status() {
        return raft.status(machine.lastApplied());
    }

    /** Fails all pending proposals and reads and aborts all snapshot transfers. Later calls do nothing. */
    void stop() {
        if (stopped) {
            return;
        }
        stopped = true;
        List<PendingProposal> unfinished = new ArrayList<>(proposals);
        unfinished.addAll(leaderAckProposals);
        proposals.clear();
        leaderAckProposals.clear();
        unfinished.forEach(pending -> pending.callback().onFailure(CompletionCallback.Failure.STOPPED));
        reads.stop();
        outgoingSnapshots.values().forEach(OutgoingSnapshot::close);
        outgoingSnapshots.clear();
        abortIncomingSnapshot();
    }

    // --- outgoing snapshots ---

    /** A snapshot transfer to one follower. It caches the last chunk sent in case that chunk must be retransmitted. */
    private static final class OutgoingSnapshot {
        private static final int MAX_RETRIES_WITHOUT_PROGRESS = 20;

        /** Two chunks exceed this size only if they contain large rows. */
        private static final int MAX_ORDINARY_BUFFER_BYTES = 3 << 20;

        /**
         * The limit on entries retained for one follower during a snapshot transfer, as a multiple of the log's size
         * limit. Retained entries use the leader's disk space (HAZARDS A1).
         */
        private static final int MAX_RETAINED_LOG_MULTIPLE = 128;

        private final long transferId;
        private final StateMachine.SnapshotSource source;
        private final CRC32C digest = new CRC32C();

        private long offset;

        private byte[] chunk = new byte[0];
        private byte @Nullable [] nextChunk;
        private int retries;

        /** The last log index covered by the snapshot and the entries retained after it. */
        private long lastRetainedIndex;

        private long retainedBytes;
        /** The follower's match index when it was last sent entries that were retained for it during log compaction. */
        private long matchIndex;

        OutgoingSnapshot(long transferId, StateMachine.SnapshotSource source, int chunkBytes) {
            this.transferId = transferId;
            this.source = source;
            this.lastRetainedIndex = source.lastIncludedIndex();

            this.nextChunk = source.read(chunkBytes);
        }

        /**
         * Advances to the snapshot chunk that starts at {@code targetOffset}. Returns false if that chunk can no longer
         * be read.
         */
        boolean seekToChunk(long targetOffset, int chunkBytes) {
            if (nextChunk == null) {
                return false;
            }
            if (targetOffset == offset + chunk.length && (chunk.length == 0 || nextChunk.length > 0)) {

                retries = 0;

                offset = targetOffset;
                chunk = nextChunk;
                digest.update(chunk, 0, chunk.length);
                nextChunk = source.read(chunkBytes);
            } else {
                retries++;
            }
            return targetOffset == offset && nextChunk != null;
        }

        /**
         * Returns true if the transfer has been retried too often without progress, for example because the follower's
         * disk is full. No more entries are retained for a stuck transfer (HAZARDS D12).
         */
        private boolean isStuck() {
            return retries > MAX_RETRIES_WITHOUT_PROGRESS;
        }

        /**
         * Keeps entries that are being compacted from the log and that the follower will need after the snapshot. Once
         * one such entry could not be kept, later ones are not kept either, because they would follow a gap.
         */
        void retainEntries(List<Entry> dropped, RaftConfig.Limits limits) {
            List<Entry> newEntries = dropped.stream()
                    .filter(entry -> entry.index() > lastRetainedIndex)
                    .toList();
            boolean isFull = retainedBytes >= MAX_RETAINED_LOG_MULTIPLE * limits.snapshotBytes();
            if (!isStuck()
                    && !isFull
                    && !newEntries.isEmpty()
                    && newEntries.get(0).index() == lastRetainedIndex + 1) {
                source.retainEntries(newEntries);
                lastRetainedIndex += newEntries.size();
                retainedBytes += newEntries.stream().mapToLong(Entry::sizeBytes).sum();
            }
        }

        /**
         * Records that the follower is being sent the entries after {@code index} that were retained for it during log
         * compaction. This counts as a retry unless the follower's match index has advanced.
         */
        void onRetainedEntriesSent(long index) {
            chunk = new byte[0]; // The follower has installed the snapshot.
            retries = index > matchIndex ? 0 : retries + 1;
            matchIndex = index;
        }

        boolean holdsLargeRows() {
            return chunk.length + (nextChunk == null ? 0 : nextChunk.length) > MAX_ORDINARY_BUFFER_BYTES;
        }

        boolean isLastChunk() {
            return nextChunk.length == 0;
        }

        void close() {
            source.close();
        }
    }

    boolean hasOutgoingSnapshot(int nodeId) {
        return outgoingSnapshots.containsKey(nodeId);
    }

    /** Returns whether a snapshot transfer that makes progress holds large rows in memory. */
    boolean isSendingLargeSnapshotRows() {
        return outgoingSnapshots.values().stream()
                .anyMatch(transfer -> transfer.holdsLargeRows() && !transfer.isStuck());
    }

    boolean isSendingLargeSnapshotRowsTo(int nodeId) {
        return hasOutgoingSnapshot(nodeId) && outgoingSnapshots.get(nodeId).holdsLargeRows();
    }

    /** Returns false while the next chunk for a follower is being fetched from the disk. */
    boolean prepareSnapshotChunk(int to, Outbox outbox) {
        return !hasOutgoingSnapshot(to) || outgoingSnapshots.get(to).source.prepareRead(snapshotChunkBytes(to, outbox));
    }

    private int snapshotChunkBytes(int to, Outbox outbox) {
        return outbox.pieceBytes(
                to, config.limits().chunkBytes(), config.limits().maxChunkBytes());
    }

    /** Returns the number of outgoing snapshot transfers that are not stuck. */
    long activeSnapshotTransferCount() {
        return outgoingSnapshots.values().stream()
                .filter(transfer -> !transfer.isStuck())
                .count();
    }

    /**
     * Returns the next message of a snapshot transfer: the requested chunk, or retained entries if the follower has
     * already installed the snapshot. Returns null if the transfer must restart.
     */
    @Nullable
    Message nextSnapshotMessage(Ready.SnapshotChunkRequest request, Outbox outbox) {
        int chunkBytes = snapshotChunkBytes(request.to(), outbox);
        OutgoingSnapshot transfer = outgoingSnapshots.get(request.to());
        if (transfer == null || transfer.transferId != request.transferId()) {
            if (transfer != null) {
                Message catchUp = createCatchUpAppendEntries(transfer, request, outbox);
                if (catchUp != null) {
                    return catchUp;
                }
                transfer.close();
            }
            transfer = new OutgoingSnapshot(request.transferId(), machine.openSnapshot(), chunkBytes);
            outgoingSnapshots.put(request.to(), transfer);
            raft.leaderState().progressOf(request.to()).snapshotIndex = transfer.source.lastIncludedIndex();
        }
        if (!transfer.seekToChunk(request.offset(), chunkBytes)) {
            closeOutgoingSnapshot(request.to());
            raft.leaderState().restartSnapshotTransfer(request.to(), request.transferId());
            return null;
        }
        return new Message.InstallSnapshot(
                raft.currentTerm(),
                config.nodeId(),
                transfer.source.lastIncludedIndex(),
                transfer.source.lastIncludedTerm(),
                transfer.transferId,
                transfer.offset,
                transfer.chunk,
                transfer.isLastChunk(),
                transfer.isLastChunk() ? (int) transfer.digest.getValue() : 0,
                request.round());
    }

    /**
     * Returns an AppendEntries message with retained entries that bridge the gap between the follower's installed
     * snapshot and the leader's compacted log, or null if they are not available.
     */
    private @Nullable Message createCatchUpAppendEntries(
            OutgoingSnapshot transfer, Ready.SnapshotChunkRequest request, Outbox outbox) {
        FollowerProgress follower = raft.leaderState().progressOf(request.to());
        long last = follower.matchIndex;
        long included = transfer.source.lastIncludedIndex();
        if (last < included || transfer.lastRetainedIndex < raft.log.logStart().index()) {
            return null;
        }
        // Send no more entries than the follower applies in one event-loop iteration, or unapplied entries would
        // accumulate in its log (HAZARDS A1).
        int maxBytes = (int)
                Math.min(config.limits().maxMessageBytes(), config.limits().maxApplyBytes());
        List<Entry> entries =
                transfer.source.readRetainedEntries(last + 1, outbox.pieceBytes(request.to(), maxBytes, maxBytes));
        if (entries.isEmpty()) {
            return null; // The snapshot was open for too long and has expired.
        }
        transfer.onRetainedEntriesSent(last);
        follower.snapshotIndex = last + 1;
        long lastTerm = last == included
                ? transfer.source.lastIncludedTerm()
                : transfer.source.readRetainedEntries(last, 0).get(0).term();
        return new Message.AppendEntries(
                raft.currentTerm(),
                config.nodeId(),
                last,
                lastTerm,
                entries,
                raft.commitIndex(),
                raft.log.lastIndex(),
                request.round());
    }

    /**
     * Closes the snapshot transfers whose follower no longer needs a snapshot or has been unresponsive for too long.
     */
    void closeStaleSnapshotTransfers(long nowMs) {
        if (outgoingSnapshots.isEmpty()) {
            return;
        }
        outgoingSnapshots.keySet().stream()
                .filter(nodeId -> !raft.isLeader() || !raft.leaderState().shouldKeepSnapshotTransferOpen(nodeId, nowMs))
                .toList()
                .forEach(nodeId -> {
                    if (raft.isLeader()) {
                        // A transfer id identifies one specific snapshot, so assign a new id. A follower must not
                        // combine chunks of different snapshots (HAZARDS S10).
                        raft.leaderState().restartSnapshotTransfer(nodeId, outgoingSnapshots.get(nodeId).transferId);
                    }
                    closeOutgoingSnapshot(nodeId);
                });
    }

    private void closeOutgoingSnapshot(int to) {
        OutgoingSnapshot transfer = outgoingSnapshots.remove(to);
        if (transfer != null) {
            transfer.close();
        }
    }

    // --- incoming snapshots ---

    /** A snapshot that is being received from the leader. It accepts only chunks of its own transfer (HAZARDS S10). */
    private static final class IncomingSnapshot {
        private final long term;
        private final long transferId;
        private final long lastIncludedIndex;
        private final StateMachine.SnapshotSink sink;
        private final CRC32C digest = new CRC32C();
        private long offset;

        /** The last chunk of a verified snapshot that is not durable yet. It is acknowledged once the snapshot is. */
        private Message.@Nullable InstallSnapshot lastChunk;

        IncomingSnapshot(Message.InstallSnapshot first, StateMachine.SnapshotSink sink) {
            this.term = first.term();
            this.transferId = first.transferId();
            this.lastIncludedIndex = first.lastIncludedIndex();
            this.sink = sink;
        }

        /**
         * Returns true if the snapshot chunk is a delayed one from a transfer that the leader has abandoned. Transfer
         * ids increase within a term.
         */
        boolean isChunkFromOlderTransfer(Message.InstallSnapshot chunk) {
            return term == chunk.term() && transferId > chunk.transferId();
        }

        boolean isSameTransfer(Message.InstallSnapshot chunk) {
            return term == chunk.term() && transferId == chunk.transferId();
        }
    }

    private void receiveSnapshotChunk(int from, Message.InstallSnapshot chunk, RaftObserver observer) {
        if (incomingSnapshot != null && incomingSnapshot.isChunkFromOlderTransfer(chunk)) {
            return;
        }
        if (incomingSnapshot == null || !incomingSnapshot.isSameTransfer(chunk)) {
            if (chunk.offset() != 0) {
                raft.sendInstallSnapshotReply(from, chunk, 0);
                return;
            }
            abortIncomingSnapshot();
            incomingSnapshot = new IncomingSnapshot(
                    chunk, machine.startReceivingSnapshot(chunk.lastIncludedIndex(), chunk.lastIncludedTerm()));
            observer.onSnapshotStarted(groupId, chunk);
        }
        if (incomingSnapshot.lastChunk != null) {
            return;
        }
        if (chunk.offset() != incomingSnapshot.offset) {
            raft.sendInstallSnapshotReply(from, chunk, incomingSnapshot.offset);
            return;
        }
        incomingSnapshot.sink.write(chunk.data());
        incomingSnapshot.digest.update(chunk.data(), 0, chunk.data().length);
        incomingSnapshot.offset += chunk.data().length;
        if (!chunk.done()) {
            raft.sendInstallSnapshotReply(from, chunk, incomingSnapshot.offset);
        } else if ((int) incomingSnapshot.digest.getValue() != chunk.digest()) {
            abortIncomingSnapshot();
            raft.sendInstallSnapshotReply(from, chunk, 0);
        } else if (incomingSnapshot.sink.prepareInstall()) {
            installSnapshot(from, chunk, observer);
        } else {
            incomingSnapshot.lastChunk = chunk;
        }
    }

    /**
     * Installs a received snapshot once the store has made it durable in the background (HAZARDS S11). Its last chunk is
     * then checked again, as if the network had delayed it.
     *
     * @return true if a snapshot is still waiting for the store
     */
    boolean pollIncomingSnapshot(RaftObserver observer, long nowMs) {
        Message.InstallSnapshot last = incomingSnapshot == null ? null : incomingSnapshot.lastChunk;
        if (last == null) {
            return false;
        } else if (last.term() == raft.currentTerm() && !incomingSnapshot.sink.prepareInstall()) {
            return true;
        }
        if (raft.shouldAcceptSnapshotChunk(last.leaderId(), last, nowMs)) {
            installSnapshot(last.leaderId(), last, observer);
        } else {
            abortIncomingSnapshot();
        }
        return false;
    }

    private void installSnapshot(int from, Message.InstallSnapshot last, RaftObserver observer) {
        raft.installSnapshot(from, last, incomingSnapshot.sink);
        incomingSnapshot = null;
        observer.onSnapshotInstalled(groupId, last);
    }

    boolean isReceivingSnapshot() {
        return incomingSnapshot != null;
    }

    void abortIncomingSnapshot() {
        if (incomingSnapshot != null) {
            incomingSnapshot.sink.abort();
            incomingSnapshot = null;
        }
    }
}
