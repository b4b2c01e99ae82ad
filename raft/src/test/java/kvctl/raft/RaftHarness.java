package kvctl.raft;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import kvctl.raft.Message.AppendEntries;
import kvctl.raft.Message.AppendEntriesReply;
import kvctl.raft.Message.InstallSnapshot;
import kvctl.raft.Message.PreVoteReply;
import kvctl.raft.Message.RequestVoteReply;

/**
 * A test harness for a single Raft replica, node 1 of n, with an in-memory store and state machine. The test plays all
 * other nodes. Each input runs its own event-loop iteration, except between {@link #startInputBatch} and {@link #endInputBatch}.
 */
final class RaftHarness implements Outbox, RaftStore {
    static final int GROUP = 1;
    static final int HEARTBEAT_MS = 50;
    static final int ELECTION_MIN_MS = 300;
    static final int ELECTION_MAX_MS = 600;

    record SentMessage(int to, Message message) {}

    /** A state machine whose state is the list of all applied commands. The result of a command is its own text. */
    static final class ListStateMachine implements StateMachine {
        final List<String> applied = new ArrayList<>();
        long index;
        long term;

        /** The snapshots that are being sent or received, each of which holds files in a real state machine. */
        int openSnapshots;

        boolean isFlushPending;

        @Override
        public long lastApplied() {
            return index;
        }

        @Override
        public long lastAppliedTerm() {
            return term;
        }

        @Override
        public List<Object> apply(List<Entry> entries) {
            List<Object> replies = new ArrayList<>();
            for (Entry entry : entries) {
                Invariant.check(entry.index() == index + 1, "in order", entry.index(), index);
                index = entry.index();
                term = entry.term();
                boolean command = entry.kind() == Entry.EntryKind.COMMAND;
                if (command) {
                    applied.add(new String(entry.command(), UTF_8));
                }
                replies.add(command ? new String(entry.command(), UTF_8) : null);
            }
            return replies;
        }

        @Override
        public SnapshotSource openSnapshot() {
            byte[] bytes = String.join(",", applied).getBytes(UTF_8);
            long lastIndex = index;
            long lastTerm = term;
            openSnapshots++;
            return new SnapshotSource() {
                private final List<Entry> retained = new ArrayList<>();
                private int offset;

                @Override
                public void retainEntries(List<Entry> entries) {
                    retained.addAll(entries);
                }

                @Override
                public List<Entry> readRetainedEntries(long from, long maxBytes) {
                    long[] bytes = {0};
                    return retained.stream()
                            .filter(entry -> entry.index() >= from)
                            .limit(3)
                            .takeWhile(entry ->
                                    (bytes[0] += entry.sizeBytes()) <= maxBytes || bytes[0] == entry.sizeBytes())
                            .toList();
                }

                @Override
                public long lastIncludedIndex() {
                    return lastIndex;
                }

                @Override
                public long lastIncludedTerm() {
                    return lastTerm;
                }

                @Override
                public byte[] read(int maxBytes) {
                    int from = offset;
                    offset = Math.min(bytes.length, from + maxBytes);
                    return Arrays.copyOfRange(bytes, from, offset);
                }

                @Override
                public void close() {
                    offset = bytes.length;
                    openSnapshots--;
                }
            };
        }

        @Override
        public SnapshotSink startReceivingSnapshot(long lastIncludedIndex, long lastIncludedTerm) {
            StringBuilder received = new StringBuilder();
            openSnapshots++;
            return new SnapshotSink() {
                @Override
                public void write(byte[] chunk) {
                    received.append(new String(chunk, UTF_8));
                }

                @Override
                public boolean prepareInstall() {
                    return !isFlushPending;
                }

                @Override
                public void install() {
                    applied.clear();
                    applied.addAll(List.of(received.toString().split(",")));
                    index = lastIncludedIndex;
                    term = lastIncludedTerm;
                    openSnapshots--;
                }

                @Override
                public void abort() {
                    received.setLength(0);
                    openSnapshots--;
                }
            };
        }
    }

    /** A callback that records the outcome of a proposal or read, and how often it was invoked. */
    static final class RecordingCallback implements CompletionCallback {
        Object reply;
        long index;
        Failure failure;
        int callCount;

        @Override
        public void onSuccess(long atIndex, Object withReply) {
            index = atIndex;
            reply = withReply;
            callCount++;
        }

        @Override
        public void onFailure(Failure reason) {
            failure = reason;
            callCount++;
        }

