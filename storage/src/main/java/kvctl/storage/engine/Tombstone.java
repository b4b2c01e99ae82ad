package kvctl.storage.engine;

/**
 * The marker of a deleted or missing row. It is not a constant of {@link StorageEngine}, because the browser build does
 * not initialize that interface's array.
 */
public final class Tombstone {
    /** The value that stands for such a row. It is compared by identity. */
    public static final byte[] VALUE = new byte[0];

    private Tombstone() {}
}
