package kvctl.raft;

import java.util.ArrayList;
import java.util.List;
import kvctl.raft.Message.AppendEntries;
import kvctl.raft.Message.AppendEntriesReply;
import kvctl.raft.Message.InstallSnapshot;
import kvctl.raft.Message.InstallSnapshotReply;
import kvctl.raft.Message.PreVote;
import kvctl.raft.Message.PreVoteReply;
import kvctl.raft.Message.ReadIndex;
import kvctl.raft.Message.RequestVote;
import kvctl.raft.Message.RequestVoteReply;
import kvctl.raft.Message.TimeoutNow;
import kvctl.raft.RaftStatus.Role;
import kvctl.raft.Ready.ChunkWanted;
import kvctl.raft.Ready.Outgoing;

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
    private final ElectionTimer election;

    // Persistent state (Figure 2). It is saved before any message that depends on it is sent.
    private long currentTerm;
    private int votedFor;
    final RaftLog log;

    // Volatile state (Figure 2).
    private long commitIndex;
    private Role role = Role.FOLLOWER;
    private int leaderId = HardState.NOBODY;
    /**
     * The time until which this replica refuses to vote, so that a live leader is not deposed and can rely on its lease
     * (HAZARDS R10, C6).
     */
    private long votesFromMs;

    private long heardMs = ReadFreshness.NEVER;
    private long skippedMs;

    /** The votes received in the current election. Null unless this replica is a candidate or pre-candidate. */
    private VoteTally ballot;
    /** The leader's volatile state. Null unless this replica is the leader. */
    private LeaderState leadership;

    final VoterEligibility standing;
    /** The index up to which the local log is known to match the log of the current term's leader. */
    private long provenIndex;
    /**
     * The commit index last reported by the leader. It exceeds {@link #commitIndex} while the local log is missing
     * committed entries.
     */
    private long leaderCommit;

    // State from which the next Ready is built.
    private HardState savedHardState;
    private Store.LogStart newLogStart;
    private StateMachine.Sink install;
    private List<Outgoing> late = new ArrayList<>();

    // Completed reads for ReadCoordinator to drain: those confirmed by a heartbeat round, and those that failed because
    // leadership was lost.
    final List<LeaderState.Read> confirmedReads = new ArrayList<>();
    final List<CompletionCallback> failedReads = new ArrayList<>();

    Raft(int groupId, RaftConfig config, Store.Restored restored, long lastApplied, ElectionJitter lot, long nowMs) {
        this.groupId = groupId;
        this.config = config;
        this.election = new ElectionTimer(config, lot);
        // A recovering replica increments its term so that it accepts only leaders of later terms, whose logs contain
        // everything that it may have acknowledged. A delayed message from the old term's leader could report a shorter
        // log.
        this.currentTerm = restored.hardState().currentTerm() + (restored.forgetful() ? 1 : 0);
        this.votedFor =
                restored.forgetful() ? HardState.NOBODY : restored.hardState().votedFor();
        this.savedHardState = restored.hardState();
        Members founders = restored.replica() == 0 ? Members.of(config.voters()) : Members.UNKNOWN;
        this.log = new RaftLog(restored.logStart(), restored.entries(), founders);
        Members.Member self = new Members.Member(config.nodeId(), restored.replica());
        this.standing = new VoterEligibility(log, self, restored.forgetful());
        Invariant.check(
                lastApplied >= log.start().index(), "state covers the dropped log", lastApplied, log.firstIndex());
        Invariant.check(lastApplied <= log.lastIndex(), "state is not ahead of the log", lastApplied, log.lastIndex());
        this.commitIndex = Math.max(lastApplied, Math.min(restored.committed(), log.lastIndex()));
        // The replica may have heard from a leader just before it restarted, so it refuses to vote at first, unless it
        // is still in term 0.
        this.votesFromMs = savedHardState.currentTerm() == 0 ? nowMs : nowMs + config.electionTimeoutMinMs();
        resetElectionTimer(nowMs);
    }

    // --- inputs ---

    void receive(int from, Message message, long nowMs) {
        if (message instanceof PreVote preVote) {
            preVoteAsked(from, preVote, nowMs);
            return;
        }
        if (message instanceof RequestVote request && !request.transfer() && hearsLeader(nowMs)) {
            // Do not depose a live leader, and do not adopt the candidate's term either (thesis §4.2.3, HAZARDS R10).
            return;
        }
        boolean termIsReal = !(message instanceof PreVoteReply reply && reply.voteGranted());
        if (message.term() > currentTerm && termIsReal) {
            becomeFollower(message.term(), nowMs);
        }
        if (message instanceof AppendEntries append) {
            appendEntries(from, append, nowMs);
        } else if (message instanceof AppendEntriesReply reply) {
            appendAnswered(from, reply, nowMs);
        } else if (message instanceof RequestVote request) {
            voteAsked(from, request, nowMs);
        } else if (message instanceof RequestVoteReply reply) {
            voteAnswered(from, reply, nowMs);
        } else if (message instanceof PreVoteReply reply) {
            preVoteAnswered(from, reply, nowMs);
        } else if (message instanceof InstallSnapshotReply reply) {
            chunkAnswered(from, reply, nowMs);
        } else if (message instanceof TimeoutNow timeoutNow) {
            timeoutNow(timeoutNow, nowMs);
        } else if (message instanceof ReadIndex question && role == Role.LEADER && question.term() == currentTerm) {
            leadership.asked(from, question.token());
        }
    }

    /** Fires the timers that are due: the election timeout on a follower or candidate, and CheckQuorum on a leader. */
    void tick(long nowMs) {
        if (role == Role.LEADER) {
            if (!leadership.hearsQuorum(nowMs) || leadership.hasLeft(nowMs)) {
                becomeFollower(currentTerm, nowMs);
            } else {
                leadership.tick(commitIndex, nowMs);
            }
        } else if (nowMs >= election.deadlineMs()) {
            election.drawAnew();
            if (!mayLead()) {
                resetElectionTimer(nowMs);
            } else {
                campaign(nowMs);
            }
        }
    }

    /** Returns the time of the next heartbeat on a leader, or the election deadline otherwise. */
    long nextDeadlineMs() {
        return role == Role.LEADER ? leadership.heartbeatDueMs : election.deadlineMs();
    }

    /**
     * Appends a command to the leader's log and returns its index. The caller must have called {@link #checkProposal}
     * first.
     */
    long propose(byte[] command) {
        Entry entry = Entry.command(log.lastIndex() + 1, currentTerm, command);
        log.append(entry);
        leadership.appended(entry);
        return entry.index();
    }

    /** Returns the reason why a proposal of the given size must be rejected now, or null if it can be accepted. */
    CompletionCallback.Failure refusal(int bytes) {
        if (role != Role.LEADER) {
            return CompletionCallback.Failure.NOT_LEADER;
        }
        return leadership.busy(bytes) ? CompletionCallback.Failure.TOO_BUSY : null;
    }

    /**
     * Starts a leadership transfer if this replica is the leader and the target is another voter. The transfer is
     * aborted after an election timeout.
     */
    void transferLeadership(int toNodeId, long nowMs) {
        if (role == Role.LEADER) {
            leadership.transfer(toNodeId, nowMs);
        }
    }

    // --- membership (paper §6, thesis §4) ---

    MemberHistory configurations() {
        return log.configurations();
    }

    private Quorum quorum() {
        return log.members().quorum();
    }

    /**
     * Returns true if this replica may start an election. It may not while a received snapshot is waiting to be saved,
     * because the membership is unknown until then.
     */
    private boolean mayLead() {
        return install == null && standing.mayLead(commitIndex);
    }

    // --- elections (paper §5.2, §5.4.1; thesis §9.6) ---

    private void campaign(long nowMs) {
        role = Role.PRE_CANDIDATE;
        leaderId = HardState.NOBODY;
        ballot = new VoteTally();
        ballot.add(config.nodeId(), true);
        resetElectionTimer(nowMs);
        if (ballot.won(quorum())) {
            startElection(false, nowMs);
        } else {
            broadcast(new PreVote(currentTerm + 1, config.nodeId(), log.lastIndex(), log.lastTerm()));
        }
    }

    private void startElection(boolean transfer, long nowMs) {
        role = Role.CANDIDATE;
        leaderId = HardState.NOBODY;
        enterTerm(currentTerm + 1, config.nodeId());
        ballot = new VoteTally();
        ballot.add(config.nodeId(), true);
        resetElectionTimer(nowMs);
        if (ballot.won(quorum())) {
            becomeLeader(nowMs);
        } else {
            broadcast(new RequestVote(currentTerm, config.nodeId(), log.lastIndex(), log.lastTerm(), transfer));
        }
    }

    private void preVoteAsked(int from, PreVote preVote, long nowMs) {
        boolean grant = preVote.term() > currentTerm
                && standing.mayVoteFor(from, commitIndex)
                && !hearsLeader(nowMs)
                && log.isNotAheadOf(preVote.lastLogIndex(), preVote.lastLogTerm());
        late.add(new Outgoing(from, new PreVoteReply(grant ? preVote.term() : currentTerm, grant)));
    }

    private void preVoteAnswered(int from, PreVoteReply reply, long nowMs) {
        boolean thisQuestion = reply.voteGranted() ? reply.term() == currentTerm + 1 : reply.term() == currentTerm;
        if (role != Role.PRE_CANDIDATE || !thisQuestion) {
            return;
        }
        ballot.add(from, reply.voteGranted());
        if (ballot.won(quorum())) {
            startElection(false, nowMs);
        } else if (ballot.lost(quorum())) {
            role = Role.FOLLOWER;
            ballot = null;
        }
    }

    private void voteAsked(int from, RequestVote request, long nowMs) {
        boolean grant = request.term() == currentTerm
                && standing.mayVoteFor(from, commitIndex)
                && (votedFor == HardState.NOBODY || votedFor == request.candidateId())
                && log.isNotAheadOf(request.lastLogIndex(), request.lastLogTerm());
        if (grant) {
            votedFor = request.candidateId();
            resetElectionTimer(nowMs);
        }
        late.add(new Outgoing(from, new RequestVoteReply(currentTerm, grant)));
    }

    private void voteAnswered(int from, RequestVoteReply reply, long nowMs) {
        if (role != Role.CANDIDATE || reply.term() != currentTerm) {
            return;
        }
        ballot.add(from, reply.voteGranted());
        if (ballot.won(quorum())) {
            becomeLeader(nowMs);
        } else if (ballot.lost(quorum())) {
            becomeFollower(currentTerm, nowMs);
        }
    }

    private void timeoutNow(TimeoutNow message, long nowMs) {
        boolean hasAll = message.lastLogIndex() == log.lastIndex() && mayLead();
        if (message.term() == currentTerm && role == Role.FOLLOWER && hasAll) {
            startElection(true, nowMs);
        }
    }

    private boolean hearsLeader(long nowMs) {
        return role == Role.LEADER || nowMs < votesFromMs;
    }

    // --- role transitions ---

    private void becomeFollower(long term, long nowMs) {
        Invariant.check(term >= currentTerm, "currentTerm never falls", term, currentTerm);
        if (term > currentTerm) {
            enterTerm(term, HardState.NOBODY);
        }
        if (role == Role.LEADER) {
            failedReads.addAll(leadership.pendingReads());
            heardMs = Math.max(heardMs, leadership.ledMs());
            leadership = null;
            resetElectionTimer(nowMs);
        }
        role = Role.FOLLOWER;
        leaderId = HardState.NOBODY;
        ballot = null;
    }

    private void enterTerm(long term, int vote) {
        currentTerm = term;
        votedFor = vote;
        standing.termBegins();
        provenIndex = 0;
    }

    private void becomeLeader(long nowMs) {
        role = Role.LEADER;
        leaderId = config.nodeId();
        ballot = null;
        leadership = new LeaderState(config, log, commitIndex, currentTerm, nowMs);
        Entry noop = Entry.noop(log.lastIndex() + 1, currentTerm);
        log.append(noop);
        leadership.appended(noop);
    }

    private void resetElectionTimer(long nowMs) {
        election.restart(currentTerm == 0 && log.lastIndex() == 0, nowMs);
    }

    // --- follower (Figure 2, AppendEntries receiver; §7) ---

    private void appendEntries(int from, AppendEntries append, long nowMs) {
        if (append.term() < currentTerm) {
            refuseOldLeader(from);
            return;
        }
        if (!standing.agreesWith(append, commitIndex)) {
            return;
        }
        hearLeader(append.leaderId(), nowMs);
        leaderCommit = append.leaderCommit();
        standing.hears(append);
        long prevLogIndex = append.prevLogIndex();
        long lastNew = prevLogIndex + append.entries().size();
        if (prevLogIndex >= commitIndex && !log.matches(prevLogIndex, append.prevLogTerm())) {
            long conflictIndex = log.lastIndexOfTermAtMost(prevLogIndex, append.prevLogTerm());
            answer(from, false, log.lastIndex(), log.term(conflictIndex), conflictIndex, append.round());
            return;
        }
        for (Entry entry : append.entries()) {
            if (entry.index() > commitIndex && !log.matches(entry.index(), entry.term())) {
                if (entry.index() <= log.lastIndex()) {
                    log.truncateFrom(entry.index());
                }
                log.append(entry);
            }
        }
        provenIndex = Math.max(provenIndex, lastNew);
        commitIndex = Math.max(commitIndex, Math.min(append.leaderCommit(), lastNew));
        acknowledge(from, append.round());
    }

    /**
     * Rejects a message from the leader of an older term. The reply carries heartbeat round 0, so that it cannot
     * confirm a round if the same node also leads the newer term (HAZARDS C2).
     */
    private void refuseOldLeader(int from) {
        answer(from, false, log.lastIndex(), 0, 0, 0);
    }

    private void answer(int to, boolean success, long matchIndex, long conflictTerm, long conflictIndex, long round) {
        int refusesVotesMs = config.electionTimeoutMinMs();
        boolean counts = standing.counts(commitIndex);
        AppendEntriesReply reply = new AppendEntriesReply(
                currentTerm, success, matchIndex, conflictTerm, conflictIndex, round, counts, refusesVotesMs);
        late.add(new Outgoing(to, reply));
    }

    private void hearLeader(int leader, long nowMs) {
        Invariant.check(role != Role.LEADER, "one leader per term", currentTerm, leader);
        if (role != Role.FOLLOWER) {
            becomeFollower(currentTerm, nowMs);
        }
        if (leaderId != leader) {
            // Pick a new random timeout. Otherwise only replicas with long timeouts would remain once the others have
            // been leader.
            election.drawAnew();
        }
        leaderId = leader;
        votesFromMs = nowMs + config.electionTimeoutMinMs();
        heardMs = realMs(nowMs);
        resetElectionTimer(nowMs);
    }

    /**
     * Queues a successful AppendEntries reply for all entries known to match. Consecutive acknowledgements in one
     * event-loop iteration are merged into one message, because the last one covers the earlier ones.
     */
    private void acknowledge(int to, long round) {
        long newestRound = round;
        if (!late.isEmpty()) {
            Outgoing last = late.get(late.size() - 1);
            if (last.to() == to
                    && last.message() instanceof AppendEntriesReply reply
                    && reply.success()
                    && reply.term() == currentTerm) {
                newestRound = Math.max(round, reply.round());
                late.remove(late.size() - 1);
            }
        }
        answer(to, true, provenIndex, 0, 0, newestRound);
    }

    /**
     * Processes the term and leader of a received snapshot chunk, and decides whether the chunk is needed.
     *
     * @return true if the caller should add the chunk to the incoming snapshot; false if it has already been answered
     *     or must be ignored
     */
    boolean acceptsChunk(int from, InstallSnapshot chunk, long nowMs) {
        if (chunk.term() > currentTerm) {
            becomeFollower(chunk.term(), nowMs);
        }
        if (chunk.term() < currentTerm) {
            refuseOldLeader(from);
            return false;
        }
        if (!standing.mayInstall(chunk, commitIndex)) {
            return false;
        }
        hearLeader(chunk.leaderId(), nowMs);
        if (chunk.lastIncludedIndex() <= commitIndex || install != null) {
            // The snapshot is already covered by the commit index, or another one is being installed. Skip it, but
            // reply with success (HAZARDS S4).
            provenIndex = Math.max(provenIndex, Math.min(chunk.lastIncludedIndex(), commitIndex));
            acknowledge(from, chunk.round());
            return false;
        }
        return true;
    }

    void answerChunk(int to, InstallSnapshot chunk, long nextOffset) {
        boolean counts = standing.counts(commitIndex);
        late.add(new Outgoing(
                to, new InstallSnapshotReply(currentTerm, chunk.transferId(), nextOffset, chunk.round(), counts)));
    }

    /**
     * Installs a completely received snapshot. It replaces the state machine's state and becomes the start of the log
     * when this event-loop iteration saves.
     */
    void installSnapshot(int from, InstallSnapshot last, StateMachine.Sink sink) {
        newLogStart = new Store.LogStart(last.lastIncludedIndex(), last.lastIncludedTerm());
        install = sink;
        log.startAt(newLogStart);
        commitIndex = last.lastIncludedIndex();
        provenIndex = Math.max(provenIndex, commitIndex);
        acknowledge(from, last.round());
    }

    // --- leader ---

    private void appendAnswered(int from, AppendEntriesReply reply, long nowMs) {
        Progress progress = answeringFollower(from, reply.term());
        if (progress != null) {
            leadership.answered(progress, reply.round(), reply.counts(), nowMs);
            leadership.appendAnswered(progress, reply);
            advanceCommit();
            leadership.confirmReads(confirmedReads);
        }
    }

    private void chunkAnswered(int from, InstallSnapshotReply reply, long nowMs) {
        Progress progress = answeringFollower(from, reply.term());
        if (progress != null) {
            leadership.answered(progress, reply.round(), reply.counts(), nowMs);
            leadership.chunkAnswered(progress, reply.transferId(), reply.nextOffset(), reply.round());
            leadership.confirmReads(confirmedReads);
        }
    }

    private Progress answeringFollower(int from, long term) {
        return role == Role.LEADER && term == currentTerm ? leadership.follower(from) : null;
    }

    private void advanceCommit() {
        long committable = leadership.committable();
        if (committable > commitIndex) {
            leadership.committed(commitIndex + 1, committable);
            commitIndex = committable;
        }
    }

    // --- outputs of an event-loop iteration ---

    /**
     * Collects everything that must be sent and persisted now. The caller persists it and then calls {@link #onSaved}.
     */
    Ready ready(long nowMs) {
        List<Outgoing> early = new ArrayList<>();
        List<ChunkWanted> chunks = new ArrayList<>();
        HardState hardState = new HardState(currentTerm, votedFor);
        boolean promised = hardState.equals(savedHardState);
        if (role == Role.LEADER) {
            List<Outgoing> out = promised ? early : late;
            if (leadership.replicate(commitIndex, leadership.beats(nowMs), nowMs, out, chunks)) {
                leadership.time(commitIndex, realMs(nowMs));
            }
            leadership.handOver(out);
            leadership.confirmReads(confirmedReads);
            leadership.answerFollowers(out);
        }
        List<Entry> unsaved = log.unsaved();
        Store.Save save = promised && unsaved.isEmpty() && newLogStart == null
                ? null
                : new Store.Save(groupId, promised ? null : hardState, newLogStart, unsaved, install);
        Ready ready = new Ready(early, save, late, chunks);
        late = new ArrayList<>();
        return ready;
    }

    /** Records that the state in the last {@link Ready} is now durable. */
    void saved() {
        log.saved();
        savedHardState = new HardState(currentTerm, votedFor);
        newLogStart = null;
        install = null;
        if (role == Role.LEADER) {
            advanceCommit();
        }
    }

    boolean hasCaughtUp() {
        return standing.hasCaughtUp(provenIndex);
    }

    boolean hasCommitted(long lastApplied) {
        return lastApplied < Math.min(commitIndex, log.savedIndex());
    }

    /**
     * Returns the next batch of entries after {@code lastApplied} that are both committed and durable locally. The
     * batch size is bounded (HAZARDS R5, A1).
     */
    List<Entry> committed(long lastApplied) {
        long to = Math.min(commitIndex, log.savedIndex());
        return log.slice(lastApplied + 1, to, config.limits().applyBytes());
    }

    /** Discards a prefix of applied entries if the log has grown beyond its limits. */
    void compact(long lastApplied) {
        long upTo = newLogStart == null
                ? log.compactableUpTo(lastApplied, config.limits())
                : log.start().index();
        if (upTo > log.start().index()) {
            newLogStart = new Store.LogStart(upTo, log.term(upTo));
            log.startAt(newLogStart);
        }
    }

    /** Returns true if there is work for another event-loop iteration even without new input. */
    boolean hasMore(long lastApplied) {
        return leads() && leadership.hasMore(commitIndex) || newLogStart != null || hasCommitted(lastApplied);
    }

    // --- real time for leases and data ages; timers use nowMs, which may exclude process pauses (HAZARDS C7, C9) ---

    void skip(long ms) {
        skippedMs += ms;
    }

    long realMs(long nowMs) {
        return nowMs + skippedMs;
    }

    /**
     * Returns the real time at which this replica last heard from a leader or, as the leader, was last confirmed by a
     * quorum. Returns {@link ReadFreshness#NEVER} if neither has happened.
     */
    long heardMs() {
        return heardMs;
    }

    // --- accessors ---

    /** Returns the leader's volatile state, or null if this replica is not the leader. */
    LeaderState leadership() {
        return leadership;
    }

    boolean leads() {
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
                log.bytes(),
                standing.isForgetful(),
                leaderId == HardState.NOBODY ? standing.contradictedBy() : HardState.NOBODY,
                log.members(),
                log.configurations().latestIndex(),
                election.deadlineMs(),
                election.timeoutMs(),
                role == Role.LEADER ? leadership.peers() : List.of());
    }

    private void broadcast(Message message) {
        for (int nodeId : quorum().nodeIds()) {
            if (nodeId != config.nodeId()) {
                late.add(new Outgoing(nodeId, message));
            }
        }
    }
}
