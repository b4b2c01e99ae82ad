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

    private final LongSupplier clockNs;

    /** The start times of the unfinished reads, oldest first. Each thread has at most one. */
    private final ArrayDeque<Long> startTimesNs = new ArrayDeque<>();

    private long finishedReads;
    private long totalNs;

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
        finishedReads++;
        totalNs += clockNs.getAsLong() - startNs;
    }

    /** Returns the age of the oldest unfinished read, or 0 if there is none. */
    public synchronized long oldestReadAgeMs() {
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
