package kvctl.storage.common;

import java.util.function.LongSupplier;

/**
 * Measures how long the event loop has waited for reads of the tables since the timer was started. Work that is limited
 * only in bytes could take many seconds on a slow disk, so it also ends when this timer expires (HAZARDS A1).
 */
public final class DiskWaitTimer {
    /** The limit is a small part of the election timeout, and more than a full page of rows takes on an SSD. */
    public static final long MAX_WAIT_NS = 20_000_000;

    private final LongSupplier totalWaitNs;
    private long startNs;

    public DiskWaitTimer(LongSupplier totalWaitNs) {
        this.totalWaitNs = totalWaitNs;
        this.startNs = totalWaitNs.getAsLong();
    }

    public void restart() {
        startNs = totalWaitNs.getAsLong();
    }

    public boolean isExpired() {
        boolean isExpired = totalWaitNs.getAsLong() - startNs >= MAX_WAIT_NS;
        if (isExpired) {
            CodeProbe.DISK_WAIT_EXPIRED.hit();
        }
        return isExpired;
    }
}
