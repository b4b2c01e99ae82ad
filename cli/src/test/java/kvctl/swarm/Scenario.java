package kvctl.swarm;

import java.util.List;
import kvctl.node.memory.MemoryBudget;

/**
 * All parameters that a seed determines. The timing of requests is not deterministic.
 *
 * @param fleet the clients that hold connections and watches
 * @param jobs the clients that come and go
 * @param backgroundPhase the index of the phase with which the background operation starts
 * @param deletedPercent the share of the keys that is deleted after the last phase
 */
record Scenario(
        long seed,
        Layout layout,
        KeySpace keySpace,
        List<Phase> phases,
        Fleet fleet,
        Jobs jobs,
        BackgroundOperation background,
        int backgroundPhase,
        int deletedPercent) {
    /** The size and settings of the cluster. Every node has a replica of every group. */
    record Layout(int nodes, int groups, int shards, int heapMib, boolean isInMemory, boolean usesTls) {
        static final int DEFAULT_HEAP_MIB = (int) (MemoryBudget.DEFAULT_HEAP_BYTES >> 20);

        /** Returns whether the manual's numbers of connections and watches apply. Otherwise the node derives lower limits. */
        boolean hasDefaultCapacity() {
            return heapMib == DEFAULT_HEAP_MIB && !usesTls;
        }

        /** Returns the amount of live data that a load may store. */
        long maxLiveBytes() {
            return isInMemory ? ((long) heapMib << 20) / 8 : usesTls ? 64L << 20 : 300L << 20;
        }

        @Override
        public String toString() {
            return nodes + " nodes, " + groups + " groups, " + shards + " shards, heap " + heapMib + " MiB, "
                    + (isInMemory ? "memory" : "disk") + (usesTls ? ", TLS" : "");
        }
    }

    /**
     * The short jobs, each of which connects, sends a burst of puts, writes a marker and disconnects.
     *
     * @param count the number of jobs, unless the time runs out first
     */
    record Jobs(int count, Protocol protocol, int burst) {
        static final Jobs NONE = new Jobs(0, Protocol.NATIVE, 0);
    }

    /** Returns the parameters as indented lines. */
    String describe() {
        StringBuilder text = new StringBuilder("  cluster: " + layout + "; " + keySpace + "\n");
        for (int i = 0; i < phases.size(); i++) {
            text.append("  phase " + (i + 1) + ": " + phases.get(i) + "\n");
        }
        if (!fleet.equals(Fleet.NONE)) {
            text.append("  fleet: " + fleet + "\n");
        }
        if (jobs.count() > 0) {
            text.append(
                    "  jobs: " + jobs.count() + " over " + jobs.protocol() + " with " + jobs.burst() + " puts each\n");
        }
        if (background != BackgroundOperation.NONE) {
            text.append("  background: " + background + " from phase " + (backgroundPhase + 1) + "\n");
        }
        return text + "  cleanup: delete " + deletedPercent + " % of the keys\n";
    }
}
