package kvctl.client;

import java.util.List;
import kvctl.protocol.Internal;

/**
 * Tells a client whether the nodes on its own machine are slow only because they are waiting for a CPU. The client calls
 * it on its I/O thread, except for {@link #maxRequestMs}, which any thread may call.
 */
@Internal
public interface StarvationMonitor {
    /** Time passes this many times slower for a timeout while the nodes are starved, which keeps every wait bounded. */
    int MAX_SLOWDOWN = 20;

    /**
     * Returns whether at least {@code quorum} of the nodes are running, and one of them or the calling thread has spent
     * most of the time since the previous call waiting for a CPU.
     *
     * @param nodes the names of the nodes, or an empty list for all nodes of the cluster
     */
    boolean isStarved(List<String> nodes, int quorum);

    /** Returns the duration beyond which no request is extended. */
    default long maxRequestMs() {
        return Long.MAX_VALUE;
    }

    /** Called once for each request that outlives its timeout, with the nodes that it is waiting for. */
    default void onTimeoutExtended(List<String> nodes) {}
}
