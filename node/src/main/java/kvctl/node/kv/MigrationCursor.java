package kvctl.node.kv;

import java.nio.ByteBuffer;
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
 * @param position the smallest key, without its shard prefix, that has not been copied yet. In the last phase, it is
 *     empty, or the version up to which watch events have been copied (8 bytes), which older releases ignore.
 */
record MigrationCursor(Phase phase, long changeNumber, long copiedBytes, byte[] position) {
    private static final byte[] EMPTY = new byte[0];

    /** The encoded cursor from which the first chunk of a migrating shard is read. */
    static final byte[] START = EMPTY;

    /** The encoded cursor that marks the end of the migration of a shard whose change log is empty. */
    static final byte[] END = new MigrationCursor(Phase.CHANGES, 0, 0, EMPTY).toBytes();

    /** The phases of copying a shard. The ordinals are stored in cursors on disk, so the order must never change. */
    enum Phase {
        KEYS,
        SESSIONS,
        CHANGES
    }

    MigrationCursor withPosition(long newCopiedBytes, byte[] newPosition) {
        return new MigrationCursor(phase, changeNumber, newCopiedBytes, newPosition);
    }

    /** Returns a migration cursor at the start of a later phase of the shard copy. */
    MigrationCursor advanceToPhase(Phase nextPhase, long newCopiedBytes) {
        return new MigrationCursor(nextPhase, changeNumber, newCopiedBytes, EMPTY);
    }

    MigrationCursor withChangeNumber(long newChangeNumber) {
        return new MigrationCursor(phase, newChangeNumber, copiedBytes, position);
    }

    /** Returns the version up to which watch events have been copied, or 0. Only the last phase has one. */
    long eventVersion() {
        return position.length == Long.BYTES ? ByteBuffer.wrap(position).getLong() : 0;
    }

    MigrationCursor withEventVersion(long version) {
        return withPosition(
                copiedBytes, ByteBuffer.allocate(Long.BYTES).putLong(version).array());
    }

    byte[] toBytes() {
        BytesWriter out = new BytesWriter(32 + position.length);
        out.u8(phase.ordinal());
        out.varint(changeNumber);
        out.varint(copiedBytes);
        out.raw(position, 0, position.length);
        return out.toBytes();
    }

    /**
     * Decodes a migration cursor. An empty array denotes the start of the shard.
     *
     * @throws ProtocolException if the bytes are not a cursor that this release could have written
     */
    static MigrationCursor fromBytes(byte[] bytes) throws ProtocolException {
        if (bytes.length == 0) {
            return new MigrationCursor(Phase.KEYS, Long.MAX_VALUE, 0, EMPTY);
        }
        BytesReader in = new BytesReader(bytes);
        Phase[] phases = Phase.values();
        Phase phase = phases[in.varint(phases.length - 1)];
        MigrationCursor cursor = new MigrationCursor(phase, in.varint(), in.varint(), in.raw(in.remaining()));
        if (cursor.changeNumber < 0 || cursor.copiedBytes < 0) {
            throw new ProtocolException("a migration cursor field is out of range");
        }
        return cursor;
    }
}
