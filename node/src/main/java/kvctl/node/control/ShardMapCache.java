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
 * The newest shard map that this node knows, and the roster beside it; kept durably before anybody acts on them, so that a
 * node that was restarted never takes up again a group that it has retired. The nodes of the controller have them from
 * their own replica, the others are told when they change. All ask now and then, in case that was lost or their replica is
 * cut off from its leader. Where a node is says the topology, if it names that node. One thread uses it: the node's loop.
 */
public final class ShardMapCache {
    /** Between questions, in ms; while shards move, more often. */
    static final long POLL_MS = 2000;

    static final long POLL_MOVING_MS = 250;

    /** Name of what is kept. A node on which a replica has a number has it (HAZARDS M6). */
    public static final String FACT = "map";

    /** Every so many questions go to any node: all of the controller's may be gone that this one knows. */
    private static final int ANYBODY = 8;

    private final int nodeId;
    private final NodeMetadata facts;
    private final ControlSender notes;
    private final List<ShardMap.Node> nodes;
    private ShardMap map;
    private DesiredMembership roster;
    private long askAtMs;
    private int asked;

    /** @param first map of the topology, used as long as no newer one was kept */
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

    /** Nodes that the topology names are where it says. */
    private ShardMap placed(ShardMap news) {
        Map<Integer, ShardMap.Node> own = new HashMap<>();
        nodes.forEach(node -> own.put(node.nodeId(), node));
        return news.withNodes(news.nodes().stream()
                .map(node -> own.getOrDefault(node.nodeId(), node))
                .toList());
    }

    /** Without hints about leaders. */
    public ShardMap map() {
        return map;
    }

    /** Which replicas the groups of the map are to have. */
    public DesiredMembership roster() {
        return roster;
    }

    /** Takes over a newer map; durable on return. @return false if the known one is as new */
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

    /** Tells the other nodes; for the controller's leader, when its map has changed. */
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

    /** Answers who asks for the map, if this node's is newer. */
    public void answer(int from, ControlMessage.MapWanted wanted) {
        if (map.revision() > wanted.revision()) {
            notes.send(from, new ControlMessage.MapNews(map, roster));
        }
    }

    /** Asks for a newer map if it is time to. */
    public void tick(long nowMs) {
        if (nowMs < nextDeadlineMs()) {
            return;
        }
        askAtMs = nowMs + (map.moves() > 0 ? POLL_MOVING_MS : POLL_MS);
        asked++;
        boolean anybody = asked % ANYBODY == 0;
        List<Integer> others = others(anybody);
        if (!others.isEmpty()) {
            int next = anybody ? asked / ANYBODY : asked - asked / ANYBODY; // Each of them in turn.
            notes.send(others.get(next % others.size()), new ControlMessage.MapWanted(map.revision()));
        }
    }

    private List<Integer> others(boolean anybody) {
        List<Integer> all =
                anybody ? map.nodes().stream().map(ShardMap.Node::nodeId).toList() : controllerNodeIds();
        return all.stream().filter(id -> id != nodeId).toList();
    }

    /** When to call {@link #tick} next. */
    public long nextDeadlineMs() {
        return map.nodes().size() == 1 ? Long.MAX_VALUE : askAtMs;
    }
}
