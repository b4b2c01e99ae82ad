package kvctl.raft;

import java.util.Arrays;
import java.util.Objects;

/**
 * An entry of the replicated log (Raft paper, Figure 2). It is immutable by convention: {@code command} must not be
 * modified after construction, so that it can pass from the client's frame to the disk and to peers without being
 * copied.
 *
 * @param index the position in the log; the first entry of a group has index 1
 * @param term the term of the leader that created the entry
 * @param kind the entry type
 * @param command the state machine command or the serialized {@link Members}; empty for a no-op
 */
public record Entry(long index, long term, EntryKind kind, byte[] command) {
    /** The memory and network overhead of a log entry in addition to its command. All byte limits include it. */
    public static final int OVERHEAD_BYTES = 32;

    private static final byte[] EMPTY_COMMAND = new byte[0];

    /** The type of a log entry. The codes are stored on disk and sent to peers, so they must never be reused. */
    public enum EntryKind {
        /** The empty entry that a new leader appends at the start of its term (paper §8, HAZARDS R3). */
        NOOP(0),
        /** A client command that is applied to the state machine. */
        COMMAND(1),
        /** A membership configuration, which takes effect as soon as the entry is appended (paper §6, HAZARDS M3). */
        MEMBERS(2);

        private final int code;

        EntryKind(int code) {
            this.code = code;
        }

        public int code() {
            return code;
        }

        /**
         * Returns the entry type with the given code.
         *
         * @throws IllegalArgumentException if the code is unknown
         */
        public static EntryKind fromCode(int code) {
            return switch (code) {
                case 0 -> NOOP;
                case 1 -> COMMAND;
                case 2 -> MEMBERS;
                default -> throw new IllegalArgumentException("unknown entry kind " + code);
            };
        }
    }

    public Entry {
        Objects.requireNonNull(kind);
        Objects.requireNonNull(command);
    }

    public static Entry noop(long index, long term) {
        return new Entry(index, term, EntryKind.NOOP, EMPTY_COMMAND);
    }

    public static Entry ofCommand(long index, long term, byte[] command) {
        return new Entry(index, term, EntryKind.COMMAND, command);
    }

    public static Entry ofMembership(long index, long term, Members members) {
        return new Entry(index, term, EntryKind.MEMBERS, members.toBytes());
    }

    boolean hasSameContent(Entry other) {
        return kind == other.kind && Arrays.equals(command, other.command);
    }

    /** Returns the size that counts against byte limits: the command's length plus {@link #OVERHEAD_BYTES}. */
    public int sizeBytes() {
        return OVERHEAD_BYTES + command.length;
    }

    @Override
    public String toString() {
        String content = switch (kind) {
            case NOOP -> "noop";
            case COMMAND -> command.length + "B";
            case MEMBERS -> Members.fromBytes(command).toString();
        };
        return index + ":" + term + "(" + content + ")";
    }
}