        boolean hasSucceeded() {
            return index > 0;
        }
    }

    final ListStateMachine machine = new ListStateMachine();
    /** All messages that the replica sent and all state updates that it saved, in chronological order. */
    final List<Object> events = new ArrayList<>();

    final List<SentMessage> sent = new ArrayList<>();

    /** The recipients of the messages that were sent as deferrable. */
    final List<Integer> deferredTo = new ArrayList<>();

    private int voters;
    private final RaftConfig.Limits limits;
    private HardState hardState = HardState.INITIAL;
    private LogStart logStart = LogStart.INITIAL;
    private final List<Entry> log = new ArrayList<>();
    private boolean recovering;
    private long replicaId;
    private long commitIndex;
    /**
     * The membership stored with the applied state. {@link #snapshotMembers} replaces it when a snapshot is installed.
     */
    Members storedMembers;

    Members snapshotMembers;
    long maxLogBytes = SharedLogMemory.UNLIMITED;
    long outboxCapacityBytes = Long.MAX_VALUE;

    int maxPieceBytes = Integer.MAX_VALUE;
    long reportedCopyBytes;
    WritePressure writePressure = WritePressure.LOW;
    boolean failsToSave;
    boolean recovered;
    private boolean batching;
    MultiRaft multiRaft;
    long nowMs = 10_000;

    RaftHarness(int voters) {
        this(voters, RaftConfig.Limits.DEFAULT);
    }

    RaftHarness(int voters, RaftConfig.Limits limits) {
        this.voters = voters;
        this.limits = limits;
    }

    // --- initial state ---

    RaftHarness withHardState(long currentTerm, int votedFor) {
        hardState = new HardState(currentTerm, votedFor);
        return this;
    }

    /** Sets the stored log to one command entry for each of the given terms. */
    RaftHarness withLog(long... terms) {
        log.clear();
        log.addAll(createEntries(1, terms));
        return this;
    }

    /** Appends a membership configuration entry to the stored log. */
    RaftHarness withMembershipEntry(Members members) {
        long term = log.isEmpty() ? 1 : log.get(log.size() - 1).term();
        log.add(Entry.ofMembership(log.size() + 1, term, members));
        return this;
    }

    /** Sets the commit index that is recorded on disk. */
    RaftHarness withCommitIndex(long index) {
        commitIndex = index;
        return this;
    }

    RaftHarness withRecoveringState() {
        recovering = true;
        return this;
    }

    /** Makes the replica join an existing group with the given replica id. */
    RaftHarness withJoiningReplicaId(long id) {
        replicaId = id;
        return this;
    }

    /** Sets the number of initial voters that the node is configured with at its next start. */
    RaftHarness withVoterCount(int count) {
        voters = count;
        return this;
    }

    RaftHarness start() {
        return start(ELECTION_MIN_MS);
    }

    /**
     * Starts the replica as if it had restarted just now, so it is still in the initial period in which it refuses to
     * vote. {@link #start} skips that period.
     */
    RaftHarness startInVoteRefusalPeriod() {
        return start(0);
    }

    private RaftHarness start(int agoMs) {
        multiRaft = new MultiRaft(1, this, this, maxLogBytes);
        RaftConfig config = new RaftConfig(
                1,
                IntStream.rangeClosed(1, voters).boxed().toList(),
                HEARTBEAT_MS,
                ELECTION_MIN_MS,
                ELECTION_MAX_MS,
                limits);
        // Start the replica with a start time in the past, so that its initial period of refusing votes is over. Its
        // first election timeout still expires as if it had started now.
        multiRaft.addGroup(GROUP, config, machine, createMinElectionTimeoutRandom(agoMs), nowMs - agoMs);
        return this;
    }

    /**
     * Returns a random source that always picks the minimum election timeout, except that the first one is longer by
     * {@code firstExtraMs}.
     */
    private static RandomGenerator createMinElectionTimeoutRandom(int firstExtraMs) {
        return new RandomGenerator() {
            private int extraMs = firstExtraMs;

            @Override
            public long nextLong() {
                return 0;
            }

            @Override
            public int nextInt(int origin, int bound) {
                int drawn = origin + extraMs;
                extraMs = 0;
                return drawn;
            }
        };
    }

