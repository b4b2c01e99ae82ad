package kvctl.cluster;

/** Where the nodes of a {@link LocalCluster} store their data; see {@link ClusterBuilder#storage}. */
public enum Storage {
    /** Stores data in a temporary directory, so that it survives any number of kills and restarts. */
    DISK,

    /**
     * Stores data in the heap of each node, up to 64 MiB per node. A restarted node comes back empty and copies the
     * data from the other nodes. If a majority of a group's nodes are down at the same time, the group's data is lost,
     * and the group stays unavailable. Restarting all nodes at once yields an empty cluster with the initial groups;
     * replace existing clients after that, because they remember the old cluster's state.
     */
    MEMORY
}
