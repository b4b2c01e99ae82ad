package kvctl.node.sim;

import kvctl.protocol.Placement;

/**
 * The requested initial size and placement of a simulated cluster. A size of 0 means that the seed chooses it.
 *
 * @param nodes number of nodes, from {@value #MIN_NODES} to {@value #MAX_NODES}
 * @param groups initial number of groups, from {@value #MIN_GROUPS} to {@value #MAX_GROUPS}; groups join and leave
 *     during the run
 * @param placement the strategy that assigns shards to groups, which the seed never chooses
 * @param hasZones whether the nodes have zones, which turns automatic placement on in every seed
 */
public record ClusterSize(int nodes, int groups, Placement placement, boolean hasZones) {
    /** The smallest number of nodes. Each group needs three replicas. */
    public static final int MIN_NODES = 3;

    public static final int MAX_NODES = 9;
    public static final int MIN_GROUPS = 1;
    public static final int MAX_GROUPS = 8;

    /** Lets the seed choose both the number of nodes and the number of groups. */
    public static final ClusterSize RANDOM = new ClusterSize(0, 0);

    public ClusterSize(int nodes, int groups) {
        this(nodes, groups, Placement.BALANCED, false);
    }

    /** Returns the {@code kvctl simulate} options that request this size, each followed by a space. */
    public String toCommandLineOptions() {
        return (nodes == 0 ? "" : "--nodes " + nodes + " ")
                + (groups == 0 ? "" : "--groups " + groups + " ")
                + (placement.isRing() ? "--placement ring " : "")
                + (hasZones ? "--zones " : "");
    }
}
