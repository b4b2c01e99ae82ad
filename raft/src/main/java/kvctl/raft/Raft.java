package kvctl.raft;

import java.util.ArrayList;
import java.util.LinkedList;
import java.util.List;
import kvctl.raft.Message.AppendEntries;
import kvctl.raft.Message.AppendEntriesReply;
import kvctl.raft.Message.InstallSnapshot;
import kvctl.raft.Message.InstallSnapshotReply;
import kvctl.raft.Message.PreVote;
import kvctl.raft.Message.PreVoteReply;
import kvctl.raft.Message.ReadIndex;
import kvctl.raft.Message.ReadIndexReply;
import kvctl.raft.Message.RequestVote;
import kvctl.raft.Message.RequestVoteReply;
import kvctl.raft.Message.TimeoutNow;
import kvctl.raft.RaftObserver.VoteRefusal;
import kvctl.raft.RaftStatus.Role;
import kvctl.raft.Ready.OutgoingMessage;
import kvctl.raft.Ready.SnapshotChunkRequest;
import org.jspecify.annotations.Nullable;

/**
 * The Raft algorithm (paper, Figure 2) for one replica of one group, implemented as a state machine without I/O or
 * callbacks. Its inputs are messages, proposals, reads and the current time. {@link MultiRaft} collects what must be
 * sent, persisted and applied. Time and randomness are passed in, so the same class runs in production and in the
 * simulator. It is not thread-safe.
 *
 * <p>In addition to Figure 2, it implements PreVote and CheckQuorum (thesis §9.6, §6.2), ReadIndex (§6.4), leadership
 * transfer (§3.10), a no-op entry at the start of each term (§6.4), pipelining (§10.2), snapshots (paper §7), and a
 * recovering mode for a replica whose disk has lost data that it had acknowledged (HAZARDS D4).
 */
final class Raft {
    private final int groupId;
    private final RaftConfig config;
    private final ElectionTimer electionTimer;
    private final RecoveryBackoff recoveryBackoff;

    // Persistent Raft state (Raft paper, Figure 2). It is saved before any message that depends on it is sent.
    private long currentTerm;
    private int votedFor;
    final RaftLog log;

    // Volatile Raft state (Raft paper, Figure 2).
    private long commitIndex;
    private Role role = Role.FOLLOWER;
    private int leaderId = HardState.NO_NODE;
    /**
     * The time until which this replica refuses to vote, so that a live leader is not deposed and can rely on its lease
     * (HAZARDS R10, C6).
     */
    private long refuseVotesUntilMs;

    /** The last leader or candidate for which this replica restarted its election timer. */
    private int lastSupportedId = HardState.NO_NODE;
    /**
     * The time until which that node gets no pre-vote, so that the other replicas have their turn first. Otherwise a
     * node with a fast clock would always ask first, and would keep restarting their timers (HAZARDS R20).
     */
    private long refuseRepeatedPreVoteUntilMs;

    /** The number of campaigns that a reply with a higher term has ended since this replica last knew a leader. */
    private int interruptedCampaigns;

    private long lastLeaderContactMs = ReadFreshness.NEVER;
    private long skippedMs;

    /** The votes received in the current election. Null unless this replica is a candidate or pre-candidate. */
    private @Nullable VoteTally votes;
    /** The leader's volatile state. Null unless this replica is the leader. */
    private @Nullable LeaderState leaderState;

    final VoterEligibility eligibility;
    /** The index up to which the local log is known to match the log of the current term's leader. */
    private long verifiedIndex;
    /**
     * The commit index last reported by the leader. It exceeds {@link #commitIndex} while the local log is missing
     * committed entries.
     */
    private long leaderCommit;

    private final CommitLagTracker commitLag = new CommitLagTracker();

    // Pending output for the next Ready: the state to persist and the messages to send in this event-loop iteration.
    private HardState savedHardState;
    private RaftStore.@Nullable LogStart newLogStart;
    private StateMachine.@Nullable SnapshotSink pendingSnapshot;
    private List<OutgoingMessage> afterSave = new ArrayList<>();

