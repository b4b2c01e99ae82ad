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
 * This node's replica of one Raft group. It connects the Raft algorithm to the state machine, and tracks pending
 * proposals and reads as well as incoming and outgoing snapshots.
 */
final class Replica {
    private record Pending(long index, long term, CompletionCallback waiter) {}

    final int groupId;
    final Raft raft;
    private final StateMachine machine;
    private final Store store;
    private final RaftConfig config;
    private final ArrayDeque<Pending> proposals = new ArrayDeque<>();
    /** Leader-acknowledged proposals, which complete as soon as their entries are durable locally. */
    private final List<Pending> accepting = new ArrayList<>();

    final WaitingReads reads;
    private final TreeMap<Integer, Sending> sending = new TreeMap<>();
    private Receiving receiving;
    /** The membership configuration stored with the applied state, or null if none has been stored yet. */
    private Members keptMembers;

    private boolean stopped;

    /**
     * True if the recovering replica has caught up and will count toward quorums again once the next save has persisted
     * that fact (HAZARDS D4).
     */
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

    /**
     * Proposes a command that completes once it is durable on the leader. A leader that has not applied its no-op entry
     * yet may be unaware of earlier decisions, so it treats the command as a normal proposal.
     */
    void accept(byte[] command, CompletionCallback waiter) {
        propose(command, waiter, isSettled() ? accepting : proposals);
    }

    boolean hasUntoldCommits() {
        return raft.leads() && raft.leadership().hasNotTold(raft.commitIndex());
    }

    /**
     * Returns true if this replica is the leader and has applied an entry of its own term. See
     * {@link MultiRaft#isLeaderReady}.
     */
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

    /** Proposes a membership change. See {@link MultiRaft#changeMembers}. */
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

    /** Returns the availability risks of a membership change. See {@link MultiRaft#assessRisks}. */
    Set<MembershipRisk> risks(UnaryOperator<Members> change, long nowMs) {
        Members next = change.apply(raft.configurations().latest());
        return raft.leads() ? raft.leadership().risks(next, raft.commitIndex(), nowMs) : Set.of();
    }

    /**
     * Requests a linearizable read on this replica, whether it is the leader or a follower. The read fails immediately
     * while a snapshot is being received, because it would have to wait for the whole transfer (HAZARDS C11).
     */
    void readHere(CompletionCallback waiter) {
        if (receiving == null) {
            reads.here(waiter);
        } else {
            waiter.failed(CompletionCallback.Failure.TOO_OLD);
        }
    }

    // --- end of an event-loop iteration ---

    boolean hasCommitted() {
        return raft.hasCommitted(machine.lastApplied());
    }

