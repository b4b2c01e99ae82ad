package kvctl.cli.verify.workload;

import kvctl.cluster.view.Poll;
import kvctl.cluster.view.Time;

/**
 * Polls a cluster on a background thread while a workload runs, and builds a {@link Timeline} of its leaders, shard
 * owners and faults.
 */
public final class ClusterMonitor implements AutoCloseable {
    private static final long POLL_INTERVAL_MS = 100;

    private final SystemUnderTest cluster;
    private final TimelineBuilder timelineBuilder = new TimelineBuilder(System::nanoTime);
    private final Thread thread = new Thread(this::pollUntilStopped, "kvctl-watch");
    private volatile boolean stopped;

    public ClusterMonitor(SystemUnderTest cluster) {
        this.cluster = cluster;
        thread.setDaemon(true);
        thread.start();
    }

    private void pollUntilStopped() {
        Poll.until(Time.FOREVER_MS, POLL_INTERVAL_MS, () -> {
            if (!stopped) { // The caller that stopped the monitor may already have closed the cluster.
                timelineBuilder.addSnapshot(cluster.pollState());
            }
            return stopped;
        });
    }

    /** Stops polling and returns the timeline of events since {@code startNs}. */
    public Timeline finish(long startNs) throws InterruptedException {
        stopped = true;
        thread.join();
        long endNs = System.nanoTime();
        return timelineBuilder.build(startNs, endNs, cluster.faultLog().faultsBetween(startNs, endNs));
    }

    @Override
    public void close() {
        stopped = true;
    }
}
