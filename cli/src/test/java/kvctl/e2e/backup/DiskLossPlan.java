package kvctl.e2e.backup;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import kvctl.protocol.MigrationPhase;
import org.jspecify.annotations.Nullable;

/**
 * A generated situation in which at least one group loses most of its disks.
 *
 * @param members the nodes of each group, including the controller
 * @param phase the phase in which the move of a shard from g1 to g2 is paused, or null if no shard moves
 * @param laggard a node that is cut off before the last writes and the move, or null
 * @param isRunning whether the nodes that keep their disks still run
 * @param hasBackup whether a backup from before the last writes is given to the command
 * @param kills the points at which the command is killed before it is repeated
 */
record DiskLossPlan(
        Map<String, List<String>> members,
        Map<String, Fate> fates,
        @Nullable MigrationPhase phase,
        @Nullable String laggard,
        boolean isRunning,
        boolean hasBackup,
        List<KillPoint> kills) {
    private static final List<Map<String, List<String>>> LAYOUTS = List.of(
            layout("n1 n2 n3", "n1 n2 n3", "n1 n2 n3"),
            layout("n1 n2 n3", "n1 n2 n3", "n2 n3 n4"),
            layout("n1 n2 n3", "n1 n2", "n3 n4"),
            layout("n1", "n1 n2 n3", "n4"),
            layout("n4", "n4", "n1 n2 n3"));

    /** The fault of a node. */
    enum Fate {
        SURVIVES,
        STAYS_DOWN,
        LOSES_DATA_DIRECTORY,
        RETURNS_EMPTY,
        LOSES_RECORD_OF_VOTES;

        boolean losesData() {
            return this != SURVIVES && this != STAYS_DOWN;
        }
    }

    /** A moment of the recovery, which is recognized by a file in the cluster's directory. */
    enum KillPoint {
        COPYING("checkpoints/.unfinished/nodes"),
        SAVED("recovery.unfinished/saved.backup"),
        LOADING("recovery.unfinished/new/lab/nodes/n1/data/founded"),
        COMMITTED("recovering"),
        INSTALLED("recovering/nodes");

        final String file;

        KillPoint(String file) {
            this.file = file;
        }
    }

    private static Map<String, List<String>> layout(String controller, String g1, String g2) {
        return new TreeMap<>(Map.of(
                "controller", List.of(controller.split(" ")),
                "g1", List.of(g1.split(" ")),
                "g2", List.of(g2.split(" "))));
    }

    static DiskLossPlan generate(long seed) {
        RandomGenerator random = new SplittableRandom(seed);
        Map<String, List<String>> members = pick(random, LAYOUTS);
        Map<String, Fate> fates = new TreeMap<>();
        members.values().forEach(nodes -> nodes.forEach(node -> fates.put(node, Fate.SURVIVES)));
        fates.replaceAll((node, fate) -> random.nextInt(3) == 0 ? pick(random, List.of(Fate.values())) : fate);
        List<String> victims = new ArrayList<>(pick(random, List.copyOf(members.values())));
        Collections.rotate(victims, random.nextInt(victims.size()));
        List<Fate> losses =
                List.of(Fate.values()).stream().filter(Fate::losesData).toList();
        victims.subList(0, (victims.size() + 1) / 2).forEach(node -> fates.put(node, pick(random, losses)));
        List<String> dispensable = fates.keySet().stream()
                .filter(node -> members.values().stream().allMatch(nodes -> !nodes.contains(node) || nodes.size() > 2))
                .toList();
        return new DiskLossPlan(
                members,
                fates,
                random.nextInt(4) == 0 ? null : pick(random, List.of(MigrationPhase.values())),
                dispensable.isEmpty() || random.nextBoolean() ? null : pick(random, dispensable),
                random.nextBoolean(),
                random.nextInt(3) == 0,
                List.of(KillPoint.values()).stream()
                        .filter(point -> random.nextInt(5) == 0)
                        .toList());
    }

    private static <T> T pick(RandomGenerator random, List<T> values) {
        return values.get(random.nextInt(values.size()));
    }

    List<String> findNodes(Fate fate) {
        return fates.keySet().stream().filter(node -> fates.get(node) == fate).toList();
    }

    /** Returns the members of a group that keep their data. */
    List<String> findSurvivors(String group) {
        return members.get(group).stream()
                .filter(node -> !fates.get(node).losesData())
                .toList();
    }

    /** Returns whether a survivor must have taken part in each of the group's commits. */
    boolean keepsEveryCommit(String group) {
        int size = members.get(group).size();
        return size - findSurvivors(group).size() <= size / 2;
    }

    String toTopology(int basePort) {
        return "{ cluster: lab, base_port: %d, shards: 4, nodes: %d, controller: %s, groups: { g1: %s, g2: %s } }"
                .formatted(basePort, fates.size(), members.get("controller"), members.get("g1"), members.get("g2"));
    }
}
