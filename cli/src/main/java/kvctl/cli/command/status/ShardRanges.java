package kvctl.cli.command.status;

import java.util.ArrayList;
import java.util.List;

/** Summarizes the shards that a group owns, as compact ranges or as a count. */
public final class ShardRanges {
    private ShardRanges() {}

    /** Formats the shards owned by a group as ranges, for example {@code 0-3, 7}. */
    public static List<String> formatRanges(int[] shardGroups, int groupId) {
        List<String> ranges = new ArrayList<>();
        for (int first = 0; first < shardGroups.length; first++) {
            if (shardGroups[first] != groupId) {
                continue;
            }
            int last = first;
            while (last + 1 < shardGroups.length && shardGroups[last + 1] == groupId) {
                last++;
            }
            ranges.add(first == last ? "" + first : first + "-" + last);
            first = last;
        }
        return ranges;
    }

    public static long countOwnedBy(int[] shardGroups, int groupId) {
        long count = 0;
        for (int each : shardGroups) {
            count += each == groupId ? 1 : 0;
        }
        return count;
    }
}