    /** The reason why the last message did not get the vote that it requested. {@link Replica} reports and clears it. */
    @Nullable
    VoteRefusal voteRefusal;

    // Linearizable reads for ReadCoordinator to complete: those confirmed by a heartbeat round, and those that failed
    // because leadership was lost.
    final List<LeaderState.PendingRead> confirmedReads = new LinkedList<>();
    final List<CompletionCallback> failedReads = new LinkedList<>();

    Raft(
            int groupId,
            RaftConfig config,
            RaftStore.RestoredState restored,
            long lastApplied,
            ElectionTimeoutSource jitter,
            long nowMs) {
        this.groupId = groupId;
        this.config = config;
        this.electionTimer = new ElectionTimer(config, jitter);
        this.recoveryBackoff = new RecoveryBackoff(config.electionTimeoutMaxMs());
        // A recovering replica increments its term so that it accepts only leaders of later terms, whose logs contain
        // everything that it may have acknowledged. A delayed message from the old term's leader could report a shorter
        // log.
        this.currentTerm = restored.hardState().currentTerm() + (restored.recovering() ? 1 : 0);
        this.votedFor =
                restored.recovering() ? HardState.NO_NODE : restored.hardState().votedFor();
        this.savedHardState = restored.hardState();
        Members initialMembers = restored.replicaId() == 0 ? Members.ofInitialVoters(config.voters()) : Members.UNKNOWN;
        this.log = new RaftLog(restored.logStart(), restored.entries(), initialMembers);
        Members.Member self = new Members.Member(config.nodeId(), restored.replicaId());
        this.eligibility = new VoterEligibility(log, self, restored.recovering());
        Invariant.check(
                lastApplied >= log.logStart().index(),
                "applied state covers all compacted entries",
                lastApplied,
                log.firstIndex());
        Invariant.check(
                lastApplied <= log.lastIndex(), "applied state is not ahead of the log", lastApplied, log.lastIndex());
        this.commitIndex = Math.max(lastApplied, Math.min(restored.commitIndex(), log.lastIndex()));
        // The replica may have heard from a leader just before it restarted, so it refuses to vote at first, unless it
        // is still in term 0.
        this.refuseVotesUntilMs = savedHardState.currentTerm() == 0 ? nowMs : nowMs + config.electionTimeoutMinMs();
        resetElectionTimer(nowMs);
    }

    // --- inputs ---

    /** Applies the rule for terms (Figure 2, rules for all servers), and then handles the message. */
    void receive(int from, Message message, long nowMs) {
        if (wouldDisruptLeader(from, message, nowMs)) {
            voteRefusal = message instanceof RequestVote ? VoteRefusal.LIVE_LEADER : null;
            return;
        }
        if (message.term() > currentTerm && !hasProposedTerm(message)) {
            boolean wasCampaigning = votes != null;
            becomeFollower(message.term(), nowMs);
            if (wasCampaigning && resumeInterruptedCampaign(message, nowMs)) {
                return;
            }
        }
        switch (message) {
            case AppendEntries append -> handleAppendEntries(from, append, nowMs);
            case AppendEntriesReply reply -> handleAppendEntriesReply(from, reply, nowMs);
            case RequestVote request -> handleRequestVote(from, request, nowMs);
            case RequestVoteReply reply -> handleRequestVoteReply(from, reply, nowMs);
            case PreVote preVote -> handlePreVote(from, preVote, nowMs);
            case PreVoteReply reply -> handlePreVoteReply(from, reply, nowMs);
            case InstallSnapshotReply reply -> handleInstallSnapshotReply(from, reply, nowMs);
            case TimeoutNow timeoutNow -> handleTimeoutNow(timeoutNow, nowMs);
            case ReadIndex readIndex -> {
                if (role == Role.LEADER && readIndex.term() == currentTerm) {
                    leaderState.handleReadIndex(from, readIndex.token());
                }
            }
            case InstallSnapshot _,
                    ReadIndexReply _ -> {} // Replica handles these, because they need the state machine.
        }
    }

