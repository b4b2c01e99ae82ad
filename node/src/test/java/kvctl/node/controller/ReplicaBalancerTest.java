package kvctl.node.controller;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Tests that {@link ReplicaBalancer} spreads replicas evenly over nodes with few moves. */
class ReplicaBalancerTest {
    private static SortedMap<Integer, List<Integer>> placementOf(List<List<Integer>> nodeIds) {
        SortedMap<Integer, List<Integer>> groups = new TreeMap<>();
        nodeIds.forEach(each -> groups.put(groups.size(), each));
        return groups;
    }

    private static long countMovedReplicas(
            SortedMap<Integer, List<Integer>> from, SortedMap<Integer, List<Integer>> to) {
        return to.entrySet().stream()
                .mapToLong(group -> group.getValue().stream()
                        .filter(id -> !from.get(group.getKey()).contains(id))
                        .count())
                .sum();
    }

    private static int replicaCountOn(SortedMap<Integer, List<Integer>> groups, int nodeId) {
        return (int)
                groups.values().stream().filter(hosts -> hosts.contains(nodeId)).count();
    }

    @Test
    void newNodeReceivesItsShareAndNoOtherReplicaMoves() {
        SortedMap<Integer, List<Integer>> current =
                placementOf(List.of(List.of(1, 2, 3), List.of(1, 2, 3), List.of(1, 2, 3)));
        SortedMap<Integer, List<Integer>> balanced = ReplicaBalancer.balance(current, List.of(1, 2, 3, 4));
        assertThat(replicaCountOn(balanced, 4)).isEqualTo(2);
        assertThat(countMovedReplicas(current, balanced)).isEqualTo(2);
        assertThat(ReplicaBalancer.balance(balanced, List.of(1, 2, 3, 4))).isEqualTo(balanced);
    }

    @Test
    void replicasOfRemovedNodeMoveToLeastLoadedNodes() {
        SortedMap<Integer, List<Integer>> current = placementOf(List.of(List.of(1, 2, 3), List.of(1, 2, 4)));
        assertThat(ReplicaBalancer.balance(current, List.of(2, 3, 4)))
                .isEqualTo(placementOf(List.of(List.of(2, 3, 4), List.of(2, 3, 4))));
    }

    @Test
    void smallGroupsGrowToThreeReplicasAndLargerOnesKeepSize() {
        assertThat(ReplicaBalancer.balance(placementOf(List.of(List.of(1))), List.of(1, 2)))
                .isEqualTo(placementOf(List.of(List.of(1, 2))));
        assertThat(ReplicaBalancer.balance(placementOf(List.of(List.of(1))), List.of(1, 2, 3, 4))
                        .get(0))
                .hasSize(3)
                .contains(1);
        assertThat(ReplicaBalancer.balance(placementOf(List.of(List.of(1, 2, 3, 4, 5))), List.of(1, 2, 3, 4, 5, 6))
                        .get(0))
                .hasSize(5);
    }

    /**
     * For random initial placements, checks that groups have the sizes that {@link ReplicaBalancer} documents, no node
     * appears twice in a group, and replica counts per node differ by at most one.
     */
    @Test
    void resultIsBalancedForAnyInitialPlacement() {
        Random random = new Random(4);
        for (int round = 0; round < 500; round++) {
            int nodes = 1 + random.nextInt(9);
            List<Integer> all =
                    new ArrayList<>(IntStream.rangeClosed(1, 12).boxed().toList());
            List<List<Integer>> hosts = new ArrayList<>();
            for (int group = 0; group <= random.nextInt(7); group++) {
                Collections.shuffle(all, random);
                hosts.add(List.copyOf(all.subList(0, 1 + random.nextInt(5))));
            }
            List<Integer> present = IntStream.rangeClosed(1, nodes).boxed().toList();
            SortedMap<Integer, List<Integer>> current = placementOf(hosts);
            SortedMap<Integer, List<Integer>> balanced = ReplicaBalancer.balance(current, present);
            balanced.forEach((groupId, nodeIds) -> assertThat(nodeIds)
                    .isSubsetOf(present)
                    .doesNotHaveDuplicates()
                    .hasSize(Math.min(nodes, Math.max(3, current.get(groupId).size()))));
            List<Integer> loads =
                    present.stream().map(id -> replicaCountOn(balanced, id)).toList();
            assertThat(Collections.max(loads) - Collections.min(loads))
                    .as("%s over %s: %s", current, present, balanced)
                    .isLessThanOrEqualTo(1);
        }
    }
}
