package kvctl.cluster;

import java.io.UncheckedIOException;
import java.util.List;
import java.util.Objects;
import kvctl.cluster.process.LocalNodes;
import kvctl.node.topology.Topology;
import kvctl.text.UserException;

/**
 * Configures and starts a {@link LocalCluster}. Obtain a builder from {@link Cluster#builder()}:
 *
 * <pre>{@code
 * LocalCluster cluster = Cluster.builder().nodes(5).groups(2).shards(16).start();
 * }</pre>
 *
 * <p>A builder can start any number of clusters. It is not thread-safe.
 */
public final class ClusterBuilder {
    private static final int DEFAULT_NODES = 3;

    private int nodes = DEFAULT_NODES;
    private int groups = 1;
    private int shards = Topology.DEFAULT_SHARDS;
    private Storage storage = Storage.DISK;

    ClusterBuilder() {}

    /**
     * Sets the number of nodes, which are named n1, n2 and so on. The default is 3.
     *
     * @throws IllegalArgumentException unless {@code count} is 1 to 9
     */
    public ClusterBuilder nodes(int count) {
        nodes = requireInRange("nodes", count, Topology.MAX_REPLICAS);
        return this;
    }

    /**
     * Sets the number of replica groups, which are named g1, g2 and so on. The default is 1. A single group has a
     * replica on every node. Several groups have up to three replicas each, placed round robin: with five nodes, g1 is
     * on n1, n2 and n3, and g2 is on n4, n5 and n1.
     *
     * @throws IllegalArgumentException unless {@code count} is 1 to 256
     */
    public ClusterBuilder groups(int count) {
        groups = requireInRange("groups", count, Topology.MAX_GROUPS);
        return this;
    }

    /**
     * Sets the number of shards, which are numbered from 0 and divided evenly among the groups. The default is 16.
     *
     * @throws IllegalArgumentException unless {@code count} is 1 to 4096
     */
    public ClusterBuilder shards(int count) {
        shards = requireInRange("shards", count, Topology.MAX_SHARDS);
        return this;
    }

    /**
     * Sets where the nodes store their data. The default is {@link Storage#DISK}.
     *
     * @throws NullPointerException if {@code storage} is null
     */
    public ClusterBuilder storage(Storage storage) {
        this.storage = Objects.requireNonNull(storage, "The storage must be DISK or MEMORY, not null.");
        return this;
    }

    private static int requireInRange(String name, int count, int max) {
        if (count < 1 || count > max) {
            throw new IllegalArgumentException(
                    "The number of " + name + " must be 1 to " + max + ", not " + count + ".");
        }
        return count;
    }

    /**
     * Starts a cluster and waits until every group has a leader. The caller must close it.
     *
     * @throws UserException if a node fails to start
     * @throws UncheckedIOException if the cluster's files or processes cannot be created
     */
    public LocalCluster start() {
        return new LocalCluster(LocalNodes.start(nodes, this::createTopology));
    }

    /** Returns the topology of a cluster whose nodes listen on the given ports. */
    Topology createTopology(List<Integer> ports) {
        Topology defaults = Topology.defaults(LocalNodes.CLUSTER_NAME, nodes, groups, Topology.DEFAULT_BASE_PORT);
        List<Topology.Node> nodeList = defaults.nodes().stream()
                .map(node -> node.at(node.host(), ports.get(node.id() - 1)))
                .toList();
        List<Integer> nodeIds = nodeList.stream().map(Topology.Node::id).toList();
        Topology.Service service = defaults.service();
        return new Topology(
                defaults.cluster(),
                shards,
                nodeList,
                defaults.controller(),
                groups == 1 ? List.of(new Topology.Group(1, "g1", nodeIds)) : defaults.groups(),
                storage == Storage.MEMORY ? service.withStorage(Topology.StorageKind.MEMORY) : service);
    }
}