    /** Fires the timers that are due: the election timeout on a follower or candidate, and CheckQuorum on a leader. */
    void tick(long nowMs) {
        if (role == Role.LEADER) {
            if (!leaderState.isQuorumActive(nowMs) || leaderState.shouldStepDownAfterRemoval(nowMs)) {
                becomeFollower(currentTerm, nowMs);
            } else {
                leaderState.tick(commitIndex, nowMs);
            }
        } else if (nowMs >= electionTimer.deadlineMs()) {
            electionTimer.rerandomize();
            if (!canCampaign()) {
                leaderId = HardState.NO_NODE;
                resetElectionTimer(nowMs);
            } else {
                startPreVote(nowMs);
            }
        }
    }

    /** Returns the time of the next heartbeat on a leader, or the election deadline otherwise. */
    long nextHeartbeatOrElectionMs() {
        return role == Role.LEADER ? leaderState.heartbeatDueMs : electionTimer.deadlineMs();
    }

    /**
     * Appends a command to the leader's log and returns its index. The caller must have called {@link #findProposalRejectionReason}
     * first.
     */
    long propose(byte[] command) {
        Entry entry = Entry.ofCommand(log.lastIndex() + 1, currentTerm, command);
        log.append(entry);
        leaderState.onEntryAppended(entry);
        return entry.index();
    }

    /** Returns the reason why a proposal of the given size must be rejected now, or null if it can be accepted. */
    CompletionCallback.@Nullable Failure findProposalRejectionReason(int bytes) {
        if (role != Role.LEADER) {
            return CompletionCallback.Failure.NOT_LEADER;
        }
        return leaderState.shouldRejectProposal(bytes) ? CompletionCallback.Failure.TOO_BUSY : null;
    }

    /**
     * Starts a leadership transfer if this replica is the leader and the target is another voter. The transfer is
     * aborted after an election timeout.
     */
    void transferLeadership(int toNodeId, long nowMs) {
        if (role == Role.LEADER) {
            leaderState.startLeadershipTransfer(toNodeId, nowMs);
        }
    }

    // --- membership (paper §6, thesis §4) ---

    MembershipHistory membershipHistory() {
        return log.membershipHistory();
    }

    private Quorum quorum() {
        return log.members().quorum();
    }

    /**
     * Returns true if this replica may start an election. It may not while a received snapshot is waiting to be saved,
     * because the membership is unknown until then.
     */
    private boolean canCampaign() {
        return pendingSnapshot == null && eligibility.canCampaign(commitIndex);
    }

    // --- elections (paper §5.2, §5.4.1; thesis §9.6) ---

    private void startPreVote(long nowMs) {
        role = Role.PRE_CANDIDATE;
        leaderId = HardState.NO_NODE;
        votes = new VoteTally();
        votes.recordVote(config.nodeId(), true);
        resetElectionTimer(nowMs);
        if (votes.hasWon(quorum())) {
            startElection(false, nowMs);
        } else {
            broadcastToVoters(new PreVote(currentTerm + 1, config.nodeId(), log.lastIndex(), log.lastTerm()));
        }
    }

    private void startElection(boolean transfer, long nowMs) {
        role = Role.CANDIDATE;
        leaderId = HardState.NO_NODE;
        enterTerm(currentTerm + 1, config.nodeId());
        votes = new VoteTally();
        votes.recordVote(config.nodeId(), true);
        resetElectionTimer(nowMs);
        if (votes.hasWon(quorum())) {
            becomeLeader(nowMs);
        } else {
            broadcastToVoters(new RequestVote(currentTerm, config.nodeId(), log.lastIndex(), log.lastTerm(), transfer));
        }
    }

    private void handlePreVote(int from, PreVote preVote, long nowMs) {
        voteRefusal = findReasonToRefuse(from, preVote, nowMs);
        if (voteRefusal == null) {
            afterSave.add(new OutgoingMessage(from, new PreVoteReply(preVote.term(), true)));
        } else {
            afterSave.add(new OutgoingMessage(from, new PreVoteReply(currentTerm, false)));
        }
    }

