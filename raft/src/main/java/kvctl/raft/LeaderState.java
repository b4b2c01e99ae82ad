package kvctl.raft;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.EnumSet;
import java.util.LinkedList;
import java.util.List;
import java.util.TreeSet;
import java.util.function.IntPredicate;
import kvctl.raft.Message.AppendEntries;
import kvctl.raft.Message.AppendEntriesReply;
import kvctl.raft.Ready.OutgoingMessage;
import kvctl.raft.Ready.SnapshotChunkRequest;
import org.jspecify.annotations.Nullable;

/**
 * The volatile state and logic of a Raft leader: log replication, linearizable reads, the leader lease, membership
 * changes and leadership transfer. An instance exists only while the replica is the leader, for a single term.
 *
 * <p>Each broadcast of AppendEntries starts a numbered heartbeat round. Once a quorum has acknowledged a round, no
 * other leader can have existed when that round started.
 */
final class LeaderState {
    /** The number of election timeouts without a reply from a follower after which its snapshot transfer is aborted. */
    private static final int SNAPSHOT_MAX_IDLE_TIMEOUTS = 10;

    /**
     * The number of election timeouts within which a quorum must acknowledge a heartbeat round. The limit is generous,
     * because a leader cannot tell whether another one would be faster (HAZARDS R21).
     */
    private static final int MAX_ROUND_TIMEOUTS = 10;

    /**
     * A linearizable read that may be served once a quorum has acknowledged heartbeat round {@code round} and
     * {@code readIndex} has been applied.
     */
    record PendingRead(CompletionCallback callback, long readIndex, long round) {}

    /**
     * A follower's {@link Message.ReadIndex} request. It is confirmed like a local read, but completes with a reply
     * message instead of a callback.
     */
    private record ReadIndexRequest(int from, long token, long readIndex, long round) {}

    private final int groupId;
    private final RaftConfig config;
    private final RaftLog log;
    private final long term;
    /**
     * The index of this term's no-op entry. Until that entry is committed, the leader's commit index may be stale
     * (HAZARDS R3).
     */
    private final long noopIndex;

    /** The quorum of the current membership configuration. */
    private Quorum quorum;
    /**
     * False if the current configuration removes this leader. It then continues to lead, but does not count toward any
     * quorum (HAZARDS M5).
     */
    private boolean isVoter;

    private final List<FollowerProgress> followers = new ArrayList<>();
    private final List<CompletionCallback> queuedReads = new LinkedList<>();
    private final Deque<PendingRead> inflightReads = new LinkedList<>();
    private final List<ReadIndexRequest> queuedReadIndexRequests = new ArrayList<>();
    private final ArrayDeque<ReadIndexRequest> inflightReadIndexRequests = new ArrayDeque<>();
    private long round;

    /** The heartbeat round for which CheckQuorum has been waiting since {@link #awaitedSinceMs}. */
    private long awaitedRound;

    private long awaitedSinceMs;
    /**
     * The heartbeat round whose start time will renew the lease once a quorum acknowledges it, or 0 if there is none.
     */
    private long leaseRound;

    private long leaseRoundStartMs;
    private long leaseRoundIndex;
    /**
     * The start time of the leader lease, which is when the latest quorum-acknowledged heartbeat round for lease
     * renewal began. No other node had become leader by that time.
     */
    private long leaseStartMs = ReadFreshness.NEVER;

    private long leaseStartIndex;
    /**
     * True once TimeoutNow has been sent in this term. While in flight, that message can elect another leader even
     * though followers still hear from this one, so the lease is no longer safe (HAZARDS R14).
     */
    private boolean leaseRevoked;

    private long lastSnapshotTransferId;
    private long uncommittedBytes;
    private long appendedBytes;
    long heartbeatDueMs;

    /** The commit index that was most recently sent to followers. */
    private long lastSentCommitIndex;
    /** The target node of the leadership transfer in progress, or 0 if there is none. */
    private int transferTarget;

    private long transferDeadlineMs;
    private boolean timeoutNowSent;

    LeaderState(int groupId, RaftConfig config, RaftLog log, long commitIndex, long term, long nowMs) {
        this.groupId = groupId;
        this.config = config;
        this.log = log;
        this.term = term;
        this.noopIndex = log.lastIndex() + 1;
        this.heartbeatDueMs = nowMs;
        this.awaitedSinceMs = nowMs;
        for (long index = commitIndex + 1; index < noopIndex; index++) {
            // Entries from earlier terms also count toward the limit on uncommitted bytes (HAZARDS A1).
            uncommittedBytes += log.get(index).sizeBytes();
        }
        switchToMembership(log.members(), nowMs);
    }