    /**
     * Creates command entries with the given terms, starting at index {@code first}. Each command is the text
     * "index:term".
     */
    static List<Entry> createEntries(long first, long... terms) {
        List<Entry> entries = new ArrayList<>();
        for (int i = 0; i < terms.length; i++) {
            long index = first + i;
            entries.add(Entry.ofCommand(index, terms[i], (index + ":" + terms[i]).getBytes(UTF_8)));
        }
        return entries;
    }

    // --- inputs; each returns the resulting messages or the recorded outcome ---

    List<SentMessage> receive(int from, Message message) {
        multiRaft.receive(GROUP, from, message, nowMs);
        return runEventLoopIteration();
    }

    List<SentMessage> advanceTime(long ms) {
        nowMs += ms;
        return runEventLoopIteration();
    }

    RecordingCallback propose(String command) {
        RecordingCallback callback = new RecordingCallback();
        multiRaft.propose(GROUP, command.getBytes(UTF_8), callback);
        runEventLoopIteration();
        return callback;
    }

    RecordingCallback read() {
        RecordingCallback callback = new RecordingCallback();
        multiRaft.readLinearizableOnLeader(GROUP, callback);
        runEventLoopIteration();
        return callback;
    }

    /** Proposes a membership change, given as a function of the current configuration. */
    RecordingCallback changeMembers(UnaryOperator<Members> change) {
        RecordingCallback callback = new RecordingCallback();
        multiRaft.changeMembers(GROUP, change, callback, nowMs);
        runEventLoopIteration();
        return callback;
    }

    /**
     * Returns the current membership configuration in its short form. For example, {@code 1,2,3>1,2,4+5} is a change
     * from voters 1,2,3 to voters 1,2,4, with learner 5.
     */
    String members() {
        return status().members().toString();
    }

    /** Proposes a command that the leader acknowledges without waiting for followers. */
    RecordingCallback proposeWithLeaderOnlyAck(String command) {
        RecordingCallback callback = new RecordingCallback();
        multiRaft.proposeWithLeaderOnlyAck(GROUP, command.getBytes(UTF_8), callback);
        runEventLoopIteration();
        return callback;
    }

    ReadFreshness replicaFreshness() {
        return multiRaft.replicaFreshness(GROUP, nowMs);
    }

    /** Requests a linearizable read on this replica, whether it is the leader or a follower. */
    RecordingCallback readOnAnyReplica() {
        RecordingCallback callback = new RecordingCallback();
        multiRaft.readLinearizableOnAnyReplica(GROUP, callback);
        runEventLoopIteration();
        return callback;
    }

    /** Attempts a lease read, and returns true if it was served without sending any message. */
    boolean tryLeaseRead() {
        RecordingCallback callback = new RecordingCallback();
        int before = sent.size();
        boolean served = multiRaft.readUnderLease(GROUP, callback, nowMs);
        multiRaft.save();
        multiRaft.finishIteration(nowMs);
        Invariant.check(
                callback.hasSucceeded() == served && sent.size() == before,
                "a lease read is served immediately or has no effect");
        return served;
    }

    /**
     * Suspends event-loop iterations until {@link #endInputBatch}, so that the following inputs are processed as one batch.
     */
    RaftHarness startInputBatch() {
        batching = true;
        return this;
    }

    RaftHarness endInputBatch() {
        batching = false;
        return this;
    }

    List<SentMessage> runEventLoopIteration() {
        if (batching) {
            return List.of();
        }
        int before = sent.size();
        multiRaft.tickAndCollectSaves(nowMs);
        multiRaft.save();
        multiRaft.finishIteration(nowMs);
        return List.copyOf(sent.subList(before, sent.size()));
    }

    /**
     * Makes the replica the leader of the next term, with the votes of the smallest possible majority (node 2, plus
     * node 3 in a group of five).
     */
    RaftHarness electAsLeader() {
        advanceTime(ELECTION_MAX_MS);
        for (int voter = 2; voter <= voters / 2 + 1; voter++) {
            receive(voter, new PreVoteReply(status().currentTerm() + 1, true));
        }
        long term = status().currentTerm();
        for (int voter = 2; voter <= voters / 2 + 1; voter++) {
            receive(voter, new RequestVoteReply(term, true));
        }
        Invariant.check(status().role() == RaftStatus.Role.LEADER, "it was elected");
        return this;
    }

    /** Delivers a follower's acknowledgement of all entries up to {@code index}, for the latest heartbeat round. */
    List<SentMessage> receiveFollowerAck(int from, long index) {
        return receiveFollowerAck(from, index, lastHeartbeatRound());
    }

