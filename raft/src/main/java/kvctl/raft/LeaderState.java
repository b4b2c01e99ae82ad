package kvctl.raft;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.List;
import java.util.TreeSet;
import kvctl.raft.Message.AppendEntries;
import kvctl.raft.Message.AppendEntriesReply;
import kvctl.raft.Ready.ChunkWanted;
import kvctl.raft.Ready.Outgoing;

/** A leader's side of replication and of linearizable reads. Exists only while the replica leads, for one term. */
final class LeaderState {
    /** Election timeouts without an answer after which a snapshot is given up. */
    private static final int SNAPSHOT_PATIENCE = 10;

    /** A read whose round has been confirmed: it may be served once {@code readIndex} is applied. */
    record Read(CompletionCallback waiter, long readIndex, long round) {}

    /** A follower's {@link Message.ReadIndex}, a read like others but for its answer. */
    private record Question(int from, long token, long readIndex, long round) {}

    private final RaftConfig config;
    private final RaftLog log;
    private final long term;
    /** Index of this term's no-op: until it is committed nothing is known of commitIndex (HAZARDS R3). */
    private final long noopIndex;

    /** Of the members in force. */
    private Quorum quorum;
    /** False if the leader is to be removed by them: it leads on, and is part of no majority (HAZARDS M5). */
    private boolean votes;

    private final List<Progress> followers = new ArrayList<>();
    private final List<CompletionCallback> arrivedReads = new ArrayList<>();
    private final ArrayDeque<Read> roundReads = new ArrayDeque<>();
    private final List<Question> arrivedQuestions = new ArrayList<>();
    private final ArrayDeque<Question> roundQuestions = new ArrayDeque<>();
    private long round;
    /** A round whose beginning is remembered until a quorum has answered; 0: none. */
    private long timedRound;

    private long timedMs;
    private long timedIndex;
    /** A quorum has answered a round that was begun then, so nobody else led by that time. */
    private long ledMs = ReadFreshness.NEVER;

    private long ledIndex;
    /** A TimeoutNow that is still on its way may make another leader while followers hear this one (HAZARDS R14). */
    private boolean leaseIsOver;

    private long transfers;
    private long uncommittedBytes;
    long heartbeatDueMs;

    /** The commit index that the last messages to followers have carried. */
    private long toldCommitIndex;
    /** Node that leadership is handed to, 0 if none. */
    private int transferTarget;

    private long transferDeadlineMs;
    private boolean timeoutNowSent;

    LeaderState(RaftConfig config, RaftLog log, long commitIndex, long term, long nowMs) {
        this.config = config;
        this.log = log;
        this.term = term;
        this.noopIndex = log.lastIndex() + 1;
        this.heartbeatDueMs = nowMs;
        for (long index = commitIndex + 1; index < noopIndex; index++) {
            uncommittedBytes += log.get(index).sizeBytes(); // The limit holds across terms (HAZARDS A1).
        }
        follow(log.members(), nowMs);
    }

    /** True if heartbeats are due. They are on the beat for all groups of a node, so that they share frames. */
    boolean beats(long nowMs) {
        boolean due = nowMs >= heartbeatDueMs;
        if (due) {
            heartbeatDueMs = nowMs - Math.floorMod(nowMs, config.heartbeatMs()) + config.heartbeatMs();
        }
        return due;
    }

    List<RaftStatus.Peer> peers() {
        List<RaftStatus.Peer> peers = new ArrayList<>(followers.size());
        for (Progress p : followers) {
            peers.add(new RaftStatus.Peer(p.nodeId, p.matchIndex, p.nextIndex, p.mode.toString(), p.lastContactMs));
        }
        return List.copyOf(peers);
    }

    Progress follower(int nodeId) {
        for (Progress progress : followers) {
            if (progress.nodeId == nodeId) {
                return progress;
            }
        }
        return null;
    }

    // --- members ---

    /** They are in force from now on. */
    private void follow(Members members, long nowMs) {
        quorum = members.quorum();
        votes = quorum.nodeIds().contains(config.nodeId());
        TreeSet<Integer> nodeIds = members.nodeIds();
        followers.removeIf(progress -> !nodeIds.contains(progress.nodeId));
        for (int nodeId : nodeIds) {
            if (nodeId != config.nodeId() && follower(nodeId) == null) {
                followers.add(new Progress(nodeId, log.lastIndex() + 1, nowMs));
            }
        }
        followers.sort(Comparator.comparingInt(progress -> progress.nodeId));
    }

