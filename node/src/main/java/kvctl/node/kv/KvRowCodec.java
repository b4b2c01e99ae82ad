package kvctl.node.kv;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.HexFormat;
import kvctl.protocol.AbsoluteExpiry;
import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.storage.RowChecksum;
import kvctl.storage.memtable.ReplacedRows;
import org.jspecify.annotations.Nullable;

/**
 * Encodes and decodes the rows of the state machine's tables. Every row starts with a checksum. A key-value row
 * consists of the checksum (4 bytes), the version (8 bytes) and the value. If the key has a TTL, the highest bit of the
 * version is set and the expiry time (8 bytes) precedes the value.
 */
final class KvRowCodec {
    /** The expiry time of a key without a TTL. */
    static final long NO_EXPIRY = Long.MAX_VALUE;

    private static final int HEADER_BYTES = 12;
    private static final long HAS_EXPIRY_FLAG = Long.MIN_VALUE;

    private static final VarHandle LONG = MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.BIG_ENDIAN);

    private final RowChecksum checksum = new RowChecksum();
    private final BytesWriter scratch = new BytesWriter();

    /**
     * Encodes a key-value row.
     *
     * @param expiryMs the expiry time on the clock of the key's shard, an {@link AbsoluteExpiry}, or {@link #NO_EXPIRY}
     */
    byte[] encodeRow(byte[] key, long version, long expiryMs, byte[] value) {
        int offset = expiryMs == NO_EXPIRY ? HEADER_BYTES : HEADER_BYTES + Long.BYTES;
        byte[] row = new byte[offset + value.length];
        LONG.set(row, RowChecksum.BYTES, expiryMs == NO_EXPIRY ? version : version | HAS_EXPIRY_FLAG);
        if (expiryMs != NO_EXPIRY) {
            LONG.set(row, HEADER_BYTES, expiryMs);
        }
        System.arraycopy(value, 0, row, offset, value.length);
        return checksum.writeChecksum(key, row);
    }

    /** Returns a copy of a key-value row with a new version and with {@code suffix} appended. The TTL is kept. */
    byte[] appendToRow(byte[] key, long version, byte[] oldRow, byte[] suffix) {
        byte[] row = Arrays.copyOf(oldRow, oldRow.length + suffix.length);
        System.arraycopy(suffix, 0, row, oldRow.length, suffix.length);
        LONG.set(row, RowChecksum.BYTES, expiryMs(oldRow) == NO_EXPIRY ? version : version | HAS_EXPIRY_FLAG);
        return checksum.writeChecksum(key, row);
    }

    /** Returns a copy of the value in a key-value row. */
    static byte[] value(byte[] row) {
        return Arrays.copyOfRange(row, valueOffset(row), row.length);
    }

    /** Returns the offset at which the value starts in a key-value row. */
    static int valueOffset(byte[] row) {
        return row[RowChecksum.BYTES] < 0 ? HEADER_BYTES + Long.BYTES : HEADER_BYTES;
    }

    /**
     * Returns the combined size of the key, value and expiry time of a stored key-value row that is {@code rowBytes}
     * long.
     */
    static long sizeBytes(byte[] key, int rowBytes) {
        return (long) key.length - ShardMetadata.PREFIX_BYTES + rowBytes - HEADER_BYTES;
    }

    /** Returns the sum of {@link #sizeBytes(byte[], int)} over the given key-value rows. */
    static long sizeBytes(ReplacedRows replaced) {
        return replaced.bytes() - replaced.rows() * (ShardMetadata.PREFIX_BYTES + HEADER_BYTES);
    }

    /**
     * Returns the version of a key-value row, or 0 for a null row. The result for a row is at least
     * {@code versionFloor}, the shard's minimum key version.
     */
    static long version(byte @Nullable [] row, long versionFloor) {
        return row == null ? 0 : Math.max(versionFloor, (long) LONG.get(row, RowChecksum.BYTES) & ~HAS_EXPIRY_FLAG);
    }

    /** Returns the expiry time of a key-value row, or {@link #NO_EXPIRY} if it has no TTL or the row is null. */
    static long expiryMs(byte @Nullable [] row) {
        return row == null || valueOffset(row) == HEADER_BYTES ? NO_EXPIRY : (long) LONG.get(row, HEADER_BYTES);
    }

    /**
     * Returns the remaining TTL to report to a client for a key that has not expired: at least 1 ms, or 0 if the key
     * has no TTL.
     */
    static long remainingTtlMs(byte[] row, long timeMs, long wallClockMs) {
        return expiryMs(row) == NO_EXPIRY ? 0 : Math.max(1, remainingMs(expiryMs(row), timeMs, wallClockMs));
    }

    /** Returns the time until a stored expiry time, on the shard clock or the wall clock, whichever it refers to. */
    static long remainingMs(long expiryMs, long timeMs, long wallClockMs) {
        return AbsoluteExpiry.isAbsolute(expiryMs) ? AbsoluteExpiry.decode(expiryMs) - wallClockMs : expiryMs - timeMs;
    }

    /**
     * Starts a new row and returns a writer in which space for the checksum is reserved. {@link #finishRow(byte[])}
     * completes the row. The writer is shared, so only one row can be built at a time.
     */
    BytesWriter startRow() {
        scratch.truncate(0);
        scratch.u32(0);
        return scratch;
    }

    /** Completes the row started by {@link #startRow} by filling in its checksum, and returns it. */
    byte[] finishRow(byte[] key) {
        return checksum.writeChecksum(key, scratch.toBytes());
    }

    /**
     * Verifies the checksum of a row and returns the row.
     *
     * @throws IllegalStateException if the row is corrupt; this stops the node, so corrupt data is never served
     */
    byte[] verifyChecksum(byte[] key, byte[] row) {
        if (!checksum.isValid(key, row)) {
            throw new IllegalStateException(
                    "a stored row is corrupt, its key is " + HexFormat.of().formatHex(key));
        }
        return row;
    }

    /** Verifies a row that was built with {@link #startRow} and returns a reader for its contents. */
    BytesReader openReader(byte[] key, byte[] row) {
        return new BytesReader(verifyChecksum(key, row), RowChecksum.BYTES, row.length);
    }
}
