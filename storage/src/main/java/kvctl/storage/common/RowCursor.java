package kvctl.storage.common;

/**
 * An iterator over the rows of a table in unsigned key order. It starts before its first row, reads a value only on
 * request, and is valid until the next write. The arrays belong to the storage and must not be modified.
 */
public interface RowCursor {
    /** Moves to the next row, and returns false if there is none. */
    boolean advance();

    /**
     * Returns a lower bound on the key of the next row, as far as it is known without the disk. The bound may be empty.
     * Afterwards the cursor has no current row until {@link #advance} is called.
     */
    default byte[] peekLowerBound() {
        return new byte[0];
    }

    byte[] key();

    /** Reads the value of the current row, which must not be deleted. */
    byte[] value();

    /** Returns the length of {@link #value}, without reading it from the disk. */
    default int valueLength() {
        return value().length;
    }

    /**
     * Returns whether the current row is a tombstone. A cursor does not skip tombstones, so that its caller can bound
     * the work that it spends on them.
     */
    default boolean isDeleted() {
        return false;
    }

    /** Passes the remaining rows that are not deleted to the visitor, until it ends the scan. */
    default void visitRemaining(RowVisitor visitor) {
        boolean shouldContinue = true;
        while (shouldContinue && advance()) {
            byte[] key = key();
            shouldContinue = isDeleted()
                    ? !visitor.isPastEnd(key)
                    : visitor.visitRow(key, visitor.needsValue(key) ? value() : new byte[0]);
        }
    }
}
