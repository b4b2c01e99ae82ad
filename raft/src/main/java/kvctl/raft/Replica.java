package kvctl.raft;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.zip.CRC32C;

/**
 * One group's replica on this node: the algorithm, the state machine it feeds, those who wait for answers, and the
 * snapshots on their way in and out.
 */
final class Replica {
    private record Pending(long index, long term, CompletionCallback waiter) {}

    final int groupId;
    final Raft raft;
    private final StateMachine machine;
    private final Store store;
    private final RaftConfig config;
    private final ArrayDeque<Pending> proposals = new ArrayDeque<>();
    /** Those that wait only until their entry is durable here. */
    private final List<Pending> accepting = new ArrayList<>();

    final WaitingReads reads;
    private final TreeMap<Integer, Sending> sending = new TreeMap<>();
    private Receiving receiving;
    /** As the state names them; null if it names none yet. */
    private Members keptMembers;

    private boolean stopped;

    /** It has caught up, and counts again when the next save has made that durable (HAZARDS D4). */
    boolean recovering;

    Ready ready;

    Replica(int groupId, RaftConfig config, Raft raft, StateMachine machine, Store store, WaitingReads reads) {
        this.groupId = groupId;
        this.config = config;
        this.raft = raft;
        this.machine = machine;
        this.store = store;
        this.reads = reads;
        takeMembers();
    }

    // --- inputs ---

    void receive(int from, Message message, long nowMs) {
        if (from == config.nodeId()) {
            return;
        }
        if (message instanceof Message.InstallSnapshot chunk) {
            if (raft.acceptsChunk(from, chunk, nowMs)) {
                receiveChunk(from, chunk);
            }
        } else {
            raft.receive(from, message, nowMs);
            if (message instanceof Message.ReadIndexReply reply) {
                reads.answered(reply);
            }
        }
    }

    void propose(byte[] command, CompletionCallback waiter) {
        propose(command, waiter, proposals);
    }

    /** A leader that has not applied its no-op may lack what earlier ones have decided: it vouches for nothing alone. */
    void accept(byte[] command, CompletionCallback waiter) {
        propose(command, waiter, isSettled() ? accepting : proposals);
    }

    boolean hasUntoldCommits() {
        return raft.leads() && raft.leadership().hasNotTold(raft.commitIndex());
    }

    /** See {@link MultiRaft#isSettled}. */
    boolean isSettled() {
        return raft.leads() && machine.lastApplied() >= raft.leadership().noopIndex();
    }

    private void propose(byte[] command, CompletionCallback waiter, Collection<Pending> waiting) {
        CompletionCallback.Failure refusal = raft.refusal(command.length + Entry.OVERHEAD_BYTES);
        if (refusal != null) {
            waiter.failed(refusal);
        } else {
            waiting.add(new Pending(raft.propose(command), raft.currentTerm(), waiter));
        }
    }

    /** See {@link MultiRaft#change}. */
    void change(UnaryOperator<Members> change, CompletionCallback waiter, long nowMs) {
        LeaderState leadership = raft.leadership();
        if (leadership == null) {
            waiter.failed(CompletionCallback.Failure.NOT_LEADER);
        } else if (!leadership.canChange(raft.commitIndex())) {
            waiter.failed(CompletionCallback.Failure.TOO_BUSY);
        } else {
            Members now = raft.configurations().latest();
            Members next = now.towards(change.apply(now));
            if (leadership.isReadyFor(next)) {
                proposals.add(new Pending(leadership.change(next, nowMs), raft.currentTerm(), waiter));
            } else {
                waiter.failed(CompletionCallback.Failure.TOO_BUSY);
            }
        }
    }

    /** See {@link MultiRaft#risks}. */
    Set<MembershipRisk> risks(UnaryOperator<Members> change, long nowMs) {
        Members next = change.apply(raft.configurations().latest());
        return raft.leads() ? raft.leadership().risks(next, raft.commitIndex(), nowMs) : Set.of();
    }

