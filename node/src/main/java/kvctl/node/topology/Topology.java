package kvctl.node.topology;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import kvctl.protocol.Ack;
import kvctl.protocol.Freshness;
import kvctl.protocol.ShardMap;
import kvctl.text.FileError;
import kvctl.text.TextDecoder;

/**
 * The parts of a cluster: validated and immutable. Node and group ids count from 1 in the order of the file.
 *
 * @param cluster name, also the name of its state directory
 * @param shards number of shards, {@value #MIN_SHARDS} to {@value #MAX_SHARDS}; fixed when the cluster is created
 * @param nodes all nodes that there ever were, the removed ones too; the id of the first is 1
 * @param controller ids of the nodes that will hold the shard controller
 * @param groups Raft groups; the id of the first is 1
 * @param service what clients get, the same from all nodes
 */
public record Topology(
        String cluster, int shards, List<Node> nodes, List<Integer> controller, List<Group> groups, Service service) {
    public static final int MIN_SHARDS = 1;
    public static final int MAX_SHARDS = 4096;
    public static final int DEFAULT_SHARDS = 16;
    public static final int MAX_NODES = 128;
    public static final int MAX_GROUPS = 256;
    public static final int MAX_REPLICAS = 9;
    public static final int DEFAULT_BASE_PORT = 7101;
    public static final String DEFAULT_HOST = "127.0.0.1";

    /** Name of the group that holds the configurations; no other group may have it. */
    public static final String CONTROLLER = "controller";

    private static final int MAX_FILE_BYTES = 1 << 20;

    /**
     * One process. Address and name are free; the id is what the other nodes and the stored state go by.
     *
     * @param added it came when the cluster was there already, and has no part in configuration 1
     * @param removed it is gone for good, and its id is not used again
     */
    public record Node(int id, String name, String host, int port, Settings settings, boolean added, boolean removed) {
        public Node(int id, String name, String host, int port, Settings settings) {
            this(id, name, host, port, settings, false, false);
        }

        /** The same node elsewhere. */
        public Node at(String newHost, int newPort) {
            return new Node(id, name, newHost, newPort, settings, added, removed);
        }

        /** The same node at {@code HOST[:PORT]}; without a port it keeps its own. Null: that is no address. */
        public Node at(String address) {
            int colon = address.lastIndexOf(':');
            boolean hasPort =
                    colon >= 0 && (address.indexOf(':') == colon || address.startsWith("[")) && !address.endsWith("]");
            String newHost = (hasPort ? address.substring(0, colon) : address).replaceAll("^\\[|]$", "");
            try {
                return at(
                        TopologyValues.host(newHost),
                        hasPort ? TopologyValues.wholeNumber(address.substring(colon + 1), 1, 65535) : port);
            } catch (IllegalArgumentException e) {
                return null;
            }
        }

        /** Only its own machine reaches it, as far as the spelling of its host tells. */
        public boolean isOnLoopback() {
            return TopologyReader.isLoopback(host);
        }

        /** Without what tells a removed node from the next one of its name. */
        public String firstName() {
            return removed && name.endsWith(mark()) ? name.substring(0, name.length() - mark().length()) : name;
        }

        private Node makingRoomFor(String next) {
            return removed && name.equals(next)
                    ? new Node(id, name + mark(), host, port, settings, added, removed)
                    : this;
        }

        private String mark() {
            return ".removed-" + id;
        }

        public String address() {
            return (host.indexOf(':') >= 0 ? "[" + host + "]" : host) + ":" + port;
        }
    }

    /** One Raft group; {@code nodeIds} are its voters in the order of the file. */
    public record Group(int id, String name, List<Integer> nodeIds) {
        public Group {
            nodeIds = List.copyOf(nodeIds);
        }
    }

    /**
     * The service to clients, and the ways to keep strangers out.
     *
     * @param read promise of a read that asks for no other
     * @param ack when a write is acknowledged that asks for nothing else
     * @param storage where nodes keep their data
     * @param redis what a node does with a Redis client's command for a key that another node leads
     * @param answerMs until a request by HTTP or RESP has its answer, even if that is that the outcome is unknown
     * @param tls folder of certificates; empty: connections are not encrypted
     * @param tokens folder of the files {@code admin.token} and {@code data.token}; empty: the one that the launcher names
     * @param names host names by which browsers and other clients of HTTP reach the nodes, beside their own; in lower case
     * @param program that serves the clients; null: kvctl's own store does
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
            Program program) {
        public static final Service DEFAULT = new Service(
                Freshness.Level.LINEARIZABLE,
                Ack.QUORUM,
                StorageKind.XODUS,
                RedisRoute.PROXY,
                1500,
                "",
                "",
                List.of(),
                null);

        /** The same with other folders. */
        public Service guardedBy(String newTls, String newTokens) {
            return new Service(read, ack, storage, redis, answerMs, newTls, newTokens, names, program);
        }

        Service by(Program other) {
            return new Service(read, ack, storage, redis, answerMs, tls, tokens, names, other);
        }

        /** Names of folders become paths that mean the same everywhere; they are written as seen from {@code folder}. */
        Service beside(Path folder) {
            return guardedBy(path(folder, tls), path(folder, tokens))
                    .by(program == null ? null : program.beside(folder));
        }

        private static String path(Path folder, String name) {
            return name.isEmpty() ? name : folder.resolve(name).normalize().toString();
        }
    }

    /** Where a node keeps its data. */
    public enum StorageKind {
        /** On disk. */
        XODUS,
        /** In memory, but for its promises: it is gone when a majority of a group's nodes stop. */
        MEMORY
    }

    /** The two ways to treat a Redis client's command for a key that another node leads. */
    public enum RedisRoute {
        /** Passes it on and answers. */
        PROXY,
        /** Answers MOVED, as a node of Redis Cluster does. */
        MOVED
    }

    /**
     * How one node runs.
     *
     * @param heapBytes largest Java heap of the process
     * @param snapshotEntries the log is cut after so many applied entries
     * @param snapshotBytes the log is cut after so many bytes of applied entries
     * @param heartbeatMs a leader is heard at least this often
     * @param electionMs shortest silence after which a follower asks for votes; drawn between it and twice as much
     * @param faults the node obeys commands that break its links
     */
    public record Settings(
            long heapBytes, long snapshotEntries, long snapshotBytes, int heartbeatMs, int electionMs, boolean faults) {
        public static final Settings DEFAULT = new Settings(128L << 20, 10_000, 16L << 20, 100, 500, false);

        /** The same, and the node obeys commands that break its links. */
        Settings withFaults() {
            return new Settings(heapBytes, snapshotEntries, snapshotBytes, heartbeatMs, electionMs, true);
        }

        /** The same, and the node refuses such commands. */
        public Settings withoutFaults() {
            return new Settings(heapBytes, snapshotEntries, snapshotBytes, heartbeatMs, electionMs, false);
        }

        /** For tables that are in memory: a quarter, so that a second copy fits in while a snapshot is received. */
        public long memoryBytes() {
            return heapBytes / 4;
        }

        /** Longest silence before an election, in ms. */
        public int electionMaxMs() {
            return 2 * electionMs;
        }

        /**
         * Flags for the JVM of a node, to stand before {@code -jar}: a small machine each, because many share one. The
         * jar's manifest opens sun.nio.ch, so a node is always started by {@code -jar}. Off-heap buffers are Netty's.
         */
        public List<String> jvmFlags() {
            return List.of(
                    "-Xms" + Math.min(heapBytes, 96L << 20), // A heap that grows is collected as a whole each time.
                    "-Xmx" + heapBytes,
                    "-XX:MaxDirectMemorySize=" + Math.max(64L << 20, heapBytes / 2),
                    "-Xss512k",
                    "-XX:+UseSerialGC",
                    // Entries and rows that outlive one collection stay for seconds; they are copied once.
                    "-XX:MaxTenuringThreshold=0",
                    "-XX:SurvivorRatio=64",
                    // The second compiler waits for what is really hot: in the first minute it would take half the
                    // processor.
                    "-XX:Tier4InvocationThreshold=200000",
                    "-XX:Tier4MinInvocationThreshold=24000",
                    "-XX:Tier4CompileThreshold=600000",
                    "-XX:Tier4BackEdgeThreshold=1600000",
                    "-XX:-UsePerfData",
                    "-XX:+ExitOnOutOfMemoryError",
                    "-Xshare:auto",
                    "-Djava.awt.headless=true");
        }
    }

    public Topology {
        nodes = List.copyOf(nodes);
        controller = List.copyOf(controller);
        groups = List.copyOf(groups);
    }

    /**
     * Reads and checks a file.
     *
     * @throws TopologyException with every problem of the file, in its order
     */
    public static Topology read(Path file) {
        try {
            if (Files.size(file) > MAX_FILE_BYTES) {
                throw TopologyException.of(file + " is larger than 1 MiB, so it can't be a topology.");
            }
            Topology read = parse(file.getFileName().toString(), TextDecoder.read(file));
            return read.with(read.service.beside(file.toAbsolutePath().getParent()));
        } catch (TextDecoder.Unreadable e) {
            throw new TopologyException(List.of(new TopologyException.Problem(
                    file.getFileName().toString(), e.line(), e.column(), e.getMessage() + ".", "")));
        } catch (NoSuchFileException e) {
            throw TopologyException.of("There is no file " + file + ".");
        } catch (IOException e) {
            throw TopologyException.of("Can't read " + file + ": " + FileError.why(e) + ".");
        }
    }

    /**
     * Checks a text.
     *
     * @param fileName what problems are reported under
     * @throws TopologyException with every problem of the text, in its order
     */
    public static Topology parse(String fileName, String yaml) {
        return new TopologyReader(fileName, yaml).read();
    }

    /**
     * The topology of a start without a file: nodes n1.. on 127.0.0.1 and ports that follow each other, groups g1.. on up to
     * three nodes each (a single group on up to five), spread evenly.
     *
     * @throws TopologyException if a number or the name is out of bounds
     */
    public static Topology defaults(String name, int nodes, int groups, int basePort) {
        check(isName(name), "'" + name + "' is not a valid cluster name: " + TopologyValues.NAME_RULE);
        check(
                nodes >= 1 && nodes <= MAX_NODES,
                "The number of nodes must be 1 to " + MAX_NODES + ", not " + nodes + ".");
        check(
                groups >= 1 && groups <= MAX_GROUPS,
                "The number of groups must be 1 to " + MAX_GROUPS + ", not " + groups + ".");
        check(
                basePort >= 1 && basePort + nodes - 1 <= 65535,
                "Ports " + basePort + " to " + (basePort + nodes - 1) + " are not all between 1 and 65535.");
        List<Node> made = IntStream.rangeClosed(1, nodes)
                .mapToObj(id -> new Node(id, "n" + id, DEFAULT_HOST, basePort + id - 1, Settings.DEFAULT.withFaults()))
                .toList();
        int replicas = groups == 1 && nodes >= 5 ? 5 : Math.min(nodes, 3);
        List<Group> spread = new ArrayList<>();
        for (int g = 0; g < groups; g++) {
            int first = g * replicas;
            spread.add(new Group(
                    g + 1,
                    "g" + (g + 1),
                    IntStream.range(0, replicas)
                            .mapToObj(r -> (first + r) % nodes + 1)
                            .sorted()
                            .toList()));
        }
        return new Topology(name, DEFAULT_SHARDS, made, firstNodes(nodes), spread, Service.DEFAULT);
    }

    /**
     * The same nodes, all running a program: one group with one shard, and no controller.
     *
     * @throws TopologyException if there are more nodes than a group may have
     */
    public Topology running(Program program) {
        check(
                nodes.size() <= MAX_REPLICAS,
                "A program runs on 1 to " + MAX_REPLICAS + " nodes, not " + nodes.size() + ".");
        Group all = new Group(1, Program.GROUP, nodes.stream().map(Node::id).toList());
        return new Topology(cluster, 1, nodes, List.of(), List.of(all), service.by(program));
    }

    /** The program that its nodes run; null: kvctl's own store. */
    public Program program() {
        return service.program();
    }

    /** True if a cluster, a node or a group may be called so. */
    public static boolean isName(String text) {
        return TopologyValues.NAME.matcher(text).matches();
    }

    /** The controller's nodes unless the file names others: the first three. */
    public static List<Integer> firstNodes(int nodes) {
        return IntStream.rangeClosed(1, Math.min(nodes, 3)).boxed().toList();
    }

    /**
     * The same under another cluster name.
     *
     * @throws TopologyException if it is no name
     */
    public Topology withCluster(String name) {
        check(isName(name), "'" + name + "' is not a valid cluster name: " + TopologyValues.NAME_RULE);
        return new Topology(name, shards, nodes, controller, groups, service);
    }

    private Topology with(Service newService) {
        return new Topology(cluster, shards, nodes, controller, groups, newService);
    }

    /** @throws TopologyException if there is no such node, with the nearest name */
    public Node node(String name) {
        for (Node node : nodes) {
            if (node.name().equals(name)) {
                return node;
            }
        }
        List<String> names = nodes.stream().map(Node::name).toList();
        throw TopologyException.of(
                "Cluster '" + cluster + "' has no node '" + name + "'." + TopologyReader.didYouMean(name, names));
    }

    /** @param id from 1 */
    public Node node(int id) {
        return nodes.get(id - 1);
    }

    /** The nodes that there are. */
    public List<Node> present() {
        return nodes.stream().filter(node -> !node.removed()).toList();
    }

    /** The one of that name that there is; null if there is none, or it was removed. */
    public Node present(String name) {
        return present().stream()
                .filter(node -> node.name().equals(name))
                .findFirst()
                .orElse(null);
    }

    /** The same with one more node, which has the settings of the first one, and may have the name of a removed one. */
    public Topology adding(int id, String name, String host, int port) {
        List<Node> all = new ArrayList<>(nodes);
        check(
                id == all.size() + 1,
                "Node '" + name + "' has the id " + id + ", and " + all.size() + " are known here.");
        all.replaceAll(node -> node.makingRoomFor(name));
        all.add(new Node(id, name, host, port, nodes.get(0).settings(), true, false));
        return new Topology(cluster, shards, all, controller, groups, service);
    }

    /** The same without a node, but for its id and name. */
    public Topology removing(int id) {
        List<Node> all = new ArrayList<>(nodes);
        Node gone = node(id);
        all.set(id - 1, new Node(id, gone.name(), gone.host(), gone.port(), gone.settings(), gone.added(), true));
        return new Topology(cluster, shards, all, controller, groups, service);
    }

    /** All nodes share one machine, and its processors. */
    public boolean isOnOneMachine() {
        return present().stream().map(Node::host).distinct().count() == 1;
    }

    /** Nodes keep their data in memory and forget it when they end. */
    public boolean isInMemory() {
        return service.storage() == StorageKind.MEMORY;
    }

    /** Groups that have a replica on the node, in order. */
    public List<Group> groupsOn(int nodeId) {
        return groups.stream().filter(g -> g.nodeIds().contains(nodeId)).toList();
    }

    /**
     * The first map: configuration 1, shards split evenly over the groups in order, so that no group has more than one
     * shard more than another, and the controller. Leaders are not known.
     */
    public ShardMap shardMap() {
        int[] shardGroups = new int[shards];
        for (int shard = 0; shard < shards && !groups.isEmpty(); shard++) {
            shardGroups[shard] = groups.get(shard * groups.size() / shards).id();
        }
        List<ShardMap.Group> all = new ArrayList<>();
        if (program() == null) {
            all.add(new ShardMap.Group(ShardMap.CONTROLLER, CONTROLLER, controller, 0));
        }
        groups.forEach(g -> all.add(new ShardMap.Group(g.id(), g.name(), g.nodeIds(), 0)));
        return new ShardMap(
                0,
                program() == null ? 1 : 0,
                cluster,
                shardGroups,
                new int[shards],
                all,
                nodes.stream()
                        .filter(n -> !n.added())
                        .map(n -> new ShardMap.Node(n.id(), n.firstName(), n.host(), n.port()))
                        .toList(),
                ShardMap.Steering.FREE);
    }

    /** Warnings of what works but is hardly meant, one line each. */
    public List<String> warnings() {
        List<String> warnings = new ArrayList<>();
        for (Group group : groups) {
            int size = group.nodeIds().size();
            if (size % 2 == 0 && program() == null) {
                warnings.add("Group '" + group.name() + "' has " + size
                        + " replicas. It survives no more failures than with " + (size - 1)
                        + ", but each write needs one more answer.");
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
        if (groups.size() > shards) {
            warnings.add(groups.size() - shards + " of " + groups.size() + " groups will have no shards, because "
                    + "there are only "
                    + shards + ".");
        }
        return warnings;
    }

    /** A complete file: {@link #parse} of it gives an equal topology. */
    public String toYaml() {
        return TopologyWriter.write(this);
    }

    private static void check(boolean condition, String message) {
        if (!condition) {
            throw TopologyException.of(message);
        }
    }
}