    /** Returns the first rule that forbids a pre-vote (thesis §9.6), or null if it is granted. */
    private @Nullable VoteRefusal findReasonToRefuse(int from, PreVote preVote, long nowMs) {
        if (hasLiveLeader(nowMs)) {
            return VoteRefusal.LIVE_LEADER;
        }
        if (preVote.term() <= currentTerm) {
            return VoteRefusal.OLDER_TERM;
        }
        if (!log.isCandidateLogUpToDate(preVote.lastLogIndex(), preVote.lastLogTerm())) {
            return VoteRefusal.OLDER_LOG;
        }
        if (!eligibility.canVoteFor(from, commitIndex)) {
            return VoteRefusal.NOT_ELIGIBLE;
        }
        // A candidate that skips a term has not timed out, but was interrupted by a replica with a higher term.
        boolean isRepeated = from == lastSupportedId && preVote.term() == currentTerm + 1;
        if (isRepeated && nowMs < refuseRepeatedPreVoteUntilMs) {
            return VoteRefusal.REPEATED_CANDIDATE;
        }
        return null;
    }

    private void handlePreVoteReply(int from, PreVoteReply reply, long nowMs) {
        // A granted pre-vote carries the proposed term, and a refused one the voter's own term.
        long expectedTerm = reply.voteGranted() ? currentTerm + 1 : currentTerm;
        if (role != Role.PRE_CANDIDATE || reply.term() != expectedTerm) {
            return;
        }
        votes.recordVote(from, reply.voteGranted());
        if (votes.hasWon(quorum())) {
            startElection(false, nowMs);
        } else if (votes.hasLost(quorum())) {
            role = Role.FOLLOWER;
            votes = null;
        }
    }

    private void handleRequestVote(int from, RequestVote request, long nowMs) {
        voteRefusal = findReasonToRefuse(from, request);
        boolean isGranted = voteRefusal == null;
        if (isGranted) {
            votedFor = request.candidateId();
            resetElectionTimerFor(from, nowMs);
        }
        afterSave.add(new OutgoingMessage(from, new RequestVoteReply(currentTerm, isGranted)));
    }

    /** Returns the first rule that forbids a vote (Figure 2, RequestVote receiver), or null if it is granted. */
    private @Nullable VoteRefusal findReasonToRefuse(int from, RequestVote request) {
        if (request.term() < currentTerm) {
            return VoteRefusal.OLDER_TERM;
        }
        if (!log.isCandidateLogUpToDate(request.lastLogIndex(), request.lastLogTerm())) {
            return VoteRefusal.OLDER_LOG;
        }
        if (!eligibility.canVoteFor(from, commitIndex)) {
            return VoteRefusal.NOT_ELIGIBLE;
        }
        if (votedFor != HardState.NO_NODE && votedFor != request.candidateId()) {
            return VoteRefusal.ALREADY_VOTED;
        }
        return null;
    }

    private void handleRequestVoteReply(int from, RequestVoteReply reply, long nowMs) {
        if (role != Role.CANDIDATE || reply.term() != currentTerm) {
            return;
        }
        votes.recordVote(from, reply.voteGranted());
        if (votes.hasWon(quorum())) {
            becomeLeader(nowMs);
        } else if (votes.hasLost(quorum())) {
            becomeFollower(currentTerm, nowMs);
        }
    }

    private void handleTimeoutNow(TimeoutNow message, long nowMs) {
        boolean canTakeOver = message.lastLogIndex() == log.lastIndex() && canCampaign();
        if (message.term() == currentTerm && role == Role.FOLLOWER && canTakeOver) {
            startElection(true, nowMs);
        }
    }

    /** Starts an election without a pre-vote. See {@link MultiRaft#forceElection}. */
    boolean forceElection(long nowMs) {
        if (role == Role.LEADER || !canCampaign()) {
            return false;
        }
        startElection(true, nowMs);
        return true;
    }

    private boolean hasLiveLeader(long nowMs) {
        return role == Role.LEADER || nowMs < refuseVotesUntilMs;
    }

    // --- exceptions to the rule for terms ---
    // They improve availability, and can be skipped on a first reading. None is necessary for the safety properties of
    // Figure 3, because Raft tolerates the loss of any message, and an election at any time.