    List<SentMessage> receiveFollowerAck(int from, long index, long round) {
        return receive(from, new AppendEntriesReply(status().currentTerm(), true, index, 0, 0, round, true, 300));
    }

    /** Returns the heartbeat round of the last AppendEntries or snapshot chunk that was sent. */
    long lastHeartbeatRound() {
        for (int i = sent.size() - 1; i >= 0; i--) {
            if (sent.get(i).message() instanceof AppendEntries append) {
                return append.round();
            }
            if (sent.get(i).message() instanceof InstallSnapshot chunk) {
                return chunk.round();
            }
        }
        return 0;
    }

    /** Creates an AppendEntries message with node 2 as the leader. */
    static AppendEntries createAppendEntries(
            long term, long prevLogIndex, long prevLogTerm, List<Entry> entries, long leaderCommit) {
        long last = prevLogIndex + entries.size();
        return new AppendEntries(term, 2, prevLogIndex, prevLogTerm, entries, leaderCommit, last, 1);
    }

    // --- outputs ---

    RaftStatus status() {
        return multiRaft.replicaStatus(GROUP);
    }

    /** Returns the term of each entry in the persisted log. */
    List<Long> savedEntryTerms() {
        return log.stream().map(Entry::term).toList();
    }

    LogStart savedLogStart() {
        return logStart;
    }

    HardState savedHardState() {
        return hardState;
    }

    /** Returns the messages of the given type in {@code sent}. */
    static <M extends Message> List<M> messagesOfType(Class<M> kind, List<SentMessage> sent) {
        return sent.stream()
                .map(SentMessage::message)
                .filter(kind::isInstance)
                .map(kind::cast)
                .toList();
    }

    static <M extends Message> M expectOneMessageOfType(Class<M> kind, List<SentMessage> sent) {
        List<M> found = messagesOfType(kind, sent);
        Invariant.check(found.size() == 1, "one " + kind.getSimpleName() + " in " + sent);
        return found.get(0);
    }

    // --- Outbox and Store implementation ---

    @Override
    public void sendDeferrable(int groupId, int to, Message message) {
        deferredTo.add(to);
        send(groupId, to, message);
    }

    @Override
    public void send(int groupId, int to, Message message) {
        sent.add(new SentMessage(to, message));
        events.add(message);
    }

    @Override
    public int pieceBytes(int to, int usualBytes, int maxBytes) {
        return Math.min(usualBytes, maxPieceBytes);
    }

    @Override
    public void onCopyProgress(int groupId, int to, long confirmedBytes, long appendedBytes, boolean isSteady) {
        reportedCopyBytes = confirmedBytes;
    }

    @Override
    public long capacityBytes(int to) {
        return outboxCapacityBytes;
    }

    @Override
    public WritePressure writePressure() {
        return writePressure;
    }

    @Override
    public RestoredState loadRaftState(int groupId) {
        return new RestoredState(hardState, logStart, List.copyOf(log), recovering, replicaId, commitIndex);
    }

    @Override
    public void markReplicaRecovered(int groupId) {
        recovered = true;
    }

    @Override
    public void save(List<RaftStateUpdate> saves) {
        if (failsToSave) {
            throw new IllegalStateException("disk failed");
        }
        for (RaftStateUpdate save : saves) {
            events.add(save);
            if (save.hardState() != null) {
                hardState = save.hardState();
            }
            if (save.snapshot() != null) {
                save.snapshot().install();
                storedMembers = snapshotMembers;
            }
            if (save.logStart() != null) {
                discardLogUpTo(save.logStart());
            }
            if (!save.entries().isEmpty()) {
                long first = save.entries().get(0).index();
                log.removeIf(entry -> entry.index() >= first);
                log.addAll(save.entries());
            }
        }
    }

    private void discardLogUpTo(LogStart start) {
        boolean known = start.index() == logStart.index()
                || log.stream().anyMatch(entry -> entry.index() == start.index() && entry.term() == start.term());
        log.removeIf(entry -> !known || entry.index() <= start.index());
        logStart = start;
    }

    @Override
    public void applyAtomically(Runnable effects) {
        effects.run();
    }

    @Override
    public void saveMembers(int groupId, Members members) {
        storedMembers = members;
    }

    @Override
    public Members loadMembers(int groupId) {
        return storedMembers;
    }

    @Override
    public void close() {
        // There are no resources to release.
    }
}
