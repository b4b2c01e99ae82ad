package kvctl.cluster.view;

import static kvctl.client.StarvationMonitor.MAX_SLOWDOWN;

import java.util.function.BooleanSupplier;

/**
 * The end of one wait for nodes. While they are starved of CPU time, only a twentieth of the time counts towards the
 * limit, so slow nodes get longer and the wait is still bounded. The waiting thread owns it.
 */
public final class Deadline {
    private static final long SAMPLE_INTERVAL_MS = 250;
    private static final long MAX_EXTENSION_MS = 10 * 60_000;

    private final Time time;
    private final long limitMs;
    private final long maxExtensionMs;
    private final BooleanSupplier isStarved;
    private final Runnable onExtended;
    private final long startNs;
    private long sampledMs;
    private long starvedMs;
    private boolean isExtensionReported;

    /**
     * Creates a deadline for a wait that starts now.
     *
     * @param maxMs the duration beyond which the wait is not extended
     * @param isStarved returns whether the nodes have been starved since its previous call
     * @param onExtended runs once, when the wait outlives its limit
     */
    public Deadline(Time time, long limitMs, long maxMs, BooleanSupplier isStarved, Runnable onExtended) {
        this.time = time;
        this.limitMs = limitMs;
        this.maxExtensionMs = Math.min(MAX_EXTENSION_MS, Math.max(limitMs, maxMs) - limitMs);
        this.isStarved = isStarved;
        this.onExtended = onExtended;
        this.startNs = time.nowNs();
        boolean unused = isStarved.getAsBoolean(); // Begins the first sample.
    }

    /** Returns a deadline that is never extended. */
    public static Deadline fixed(Time time, long limitMs) {
        return new Deadline(time, limitMs, limitMs, () -> false, () -> {});
    }

    /** Returns whether the wait must end. */
    public boolean hasPassed() {
        long elapsedMs = elapsedMs();
        return elapsedMs - extensionMs() >= limitMs;
    }

    /** Returns the time that has been added to the limit. It samples the nodes, so a wait calls it after every poll. */
    public long extensionMs() {
        long elapsedMs = elapsedMs();
        if (elapsedMs >= limitMs || elapsedMs - sampledMs >= SAMPLE_INTERVAL_MS) {
            starvedMs += isStarved.getAsBoolean() ? elapsedMs - sampledMs : 0;
            sampledMs = elapsedMs;
        }
        long extensionMs = Math.min(maxExtensionMs, starvedMs - starvedMs / MAX_SLOWDOWN);
        if (elapsedMs >= limitMs && elapsedMs - extensionMs < limitMs && !isExtensionReported) {
            isExtensionReported = true;
            onExtended.run();
        }
        return extensionMs;
    }

    /** Returns for how long the nodes have been starved during the wait. */
    public long starvedMs() {
        return starvedMs;
    }

    private long elapsedMs() {
        return (time.nowNs() - startNs) / 1_000_000;
    }
}
