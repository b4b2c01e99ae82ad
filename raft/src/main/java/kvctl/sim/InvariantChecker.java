package kvctl.sim;

import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import kvctl.raft.Entry;
import kvctl.raft.HardState;
import kvctl.raft.Members;
import kvctl.raft.Message;
import kvctl.raft.RaftStatus;

/**
 * Observes one Raft group from the outside and throws a {@link PropertyViolationException} at the first event that
 * violates a {@link RaftProperty}. It remembers everything that has ever been in any log, disk or state machine. After
 * an event it checks only the state that the event touched, because nothing else can have changed.
 *
 * <p>Log matching is checked by induction. An entry is identified by its index and term, and must have the same content
 * and the same predecessor wherever it appears. Two logs that end in the same entry are then identical.
 */
final class InvariantChecker {
    /** The content, predecessor term and storage history of the log entry with a given index and term. */
    private static final class Known {
        final Entry entry;
        final long prevTerm;
        /** The set of replicas that have ever stored the entry durably, as a bit mask; see {@link #replicaBit}. */
        long disks;

        Known(Entry entry, long prevTerm) {
            this.entry = entry;
            this.prevTerm = prevTerm;
        }
    }

    /** The last observed state of a replica since its process started. */
    private static final class Seen {
        int incarnation = -1;
        long commitIndex;
        long lastApplied;
        long currentTerm;
        boolean leading;
        /** The membership in effect after the replica's last step, and the one in effect when it became leader. */
        Members members;

        Members electedBy;
    }

    /**
     * The maximum allowed size of a log: its compaction thresholds plus an allowance for a batch that is already in
     * flight.
     */
    private final long logBytesMax;

    private final int groupId;
    private final Map<Integer, SimDisk> disks;
    private final Map<Long, Known> known = new HashMap<>();
    private final TreeMap<Long, Integer> leaders = new TreeMap<>();
    /** Maps a term to the highest index that the leader of that term committed. */
    private final TreeMap<Long, Long> committedIn = new TreeMap<>();

    /** Maps a term and a candidate to the bit mask of the replicas that voted for it; see {@link #replicaBit}. */
    private final Map<Long, Long> votes = new HashMap<>();

    private final MemberChecks members = new MemberChecks();
    private final TreeMap<Integer, Seen> seen = new TreeMap<>();
    private final ClientResultChecker answers = new ClientResultChecker();
    /** The term of the committed entry at each log index, and the state machine hash after applying that entry. */
    private long[] committedTerms = new long[64];

    private long[] stateHashes = new long[64];
    private long committed;
    private long applied;

    InvariantChecker(int groupId, Map<Integer, SimDisk> disks, long logBytesMax) {
        this.groupId = groupId;
        this.disks = disks;
        this.logBytesMax = logBytesMax;
    }

    ClientResultChecker answers() {
        return answers;
    }

    /** Returns the highest log index known to be committed. */
    long committed() {
        return committed;
    }

    /** Returns the number of terms in which a leader was elected. */
    int terms() {
        return leaders.size();
    }

    /** Returns the bit that represents, in a set of replicas, the replica currently stored on the node's disk. */
    private long bit(int nodeId) {
        return MemberChecks.bit(new Members.Member(nodeId, disks.get(nodeId).replica()));
    }

    MemberChecks members() {
        return members;
    }

    /** Returns the committed entry at {@code index}. */
    Entry committedEntry(long index) {
        return known.get(key(index, committedTerms[(int) index])).entry;
    }

    private static long key(long index, long term) {
        return index << 24 | term;
    }

    static void require(boolean holds, Property property, String what, Object... details) {
        if (!holds) {
            throw broken(property, what, details);
        }
    }

    private static Violation broken(Property property, String what, Object... details) {
        return new Violation(property, String.format(what, details));
    }

    // --- log entries ---

    /**
     * Checks the log matching property for entries that are being stored or sent, where {@code prevTerm} is the term of
     * the preceding entry.
     */
    private void entriesSeen(long prevTerm, List<Entry> entries) {
        long previous = prevTerm;
        for (Entry entry : entries) {
            Known first = known.get(key(entry.index(), entry.term()));
            if (first == null) {
                known.put(key(entry.index(), entry.term()), new Known(entry, previous));
                members.seen(entry);
            } else if (!first.entry.equals(entry) || first.prevTerm != previous) {
                require(
                        first.prevTerm == previous && MessageInfo.digest(first.entry) == MessageInfo.digest(entry),
                        Property.LOG_MATCHING,
                        "entry %s behind term %d, and elsewhere %s behind term %d",
                        entry,
                        previous,
                        first.entry,
                        first.prevTerm);
            }
            previous = entry.term();
        }
    }

