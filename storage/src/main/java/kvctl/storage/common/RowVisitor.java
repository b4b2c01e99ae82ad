package kvctl.storage.common;

import java.util.function.Predicate;

/**
 * A callback that receives the rows of a scan in unsigned key order. The arrays belong to the storage and must not be
 * modified.
 */
@FunctionalInterface
public interface RowVisitor {
    /**
     * Visits one row.
     *
     * @return true to continue the scan, false to stop it
     */
    boolean visitRow(byte[] key, byte[] value);

    /**
     * Returns whether this key and all later ones are outside the range that the visitor reads. A scan calls this for
     * each tombstone that it skips, so that it does not search through deleted rows beyond that range. {@link
     * #visitRow} must return false for such keys.
     */
    default boolean isPastEnd(byte[] key) {
        return false;
    }

    /**
     * Returns whether {@link #visitRow} will use the value of this key, which is the next one to be visited. If not,
     * the scan may pass an empty array instead of reading a large value from the disk.
     */
    default boolean needsValue(byte[] key) {
        return !isPastEnd(key);
    }

    /** Returns a visitor that passes rows to {@code visitor} until {@code isPastEnd} is true for a key. */
    static RowVisitor until(Predicate<byte[]> isPastEnd, RowVisitor visitor) {
        return new RowVisitor() {
            @Override
            public boolean visitRow(byte[] key, byte[] value) {
                return !isPastEnd.test(key) && visitor.visitRow(key, value);
            }

            @Override
            public boolean isPastEnd(byte[] key) {
                return isPastEnd.test(key);
            }
        };
    }
}
