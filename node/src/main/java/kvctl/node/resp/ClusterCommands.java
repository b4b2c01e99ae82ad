package kvctl.node.resp;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import kvctl.node.net.Gateway;
import kvctl.node.resp.command.RedisCommand;
import kvctl.node.resp.command.Reply;
import kvctl.node.resp.command.RespWriter;
import kvctl.node.topology.Topology;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;

/**
 * Implements the {@code CLUSTER} subcommands, which describe the kvctl cluster in Redis Cluster terms: slots, masters
 * and replicas.
 */
final class ClusterCommands {
    private final Gateway node;

    /**
     * The result of looking up the leaders of all groups that own shards.
     *
     * @param slotMap the slots and their leaders. A group without a known leader is represented by any reachable node,
     *     which forwards commands once there is a leader.
     * @param leaderless the ids of the groups without a known leader
     */
    private record Found(SlotMap view, Set<Integer> leaderless) {}

    ClusterCommands(Gateway node) {
        this.node = node;
    }

    CompletableFuture<Reply> run(RespSession caller, byte[][] words) {
        return switch (RedisCommand.upper(words[1]) + "/" + words.length) {
            case "KEYSLOT/3" -> CompletableFuture.completedFuture(Reply.number(Shards.hashSlot(words[2])));
            case "MYID/2" ->
                CompletableFuture.completedFuture(Reply.text(id(node.node().id())));
            case "SLOTS/2" -> view(caller, this::slots);
            case "SHARDS/2" -> view(caller, this::shards);
            case "NODES/2" -> view(caller, this::nodes);
            case "INFO/2" -> find().thenApply(this::info);
            default -> CompletableFuture.completedFuture(ConnectionCommands.unknownPart("cluster", words[1]));
        };
    }

    /** Formats a node id as a Redis Cluster node id, which has 40 hexadecimal digits. */
    private static String id(int nodeId) {
        return "%040x".formatted(nodeId);
    }

    /**
     * Returns true in proxy mode, in which every node serves all keys instead of redirecting clients with
     * {@code MOVED}.
     */
    static boolean isProxy(Gateway node) {
        return node.topology().service().redis() == Topology.RedisRoute.PROXY;
    }

    /** Returns true if this node leads the group, which may be null. */
    static boolean leads(Gateway node, ShardMap.Group group) {
        return group != null && group.leaderId() == node.node().id();
    }

    /**
     * Returns true if a leader or shard owner has changed since the client connected or last requested the slot map.
     */
    static boolean isBehind(Gateway node, RespSession caller) {
        return caller.knownChanges != node.changes();
    }

    /**
     * Returns the id of the master that this node is reported to replicate, based on its local shard map, or 0 if this
     * node is a master.
     */
    static int master(Gateway node) {
        ShardMap map = node.map();
        Map<Integer, Integer> leaders = new TreeMap<>();
        SlotMap.groups(map)
                .forEach(groupId -> leaders.put(groupId, map.group(groupId).leaderId()));
        return isProxy(node)
                ? 0
                : SlotMap.of(map, leaders, node::reaches).masterOf(node.node().id());
    }

    /**
     * Replies with the slot map that clients should use for routing, and records that this session has requested it.
     */
    private CompletableFuture<Reply> view(RespSession caller, Function<SlotMap, Reply> told) {
        caller.hasAsked = true;
        caller.knownChanges = node.changes();
        return find().thenApply(found -> {
            SlotMap view = found.view();
            return told.apply(isProxy(node) ? view.withOneMaster(reached()) : view);
        });
    }

    private CompletableFuture<Found> find() {
        ShardMap map = node.map();
        Map<Integer, CompletableFuture<Integer>> asked = new TreeMap<>();
        SlotMap.groups(map).forEach(groupId -> asked.put(groupId, node.leader(groupId)));
        return CompletableFuture.allOf(asked.values().toArray(new CompletableFuture<?>[0]))
                .thenApply(done -> {
                    Map<Integer, Integer> leaders = new TreeMap<>();
                    Set<Integer> leaderless = new TreeSet<>();
                    asked.forEach((groupId, leader) -> {
                        boolean none = leader.join() == 0;
                        leaders.put(groupId, none ? any(map, groupId) : leader.join());
                        if (none) {
                            leaderless.add(groupId);
                        }
                    });
                    return new Found(SlotMap.of(map, leaders, node::reaches), leaderless);
                });
    }

