package kvctl.sim;

import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import kvctl.raft.Entry;
import kvctl.raft.Invariant;
import kvctl.raft.Members;
import kvctl.raft.StateMachine;

/**
 * A simulated state machine whose state is a hash of all applied commands in order. Replicas that applied the same
 * commands have the same hash, so any reordered, lost or repeated command is detected. Snapshots are padded to a given
 * size with bytes derived from the hash, so a chunk from a different snapshot is detected too.
 */
public final class SimStateMachine implements StateMachine {
    /**
     * The immutable state of the simulated state machine.
     *
     * @param index the index of the last applied entry
     * @param term the term of the last applied entry
     * @param hash the hash of all commands applied so far
     * @param commands the number of commands applied so far
     */
    public record State(long index, long term, long hash, long commands) {
        static final State EMPTY = new State(0, 0, 0, 0);

        State afterApplying(Entry entry) {
            boolean command = entry.kind() == Entry.EntryKind.COMMAND;
            return new State(
                    entry.index(),
                    entry.term(),
                    command ? Trace.mixIntoHash(hash, entry.command()) : hash,
                    command ? commands + 1 : commands);
        }
    }

    /**
     * Receives a callback for each applied entry, then one for the whole batch, and one for each installed snapshot.
     */
    interface ApplyListener {
        void onEntryApplied(int groupId, int nodeId, Entry entry, State after);

        void onBatchApplied(int groupId, int nodeId, List<Entry> entries);

        void onSnapshotInstalled(int groupId, int nodeId, State state);
    }

    private static final int HEADER_BYTES = 4 * Long.BYTES;

    private final int groupId;
    private final int nodeId;
    private final SimDisk disk;
    private final int snapshotBytes;
    private final Members initialMembers;
    private final ApplyListener listener;
    private State state;

    /**
     * Creates a state machine from the applied state on the disk.
     *
     * @param initialMembers the initial membership of the group, which snapshots omit
     */
    SimStateMachine(
            int groupId, int nodeId, SimDisk disk, int snapshotBytes, Members initialMembers, ApplyListener listener) {
        this.groupId = groupId;
        this.nodeId = nodeId;
        this.disk = disk;
        this.snapshotBytes = snapshotBytes;
        this.initialMembers = initialMembers;
        this.listener = listener;
        this.state = disk.appliedState(groupId);
    }

    public State state() {
        return state;
    }

    @Override
    public long lastApplied() {
        return state.index();
    }

    @Override
    public long lastAppliedTerm() {
        return state.term();
    }

    /**
     * Applies the entries and replies to each command with its digest, so that a client can verify that it received the
     * reply to its own command.
     */
    @Override
    public List<Object> apply(List<Entry> entries) {
        List<Object> replies = new ArrayList<>();
        for (Entry entry : entries) {
            Invariant.check(
                    entry.index() == state.index() + 1, "entries are applied in order", entry.index(), state.index());
            state = state.afterApplying(entry);
            listener.onEntryApplied(groupId, nodeId, entry, state);
            replies.add(entry.kind() == Entry.EntryKind.COMMAND ? replyFor(entry.command()) : null);
        }
        listener.onBatchApplied(groupId, nodeId, entries);
        disk.writeAppliedState(groupId, state, null);
        return replies;
    }

    static Object replyFor(byte[] command) {
        return Trace.mixIntoHash(1, command);
    }

    @Override
    public SnapshotSource openSnapshot() {
        Members members = disk.loadMembers(groupId);
        byte[] memberBytes = members == null || members.equals(initialMembers) ? new byte[0] : members.toBytes();
        return new InMemorySnapshotSource(state, snapshotBytes, memberBytes);
    }

    @Override
    public SnapshotSink startReceivingSnapshot(long lastIncludedIndex, long lastIncludedTerm) {
        return new InMemorySnapshotSink(lastIncludedIndex, lastIncludedTerm);
    }

