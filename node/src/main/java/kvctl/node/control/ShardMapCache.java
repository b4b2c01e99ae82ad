package kvctl.node.control;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import kvctl.node.controller.DesiredMembership;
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
     * The interval between polls for a newer shard map. The shorter interval below applies while shards are migrating.
     */
    static final long POLL_MS = 2000;

    static final long POLL_MOVING_MS = 250;

    /**
     * The node metadata key of the stored shard map. Every node that has a replica with a nonzero replica id has stored
     * a map (HAZARDS M6).
     */
    public static final String FACT = "map";

    /**
     * One in this many polls goes to an arbitrary node, because all controller nodes that this node knows may have been
     * removed.
     */
    private static final int ANYBODY = 8;

    private final int nodeId;
    private final NodeMetadata facts;
    private final ControlSender notes;
    private final List<ShardMap.Node> nodes;
    private ShardMap map;
    private DesiredMembership roster;
    private long askAtMs;
    private int asked;

    /**
     * Creates the cache and loads the stored shard map, if there is one.
     *
     * @param initialMap the topology's shard map, which is used until a newer one has been stored
     */
    public ShardMapCache(int nodeId, ShardMap first, NodeMetadata facts, ControlSender notes, long nowMs) {
        this.nodeId = nodeId;
        this.facts = facts;
        this.notes = notes;
        this.nodes = first.nodes();
        this.askAtMs = nowMs;
        this.asked = nodeId;
        byte[] kept = facts.get(FACT);
        if (kept == null) {
            map = first;
            roster = DesiredMembership.FIRST;
        } else {
            read(kept);
        }
    }

    private void read(byte[] kept) {
        try {
            BytesReader in = new BytesReader(kept);
            map = placed(ShardMapCodec.read(in));
            roster = DesiredMembership.read(in);
        } catch (ProtocolException e) {
            throw new IllegalStateException("the kept shard map has another form: " + e.getMessage(), e);
        }
    }

    /** Returns the map with the topology's address for each node that the topology lists. */
    private ShardMap placed(ShardMap news) {
        Map<Integer, ShardMap.Node> own = new HashMap<>();
        nodes.forEach(node -> own.put(node.nodeId(), node));
        return news.withNodes(news.nodes().stream()
                .map(node -> own.getOrDefault(node.nodeId(), node))
                .toList());
    }

    /** Returns the latest shard map, without leader hints. */
    public ShardMap map() {
        return map;
    }

    /** Returns the desired membership of the map's groups. */
    public DesiredMembership roster() {
        return roster;
    }

    /**
     * Adopts a newer shard map and its desired membership. Both are durable when this method returns.
     *
     * @return false if the cached map is already at least as new
     */
    public boolean learn(ShardMap news, DesiredMembership newRoster) {
        if (news.revision() <= map.revision()) {
            return false;
        }
        BytesWriter out = new BytesWriter();
        ShardMapCodec.write(out, news);
        newRoster.write(out);
        facts.put(FACT, out.toBytes());
        map = placed(news);
        roster = newRoster;
        return true;
    }

    /**
     * Sends the shard map to the other nodes, except those that get it from their own controller replica. The
     * controller's leader calls this when the map has changed.
     */
    public void tell() {
        List<Integer> informed = roster.of(map.group(ShardMap.CONTROLLER)).isDone() ? controllerNodeIds() : List.of();
        for (ShardMap.Node node : map.nodes()) {
            if (node.nodeId() != nodeId && !informed.contains(node.nodeId())) {
                notes.send(node.nodeId(), new ControlMessage.MapNews(map, roster));
            }
        }
    }

    private List<Integer> controllerNodeIds() {
        return map.group(ShardMap.CONTROLLER).nodeIds();
    }

    /** Responds to a peer's poll with the cached shard map if it is newer than the peer's. */
    public void answer(int from, ControlMessage.MapWanted wanted) {
        if (map.revision() > wanted.revision()) {
            notes.send(from, new ControlMessage.MapNews(map, roster));
        }
    }

    /** Polls another node for a newer shard map if a poll is due. */
    public void tick(long nowMs) {
        if (nowMs < nextDeadlineMs()) {
            return;
        }
        askAtMs = nowMs + (map.moves() > 0 ? POLL_MOVING_MS : POLL_MS);
        asked++;
        boolean anybody = asked % ANYBODY == 0;
        List<Integer> others = others(anybody);
        if (!others.isEmpty()) {
            int next = anybody ? asked / ANYBODY : asked - asked / ANYBODY; // Round-robin over the candidates.
            notes.send(others.get(next % others.size()), new ControlMessage.MapWanted(map.revision()));
        }
    }

    private List<Integer> others(boolean anybody) {
        List<Integer> all =
                anybody ? map.nodes().stream().map(ShardMap.Node::nodeId).toList() : controllerNodeIds();
        return all.stream().filter(id -> id != nodeId).toList();
    }

    /** Returns the time at which {@link #tick} must be called next. */
    public long nextDeadlineMs() {
        return map.nodes().size() == 1 ? Long.MAX_VALUE : askAtMs;
    }
}
