package kvctl.cli;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import kvctl.protocol.ShardMap;

/** Generates topology files for one cluster, with random nodes, groups and replicas. */
public final class TopologyGenerator {
    private static final List<String> NODE_NAMES = List.of("oak", "elm", "fir", "ash", "yew", "bay");

    private TopologyGenerator() {}

    public static String generate(Random random, int basePort, int maxNodes) {
        List<String> nodes = pickSome(random, NODE_NAMES.subList(0, maxNodes));
        StringBuilder text =
                new StringBuilder("cluster: lab\nshards: 4\nbase_port: " + basePort + "\nnodes: " + nodes + "\n");
        if (random.nextInt(3) == 0) {
            text.append("controller: ").append(pickSome(random, nodes)).append('\n');
        }
        if (random.nextBoolean()) {
            return text + "groups: " + (1 + random.nextInt(3)) + "\n";
        }
        text.append("groups:\n");
        for (String group : pickSome(random, List.of("g1", "g2", "g3"))) {
            text.append("  " + group + ": " + pickSome(random, nodes) + "\n");
        }
        return text.toString();
    }

    private static List<String> pickSome(Random random, List<String> all) {
        List<String> shuffled = new ArrayList<>(all);
        Collections.shuffle(shuffled, random);
        return shuffled.subList(0, 1 + random.nextInt(all.size()));
    }

    /** Returns the names of each group's nodes by group name, including the controller. */
    public static Map<String, Set<String>> replicasByGroup(ShardMap map) {
        Map<String, Set<String>> replicas = new TreeMap<>();
        for (ShardMap.Group group : map.groups()) {
            replicas.put(
                    group.name(),
                    new TreeSet<>(group.nodeIds().stream().map(map::nodeName).toList()));
        }
        return replicas;
    }
}
