package kvctl.node.controller;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Spreads replicas over nodes, so that none has two more than another, and as few as possible go elsewhere. A group keeps
 * its size, but for two things: it can't have more replicas than there are nodes, and one with fewer than three gets up to
 * three, since it would not survive the loss of any node. A function of its arguments.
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
     * @param now nodes of each group
     * @param nodeIds that may have replicas; at least one
     * @return the nodes of each group, in order
     */
    static SortedMap<Integer, List<Integer>> over(SortedMap<Integer, List<Integer>> now, List<Integer> nodeIds) {
        ReplicaBalancer spread = new ReplicaBalancer(now, nodeIds);
        now.forEach((groupId, at) ->
                spread.fill(spread.groups.get(groupId), Math.min(nodeIds.size(), Math.max(ENOUGH, at.size()))));
        while (spread.level()) {
            // One replica a round has gone to the node with the fewest.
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

    /** Moves one replica from a node to one that has at least two fewer; false if there is none to move. */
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