    /** Fails at once while a snapshot comes, which would have to be there first (HAZARDS C11). */
    void readHere(CompletionCallback waiter) {
        if (receiving == null) {
            reads.here(waiter);
        } else {
            waiter.failed(CompletionCallback.Failure.TOO_OLD);
        }
    }

    // --- the end of a turn ---

    boolean hasCommitted() {
        return raft.hasCommitted(machine.lastApplied());
    }

    /** Applies what is committed and returns who is to be answered what, to be run when the effects are committed. */
    List<Runnable> apply() {
        List<Entry> entries = raft.committed(machine.lastApplied());
        List<Object> replies = machine.apply(entries);
        keepMembers();
        if (receiving != null && machine.lastApplied() >= receiving.lastIncludedIndex) {
            dropReceived(); // Another leader still had the entries.
        }
        List<Runnable> answers = new ArrayList<>();
        for (int i = 0; i < replies.size(); i++) {
            Entry entry = entries.get(i);
            Pending pending = proposals.peek();
            boolean skipped = pending != null && pending.index() < entry.index();
            Invariant.check(!skipped || !raft.leads(), "a leader answers every waiter in turn");
            if (pending != null && pending.index() == entry.index()) {
                proposals.remove();
                Object reply = replies.get(i);
                boolean own = pending.term() == entry.term();
                answers.add(() -> {
                    if (own) {
                        pending.waiter().done(pending.index(), reply);
                    } else {
                        pending.waiter().failed(CompletionCallback.Failure.LOST_LEADERSHIP);
                    }
                });
            }
        }
        return answers;
    }

    /** The state names the members: at the start, and when a snapshot has replaced it. */
    void takeMembers() {
        keptMembers = store.members(groupId);
        raft.configurations().startAt(machine.lastApplied(), keptMembers);
    }

    /** With the state, so that they are known when the log that names them is dropped (HAZARDS M8). */
    private void keepMembers() {
        Members members = raft.configurations().at(machine.lastApplied());
        if (!members.equals(keptMembers)) {
            store.members(groupId, members);
            keptMembers = members;
            raft.configurations().dropBefore(machine.lastApplied());
        }
    }

    /** Answers reads that may be served now, and everybody who waited for a leadership that is over. */
    void answerWaiters() {
        reads.answer();
        answerAccepted();
        if (!raft.leads() && !proposals.isEmpty()) {
            List<Pending> lost = List.copyOf(proposals);
            proposals.clear();
            lost.forEach(pending -> pending.waiter().failed(CompletionCallback.Failure.LOST_LEADERSHIP));
        }
        if (!raft.leads() && !sending.isEmpty()) {
            sending.values().forEach(Sending::close);
            sending.clear();
        }
    }

    /** The turn's save has made them durable here. */
    private void answerAccepted() {
        if (accepting.isEmpty()) {
            return;
        }
        List<Pending> saved = List.copyOf(accepting);
        accepting.clear();
        for (Pending pending : saved) {
            if (raft.leads() && raft.currentTerm() == pending.term()) {
                pending.waiter().done(pending.index(), pending.term());
            } else {
                pending.waiter().failed(CompletionCallback.Failure.LOST_LEADERSHIP);
            }
        }
    }

    /** Entries that a snapshot's receivers will need are kept elsewhere: the log is in memory (HAZARDS S6, S12). */
    void compact() {
        long first = raft.log.firstIndex();
        long upTo = raft.log.compactableUpTo(machine.lastApplied(), config.limits());
        if (upTo >= first) {
            List<Entry> dropped = sending.isEmpty() ? List.of() : raft.log.slice(first, upTo, Long.MAX_VALUE);
            raft.compact(machine.lastApplied());
            if (raft.log.firstIndex() > first) {
                sending.values().forEach(transfer -> transfer.keep(dropped, config.limits()));
            }
        }
    }

    boolean hasMore() {
        return reads.canAnswer() || raft.hasMore(machine.lastApplied());
    }

    RaftStatus status() {
        return raft.status(machine.lastApplied());
    }