    /** Resets the observed state of a node when its process starts. */
    void started(int nodeId) {
        seen.put(nodeId, new Seen());
    }

    /** Checks the leader append-only and log matching properties before a node writes a change to its disk. */
    void saving(int nodeId, DiskImage.Change change) {
        DiskImage.Group log = disks.get(nodeId).current(groupId);
        List<Entry> entries = change.entries();
        Seen replica = seen.computeIfAbsent(nodeId, id -> new Seen());
        boolean stillLeads = replica.leading
                && (change.hardState() == null || change.hardState().currentTerm() == replica.currentTerm);
        if (stillLeads) {
            require(
                    change.state() == null
                            && (entries.isEmpty() || entries.get(0).index() == log.lastIndex() + 1),
                    Property.LEADER_APPEND_ONLY,
                    "S%d leads term %d with a log up to %d and saves from %s on",
                    nodeId,
                    replica.currentTerm,
                    log.lastIndex(),
                    entries.isEmpty() ? "a snapshot" : entries.get(0));
        }
        if (entries.isEmpty()) {
            return;
        }
        long prevIndex = entries.get(0).index() - 1;
        long prevTerm = change.logStart() != null && change.logStart().index() == prevIndex
                ? change.logStart().term()
                : log.term(prevIndex);
        entriesSeen(prevTerm, entries);
    }

    void durable(int nodeId, List<Entry> entries) {
        for (Entry entry : entries) {
            Known entryKnown = known.computeIfAbsent(
                    key(entry.index(), entry.term()), id -> new Known(entry, prevTermOnDisk(nodeId, entry)));
            entryKnown.disks |= bit(nodeId);
        }
    }

    private long prevTermOnDisk(int nodeId, Entry entry) {
        return disks.get(nodeId).current(groupId).term(entry.index() - 1);
    }

    // --- messages ---

    void sent(int from, Message message) {
        SimDisk disk = disks.get(from);
        DiskImage.Group durable = disk.durable(groupId);
        if (disk.forgetful(groupId) && promises(message)) {
            throw broken(Property.FORGETFUL_ABSTAINS, "S%d sends %s", from, MessageInfo.text(message));
        }
        if (message instanceof Message.AppendEntries append) {
            leads(from, append.term());
            entriesSeen(append.prevLogTerm(), append.entries());
        }
        boolean wouldBe = message instanceof Message.PreVote
                || message instanceof Message.PreVoteReply reply && reply.voteGranted();
        boolean logIsThere = !(message instanceof Message.AppendEntriesReply reply)
                || !reply.success()
                || durable.lastIndex() >= reply.matchIndex()
                || durable.hardState.currentTerm() > reply.term();
        if (!logIsThere || !wouldBe && durable.hardState.currentTerm() < message.term()) {
            throw broken(
                    Property.DURABLE_BEFORE_SENT,
                    "S%d has term %d and a log up to %d on disk and sends %s",
                    from,
                    durable.hardState.currentTerm(),
                    durable.lastIndex(),
                    MessageInfo.text(message));
        }
        if (message instanceof Message.RequestVote request) {
            voted(from, durable.hardState, request.term(), from);
        }
    }

    /** Records a vote granted to candidate {@code to}, and checks that the vote is durable on the voter's disk. */
    void voteSent(int from, int to, Message.RequestVoteReply reply) {
        if (reply.voteGranted()) {
            votes.merge(vote(to, reply.term()), bit(from), (a, b) -> a | b);
            voted(from, disks.get(from).durable(groupId).hardState, reply.term(), to);
        }
    }

    private static long vote(int candidate, long term) {
        return key(term, candidate);
    }

    private static void voted(int voter, HardState durable, long term, int candidate) {
        require(
                durable.currentTerm() > term || durable.currentTerm() == term && durable.votedFor() == candidate,
                Property.DURABLE_BEFORE_SENT,
                "S%d votes for S%d in term %d with %s on disk",
                voter,
                candidate,
                term,
                durable);
    }

