package kvctl.node.peer;

import java.util.ArrayList;
import java.util.List;
import kvctl.node.control.ControlMessage;
import kvctl.node.control.ControlMessageCodec;
import kvctl.node.loop.InboundMessage;
import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.ProtocolException;
import kvctl.raft.Entry;
import kvctl.raft.Invariant;
import kvctl.raft.Message;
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

/**
 * Encodes and decodes the Raft and control messages that nodes exchange. After its kind byte, a peer frame contains any
 * number of messages of the form {@code varint groupId | u8 kind | fields in the record's order}. Numbers are
 * non-negative varints. Log entries follow prevLogIndex without gaps, so their indexes are not sent.
 *
 * <p>Decoding is strict: a frame that this class could not have written is rejected as a whole with a
 * {@link ProtocolException}, and the connection is closed (HAZARDS A6). No memory is allocated for a length that
 * exceeds the frame. This class is stateless and thread-safe.
 */
public final class PeerCodec {
    private static final int PRE_VOTE = 1;
    private static final int PRE_VOTE_REPLY = 2;
    private static final int REQUEST_VOTE = 3;
    private static final int REQUEST_VOTE_REPLY = 4;
    private static final int APPEND_ENTRIES = 5;
    private static final int APPEND_ENTRIES_REPLY = 6;
    private static final int INSTALL_SNAPSHOT = 7;
    private static final int INSTALL_SNAPSHOT_REPLY = 8;
    private static final int TIMEOUT_NOW = 9;
    private static final int READ_INDEX = 10;
    private static final int READ_INDEX_REPLY = 11;
    private static final int CONTROL_MESSAGE = 64;

    private PeerCodec() {}

    /** Appends a Raft message for the given group to {@code out}. */
    public static void write(BytesWriter out, int groupId, Message message) {
        writeNonNegativeVarint(out, groupId);
        if (message instanceof AppendEntries m) {
            out.u8(APPEND_ENTRIES);
            writeAppendEntries(out, m);
        } else if (message instanceof AppendEntriesReply m) {
            out.u8(APPEND_ENTRIES_REPLY);
            writeNonNegativeVarints(out, m.term(), m.matchIndex(), m.conflictTerm(), m.conflictIndex(), m.round());
            out.bool(m.success());
            out.bool(m.countsInQuorum());
            writeNonNegativeVarint(out, m.voteRefusalMs());
        } else if (message instanceof PreVote m) {
            out.u8(PRE_VOTE);
            writeNonNegativeVarints(out, m.term(), m.candidateId(), m.lastLogIndex(), m.lastLogTerm());
        } else if (message instanceof PreVoteReply m) {
            out.u8(PRE_VOTE_REPLY);
            writeNonNegativeVarints(out, m.term());
            out.bool(m.voteGranted());
        } else if (message instanceof RequestVote m) {
            out.u8(REQUEST_VOTE);
            writeNonNegativeVarints(out, m.term(), m.candidateId(), m.lastLogIndex(), m.lastLogTerm());
            out.bool(m.transfer());
        } else if (message instanceof RequestVoteReply m) {
            out.u8(REQUEST_VOTE_REPLY);
            writeNonNegativeVarints(out, m.term());
            out.bool(m.voteGranted());
        } else if (message instanceof InstallSnapshot m) {
            out.u8(INSTALL_SNAPSHOT);
            writeInstallSnapshot(out, m);
        } else if (message instanceof InstallSnapshotReply m) {
            out.u8(INSTALL_SNAPSHOT_REPLY);
            writeNonNegativeVarints(out, m.term(), m.transferId(), m.nextOffset(), m.round());
            out.bool(m.countsInQuorum());
        } else if (message instanceof TimeoutNow m) {
            out.u8(TIMEOUT_NOW);
            writeNonNegativeVarints(out, m.term(), m.leaderId(), m.lastLogIndex());
        } else if (message instanceof ReadIndex m) {
            out.u8(READ_INDEX);
            writeNonNegativeVarints(out, m.term(), m.token());
        } else if (message instanceof ReadIndexReply m) {
            out.u8(READ_INDEX_REPLY);
            writeNonNegativeVarints(out, m.term(), m.token(), m.readIndex());
        } else {
            throw new IllegalArgumentException("no wire encoding for " + message.getClass());
        }
    }

    /**
     * Appends a control message to {@code out}. Control messages belong to no group, so the group id is written as
     * zero.
     */
    public static void write(BytesWriter out, ControlMessage controlMessage) {
        writeNonNegativeVarint(out, 0);
        out.u8(CONTROL_MESSAGE);
        ControlMessageCodec.write(out, controlMessage);
    }

    /** Decodes all Raft and control messages in the body of a frame, and records {@code from} as the sender of each. */
    public static List<InboundMessage> readAll(BytesReader in, int from) throws ProtocolException {
        List<InboundMessage> messages = new ArrayList<>();
        while (in.remaining() > 0) {
            int before = in.remaining();
            int groupId = in.varint(Integer.MAX_VALUE);
            int kind = in.u8();
            if (kind == CONTROL_MESSAGE && groupId != 0) {
                throw new ProtocolException("a control message must not have a group id");
            }
            ControlMessage controlMessage = kind == CONTROL_MESSAGE ? ControlMessageCodec.read(in) : null;
            Message message = kind == CONTROL_MESSAGE ? null : readMessage(kind, in);
            messages.add(new InboundMessage(from, groupId, message, controlMessage, before - in.remaining()));
        }
        return messages;
    }

