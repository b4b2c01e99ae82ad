package kvctl.cli.verify.workload;

import kvctl.cluster.view.Poll;
import kvctl.cluster.view.Time;

/** Looks at a cluster again and again beside a load, on a thread of its own, until it is asked what happened. */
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
            if (!ended) { // Who has ended it may have closed the cluster, too.
                watch.saw(subject.look());
            }
            return ended;
        });
    }

    /** What happened since {@code startNs}; looks no more. */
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
