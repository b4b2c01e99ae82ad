package kvctl.storage.xodus;

import java.nio.file.Path;

/** Measures the free space on the disk of the Xodus log, and manages the {@link BallastFile}. Any thread may use it. */
final class FreeSpaceMonitor {
    /**
     * How long the free disk space is cached. A disk does not fill up in this time, and querying it takes a significant
     * part of an event-loop iteration.
     */
    private static final long FREE_SPACE_CACHE_NS = 100_000_000;

    private final Path dir;
    private final BallastFile ballast;
    private volatile long freeSpaceCheckedNs = System.nanoTime() - FREE_SPACE_CACHE_NS - 1;
    private volatile long freeBytes;

    FreeSpaceMonitor(Path dir) {
        this.dir = dir;
        this.ballast = new BallastFile(dir.resolveSibling("reserve"));
    }

    /**
     * Returns the free disk space in bytes, cached for up to 100 ms. Deletes the ballast file if the disk is almost
     * full.
     */
    long freeBytes() {
        long nowNs = System.nanoTime();
        if (nowNs - freeSpaceCheckedNs > FREE_SPACE_CACHE_NS) {
            long free = dir.toFile().getUsableSpace();
            boolean isReported =
                    free > 0 || dir.toFile().getTotalSpace() > 0; // Some file systems do not report their size.
            if (isReported) {
                ballast.createOrDeleteForFreeSpace(free);
            }
            freeBytes = isReported ? free : Long.MAX_VALUE;
            // Update the cache timestamp after the value, so that another thread never takes the old free space for
            // fresh.
            freeSpaceCheckedNs = nowNs;
        }
        return freeBytes;
    }
}