    private static byte[] serialize(State state, int paddingBytes) {
        ByteBuffer bytes = ByteBuffer.allocate(HEADER_BYTES + paddingBytes);
        bytes.putLong(state.index()).putLong(state.term()).putLong(state.hash()).putLong(state.commands());
        for (int i = 0; i < paddingBytes; i++) {
            bytes.put((byte) Trace.mixIntoHash(state.hash(), i));
        }
        return bytes.array();
    }

    private static final class InMemorySnapshotSource implements SnapshotSource {
        private final State state;
        private final ByteBuffer unread;
        private final List<Entry> retainedEntries = new ArrayList<>();

        InMemorySnapshotSource(State state, int paddingBytes, byte[] members) {
            this.state = state;
            this.unread = ByteBuffer.allocate(HEADER_BYTES + paddingBytes + members.length)
                    .put(serialize(state, paddingBytes))
                    .put(members)
                    .flip();
        }

        @Override
        public long lastIncludedIndex() {
            return state.index();
        }

        @Override
        public long lastIncludedTerm() {
            return state.term();
        }

        @Override
        public byte[] read(int maxBytes) {
            byte[] chunk = new byte[Math.min(maxBytes, unread.remaining())];
            unread.get(chunk);
            return chunk;
        }

        @Override
        public void retainEntries(List<Entry> entries) {
            retainedEntries.addAll(entries);
        }

        @Override
        public List<Entry> readRetainedEntries(long index, long maxBytes) {
            List<Entry> found = new ArrayList<>();
            long bytes = 0;
            for (int i = (int) (index - state.index() - 1); i < retainedEntries.size(); i++) {
                bytes += retainedEntries.get(i).sizeBytes();
                if (bytes > maxBytes && !found.isEmpty()) {
                    break;
                }
                found.add(retainedEntries.get(i));
            }
            return found;
        }

        @Override
        public void close() {
            unread.position(unread.limit());
        }
    }

    private final class InMemorySnapshotSink implements SnapshotSink {
        private final long lastIncludedIndex;
        private final long lastIncludedTerm;
        private final ByteArrayOutputStream received = new ByteArrayOutputStream();
        private boolean open = true;

        InMemorySnapshotSink(long lastIncludedIndex, long lastIncludedTerm) {
            this.lastIncludedIndex = lastIncludedIndex;
            this.lastIncludedTerm = lastIncludedTerm;
        }

        @Override
        public void write(byte[] chunk) {
            Invariant.check(open, "a closed snapshot accepts no chunks");
            received.write(chunk, 0, chunk.length);
        }

        @Override
        public void install() {
            Invariant.check(open, "a snapshot is installed once");
            open = false;
            ByteBuffer bytes = ByteBuffer.wrap(received.toByteArray());
            State next = new State(bytes.getLong(), bytes.getLong(), bytes.getLong(), bytes.getLong());
            Invariant.check(
                    next.index() == lastIncludedIndex && next.term() == lastIncludedTerm,
                    "the snapshot has the announced index and term",
                    next.index(),
                    lastIncludedIndex);
            int stateBytes = HEADER_BYTES + snapshotBytes;
            Invariant.check(
                    bytes.capacity() >= stateBytes
                            && ByteBuffer.wrap(serialize(next, snapshotBytes))
                                    .equals(ByteBuffer.wrap(bytes.array(), 0, stateBytes)),
                    "the snapshot is complete and not corrupt");
            byte[] memberBytes = Arrays.copyOfRange(bytes.array(), stateBytes, bytes.capacity());
            Invariant.check(
                    next.index() > state.index(),
                    "a snapshot is newer than the applied state",
                    next.index(),
                    state.index());
            state = next;
            disk.writeAppliedState(
                    groupId, state, memberBytes.length == 0 ? initialMembers : Members.fromBytes(memberBytes));
            listener.onSnapshotInstalled(groupId, nodeId, state);
        }

        @Override
        public void abort() {
            open = false;
        }
    }
}