    /** One change at a time, and the first when it is proven what is committed (HAZARDS M1). */
    boolean canChange(long commitIndex) {
        return isDecided(commitIndex) && votes && !log.members().isJoint();
    }

    private boolean isDecided(long commitIndex) {
        return commitIndex >= noopIndex && commitIndex >= log.configurations().latestIndex() && transferTarget == 0;
    }

    /**
     * True if each new voter holds the entry that made it a learner. Before that it gives no votes, and a group that
     * needed them would never have a leader again.
     */
    boolean isReadyFor(Members next) {
        long named = log.configurations().latestIndex();
        return next.quorum().voters().stream()
                .filter(nodeId -> !quorum.voters().contains(nodeId))
                .map(this::follower)
                .allMatch(progress -> progress != null && progress.countedMatch() >= named);
    }

    /** Appends the members that come next, which are in force at once (HAZARDS M3). */
    long change(Members next, long nowMs) {
        Entry entry = Entry.members(log.lastIndex() + 1, term, next);
        log.append(entry);
        appended(entry);
        follow(next, nowMs);
        return entry.index();
    }

    /** True if committed members demand a next step: the end of their joint configuration, or of this leadership. */
    private boolean mustSettle(long commitIndex) {
        return (!votes || log.members().isJoint()) && isDecided(commitIndex);
    }

    private void settle(long nowMs) {
        if (log.members().isJoint()) {
            change(log.members().settled(), nowMs);
        } else {
            transfer(successor(nowMs), nowMs);
        }
    }

    /** The voter that holds most of the log. */
    private int successor(long nowMs) {
        return followers.stream()
                .filter(progress -> quorum.voters().contains(progress.nodeId) && progress.hears(nowMs, config))
                .max(Comparator.comparingLong(progress -> progress.matchIndex))
                .map(progress -> progress.nodeId)
                .orElse(HardState.NOBODY);
    }

    /** See {@link MultiRaft#risks}. */
    EnumSet<MembershipRisk> risks(Members next, long commitIndex, long nowMs) {
        Quorum after = next.quorum();
        EnumSet<MembershipRisk> risks = EnumSet.noneOf(MembershipRisk.class);
        if (after.voters().size() < Math.min(3, quorum.voters().size())) {
            risks.add(MembershipRisk.FEW);
        }
        if (Collections.disjoint(after.voters(), quorum.voters())) {
            risks.add(MembershipRisk.ALL_NEW);
        }
        if (!after.reached(nodeId -> isThere(nodeId, nowMs))) {
            risks.add(MembershipRisk.SILENT);
        }
        if (!after.voters().stream()
                .allMatch(nodeId -> quorum.voters().contains(nodeId) || keepsUp(nodeId, commitIndex))) {
            risks.add(MembershipRisk.BEHIND);
        }
        return risks;
    }

    private boolean isThere(int nodeId, long nowMs) {
        Progress progress = follower(nodeId);
        return nodeId == config.nodeId() || progress != null && progress.hears(nowMs, config);
    }

    private boolean keepsUp(int nodeId, long commitIndex) {
        Progress progress = follower(nodeId);
        return progress != null
                && progress.countsInQuorums()
                && progress.mode == Progress.Mode.REPLICATE
                && progress.nextIndex > commitIndex;
    }

    // --- proposals and commitment ---

    /** True if the leader takes no more proposals for now (HAZARDS A1, R14). */
    boolean busy(int moreBytes) {
        return transferTarget != 0
                || (uncommittedBytes > 0
                        && uncommittedBytes + moreBytes > config.limits().uncommittedBytes());
    }

    void appended(Entry entry) {
        uncommittedBytes += entry.sizeBytes();
    }

    void committed(long from, long to) {
        for (long index = from; index <= to; index++) {
            uncommittedBytes -= log.get(index).sizeBytes();
        }
    }

    /** The index that may be committed: on a quorum, and of this term (paper §5.4.2); else 0. */
    long committable() {
        long index = quorum.reachedValue(nodeId ->
                nodeId == config.nodeId() ? log.savedIndex() : follower(nodeId).countedMatch());
        return index >= noopIndex ? index : 0;
    }

    // --- sending ---