    /**
     * Returns true if a heartbeat is due, and if so schedules the next one. Heartbeats are aligned to multiples of the
     * heartbeat interval, so that the heartbeats of all groups on a node share network frames.
     */
    boolean rescheduleHeartbeatIfDue(long nowMs) {
        boolean due = nowMs >= heartbeatDueMs;
        if (due) {
            heartbeatDueMs = nowMs - Math.floorMod(nowMs, config.heartbeatMs()) + config.heartbeatMs();
        }
        return due;
    }

    List<RaftStatus.FollowerStatus> followerStatuses() {
        List<RaftStatus.FollowerStatus> peers = new ArrayList<>(followers.size());
        for (FollowerProgress p : followers) {
            peers.add(new RaftStatus.FollowerStatus(
                    p.nodeId, p.matchIndex, p.nextIndex, p.mode.toString(), p.lastContactMs, p.transferOffset));
        }
        return List.copyOf(peers);
    }

    @Nullable
    FollowerProgress progressOf(int nodeId) {
        for (FollowerProgress progress : followers) {
            if (progress.nodeId == nodeId) {
                return progress;
            }
        }
        return null;
    }

    // --- membership changes ---

    /** Switches to a new membership configuration by updating the quorum and the set of tracked followers. */
    private void switchToMembership(Members members, long nowMs) {
        quorum = members.quorum();
        isVoter = quorum.nodeIds().contains(config.nodeId());
        TreeSet<Integer> nodeIds = members.nodeIds();
        followers.removeIf(progress -> !nodeIds.contains(progress.nodeId));
        for (int nodeId : nodeIds) {
            if (nodeId != config.nodeId() && progressOf(nodeId) == null) {
                followers.add(new FollowerProgress(nodeId, log.lastIndex() + 1, nowMs));
            }
        }
        followers.sort(Comparator.comparingInt(progress -> progress.nodeId));
    }

    /**
     * Returns true if a membership change may start. Only one change may be in progress, and the leader must first have
     * committed an entry of its own term (HAZARDS M1).
     */
    boolean canChangeMembers(long commitIndex) {
        return isMembershipStable(commitIndex) && isVoter && !log.members().isJoint();
    }

    private boolean isMembershipStable(long commitIndex) {
        return commitIndex >= noopIndex
                && commitIndex >= log.membershipHistory().latestIndex()
                && transferTarget == 0;
    }

    /**
     * Returns true if every learner that {@code next} promotes to voter has replicated the latest configuration entry,
     * and so knows that it is a member. Until then it grants no votes, and a group that needed those votes could never
     * elect a leader again.
     */
    boolean doNewVotersKnowTheyAreMembers(Members next) {
        long membersIndex = log.membershipHistory().latestIndex();
        return next.quorum().voters().stream()
                .filter(nodeId -> !quorum.voters().contains(nodeId))
                .map(this::progressOf)
                .allMatch(progress -> progress != null && progress.matchIndexForCommit() >= membersIndex);
    }

    /** Appends a configuration entry, which takes effect immediately (HAZARDS M3), and returns its index. */
    long appendMembershipEntry(Members next, long nowMs) {
        Entry entry = Entry.ofMembership(log.lastIndex() + 1, term, next);
        log.append(entry);
        onEntryAppended(entry);
        switchToMembership(next, nowMs);
        return entry.index();
    }

    /**
     * Returns true if the committed configuration requires a follow-up step: leaving joint consensus, or transferring
     * leadership because this leader was removed.
     */
    private boolean mustFinishMembershipChange(long commitIndex) {
        return (!isVoter || log.members().isJoint()) && isMembershipStable(commitIndex);
    }

    private void finishMembershipChange(long nowMs) {
        if (log.members().isJoint()) {
            appendMembershipEntry(log.members().leaveJointConsensus(), nowMs);
        } else {
            startLeadershipTransfer(chooseSuccessor(nowMs), nowMs);
        }
    }

