package kvctl.node.kv;

import java.util.Collection;
import kvctl.protocol.ProtocolException;
import kvctl.storage.CountedTable;
import kvctl.storage.GroupTables;
import kvctl.storage.common.DiskWaitTimer;
import kvctl.storage.memtable.ReplacedRows;

/**
 * Maintains each shard's key count and size, and offers them in two forms:
 *
 * <ul>
 * <li>{@link #exact} is equal on all replicas. It takes a lookup for each of the shard's blind writes that is not
 *     flushed yet, so it may be slow. Replicated state and the results of requests use only this form.
 * <li>{@link #estimate} is immediate, but differs between replicas. It is for reports and heuristics. It may
 *     become replicated state only inside a log entry, as the progress of a migration does.
 * </ul>
 *
 * <p>The reason is that a put is a <em>blind write</em>: it does not read the row that it replaces, and so counts its
 * key as new. The {@link CountedTable} finds the replaced rows later, and both forms subtract them.
 */
final class ShardCounts {
    /**
     * The number of puts that read their old row after {@link #prepareExact} could not finish. Otherwise new blind
     * writes could arrive faster than the lookups catch up.
     */
    private static final int NON_BLIND_PUTS_WHILE_PREPARING = 4096;

    /** The lookups per memtable after which {@link #prepareExact} checks how long it has waited for the disk. */
    private static final int LOOKUPS_PER_STEP = 16;

    /** The steps in one call of {@link #prepareExact}, which then takes about a millisecond. */
    private static final int MAX_STEPS = 8;

    /**
     * A group that is n times this size gets an n-th of the lookups of a report, down to {@link #MAX_LOOKUP_DIVISOR}.
     */
    private static final long SMALL_GROUP_BYTES = 16 << 20;

    private static final int MAX_LOOKUP_DIVISOR = 8;

    private final GroupTables tables;
    private final GroupTables.Table kv;
    private final CountedTable countedKv;

    /** A number of keys, and the total size of those keys and their values. */
    record Totals(long keys, long bytes) {
        static final Totals ZERO = new Totals(0, 0);
    }

    /**
     * An approximation of {@link Totals}. It is a separate type, so that it cannot be passed where those are needed.
     */
    record Estimate(long keys, long bytes) {}

    /** The running totals of one shard. They are too high by the rows that blind writes have replaced. */
    static final class Tally {
        private long keys;
        private long bytes;

        /** The latest result of looking for replaced rows, which may be outdated or sampled. */
        private ReplacedRows knownReplaced = ReplacedRows.NONE;

        private int nonBlindPutsRemaining;

        /** Returns the totals to write to the shard's row, from which the storage subtracts the replaced rows. */
        Totals totalsForSummaryRow() {
            return new Totals(keys, bytes);
        }

        /** Takes the totals that the storage has returned in the shard's row. {@link #onLoaded} must follow. */
        void loadFromSummaryRow(Totals totals) {
            keys = totals.keys;
            bytes = totals.bytes;
        }

        private Totals minus(ReplacedRows replaced) {
            return new Totals(keys - replaced.rows(), bytes - KvRowCodec.sizeBytes(replaced));
        }
    }

    ShardCounts(GroupTables tables) {
        this.tables = tables;
        kv = tables.table("kv");
        countedKv = tables.countedTable("kv", "shards", ShardCounts::subtractFromShardRow);
    }

    // --- Reading the counts ---

    /** Returns the shard's exact totals. */
    Totals exact(ShardMetadata shard) {
        return shard.local.tally.minus(findReplacedRows(shard, Integer.MAX_VALUE));
    }

    /**
     * Does a bounded part of the lookups that {@link #exact} needs, and returns true if none remain. Repeating the call
     * spreads that work over several iterations of the event loop.
     */
    boolean prepareExact(ShardMetadata shard) {
        DiskWaitTimer timer = tables.startDiskWaitTimer();
        boolean isDone = false;
        for (int step = 0; step < MAX_STEPS && !isDone && !timer.isExpired(); step++) {
            isDone = findReplacedRows(shard, LOOKUPS_PER_STEP).isExact();
        }
        shard.local.tally.nonBlindPutsRemaining = isDone ? 0 : NON_BLIND_PUTS_WHILE_PREPARING;
        return isDone;
    }

