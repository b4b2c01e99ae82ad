package kvctl.e2e.backup;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import kvctl.cluster.local.ClusterDir;
import kvctl.e2e.backup.DiskLossPlan.Fate;
import kvctl.e2e.backup.WriteHistory.StoredValue;
import kvctl.e2e.backup.WriteHistory.Write;
import kvctl.protocol.MigrationPhase;

/** Carries out a {@link DiskLossPlan} on a copy of a cluster's files, and finds the writes that remain intact in them. */
final class DamagedDisks {
    private final DiskLossPlan plan;
    private final RecordedCluster recorded;
    private final List<Write> writes;
    private final List<String> actions = new ArrayList<>();
    private final Map<String, Intact> newest = new HashMap<>();

    /** The writes whose own entry is intact in some log. */
    private final Set<Integer> loggedWrites = new HashSet<>();

    /** The writes of the group with gaps that may be missing from all of its logs. */
    private final BitSet unfilledGaps = new BitSet();

    private boolean hasTablesBeforeGaps;

    /** The number of a write, and a place where it is intact. */
    record Intact(int write, String place) {}

    /** Creates the cluster's directory {@code dir}, which must not exist. */
    DamagedDisks(DiskLossPlan plan, RecordedCluster recorded, ClusterDir dir) throws Exception {
        this.plan = plan;
        this.recorded = recorded;
        this.writes = recorded.history.writes();
        unfilledGaps.set(0, writes.size());
        RecordedCluster.copyTree(recorded.latest().root(), dir.root());
        for (String node : plan.workload().nodes()) {
            Fate fate = plan.fates().get(node);
            Path data = dir.dataDir(node);
            if (fate == Fate.STALE || fate.losesData()) {
                ClusterDir.deleteTree(fate == Fate.RETURNS_EMPTY ? data.getParent() : data);
            }
            if (fate == Fate.STALE || fate == Fate.FOREIGN) {
                ClusterDir source = fate == Fate.STALE ? recorded.stale() : recorded.foreign();
                RecordedCluster.copyTree(source.dataDir(node), data);
            }
            if (plan.hasGap(node)) {
                ClusterDir.deleteTree(data.resolve("env"));
                RecordedCluster.copyTree(recorded.stale().dataDir(node).resolve("env"), data.resolve("env"));
            }
            if (!fate.losesData()) {
                damage(node, data.getParent());
            }
        }
        for (int write = 0; plan.hasBackup() && write < recorded.backedUpWrites(); write++) {
            addIntact(write, "the backup");
        }
    }

    private void damage(String node, Path nodeDir) throws IOException {
        List<StoredValue> tables = findValues(nodeDir, FileDamage.TABLES);
        List<StoredValue> journal = findValues(nodeDir, FileDamage.JOURNAL);
        removeUnfinishedFlush(nodeDir, tables);
        requireAcknowledgedValues(node, tables, journal);
        List<StoredValue> entries = findOwnEntries(node, journal);
        if (plan.hasGap(node)) {
            makeGap(node, journal);
        }
        // The files also contain garbage: overwritten rows, and the entries that a compaction has discarded.
        List<StoredValue> rows = List.copyOf(tables);
        tables.removeIf(value -> rows.stream().anyMatch(row -> overwrites(row.write(), value.write())));
        journal.removeIf(value -> plan.workload().isCompacted() && value.write() < recorded.firstRoundWrites());
        for (FileDamage each : plan.damage()) {
            if (each.node().equals(node)) {
                List<StoredValue> values = switch (each.fileKind()) {
                    case FileDamage.TABLES -> tables;
                    case FileDamage.JOURNAL -> journal;
                    default -> new ArrayList<>();
                };
                actions.add(each.apply(nodeDir, values));
            }
        }
        // A copied value counts only if the state machine reaches its entry. The entry of a retry has no effect.
        journal.removeIf(value -> !entries.contains(value) && (plan.hasGap(node) || isRepeated(value.write())));
        boolean hasAllData = !plan.isDamaged(node, FileDamage.TABLES)
                && !plan.isDamaged(node, FileDamage.JOURNAL)
                && !plan.hasGap(node);
        for (List<StoredValue> values : List.of(tables, journal)) {
            for (StoredValue value : values) {
                if (!isDropped(node, value.write()) && !mayLoseToEarlierEntry(node, value.write())) {
                    addIntact(value.write(), node + "/" + nodeDir.relativize(value.file()) + " at " + value.start());
                    boolean isLogged = entries.contains(value);
                    if (isLogged) {
                        loggedWrites.add(value.write());
                    }
                    int next = value.write() + 1;
                    if (writes.get(next).value() == null
                            && (isLogged || (hasAllData && !hasOnlyReceived(node, next)))) {
                        addIntact(next, node);
                    }
                }
            }
        }
    }

    private boolean isRepeated(int write) {
        return recorded.history.repeatedIds().stream().anyMatch(repeated -> repeated.write() == write);
    }