    /**
     * Applies the next batch of committed entries. Returns the proposal completions, which the caller runs after the
     * store transaction has committed.
     */
    List<Runnable> apply() {
        List<Entry> entries = raft.committed(machine.lastApplied());
        List<Object> replies = machine.apply(entries);
        keepMembers();
        if (receiving != null && machine.lastApplied() >= receiving.lastIncludedIndex) {
            dropReceived(); // The snapshot is obsolete because another leader still had the entries.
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

    /**
     * Loads the membership configuration from the applied state. Called at startup and after a snapshot has replaced
     * the state.
     */
    void takeMembers() {
        keptMembers = store.members(groupId);
        raft.configurations().startAt(machine.lastApplied(), keptMembers);
    }

    /**
     * Stores the membership configuration with the applied state, so that it survives compaction of its log entry
     * (HAZARDS M8).
     */
    private void keepMembers() {
        Members members = raft.configurations().at(machine.lastApplied());
        if (!members.equals(keptMembers)) {
            store.members(groupId, members);
            keptMembers = members;
            raft.configurations().dropBefore(machine.lastApplied());
        }
    }

    /**
     * Completes the reads and leader-acknowledged proposals that are ready. If leadership has been lost, fails pending
     * proposals and closes outgoing snapshots.
     */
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

    /** Completes the leader-acknowledged proposals, whose entries this iteration's save has made durable. */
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

    /**
     * Compacts the log if it exceeds its limits. The log is held in memory, so discarded entries that snapshot
     * receivers will still need are retained on disk with their snapshots (HAZARDS S6, S12).
     */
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

    /** Fails all pending proposals and reads and aborts all snapshot transfers. Later calls do nothing. */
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

    // --- outgoing snapshots ---

    /** A snapshot transfer to one follower. It caches the last chunk sent in case that chunk must be retransmitted. */
    private static final class Sending {
        private static final int STUCK = 20;

        /**
         * The limit on entries retained for one follower during a snapshot transfer, as a multiple of the log's size
         * limit. Retained entries use the leader's disk space (HAZARDS A1).
         */
        private static final int MOST_LOGS_KEPT = 128;

        private final long transferId;
        private final StateMachine.Source source;
        private final CRC32C digest = new CRC32C();
        private long offset;
        private byte[] chunk = new byte[0];
        private byte[] next;
        private int repeats;

        /** The last log index covered by the snapshot and the entries retained after it. */
        private long keptTo;

        private long keptBytes;
        /** The follower's match index when it was last sent retained entries. */
        private long matchIndex;

        Sending(long transferId, StateMachine.Source source, int chunkBytes) {
            this.transferId = transferId;
            this.source = source;
            this.keptTo = source.lastIncludedIndex();
            this.next = source.read(chunkBytes);
        }

        /**
         * Advances to the snapshot chunk that starts at {@code targetOffset}. Returns false if that chunk can no longer
         * be read.
         */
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

        /**
         * Returns true if the transfer has been retried too often without progress, for example because the follower's
         * disk is full. No more entries are retained for a stuck transfer (HAZARDS D12).
         */
        private boolean isStuck() {
            return repeats > STUCK;
        }

        /**
         * Retains compacted entries that the follower will need after the snapshot. Once any entry has been skipped, no
         * later ones are retained.
         */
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

        /**
         * Records that the follower is being sent the retained entries after {@code index}. This counts as a retry
         * unless its match index has advanced.
         */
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

    /** Returns the number of outgoing snapshot transfers that are not stuck. */
    long snapshotsSent() {
        return sending.values().stream().filter(transfer -> !transfer.isStuck()).count();
    }

    /**
     * Returns the next message of a snapshot transfer: the requested chunk, or retained entries if the follower has
     * already installed the snapshot. Returns null if the transfer must restart.
     */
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

    /**
     * Returns an AppendEntries message with retained entries that bridge the gap between the follower's installed
     * snapshot and the leader's compacted log, or null if they are not available.
     */
    private Message behind(Sending transfer, Ready.ChunkWanted wanted) {
        Progress follower = raft.leadership().follower(wanted.to());
        long last = follower.matchIndex;
        long included = transfer.source.lastIncludedIndex();
        if (last < included || transfer.keptTo < raft.log.start().index()) {
            return null;
        }
        // Send no more than the follower applies in one iteration, or unapplied entries would accumulate in its log
        // (HAZARDS A1).
        long most = Math.min(config.limits().messageBytes(), config.limits().applyBytes());
        List<Entry> entries = transfer.source.kept(last + 1, most);
        if (entries.isEmpty()) {
            return null; // The snapshot was open for too long and has expired.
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

    /**
     * Closes the snapshot transfers whose follower no longer needs a snapshot or has been unresponsive for too long.
     */
    void closeTransfers(long nowMs) {
        if (sending.isEmpty()) {
            return;
        }
        sending.keySet().stream()
                .filter(nodeId -> !raft.leads() || !raft.leadership().sendsSnapshotTo(nodeId, nowMs))
                .toList()
                .forEach(nodeId -> {
                    if (raft.leads()) {
                        // A transfer id identifies one specific snapshot, so assign a new id. A follower must not
                        // combine chunks of different snapshots (HAZARDS S10).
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

    // --- incoming snapshots ---

    /** A snapshot that is being received from the leader. It accepts only chunks of its own transfer (HAZARDS S10). */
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

        /**
         * Returns true if the chunk is a delayed one from a transfer that the leader has abandoned. Transfer ids
         * increase within a term.
         */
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