    /** Returns whether a message has the term of an election that may never start, and not its sender's term. */
    private static boolean hasProposedTerm(Message message) {
        return message instanceof PreVote || message instanceof PreVoteReply reply && reply.voteGranted();
    }

    /** Returns whether a message is dropped, because its term could depose a leader that works. */
    private boolean wouldDisruptLeader(int from, Message message, long nowMs) {
        if (message instanceof RequestVote request) {
            // Lease reads rely on this refusal too (thesis §4.2.3, HAZARDS R10, C6).
            return !request.transfer() && hasLiveLeader(nowMs);
        }
        if (role == Role.LEADER && message instanceof AppendEntriesReply reply) {
            return recoveryBackoff.shouldDrop(from, reply, currentTerm, nowMs);
        }
        // The term of a recovering replica would otherwise bypass that backoff (HAZARDS R22).
        return isLateReply(message) && hasLiveLeader(nowMs);
    }

    private boolean isLateReply(Message message) {
        if (isVoteReply(message)) {
            return votes == null;
        }
        return message instanceof AppendEntriesReply reply && !reply.countsInQuorum();
    }

    /**
     * Starts another campaign at once if replies with higher terms keep ending them, and returns whether it did. By the
     * next timeout, a faulty replica could have raised its term again (HAZARDS R23).
     */
    private boolean resumeInterruptedCampaign(Message message, long nowMs) {
        if (isVoteReply(message) && ++interruptedCampaigns > 1 && canCampaign()) {
            startPreVote(nowMs);
            return true;
        }
        return false;
    }

    private static boolean isVoteReply(Message message) {
        return message instanceof PreVoteReply || message instanceof RequestVoteReply;
    }

    // --- role transitions ---

    private void becomeFollower(long term, long nowMs) {
        Invariant.check(term >= currentTerm, "currentTerm never decreases", term, currentTerm);
        if (term > currentTerm) {
            enterTerm(term, HardState.NO_NODE);
        }
        if (role == Role.LEADER) {
            failedReads.addAll(leaderState.unconfirmedReads());
            lastLeaderContactMs = Math.max(lastLeaderContactMs, leaderState.leaseStartMs());
            leaderState = null;
            resetElectionTimer(nowMs);
        }
        role = Role.FOLLOWER;
        leaderId = HardState.NO_NODE;
        votes = null;
    }

    private void enterTerm(long term, int vote) {
        currentTerm = term;
        votedFor = vote;
        eligibility.onNewTerm();
        verifiedIndex = 0;
    }

    private void becomeLeader(long nowMs) {
        role = Role.LEADER;
        leaderId = config.nodeId();
        interruptedCampaigns = 0;
        votes = null;
        leaderState = new LeaderState(groupId, config, log, commitIndex, currentTerm, nowMs);
        Entry noop = Entry.noop(log.lastIndex() + 1, currentTerm);
        log.append(noop);
        leaderState.onEntryAppended(noop);
    }

    private void resetElectionTimer(long nowMs) {
        electionTimer.restart(currentTerm == 0 && log.lastIndex() == 0, nowMs);
    }

    private void resetElectionTimerFor(int nodeId, long nowMs) {
        resetElectionTimer(nowMs);
        lastSupportedId = nodeId;
        refuseRepeatedPreVoteUntilMs = nowMs + config.electionTimeoutMaxMs();
    }

    // --- follower (Figure 2, AppendEntries receiver; §7) ---

