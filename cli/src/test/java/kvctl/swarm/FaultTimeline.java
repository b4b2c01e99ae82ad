package kvctl.swarm;

import java.time.Duration;

/** Records when the test began to inject a fault, and when all nodes were down. This class is thread-safe. */
final class FaultTimeline {
    private boolean hasFault;
    private long faultStartNs;
    private boolean isInOutage;
    private long outageEndNs = System.nanoTime();

    /** Records that a fault or a membership change is about to begin. */
    synchronized void recordFault() {
        hasFault = true;
        faultStartNs = System.nanoTime();
    }

    synchronized boolean hadFaultBefore(long timeNs) {
        return hasFault && timeNs - faultStartNs >= 0;
    }

    boolean hasFaultBegun() {
        return hadFaultBefore(System.nanoTime());
    }

    synchronized void beginOutage() {
        isInOutage = true;
    }

    synchronized void endOutage() {
        if (isInOutage) {
            isInOutage = false;
            outageEndNs = System.nanoTime();
        }
    }

    /** Returns the time since {@code startNs} or since the end of the outage, whichever is shorter. */
    synchronized Duration uptimeSince(long startNs) {
        long nowNs = System.nanoTime();
        return Duration.ofNanos(isInOutage ? 0 : Math.min(nowNs - startNs, nowNs - outageEndNs));
    }
}
