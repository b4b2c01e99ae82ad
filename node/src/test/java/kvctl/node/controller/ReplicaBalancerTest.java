package kvctl.node.controller;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.Collections;
import java.util.IntSummaryStatistics;
import java.util.List;
import java.util.Random;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import kvctl.node.topology.FailureDomains;
import kvctl.protocol.ShardMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests that {@link ReplicaBalancer} spreads replicas evenly over nodes with few moves. */
class ReplicaBalancerTest {
    private static SortedMap<Integer, List<Integer>> placementOf(List<List<Integer>> nodeIds) {
        SortedMap<Integer, List<Integer>> groups = new TreeMap<>();
        nodeIds.forEach(each -> groups.put(groups.size(), each));
        return groups;
    }

    /** Balances replicas over nodes that share no failure domain. */
    private static SortedMap<Integer, List<Integer>> balance(
            SortedMap<Integer, List<Integer>> current, List<Integer> nodeIds) {
        return ReplicaBalancer.balance(current, nodeIds, domainsOf(nodeIds, id -> ""));
    }

    private static FailureDomains domainsOf(List<Integer> nodeIds, IntFunction<String> zoneOf) {
        return FailureDomains.of(nodeIds.stream()
                .map(id -> new ShardMap.Node(id, "n" + id, "db" + id, 7101, zoneOf.apply(id)))
                .toList());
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
        SortedMap<Integer, List<Integer>> balanced = balance(current, List.of(1, 2, 3, 4));
        assertThat(replicaCountOn(balanced, 4)).isEqualTo(2);
        assertThat(countMovedReplicas(current, balanced)).isEqualTo(2);
        assertThat(balance(balanced, List.of(1, 2, 3, 4))).isEqualTo(balanced);
    }

    @Test
    void replicasOfRemovedNodeMoveToLeastLoadedNodes() {
        SortedMap<Integer, List<Integer>> current = placementOf(List.of(List.of(1, 2, 3), List.of(1, 2, 4)));
        assertThat(balance(current, List.of(2, 3, 4)))
                .isEqualTo(placementOf(List.of(List.of(2, 3, 4), List.of(2, 3, 4))));
    }

    @Test
    void smallGroupsGrowToThreeReplicasAndLargerOnesKeepSize() {
        assertThat(balance(placementOf(List.of(List.of(1))), List.of(1, 2)))
                .isEqualTo(placementOf(List.of(List.of(1, 2))));
        assertThat(balance(placementOf(List.of(List.of(1))), List.of(1, 2, 3, 4))
                        .get(0))
                .hasSize(3)
                .contains(1);
        assertThat(balance(placementOf(List.of(List.of(1, 2, 3, 4, 5))), List.of(1, 2, 3, 4, 5, 6))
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
            SortedMap<Integer, List<Integer>> balanced = balance(current, present);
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

    /** Compares the spread of each group with the best one that any choice of nodes has, which is found by trying all. */
    @Test
    @Tag("ci")
    void groupsOfAnySizeAreSpreadAsWellAsUnevenZonesAllow() {
        Random random = new Random(79);
        for (int round = 0; round < 400; round++) {
            List<Integer> all =
                    IntStream.rangeClosed(1, 2 + random.nextInt(10)).boxed().toList();
            int[] zones = random.ints(all.size() + 1L, 0, 2 + random.nextInt(4)).toArray();
            FailureDomains domains = domainsOf(all, id -> zones[id] == 0 ? "" : "z" + zones[id]);
            List<Integer> present = all.subList(random.nextInt(2), all.size());
            SortedMap<Integer, List<Integer>> current = new TreeMap<>();
            for (int group = random.nextInt(12); group >= 0; group--) {
                List<Integer> shuffled = new ArrayList<>(all);
                Collections.shuffle(shuffled, random);
                current.put(group, shuffled.subList(0, 1 + random.nextInt(Math.min(9, all.size()))));
            }

            SortedMap<Integer, List<Integer>> balanced = ReplicaBalancer.balance(current, present, domains);

            String context = "round " + round + ": " + current + " became " + balanced;
            balanced.forEach((groupId, nodeIds) -> {
                assertThat(nodeIds)
                        .as(context)
                        .isSubsetOf(present)
                        .doesNotHaveDuplicates()
                        .hasSize(Math.min(
                                present.size(), Math.max(3, current.get(groupId).size())));
                assertThat(crowding(nodeIds, domains))
                        .as(context)
                        .isEqualTo(leastCrowding(nodeIds.size(), present, domains));
            });
            for (FailureDomains.Domain domain : domains.domains()) {
                IntSummaryStatistics loads = domains.nodeIdsIn(domain).stream()
                        .filter(present::contains)
                        .mapToInt(id -> replicaCountOn(balanced, id))
                        .summaryStatistics();
                assertThat(loads.getCount() == 0 ? 0 : loads.getMax() - loads.getMin())
                        .as(context)
                        .isLessThanOrEqualTo(1);
            }
            assertThat(ReplicaBalancer.balance(balanced, present, domains))
                    .as(context)
                    .isEqualTo(balanced);
        }
    }

    /** Returns the number of ordered pairs of members that share a domain, which is lowest for an even spread. */
    private static long crowding(List<Integer> members, FailureDomains domains) {
        long pairs = 0;
        for (int one : members) {
            for (int other : members) {
                pairs += domains.domainOf(one).equals(domains.domainOf(other)) ? 1 : 0;
            }
        }
        return pairs;
    }

    private static long leastCrowding(int size, List<Integer> nodeIds, FailureDomains domains) {
        return IntStream.range(0, 1 << nodeIds.size())
                .filter(subset -> Integer.bitCount(subset) == size)
                .mapToLong(subset -> crowding(
                        nodeIds.stream()
                                .filter(id -> (subset >> nodeIds.indexOf(id) & 1) == 1)
                                .toList(),
                        domains))
                .min()
                .orElseThrow();
    }

    @Test
    void newNodeTakesReplicasOnlyFromItsOwnZoneIfEachGroupNeedsAllZones() {
        SortedMap<Integer, List<Integer>> current = placementOf(Collections.nCopies(4, List.of(1, 2, 3)));
        List<Integer> nodeIds = List.of(1, 2, 3, 4);

        SortedMap<Integer, List<Integer>> balanced =
                ReplicaBalancer.balance(current, nodeIds, domainsOf(nodeIds, id -> "z" + id % 3));

        assertThat(nodeIds).map(id -> replicaCountOn(balanced, id)).containsExactly(2, 4, 4, 2);
    }
}