    private void handleAppendEntries(int from, AppendEntries append, long nowMs) {
        if (append.term() < currentTerm) {
            rejectStaleLeader(from);
            return;
        }
        if (!eligibility.checkLeaderLogMatchesCommittedEntries(append, commitIndex)) {
            return;
        }
        onLeaderContact(append.leaderId(), nowMs);
        leaderCommit = append.leaderCommit();
        eligibility.recordCatchUpTarget(append);
        long prevLogIndex = append.prevLogIndex();
        long lastNew = prevLogIndex + append.entries().size();
        if (prevLogIndex >= commitIndex && !log.hasEntryAtIndexWithTerm(prevLogIndex, append.prevLogTerm())) {
            long conflictIndex = log.lastIndexWithTermAtMost(prevLogIndex, append.prevLogTerm());
            sendAppendEntriesReply(
                    from, false, log.lastIndex(), log.termAt(conflictIndex), conflictIndex, append.round());
            commitLag.update(commitIndex, leaderCommit, nowMs, config);
            return;
        }
        for (Entry entry : append.entries()) {
            if (entry.index() > commitIndex && !log.hasEntryAtIndexWithTerm(entry.index(), entry.term())) {
                if (entry.index() <= log.lastIndex()) {
                    log.truncateFrom(entry.index());
                }
                log.append(entry);
            }
        }
        verifiedIndex = Math.max(verifiedIndex, lastNew);
        commitIndex = Math.max(commitIndex, Math.min(append.leaderCommit(), lastNew));
        commitLag.update(commitIndex, leaderCommit, nowMs, config);
        acknowledgeEntries(from, append.round());
    }

    /**
     * Rejects a message from the leader of an older term. The reply carries heartbeat round 0, so that it cannot
     * confirm a round if the same node also leads the newer term (HAZARDS C2).
     */
    private void rejectStaleLeader(int from) {
        sendAppendEntriesReply(from, false, log.lastIndex(), 0, 0, 0);
    }

    private void sendAppendEntriesReply(
            int to, boolean success, long matchIndex, long conflictTerm, long conflictIndex, long round) {
        int voteRefusalMs = config.electionTimeoutMinMs();
        boolean countsInQuorum = eligibility.countsInQuorum(commitIndex);
        AppendEntriesReply reply = new AppendEntriesReply(
                currentTerm, success, matchIndex, conflictTerm, conflictIndex, round, countsInQuorum, voteRefusalMs);
        afterSave.add(new OutgoingMessage(to, reply));
    }

    private void onLeaderContact(int leader, long nowMs) {
        Invariant.check(role != Role.LEADER, "one leader per term", currentTerm, leader);
        if (role != Role.FOLLOWER) {
            becomeFollower(currentTerm, nowMs);
        }
        if (leaderId != leader) {
            // Pick a new random election timeout. Replicas with short timeouts become leader first, so otherwise the
            // remaining followers would all have long timeouts.
            electionTimer.rerandomize();
        }
        leaderId = leader;
        interruptedCampaigns = 0;
        refuseVotesUntilMs = nowMs + config.electionTimeoutMinMs();
        lastLeaderContactMs = nowIncludingPausesMs(nowMs);
        resetElectionTimerFor(leader, nowMs);
    }

    /**
     * Queues a successful AppendEntries reply for all entries known to match. Consecutive acknowledgements in one
     * event-loop iteration are merged into one message, because the last one covers the earlier ones.
     */
    private void acknowledgeEntries(int to, long round) {
        long newestRound = round;
        if (!afterSave.isEmpty()) {
            OutgoingMessage last = afterSave.getLast();
            if (last.to() == to
                    && last.message() instanceof AppendEntriesReply reply
                    && reply.success()
                    && reply.term() == currentTerm) {
                newestRound = Math.max(round, reply.round());
                afterSave.removeLast();
            }
        }
        sendAppendEntriesReply(to, true, verifiedIndex, 0, 0, newestRound);
    }

    /**
     * Processes the term and leader of a received snapshot chunk, and decides whether the chunk is needed.
     *
     * @return true if the caller should add the chunk to the incoming snapshot; false if it has already been answered
     *     or must be ignored
     */
    boolean shouldAcceptSnapshotChunk(int from, InstallSnapshot chunk, long nowMs) {
        if (chunk.term() > currentTerm) {
            becomeFollower(chunk.term(), nowMs);
        }
        if (chunk.term() < currentTerm) {
            rejectStaleLeader(from);
            return false;
        }
        if (!eligibility.canInstallSnapshot(chunk, commitIndex)) {
            return false;
        }
        onLeaderContact(chunk.leaderId(), nowMs);
        if (chunk.lastIncludedIndex() <= commitIndex || pendingSnapshot != null) {
            // The snapshot is already covered by the commit index, or another one is being installed. Skip the chunk,
            // but reply with success (HAZARDS S4).
            verifiedIndex = Math.max(verifiedIndex, Math.min(chunk.lastIncludedIndex(), commitIndex));
            acknowledgeEntries(from, chunk.round());
            return false;
        }
        return true;
    }