    /** Returns the responsive voter with the highest match index, or 0 if there is none. */
    private int chooseSuccessor(long nowMs) {
        return followers.stream()
                .filter(progress -> quorum.voters().contains(progress.nodeId)
                        && progress.isResponsiveAndCountsInQuorum(nowMs, config))
                .max(Comparator.comparingLong(progress -> progress.matchIndex))
                .map(progress -> progress.nodeId)
                .orElse(HardState.NO_NODE);
    }

    /** Returns the availability risks of changing the membership to {@code next}. See {@link MultiRaft#assessMembershipRisks}. */
    EnumSet<MembershipRisk> assessMembershipRisks(Members next, long commitIndex, long nowMs) {
        Quorum after = next.quorum();
        EnumSet<MembershipRisk> risks = EnumSet.noneOf(MembershipRisk.class);
        if (after.voters().size() < Math.min(3, quorum.voters().size())) {
            risks.add(MembershipRisk.TOO_FEW_VOTERS);
        }
        if (Collections.disjoint(after.voters(), quorum.voters())) {
            risks.add(MembershipRisk.ALL_VOTERS_REPLACED);
        }
        if (!after.isReached(nodeId -> isSelfOrResponsiveMember(nodeId, nowMs))) {
            risks.add(MembershipRisk.QUORUM_UNRESPONSIVE);
        }
        if (!after.voters().stream()
                .allMatch(nodeId -> quorum.voters().contains(nodeId) || isFollowerCaughtUp(nodeId, commitIndex))) {
            risks.add(MembershipRisk.NEW_VOTER_LAGGING);
        }
        return risks;
    }

    private boolean isSelfOrResponsiveMember(int nodeId, long nowMs) {
        FollowerProgress progress = progressOf(nodeId);
        return nodeId == config.nodeId() || progress != null && progress.isResponsiveAndCountsInQuorum(nowMs, config);
    }

    private boolean isFollowerCaughtUp(int nodeId, long commitIndex) {
        FollowerProgress progress = progressOf(nodeId);
        return progress != null
                && progress.countsInQuorum()
                && progress.mode == FollowerProgress.ReplicationMode.REPLICATE
                && progress.nextIndex > commitIndex;
    }

    // --- proposals and commitment ---

    /**
     * Returns true if the leader must reject a proposal of this size, because a leadership transfer is in progress or
     * the limit on uncommitted bytes would be exceeded (HAZARDS A1, R14).
     */
    boolean shouldRejectProposal(int proposalBytes) {
        return transferTarget != 0
                || (uncommittedBytes > 0
                        && uncommittedBytes + proposalBytes > config.limits().maxUncommittedBytes());
    }

    int transferTarget() {
        return transferTarget;
    }

    void onEntryAppended(Entry entry) {
        uncommittedBytes += entry.sizeBytes();
        appendedBytes += entry.sizeBytes();
    }

    /** Returns the size of the new entries on their way to a follower, or 0 if it does not respond or is catching up. */
    long newEntryBytesInFlightTo(int nodeId, long nowMs) {
        FollowerProgress progress = progressOf(nodeId);
        return progress != null && !progress.isCatchingUp() && progress.isResponsive(nowMs, config)
                ? progress.inflightBytes()
                : 0;
    }

    void onEntriesCommitted(long from, long to) {
        for (long index = from; index <= to; index++) {
            uncommittedBytes -= log.get(index).sizeBytes();
        }
    }

    /**
     * Returns the highest index that is replicated on a quorum, or 0 if that entry is not from the current term (paper
     * §5.4.2).
     */
    long committableIndex() {
        long index = quorum.highestValueReachedByQuorum(nodeId -> nodeId == config.nodeId()
                ? log.lastSavedIndex()
                : progressOf(nodeId).matchIndexForCommit());
        return index >= noopIndex ? index : 0;
    }

    // --- sending to followers ---

