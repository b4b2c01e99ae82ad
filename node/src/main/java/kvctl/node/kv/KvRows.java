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
 * Encodes and decodes the rows of the state machine's tables. Every row starts with a checksum. A key-value row
 * consists of the checksum (4 bytes), the version (8 bytes) and the value. If the key has a TTL, the highest bit of the
 * version is set and the expiry time (8 bytes) precedes the value.
 */
final class KvRows {
    /** The expiry time of a key without a TTL. */
    static final long NEVER = Long.MAX_VALUE;

    private static final int HEADER_BYTES = 12;
    private static final long HAS_END = Long.MIN_VALUE;

    private static final VarHandle LONG = MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.BIG_ENDIAN);

    private final RowChecksum seal = new RowChecksum();
    private final BytesWriter scratch = new BytesWriter();

    /**
     * Encodes a key-value row.
     *
     * @param expiryMs the expiry time on the clock of the key's shard, or {@link #NO_EXPIRY}
     */
    byte[] value(byte[] key, long version, long endMs, byte[] value) {
        int at = endMs == NEVER ? HEADER_BYTES : HEADER_BYTES + Long.BYTES;
        byte[] row = new byte[at + value.length];
        LONG.set(row, RowChecksum.BYTES, endMs == NEVER ? version : version | HAS_END);
        if (endMs != NEVER) {
            LONG.set(row, HEADER_BYTES, endMs);
        }
        System.arraycopy(value, 0, row, at, value.length);
        return seal.writeChecksum(key, row);
    }

    /** Returns a copy of the value in a key-value row. */
    static byte[] value(byte[] row) {
        return Arrays.copyOfRange(row, valueAt(row), row.length);
    }

    /** Returns the offset at which the value starts in a key-value row. */
    static int valueAt(byte[] row) {
        return row[RowChecksum.BYTES] < 0 ? HEADER_BYTES + Long.BYTES : HEADER_BYTES;
    }

    /** Returns the value of a key-value row with {@code suffix} appended. A null row counts as an empty value. */
    static byte[] appended(byte[] row, byte[] more) {
        if (row == null) {
            return more;
        }
        byte[] both = Arrays.copyOfRange(row, valueAt(row), row.length + more.length);
        System.arraycopy(more, 0, both, both.length - more.length, more.length);
        return both;
    }

    /**
     * Returns the combined size of the key, value and expiry time of a stored key-value row that is {@code rowBytes}
     * long.
     */
    static long sizeBytes(byte[] key, int rowBytes) {
        return (long) key.length - Shard.KEY_BYTES + rowBytes - HEADER_BYTES;
    }

    /** Returns the version of a key-value row, raised to its shard's version floor, or 0 for a null row. */
    static long version(byte[] row, long versionFloor) {
        return row == null ? 0 : Math.max(versionFloor, (long) LONG.get(row, RowChecksum.BYTES) & ~HAS_END);
    }

    /** Returns the expiry time of a key-value row, or {@link #NO_EXPIRY} if it has no TTL or the row is null. */
    static long endMs(byte[] row) {
        return row == null || valueAt(row) == HEADER_BYTES ? NEVER : (long) LONG.get(row, HEADER_BYTES);
    }

    /**
     * Returns the remaining TTL to report to a client for a key that has not expired: at least 1 ms, or 0 if the key
     * has no TTL.
     */
    static long ttlMs(byte[] row, long timeMs) {
        return endMs(row) == NEVER ? 0 : Math.max(1, endMs(row) - timeMs);
    }

    /**
     * Starts a new row and returns a writer in which space for the checksum is reserved. {@link #finishRow(byte[])}
     * completes the row. The writer is shared, so only one row can be built at a time.
     */
    BytesWriter begin() {
        scratch.truncate(0);
        scratch.u32(0);
        return scratch;
    }

    /** Completes the row started by {@link #startRow} by filling in its checksum, and returns it. */
    byte[] sealed(byte[] key) {
        return seal.writeChecksum(key, scratch.toBytes());
    }

    /**
     * Verifies the checksum of a row and returns the row.
     *
     * @throws IllegalStateException if the row is corrupt; this stops the node, so corrupt data is never served
     */
    byte[] checked(byte[] key, byte[] row) {
        if (!seal.isValid(key, row)) {
            throw new IllegalStateException(
                    "a stored row is damaged, its key is " + HexFormat.of().formatHex(key));
        }
        return row;
    }

    /** Verifies a row that was built with {@link #startRow} and returns a reader for its contents. */
    BytesReader open(byte[] key, byte[] row) {
        return new BytesReader(checked(key, row), RowChecksum.BYTES, row.length);
    }
}
