package kvctl.node.kv;

import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.ProtocolException;

/**
 * The progress of copying a shard to another group. The target group stores the encoded cursor in its replicated state
 * and only compares it for equality. Encoding: phase (1 byte), change number (varint), copied bytes (varint), position
 * (remaining bytes).
 *
 * @param changeNumber while rows are being copied, a change that was included in every state from which rows have been
 *     read so far; afterwards, the last change that has been copied
 * @param copiedBytes the size of the keys and values copied so far
 * @param position the smallest key, without its shard prefix, that has not been copied yet; empty in the last phase
 */
record Cursor(Phase phase, long change, long copiedBytes, byte[] position) {
    private static final byte[] NOTHING = new byte[0];

    /** The encoded cursor from which the first chunk is read. */
    static final byte[] START = NOTHING;

    /** The encoded cursor after all rows of a shard whose change log is empty. */
    static final byte[] END = new Cursor(Phase.CHANGES, 0, 0, NOTHING).toBytes();

    /** The phases of copying a shard. The ordinals are stored in cursors on disk, so the order must never change. */
    enum Phase {
        KEYS,
        SESSIONS,
        CHANGES
    }

    Cursor at(long newCopiedBytes, byte[] newPosition) {
        return new Cursor(phase, change, newCopiedBytes, newPosition);
    }

    /** Returns a cursor at the start of a later phase. */
    Cursor in(Phase later, long newCopiedBytes) {
        return new Cursor(later, change, newCopiedBytes, NOTHING);
    }

    Cursor behind(long newChange) {
        return new Cursor(phase, newChange, copiedBytes, position);
    }

    byte[] toBytes() {
        BytesWriter out = new BytesWriter(32 + position.length);
        out.u8(phase.ordinal());
        out.varint(change);
        out.varint(copiedBytes);
        out.raw(position, 0, position.length);
        return out.toBytes();
    }

    /**
     * Decodes a migration cursor. An empty array denotes the start of the shard.
     *
     * @throws ProtocolException if the bytes are not a cursor that this release could have written
     */
    static Cursor read(byte[] bytes) throws ProtocolException {
        if (bytes.length == 0) {
            return new Cursor(Phase.KEYS, Long.MAX_VALUE, 0, NOTHING);
        }
        BytesReader in = new BytesReader(bytes);
        Phase[] phases = Phase.values();
        Phase phase = phases[in.varint(phases.length - 1)];
        Cursor cursor = new Cursor(phase, in.varint(), in.varint(), in.raw(in.remaining()));
        if (cursor.change < 0 || cursor.copiedBytes < 0) {
            throw new ProtocolException("a cursor is out of its range");
        }
        return cursor;
    }
}