    /**
     * Collects the AppendEntries messages and snapshot chunks that each follower should be sent now. If a heartbeat is
     * due or reads need leadership confirmed, every follower is sent a message.
     *
     * @param outbox limits the data for each follower; nothing is sent through it
     * @return true if this call started a new heartbeat round
     */
    boolean replicate(
            long commitIndex,
            boolean heartbeat,
            long nowMs,
            Outbox outbox,
            List<OutgoingMessage> out,
            List<SnapshotChunkRequest> chunks) {
        boolean broadcast = heartbeat || canAssignReadIndexes(commitIndex);
        if (broadcast) {
            round++;
            assignReadIndexes(commitIndex);
        }
        int before = out.size();
        for (FollowerProgress progress : followers) {
            long capacityBytes = outbox.capacityBytes(progress.nodeId);
            boolean sent = capacityBytes > 0
                    && switch (progress.mode) {
                        case PROBE -> maybeSendLogProbe(progress, commitIndex, outbox, out);
                        case REPLICATE -> sendPipelinedEntries(progress, commitIndex, capacityBytes, outbox, out);
                        case SNAPSHOT -> false;
                    };
            if (progress.mode == FollowerProgress.ReplicationMode.SNAPSHOT
                    && capacityBytes > 0
                    && progress.isSnapshotChunkDue(nowMs, config)) {

                chunks.add(
                        new SnapshotChunkRequest(progress.nodeId, progress.transferId, progress.transferOffset, round));
            }
            if (broadcast && !sent) {
                out.add(new OutgoingMessage(progress.nodeId, createHeartbeat(progress, commitIndex)));
            }
        }
        if (out.size() > before) {
            lastSentCommitIndex = commitIndex;
        }
        return broadcast;
    }

    /**
     * Returns true if the commit index has advanced since it was last sent to followers. See
     * {@link MultiRaft#hasUnannouncedCommits}.
     */
    boolean hasUnannouncedCommits(long commitIndex) {
        return commitIndex > lastSentCommitIndex && !followers.isEmpty();
    }

    /**
     * Sends a probe to find where the follower's log matches, unless a probe is in flight or a snapshot is needed. The
     * probe repeats the last entry that is expected to match, because two diverged logs can have equal terms but
     * different entries (HAZARDS D20).
     */
    private boolean maybeSendLogProbe(
            FollowerProgress progress, long commitIndex, Outbox outbox, List<OutgoingMessage> out) {
        if (maybeStartSnapshotTransfer(progress) || progress.awaitingReply) {
            return false;
        }
        long lastMatch = Math.max(log.firstIndex(), progress.nextIndex - 1);
        AppendEntries probe = nextEntries(progress, lastMatch, commitIndex, outbox);
        if (probe != null) {
            progress.markAwaitingReply(round);
            out.add(new OutgoingMessage(progress.nodeId, probe));
        }
        return probe != null;
    }

    private boolean sendPipelinedEntries(
            FollowerProgress progress, long commitIndex, long capacityBytes, Outbox outbox, List<OutgoingMessage> out) {
        long sentBytes = 0;
        progress.checkCaughtUp(commitIndex);
        while (sentBytes < capacityBytes
                && progress.nextIndex <= log.lastIndex()
                && !maybeStartSnapshotTransfer(progress)
                && !progress.isInflightWindowFull(config.limits())) {
            AppendEntries append = nextEntries(progress, progress.nextIndex, commitIndex, outbox);
            if (append == null) {
                break;
            }
            long bytes = append.payloadBytes();
            progress.onEntriesSent(append.prevLogIndex() + append.entries().size(), bytes);
            out.add(new OutgoingMessage(progress.nodeId, append));
            sentBytes += bytes;
        }
        return sentBytes > 0;
    }

    /** Returns a message with the entries from an index on, or null if the follower must wait for its link. */
    private @Nullable AppendEntries nextEntries(
            FollowerProgress progress, long index, long commitIndex, Outbox outbox) {
        int maxBytes = config.limits().maxMessageBytes();
        if (progress.checkCaughtUp(commitIndex)) {
            int allowedBytes = outbox.reserveEntryBytes(groupId, progress.nodeId, progress.inflightBytes(), maxBytes);
            return allowedBytes == 0 ? null : createAppendEntries(index, commitIndex, allowedBytes);
        }
        int pieceBytes = outbox.pieceBytes(progress.nodeId, maxBytes, maxBytes);
        boolean isLinkFull = pieceBytes < maxBytes && progress.inflightBytes() > pieceBytes;
        if (isLinkFull || !outbox.tryStartPiece(groupId, progress.nodeId)) {
            return null;
        }
        AppendEntries piece = createAppendEntries(index, commitIndex, pieceBytes);
        outbox.chargePiece(progress.nodeId, piece.payloadBytes(), log.members().hasVoterOnNode(progress.nodeId));
        reportCopyProgress(progress, piece.payloadBytes(), outbox);
        return piece;
    }

