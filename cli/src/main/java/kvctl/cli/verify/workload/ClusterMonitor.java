package kvctl.cli.verify.workload;

import kvctl.cluster.view.Poll;
import kvctl.cluster.view.Time;

/**
 * Polls a cluster on a background thread while a workload runs, and builds a {@link Timeline} of its leaders, shard
 * owners and faults.
 */
public final class ClusterMonitor implements AutoCloseable {
    private static final long LOOK_MS = 100;

    private final SystemUnderTest subject;
    private final TimelineBuilder watch = new TimelineBuilder(System::nanoTime);
    private final Thread thread = new Thread(this::look, "kvctl-watch");
    private volatile boolean ended;

    public ClusterMonitor(SystemUnderTest subject) {
        this.subject = subject;
        thread.setDaemon(true);
        thread.start();
    }

    private void look() {
        Poll.until(Time.FOREVER_MS, LOOK_MS, () -> {
            if (!ended) { // The caller that stopped the monitor may already have closed the cluster.
                watch.saw(subject.look());
            }
            return ended;
        });
    }

    /** Stops polling and returns the timeline of events since {@code startNs}. */
    public Timeline end(long startNs) throws InterruptedException {
        ended = true;
        thread.join();
        long endNs = System.nanoTime();
        return watch.end(startNs, endNs, subject.troubles().between(startNs, endNs));
    }

    @Override
    public void close() {
        ended = true;
    }
}
