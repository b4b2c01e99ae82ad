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
 * other nodes. Each input runs its own event-loop iteration, except between {@link #startBatch} and {@link #endBatch}.
 */
final class Bench implements Outbox, Store {
    static final int GROUP = 1;
    static final int HEARTBEAT_MS = 50;
    static final int ELECTION_MIN_MS = 300;
    static final int ELECTION_MAX_MS = 600;

    record Sent(int to, Message message) {}

    /** A state machine whose state is the list of all applied commands. The result of a command is its own text. */
    static final class Machine implements StateMachine {
        final List<String> applied = new ArrayList<>();
        long index;
        long term;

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
                boolean command = entry.kind() == Entry.Kind.COMMAND;
                if (command) {
                    applied.add(new String(entry.command(), UTF_8));
                }
                replies.add(command ? new String(entry.command(), UTF_8) : null);
            }
            return replies;
        }

        @Override
        public Source openSnapshot() {
            byte[] bytes = String.join(",", applied).getBytes(UTF_8);
            long lastIndex = index;
            long lastTerm = term;
            return new Source() {
                private final List<Entry> behind = new ArrayList<>();
                private int offset;

                @Override
                public void keep(List<Entry> entries) {
                    behind.addAll(entries);
                }

                @Override
                public List<Entry> kept(long from, long maxBytes) {
                    long[] bytes = {0};
                    return behind.stream()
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
                }
            };
        }

        @Override
        public Sink receiveSnapshot(long lastIncludedIndex, long lastIncludedTerm) {
            StringBuilder received = new StringBuilder();
            return new Sink() {
                @Override
                public void write(byte[] chunk) {
                    received.append(new String(chunk, UTF_8));
                }

                @Override
                public void install() {
                    applied.clear();
                    applied.addAll(List.of(received.toString().split(",")));
                    index = lastIncludedIndex;
                    term = lastIncludedTerm;
                }

                @Override
                public void abort() {
                    received.setLength(0);
                }
            };
        }
    }

    /** A callback that records the outcome of a proposal or read, and how often it was invoked. */
    static final class Answer implements CompletionCallback {
        Object reply;
        long index;
        Failure failure;
        int answers;

        @Override
        public void done(long atIndex, Object withReply) {
            index = atIndex;
            reply = withReply;
            answers++;
        }

        @Override
        public void failed(Failure why) {
            failure = why;
            answers++;
        }

        boolean isDone() {
            return index > 0;
        }
    }

    final Machine machine = new Machine();
    /** All sent messages and saves, in the order in which they happened. */
    final List<Object> order = new ArrayList<>();

    final List<Sent> sent = new ArrayList<>();
    private int voters;
    private final RaftConfig.Limits limits;
    private HardState hardState = HardState.INITIAL;
    private LogStart logStart = LogStart.BEGINNING;
    private final List<Entry> log = new ArrayList<>();
    private boolean forgetful;
    private long replica;
    private long committed;
    /**
     * The membership stored with the applied state. {@link #snapshotMembers} replaces it when a snapshot is installed.
     */
    Members kept;

    Members inSnapshot;
    boolean failsToSave;
    boolean recovered;
    private boolean held;
    MultiRaft turn;
    long nowMs = 10_000;

    Bench(int voters) {
        this(voters, RaftConfig.Limits.DEFAULT);
    }

    Bench(int voters, RaftConfig.Limits limits) {
        this.voters = voters;
        this.limits = limits;
    }

    // --- initial state ---

    Bench term(long currentTerm, int votedFor) {
        hardState = new HardState(currentTerm, votedFor);
        return this;
    }

    /** Sets the stored log to one command entry for each of the given terms. */
    Bench log(long... terms) {
        log.clear();
        log.addAll(entries(1, terms));
        return this;
    }

    /** Appends a membership configuration entry to the stored log. */
    Bench log(Members members) {
        long term = log.isEmpty() ? 1 : log.get(log.size() - 1).term();
        log.add(Entry.members(log.size() + 1, term, members));
        return this;
    }

    /** Sets the commit index that is recorded on disk. */
    Bench committed(long index) {
        committed = index;
        return this;
    }

    Bench forgetful() {
        forgetful = true;
        return this;
    }

    /** Makes the replica join an existing group with the given replica id. */
    Bench joining(long number) {
        replica = number;
        return this;
    }

    /** Sets the number of initial voters that the node is configured with at its next start. */
    Bench voters(int count) {
        voters = count;
        return this;
    }

    Bench start() {
        return start(ELECTION_MIN_MS);
    }

    /**
     * Starts the replica like {@link #start}, but without backdating the start, so it is still in the period in which
     * it refuses to vote.
     */
    Bench started() {
        return start(0);
    }

    private Bench start(int agoMs) {
        turn = new MultiRaft(1, this, this);
        RaftConfig config = new RaftConfig(
                1,
                IntStream.rangeClosed(1, voters).boxed().toList(),
                HEARTBEAT_MS,
                ELECTION_MIN_MS,
                ELECTION_MAX_MS,
                limits);
        // Backdate the start so that the replica already grants votes, but let its first election timeout expire as if
        // it had started now.
        turn.add(GROUP, config, machine, shortestTimeouts(agoMs), nowMs - agoMs);
        return this;
    }

    /**
     * Returns a random source that always picks the minimum election timeout, except that the first one is longer by
     * {@code firstExtraMs}.
     */
    private static RandomGenerator shortestTimeouts(int firstIsLongerBy) {
        return new RandomGenerator() {
            private int more = firstIsLongerBy;

            @Override
            public long nextLong() {
                return 0;
            }

            @Override
            public int nextInt(int origin, int bound) {
                int drawn = origin + more;
                more = 0;
                return drawn;
            }
        };
    }

    /**
     * Creates command entries with the given terms, starting at index {@code first}. Each command is the text
     * "index:term".
     */
    static List<Entry> entries(long first, long... terms) {
        List<Entry> entries = new ArrayList<>();
        for (int i = 0; i < terms.length; i++) {
            long index = first + i;
            entries.add(Entry.command(index, terms[i], (index + ":" + terms[i]).getBytes(UTF_8)));
        }
        return entries;
    }

    // --- inputs; each returns the resulting messages or the recorded outcome ---

    List<Sent> receive(int from, Message message) {
        turn.receive(GROUP, from, message, nowMs);
        return turn();
    }

    List<Sent> pass(long ms) {
        nowMs += ms;
        return turn();
    }

    Answer propose(String command) {
        Answer answer = new Answer();
        turn.propose(GROUP, command.getBytes(UTF_8), answer);
        turn();
        return answer;
    }

    Answer read() {
        Answer answer = new Answer();
        turn.read(GROUP, answer);
        turn();
        return answer;
    }

    /** Proposes a membership change, given as a function of the current configuration. */
    Answer change(UnaryOperator<Members> change) {
        Answer answer = new Answer();
        turn.change(GROUP, change, answer, nowMs);
        turn();
        return answer;
    }

    /** Returns the current membership configuration in its short form, such as {@code 1,2,3>1,2,4+5}. */
    String members() {
        return status().members().toString();
    }

    /** Proposes a command that the leader acknowledges without waiting for followers. */
    Answer accept(String command) {
        Answer answer = new Answer();
        turn.accept(GROUP, command.getBytes(UTF_8), answer);
        turn();
        return answer;
    }

    ReadFreshness recency() {
        return turn.recency(GROUP, nowMs);
    }

    /** Requests a linearizable read on this replica, whether it is the leader or a follower. */
    Answer readHere() {
        Answer answer = new Answer();
        turn.readHere(GROUP, answer);
        turn();
        return answer;
    }

    /** Attempts a lease read, and returns true if it was served without sending any message. */
    boolean readsUnderLease() {
        Answer answer = new Answer();
        int before = sent.size();
        boolean holds = turn.readUnderLease(GROUP, answer, nowMs);
        turn.save();
        turn.finish(nowMs);
        Invariant.check(answer.isDone() == holds && sent.size() == before, "served at once, or nothing was done");
        return holds;
    }

    /**
     * Suspends event-loop iterations until {@link #endBatch}, so that the following inputs are processed as one batch.
     */
    Bench hold() {
        held = true;
        return this;
    }

    Bench go() {
        held = false;
        return this;
    }

    List<Sent> turn() {
        if (held) {
            return List.of();
        }
        int before = sent.size();
        turn.prepare(nowMs);
        turn.save();
        turn.finish(nowMs);
        return List.copyOf(sent.subList(before, sent.size()));
    }

    /**
     * Makes the replica the leader of the next term, with the votes of the smallest possible majority (node 2, plus
     * node 3 in a group of five).
     */
    Bench lead() {
        pass(ELECTION_MAX_MS);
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
    List<Sent> ack(int from, long index) {
        return ack(from, index, lastRound());
    }

    List<Sent> ack(int from, long index, long round) {
        return receive(from, new AppendEntriesReply(status().currentTerm(), true, index, 0, 0, round, true, 300));
    }

    /** Returns the heartbeat round of the last AppendEntries or snapshot chunk that was sent. */
    long lastRound() {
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
    static AppendEntries append(
            long term, long prevLogIndex, long prevLogTerm, List<Entry> entries, long leaderCommit) {
        long last = prevLogIndex + entries.size();
        return new AppendEntries(term, 2, prevLogIndex, prevLogTerm, entries, leaderCommit, last, 1);
    }

    // --- outputs ---

    RaftStatus status() {
        return turn.status(GROUP);
    }

    /** Returns the term of each entry in the persisted log. */
    List<Long> savedTerms() {
        return log.stream().map(Entry::term).toList();
    }

    LogStart savedStart() {
        return logStart;
    }

    HardState savedHardState() {
        return hardState;
    }

    /** Returns the messages of the given type in {@code sent}. */
    static <M extends Message> List<M> only(Class<M> kind, List<Sent> sent) {
        return sent.stream()
                .map(Sent::message)
                .filter(kind::isInstance)
                .map(kind::cast)
                .toList();
    }

    static <M extends Message> M one(Class<M> kind, List<Sent> sent) {
        List<M> found = only(kind, sent);
        Invariant.check(found.size() == 1, "one " + kind.getSimpleName() + " in " + sent);
        return found.get(0);
    }

    // --- Outbox and Store implementation ---

    @Override
    public void send(int groupId, int to, Message message) {
        sent.add(new Sent(to, message));
        order.add(message);
    }

    @Override
    public Restored restore(int groupId) {
        return new Restored(hardState, logStart, List.copyOf(log), forgetful, replica, committed);
    }

    @Override
    public void recovered(int groupId) {
        recovered = true;
    }

    @Override
    public void save(List<Save> saves) {
        if (failsToSave) {
            throw new IllegalStateException("disk failed");
        }
        for (Save save : saves) {
            order.add(save);
            if (save.hardState() != null) {
                hardState = save.hardState();
            }
            if (save.install() != null) {
                save.install().install();
                kept = inSnapshot;
            }
            if (save.logStart() != null) {
                startAt(save.logStart());
            }
            if (!save.entries().isEmpty()) {
                long first = save.entries().get(0).index();
                log.removeIf(entry -> entry.index() >= first);
                log.addAll(save.entries());
            }
        }
    }

    private void startAt(LogStart start) {
        boolean known = start.index() == logStart.index()
                || log.stream().anyMatch(entry -> entry.index() == start.index() && entry.term() == start.term());
        log.removeIf(entry -> !known || entry.index() <= start.index());
        logStart = start;
    }

    @Override
    public void apply(Runnable effects) {
        effects.run();
    }

    @Override
    public void members(int groupId, Members members) {
        kept = members;
    }

    @Override
    public Members members(int groupId) {
        return kept;
    }

    @Override
    public void close() {
        // There are no resources to release.
    }
}
