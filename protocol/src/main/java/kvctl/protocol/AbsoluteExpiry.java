package kvctl.protocol;

import java.util.List;

/**
 * Encodes an absolute expiry time, which is a Unix time, in a field that otherwise holds a TTL in milliseconds. The
 * encoded values lie above all valid TTLs and all times of a shard clock, and sort by time. They appear in transactions,
 * in stored rows, and in the rows of snapshots, backups and {@link Request.GetMany}. All other reads report the
 * remaining TTL.
 */
public final class AbsoluteExpiry {
    /** The lowest encoded value, which stands for the Unix time 0. */
    public static final long MIN = 1L << 62;

    private AbsoluteExpiry() {}

    /** Encodes a Unix time in milliseconds. */
    public static long encode(long unixMs) {
        return MIN + Math.max(0, Math.min(unixMs, Limits.MAX_TTL_MS));
    }

    public static boolean isAbsolute(long ttlMs) {
        return ttlMs >= MIN && ttlMs <= MIN + Limits.MAX_TTL_MS;
    }

    /** Returns the Unix time in milliseconds of an encoded value. */
    public static long decode(long encoded) {
        return encoded - MIN;
    }

    /** Converts an absolute expiry time to the remaining TTL, which is at least 1 ms. Returns a TTL unchanged. */
    public static long toTtlMs(long ttlMs, long wallClockMs) {
        return isAbsolute(ttlMs) ? Math.max(1, decode(ttlMs) - wallClockMs) : ttlMs;
    }

    /** Returns whether any of the rows has an absolute expiry time. */
    public static boolean isUsedBy(List<Response.Row> rows) {
        return rows.stream().anyMatch(row -> isAbsolute(row.ttlMs()));
    }

    /** Returns whether a transaction sets an absolute expiry time, or compares a key's expiry with one. */
    public static boolean isUsedBy(Txn txn) {
        for (Txn.Write write : txn.writes()) {
            if (isUsedBy(write)) {
                return true;
            }
        }
        for (Txn.Condition condition : txn.conditions()) {
            if (isUsedBy(condition)) {
                return true;
            }
        }
        return false;
    }

    public static boolean isUsedBy(Txn.Write write) {
        return (write.action() == Txn.Action.PUT || write.action() == Txn.Action.EXPIRE) && isAbsolute(write.number());
    }

    public static boolean isUsedBy(Txn.Condition condition) {
        return (condition.test() == Txn.Test.TTL_BELOW || condition.test() == Txn.Test.TTL_ABOVE)
                && isAbsolute(condition.number());
    }
}