    private void makeGap(String node, List<StoredValue> journal) throws IOException {
        BitSet lost = plan.gaps().apply(node, recorded, journal);
        actions.add(node + " has a gap at " + lost);
        if (!plan.isDamaged(node, FileDamage.JOURNAL)) {
            unfilledGaps.and(lost);
            hasTablesBeforeGaps |= !plan.isDamaged(node, FileDamage.TABLES);
        }
    }

    /** Returns the values that are in the entry of their write, rather than in a retry or in the copy of a shard. */
    private List<StoredValue> findOwnEntries(String node, List<StoredValue> journal) {
        Workload workload = plan.workload();
        Set<Integer> seen = new HashSet<>();
        List<StoredValue> entries = new ArrayList<>();
        for (StoredValue value : journal) {
            boolean isCopied = workload.isMoving(
                            WriteHistory.shardOf(writes.get(value.write()).key()))
                    && !workload.members().get("g1").contains(node)
                    && (value.write() < recorded.backedUpWrites()
                            || workload.phase().compareTo(MigrationPhase.HAND_OVER) < 0);
            if (seen.add(value.write()) && !isCopied) {
                entries.add(value);
            }
        }
        return entries;
    }

    private List<StoredValue> findValues(Path nodeDir, String fileKind) throws IOException {
        List<StoredValue> values = new ArrayList<>();
        for (Path file : FileDamage.listFiles(nodeDir, fileKind)) {
            values.addAll(recorded.history.findValues(file));
        }
        return values;
    }

    /** Removes the rows after the last commit. A node that is killed during a flush leaves them, in no table. */
    private static void removeUnfinishedFlush(Path nodeDir, List<StoredValue> tables) throws IOException {
        for (Path file : FileDamage.listFiles(nodeDir, FileDamage.TABLES).reversed()) {
            int commit = TableCommits.findLast(file);
            tables.removeIf(value -> value.file().equals(file) && value.start() > commit);
            if (commit >= 0) {
                return;
            }
        }
    }

    /** Fails if the search misses values that a node must have, as it would if the files were compressed. */
    private void requireAcknowledgedValues(String node, List<StoredValue> tables, List<StoredValue> journal) {
        Workload workload = plan.workload();
        List<Integer> inTables = tables.stream().map(StoredValue::write).toList();
        List<Integer> inJournal = journal.stream().map(StoredValue::write).toList();
        boolean isBehind = node.equals(workload.laggard()) || plan.fates().get(node) == Fate.STALE;
        for (int write = 0; write < (isBehind ? recorded.firstRoundWrites() : writes.size()); write++) {
            int shard = WriteHistory.shardOf(writes.get(write).key());
            if (writes.get(write).value() != null
                    && !workload.isMoving(shard)
                    && workload.members().get(Workload.OWNERS.get(shard)).contains(node)) {
                assertThat(inTables.contains(write) || inJournal.contains(write))
                        .as("write %d is in the undamaged files of %s", write, node)
                        .isTrue();
            }
        }
    }

    private boolean overwrites(int later, int earlier) {
        return later > earlier
                && writes.get(later).key().equals(writes.get(earlier).key());
    }

    /** Returns whether a value may be garbage, because the node's group has been told to delete its shard. */
    private boolean isDropped(String node, int write) {
        Workload workload = plan.workload();
        return workload.phase() == MigrationPhase.DELETE
                && workload.isMoving(WriteHistory.shardOf(writes.get(write).key()))
                && !workload.members().get("g2").contains(node)
                && !node.equals(workload.laggard())
                && plan.fates().get(node) != Fate.STALE;
    }

    /** Returns whether a node has only an unfinished copy of a write's shard, in which a deletion leaves no trace. */
    private boolean hasOnlyReceived(String node, int write) {
        Workload workload = plan.workload();
        return workload.isMoving(WriteHistory.shardOf(writes.get(write).key()))
                && workload.phase().compareTo(MigrationPhase.HAND_OVER) < 0
                && !workload.members().get("g1").contains(node);
    }

    /** Returns whether a copied value may compete with an entry after a gap, which has no version to compare it with. */
    private boolean mayLoseToEarlierEntry(String node, int write) {
        return plan.gaps() != null && plan.gaps().group().equals("g1") && hasOnlyReceived(node, write);
    }

    private void addIntact(int write, String place) {
        newest.merge(writes.get(write).key(), new Intact(write, place), (a, b) -> a.write() >= b.write() ? a : b);
    }

    /** Returns whether the entry of a write is intact in some log. */
    boolean isLogged(int write) {
        return loggedWrites.contains(write);
    }

    /** Returns whether a shard's group has gaps, but each of its entries is intact on some disk. */
    boolean areGapsFilled(int shard) {
        return hasTablesBeforeGaps
                && unfilledGaps.isEmpty()
                && plan.workload().findGroups(shard).equals(List.of(plan.gaps().group()));
    }

    /** Returns the newest intact write to a key. Its number is -1 if there is none. */
    Intact findNewestIntact(String key) {
        return newest.getOrDefault(key, new Intact(-1, "nowhere"));
    }

    @Override
    public String toString() {
        return actions.toString();
    }
}
