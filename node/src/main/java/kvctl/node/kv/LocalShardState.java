package kvctl.node.kv;

import java.util.HashMap;
import java.util.Map;
import kvctl.storage.common.Prefetch;
import org.jspecify.annotations.Nullable;

/**
 * The state that one replica keeps for a shard in addition to the replicated {@link ShardMetadata}. It differs between
 * replicas and is lost in a restart, so neither the replicated state nor the result of a write may depend on it
 * (HAZARDS R15). The tally is stored in the shard's row, but only after the storage has corrected it to the exact
 * totals.
 */
final class LocalShardState {
    /** The running totals from which {@link ShardCounts} derives the shard's key count and size. */
    final ShardCounts.Tally tally = new ShardCounts.Tally();

    /** Whether the shard has changes that have not been written to its row yet. */
    boolean dirty;

    /** The number of reads served since the state machine was opened. */
    long reads;

    /** The number of writes applied since the state machine was opened. */
    long writes;

    /**
     * The last key that DROP commands have deleted, by table name. A frozen shard receives no writes, so none of its
     * remaining rows precede this key.
     */
    final Map<String, byte[]> lastDroppedKeys = new HashMap<>();

    /** The prefetch for the next DROP command, or null if none has started. */
    @Nullable
    Prefetch nextDrop;

    /** The index of the shard's sessions, or null until the {@link SessionTable} needs it. */
    @Nullable
    ShardSessionIndex sessions;

    /**
     * The expiry index key at which the last deletion of expired keys stopped, or null if an index entry may precede
     * it.
     */
    byte @Nullable [] nextExpiryKey;

    /** The counterpart of {@link #nextExpiryKey} for absolute expiry times. */
    byte @Nullable [] nextAbsoluteExpiryKey;

    /** The keys that may have a TTL, or null until a put needs to know them. */
    @Nullable
    ExpiringKeyFilter expiringKeys;

    /** A lower bound on how far the shard clock is ahead of this node's clock. */
    long clockOffsetMs;

    /** The Raft term in which this replica, as leader, issued timestamps for the shard. */
    long timestampTerm;

    /** The shard's recent watch events. */
    WatchEventBuffer.ShardEventBuffer events = new WatchEventBuffer.ShardEventBuffer(0);
}
