package kvctl.node.kv;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.HexFormat;
import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.storage.RowChecksum;

/**
 * Bytes of rows; each is sealed. The row of a key-value pair is seal (4), version (8), value. If the key has an end, the highest bit
 * of the version is set, and the end (8) stands before the value.
 */
final class KvRows {
    /** The end of a key that has none. */
    static final long NEVER = Long.MAX_VALUE;

    private static final int HEADER_BYTES = 12;
    private static final long HAS_END = Long.MIN_VALUE;

    private static final VarHandle LONG = MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.BIG_ENDIAN);

    private final RowChecksum seal = new RowChecksum();
    private final BytesWriter scratch = new BytesWriter();

    /**
     * A key-value row.
     *
     * @param endMs on the clock of the key's shard, or {@link #NEVER}
     */
    byte[] value(byte[] key, long version, long endMs, byte[] value) {
        int at = endMs == NEVER ? HEADER_BYTES : HEADER_BYTES + Long.BYTES;
        byte[] row = new byte[at + value.length];
        LONG.set(row, RowChecksum.BYTES, endMs == NEVER ? version : version | HAS_END);
        if (endMs != NEVER) {
            LONG.set(row, HEADER_BYTES, endMs);
        }
        System.arraycopy(value, 0, row, at, value.length);
        return seal.seal(key, row);
    }

    /** Value of a key-value row, copied. */
    static byte[] value(byte[] row) {
        return Arrays.copyOfRange(row, valueAt(row), row.length);
    }

    /** The place in a key-value row where its value begins. */
    static int valueAt(byte[] row) {
        return row[RowChecksum.BYTES] < 0 ? HEADER_BYTES + Long.BYTES : HEADER_BYTES;
    }

    /** The value of a key-value row with more behind it; a null row has an empty one. */
    static byte[] appended(byte[] row, byte[] more) {
        if (row == null) {
            return more;
        }
        byte[] both = Arrays.copyOfRange(row, valueAt(row), row.length + more.length);
        System.arraycopy(more, 0, both, both.length - more.length, more.length);
        return both;
    }

    /** Bytes of key, value and end of a stored key-value row that has so many. */
    static long sizeBytes(byte[] key, int rowBytes) {
        return (long) key.length - Shard.KEY_BYTES + rowBytes - HEADER_BYTES;
    }

    /** Returns the version of a key-value row, raised to its shard's version floor, or 0 for a null row. */
    static long version(byte[] row, long versionFloor) {
        return row == null ? 0 : Math.max(versionFloor, (long) LONG.get(row, RowChecksum.BYTES) & ~HAS_END);
    }

    /** End of a key-value row; {@link #NEVER} of null. */
    static long endMs(byte[] row) {
        return row == null || valueAt(row) == HEADER_BYTES ? NEVER : (long) LONG.get(row, HEADER_BYTES);
    }

    /** The time that a client is told to be left of a key that has not ended; 0: it has no end. */
    static long ttlMs(byte[] row, long timeMs) {
        return endMs(row) == NEVER ? 0 : Math.max(1, endMs(row) - timeMs);
    }

    /** An empty writer with room for the seal; {@link #sealed(byte[])} ends the row. One row at a time. */
    BytesWriter begin() {
        scratch.truncate(0);
        scratch.u32(0);
        return scratch;
    }

    /** The row that {@link #begin} began. */
    byte[] sealed(byte[] key) {
        return seal.seal(key, scratch.toBytes());
    }

    /**
     * The row itself, if it is sound.
     *
     * @throws IllegalStateException if it is damaged; that stops the node, so that damage is never served
     */
    byte[] checked(byte[] key, byte[] row) {
        if (!seal.isSound(key, row)) {
            throw new IllegalStateException(
                    "a stored row is damaged, its key is " + HexFormat.of().formatHex(key));
        }
        return row;
    }

    /** What is in a row that {@link #begin} began. */
    BytesReader open(byte[] key, byte[] row) {
        return new BytesReader(checked(key, row), RowChecksum.BYTES, row.length);
    }
}
