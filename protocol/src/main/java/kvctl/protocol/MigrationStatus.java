package kvctl.protocol;

import java.util.Collection;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The progress of one shard migration. A node knows only the side of the migration on which it has a replica, so the
 * reports of all nodes are combined with {@link #merge}.
 *
 * <p>Instances are immutable.
 *
 * @param shardId the zero-based id of the shard
 * @param number the number of the configuration that moves the shard
 * @param fromGroupId the id of the source group
 * @param toGroupId the id of the target group
 * @param phase the current phase, or null if the migration has finished
 * @param unavailableMs how long no group has served the shard, or -1 if that has not been measured. The target group's
 *     leader measures it on its own clock, from its last request that the source group's leader answered before the
 *     freeze until the target group serves the shard. A client's retry delay comes on top of it.
 * @param isLowerBound whether the shard was already frozen when the measurement began, as after a leader change
 */
public record MigrationStatus(
        int shardId,
        long number,
        int fromGroupId,
        int toGroupId,
        @Nullable MigrationPhase phase,
        long unavailableMs,
        boolean isLowerBound) {
    /**
     * Combines the reports of several nodes into the status of each shard's latest migration, by shard id. A migration
     * that has not started has no entry.
     */
    public static SortedMap<Integer, MigrationStatus> merge(ShardMap map, Collection<MigrationStatus> reports) {
        SortedMap<Integer, MigrationStatus> merged = new TreeMap<>();
        for (MigrationStatus report : reports) {
            if (report.isConsistentWith(map)) {
                merged.merge(report.shardId, report, MigrationStatus::combine);
            }
        }
        return merged;
    }

    /** Returns false for a report that the shard map has overtaken, such as one from a lagging replica. */
    private boolean isConsistentWith(ShardMap map) {
        if (shardId >= map.movingTo().length) {
            return false;
        }
        if (map.movingTo()[shardId] != ShardMap.NO_GROUP) {
            return number == map.number() && phase != null;
        }
        return phase == null ? number == map.number() : phase == MigrationPhase.DELETE;
    }

    private MigrationStatus combine(MigrationStatus other) {
        if (number != other.number) {
            return number > other.number ? this : other;
        }
        MigrationStatus furthest = MigrationPhase.toCode(phase) >= MigrationPhase.toCode(other.phase) ? this : other;
        MigrationStatus longest = unavailableMs >= other.unavailableMs ? this : other;
        return new MigrationStatus(
                shardId, number, fromGroupId, toGroupId, furthest.phase, longest.unavailableMs, longest.isLowerBound);
    }

    /** Returns the id of the group that serves the shard in this phase, or {@link ShardMap#NO_GROUP} during the freeze. */
    public int servingGroupId() {
        if (phase == MigrationPhase.FREEZE) {
            return ShardMap.NO_GROUP;
        }
        return phase == MigrationPhase.COPY || phase == MigrationPhase.CATCH_UP ? fromGroupId : toGroupId;
    }

    static void write(BytesWriter out, MigrationStatus status) {
        out.varint(status.shardId);
        out.varint(status.number);
        out.varint(status.fromGroupId);
        out.varint(status.toGroupId);
        out.u8(MigrationPhase.toCode(status.phase));
        out.varint(status.unavailableMs + 1);
        out.bool(status.isLowerBound);
    }

    static MigrationStatus read(BytesReader in) throws ProtocolException {
        return new MigrationStatus(
                in.varint(Limits.MAX_SHARDS - 1),
                in.varint(),
                in.varintAsInt(),
                in.varintAsInt(),
                MigrationPhase.fromCode(in.u8()),
                in.varint() - 1,
                in.bool());
    }
}
