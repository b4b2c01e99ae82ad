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
    private static final int ENOUGH = 3;

    private final SortedMap<Integer, List<Integer>> groups = new TreeMap<>();
    private final SortedMap<Integer, Integer> load = new TreeMap<>();

    private ReplicaBalancer(SortedMap<Integer, List<Integer>> now, List<Integer> nodeIds) {
        nodeIds.forEach(nodeId -> load.put(nodeId, 0));
        now.forEach((groupId, at) -> {
            List<Integer> staying = new ArrayList<>(at);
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
    static SortedMap<Integer, List<Integer>> over(SortedMap<Integer, List<Integer>> now, List<Integer> nodeIds) {
        ReplicaBalancer spread = new ReplicaBalancer(now, nodeIds);
        now.forEach((groupId, at) ->
                spread.fill(spread.groups.get(groupId), Math.min(nodeIds.size(), Math.max(ENOUGH, at.size()))));
        while (spread.level()) {
            // Each iteration moves one replica to a less loaded node.
        }
        spread.groups.values().forEach(Collections::sort);
        return spread.groups;
    }

    private void fill(List<Integer> at, int size) {
        while (at.size() < size) {
            int next = load.keySet().stream()
                    .filter(nodeId -> !at.contains(nodeId))
                    .min(Comparator.comparing(load::get))
                    .orElseThrow();
            at.add(next);
            load.merge(next, 1, Integer::sum);
        }
    }

    /**
     * Moves one replica to a node that has at least two replicas fewer than the source node. Returns false if no such
     * move is possible.
     */
    private boolean level() {
        List<Integer> byLoad = new ArrayList<>(load.keySet());
        byLoad.sort(Comparator.comparing(load::get));
        for (int to : byLoad) {
            for (int i = byLoad.size() - 1; load.get(byLoad.get(i)) - load.get(to) > 1; i--) {
                if (move(byLoad.get(i), to)) {
                    return true;
                }
            }
        }
        return false;
    }

    private boolean move(int from, int to) {
        for (List<Integer> at : groups.values()) {
            if (at.contains(from) && !at.contains(to)) {
                at.set(at.indexOf(from), to);
                load.merge(from, -1, Integer::sum);
                load.merge(to, 1, Integer::sum);
                return true;
            }
        }
        return false;
    }
}