    /** Fails everybody who waits, the first time that it is called. */
    void stop() {
        if (stopped) {
            return;
        }
        stopped = true;
        List<Pending> left = new ArrayList<>(proposals);
        left.addAll(accepting);
        proposals.clear();
        accepting.clear();
        left.forEach(pending -> pending.waiter().failed(CompletionCallback.Failure.STOPPED));
        reads.stop();
        sending.values().forEach(Sending::close);
        sending.clear();
        dropReceived();
    }

    // --- snapshots out ---

    /** A snapshot on its way to one follower; holds the chunk that was sent last, in case it is asked for again. */
    private static final class Sending {
        private static final int STUCK = 20;

        /** So many times what the log holds is kept for a follower at most, since it fills the leader's disk (HAZARDS A1). */
        private static final int MOST_LOGS_KEPT = 128;

        private final long transferId;
        private final StateMachine.Source source;
        private final CRC32C digest = new CRC32C();
        private long offset;
        private byte[] chunk = new byte[0];
        private byte[] next;
        private int repeats;

        /** Last of the entries that are kept behind the snapshot. */
        private long keptTo;

        private long keptBytes;
        /** Where the follower was when it was sent some of them. */
        private long matchIndex;

        Sending(long transferId, StateMachine.Source source, int chunkBytes) {
            this.transferId = transferId;
            this.source = source;
            this.keptTo = source.lastIncludedIndex();
            this.next = source.read(chunkBytes);
        }

        /** Moves to the chunk that begins at {@code wanted}; false if that can't be read any more. */
        boolean seek(long wanted, int chunkBytes) {
            if (next == null) {
                return false;
            }
            repeats++;
            if (wanted == offset + chunk.length && (chunk.length == 0 || next.length > 0)) {
                repeats = 0;
                offset = wanted;
                chunk = next;
                digest.update(chunk, 0, chunk.length);
                next = source.read(chunkBytes);
            }
            return wanted == offset && next != null;
        }

        /** So many times in vain that nothing more is kept for it: the follower's disk may be full (HAZARDS D12). */
        private boolean isStuck() {
            return repeats > STUCK;
        }

        /** Once some are missing, no more are kept. */
        void keep(List<Entry> dropped, RaftConfig.Limits limits) {
            List<Entry> more =
                    dropped.stream().filter(entry -> entry.index() > keptTo).toList();
            boolean isFull = keptBytes >= MOST_LOGS_KEPT * limits.snapshotBytes();
            if (!isStuck() && !isFull && !more.isEmpty() && more.get(0).index() == keptTo + 1) {
                source.keep(more);
                keptTo += more.size();
                keptBytes += more.stream().mapToLong(Entry::sizeBytes).sum();
            }
        }

        /** It is sent what was kept behind {@code index}; in vain if it was there before. */
        void goOn(long index) {
            repeats = index > matchIndex ? 0 : repeats + 1;
            matchIndex = index;
        }

        boolean done() {
            return next.length == 0;
        }

        void close() {
            source.close();
        }
    }

    boolean sendsTo(int nodeId) {
        return sending.containsKey(nodeId);
    }

    /** Those that get on. */
    long snapshotsSent() {
        return sending.values().stream().filter(transfer -> !transfer.isStuck()).count();
    }

    /** The chunk that a follower lacks, or null if the transfer has to begin again. */
    Message chunk(Ready.ChunkWanted wanted) {
        Sending transfer = sending.get(wanted.to());
        if (transfer == null || transfer.transferId != wanted.transferId()) {
            if (transfer != null) {
                Message rest = behind(transfer, wanted);
                if (rest != null) {
                    return rest;
                }
                transfer.close();
            }
            transfer = new Sending(
                    wanted.transferId(), machine.openSnapshot(), config.limits().chunkBytes());
            sending.put(wanted.to(), transfer);
            raft.leadership().follower(wanted.to()).snapshotIndex = transfer.source.lastIncludedIndex();
        }
        if (!transfer.seek(wanted.offset(), config.limits().chunkBytes())) {
            endTransfer(wanted.to());
            raft.leadership().transferLost(wanted.to(), wanted.transferId());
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
                transfer.done(),
                transfer.done() ? (int) transfer.digest.getValue() : 0,
                wanted.round());
    }

