package kvctl.storage.xodus;

/**
 * Scales the sizes of the engine's files, pages, buffers and cleaning thresholds. A node always uses the full sizes,
 * which are part of the storage format. The crash simulation divides them, so that a few megabytes of writes fill and
 * clean many files.
 */
final class SizeScale {
    /** The smallest page that Xodus accepts. */
    private static final int MIN_BYTES = 1 << 10;

    /** Only a test may change the divisor, in a class loader of its own and before the engine's classes initialize. */
    static int divisor = 1;

    private SizeScale() {}

    /** Returns the scaled equivalent of a size of at least 1 KiB. */
    static int scale(int bytes) {
        return Math.max(MIN_BYTES, bytes / divisor);
    }
}
