package kvctl.storage;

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
}