    void reportCopyProgress(FollowerProgress progress, long pieceBytes, Outbox outbox) {
        progress.onPieceSent(pieceBytes);
        outbox.onCopyProgress(groupId, progress.nodeId, progress.confirmedBytes(), appendedBytes, progress.isSteady());
    }

    /**
     * Returns the highest index that all followers that {@linkplain FollowerProgress#isKeepingUp keep up} have stored.
     * Discarding later entries would force one of them to receive a snapshot.
     */
    long lastIndexOnFollowersThatKeepUp(IntPredicate mayWaitFor, long nowMs) {
        long index = log.lastIndex();
        for (FollowerProgress progress : followers) {
            if (mayWaitFor.test(progress.nodeId)
                    && progress.nextIndex >= log.firstIndex()
                    && progress.isKeepingUp(log.lastIndex(), nowMs, config)) {
                boolean isProbing = progress.mode == FollowerProgress.ReplicationMode.PROBE;
                index = Math.min(index, isProbing ? progress.nextIndex - 1 : progress.matchIndex);
            }
        }
        return index;
    }

    /**
     * Returns the highest index that has been sent to all followers that keep up and wait only for their link's window.
     * Such a follower has missed nothing, so it should not need a snapshot (HAZARDS A14).
     */
    long lastIndexSentToFollowersThatKeepUp(long nowMs) {
        long index = log.lastIndex();
        for (FollowerProgress progress : followers) {
            if (progress.mode == FollowerProgress.ReplicationMode.REPLICATE
                    && !progress.isCatchingUp()
                    && progress.nextIndex >= log.firstIndex()
                    && progress.isKeepingUp(log.lastIndex(), nowMs, config)) {
                index = Math.min(index, progress.nextIndex - 1);
            }
        }
        return index;
    }

    private boolean maybeStartSnapshotTransfer(FollowerProgress progress) {
        if (progress.nextIndex >= log.firstIndex()) {
            return false;
        }
        progress.enterSnapshotMode(++lastSnapshotTransferId);
        return true;
    }

    /**
     * Creates an AppendEntries message without entries. If the follower's log position is unknown, the previous log
     * index is 0, which matches every log.
     */
    private AppendEntries createHeartbeat(FollowerProgress progress, long commitIndex) {
        boolean isKnown =
                progress.mode == FollowerProgress.ReplicationMode.REPLICATE && progress.nextIndex >= log.firstIndex();
        return createAppendEntries(isKnown ? progress.nextIndex : 1, commitIndex, 0);
    }

    private AppendEntries createAppendEntries(long nextIndex, long commitIndex, int maxBytes) {
        long prevLogIndex = nextIndex - 1;
        List<Entry> entries = maxBytes == 0 ? List.of() : log.slice(nextIndex, log.lastIndex(), maxBytes);
        long prevLogTerm = prevLogIndex == 0 ? 0 : log.termAt(prevLogIndex);
        return new AppendEntries(
                term, config.nodeId(), prevLogIndex, prevLogTerm, entries, commitIndex, log.lastIndex(), round);
    }

    /**
     * Returns true if the other followers currently form the quorum, so that no client is expected to wait for a message
     * to this one. If one of them falls behind, this follower's next reply comes first and ends that state.
     */
    boolean isOutsideFastestQuorum(int nodeId) {
        FollowerProgress progress = progressOf(nodeId);
        return progress != null && progress.wasLastAckRedundant && !progress.isCatchingUp() && transferTarget == 0;
    }

    // --- replies from followers ---

    /** Returns true if a reply that has not been recorded yet can neither commit an entry nor confirm a round. */
    boolean isRedundant(AppendEntriesReply reply, long commitIndex) {
        return reply.success() && reply.matchIndex() <= commitIndex && reply.round() <= highestRoundAckedByQuorum();
    }

    void recordFollowerReply(FollowerProgress progress, long replyRound, boolean countsInQuorum, long nowMs) {
        if (progress.ackedRound > 0 && nowMs - progress.lastContactMs >= config.electionTimeoutMinMs()) {
            progress.onInterrupted(nowMs, config);
        }
        progress.lastContactMs = nowMs;
        // Only a reply to a newer heartbeat round makes the follower count toward quorums again, because a delayed
        // reply may come from a replica that the follower's node has since lost (HAZARDS D11).
        progress.reportedEligible = countsInQuorum && (progress.reportedEligible || replyRound > progress.ackedRound);
        progress.ackedRound = Math.max(progress.ackedRound, replyRound);
    }

