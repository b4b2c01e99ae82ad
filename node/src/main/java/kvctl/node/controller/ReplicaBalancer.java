package kvctl.node.controller;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import kvctl.node.topology.FailureDomains;

/**
 * Balances replicas across nodes. It first spreads each group as evenly as possible over the failure domains, and then
 * evens out the nodes as far as that spread allows. A replica moves only if that improves one of the two. The result
 * depends only on the arguments. For nodes that share no domain, it must be the same in all releases, because the
 * controller's state machine computes it.
 *
 * <p>A group keeps its size, with two exceptions. It cannot have more replicas than there are nodes, and a group with
 * fewer than three replicas grows to three where possible, because it would not survive the loss of a node.
 */
final class ReplicaBalancer {
    private static final int MIN_REPLICAS = 3;

    private final SortedMap<Integer, List<Integer>> groups = new TreeMap<>();
    private final SortedMap<Integer, Integer> load = new TreeMap<>();

    private final FailureDomains domains;

    private ReplicaBalancer(SortedMap<Integer, List<Integer>> current, List<Integer> nodeIds, FailureDomains domains) {
        this.domains = domains;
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
    static SortedMap<Integer, List<Integer>> balance(
            SortedMap<Integer, List<Integer>> current, List<Integer> nodeIds, FailureDomains domains) {
        ReplicaBalancer balancer = new ReplicaBalancer(current, nodeIds, domains);
        current.forEach((groupId, hosts) -> balancer.addReplicasUpTo(
                balancer.groups.get(groupId), Math.min(nodeIds.size(), Math.max(MIN_REPLICAS, hosts.size()))));
        // The moves of one pass may have made others possible.
        do {
            balancer.groups.values().forEach(hosts -> domains.spread(hosts, balancer.load));
        } while (balancer.evenOutNodes());
        balancer.groups.values().forEach(Collections::sort);
        return balancer.groups;
    }

    private void addReplicasUpTo(List<Integer> hosts, int size) {
        while (hosts.size() < size) {
            int next = domains.chooseNode(hosts, load);
            hosts.add(next);
            load.merge(next, 1, Integer::sum);
        }
    }

    /**
     * Moves replicas one by one to the least loaded node that can take one, and returns whether any has moved. A node
     * that can take none is skipped for the rest of the pass, because the search would take seconds in a large cluster.
     */
    private boolean evenOutNodes() {
        Set<Integer> takers = new HashSet<>(load.keySet());
        boolean hasMoved = false;
        while (!takers.isEmpty()) {
            List<Integer> byLoad = new ArrayList<>(load.keySet());
            byLoad.sort(Comparator.comparing(load::get));
            int to = byLoad.stream().filter(takers::contains).findFirst().orElseThrow();
            if (tryMoveFromBusierNode(byLoad, to)) {
                hasMoved = true;
            } else {
                takers.remove(to);
            }
        }
        return hasMoved;
    }

    /** Moves a replica from the busiest possible node that has at least two more than the target. */
    private boolean tryMoveFromBusierNode(List<Integer> byLoad, int to) {
        for (int i = byLoad.size() - 1; load.get(byLoad.get(i)) - load.get(to) > 1; i--) {
            if (tryMoveReplica(byLoad.get(i), to)) {
                return true;
            }
        }
        return false;
    }

    private boolean tryMoveReplica(int from, int to) {
        for (List<Integer> hosts : groups.values()) {
            if (hosts.contains(from) && !hosts.contains(to) && domains.keepsSpread(hosts, from, to)) {
                moveReplica(hosts, from, to);
                return true;
            }
        }
        return false;
    }

    private void moveReplica(List<Integer> hosts, int from, int to) {
        hosts.set(hosts.indexOf(from), to);
        load.merge(from, -1, Integer::sum);
        load.merge(to, 1, Integer::sum);
    }
}
