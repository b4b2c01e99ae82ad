package kvctl.node.kv;

import java.util.Locale;
import kvctl.protocol.ShardStatus;

/**
 * An immutable summary of one shard, taken from a replica's applied state.
 *
 * @param configNumber the number of the configuration that put the shard into this status, or 0 if the group never
 *     owned it
 * @param peerGroupId the other group of the migration in progress, or 0 if there is none or the shard had no previous
 *     owner
 * @param cursor while the shard is being received, the position from which to request the next chunk; otherwise empty
 * @param estimatedKeys an estimate of the number of keys, which is not replicated; 0 until it has been received
 *     completely
 * @param estimatedBytes an estimate of the size of the keys and values; 0 until the shard has been received completely
 * @param reads the number of reads that this replica has served since the state machine was opened; not replicated
 * @param writes the number of writes that this replica has applied since the state machine was opened; not replicated
 * @param copiedBytes the size of the keys and values received so far; 0 in the source group
 * @param totalBytes the approximate size of the keys and values being migrated, or 0 if the shard is not migrating
 * @param isDeleting whether some of the rows that a finished or cancelled migration has left are still to be deleted
 */
public record ShardState(
        int shardId,
        Status status,
        long configNumber,
        int peerGroupId,
        byte[] cursor,
        long estimatedKeys,
        long estimatedBytes,
        long reads,
        long writes,
        long copiedBytes,
        long totalBytes,
        boolean isDeleting) {
    /** Returns this state as it is reported to clients. */
    public ShardStatus toStatus(int groupId, String waitsFor) {
        return new ShardStatus(
                shardId,
                groupId,
                status.name().toLowerCase(Locale.ROOT),
                configNumber,
                peerGroupId,
                estimatedKeys,
                estimatedBytes,
                reads,
                writes,
                copiedBytes,
                totalBytes,
                waitsFor);
    }

    /**
     * The life cycle of a shard within a group. The ordinals are stored on disk, so never reorder the constants, and
     * add new ones at the end.
     */
    public enum Status {
        /** The group serves reads and writes for the shard. */
        SERVING,
        /** The group still serves the shard, and also records each write for the target group that is copying it. */
        COPYING,
        /**
         * The group no longer serves the shard, and the remaining changes are being transferred (HAZARDS G5). The shard
         * stays in this status while its rows are deleted.
         */
        FROZEN,
        /** The group is receiving the shard's rows and does not serve it yet. */
        RECEIVING,
        /**
         * The group does not hold the shard. The configuration number is retained, so that delayed commands from an
         * earlier period of ownership have no effect (HAZARDS G9).
         */
        GONE
    }
}
