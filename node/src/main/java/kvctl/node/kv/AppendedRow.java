package kvctl.node.kv;

import kvctl.storage.common.DeferredValue;
import org.jspecify.annotations.Nullable;

/**
 * A large key-value row whose latest appends are kept apart from the rest, so that a series of appends copies the value
 * once instead of each time. The parts are joined when the row is read or flushed, to the same bytes that
 * {@link KvRowCodec#appendToRow} would have produced.
 *
 * <p>Each part is a row with its own checksum, which is verified before its bytes get a new one (HAZARDS D5). An append
 * creates a new instance, because watch events keep the earlier ones. This class is thread-safe.
 */
final class AppendedRow implements DeferredValue {
    /** The parts are joined once the tail, which each append copies, exceeds this fraction of the base. */
    private static final int TAIL_DIVISOR = 16;

    private final byte[] key;
    private final int length;
    private volatile Parts parts;

    /**
     * The contents of the row.
     *
     * @param tail a row with the current version and the appended bytes, or null if the base is the whole row
     */
    private record Parts(byte[] base, byte @Nullable [] tail) {}

    /** Wraps a stored row. */
    AppendedRow(byte[] key, byte[] row) {
        this(key, row.length, new Parts(row, null));
    }

    private AppendedRow(byte[] key, int length, Parts parts) {
        this.key = key;
        this.length = length;
        this.parts = parts;
    }

    /** Returns the row with a new version and with {@code suffix} appended. The TTL is kept. */
    AppendedRow append(KvRowCodec rows, long version, byte[] suffix) {
        Parts old = parts;
        byte[] tail = old.tail == null
                ? rows.encodeRow(key, version, KvRowCodec.NO_EXPIRY, suffix)
                : rows.appendToRow(key, version, rows.verifyChecksum(key, old.tail), suffix);
        return tail.length > old.base.length / TAIL_DIVISOR
                ? new AppendedRow(key, join(rows, old.base, tail))
                : new AppendedRow(key, length + suffix.length, new Parts(old.base, tail));
    }

    long expiryMs() {
        return KvRowCodec.expiryMs(parts.base);
    }

    int valueBytes() {
        return length - KvRowCodec.valueOffset(parts.base);
    }

    @Override
    public int length() {
        return length;
    }

    @Override
    public byte[] bytes() {
        Parts current = parts;
        if (current.tail == null) {
            return current.base;
        }
        byte[] row = join(new KvRowCodec(), current.base, current.tail);
        parts = new Parts(row, null);
        return row;
    }

    private byte[] join(KvRowCodec rows, byte[] base, byte[] tail) {
        long version = KvRowCodec.version(rows.verifyChecksum(key, tail), 0);
        return rows.appendToRow(key, version, rows.verifyChecksum(key, base), KvRowCodec.value(tail));
    }
}
