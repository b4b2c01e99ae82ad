package kvctl.e2e.backup;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The generated faults of a cluster's disks, after which it is recovered.
 *
 * @param damage the damaged files, all on disks that otherwise survive
 * @param gaps the gaps in the logs of a group, or null
 * @param hasBackup whether a backup from before the last round of writes is given to the command
 * @param rebuild how the new cluster is built, or null if the test ends once the keys are saved
 */
record DiskLossPlan(
        long seed,
        Workload workload,
        Map<String, Fate> fates,
        List<FileDamage> damage,
        @Nullable LogGaps gaps,
        boolean hasBackup,
        @Nullable Rebuild rebuild) {
    /** The number of consecutive seeds that damage copies of the same disks. The first of them builds a new cluster. */
    static final int SEEDS_PER_WORKLOAD = 10;

    /** Amounts of free space that run out at different steps of a recovery. */
    private static final List<Integer> FREE_MIB = List.of(100, 40, 130, 8, 80, 200);

    /** The fault of a node's whole disk. */
    enum Fate {
        SURVIVES,
        STAYS_DOWN,
        /** The disk is replaced by a copy from the end of the first round of writes. */
        STALE,
        LOSES_DATA_DIRECTORY,
        RETURNS_EMPTY,
        /** The disk is replaced by that of an earlier cluster with the same topology and longer logs. */
        FOREIGN;

        boolean losesData() {
            return this != SURVIVES && this != STAYS_DOWN && this != STALE;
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

    /**
     * The circumstances in which the new cluster is built.
     *
     * @param isRunning whether the nodes with undamaged or empty disks run
     * @param freeMib the free space during a first attempt, or null if the disk is not full
     * @param kills the points at which the command is killed before it is repeated
     */
    record Rebuild(boolean isRunning, @Nullable Integer freeMib, List<KillPoint> kills) {
        static Rebuild generate(long workload, RandomGenerator random) {
            if (workload % 3 == 1) {
                return new Rebuild(true, FREE_MIB.get(Math.floorMod(workload / 3, FREE_MIB.size())), List.of());
            }
            return new Rebuild(
                    random.nextInt(3) > 0,
                    null,
                    Stream.of(KillPoint.values())
                            .filter(_ -> random.nextInt(3) == 0)
                            .toList());
        }
    }

    static DiskLossPlan generate(long seed) {
        RandomGenerator random = new SplittableRandom(seed);
        Workload workload = Workload.generate(Math.floorDiv(seed - 1, SEEDS_PER_WORKLOAD));
        Rebuild rebuild =
                Math.floorMod(seed, SEEDS_PER_WORKLOAD) == 1 ? Rebuild.generate(workload.number(), random) : null;
        // Different gaps fill each other only if several disks remain. A full disk needs a node that can still run.
        boolean hasDifferentGaps = seed % 5 == 0;
        boolean hasCommonGap = seed % 7 == 0 && (rebuild == null || rebuild.freeMib() == null);
        boolean losesMajority = rebuild != null || random.nextInt(4) > 0;
        Map<String, Fate> fates = drawFates(workload, losesMajority && !hasDifferentGaps, random);
        List<String> disks = new ArrayList<>(fates.keySet());
        disks.removeIf(node -> fates.get(node).losesData());
        if (rebuild != null && rebuild.freeMib() != null && !disks.isEmpty()) {
            String running = disks.remove(random.nextInt(disks.size()));
            fates.replaceAll((_, fate) -> fate == Fate.SURVIVES && workload.number() % 2 == 0 ? Fate.STAYS_DOWN : fate);
            fates.put(running, Fate.SURVIVES);
        }
        List<FileDamage> damage = new ArrayList<>();
        if (!disks.isEmpty()) {
            damage.add(FileDamage.inTurn(seed, pick(random, disks), random));
            for (int more = random.nextInt(4); more > 0; more--) {
                FileDamage next = FileDamage.draw(pick(random, disks), random);
                if (damage.stream().noneMatch(next::hasSameFiles)) {
                    damage.add(next);
                }
            }
        }
        boolean hasBackup = random.nextInt(4) == 0;
        LogGaps gaps = hasDifferentGaps || hasCommonGap
                ? new LogGaps(pick(random, List.of("g1", "g2")), hasCommonGap, random.nextInt())
                : null;
        return new DiskLossPlan(seed, workload, fates, damage, gaps, hasBackup, rebuild);
    }

    /** Draws the fates, which rarely leave no disk at all. */
    private static Map<String, Fate> drawFates(Workload workload, boolean losesMajority, RandomGenerator random) {
        Map<String, Fate> fates = new TreeMap<>();
        for (String node : workload.nodes()) {
            Fate usual = random.nextInt(4) == 0 ? Fate.STAYS_DOWN : Fate.SURVIVES;
            fates.put(node, random.nextInt(3) == 0 ? pick(random, List.of(Fate.values())) : usual);
        }
        if (losesMajority) {
            List<String> victims =
                    new ArrayList<>(pick(random, List.copyOf(workload.members().values())));
            Collections.rotate(victims, random.nextInt(victims.size()));
            List<Fate> losses = Stream.of(Fate.values()).filter(Fate::losesData).toList();
            victims.subList(0, (victims.size() + 1) / 2).forEach(node -> fates.put(node, pick(random, losses)));
        }
        boolean leavesNothing = fates.values().stream().allMatch(Fate::losesData);
        return leavesNothing && random.nextInt(5) > 0 ? drawFates(workload, losesMajority, random) : fates;
    }

    private static <T> T pick(RandomGenerator random, List<T> values) {
        return values.get(random.nextInt(values.size()));
    }

    List<String> findNodes(Fate fate) {
        return fates.keySet().stream().filter(node -> fates.get(node) == fate).toList();
    }

    /** Returns whether a node has its own, latest disk, without any damage. */
    boolean isUnharmed(String node) {
        return hasLatestDisk(node)
                && !hasGap(node)
                && damage.stream().noneMatch(each -> each.node().equals(node));
    }

    private boolean hasLatestDisk(String node) {
        return List.of(Fate.SURVIVES, Fate.STAYS_DOWN).contains(fates.get(node));
    }

    boolean hasGap(String node) {
        return gaps != null
                && hasLatestDisk(node)
                && !node.equals(workload.laggard())
                && workload.members().get(gaps.group()).contains(node);
    }

    boolean isDamaged(String node, String fileKind) {
        return damage.stream()
                .anyMatch(each -> each.node().equals(node) && each.fileKind().equals(fileKind));
    }

    /** Returns the nodes that run with their data when the new cluster is about to be built. */
    List<String> findRunningSurvivors() {
        return rebuild == null || !rebuild.isRunning()
                ? List.of()
                : findNodes(Fate.SURVIVES).stream().filter(this::isUnharmed).toList();
    }

    /** Returns the drawn kill points that the command passes. It copies only the files of running nodes. */
    List<KillPoint> findKillPoints() {
        return Stream.ofNullable(rebuild)
                .flatMap(each -> each.kills().stream())
                .filter(point ->
                        point != KillPoint.COPYING || !findRunningSurvivors().isEmpty())
                .toList();
    }

    /** Returns whether a group has no majority of disks with any of this cluster's data. */
    boolean losesMajority() {
        return workload.members().values().stream()
                .anyMatch(nodes -> nodes.stream()
                                .filter(node -> !fates.get(node).losesData())
                                .count()
                        <= nodes.size() / 2);
    }
}