    /**
     * What each follower should be sent now. A broadcast goes to all, as a heartbeat or to confirm leadership.
     *
     * @return true if a round was begun with it
     */
    boolean replicate(long commitIndex, boolean heartbeat, long nowMs, List<Outgoing> out, List<ChunkWanted> chunks) {
        boolean broadcast = heartbeat || readsCanStart(commitIndex);
        if (broadcast) {
            round++;
            startReads(commitIndex);
        }
        int before = out.size();
        for (Progress progress : followers) {
            boolean sent = switch (progress.mode) {
                case PROBE -> probe(progress, commitIndex, out);
                case REPLICATE -> pipeline(progress, commitIndex, out);
                case SNAPSHOT -> false;
            };
            if (progress.mode == Progress.Mode.SNAPSHOT && progress.chunkIsDue(nowMs, config)) {
                progress.chunkSent(nowMs, round);
                chunks.add(new ChunkWanted(progress.nodeId, progress.transferId, progress.transferOffset, round));
            }
            if (broadcast && !sent) {
                out.add(new Outgoing(progress.nodeId, heartbeat(progress, commitIndex)));
            }
        }
        toldCommitIndex = out.size() > before ? commitIndex : toldCommitIndex;
        return broadcast;
    }

    /** See {@link MultiRaft#hasUntoldCommits}. */
    boolean hasNotTold(long commitIndex) {
        return commitIndex > toldCommitIndex && !followers.isEmpty();
    }

    /** With the entry that should match: two histories can have the same terms, but not the same entries (HAZARDS D20). */
    private boolean probe(Progress progress, long commitIndex, List<Outgoing> out) {
        if (needsSnapshot(progress) || progress.waiting) {
            return false;
        }
        progress.asked(round);
        long lastMatch = Math.max(log.firstIndex(), progress.nextIndex - 1);
        out.add(new Outgoing(
                progress.nodeId, append(lastMatch, commitIndex, config.limits().messageBytes())));
        return true;
    }

    private boolean pipeline(Progress progress, long commitIndex, List<Outgoing> out) {
        boolean sent = false;
        while (progress.nextIndex <= log.lastIndex()
                && !needsSnapshot(progress)
                && !progress.windowFull(config.limits())) {
            AppendEntries append =
                    append(progress.nextIndex, commitIndex, config.limits().messageBytes());
            long bytes = 0;
            for (Entry entry : append.entries()) {
                bytes += entry.sizeBytes();
            }
            progress.sent(append.prevLogIndex() + append.entries().size(), bytes);
            out.add(new Outgoing(progress.nodeId, append));
            sent = true;
        }
        return sent;
    }

    private boolean needsSnapshot(Progress progress) {
        if (progress.nextIndex >= log.firstIndex()) {
            return false;
        }
        progress.sendSnapshot(++transfers);
        return true;
    }

    /** Without entries. Where the follower's log is unknown it claims nothing about it: index 0 matches everywhere. */
    private AppendEntries heartbeat(Progress progress, long commitIndex) {
        boolean isKnown = progress.mode == Progress.Mode.REPLICATE && progress.nextIndex >= log.firstIndex();
        return append(isKnown ? progress.nextIndex : 1, commitIndex, 0);
    }

    private AppendEntries append(long nextIndex, long commitIndex, int maxBytes) {
        long prevLogIndex = nextIndex - 1;
        List<Entry> entries = maxBytes == 0 ? List.of() : log.slice(nextIndex, log.lastIndex(), maxBytes);
        long prevLogTerm = prevLogIndex == 0 ? 0 : log.term(prevLogIndex);
        return new AppendEntries(
                term, config.nodeId(), prevLogIndex, prevLogTerm, entries, commitIndex, log.lastIndex(), round);
    }

    // --- answers ---

    void answered(Progress progress, long answeredRound, boolean counts, long nowMs) {
        progress.lastContactMs = nowMs;
        // Only news makes it count again: a late answer may be of the replica that the node had before (HAZARDS D11).
        progress.counts = counts && (progress.counts || answeredRound > progress.ackedRound);
        progress.ackedRound = Math.max(progress.ackedRound, answeredRound);
    }

    private long reachedRound() {
        return quorum.reachedValue(nodeId -> {
            if (nodeId == config.nodeId()) {
                return round;
            }
            Progress progress = follower(nodeId);
            return progress.countsInQuorums() ? progress.ackedRound : 0;
        });
    }