    /** Entries between the snapshot, which the follower has, and the log, which has moved on; null if they were not kept. */
    private Message behind(Sending transfer, Ready.ChunkWanted wanted) {
        Progress follower = raft.leadership().follower(wanted.to());
        long last = follower.matchIndex;
        long included = transfer.source.lastIncludedIndex();
        if (last < included || transfer.keptTo < raft.log.start().index()) {
            return null;
        }
        // No more than it applies in a turn: its log would grow with what it has not applied (HAZARDS A1).
        long most = Math.min(config.limits().messageBytes(), config.limits().applyBytes());
        List<Entry> entries = transfer.source.kept(last + 1, most);
        if (entries.isEmpty()) {
            return null; // It was open for too long.
        }
        transfer.goOn(last);
        follower.snapshotIndex = last + 1;
        long lastTerm = last == included
                ? transfer.source.lastIncludedTerm()
                : transfer.source.kept(last, 0).get(0).term();
        return new Message.AppendEntries(
                raft.currentTerm(),
                config.nodeId(),
                last,
                lastTerm,
                entries,
                raft.commitIndex(),
                raft.log.lastIndex(),
                wanted.round());
    }

    /** Closes transfers whose follower needs no snapshot any more, or is not there. */
    void closeTransfers(long nowMs) {
        if (sending.isEmpty()) {
            return;
        }
        sending.keySet().stream()
                .filter(nodeId -> !raft.leads() || !raft.leadership().sendsSnapshotTo(nodeId, nowMs))
                .toList()
                .forEach(nodeId -> {
                    if (raft.leads()) {
                        // Its number names this one view: who has a piece must not go on with another (HAZARDS S10).
                        raft.leadership().transferLost(nodeId, sending.get(nodeId).transferId);
                    }
                    endTransfer(nodeId);
                });
    }

    private void endTransfer(int to) {
        Sending transfer = sending.remove(to);
        if (transfer != null) {
            transfer.close();
        }
    }

    // --- snapshots in ---

    /** A snapshot being received; chunks of any other transfer are not taken (HAZARDS S10). */
    private static final class Receiving {
        private final long term;
        private final long transferId;
        private final long lastIncludedIndex;
        private final StateMachine.Sink sink;
        private final CRC32C digest = new CRC32C();
        private long offset;

        Receiving(Message.InstallSnapshot first, StateMachine.Sink sink) {
            this.term = first.term();
            this.transferId = first.transferId();
            this.lastIncludedIndex = first.lastIncludedIndex();
            this.sink = sink;
        }

        /** A leader numbers its transfers upwards: this is a late chunk of one it has given up. */
        boolean isLaterThan(Message.InstallSnapshot chunk) {
            return term == chunk.term() && transferId > chunk.transferId();
        }

        boolean isOf(Message.InstallSnapshot chunk) {
            return term == chunk.term() && transferId == chunk.transferId();
        }
    }

    private void receiveChunk(int from, Message.InstallSnapshot chunk) {
        if (receiving != null && receiving.isLaterThan(chunk)) {
            return;
        }
        if (receiving == null || !receiving.isOf(chunk)) {
            if (chunk.offset() != 0) {
                raft.answerChunk(from, chunk, 0);
                return;
            }
            dropReceived();
            receiving =
                    new Receiving(chunk, machine.receiveSnapshot(chunk.lastIncludedIndex(), chunk.lastIncludedTerm()));
        }
        if (chunk.offset() != receiving.offset) {
            raft.answerChunk(from, chunk, receiving.offset);
            return;
        }
        receiving.sink.write(chunk.data());
        receiving.digest.update(chunk.data(), 0, chunk.data().length);
        receiving.offset += chunk.data().length;
        if (!chunk.done()) {
            raft.answerChunk(from, chunk, receiving.offset);
        } else if ((int) receiving.digest.getValue() != chunk.digest()) {
            dropReceived();
            raft.answerChunk(from, chunk, 0);
        } else {
            raft.installSnapshot(from, chunk, receiving.sink);
            receiving = null;
        }
    }

    void dropReceived() {
        if (receiving != null) {
            receiving.sink.abort();
            receiving = null;
        }
    }
}
