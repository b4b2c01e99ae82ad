package kvctl.node.control;

import java.util.List;
import kvctl.node.controller.DesiredMembership;
import kvctl.node.topology.Topology;
import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.ShardMap;
import kvctl.protocol.ShardMapCodec;
import kvctl.storage.NodeMetadata;

/**
 * Caches the latest shard map and desired membership that this node knows. Both are persisted before the node acts on
 * them, so a restarted node never revives a group that it has already removed.
 *
 * <p>Controller nodes get updates from their own replica, and the controller's leader pushes them to all other nodes.
 * Every node also polls periodically, in case an update was lost or its replica is partitioned from the leader. If the
 * topology lists a node, the address in the topology takes precedence. Only the node's event loop thread uses this
 * class.
 */
public final class ShardMapCache {
    /**
     * The interval between polls for a newer shard map. {@link #MIGRATION_POLL_INTERVAL_MS} applies instead while
     * shards are migrating.
     */
    static final long POLL_INTERVAL_MS = 2000;

    static final long MIGRATION_POLL_INTERVAL_MS = 250;

    /**
     * The node metadata key of the stored shard map. Every node that has a replica with a nonzero replica id has stored
     * a map (HAZARDS M6).
     */
    public static final String METADATA_KEY = "map";

    /**
     * One in this many shard map polls goes to an arbitrary node instead of a controller node, because all controller
     * nodes that this node knows may have been removed.
     */
    private static final int ANY_NODE_POLL_PERIOD = 8;

    private final int nodeId;
    private final NodeMetadata metadata;
    private final ControlMessageSender sender;
    private final List<Topology.Node> topologyNodes;
    private ShardMap map;
    private DesiredMembership desiredMembership;
    private long nextPollMs;
    private int pollCount;

    /**
     * Creates the cache and loads the stored shard map, if there is one.
     *
     * @param topology provides the nodes' addresses, and the shard map until a newer one has been stored
     */
    public ShardMapCache(
            int nodeId, Topology topology, NodeMetadata metadata, ControlMessageSender sender, long nowMs) {
        this.nodeId = nodeId;
        this.metadata = metadata;
        this.sender = sender;
        this.topologyNodes = topology.nodes();
        this.nextPollMs = nowMs;
        this.pollCount = nodeId;
        byte[] stored = metadata.get(METADATA_KEY);
        if (stored == null) {
            map = topology.shardMap();
            desiredMembership = DesiredMembership.INITIAL;
        } else {
            loadStoredMap(stored);
        }
    }

    private void loadStoredMap(byte[] stored) {
        try {
            BytesReader in = new BytesReader(stored);
            ShardMap storedMap = ShardMapCodec.read(in);
            desiredMembership = DesiredMembership.read(in);
            map = withTopologyAddresses(storedMap);
        } catch (ProtocolException e) {
            throw new IllegalStateException("the stored shard map has an unexpected format: " + e.getMessage(), e);
        }
    }

    /**
     * Returns the map with the topology's address and zone for each node that the topology lists. An added node without
     * a zone there has the one with which it was added.
     */
    private ShardMap withTopologyAddresses(ShardMap newMap) {
        return newMap.withNodes(
                newMap.nodes().stream().map(this::withTopologyAddress).toList());
    }

    private ShardMap.Node withTopologyAddress(ShardMap.Node node) {
        Topology.Node listed = node.nodeId() <= topologyNodes.size() ? topologyNodes.get(node.nodeId() - 1) : null;
        ShardMap.Node added = desiredMembership.addedNodes().get(node.nodeId());
        // The controller assigns the ids of added nodes, and the file may list them in another order.
        if (listed == null || !listed.firstName().equals(node.name())) {
            return added == null ? node : added;
        }
        String zone = listed.settings().zone().isEmpty() && added != null
                ? added.zone()
                : listed.settings().zone();
        return new ShardMap.Node(node.nodeId(), node.name(), listed.host(), listed.port(), zone);
    }

