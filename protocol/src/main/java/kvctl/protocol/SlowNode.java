package kvctl.protocol;

/**
 * A node that has stayed much slower than its peers, which are the nodes that share a group with it, or whose
 * reads have stalled.
 *
 * @param latencyMs the time of a sync or a read if the disk is the cause, and otherwise that of a slow round trip to the node
 * @param peerLatencyMs the same measurement for its peers, or 0 for stalled reads, which are not compared
 */
public record SlowNode(int nodeId, Cause cause, int latencyMs, int peerLatencyMs) {
    /** The cause of the slowness. The order of the constants is part of the wire format. */
    public enum Cause {
        DISK,
        LINKS,
        CPU,
        /** Reads of the tables take so long that requests may time out. A node reports this only of itself. */
        STALLED_READS
    }

    /** Returns a clause with the measurements, such as "n1 has slow links: a round trip takes ...". */
    public String describe(String nodeName) {
        String symptom = switch (cause) {
            case DISK -> " has a slow disk: a sync or a read takes ";
            case LINKS -> " has slow or lossy links: a round trip often takes ";
            case CPU -> " gets too little CPU time: a round trip often takes ";
            case STALLED_READS -> " has a stalled disk: a read takes at least ";
        };
        String comparison = cause == Cause.STALLED_READS ? "" : ", against " + peerLatencyMs + " ms for its peers";
        return nodeName + symptom + latencyMs + " ms" + comparison;
    }
}
