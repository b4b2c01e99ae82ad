package kvctl.cli.core.monitor;

import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import kvctl.protocol.NodeSight.Replica;
import kvctl.protocol.NodeSight.Stretch;
import kvctl.protocol.Role;
import org.jspecify.annotations.Nullable;

/**
 * Compares the logs of a Raft group's replicas to determine which entries are committed and which will be overwritten.
 * Terms are enough for this because of the Log Matching Property: two logs that contain an entry with the same index
 * and term are identical up to that entry (Raft paper §5.3).
 *
 * @param leader the replica with the highest term among those that claim to be leader; null if there is none
 * @param mostCommitted the replica with the highest commit index; null if no replica has reported its state
 */
public record ReplicaLogComparison(
        @Nullable Replica leader, @Nullable Replica mostCommitted) {
    /**
     * Compares the logs of a group's replicas.
     *
     * @param unresponsive the last known states of the replicas that no longer respond
     */
    public static ReplicaLogComparison compare(List<Replica> replicas, List<Replica> unresponsive) {
        Replica leader = replicas.stream()
                .filter(replica -> replica.is(Role.LEADER))
                .max(Comparator.comparingLong(Replica::term))
                .orElse(null);
        Replica mostCommitted = Stream.concat(replicas.stream(), unresponsive.stream())
                .max(Comparator.comparingLong(Replica::commitIndex))
                .orElse(null);
        return new ReplicaLogComparison(leader, mostCommitted);
    }

    /** Returns the highest commit index that any replica of the group has reported. */
    public long commitIndex() {
        return mostCommitted == null ? 0 : mostCommitted.commitIndex();
    }

    /**
     * Returns the index of the last committed entry in the replica's log, even if the replica does not know yet that it
     * is committed.
     */
    public long lastCommittedIndex(Replica replica) {
        return Math.min(commitIndex(), lastMatchingIndex(replica, mostCommitted));
    }

    /**
     * Returns the index of the first entry in the replica's log that will be overwritten, or 0 if no conflict is known.
     */
    public long firstOverwrittenIndex(Replica replica) {
        long committedConflict = firstConflictIndex(replica, mostCommitted, commitIndex());
        return committedConflict == 0 && leader != null
                ? firstConflictIndex(replica, leader, leader.lastIndex())
                : committedConflict;
    }

    /**
     * Returns the first index at which the two logs conflict, or 0 if they have no conflict up to index {@code last}.
     */
    private static long firstConflictIndex(Replica replica, Replica other, long last) {
        long lastMatch = lastMatchingIndex(replica, other);
        return lastMatch < Math.min(replica.lastIndex(), last) ? lastMatch + 1 : 0;
    }

    /**
     * Returns the last index up to which two logs are identical. Entries that are too old for their term to be reported
     * are treated as matching, because they were committed long ago.
     */
    private static long lastMatchingIndex(Replica one, Replica other) {
        long index = Math.min(one.lastIndex(), other.lastIndex());
        while (index > 0) {
            long term = one.termAt(index);
            long otherTerm = other.termAt(index);
            if (term == otherTerm || term == 0 || otherTerm == 0) {
                return index;
            }
            index = termStartIndex(term > otherTerm ? one.stretches() : other.stretches(), index) - 1;
        }
        return 0;
    }

    /** Returns the first index of the run of same-term entries that contains the given index. */
    private static long termStartIndex(List<Stretch> termRuns, long index) {
        long start = 0;
        for (Stretch run : termRuns) {
            start = run.firstIndex() <= index ? run.firstIndex() : start;
        }
        return start;
    }
}