    private long highestRoundAckedByQuorum() {
        return quorum.highestValueReachedByQuorum(nodeId -> {
            if (nodeId == config.nodeId()) {
                return round;
            }
            FollowerProgress progress = progressOf(nodeId);
            return progress.countsInQuorum() ? progress.ackedRound : 0;
        });
    }

    void handleAppendEntriesReply(FollowerProgress progress, AppendEntriesReply reply) {
        progress.voteRefusalMs = reply.voteRefusalMs();
        if (reply.round() == 0) {
            return; // A reply with heartbeat round 0 is the rejection of a message from an older term, so ignore it.
        }
        if (reply.success()) {
            handleAppendSuccess(progress, reply);
        } else if (reply.matchIndex() < progress.matchIndex && reply.round() > progress.matchedRound) {
            progress.onAckedEntriesLost(log.lastIndex());
            progress.enterProbeMode(reply.matchIndex() + 1);
        } else if (progress.mode != FollowerProgress.ReplicationMode.SNAPSHOT
                && reply.conflictIndex() < progress.nextIndex) {
            if (!progress.isCatchingUp() && progress.mode == FollowerProgress.ReplicationMode.REPLICATE) {
                progress.onInterrupted(progress.lastContactMs, config);
            }
            long last = log.lastIndexWithTermAtMost(reply.conflictIndex(), reply.conflictTerm());
            boolean inLog = reply.conflictIndex() >= log.logStart().index() && log.termAt(last) <= reply.conflictTerm();
            // If the logs can match only before the start of the leader's log, the follower is sent a snapshot.
            progress.enterProbeMode(inLog ? last + 1 : log.logStart().index());
        }
    }

    private void handleAppendSuccess(FollowerProgress progress, AppendEntriesReply reply) {
        if (reply.matchIndex() >= progress.matchIndex) {
            // A heartbeat without a position succeeds even on a follower that has lost its log.
            progress.matchedRound = Math.max(progress.matchedRound, reply.round());
        }
        long index = Math.min(reply.matchIndex(), log.lastIndex());
        boolean caughtUp = switch (progress.mode) {
            case PROBE -> index >= progress.nextIndex - 1;
            case SNAPSHOT -> index >= log.logStart().index();
            case REPLICATE -> false;
        };
        progress.updateMatchIndex(index);
        if (caughtUp) {
            progress.enterReplicateMode();
        } else if (progress.mode == FollowerProgress.ReplicationMode.SNAPSHOT && index >= progress.snapshotIndex) {
            // The follower has installed this snapshot, but it needs a newer one because the leader has compacted its
            // log further in the meantime.
            progress.enterSnapshotMode(++lastSnapshotTransferId);
        } else if (progress.mode == FollowerProgress.ReplicationMode.PROBE && reply.round() > progress.requestRound) {
            // The follower answered a later heartbeat round, so the AppendEntries that probed for its log position was
            // lost.
            progress.awaitingReply = false;
        }
    }

    void handleInstallSnapshotReply(FollowerProgress progress, long transferId, long nextOffset, long replyRound) {
        if (progress.mode != FollowerProgress.ReplicationMode.SNAPSHOT || progress.transferId != transferId) {
            return;
        }
        if (nextOffset == 0) {
            progress.enterSnapshotMode(++lastSnapshotTransferId);
        }
        if (nextOffset != 0 && nextOffset <= progress.transferOffset && replyRound < progress.requestRound) {
            return; // Ignore a delayed reply to an earlier snapshot chunk (HAZARDS A5).
        }
        progress.onSnapshotChunkAcked(nextOffset);
    }

    /**
     * Returns true if the snapshot transfer to a follower should stay open. A short silence is tolerated because the
     * follower may be busy storing what it has received. After a long one the transfer is aborted, because an open
     * snapshot pins disk space (HAZARDS S6, A1).
     */
    boolean shouldKeepSnapshotTransferOpen(int nodeId, long nowMs) {
        FollowerProgress progress = progressOf(nodeId);
        long maxIdleMs = SNAPSHOT_MAX_IDLE_TIMEOUTS * (long) config.electionTimeoutMaxMs();
        return progress != null
                && progress.mode == FollowerProgress.ReplicationMode.SNAPSHOT
                && nowMs - progress.lastContactMs < maxIdleMs;
    }