    private static Message readMessage(int kind, BytesReader in) throws ProtocolException {
        return switch (kind) {
            case PRE_VOTE ->
                new PreVote(
                        readNonNegativeVarint(in),
                        in.varint(Integer.MAX_VALUE),
                        readNonNegativeVarint(in),
                        readNonNegativeVarint(in));
            case PRE_VOTE_REPLY -> new PreVoteReply(readNonNegativeVarint(in), in.bool());
            case REQUEST_VOTE ->
                new RequestVote(
                        readNonNegativeVarint(in),
                        in.varint(Integer.MAX_VALUE),
                        readNonNegativeVarint(in),
                        readNonNegativeVarint(in),
                        in.bool());
            case REQUEST_VOTE_REPLY -> new RequestVoteReply(readNonNegativeVarint(in), in.bool());
            case APPEND_ENTRIES -> readAppendEntries(in);
            case APPEND_ENTRIES_REPLY -> {
                long term = readNonNegativeVarint(in);
                long matchIndex = readNonNegativeVarint(in);
                long conflictTerm = readNonNegativeVarint(in);
                long conflictIndex = readNonNegativeVarint(in);
                long round = readNonNegativeVarint(in);
                boolean success = in.bool();
                yield new AppendEntriesReply(
                        term,
                        success,
                        matchIndex,
                        conflictTerm,
                        conflictIndex,
                        round,
                        in.bool(),
                        readNonNegativeVarint(in));
            }
            case INSTALL_SNAPSHOT -> readInstallSnapshot(in);
            case INSTALL_SNAPSHOT_REPLY ->
                new InstallSnapshotReply(
                        readNonNegativeVarint(in),
                        readNonNegativeVarint(in),
                        readNonNegativeVarint(in),
                        readNonNegativeVarint(in),
                        in.bool());
            case TIMEOUT_NOW ->
                new TimeoutNow(readNonNegativeVarint(in), in.varint(Integer.MAX_VALUE), readNonNegativeVarint(in));
            case READ_INDEX -> new ReadIndex(readNonNegativeVarint(in), readNonNegativeVarint(in));
            case READ_INDEX_REPLY ->
                new ReadIndexReply(readNonNegativeVarint(in), readNonNegativeVarint(in), readNonNegativeVarint(in));
            default -> throw new ProtocolException("unknown raft message kind " + kind);
        };
    }

    private static void writeAppendEntries(BytesWriter out, AppendEntries m) {
        writeNonNegativeVarints(out, m.term(), m.leaderId(), m.prevLogIndex(), m.prevLogTerm());
        writeNonNegativeVarints(
                out,
                m.leaderCommit(),
                m.leaderLastIndex(),
                m.round(),
                m.entries().size());
        long index = m.prevLogIndex();
        for (Entry entry : m.entries()) {
            index++;
            Invariant.check(entry.index() == index, "entries to send have a gap", entry.index(), index);
            writeNonNegativeVarint(out, entry.term());
            out.u8(entry.kind().code());
            out.bytes(entry.command());
        }
    }

    private static AppendEntries readAppendEntries(BytesReader in) throws ProtocolException {
        long term = readNonNegativeVarint(in);
        int leaderId = in.varint(Integer.MAX_VALUE);
        long prevLogIndex = readNonNegativeVarint(in);
        long prevLogTerm = readNonNegativeVarint(in);
        long leaderCommit = readNonNegativeVarint(in);
        long leaderLastIndex = readNonNegativeVarint(in);
        long round = readNonNegativeVarint(in);
        int count = in.count(3);
        List<Entry> entries = new ArrayList<>(count);
        for (int i = 1; i <= count; i++) {
            long entryTerm = readNonNegativeVarint(in);
            entries.add(new Entry(prevLogIndex + i, entryTerm, readEntryKind(in), in.bytes()));
        }
        return new AppendEntries(
                term, leaderId, prevLogIndex, prevLogTerm, entries, leaderCommit, leaderLastIndex, round);
    }

    private static Entry.EntryKind readEntryKind(BytesReader in) throws ProtocolException {
        try {
            return Entry.EntryKind.fromCode(in.u8());
        } catch (IllegalArgumentException e) {
            throw new ProtocolException(e.getMessage());
        }
    }

    private static void writeInstallSnapshot(BytesWriter out, InstallSnapshot m) {
        writeNonNegativeVarints(
                out, m.term(), m.leaderId(), m.lastIncludedIndex(), m.lastIncludedTerm(), m.transferId(), m.offset());
        out.bytes(m.data());
        out.bool(m.done());
        out.u32(m.digest());
        writeNonNegativeVarint(out, m.round());
    }

    private static InstallSnapshot readInstallSnapshot(BytesReader in) throws ProtocolException {
        long term = readNonNegativeVarint(in);
        int leaderId = in.varint(Integer.MAX_VALUE);
        long lastIncludedIndex = readNonNegativeVarint(in);
        long lastIncludedTerm = readNonNegativeVarint(in);
        long transferId = readNonNegativeVarint(in);
        long offset = readNonNegativeVarint(in);
        byte[] data = in.bytes();
        boolean done = in.bool();
        int digest = in.u32();
        return new InstallSnapshot(
                term,
                leaderId,
                lastIncludedIndex,
                lastIncludedTerm,
                transferId,
                offset,
                data,
                done,
                digest,
                readNonNegativeVarint(in));
    }

    private static void writeNonNegativeVarints(BytesWriter out, long... values) {
        for (long value : values) {
            writeNonNegativeVarint(out, value);
        }
    }

    private static void writeNonNegativeVarint(BytesWriter out, long value) {
        Invariant.check(value >= 0, "a negative number cannot be encoded");
        out.varint(value);
    }

    private static long readNonNegativeVarint(BytesReader in) throws ProtocolException {
        long value = in.varint();
        if (value < 0) {
            throw new ProtocolException("a term, index or count is negative");
        }
        return value;
    }
}
