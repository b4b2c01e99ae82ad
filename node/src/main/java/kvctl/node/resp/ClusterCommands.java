package kvctl.node.resp;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import kvctl.node.gateway.ClusterView;
import kvctl.node.gateway.LeaderLocator;
import kvctl.node.resp.command.RedisCommand;
import kvctl.node.resp.command.Reply;
import kvctl.node.resp.command.RespWriter;
import kvctl.node.topology.Topology;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;
import org.jspecify.annotations.Nullable;

/**
 * Implements the {@code CLUSTER} subcommands, which describe the kvctl cluster in Redis Cluster terms: slots, masters
 * and replicas.
 */
final class ClusterCommands {
    private final ClusterView cluster;
    private final LeaderLocator leaderLocator;

    /**
     * The result of looking up the leaders of all groups that own shards.
     *
     * @param slotMap the slots and their leaders. A group without a known leader is represented by any reachable node,
     *     which forwards commands once there is a leader.
     * @param leaderless the ids of the groups without a known leader
     */
    private record LeaderLookupResult(SlotMap slotMap, Set<Integer> leaderless) {}

    ClusterCommands(ClusterView cluster, LeaderLocator leaderLocator) {
        this.cluster = cluster;
        this.leaderLocator = leaderLocator;
    }

    CompletableFuture<Reply> run(RespSession session, byte[][] args) {
        return switch (RedisCommand.toUpperCase(args[1]) + "/" + args.length) {
            case "KEYSLOT/3" -> CompletableFuture.completedFuture(Reply.ofInteger(Shards.hashSlot(args[2])));
            case "MYID/2" ->
                CompletableFuture.completedFuture(
                        Reply.ofUtf8BulkString(formatNodeId(cluster.localNode().id())));
            case "SLOTS/2" -> replyWithSlotMap(session, this::slotsReply);
            case "SHARDS/2" -> replyWithSlotMap(session, this::shardsReply);
            case "NODES/2" -> replyWithSlotMap(session, this::nodesReply);
            case "INFO/2" -> lookUpLeaders().thenApply(this::infoReply);
            default -> CompletableFuture.completedFuture(ConnectionCommands.unknownSubcommandError("cluster", args[1]));
        };
    }

    /** Formats a node id as a Redis Cluster node id, which has 40 hexadecimal digits. */
    private static String formatNodeId(int nodeId) {
        return "%040x".formatted(nodeId);
    }

    /**
     * Returns true in proxy mode, in which every node serves all keys instead of redirecting clients with
     * {@code MOVED}.
     */
    static boolean isProxyMode(ClusterView cluster) {
        return cluster.topology().service().redis() == Topology.RedisRoute.PROXY;
    }

    /** Returns true if this node leads the group, which may be null. */
    static boolean isLeaderOf(ClusterView cluster, ShardMap.@Nullable Group group) {
        return group != null && group.leaderId() == cluster.localNode().id();
    }

    /**
     * Returns true if a leader or shard owner has changed since the client connected or last requested the Redis
     * Cluster slot map.
     */
    static boolean hasStaleSlotMap(ClusterView cluster, RespSession session) {
        return session.knownChangeCount != cluster.routingChangeCount();
    }

    /**
     * Returns the id of the master that this node is reported to replicate, based on its local shard map, or 0 if this
     * node is a master.
     */
    static int masterIdOfThisNode(ClusterView cluster) {
        ShardMap map = cluster.shardMap();
        Map<Integer, Integer> leaders = new TreeMap<>();
        SlotMap.groupsWithShards(map)
                .forEach(groupId -> leaders.put(groupId, map.group(groupId).leaderId()));
        return isProxyMode(cluster)
                ? 0
                : SlotMap.of(map, leaders, cluster::isReachable)
                        .masterOf(cluster.localNode().id());
    }

    /**
     * Replies with the slot map that clients should use for routing, and records that this session has requested it.
     */
    private CompletableFuture<Reply> replyWithSlotMap(RespSession session, Function<SlotMap, Reply> formatter) {
        session.hasRequestedSlotMap = true;
        session.listedShards.clear();
        session.knownChangeCount = cluster.routingChangeCount();
        return lookUpLeaders().thenApply(lookup -> {
            SlotMap slotMap = lookup.slotMap();
            return formatter.apply(isProxyMode(cluster) ? slotMap.withSingleMaster(reachableNodeIds()) : slotMap);
        });
    }

    private CompletableFuture<LeaderLookupResult> lookUpLeaders() {
        ShardMap map = cluster.shardMap();
        Map<Integer, CompletableFuture<Integer>> lookups = new TreeMap<>();
        SlotMap.groupsWithShards(map).forEach(groupId -> lookups.put(groupId, leaderLocator.findLeader(groupId)));
        return CompletableFuture.allOf(lookups.values().toArray(new CompletableFuture<?>[0]))
                .thenApply(done -> {
                    Map<Integer, Integer> leaders = new TreeMap<>();
                    Set<Integer> leaderless = new TreeSet<>();
                    lookups.forEach((groupId, leader) -> {
                        boolean isLeaderless = leader.join() == 0;
                        leaders.put(groupId, isLeaderless ? anyReachableMember(map, groupId) : leader.join());
                        if (isLeaderless) {
                            leaderless.add(groupId);
                        }
                    });
                    return new LeaderLookupResult(SlotMap.of(map, leaders, cluster::isReachable), leaderless);
                });
    }

