package kvctl.cluster.view;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntFunction;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.QuorumHealth;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Voice;

/**
 * The cluster as its nodes describe it, all asked at the same time.
 *
 * @param nodes in the order of the map
 * @param inForce what the {@link #faults} do
 */
public record ClusterView(ShardMap map, List<Node> nodes, List<FaultStatus> inForce) {
    /** Most time that one node is given: a look at all of them should not wait long for a silent one. */
    public static final long NODE_MS = 1_000;

    /** On a busy machine it takes a while until the next leader is followed, and so does the answer of a node. */
    public static final long ELECTION_MS = 10_000;

    public ClusterView(ShardMap map, List<Node> nodes) {
        this(map, nodes, List.of());
    }

    /**
     * One node.
     *
     * @param status null if it did not answer
     * @param problem why not; null if it did
     */
    public record Node(ShardMap.Node place, NodeStatus status, KvException problem) {
        public boolean isUp() {
            return status != null;
        }

        /**
         * Of a replica that answers and does not follow its group's leader, its role and term; null if it is with it.
         */
        public String apart(int groupId, int leaderId) {
            NodeStatus.Replica replica = replica(groupId);
            return replica == null ? null : Survey.apart(replica, leaderId);
        }

        public NodeStatus.Replica replica(int groupId) {
            if (status != null) {
                for (NodeStatus.Replica replica : status.replicas()) {
                    if (replica.groupId() == groupId) {
                        return replica;
                    }
                }
            }
            return null;
        }
    }

    /** Asks every node of the map. Completes with a {@link KvException} only if not even the map is known. */
    public static CompletableFuture<ClusterView> ask(KvClient client, ShardMap known) {
        return ask(client, known, NODE_MS);
    }

    /** As above. @param nodeMs most time that one node is given */
    public static CompletableFuture<ClusterView> ask(KvClient client, ShardMap known, long nodeMs) {
        return client.mapAsync()
                .exceptionally(error -> {
                    if (known == null) {
                        throw KvClient.failure(error);
                    }
                    return known;
                })
                .thenCompose(map -> askNodes(client, map, nodeMs));
    }

    private static CompletableFuture<ClusterView> askNodes(KvClient client, ShardMap map, long nodeMs) {
        List<CompletableFuture<Node>> asked = new ArrayList<>();
        for (ShardMap.Node place : map.nodes()) {
            asked.add(client.statusAsync(place.nodeId(), nodeMs)
                    .handle((status, error) ->
                            new Node(place, status, error == null ? null : KvClient.failure(error))));
        }
        return CompletableFuture.allOf(asked.toArray(CompletableFuture<?>[]::new))
                .thenApply(done -> new ClusterView(
                        map, asked.stream().map(CompletableFuture::join).toList()))
                .thenCompose(view -> {
                    List<Integer> faulty = view.nodes().stream()
                            .filter(node ->
                                    node.isUp() && !node.status().faults().isEmpty())
                            .map(node -> node.place().nodeId())
                            .toList();
                    return Partitions.ask(client, faulty, nodeMs)
                            .thenApply(made -> new ClusterView(map, view.nodes, made));
                });
    }

    /**
     * Asks all nodes that are up at the same time.
     *
     * @param question gets the id of a node
     * @return the answers by node id, in the order of the map; a node that gives none, or null, is missing
     */
    public <T> CompletableFuture<Map<Integer, T>> askEach(IntFunction<CompletableFuture<T>> question) {
        Map<Integer, CompletableFuture<T>> asked = new LinkedHashMap<>();
        nodes.stream()
                .filter(Node::isUp)
                .map(node -> node.place().nodeId())
                .forEach(id -> asked.put(id, question.apply(id).exceptionally(untold -> null)));
        return CompletableFuture.allOf(asked.values().toArray(CompletableFuture<?>[]::new))
                .thenApply(done -> {
                    Map<Integer, T> answers = new LinkedHashMap<>();
                    asked.forEach((id, answer) -> answers.computeIfAbsent(id, none -> answer.join()));
                    return answers;
                });
    }

    /** The same by the names of the nodes. */
    public <T> Map<String, T> byName(Map<Integer, T> byId) {
        Map<String, T> named = new LinkedHashMap<>();
        byId.forEach((id, each) -> named.put(node(id).place().name(), each));
        return named;
    }

    /** The releases that the nodes run, by node id. Those are missing that do not answer or are too old to tell. */
    public CompletableFuture<Map<Integer, String>> versions(KvClient client, long nodeMs) {
        return askEach(id -> client.versionAsync(id, nodeMs));
    }