    /** Returns the latest shard map, without leader hints. */
    public ShardMap shardMap() {
        return map;
    }

    /** Returns the desired membership of the map's groups. */
    public DesiredMembership desiredMembership() {
        return desiredMembership;
    }

    /**
     * Adopts a newer shard map and its desired membership. Both are durable when this method returns.
     *
     * @return false if the cached map is already at least as new
     */
    public boolean updateIfNewer(ShardMap newMap, DesiredMembership newMembership) {
        if (newMap.revision() <= map.revision()) {
            return false;
        }
        BytesWriter out = new BytesWriter();
        ShardMapCodec.write(out, newMap);
        newMembership.write(out);
        metadata.put(METADATA_KEY, out.toBytes());
        desiredMembership = newMembership;
        map = withTopologyAddresses(newMap);
        return true;
    }

    /**
     * Sends the shard map to the other nodes, except those that get it from their own controller replica. The
     * controller's leader calls this when the map has changed.
     */
    public void broadcastMap() {
        List<Integer> skipped =
                desiredMembership.assignmentOf(map.group(ShardMap.CONTROLLER)).isComplete()
                        ? controllerNodeIds()
                        : List.of();
        for (ShardMap.Node node : map.nodes()) {
            if (node.nodeId() != nodeId && !skipped.contains(node.nodeId())) {
                sender.send(node.nodeId(), new ControlMessage.ShardMapUpdate(map, desiredMembership));
            }
        }
    }

    private List<Integer> controllerNodeIds() {
        return map.group(ShardMap.CONTROLLER).nodeIds();
    }

    /** Responds to a peer's poll with the cached shard map if it is newer than the peer's. */
    public void handleMapRequest(int from, ControlMessage.ShardMapRequest request) {
        if (map.revision() > request.revision()) {
            sender.send(from, new ControlMessage.ShardMapUpdate(map, desiredMembership));
        }
    }

    /** Polls another node for a newer shard map if a poll is due. */
    public void pollIfDue(long nowMs) {
        if (nowMs < nextPollTimeMs()) {
            return;
        }
        nextPollMs = nowMs + (map.moves() > 0 ? MIGRATION_POLL_INTERVAL_MS : POLL_INTERVAL_MS);
        pollCount++;
        boolean isInMap = map.nodes().stream().anyMatch(node -> node.nodeId() == nodeId);
        boolean anyNode = isInMap && pollCount % ANY_NODE_POLL_PERIOD == 0;
        List<Integer> candidates = isInMap ? nodeIdsToPoll(anyNode) : otherNodeIdsInTopology();
        if (!candidates.isEmpty()) {
            int next = anyNode
                    ? pollCount / ANY_NODE_POLL_PERIOD
                    : pollCount - pollCount / ANY_NODE_POLL_PERIOD; // Poll the candidate nodes in round-robin order.
            sender.send(candidates.get(next % candidates.size()), new ControlMessage.ShardMapRequest(map.revision()));
        }
    }

    private List<Integer> nodeIdsToPoll(boolean anyNode) {
        List<Integer> all =
                anyNode ? map.nodes().stream().map(ShardMap.Node::nodeId).toList() : controllerNodeIds();
        return all.stream().filter(id -> id != nodeId).toList();
    }

    /**
     * Returns the nodes that an added node polls until it has a map that lists it. Its first map has only the initial
     * nodes, which may all have been removed.
     */
    private List<Integer> otherNodeIdsInTopology() {
        return topologyNodes.stream()
                .filter(node -> !node.removed() && node.id() != nodeId)
                .map(Topology.Node::id)
                .toList();
    }

    /** Returns the time at which {@link #pollIfDue} must be called next. */
    public long nextPollTimeMs() {
        boolean isOnlyNode = map.nodes().size() == 1 && map.nodes().get(0).nodeId() == nodeId;
        return isOnlyNode ? Long.MAX_VALUE : nextPollMs;
    }
}
