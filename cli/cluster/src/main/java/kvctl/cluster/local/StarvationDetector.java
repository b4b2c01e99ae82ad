package kvctl.cluster.local;

import java.io.UncheckedIOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import kvctl.client.StarvationMonitor;
import kvctl.cluster.platform.CpuWaitMeter;
import kvctl.protocol.Internal;
import org.jspecify.annotations.Nullable;

/**
 * Detects that the nodes of a local cluster are starved: their processes run, but spend at least half of the time waiting
 * for a CPU. A node that is paused, killed, cut off or stalled by its disk is not starved by that. One thread at a time
 * owns a detector.
 */
@Internal
public final class StarvationDetector implements StarvationMonitor {
    /** A shorter sample would say little, and concurrent requests can share a sample. */
    private static final long MIN_SAMPLE_NS = 200_000_000;

    private final ClusterDir dir;
    private final Map<String, Sample> samples = new HashMap<>();
    private @Nullable Sample ownSample;

    /**
     * The state of a process or of the calling thread, since the sample before.
     *
     * @param pid the process, or 0 if it is not running
     */
    private record Sample(long pid, CpuWaitMeter meter, long atNs, boolean isStarved) {
        static Sample first(long pid, CpuWaitMeter meter) {
            meter.pollWaitNs();
            return new Sample(pid, meter, System.nanoTime(), false);
        }

        boolean isRecent() {
            return System.nanoTime() - atNs < MIN_SAMPLE_NS;
        }

        Sample next() {
            long waitNs = meter.pollWaitNs();
            long nowNs = System.nanoTime();
            return new Sample(pid, meter, nowNs, 2 * waitNs >= nowNs - atNs);
        }
    }

    public StarvationDetector(ClusterDir dir) {
        this.dir = dir;
    }

    /** {@inheritDoc} The first call for a node only begins to measure it. */
    @Override
    public boolean isStarved(List<String> nodes, int quorum) {
        if (ProgramHostDir.existsIn(dir)) {
            return false; // A user's program may spin instead of responding.
        }
        int runningCount = 0;
        boolean isAnyStarved = sampleCallingThread().isStarved();
        try {
            for (String node : nodes.isEmpty() ? allNodes() : nodes) {
                Sample sample = sample(node);
                runningCount += sample.pid() == 0 ? 0 : 1;
                isAnyStarved |= sample.isStarved();
            }
        } catch (UncheckedIOException e) {
            return false; // The cluster has been deleted.
        }
        return isAnyStarved && runningCount >= quorum;
    }

    /** Returns whether a majority of all nodes is running, but starved. */
    public boolean isClusterStarved() {
        List<String> nodes = allNodes();
        return isStarved(nodes, nodes.size() / 2 + 1);
    }

    private List<String> allNodes() {
        try {
            return dir.endpoints().nodes().stream().map(Endpoints.Node::name).toList();
        } catch (UncheckedIOException e) {
            return List.of(); // The cluster has been deleted.
        }
    }

    private Sample sampleCallingThread() {
        if (ownSample == null) {
            ownSample = Sample.first(0, CpuWaitMeter.ofCallingThread());
        } else if (!ownSample.isRecent()) {
            ownSample = ownSample.next();
        }
        return ownSample;
    }

    private Sample sample(String node) {
        Sample previous = samples.get(node);
        if (previous != null && previous.isRecent()) {
            return previous;
        }
        NodeRun run = dir.run(node).orElse(null);
        long pid = run != null && run.now() == NodeRun.State.RUNNING
                ? run.process().pid()
                : 0;
        Sample sample = previous != null && previous.pid() == pid
                ? previous.next()
                : Sample.first(pid, CpuWaitMeter.ofProcess(pid));
        samples.put(node, sample);
        return sample;
    }
}
