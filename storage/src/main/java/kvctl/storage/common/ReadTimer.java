package kvctl.storage.common;

import java.util.ArrayDeque;
import java.util.OptionalLong;
import java.util.function.LongSupplier;

/**
 * Measures how long the disk takes for a read of the tables. A read is timed from when it reaches the disk, so the
 * time in a queue of prefetches does not count. This class is thread-safe.
 */
public final class ReadTimer {
    private static final long NS_PER_MS = 1_000_000;

    /** The time for which a finished read counts as recent, which bridges the gaps between the reads of a slow disk. */
    private static final long RECENT_NS = 2_000 * NS_PER_MS;

    private final LongSupplier clockNs;

    /** The start times of the unfinished reads, oldest first. Each thread has at most one. */
    private final ArrayDeque<Long> startTimesNs = new ArrayDeque<>();

    private long finishedReads;
    private long totalNs;
    private long longestNs;
    private long longestEndNs;

    public ReadTimer(LongSupplier clockNs) {
        this.clockNs = clockNs;
    }

    /** Records the start of a read, and returns the argument for {@link #finishRead}. */
    public synchronized long startRead() {
        long startNs = clockNs.getAsLong();
        startTimesNs.addLast(startNs);
        return startNs;
    }

    public synchronized void finishRead(long startNs) {
        startTimesNs.removeFirstOccurrence(startNs);
        long endNs = clockNs.getAsLong();
        finishedReads++;
        totalNs += endNs - startNs;
        if (endNs - startNs >= longestNs || endNs - longestEndNs > RECENT_NS) {
            longestNs = endNs - startNs;
            longestEndNs = endNs;
        }
    }

    /** Returns the time of the longest read that is unfinished or has finished recently. */
    public synchronized long longestRecentReadMs() {
        boolean isRecent = clockNs.getAsLong() - longestEndNs <= RECENT_NS;
        return Math.max(oldestReadAgeMs(), isRecent ? longestNs / NS_PER_MS : 0);
    }

    /** Returns the age of the oldest unfinished read, or 0 if there is none. */
    private long oldestReadAgeMs() {
        return startTimesNs.isEmpty() ? 0 : (clockNs.getAsLong() - startTimesNs.getFirst()) / NS_PER_MS;
    }

    /**
     * Returns the mean time of the reads since the previous call, or the age of the oldest unfinished read if that is
     * greater. The result is empty if the disk has been idle.
     */
    public synchronized OptionalLong takeSampleMs() {
        if (finishedReads == 0 && startTimesNs.isEmpty()) {
            return OptionalLong.empty();
        }
        long meanMs = totalNs / Math.max(1, finishedReads) / NS_PER_MS;
        finishedReads = 0;
        totalNs = 0;
        return OptionalLong.of(Math.max(meanMs, oldestReadAgeMs()));
    }
}