    void sendInstallSnapshotReply(int to, InstallSnapshot chunk, long nextOffset) {
        boolean countsInQuorum = eligibility.countsInQuorum(commitIndex);
        afterSave.add(new OutgoingMessage(
                to,
                new InstallSnapshotReply(currentTerm, chunk.transferId(), nextOffset, chunk.round(), countsInQuorum)));
    }

    /**
     * Installs a completely received snapshot. It replaces the state machine's state and becomes the start of the log
     * when this event-loop iteration saves.
     */
    void installSnapshot(int from, InstallSnapshot last, StateMachine.SnapshotSink sink) {
        newLogStart = new RaftStore.LogStart(last.lastIncludedIndex(), last.lastIncludedTerm());
        pendingSnapshot = sink;
        log.moveStartTo(newLogStart);
        commitIndex = last.lastIncludedIndex();
        verifiedIndex = Math.max(verifiedIndex, commitIndex);
        acknowledgeEntries(from, last.round());
    }

    // --- leader ---

    private void handleAppendEntriesReply(int from, AppendEntriesReply reply, long nowMs) {
        FollowerProgress progress = findProgressOfReplySender(from, reply.term());
        if (progress != null) {
            progress.wasLastAckRedundant = leaderState.isRedundant(reply, commitIndex);
            leaderState.recordFollowerReply(progress, reply.round(), reply.countsInQuorum(), nowMs);
            leaderState.handleAppendEntriesReply(progress, reply);
            advanceCommitIndex();
            leaderState.confirmReads(confirmedReads);
        }
    }

    private void handleInstallSnapshotReply(int from, InstallSnapshotReply reply, long nowMs) {
        FollowerProgress progress = findProgressOfReplySender(from, reply.term());
        if (progress != null) {
            leaderState.recordFollowerReply(progress, reply.round(), reply.countsInQuorum(), nowMs);
            leaderState.handleInstallSnapshotReply(progress, reply.transferId(), reply.nextOffset(), reply.round());
            leaderState.confirmReads(confirmedReads);
        }
    }

    private @Nullable FollowerProgress findProgressOfReplySender(int from, long term) {
        return role == Role.LEADER && term == currentTerm ? leaderState.progressOf(from) : null;
    }

    private void advanceCommitIndex() {
        long committable = leaderState.committableIndex();
        if (committable > commitIndex) {
            leaderState.onEntriesCommitted(commitIndex + 1, committable);
            commitIndex = committable;
        }
    }

    // --- outputs of an event-loop iteration ---

    /**
     * Collects everything that must be sent and persisted now. The caller persists it and then calls {@link #onStateSaved}.
     */
    Ready collectReady(long nowMs, Outbox outbox) {
        List<OutgoingMessage> beforeSave = new ArrayList<>();
        List<SnapshotChunkRequest> chunks = new ArrayList<>();
        HardState hardState = new HardState(currentTerm, votedFor);
        boolean hardStateIsSaved = hardState.currentTerm() == savedHardState.currentTerm()
                && hardState.votedFor() == savedHardState.votedFor();
        if (role == Role.LEADER) {
            List<OutgoingMessage> out = hardStateIsSaved ? beforeSave : afterSave;
            boolean isHeartbeatDue = leaderState.rescheduleHeartbeatIfDue(nowMs);
            boolean hasBroadcast = leaderState.replicate(commitIndex, isHeartbeatDue, nowMs, outbox, out, chunks);
            if (hasBroadcast) {
                leaderState.startLeaseRenewal(commitIndex, nowIncludingPausesMs(nowMs));
            }
            leaderState.maybeSendTimeoutNow(out);
            leaderState.confirmReads(confirmedReads);
            leaderState.sendReadIndexReplies(out);
        }
        RaftStore.RaftStateUpdate save = collectUnsavedState(hardStateIsSaved ? null : hardState);
        Ready ready = new Ready(beforeSave, save, afterSave, chunks);
        afterSave = new ArrayList<>();
        return ready;
    }

