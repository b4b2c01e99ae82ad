package kvctl.storage.common;

/**
 * A read on another thread that fills a cache, so that the event loop can repeat it without waiting for the disk. A
 * late, failed or abandoned prefetch cannot change the result of any read.
 */
@FunctionalInterface
public interface Prefetch {
    /** The result of a request for rows that can be read at once. */
    Prefetch NONE = () -> true;

    /** The number of threads that prefetch, each of which has one read in flight. */
    int MAX_CONCURRENT_READS = 16;

    boolean isDone();

    /**
     * The limits of the scan that a prefetch prepares.
     *
     * @param prefix the prefix of all keys in the scan
     * @param maxBytes the size of the keys and values, even if the values are not needed
     * @param maxWaitNs the time of waiting for the disk after which the prefetch ends early
     */
    record Range(byte[] prefix, int maxRows, long maxBytes, boolean needsValues, long maxWaitNs) {
        /** On a very slow disk, a short page is better than a full one that arrives after its request has timed out. */
        private static final long MAX_PAGE_WAIT_NS = 100_000_000;

        /** Returns the limits for a page or a chunk of rows. */
        public static Range ofRows(byte[] prefix, int maxRows, long maxBytes) {
            return new Range(prefix, maxRows, maxBytes, true, MAX_PAGE_WAIT_NS);
        }

        public static Range ofRows(byte[] prefix, long maxBytes) {
            return ofRows(prefix, Integer.MAX_VALUE, maxBytes);
        }

        /** Returns the limits for a scan that reads no values, and cannot end early. */
        public static Range ofKeys(byte[] prefix, int maxRows, long maxBytes) {
            return new Range(prefix, maxRows, maxBytes, false, Long.MAX_VALUE);
        }
    }
}