    /**
     * Starts a new snapshot transfer to a follower because the snapshot of the given transfer can no longer be read.
     */
    void restartSnapshotTransfer(int nodeId, long transferId) {
        FollowerProgress progress = progressOf(nodeId);
        if (progress != null && progress.transferId == transferId) {
            progress.enterSnapshotMode(++lastSnapshotTransferId);
        }
    }

    // --- linearizable reads (thesis §6.4) ---

    boolean hasTooManyPendingReads() {
        int waiting = queuedReads.size()
                + inflightReads.size()
                + queuedReadIndexRequests.size()
                + inflightReadIndexRequests.size();
        return waiting >= config.limits().maxPendingReads();
    }

    void enqueueRead(CompletionCallback callback) {
        queuedReads.add(callback);
    }

    /**
     * Returns true if reads are waiting for a heartbeat round and the leader has committed an entry in its own term
     * (HAZARDS C1, R3).
     */
    boolean canAssignReadIndexes(long commitIndex) {
        return (!queuedReads.isEmpty() || !queuedReadIndexRequests.isEmpty()) && commitIndex >= noopIndex;
    }

    private void assignReadIndexes(long commitIndex) {
        if (commitIndex < noopIndex) {
            return;
        }
        for (CompletionCallback callback : queuedReads) {
            inflightReads.add(new PendingRead(callback, commitIndex, round));
        }
        queuedReads.clear();
        for (ReadIndexRequest request : queuedReadIndexRequests) {
            inflightReadIndexRequests.add(new ReadIndexRequest(request.from, request.token, commitIndex, round));
        }
        queuedReadIndexRequests.clear();
    }

    /**
     * Moves the reads whose heartbeat round a quorum has acknowledged to {@code confirmed}, and renews the lease if the
     * lease round has been acknowledged.
     */
    void confirmReads(List<PendingRead> confirmed) {
        if (inflightReads.isEmpty() && leaseRound == 0) {
            return;
        }
        long reached = highestRoundAckedByQuorum();
        if (leaseRound != 0 && leaseRound <= reached) {
            leaseStartMs = leaseRoundStartMs;
            leaseStartIndex = leaseRoundIndex;
            leaseRound = 0;
        }
        while (!inflightReads.isEmpty() && inflightReads.peek().round() <= reached) {
            confirmed.add(inflightReads.remove());
        }
    }

    /** Returns the callbacks of all unconfirmed reads, so that they can be failed when leadership ends (HAZARDS C3). */
    List<CompletionCallback> unconfirmedReads() {
        List<CompletionCallback> pending = new ArrayList<>();
        inflightReads.forEach(read -> pending.add(read.callback()));
        pending.addAll(queuedReads);
        return pending;
    }

    /**
     * Queues a follower's ReadIndex request, or drops it if too many reads are pending. A retransmission counts as a
     * new read, because only a heartbeat round that starts after its arrival can confirm it (HAZARDS C2).
     */
    void handleReadIndex(int from, long token) {
        if (!hasTooManyPendingReads()) {
            queuedReadIndexRequests.add(new ReadIndexRequest(from, token, 0, 0));
        }
    }

    /** Replies to the ReadIndex requests whose heartbeat round a quorum has acknowledged. */
    void sendReadIndexReplies(List<OutgoingMessage> out) {
        long reached = inflightReadIndexRequests.isEmpty() ? 0 : highestRoundAckedByQuorum();
        while (!inflightReadIndexRequests.isEmpty() && inflightReadIndexRequests.peek().round <= reached) {
            ReadIndexRequest request = inflightReadIndexRequests.remove();
            out.add(new OutgoingMessage(
                    request.from, new Message.ReadIndexReply(term, request.token, request.readIndex)));
        }
    }

    // --- leader lease (thesis §6.4.1) ---

    /**
     * Starts a lease renewal by recording the newest heartbeat round and its start time, unless an earlier renewal is
     * still awaiting acknowledgement.
     */
    void startLeaseRenewal(long commitIndex, long nowMs) {
        if (leaseRound == 0) {
            leaseRound = round;
            leaseRoundStartMs = nowMs;
            leaseRoundIndex = Math.max(noopIndex, commitIndex);
        }
    }

