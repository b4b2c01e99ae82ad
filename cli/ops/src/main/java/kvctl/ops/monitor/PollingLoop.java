package kvctl.ops.monitor;

import java.util.Objects;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import kvctl.client.KvClient;
import kvctl.cluster.local.StarvationDetector;
import kvctl.ops.Target;
import org.jspecify.annotations.Nullable;

/**
 * Runs a poll repeatedly on a dedicated daemon thread, in real time. The first poll runs as soon as the loop starts.
 * An exception that the poll does not catch ends the loop. The loop also owns the poll's client, if it has one, which
 * any thread may use.
 */
public final class PollingLoop implements AutoCloseable {
    private final long intervalNs;
    private final boolean isFixedRate;
    private final Runnable poll;
    private final Thread thread;
    private final Semaphore wakeUps = new Semaphore(0);
    private long restoredMs;
    private volatile boolean stopped;
    private volatile @Nullable Target target;
    private volatile @Nullable KvClient client;

    private PollingLoop(String threadName, long intervalMs, boolean isFixedRate, Runnable poll) {
        this.intervalNs = TimeUnit.MILLISECONDS.toNanos(intervalMs);
        this.isFixedRate = isFixedRate;
        this.poll = poll;
        this.thread = new Thread(this::run, threadName);
        thread.setDaemon(true);
    }

    /** Creates a loop that waits {@code delayMs} between the end of one poll and the start of the next. */
    public static PollingLoop withFixedDelay(String threadName, long delayMs, Runnable poll) {
        return new PollingLoop(threadName, delayMs, false, poll);
    }

    /** Creates a loop that starts a poll every {@code periodMs}. Overdue polls run one after the other. */
    static PollingLoop atFixedRate(String threadName, long periodMs, Runnable poll) {
        return new PollingLoop(threadName, periodMs, true, poll);
    }

    public void start() {
        thread.start();
    }

    private void run() {
        long dueNs = System.nanoTime();
        try {
            while (true) {
                if (wakeUps.tryAcquire(dueNs - System.nanoTime(), TimeUnit.NANOSECONDS)) {
                    wakeUps.drainPermits();
                }
                if (stopped) {
                    return;
                }
                poll.run();
                dueNs = (isFixedRate ? dueNs : System.nanoTime()) + intervalNs;
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Returns the cluster that is being polled, or null if there is none. */
    public @Nullable Target target() {
        return target;
    }

    public @Nullable KvClient client() {
        return client;
    }

    /**
     * Replaces the client if the target has changed, and returns whether it did. Restoring a checkpoint is a change,
     * because the old client would keep the newer shard map. A loop that has stopped creates no client,
     * which a poll in progress could otherwise leak.
     */
    public synchronized boolean connect(@Nullable Target newTarget, long requestTimeoutMs) {
        long newRestoredMs = newTarget == null || newTarget.dir() == null
                ? 0
                : newTarget.dir().restoredMs();
        if (stopped || Objects.equals(newTarget, target) && newRestoredMs == restoredMs) {
            return false;
        }
        restoredMs = newRestoredMs;
        closeClient();
        target = newTarget;
        client = newTarget == null ? null : openClient(newTarget, requestTimeoutMs);
        return true;
    }

    private static KvClient openClient(Target target, long requestTimeoutMs) {
        return target.connect(requestTimeoutMs, 0, target.dir() == null ? null : new StarvationDetector(target.dir()));
    }

    private synchronized void closeClient() {
        if (client != null) {
            client.close();
        }
    }

    /** Starts the next poll immediately, or as soon as the poll in progress has finished. */
    public void pollNow() {
        wakeUps.release();
    }

    /** Stops the loop without interrupting a poll in progress or waiting for it. */
    public void stop() {
        stopped = true;
        wakeUps.release();
    }

    /** Stops the loop and waits until a poll in progress has finished. */
    public void stopAndJoin() throws InterruptedException {
        stop();
        thread.join();
    }

    /** Stops the loop, interrupts a poll in progress without waiting for it, and closes the client. */
    @Override
    public void close() {
        stop();
        thread.interrupt();
        closeClient();
    }
}