    private int any(ShardMap map, int groupId) {
        return map.group(groupId).nodeIds().stream()
                .filter(node::reaches)
                .findFirst()
                .orElse(node.node().id());
    }

    /**
     * Returns the ids of the reachable nodes. Unreachable nodes are omitted so that clients reroute the commands queued
     * for them instead of waiting.
     */
    private List<Integer> reached() {
        return node.map().nodes().stream()
                .map(ShardMap.Node::nodeId)
                .filter(node::reaches)
                .toList();
    }

    private Reply slots(SlotMap view) {
        return out -> {
            out.array(view.ranges().size());
            for (SlotMap.Range range : view.ranges()) {
                List<Integer> replicas = view.replicasOf(range.leader());
                out.array(3 + replicas.size());
                out.number(range.first());
                out.number(range.last());
                ofSlots(out, range.leader());
                replicas.forEach(each -> ofSlots(out, each));
            }
        };
    }

    private void ofSlots(RespWriter out, int nodeId) {
        Topology.Node each = node.node(nodeId);
        out.array(4);
        out.text(each.host());
        out.number(each.port());
        out.text(id(nodeId));
        out.array(0);
    }

    /**
     * Builds the {@code CLUSTER SHARDS} reply. It has one entry per master, because some clients keep only one entry
     * for each.
     */
    private Reply shards(SlotMap view) {
        return out -> {
            out.array(view.leaders().size());
            for (int master : view.leaders()) {
                List<SlotMap.Range> led = view.ledBy(master);
                out.map(2);
                out.text("slots");
                out.array(2 * led.size());
                for (SlotMap.Range range : led) {
                    out.number(range.first());
                    out.number(range.last());
                }
                out.text("nodes");
                List<Integer> replicas = view.replicasOf(master);
                out.array(1 + replicas.size());
                ofShard(out, master, "master");
                replicas.forEach(each -> ofShard(out, each, "replica"));
            }
        };
    }

    private void ofShard(RespWriter out, int nodeId, String role) {
        Topology.Node each = node.node(nodeId);
        Map<String, String> texts = new LinkedHashMap<>();
        texts.put("id", id(nodeId));
        texts.put("ip", each.host());
        texts.put("endpoint", each.host());
        texts.put("role", role);
        texts.put("health", "online");
        out.map(texts.size() + 2);
        texts.forEach((name, value) -> {
            out.text(name);
            out.text(value);
        });
        out.text("port");
        out.number(each.port());
        out.text("replication-offset");
        out.number(0);
    }

    /**
     * Builds the {@code CLUSTER NODES} reply, with one line per node: id, address, flags, master, ping times, epoch,
     * link state and slots.
     */
    private Reply nodes(SlotMap view) {
        StringBuilder text = new StringBuilder();
        for (int nodeId : reached()) {
            Topology.Node each = node.node(nodeId);
            int master = view.masterOf(nodeId);
            text.append(id(nodeId))
                    .append(' ')
                    .append(each.host())
                    .append(':')
                    .append(each.port())
                    .append('@')
                    .append(each.port())
                    .append(nodeId == node.node().id() ? " myself," : " ")
                    .append(master == 0 ? "master" : "slave")
                    .append(' ')
                    .append(master == 0 ? "-" : id(master))
                    .append(" 0 0 ")
                    .append(node.map().revision() + 1)
                    .append(" connected");
            view.ledBy(nodeId).forEach(range -> text.append(' ').append(range.text()));
            text.append('\n');
        }
        return Reply.text(text.toString());
    }

    private Reply info(Found found) {
        List<SlotMap.Range> ranges = found.view().ranges();
        int slots = SlotMap.size(ranges);
        int served = SlotMap.size(ranges.stream()
                .filter(range -> !found.leaderless().contains(range.groupId()))
                .toList());
        long epoch = node.map().revision() + 1;
        return Reply.text("""
                cluster_state:%s\r
                cluster_slots_assigned:%d\r
                cluster_slots_ok:%d\r
                cluster_slots_pfail:0\r
                cluster_slots_fail:%d\r
                cluster_known_nodes:%d\r
                cluster_size:%d\r
                cluster_current_epoch:%d\r
                cluster_my_epoch:%d\r
                """.formatted(
                        served == Shards.SLOT_COUNT ? "ok" : "fail",
                        slots,
                        served,
                        slots - served,
                        reached().size(),
                        isProxy(node) ? 1 : found.view().leaders().size(),
                        epoch,
                        epoch));
    }
}