    /** Returns an estimate of the shard's totals without any lookup. It is never negative. */
    static Estimate estimate(ShardMetadata shard) {
        Totals totals = shard.local.tally.minus(shard.local.tally.knownReplaced);
        return new Estimate(Math.max(0, totals.keys), Math.max(0, totals.bytes));
    }

    /**
     * Improves the estimates of a group's shards, with an equal share of the lookups each. A large group gets fewer
     * lookups: they miss the engine's cache and block the event loop for longer, and its unflushed puts are a smaller
     * part of its counts.
     */
    void refreshEstimates(Collection<ShardMetadata> shards, int maxLookups) {
        long groupBytes =
                shards.stream().mapToLong(shard -> estimate(shard).bytes).sum();
        int divisor = (int) Math.max(1, Math.min(MAX_LOOKUP_DIVISOR, groupBytes / SMALL_GROUP_BYTES));
        DiskWaitTimer timer = tables.startDiskWaitTimer();
        for (ShardMetadata shard : shards) {
            findReplacedRows(shard, timer.isExpired() ? 0 : Math.max(1, maxLookups / divisor / shards.size()));
        }
    }

    private ReplacedRows findReplacedRows(ShardMetadata shard, int maxLookups) {
        shard.local.tally.knownReplaced = countedKv.replacedRows(shard.id, maxLookups);
        return shard.local.tally.knownReplaced;
    }

    // --- Changing the counts ---

    /**
     * Stores and counts a row whose predecessor the caller has not read. It is a blind write, except after {@link
     * #prepareExact}.
     */
    void putAndCount(ShardMetadata shard, byte[] key, byte[] row) {
        if (shard.local.tally.nonBlindPutsRemaining > 0) {
            shard.local.tally.nonBlindPutsRemaining--;
            remove(shard, key, kv.valueLength(key));
            kv.put(key, row);
        } else {
            remove(shard, key, countedKv.putBlind(key, row));
        }
        add(shard, key, row.length);
    }

    static void add(ShardMetadata shard, byte[] key, int rowBytes) {
        shard.local.tally.keys++;
        shard.local.tally.bytes += KvRowCodec.sizeBytes(key, rowBytes);
    }

    /** Subtracts a row from the shard's counts. A {@code rowBytes} of -1 denotes a missing row and has no effect. */
    static void remove(ShardMetadata shard, byte[] key, int rowBytes) {
        if (rowBytes >= 0) {
            shard.local.tally.keys--;
            shard.local.tally.bytes -= KvRowCodec.sizeBytes(key, rowBytes);
        }
    }

    /** Sets the exact totals of a shard whose rows were written or deleted without being counted. */
    void set(ShardMetadata shard, Totals exact) {
        ReplacedRows replaced = findReplacedRows(shard, Integer.MAX_VALUE);
        shard.local.tally.keys = exact.keys + replaced.rows();
        shard.local.tally.bytes = exact.bytes + KvRowCodec.sizeBytes(replaced);
    }

    /**
     * Initializes a shard that was just read from its row. The storage has subtracted the replaced rows from that row,
     * and will do so again after the next write, so they are added back.
     */
    void onLoaded(ShardMetadata shard) {
        set(shard, shard.local.tally.totalsForSummaryRow());
    }

    private static byte[] subtractFromShardRow(byte[] key, byte[] row, ReplacedRows replaced) {
        KvRowCodec rows = new KvRowCodec();
        try {
            ShardMetadata shard = ShardMetadata.readFrom(key, rows.openReader(key, row));
            shard.local.tally.loadFromSummaryRow(shard.local.tally.minus(replaced));
            shard.writeTo(rows.startRow());
            return rows.finishRow(key);
        } catch (ProtocolException e) {
            throw new IllegalStateException("cannot decode a shard row: " + e.getMessage(), e);
        }
    }
}
