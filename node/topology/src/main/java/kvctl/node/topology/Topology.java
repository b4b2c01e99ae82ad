package kvctl.node.topology;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import kvctl.protocol.Ack;
import kvctl.protocol.Freshness;
import kvctl.protocol.HashRing;
import kvctl.protocol.Internal;
import kvctl.protocol.Placement;
import kvctl.protocol.ShardMap;
import org.jspecify.annotations.Nullable;

/**
 * The validated, immutable description of a cluster: its nodes, Raft groups and settings. Node and group ids count from
 * 1 in the order of the topology file.
 *
 * @param cluster the name of the cluster, which is also the name of its state directory
 * @param shards the number of shards, {@value #MIN_SHARDS} to {@value #MAX_SHARDS}; fixed when the cluster is created
 * @param nodes all nodes that have ever been in the cluster, including removed ones; the first has id 1
 * @param controller the ids of the nodes that initially host the shard controller
 * @param groups the Raft groups; the first has id 1
 * @param service the client-facing settings, which are the same on all nodes
 * @param placement the strategy that assigns shards to groups; fixed when the cluster is created
 */
public record Topology(
        String cluster,
        int shards,
        List<Node> nodes,
        List<Integer> controller,
        List<Group> groups,
        Service service,
        Placement placement) {
    public static final int MIN_SHARDS = 1;
    public static final int MAX_SHARDS = 4096;
    public static final int DEFAULT_SHARDS = 16;

    /** The default with {@code placement: ring}, which is even only if there are many more shards than groups. */
    public static final int DEFAULT_RING_SHARDS = 256;

    /** Limit on the current nodes. Removed nodes do not count. */
    public static final int MAX_NODES = 128;

    /** The highest id that an added node gets. A topology file that lists all earlier nodes must remain readable. */
    public static final int MAX_NODE_ID = 4096;

    public static final int MAX_GROUPS = 256;
    public static final int DEFAULT_GROUPS = 2;
    public static final int MAX_REPLICAS = 9;
    public static final int DEFAULT_BASE_PORT = 7101;
    public static final String DEFAULT_HOST = "127.0.0.1";

    /**
     * The reserved name of the shard controller's group, which stores the cluster configurations. No other group may
     * use it.
     */
    public static final String CONTROLLER = "controller";

    /**
     * One node process of the cluster. Other nodes and the stored state identify it by its id, so its name and address
     * can be chosen freely.
     *
     * @param added true if the node joined an existing cluster, and so is not part of configuration 1
     * @param removed true if the node was removed permanently; its id is never reused
     */
    public record Node(int id, String name, String host, int port, Settings settings, boolean added, boolean removed) {
        public Node(int id, String name, String host, int port, Settings settings) {
            this(id, name, host, port, settings, false, false);
        }

        /** Returns a copy of this node with a different host and port. */
        public Node at(String newHost, int newPort) {
            return new Node(id, name, newHost, newPort, settings, added, removed);
        }

        /**
         * Returns a copy of this node at the address {@code HOST[:PORT]}, or null if the address is invalid. If the
         * port is omitted, the node keeps its current one.
         */
        public @Nullable Node at(String address) {
            int colon = address.lastIndexOf(':');
            boolean hasPort =
                    colon >= 0 && (address.indexOf(':') == colon || address.startsWith("[")) && !address.endsWith("]");
            String newHost = (hasPort ? address.substring(0, colon) : address).replaceAll("^\\[|]$", "");
            try {
                return at(
                        TopologyValueCodec.parseHost(newHost),
                        hasPort ? TopologyValueCodec.parseInt(address.substring(colon + 1), 1, 65535) : port);
            } catch (IllegalArgumentException e) {
                return null;
            }
        }

        /**
         * Returns true if the host is a loopback name or address, so that only the node's own machine can reach it. The
         * host is not resolved.
         */
        public boolean isOnLoopback() {
            return TopologyReader.isLoopback(host);
        }

        /**
         * Returns the node's original name, without the {@code .removed-ID} suffix that a removed node gets when its
         * name is reused.
         */
        public String firstName() {
            return removed && name.endsWith(nameSuffixForRemovedNode())
                    ? name.substring(
                            0, name.length() - nameSuffixForRemovedNode().length())
                    : name;
        }

        ShardMap.Node toShardMapNode() {
            return new ShardMap.Node(id, firstName(), host, port, settings.zone());
        }

        private Node renameIfRemovedAndNameReused(String reusedName) {
            return removed && name.equals(reusedName)
                    ? new Node(id, name + nameSuffixForRemovedNode(), host, port, settings, added, removed)
                    : this;
        }

        private String nameSuffixForRemovedNode() {
            return ".removed-" + id;
        }

        public String address() {
            return (host.indexOf(':') >= 0 ? "[" + host + "]" : host) + ":" + port;
        }
    }

    /** A Raft group. {@code nodeIds} lists its voters in the order of the topology file. */
    public record Group(int id, String name, List<Integer> nodeIds) {
        public Group {
            nodeIds = List.copyOf(nodeIds);
        }
    }

    /**
     * The cluster-wide settings for serving clients, including encryption and authentication.
     *
     * @param read the default consistency level of reads
     * @param ack the default acknowledgement level of writes
     * @param storage where nodes store their data
     * @param redis how a node handles a Redis command for a key whose leader is another node
     * @param answerMs the time limit for responding to an HTTP or RESP request, if necessary with an unknown outcome
     * @param tls the certificate directory, or empty if connections are not encrypted
     * @param tokens the directory that contains {@code admin.token} and the other token files, or empty to use the one
     *     that the launcher specifies
     * @param names additional host names, in lower case, by which browsers and other HTTP clients reach the nodes
     * @param program the external program that serves clients, or null for kvctl's built-in store
     * @param replaceAfterMs the silence after which a node's replicas move to other nodes. They never move if it is
     *     {@link Integer#MAX_VALUE}, or 0, which means that the file does not have the setting
     * @param movesLeaders whether leaderships move to balance the nodes, and away from slow ones
     * @param allowsOtherUsers whether all users of a node's machine may connect without a token, and not only the owner
     * @param redisSplitMset whether an MSET may span shards, in which case it is atomic only within each shard
     */
    public record Service(
            Freshness.Level read,
            Ack ack,
            StorageKind storage,
            RedisRoute redis,
            int answerMs,
            String tls,
            String tokens,
            List<String> names,
            @Nullable Program program,
            int replaceAfterMs,
            @Internal boolean movesLeaders,
            @Internal boolean allowsOtherUsers,
            @Internal boolean redisSplitMset) {

        @Internal
        public Service {}

        public static final Service DEFAULT = new ServiceBuilder().build();

        /** Returns a copy with different TLS certificate and token directories. */
        public Service guardedBy(String newTls, String newTokens) {
            return ServiceBuilder.edit(this, copy -> {
                copy.tls = newTls;
                copy.tokens = newTokens;
            });
        }

        /** Returns a copy with a different storage engine. */
        public Service withStorage(StorageKind newStorage) {
            return ServiceBuilder.edit(this, copy -> copy.storage = newStorage);
        }

        Service withExternalProgram(@Nullable Program newProgram) {
            return ServiceBuilder.edit(this, copy -> copy.program = newProgram);
        }

        /**
         * Returns a copy whose directories are resolved against {@code baseDir}, so that they do not depend on the
         * current directory.
         */
        Service withResolvedDirectories(Path baseDir) {
            return guardedBy(resolvePathUnlessEmpty(baseDir, tls), resolvePathUnlessEmpty(baseDir, tokens))
                    .withExternalProgram(program == null ? null : program.withResolvedWorkingDirectory(baseDir));
        }

        private static String resolvePathUnlessEmpty(Path baseDir, String name) {
            return name.isEmpty() ? name : baseDir.resolve(name).normalize().toString();
        }
    }

    /** The storage engine in which a node stores its data. */
    public enum StorageKind {
        /** Stores data on disk. */
        XODUS,
        /**
         * Stores everything except the Raft hard state in memory. A group's data is lost when a majority of its nodes
         * stop.
         */
        MEMORY
    }

    /** How a node handles a Redis command when another node is the leader for its key. */
    public enum RedisRoute {
        /** The node forwards a Redis command to the key's leader and returns the leader's reply. */
        PROXY,
        /** The node redirects the client with a {@code MOVED} error, as in Redis Cluster. */
        MOVED
    }

    /**
     * The runtime settings of one node.
     *
     * @param heapBytes the maximum Java heap size of the process; a heap below 128 MiB grows to that size if large
     *     requests need it
     * @param snapshotEntries the number of applied entries after which the log is compacted
     * @param snapshotBytes the size of applied entries after which the log is compacted
     * @param heartbeatMs the maximum interval between messages from a leader
     * @param electionMs the minimum election timeout; the actual timeout is random, between this value and twice this
     *     value
     * @param faults whether the node accepts fault injection commands, such as those that break its links
     * @param zone the name of the node's zone, or an empty string if it has none
     */
    public record Settings(
            long heapBytes,
            long snapshotEntries,
            long snapshotBytes,
            int heartbeatMs,
            int electionMs,
            boolean faults,
            String zone) {
        /** Creates the settings of a node that has no zone. */
        public Settings(
                long heapBytes,
                long snapshotEntries,
                long snapshotBytes,
                int heartbeatMs,
                int electionMs,
                boolean faults) {
            this(heapBytes, snapshotEntries, snapshotBytes, heartbeatMs, electionMs, faults, "");
        }

        public static final Settings DEFAULT =
                new Settings(JvmMemory.DEFAULT_HEAP_BYTES, 10_000, 16L << 20, 100, 500, false);

        /** Returns a copy with fault injection enabled. */
        Settings withFaultInjection() {
            return copyWith(true, zone);
        }

        /** Returns a copy with another zone, or with none if it is empty. */
        public Settings withZone(String newZone) {
            return copyWith(faults, newZone);
        }

        /** Returns a copy with fault injection disabled. */
        public Settings withoutFaults() {
            return copyWith(false, zone);
        }

        private Settings copyWith(boolean newFaults, String newZone) {
            return new Settings(heapBytes, snapshotEntries, snapshotBytes, heartbeatMs, electionMs, newFaults, newZone);
        }

        /**
         * Returns the size limit for the key-value tables when data is stored in memory. It is a quarter of the heap,
         * so that a second copy fits while a snapshot is being received.
         */
        public long memoryBytes() {
            return heapBytes / 4;
        }

        /** Returns the maximum election timeout in milliseconds. */
        public int electionMaxMs() {
            return 2 * electionMs;
        }

        /**
         * Returns the JVM flags for a node process, which go before {@code -jar}. They keep each JVM small, because
         * many nodes may share one machine. A node is always started with {@code -jar}, because the jar's manifest
         * opens sun.nio.ch. The direct memory is for Netty's buffers.
         */
        public List<String> jvmFlags() {
            return List.of(
                    "-XX:+IgnoreUnrecognizedVMOptions", // Any release of the JDK may remove a tuning flag.
                    // Start with a large heap, because growing it takes a full GC.
                    "-Xms" + Math.min(heapBytes, 128L << 20),
                    "-Xmx" + JvmMemory.maxHeapBytes(heapBytes),
                    "-XX:MaxDirectMemorySize=" + JvmMemory.maxDirectBytes(heapBytes),
                    // Grow the heap only as far as the live data requires.
                    "-XX:MinHeapFreeRatio=25",
                    "-Xss512k",
                    "-XX:+UseSerialGC",
                    // Recent log entries and cached pages survive a few young collections. Survivor spaces that can
                    // hold them keep them out of the old generation, which then needs no collection.
                    "-XX:SurvivorRatio=3",
                    "-XX:TargetSurvivorRatio=100",
                    // Restrict the C2 compiler to very hot code. Otherwise it would use half of the CPU during the
                    // first minute.
                    "-XX:Tier4InvocationThreshold=50000",
                    "-XX:Tier4MinInvocationThreshold=6000",
                    "-XX:Tier4CompileThreshold=150000",
                    "-XX:Tier4BackEdgeThreshold=1600000",
                    // AES and GHASH use the CPU's instructions only in code from C2, so TLS must not wait that long.
                    "-XX:CompileCommand=quiet",
                    "-XX:CompileCommand=CompileThresholdScaling,com.sun.crypto.provider.*::*,0.01",
                    "-XX:-UsePerfData",
                    "-XX:+ExitOnOutOfMemoryError",
                    "-Djava.awt.headless=true");
        }
    }

    public Topology {
        nodes = List.copyOf(nodes);
        controller = List.copyOf(controller);
        groups = List.copyOf(groups);
    }

    /** Creates a topology with the balanced placement. To copy a topology, pass its placement as well. */
    public Topology(
            String cluster,
            int shards,
            List<Node> nodes,
            List<Integer> controller,
            List<Group> groups,
            Service service) {
        this(cluster, shards, nodes, controller, groups, service, Placement.BALANCED);
    }

    /**
     * Reads and validates a topology file.
     *
     * @throws TopologyException with all problems of the file, in file order
     */
    public static Topology read(Path file) {
        return TopologyFile.read(file).parseForDeployment(null);
    }

    /**
     * Internal: not part of the public API. Reads a file like {@link #read}, as if its {@code base_port} had the given
     * value.
     */
    public static Topology readWithBasePort(Path file, int basePort) {
        return TopologyFile.read(file).parseForDeployment(basePort);
    }

    /**
     * Reads a file that was written with {@link #toYaml}. A missing cluster name or group gets no default here, because
     * it means that the file is truncated or corrupt.
     *
     * @throws TopologyException with all problems of the file, in file order
     */
    public static Topology readGenerated(Path file) {
        return TopologyFile.read(file).parseGenerated();
    }

    /**
     * Parses and validates a topology in YAML.
     *
     * @param fileName the file name to show in error messages, from which the default cluster name is derived
     * @throws TopologyException with all problems of the text, in the order in which they appear
     */
    public static Topology parse(String fileName, String yaml) {
        return new TopologyReader(fileName, yaml, true).read();
    }

    /**
     * Returns the default topology, which is used when a cluster is started without a file. It has nodes n1, n2, ... on
     * consecutive ports of 127.0.0.1, and groups g1, g2, ... spread evenly over them. Each group has up to three
     * replicas, except that a single group has five if there are at least five nodes.
     *
     * @throws TopologyException if the name is invalid or a number is out of range
     */
    public static Topology defaults(String name, int nodes, int groups, int basePort) {
        throwUnless(isName(name), "'" + name + "' is not a valid cluster name: " + TopologyValueCodec.NAME_RULE);
        throwUnless(
                nodes >= 1 && nodes <= MAX_NODES,
                "The number of nodes must be 1 to " + MAX_NODES + ", not " + nodes + ".");
        throwUnless(
                groups >= 1 && groups <= MAX_GROUPS,
                "The number of groups must be 1 to " + MAX_GROUPS + ", not " + groups + ".");
        throwUnless(
                basePort >= 1 && basePort + nodes - 1 <= 65535,
                "Ports " + basePort + " to " + (basePort + nodes - 1) + " are not all between 1 and 65535.");
        List<Node> nodeList = IntStream.rangeClosed(1, nodes)
                .mapToObj(id ->
                        new Node(id, "n" + id, DEFAULT_HOST, basePort + id - 1, Settings.DEFAULT.withFaultInjection()))
                .toList();
        List<Integer> nodeIds = nodeList.stream().map(Node::id).toList();
        List<Group> groupList = IntStream.range(0, groups)
                .mapToObj(index -> new Group(index + 1, "g" + (index + 1), defaultReplicas(index, groups, nodeIds)))
                .toList();
        return new Topology(name, DEFAULT_SHARDS, nodeList, firstNodes(nodes), groupList, Service.DEFAULT);
    }

    /** Returns the nodes of one group when {@code groupCount} groups are placed as in {@link #defaults}. */
    private static List<Integer> defaultReplicas(int groupIndex, int groupCount, List<Integer> nodeIds) {
        return placeReplicas(groupIndex, defaultReplicaCount(groupCount, nodeIds.size()), nodeIds);
    }

    static int defaultReplicaCount(int groupCount, int nodeCount) {
        return groupCount == 1 && nodeCount >= 5 ? 5 : Math.min(nodeCount, 3);
    }

    /** Returns the nodes of one group when groups of {@code replicas} nodes each are placed round robin. */
    static List<Integer> placeReplicas(int groupIndex, int replicas, List<Integer> nodeIds) {
        return IntStream.range(0, replicas)
                .mapToObj(replica -> nodeIds.get((groupIndex * replicas + replica) % nodeIds.size()))
                .sorted()
                .toList();
    }

    /**
     * Returns a copy in which all nodes run the given external program, as one group with one shard and no controller.
     *
     * @throws TopologyException if there are more nodes than a group may have
     */
    public Topology running(Program program) {
        throwUnless(
                nodes.size() <= MAX_REPLICAS,
                "A program runs on 1 to " + MAX_REPLICAS + " nodes, not " + nodes.size() + ".");
        Group all = new Group(1, Program.GROUP, nodes.stream().map(Node::id).toList());
        return new Topology(cluster, 1, nodes, List.of(), List.of(all), service.withExternalProgram(program));
    }

    /** Returns the external program that the nodes run, or null if they run kvctl's built-in store. */
    public @Nullable Program program() {
        return service.program();
    }

    /** Returns true if the text is a valid name for a cluster, node or group. */
    public static boolean isName(String text) {
        return TopologyValueCodec.NAME.matcher(text).matches();
    }

    /** Returns the ids of the default controller nodes, which are the first three nodes, or all if there are fewer. */
    public static List<Integer> firstNodes(int nodes) {
        return IntStream.rangeClosed(1, Math.min(nodes, 3)).boxed().toList();
    }

    /**
     * Returns a copy with a different cluster name.
     *
     * @throws TopologyException if the name is invalid
     */
    public Topology withCluster(String name) {
        throwUnless(isName(name), "'" + name + "' is not a valid cluster name: " + TopologyValueCodec.NAME_RULE);
        return new Topology(name, shards, nodes, controller, groups, service, placement);
    }

    Topology withServiceSettings(Service newService) {
        return new Topology(cluster, shards, nodes, controller, groups, newService, placement);
    }

    /** Returns a copy whose nodes are named by consecutive numbers: n0, n1, ... if {@code first} is 0. */
    public Topology withNodesNumberedFrom(int first) {
        List<Node> renamed = nodes.stream()
                .map(n -> new Node(
                        n.id(), "n" + (first + n.id() - 1), n.host(), n.port(), n.settings(), n.added(), n.removed()))
                .toList();
        return new Topology(cluster, shards, renamed, controller, groups, service, placement);
    }

    /** Returns a copy with a different placement and the same number of shards. */
    public Topology withPlacement(Placement newPlacement) {
        return new Topology(cluster, shards, nodes, controller, groups, service, newPlacement);
    }

    /**
     * Returns the node with the given name.
     *
     * @throws TopologyException if there is no such node; the message suggests the closest name
     */
    public Node node(String name) {
        for (Node node : nodes) {
            if (node.name().equals(name)) {
                return node;
            }
        }
        List<String> names = nodes.stream().map(Node::name).toList();
        throw TopologyException.withSingleProblem("Cluster '" + cluster + "' has no node '" + name + "'."
                + TopologyReader.formatSpellingSuggestion(name, names));
    }

    /** Returns the node with the given id. Ids start at 1. */
    public Node node(int id) {
        return nodes.get(id - 1);
    }

    /** Returns the nodes that have not been removed. */
    public List<Node> present() {
        return nodes.stream().filter(node -> !node.removed()).toList();
    }

    /** Returns the node with the given name, or null if there is none or it has been removed. */
    public @Nullable Node present(String name) {
        return present().stream()
                .filter(node -> node.name().equals(name))
                .findFirst()
                .orElse(null);
    }

    /**
     * Returns a copy with an additional node, which has no zone and otherwise the settings of the first node. It may reuse the name of a
     * removed node.
     */
    public Topology adding(int id, String name, String host, int port) {
        return adding(id, name, host, port, "");
    }

    /** Returns a copy with an additional node in the given zone, or in none if that is empty. */
    public Topology adding(int id, String name, String host, int port, String zone) {
        List<Node> all = new ArrayList<>(nodes);
        throwUnless(
                id == all.size() + 1,
                "Node '" + name + "' has the id " + id + ", but " + all.size() + " nodes are known here.");
        all.replaceAll(node -> node.renameIfRemovedAndNameReused(name));
        all.add(new Node(id, name, host, port, nodes.get(0).settings().withZone(zone), true, false));
        return new Topology(cluster, shards, all, controller, groups, service, placement);
    }

    /** Returns a copy in which the given node is marked as removed. The node stays in the list with its id and name. */
    public Topology removing(int id) {
        List<Node> all = new ArrayList<>(nodes);
        Node target = node(id);
        all.set(
                id - 1,
                new Node(id, target.name(), target.host(), target.port(), target.settings(), target.added(), true));
        return new Topology(cluster, shards, all, controller, groups, service, placement);
    }

    /** Returns true if all current nodes have the same host, and so share its CPUs. */
    public boolean isOnOneMachine() {
        return FailureDomains.isOnOneHost(
                present().stream().map(Node::toShardMapNode).toList());
    }

    /** Returns true if the nodes store their data in memory and lose it when they stop. */
    public boolean isInMemory() {
        return service.storage() == StorageKind.MEMORY;
    }

    /** Returns the groups that have a replica on the given node, in id order. */
    public List<Group> groupsOn(int nodeId) {
        return groups.stream().filter(g -> g.nodeIds().contains(nodeId)).toList();
    }

    /**
     * Returns the initial shard map (configuration 1), including the controller group. No leaders are set.
     */
    public ShardMap shardMap() {
        List<ShardMap.Group> all = new ArrayList<>();
        if (program() == null) {
            all.add(new ShardMap.Group(
                    ShardMap.CONTROLLER, CONTROLLER, controller, 0, placement.isRing() ? initialRing() : null));
        }
        groups.forEach(g -> all.add(new ShardMap.Group(g.id(), g.name(), g.nodeIds(), 0)));
        return new ShardMap(
                0,
                program() == null ? 1 : 0,
                cluster,
                initialShardGroups(),
                new int[shards],
                all,
                nodes.stream().filter(n -> !n.added()).map(Node::toShardMapNode).toList(),
                ShardMap.MigrationSettings.FREE);
    }

    private HashRing initialRing() {
        return new HashRing(
                placement.vnodes(),
                groups.stream()
                        .map(group -> new HashRing.Member(group.id(), group.name(), 1))
                        .toList());
    }

    /**
     * Returns the id of each shard's group in configuration 1. The balanced placement divides the shards among the
     * groups in order, so that their shard counts differ by at most one.
     */
    private int[] initialShardGroups() {
        if (placement.isRing()) {
            return initialRing().owners(shards);
        }
        int[] shardGroups = new int[shards];
        for (int shard = 0; shard < shards && !groups.isEmpty(); shard++) {
            shardGroups[shard] = groups.get(shard * groups.size() / shards).id();
        }
        return shardGroups;
    }

    /** Returns one-line warnings about settings that are valid but probably unintended. */
    public List<String> warnings() {
        List<String> warnings = new ArrayList<>();
        for (Group group : groups) {
            int size = group.nodeIds().size();
            if (size % 2 == 0 && program() == null) {
                warnings.add("Group '" + group.name() + "' has " + size
                        + " replicas. It survives no more failures than with " + (size - 1)
                        + ", but each write needs one more acknowledgement.");
            }
        }
        if (isInMemory()) {
            for (Group group : groups) {
                int size = group.nodeIds().size();
                if (size < 3) {
                    warnings.add("Group '" + group.name() + "' has its data in the memory of " + size
                            + (size == 1 ? " node" : " nodes") + ": its data is lost when the cluster restarts.");
                }
            }
        }
        if (placement.isRing()) {
            long idle = groups.size()
                    - IntStream.of(initialShardGroups()).distinct().count();
            if (idle > 0) {
                warnings.add(idle + " of " + groups.size() + " groups will have no shards, because the ring gives"
                        + " them none; more 'shards' or 'vnodes' make it more even.");
            }
        } else if (groups.size() > shards) {
            warnings.add(groups.size() - shards + " of " + groups.size() + " groups will have no shards, because "
                    + "there are only "
                    + shards + ".");
        }
        return warnings;
    }

    /** Returns this topology as a complete YAML file, which {@link #parse} turns back into an equal topology. */
    public String toYaml() {
        return TopologyWriter.write(this);
    }

    private static void throwUnless(boolean condition, String message) {
        if (!condition) {
            throw TopologyException.withSingleProblem(message);
        }
    }
}
