package kvctl.e2e.backup;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.util.BitSet;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import kvctl.e2e.backup.WriteHistory.StoredValue;

/**
 * Damage beyond repair to one log entry on each disk of a group. The tables of these disks are replaced by those from
 * the end of the first round, as if the nodes had not flushed since, so the later writes are only in the logs.
 *
 * @param isCommon whether all disks lose the same entry, instead of each losing another
 * @param seed chooses the entries
 */
record LogGaps(String group, boolean isCommon, int seed) {
    private static final int DAMAGED_BYTES = 8;

    /**
     * Damages a node's log, and removes the values of the damaged batch from {@code intact}.
     *
     * @param intact the values in the node's log, in its order
     * @return the numbers of the writes at or after which an entry of the group may be lost. The entries without a value
     *     have no number, and count as part of the preceding write.
     */
    BitSet apply(String node, RecordedCluster recorded, List<StoredValue> intact) throws IOException {
        List<WriteHistory.Write> writes = recorded.history.writes();
        List<Integer> ofGroup = IntStream.range(0, writes.size())
                .filter(write -> writes.get(write).value() != null
                        && recorded.workload
                                .findGroups(
                                        WriteHistory.shardOf(writes.get(write).key()))
                                .equals(List.of(group)))
                .boxed()
                .toList();
        List<Integer> candidates = ofGroup.stream()
                .filter(write -> write >= recorded.firstRoundWrites())
                .toList();
        int victim = candidates.get(
                new SplittableRandom(isCommon ? seed : seed + node.hashCode()).nextInt(candidates.size() * 2 / 3));
        BitSet lost = new BitSet();
        int at = intact.stream().map(StoredValue::write).toList().indexOf(victim);
        if (at < 0) {
            lost.set(0, writes.size());
            return lost;
        }
        List<StoredValue> batch = overwrite(intact.get(at), intact);
        int start = intact.indexOf(batch.getFirst());
        intact.removeAll(batch);
        int before = listWrites(intact.subList(0, start), ofGroup).max().orElse(0);
        int after = listWrites(intact.subList(start, intact.size()), ofGroup)
                .filter(write -> write > victim)
                .min()
                .orElse(writes.size());
        lost.set(before, after);
        return lost;
    }

    private static IntStream listWrites(List<StoredValue> values, List<Integer> wanted) {
        return values.stream().mapToInt(StoredValue::write).filter(wanted::contains);
    }

    /** Overwrites a part of a value, and returns the values in its batch. */
    private static List<StoredValue> overwrite(StoredValue victim, List<StoredValue> values) throws IOException {
        try (RandomAccessFile out = new RandomAccessFile(victim.file().toFile(), "rw")) {
            out.seek(victim.start());
            out.write(new byte[DAMAGED_BYTES]);
        }
        return FileDamage.findLostInLog(
                Files.readAllBytes(victim.file()),
                values.stream()
                        .filter(value -> value.file().equals(victim.file()))
                        .toList(),
                victim.start(),
                false);
    }
}
