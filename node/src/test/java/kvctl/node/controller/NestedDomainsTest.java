package kvctl.node.controller;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.IntStream;
import kvctl.node.topology.FailureDomains;
import kvctl.protocol.ShardMap;
import org.junit.jupiter.api.Test;

/** Compares placements on generated layouts of zones and hosts with all possible choices of nodes. */
class NestedDomainsTest {
    private static final int ROUNDS = 600;

    private final Random random = new Random(87);
    private final Map<Integer, ShardMap.Node> nodes = new TreeMap<>();
    private FailureDomains domains;
    private List<List<Integer>> choices;

    /** Generates nodes and all groups of one size. Unless the layout is nested, a host can have any zones, or none. */
    private void generateLayout(boolean isNested) {
        nodes.clear();
        int count = 4 + random.nextInt(6);
        int[] zoneOfHost = random.ints(3 + random.nextInt(4), 1, 5).toArray();
        for (int id = 1; id <= count; id++) {
            int host = random.nextInt(zoneOfHost.length);
            int zone = isNested ? zoneOfHost[host] : random.nextInt(4);
            nodes.put(id, new ShardMap.Node(id, "n" + id, "db" + host, id, zone == 0 ? "" : "z" + zone));
        }
        domains = FailureDomains.of(List.copyOf(nodes.values()));
        int size = 3 + random.nextInt(count - 3);
        choices = IntStream.range(0, 1 << count)
                .filter(subset -> Integer.bitCount(subset) == size)
                .mapToObj(subset -> nodes.keySet().stream()
                        .filter(id -> (subset >> (id - 1) & 1) == 1)
                        .toList())
                .toList();
    }

    private List<Integer> randomGroup() {
        return choices.get(random.nextInt(choices.size()));
    }

    private boolean survivesLoss(List<Integer> group, Function<ShardMap.Node, String> domainOf) {
        List<String> names = group.stream().map(nodes::get).map(domainOf).toList();
        return names.stream().allMatch(lost -> group.size() - Collections.frequency(names, lost) > group.size() / 2);
    }

    private void assertSurvivesIfPossible(List<Integer> group, Function<ShardMap.Node, String> domainOf) {
        assertThat(survivesLoss(group, domainOf))
                .as("%s on %s", group, nodes.values())
                .isEqualTo(choices.stream().anyMatch(choice -> survivesLoss(choice, domainOf)));
    }

    private void assertBestTolerance(List<Integer> group, boolean isNested) {
        assertSurvivesIfPossible(group, ShardMap.Node::host);
        if (isNested) {
            assertSurvivesIfPossible(group, ShardMap.Node::zone);
        }
    }

    @Test
    void rebalancedGroupsSurviveLostHostAndZoneIfPossible() {
        for (int round = 0; round < ROUNDS; round++) {
            boolean isNested = round % 2 == 0;
            generateLayout(isNested);
            List<Integer> nodeIds = List.copyOf(nodes.keySet());
            SortedMap<Integer, List<Integer>> current = new TreeMap<>();
            IntStream.range(0, 4).forEach(groupId -> current.put(groupId, randomGroup()));

            SortedMap<Integer, List<Integer>> balanced = ReplicaBalancer.balance(current, nodeIds, domains);

            balanced.values().forEach(group -> assertBestTolerance(group, isNested));
            assertThat(ReplicaBalancer.balance(balanced, nodeIds, domains)).isEqualTo(balanced);
        }
    }

    @Test
    void newGroupSurvivesLostHostAndZoneIfPossible() {
        for (int round = 0; round < ROUNDS; round++) {
            boolean isNested = round % 2 == 0;
            generateLayout(isNested);
            Map<Integer, Integer> loads = new TreeMap<>();
            nodes.keySet().forEach(id -> loads.put(id, random.nextInt(4)));
            List<Integer> group = new ArrayList<>();
            while (group.size() < choices.get(0).size()) {
                group.add(domains.chooseNode(group, loads));
            }
            assertBestTolerance(group, isNested);
        }
    }

    @Test
    void moveThatMakesGroupDependOnOneHostIsRefused() {
        for (int round = 0; round < ROUNDS; round++) {
            generateLayout(round % 2 == 0);
            List<Integer> group = randomGroup();
            int from = group.get(0);
            for (int to : nodes.keySet()) {
                List<Integer> moved = new ArrayList<>(group);
                moved.set(0, to);
                if (!group.contains(to)
                        && survivesLoss(group, ShardMap.Node::host)
                        && !survivesLoss(moved, ShardMap.Node::host)) {
                    assertThat(domains.keepsSpread(group, from, to))
                            .as("%s to %s on %s", group, moved, nodes.values())
                            .isFalse();
                }
            }
        }
    }
}