    private int anyReachableMember(ShardMap map, int groupId) {
        return map.group(groupId).nodeIds().stream()
                .filter(cluster::isReachable)
                .findFirst()
                .orElse(cluster.localNode().id());
    }

    /**
     * Returns the ids of the reachable nodes. Unreachable nodes are omitted so that clients reroute the commands queued
     * for them instead of waiting.
     */
    private List<Integer> reachableNodeIds() {
        return cluster.shardMap().nodes().stream()
                .map(ShardMap.Node::nodeId)
                .filter(cluster::isReachable)
                .toList();
    }

    private Reply slotsReply(SlotMap slotMap) {
        return out -> {
            out.writeArrayHeader(slotMap.ranges().size());
            for (SlotMap.Range range : slotMap.ranges()) {
                List<Integer> replicas = slotMap.replicasOf(range.leader());
                out.writeArrayHeader(3 + replicas.size());
                out.writeInteger(range.first());
                out.writeInteger(range.last());
                writeNodeForSlotsReply(out, range.leader());
                replicas.forEach(each -> writeNodeForSlotsReply(out, each));
            }
        };
    }

    private void writeNodeForSlotsReply(RespWriter out, int nodeId) {
        Topology.Node each = cluster.nodeById(nodeId);
        out.writeArrayHeader(4);
        out.writeUtf8BulkString(each.host());
        out.writeInteger(each.port());
        out.writeUtf8BulkString(formatNodeId(nodeId));
        out.writeArrayHeader(0);
    }

    /**
     * Builds the {@code CLUSTER SHARDS} reply. It has one entry per master, because some clients keep only one entry
     * for each.
     */
    private Reply shardsReply(SlotMap slotMap) {
        return out -> {
            out.writeArrayHeader(slotMap.leaders().size());
            for (int master : slotMap.leaders()) {
                List<SlotMap.Range> led = slotMap.rangesLedBy(master);
                out.writeMapHeader(2);
                out.writeUtf8BulkString("slots");
                out.writeArrayHeader(2 * led.size());
                for (SlotMap.Range range : led) {
                    out.writeInteger(range.first());
                    out.writeInteger(range.last());
                }
                out.writeUtf8BulkString("nodes");
                List<Integer> replicas = slotMap.replicasOf(master);
                out.writeArrayHeader(1 + replicas.size());
                writeNodeForShardsReply(out, master, "master");
                replicas.forEach(each -> writeNodeForShardsReply(out, each, "replica"));
            }
        };
    }

    private void writeNodeForShardsReply(RespWriter out, int nodeId, String role) {
        Topology.Node each = cluster.nodeById(nodeId);
        Map<String, String> fields = new LinkedHashMap<>();
        fields.put("id", formatNodeId(nodeId));
        fields.put("ip", each.host());
        fields.put("endpoint", each.host());
        fields.put("role", role);
        fields.put("health", "online");
        out.writeMapHeader(fields.size() + 2);
        fields.forEach((name, value) -> {
            out.writeUtf8BulkString(name);
            out.writeUtf8BulkString(value);
        });
        out.writeUtf8BulkString("port");
        out.writeInteger(each.port());
        out.writeUtf8BulkString("replication-offset");
        out.writeInteger(0);
    }

    /**
     * Builds the {@code CLUSTER NODES} reply, with one line per node: id, address, flags, master, ping times, epoch,
     * link state and slots.
     */
    private Reply nodesReply(SlotMap slotMap) {
        StringBuilder text = new StringBuilder();
        for (int nodeId : reachableNodeIds()) {
            Topology.Node each = cluster.nodeById(nodeId);
            int master = slotMap.masterOf(nodeId);
            text.append(formatNodeId(nodeId))
                    .append(' ')
                    .append(each.host())
                    .append(':')
                    .append(each.port())
                    .append('@')
                    .append(each.port())
                    .append(nodeId == cluster.localNode().id() ? " myself," : " ")
                    .append(master == 0 ? "master" : "slave")
                    .append(' ')
                    .append(master == 0 ? "-" : formatNodeId(master))
                    .append(" 0 0 ")
                    .append(cluster.shardMap().revision() + 1)
                    .append(" connected");
            slotMap.rangesLedBy(nodeId).forEach(range -> text.append(' ').append(range.format()));
            text.append('\n');
        }
        return Reply.ofUtf8BulkString(text.toString());
    }

    private Reply infoReply(LeaderLookupResult lookup) {
        List<SlotMap.Range> ranges = lookup.slotMap().ranges();
        int slots = SlotMap.countSlots(ranges);
        int served = SlotMap.countSlots(ranges.stream()
                .filter(range -> !lookup.leaderless().contains(range.groupId()))
                .toList());
        long epoch = cluster.shardMap().revision() + 1;
        return Reply.ofUtf8BulkString("""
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
                        reachableNodeIds().size(),
                        isProxyMode(cluster) ? 1 : lookup.slotMap().leaders().size(),
                        epoch,
                        epoch));
    }
}