    /** Returns the state to persist, or null if nothing has changed. */
    private RaftStore.@Nullable RaftStateUpdate collectUnsavedState(@Nullable HardState changedHardState) {
        List<Entry> unsaved = log.unsavedEntries();
        if (changedHardState == null && unsaved.isEmpty() && newLogStart == null) {
            return null;
        }
        return new RaftStore.RaftStateUpdate(groupId, changedHardState, newLogStart, unsaved, pendingSnapshot);
    }

    /** Records that the state in the last {@link Ready} is now durable. */
    void onStateSaved() {
        log.markSaved();
        savedHardState = new HardState(currentTerm, votedFor);
        newLogStart = null;
        pendingSnapshot = null;
        if (role == Role.LEADER) {
            advanceCommitIndex();
        }
    }

    boolean canFinishRecovery() {
        return eligibility.canFinishRecovery(verifiedIndex);
    }

    boolean hasEntriesToApply(long lastApplied) {
        return lastApplied < Math.min(commitIndex, log.lastSavedIndex());
    }

    /**
     * Returns the next batch of entries after {@code lastApplied} that are both committed and durable locally. The
     * batch size is bounded (HAZARDS R5, A1).
     */
    List<Entry> nextEntriesToApply(long lastApplied) {
        long to = Math.min(commitIndex, log.lastSavedIndex());
        return log.slice(lastApplied + 1, to, config.limits().maxApplyBytes());
    }

    /** Discards the applied entries up to an index, unless an earlier change of the log start is still unsaved. */
    void maybeCompactLog(long upTo) {
        if (newLogStart == null && upTo > log.logStart().index()) {
            newLogStart = new RaftStore.LogStart(upTo, log.termAt(upTo));
            log.moveStartTo(newLogStart);
        }
    }

    /** Returns true if there is work for another iteration even without new input, apart from applying entries. */
    boolean hasPendingWork() {
        return isLeader() && leaderState.hasPendingWork(commitIndex) || newLogStart != null;
    }

    // --- time including process pauses, used for leases and staleness; timers use nowMs, which may exclude pauses
    // (HAZARDS C7, C9) ---

    void addPauseTimeToLeaseClock(long ms) {
        skippedMs += ms;
    }

    long nowIncludingPausesMs(long nowMs) {
        return nowMs + skippedMs;
    }

    /**
     * Returns the real time at which this replica last heard from a leader or, as the leader, was last confirmed by a
     * quorum. Returns {@link ReadFreshness#NEVER} if neither has happened.
     */
    long lastLeaderContactMs() {
        return lastLeaderContactMs;
    }

    // --- accessors ---

    /** Returns the leader's volatile state, or null if this replica is not the leader. */
    @Nullable
    LeaderState leaderState() {
        return leaderState;
    }

    boolean isLeader() {
        return role == Role.LEADER;
    }

    int leaderId() {
        return leaderId;
    }

    long currentTerm() {
        return currentTerm;
    }

    long commitIndex() {
        return commitIndex;
    }

    RaftStatus status(long lastApplied) {
        return new RaftStatus(
                groupId,
                config.nodeId(),
                role,
                currentTerm,
                votedFor,
                leaderId,
                commitIndex,
                Math.max(commitIndex, leaderCommit),
                lastApplied,
                log.firstIndex(),
                log.lastIndex(),
                log.sizeBytes(),
                commitIndex < leaderCommit && commitLag.isBehind(),
                eligibility.isRecovering(),
                leaderId == HardState.NO_NODE ? eligibility.divergentLeaderId() : HardState.NO_NODE,
                log.members(),
                log.membershipHistory().latestIndex(),
                electionTimer.deadlineMs(),
                electionTimer.timeoutMs(),
                role == Role.LEADER ? leaderState.followerStatuses() : List.of());
    }

    private void broadcastToVoters(Message message) {
        for (int nodeId : quorum().nodeIds()) {
            if (nodeId != config.nodeId()) {
                afterSave.add(new OutgoingMessage(nodeId, message));
            }
        }
    }
}