    private static boolean promises(Message message) {
        if (message instanceof Message.RequestVoteReply reply) {
            return reply.voteGranted();
        }
        if (message instanceof Message.PreVoteReply reply) {
            return reply.voteGranted();
        }
        if (message instanceof Message.AppendEntriesReply reply) {
            return reply.counts();
        }
        if (message instanceof Message.InstallSnapshotReply reply) {
            return reply.counts();
        }
        return !(message instanceof Message.TimeoutNow || message instanceof Message.ReadIndex);
    }

    // --- replicas ---

    /** Checks the Raft state of a node after each step of its event loop. */
    void stepped(int nodeId, int incarnation, RaftStatus status) {
        Seen replica = seen.computeIfAbsent(nodeId, id -> new Seen());
        if (replica.incarnation != incarnation) {
            replica.incarnation = incarnation;
            replica.commitIndex = status.commitIndex();
            replica.lastApplied = status.lastApplied();
            replica.currentTerm = status.currentTerm();
            replica.members = status.members();
        }
        if (status.commitIndex() < replica.commitIndex
                || status.lastApplied() < replica.lastApplied
                || status.currentTerm() < replica.currentTerm
                || status.lastApplied() > status.commitIndex()
                || status.commitIndex() > status.lastLogIndex()) {
            throw broken(
                    Property.COMMIT_MONOTONE,
                    "S%d went from commit %d, applied %d, term %d to %s",
                    nodeId,
                    replica.commitIndex,
                    replica.lastApplied,
                    replica.currentTerm,
                    status);
        }
        if (status.logBytes() > logBytesMax) {
            throw broken(Property.BOUNDED, "log of S%d has %d bytes", nodeId, status.logBytes());
        }
        boolean leading = status.role() == RaftStatus.Role.LEADER;
        if (leading) {
            leads(nodeId, status.currentTerm());
            if (!replica.leading || replica.currentTerm != status.currentTerm()) {
                logIsComplete(nodeId, status.currentTerm());
                goesByItsLog(nodeId, status.members());
                replica.electedBy = status.members();
            }
        }
        if (leading
                && replica.leading
                && replica.currentTerm == status.currentTerm()
                && status.commitIndex() > replica.commitIndex) {
            countedInOwnTerm(nodeId, status);
            electedByQuorum(nodeId, status.currentTerm(), replica.electedBy);
        }
        commitsSeen(nodeId, replica, status);
        replica.commitIndex = status.commitIndex();
        replica.lastApplied = status.lastApplied();
        replica.currentTerm = status.currentTerm();
        replica.leading = leading;
        replica.members = status.members();
    }

    /**
     * Checks that the node is the only leader of the term and is not recovering. The term is attributed to the node
     * only once it is durable, because a sole voter elects itself before its vote is on disk, and if it crashes then,
     * another node may win that term.
     */
    private void leads(int nodeId, long term) {
        boolean isElected = disks.get(nodeId).durable(groupId).hardState.currentTerm() == term;
        Integer leader = isElected ? leaders.putIfAbsent(term, nodeId) : leaders.get(term);
        if (leader != null && leader != nodeId) {
            throw broken(Property.ELECTION_SAFETY, "S%d and S%d both lead term %d", leader, nodeId, term);
        }
        if (disks.get(nodeId).forgetful(groupId)) {
            throw broken(Property.FORGETFUL_ABSTAINS, "S%d leads term %d", nodeId, term);
        }
    }

    /**
     * Checks that a new leader has every entry committed in earlier terms. By the log matching property, it is enough
     * to check the last of those entries.
     */
    private void logIsComplete(int nodeId, long term) {
        Map.Entry<Long, Long> before = committedIn.lowerEntry(term);
        if (before == null) {
            return;
        }
        long index = before.getValue();
        DiskImage.Group log = disks.get(nodeId).current(groupId);
        require(
                index <= log.start.index() || log.term(index) == committedTerms[(int) index],
                Property.LEADER_COMPLETENESS,
                "S%d leads term %d and its log of %d..%d lacks the committed entry %d:%d",
                nodeId,
                term,
                log.start.index() + 1,
                log.lastIndex(),
                index,
                committedTerms[(int) index]);
    }

    private void countedInOwnTerm(int nodeId, RaftStatus status) {
        long term = disks.get(nodeId).current(groupId).term(status.commitIndex());
        if (term != status.currentTerm()) {
            throw broken(
                    Property.COUNTED_IN_OWN_TERM,
                    "S%d leads term %d and commits %d:%d",
                    nodeId,
                    status.currentTerm(),
                    status.commitIndex(),
                    term);
        }
    }

