package kvctl.swarm;

import java.util.List;
import kvctl.node.topology.JvmMemory;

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
        int deletedPercent,
        BusyPeriods busyPeriods,
        IdempotentWrites idempotentWrites) {
    /** The size and settings of the cluster. Every node has a replica of every group. */
    record Layout(int nodes, int groups, int shards, int heapMib, boolean isInMemory, boolean usesTls) {
        static final int DEFAULT_HEAP_MIB = (int) (JvmMemory.DEFAULT_HEAP_BYTES >> 20);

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

    /**
     * The periods of the {@link BusyKey}, each of which writes to one shard.
     *
     * @param count the number of periods, unless the time runs out first
     * @param writes the number of writes in each period
     * @param hasWatch whether the writer watches an unrelated key
     */
    record BusyPeriods(int count, int writes, boolean hasWatch) {
        static final BusyPeriods NONE = new BusyPeriods(0, 0, false);
    }

    /**
     * The writes of the {@link IdempotentWriter}.
     *
     * @param count the number of writes, unless the time runs out first
     * @param repeatInterval one in this many successful writes is sent again
     */
    record IdempotentWrites(int count, Protocol protocol, int repeatInterval) {
        static final IdempotentWrites NONE = new IdempotentWrites(0, Protocol.NATIVE, 1);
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
        if (busyPeriods.count() > 0) {
            text.append("  busy key: " + busyPeriods.count() + " periods of " + busyPeriods.writes() + " writes"
                    + (busyPeriods.hasWatch() ? ", with a watch\n" : "\n"));
        }
        if (idempotentWrites.count() > 0) {
            text.append("  idempotency keys: " + idempotentWrites.count() + " over " + idempotentWrites.protocol()
                    + ", 1 in " + idempotentWrites.repeatInterval() + " repeated\n");
        }
        if (background != BackgroundOperation.NONE) {
            text.append("  background: " + background + " from phase " + (backgroundPhase + 1) + "\n");
        }
        return text + "  cleanup: delete " + deletedPercent + " % of the keys\n";
    }
}