    void appendAnswered(Progress progress, AppendEntriesReply reply) {
        progress.refusesVotesMs = reply.refusesVotesMs();
        if (reply.round() == 0) {
            return; // Refuses a message of an older term: says nothing of this one.
        }
        if (reply.success()) {
            matched(progress, reply);
        } else if (reply.matchIndex() < progress.matchIndex && reply.round() > progress.matchedRound) {
            progress.forgot(log.lastIndex());
            progress.probeFrom(reply.matchIndex() + 1);
        } else if (progress.mode != Progress.Mode.SNAPSHOT && reply.conflictIndex() < progress.nextIndex) {
            long last = log.lastIndexOfTermAtMost(reply.conflictIndex(), reply.conflictTerm());
            boolean inLog = reply.conflictIndex() >= log.start().index() && log.term(last) <= reply.conflictTerm();
            progress.probeFrom(inLog ? last + 1 : log.start().index()); // Before the log's start: a snapshot.
        }
    }

    private void matched(Progress progress, AppendEntriesReply reply) {
        progress.matchedRound = Math.max(progress.matchedRound, reply.round());
        long index = Math.min(reply.matchIndex(), log.lastIndex());
        boolean caughtUp = switch (progress.mode) {
            case PROBE -> index >= progress.nextIndex - 1;
            case SNAPSHOT -> index >= log.start().index();
            case REPLICATE -> false;
        };
        progress.matched(index);
        if (caughtUp) {
            progress.replicate();
        } else if (progress.mode == Progress.Mode.SNAPSHOT && index >= progress.snapshotIndex) {
            progress.sendSnapshot(++transfers); // It holds this snapshot, and the log has moved on meanwhile.
        } else if (progress.mode == Progress.Mode.PROBE && reply.round() > progress.askedRound) {
            progress.waiting = false; // The probe was lost.
        }
    }

    void chunkAnswered(Progress progress, long transferId, long nextOffset, long answeredRound) {
        if (progress.mode != Progress.Mode.SNAPSHOT || progress.transferId != transferId) {
            return;
        }
        if (nextOffset == 0) {
            progress.sendSnapshot(++transfers);
        }
        if (nextOffset != 0 && nextOffset <= progress.transferOffset && answeredRound < progress.askedRound) {
            return; // An older answer that came late (HAZARDS A5).
        }
        progress.transferOffset = nextOffset;
        progress.waiting = false;
    }

    /**
     * Not to a follower that does not answer for long: an open snapshot holds disk space (HAZARDS S6, A1). For a while it may
     * be busy with what it has received.
     */
    boolean sendsSnapshotTo(int nodeId, long nowMs) {
        Progress progress = follower(nodeId);
        long patienceMs = SNAPSHOT_PATIENCE * (long) config.electionTimeoutMaxMs();
        return progress != null
                && progress.mode == Progress.Mode.SNAPSHOT
                && nowMs - progress.lastContactMs < patienceMs;
    }

    /** The snapshot of this transfer can't be read on: begin another. */
    void transferLost(int nodeId, long transferId) {
        Progress progress = follower(nodeId);
        if (progress != null && progress.transferId == transferId) {
            progress.sendSnapshot(++transfers);
        }
    }

    // --- linearizable reads (thesis §6.4) ---

    boolean tooManyReads() {
        int waiting = arrivedReads.size() + roundReads.size() + arrivedQuestions.size() + roundQuestions.size();
        return waiting >= config.limits().waitingReads();
    }

    void read(CompletionCallback waiter) {
        arrivedReads.add(waiter);
    }

    /** Reads wait that no round was begun for, and commitIndex is proven in this term (HAZARDS C1, R3). */
    boolean readsCanStart(long commitIndex) {
        return (!arrivedReads.isEmpty() || !arrivedQuestions.isEmpty()) && commitIndex >= noopIndex;
    }

    private void startReads(long commitIndex) {
        if (commitIndex < noopIndex) {
            return;
        }
        for (CompletionCallback waiter : arrivedReads) {
            roundReads.add(new Read(waiter, commitIndex, round));
        }
        arrivedReads.clear();
        for (Question question : arrivedQuestions) {
            roundQuestions.add(new Question(question.from, question.token, commitIndex, round));
        }
        arrivedQuestions.clear();
    }

    /** Moves the reads whose round a quorum has answered to {@code confirmed}. */
    void confirmReads(List<Read> confirmed) {
        if (roundReads.isEmpty() && timedRound == 0) {
            return;
        }
        long reached = reachedRound();
        if (timedRound != 0 && timedRound <= reached) {
            ledMs = timedMs;
            ledIndex = timedIndex;
            timedRound = 0;
        }
        while (!roundReads.isEmpty() && roundReads.peek().round() <= reached) {
            confirmed.add(roundReads.remove());
        }
    }