    private void goesByItsLog(int nodeId, Members inForce) {
        Members named = disks.get(nodeId).current(groupId).latestMembers();
        require(
                named == null || named.equals(inForce),
                Property.MEMBERS_OF_LOG,
                "S%d leads with members %s, but its log names %s",
                nodeId,
                inForce,
                named);
    }

    /**
     * Checks that a leader received votes from a quorum. This is checked when the leader first commits an entry; a
     * leader that cannot commit is caught by other checks.
     */
    private void electedByQuorum(int nodeId, long term, Members voters) {
        if (!committedIn.containsKey(term)) {
            long given = votes.getOrDefault(vote(nodeId, term), 0L) | bit(nodeId);
            require(
                    MemberChecks.isQuorum(voters, given),
                    Property.ELECTED_BY_QUORUM,
                    "S%d leads term %d without a majority of the votes of %s",
                    nodeId,
                    term,
                    voters);
        }
    }

    private void commitsSeen(int nodeId, Seen before, RaftStatus status) {
        long from = before.commitIndex;
        DiskImage.Group log = disks.get(nodeId).current(groupId);
        for (long index = Math.max(from, log.start.index()) + 1; index <= status.commitIndex(); index++) {
            long term = log.term(index);
            if (index <= committed) {
                require(
                        committedTerms[(int) index] == term,
                        Property.STATE_MACHINE_SAFETY,
                        "S%d takes %d:%d for committed, which is %d:%d",
                        nodeId,
                        index,
                        term,
                        index,
                        committedTerms[(int) index]);
            } else {
                committedFirst(nodeId, index, term, List.of(before.members, status.members()));
                members.committed(committedEntry(index), status, from, committedTerms[(int) from]);
                committedIn.merge(status.currentTerm(), index, Math::max);
            }
        }
    }

    private void committedFirst(int nodeId, long index, long term, List<Members> inForce) {
        require(
                index == committed + 1,
                Property.COMMITTED_IS_DURABLE,
                "S%d commits %d after %d",
                nodeId,
                index,
                committed);
        Known entry = known.get(key(index, term));
        require(
                entry != null && inForce.stream().anyMatch(each -> MemberChecks.isQuorum(each, entry.disks)),
                Property.COMMITTED_IS_DURABLE,
                "S%d commits %d:%d with members %s, which is on the disks of %s",
                nodeId,
                index,
                term,
                inForce,
                entry == null ? "nobody" : Long.toBinaryString(entry.disks));
        committedTerms = grown(committedTerms, index);
        committedTerms[(int) index] = term;
        committed = index;
    }

    private static long[] grown(long[] array, long index) {
        return index < array.length ? array : Arrays.copyOf(array, array.length * 2);
    }

    // --- state machines ---

    void applied(int nodeId, Entry entry, SimMachine.State after) {
        long index = entry.index();
        if (index <= applied) {
            stateIs(nodeId, after);
            return;
        }
        require(index == applied + 1, Property.STATE_MACHINE_SAFETY, "S%d applies %d after %d", nodeId, index, applied);
        applied = index;
        stateHashes = grown(stateHashes, index);
        stateHashes[(int) index] = after.hash();
        answers.applied(entry);
    }

    /**
     * Checks that a replica's state, after applying an entry or installing a snapshot, equals that of the other
     * replicas at the same index.
     */
    void stateIs(int nodeId, SimMachine.State state) {
        require(
                state.index() <= applied && stateHashes[(int) state.index()] == state.hash(),
                Property.STATE_MACHINE_SAFETY,
                "S%d has another state than others after entry %d:%d",
                nodeId,
                state.index(),
                state.term());
    }

    /**
     * Checks a replica that has finished recovering from a disk rollback and counts towards quorums again. It must have
     * every committed entry that was ever on its disk, because it may have been part of the quorum that committed the
     * entry.
     */
    void recovered(int nodeId) {
        DiskImage.Group log = disks.get(nodeId).current(groupId);
        for (long index = log.start.index() + 1; index <= committed; index++) {
            Known entry = known.get(key(index, committedTerms[(int) index]));
            require(
                    (entry.disks & bit(nodeId)) == 0 || log.term(index) == committedTerms[(int) index],
                    Property.FORGETFUL_ABSTAINS,
                    "S%d counts again and lacks %d:%d, which it had acknowledged",
                    nodeId,
                    index,
                    committedTerms[(int) index]);
        }
    }
}