    /** The node that leads the group by its own word, of two the one with the higher term; null if none does. */
    public Node leader(int groupId) {
        Integer leaderId = Voice.leader(replicas(groupId));
        return leaderId == null ? null : node(leaderId);
    }

    /** The group's replicas whose nodes answer, by node id. */
    private Map<Integer, NodeStatus.Replica> replicas(int groupId) {
        Map<Integer, NodeStatus.Replica> replicas = new LinkedHashMap<>();
        for (Node node : nodes) {
            NodeStatus.Replica replica = node.replica(groupId);
            if (replica != null) {
                replicas.put(node.place().nodeId(), replica);
            }
        }
        return replicas;
    }

    /** What the group can still decide. */
    public QuorumHealth quorum(ShardMap.Group group) {
        return QuorumHealth.of(group, replicas(group.groupId()), Partitions.rules(inForce, false));
    }

    /** The leader's id, 0 if there is none. */
    public int leaderId(int groupId) {
        Node leader = leader(groupId);
        return leader == null ? 0 : leader.place().nodeId();
    }

    public Node node(int nodeId) {
        for (Node node : nodes) {
            if (node.place().nodeId() == nodeId) {
                return node;
            }
        }
        return null;
    }

    /** Ids of the faults that are in force on any node. */
    public List<String> faults() {
        return nodes.stream()
                .filter(Node::isUp)
                .flatMap(node -> node.status().faults().stream())
                .distinct()
                .toList();
    }

    /**
     * The faults that keep a majority of the group from each other, though enough of its nodes answer; empty if none do.
     *
     * @param isLate those that only slow things down count, too
     */
    public List<FaultStatus> walls(ShardMap.Group group, boolean isLate) {
        List<Integer> able = group.nodeIds().stream()
                .filter(id -> node(id) != null && node(id).isUp())
                .toList();
        return able.size() >= group.majority()
                        && QuorumHealth.mostTogether(Partitions.rules(inForce, isLate), able) < group.majority()
                ? Partitions.between(inForce, isLate, able)
                : List.of();
    }

    public int up() {
        return (int) nodes.stream().filter(Node::isUp).count();
    }

    /** Shards whose group has a leader. */
    public int servedShards() {
        if (map.isOfPrograms() && quorum(map.groups().get(0)).isUntold()) {
            return 1; // Nobody knows better.
        }
        int served = 0;
        for (int groupId : map.shardGroups()) {
            served += groupId != ShardMap.NO_GROUP && leader(groupId) != null ? 1 : 0;
        }
        return served;
    }

    /** The controller first, then the others in the order of their ids. */
    public List<ShardMap.Group> groups() {
        return map.groups().stream()
                .sorted(Comparator.comparingInt(ShardMap.Group::groupId))
                .toList();
    }

    /** Groups most of whose disks are lost. */
    public LostQuorums lost() {
        return LostQuorums.of(this);
    }

    /** Every node answers, every group (the controller too) has a leader, and all its replicas follow it closely. */
    public boolean isHealthy() {
        return unhealthy() == null;
    }

    /** What a node lacks to be of full use, by its own word; null if nothing. */
    public static String unready(NodeStatus status) {
        for (NodeStatus.Replica replica : status.replicas()) {
            if (replica.lacksLeader()) {
                return status.name() + " knows no leader of " + replica.group();
            }
            if (replica.is(Role.FORGETFUL)) {
                return status.name() + " is still copying " + replica.group() + " from the others";
            }
        }
        return null;
    }

    /** What is missing; null if nothing is. */
    public String unhealthy() {
        for (Node node : nodes) {
            if (!node.isUp()) {
                return node.place().name() + " does not respond";
            }
        }
        for (ShardMap.Group group : groups()) {
            Node leader = leader(group.groupId());
            if (quorum(group).isUntold()) {
                continue;
            } else if (leader == null) {
                return group.name() + " has no leader";
            }
            for (int nodeId : group.nodeIds()) {
                Node node = node(nodeId);
                NodeStatus.Replica replica = node == null ? null : node.replica(group.groupId());
                int leaderId = leader.place().nodeId();
                if (replica == null
                        || replica.leaderId() != leaderId
                        || Partitions.silence(
                                Partitions.rules(inForce, false), leaderId, nodeId)) { // It will notice that soon.
                    return (node == null ? "node " + nodeId : node.place().name()) + " does not follow "
                            + leader.place().name() + " in " + group.name();
                }
                if (replica.is(Role.FORGETFUL)
                        || leader.replica(group.groupId()).owesSnapshot(nodeId)) {
                    return node.place().name() + " is still copying " + group.name() + " from the others";
                }
            }
        }
        return null;
    }
}