    /** Every read that is not confirmed; leadership is over (HAZARDS C3). */
    List<CompletionCallback> pendingReads() {
        List<CompletionCallback> pending = new ArrayList<>();
        roundReads.forEach(read -> pending.add(read.waiter()));
        pending.addAll(arrivedReads);
        return pending;
    }

    /** A follower asks. A repeat is a read of its own, too: only a round that begins after it can answer it (HAZARDS C2). */
    void asked(int from, long token) {
        if (!tooManyReads()) {
            arrivedQuestions.add(new Question(from, token, 0, 0));
        }
    }

    /** Answers the followers whose round a quorum has answered. */
    void answerFollowers(List<Outgoing> out) {
        long reached = roundQuestions.isEmpty() ? 0 : reachedRound();
        while (!roundQuestions.isEmpty() && roundQuestions.peek().round <= reached) {
            Question question = roundQuestions.remove();
            out.add(new Outgoing(question.from, new Message.ReadIndexReply(term, question.token, question.readIndex)));
        }
    }

    // --- the lease (thesis §6.4.1) ---

    /** The newest round is begun now; that is remembered, unless an earlier one still waits for its answers. */
    void time(long commitIndex, long nowMs) {
        if (timedRound == 0) {
            timedRound = round;
            timedMs = nowMs;
            timedIndex = Math.max(noopIndex, commitIndex);
        }
    }

    /**
     * True if nobody else can lead yet. A quorum heard this leader after {@link #ledMs}, and each of it refuses votes for some
     * time after that, by its own clock (HAZARDS C6).
     */
    boolean holdsLease(long commitIndex, long nowMs) {
        long refusesVotesMs = config.electionTimeoutMinMs();
        for (Progress progress : followers) {
            if (progress.ackedRound > 0) {
                refusesVotesMs = Math.min(refusesVotesMs, progress.refusesVotesMs);
            }
        }
        return !leaseIsOver && commitIndex >= noopIndex && ReadFreshness.longest(ledMs, nowMs) < refusesVotesMs;
    }

    /** See {@link #ledMs}. */
    long ledMs() {
        return ledMs;
    }

    /** A state that has applied it holds everything that was acknowledged before {@link #ledMs}, by whomever. */
    long ledIndex() {
        return ledIndex;
    }

    long noopIndex() {
        return noopIndex;
    }

    // --- staying in office, handing over ---

    /** False if no quorum has answered for an election timeout (CheckQuorum, thesis §6.2). */
    boolean hearsQuorum(long nowMs) {
        return quorum.reached(nodeId -> isThere(nodeId, nowMs));
    }

    /** True if the leader is removed, and has asked another one to follow, or tried to for long enough (HAZARDS M5). */
    boolean hasLeft(long nowMs) {
        return !votes && transferTarget != 0 && (timeoutNowSent || nowMs >= transferDeadlineMs);
    }

    /** Does what is due. */
    void tick(long commitIndex, long nowMs) {
        if (transferTarget != 0 && nowMs >= transferDeadlineMs) {
            transferTarget = 0;
        } else if (mustSettle(commitIndex)) {
            settle(nowMs);
        }
    }

    /** True if another turn has something to do without new input. */
    boolean hasMore(long commitIndex) {
        return readsCanStart(commitIndex) || mustSettle(commitIndex);
    }

    /** Hands over to another voter as soon as that has caught up; given up after an election timeout. */
    void transfer(int toNodeId, long nowMs) {
        if (toNodeId != config.nodeId() && quorum.voters().contains(toNodeId)) {
            transferTarget = toNodeId;
            transferDeadlineMs = nowMs + config.electionTimeoutMaxMs();
            timeoutNowSent = false;
        }
    }

    /** Asks the target for an election, once, when it holds everything (thesis §3.10). */
    void handOver(List<Outgoing> out) {
        if (transferTarget == 0 || timeoutNowSent) {
            return;
        }
        Progress target = follower(transferTarget);
        if (target.matchIndex == log.lastIndex() && target.countsInQuorums()) {
            timeoutNowSent = true;
            leaseIsOver = true;
            out.add(new Outgoing(transferTarget, new Message.TimeoutNow(term, config.nodeId(), log.lastIndex())));
        }
    }
}
