package kvctl.storage.common;

/**
 * The value of a row that is built only when it is read or flushed, so that a value which is replaced before then costs
 * no copy. Its content never changes. Several threads may use it at the same time.
 */
public interface DeferredValue {
    /** Returns the length of {@link #bytes} without building the value. */
    int length();

    /** Returns the value, which the caller must not modify. */
    byte[] bytes();
}
