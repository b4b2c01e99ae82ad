package kvctl.storage.engine;

import java.util.ArrayDeque;
import kvctl.storage.common.Prefetch;
import kvctl.storage.common.ReadTimer;

/** The prefetches of a simulated disk. While reads are delayed, they take virtual time and queue for their threads. */
public final class SimulatedReads {
    /** The interval at which a delayed read checks whether its delay has been removed. */
    private static final long POLL_MS = 10;

    /** The virtual time and the speed of a simulated disk. */
    public interface Device {
        /** A disk whose reads take no time. */
        Device INSTANT = new Device() {
            @Override
            public long nowMs() {
                return 0;
            }

            @Override
            public long readDelayMs() {
                return 0;
            }

            @Override
            public void schedule(long delayMs, Runnable task) {
                task.run();
            }
        };

        long nowMs();

        /** Returns the time that a read takes at present. */
        long readDelayMs();

        /** Runs a task after a delay, unless the process has crashed by then. */
        void schedule(long delayMs, Runnable task);
    }

    private static final class DelayedRead implements Prefetch {
        boolean isDone;

        @Override
        public boolean isDone() {
            return isDone;
        }
    }

    private final Device device;
    private final ReadTimer timer;
    private final ArrayDeque<DelayedRead> queue = new ArrayDeque<>();
    private int runningReads;
    private Prefetch probe = Prefetch.NONE;

    public SimulatedReads(Device device) {
        this.device = device;
        this.timer = new ReadTimer(() -> device.nowMs() * 1_000_000);
    }

    public ReadTimer timer() {
        return timer;
    }

    public boolean isDelayed() {
        return device.readDelayMs() > 0;
    }

    public Prefetch prefetch() {
        return isDelayed() ? submit() : new SimulatedPrefetch();
    }

    /** Implements {@link StorageEngine#startProbeRead}. */
    public void startProbeRead() {
        if (probe.isDone()) {
            probe = submit();
        }
    }

    private Prefetch submit() {
        DelayedRead read = new DelayedRead();
        queue.addLast(read);
        startQueuedReads();
        return read;
    }

    private void startQueuedReads() {
        while (runningReads < Prefetch.MAX_CONCURRENT_READS && !queue.isEmpty()) {
            runningReads++;
            finishWhenDue(queue.removeFirst(), device.nowMs(), timer.startRead());
        }
    }

    private void finishWhenDue(DelayedRead read, long startMs, long startNs) {
        long remainingMs = startMs + device.readDelayMs() - device.nowMs();
        if (remainingMs > 0) {
            device.schedule(Math.min(remainingMs, POLL_MS), () -> {
                finishWhenDue(read, startMs, startNs);
                startQueuedReads();
            });
            return;
        }
        timer.finishRead(startNs);
        read.isDone = true;
        runningReads--;
    }
}
