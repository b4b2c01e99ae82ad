package kvctl.cli.core.monitor;

import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import kvctl.protocol.NodeSight.Replica;
import kvctl.protocol.NodeSight.Stretch;
import kvctl.protocol.Role;

/**
 * The logs of one group beside each other: which entries count, and which will be overwritten. Two logs that have an entry
 * with the same index and term are equal up to there (paper §5.3), so all of it follows from the terms.
 *
 * @param leader of two by their own word the one with the higher term; null: none leads
 * @param surest that knows of the most committed entries; null: nothing is known of any replica
 */
public record GroupLogs(Replica leader, Replica surest) {
    /** @param past what others said last, which do not answer now */
    public static GroupLogs of(List<Replica> replicas, List<Replica> past) {
        Replica leader = replicas.stream()
                .filter(replica -> replica.is(Role.LEADER))
                .max(Comparator.comparingLong(Replica::term))
                .orElse(null);
        Replica surest = Stream.concat(replicas.stream(), past.stream())
                .max(Comparator.comparingLong(Replica::commitIndex))
                .orElse(null);
        return new GroupLogs(leader, surest);
    }

    /** The last committed entry of the group, as far as a replica that answers knows. */
    public long committed() {
        return surest == null ? 0 : surest.commitIndex();
    }

    /** The last entry of a log that is committed, whether its node knows that or not. */
    public long committed(Replica replica) {
        return Math.min(committed(), common(replica, surest));
    }

    /** The first entry of a log that will be overwritten; 0: none will be, as far as is known. */
    public long lostFrom(Replica replica) {
        long beside = conflict(replica, surest, committed());
        return beside == 0 && leader != null ? conflict(replica, leader, leader.lastIndex()) : beside;
    }

    /** The first entry that another one stands in place of, if that is at most {@code last}; else 0. */
    private static long conflict(Replica replica, Replica other, long last) {
        long common = common(replica, other);
        return common < Math.min(replica.lastIndex(), last) ? common + 1 : 0;
    }

    /** The last index up to which two logs are equal. What is too far back to be told was committed long ago. */
    private static long common(Replica one, Replica other) {
        long index = Math.min(one.lastIndex(), other.lastIndex());
        while (index > 0) {
            long term = one.termAt(index);
            long otherTerm = other.termAt(index);
            if (term == otherTerm || term == 0 || otherTerm == 0) {
                return index;
            }
            index = start(term > otherTerm ? one.stretches() : other.stretches(), index) - 1;
        }
        return 0;
    }

    /** Where the stretch begins that holds the index. */
    private static long start(List<Stretch> stretches, long index) {
        long start = 0;
        for (Stretch stretch : stretches) {
            start = stretch.firstIndex() <= index ? stretch.firstIndex() : start;
        }
        return start;
    }
}