    /**
     * Returns true if the leader lease is valid, which means that no other node can be leader yet. A quorum heard from
     * this leader after {@link #leaseStartMs}, and each of its members then refuses to vote for a period measured on
     * its own clock (HAZARDS C6).
     */
    boolean holdsLease(long commitIndex, long nowMs) {
        long voteRefusalMs = config.electionTimeoutMinMs();
        for (FollowerProgress progress : followers) {
            if (progress.ackedRound > 0) {
                voteRefusalMs = Math.min(voteRefusalMs, progress.voteRefusalMs);
            }
        }
        return !leaseRevoked
                && commitIndex >= noopIndex
                && ReadFreshness.maxElapsedOnAnyClockMs(leaseStartMs, nowMs) < voteRefusalMs;
    }

    /** Returns the latest time at which this node is known to have been the leader, or {@link ReadFreshness#NEVER}. */
    long leaseStartMs() {
        return leaseStartMs;
    }

    /**
     * Returns a log index at or above that of every write that any leader acknowledged before the lease started
     * ({@link #leaseStartMs}).
     */
    long leaseStartIndex() {
        return leaseStartIndex;
    }

    long noopIndex() {
        return noopIndex;
    }

    // --- CheckQuorum and leadership transfer ---

    /**
     * Returns false if no quorum has replied within an election timeout (CheckQuorum, thesis §6.2), or if the replies
     * belong to very old heartbeat rounds.
     */
    boolean isQuorumActive(long nowMs) {
        if (nowMs >= heartbeatDueMs && highestRoundAckedByQuorum() >= awaitedRound) {
            awaitedRound = round + 1;
            awaitedSinceMs = nowMs;
        }
        boolean isRoundOverdue = nowMs >= heartbeatDueMs
                && nowMs - awaitedSinceMs >= MAX_ROUND_TIMEOUTS * (long) config.electionTimeoutMaxMs();
        return !isRoundOverdue && quorum.isReached(nodeId -> isSelfOrResponsiveMember(nodeId, nowMs));
    }

    /** Returns whether a quorum responds and is able to store entries. */
    boolean canCommit(IntPredicate canStoreEntries, long nowMs) {
        return quorum.isReached(nodeId -> isSelfOrResponsiveMember(nodeId, nowMs) && canStoreEntries.test(nodeId));
    }

    /**
     * Returns true if this leader has been removed from the group and its leadership transfer has either sent
     * TimeoutNow or timed out (HAZARDS M5).
     */
    boolean shouldStepDownAfterRemoval(long nowMs) {
        return !isVoter && transferTarget != 0 && (timeoutNowSent || nowMs >= transferDeadlineMs);
    }

    /** Aborts a leadership transfer that has timed out, or takes the next step of a committed membership change. */
    void tick(long commitIndex, long nowMs) {
        if (transferTarget != 0 && nowMs >= transferDeadlineMs) {
            transferTarget = 0;
        } else if (mustFinishMembershipChange(commitIndex)) {
            finishMembershipChange(nowMs);
        }
    }

    /** Returns true if the leader has work for another event-loop iteration even without new input. */
    boolean hasPendingWork(long commitIndex) {
        return canAssignReadIndexes(commitIndex) || mustFinishMembershipChange(commitIndex);
    }

    /**
     * Starts a leadership transfer to another voter, which proceeds once that voter has caught up. The transfer is
     * aborted after an election timeout.
     */
    void startLeadershipTransfer(int toNodeId, long nowMs) {
        if (toNodeId != config.nodeId() && quorum.voters().contains(toNodeId)) {
            transferTarget = toNodeId;
            transferDeadlineMs = nowMs + config.electionTimeoutMaxMs();
            timeoutNowSent = false;
        }
    }

    /**
     * Sends TimeoutNow to the target of the leadership transfer, once, as soon as its log is up to date (thesis §3.10).
     */
    void maybeSendTimeoutNow(List<OutgoingMessage> out) {
        if (transferTarget == 0 || timeoutNowSent) {
            return;
        }
        FollowerProgress target = progressOf(transferTarget);
        if (target.matchIndex == log.lastIndex() && target.countsInQuorum()) {
            timeoutNowSent = true;
            leaseRevoked = true;
            out.add(new OutgoingMessage(
                    transferTarget, new Message.TimeoutNow(term, config.nodeId(), log.lastIndex())));
        }
    }
}
