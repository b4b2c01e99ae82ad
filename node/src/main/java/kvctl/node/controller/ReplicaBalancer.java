package kvctl.node.controller;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Balances replicas across nodes so that the replica counts of any two nodes differ by at most one, while moving as few
 * replicas as possible. The result depends only on the arguments.
 *
 * <p>A group keeps its size, with two exceptions. It cannot have more replicas than there are nodes, and a group with
 * fewer than three replicas grows to three where possible, because it would not survive the loss of a node.
 */
final class ReplicaBalancer {
    private static final int MIN_REPLICAS = 3;

    private final SortedMap<Integer, List<Integer>> groups = new TreeMap<>();
    private final SortedMap<Integer, Integer> load = new TreeMap<>();

    private ReplicaBalancer(SortedMap<Integer, List<Integer>> current, List<Integer> nodeIds) {
        nodeIds.forEach(nodeId -> load.put(nodeId, 0));
        current.forEach((groupId, hosts) -> {
            List<Integer> staying = new ArrayList<>(hosts);
            staying.retainAll(load.keySet());
            staying.forEach(nodeId -> load.merge(nodeId, 1, Integer::sum));
            groups.put(groupId, staying);
        });
    }

    /**
     * Computes a balanced placement of replicas.
     *
     * @param current the node ids of each group, by group id
     * @param nodeIds the nodes that may host replicas; must not be empty
     * @return the sorted node ids of each group, by group id
     */
    static SortedMap<Integer, List<Integer>> balance(SortedMap<Integer, List<Integer>> current, List<Integer> nodeIds) {
        ReplicaBalancer balancer = new ReplicaBalancer(current, nodeIds);
        current.forEach((groupId, hosts) -> balancer.addReplicasUpTo(
                balancer.groups.get(groupId), Math.min(nodeIds.size(), Math.max(MIN_REPLICAS, hosts.size()))));
        while (balancer.rebalanceOneReplica()) {
            // Each iteration moves one replica to a less loaded node.
        }
        balancer.groups.values().forEach(Collections::sort);
        return balancer.groups;
    }

    private void addReplicasUpTo(List<Integer> hosts, int size) {
        while (hosts.size() < size) {
            int next = load.keySet().stream()
                    .filter(nodeId -> !hosts.contains(nodeId))
                    .min(Comparator.comparing(load::get))
                    .orElseThrow();
            hosts.add(next);
            load.merge(next, 1, Integer::sum);
        }
    }

    /**
     * Moves one replica to a node that has at least two replicas fewer than the source node. Returns false if no such
     * move is possible.
     */
    private boolean rebalanceOneReplica() {
        List<Integer> byLoad = new ArrayList<>(load.keySet());
        byLoad.sort(Comparator.comparing(load::get));
        for (int to : byLoad) {
            for (int i = byLoad.size() - 1; load.get(byLoad.get(i)) - load.get(to) > 1; i--) {
                if (tryMoveReplica(byLoad.get(i), to)) {
                    return true;
                }
            }
        }
        return false;
    }

    private boolean tryMoveReplica(int from, int to) {
        for (List<Integer> hosts : groups.values()) {
            if (hosts.contains(from) && !hosts.contains(to)) {
                hosts.set(hosts.indexOf(from), to);
                load.merge(from, -1, Integer::sum);
                load.merge(to, 1, Integer::sum);
                return true;
            }
        }
        return false;
    }
}
