package kvctl.node.kv;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Predicate;
import kvctl.node.kv.command.RestoreCommand;
import kvctl.node.memory.MemoryBudget;
import kvctl.protocol.AbsoluteExpiry;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Limits;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.raft.Invariant;
import kvctl.storage.GroupTables;
import kvctl.storage.common.CodeProbe;
import kvctl.storage.common.RowVisitor;
import org.jspecify.annotations.Nullable;

/**
 * The table of key-value rows. Every change passes through it, except the deletion of a migrated shard. It keeps the
 * shard's counters, the expiry index and the watch events consistent with the rows. All keys passed to this class
 * include the shard prefix.
 *
 * <p>A key is expired as soon as the shard clock reaches its expiry time. Its row is deleted then or later, because
 * each log entry deletes only a bounded number of rows (HAZARDS T3). To find those rows, the expiry index (the table
 * {@code ends}) has an empty row for each key with a TTL, keyed by shard (2 bytes), expiry time (8 bytes) and key.
 * An {@link AbsoluteExpiry} refers to the shard's wall clock instead. These sort after all others, so each shard's
 * index consists of two ranges, which are swept separately.
 */
final class KeyTable {
    private static final int EXPIRY_OFFSET = ShardMetadata.PREFIX_BYTES;
    private static final int KEY_OFFSET = EXPIRY_OFFSET + Long.BYTES;
    private static final byte[] EMPTY = new byte[0];

    /**
     * A log entry stops deleting expired keys after this many bytes, because it has to read each row that it deletes.
     */
    private static final int MAX_SWEEP_BYTES = 4 << 20;

    /** The number of keys that each put adds to an incomplete {@link ExpiringKeyFilter}. */
    private static final int FILTER_KEYS_PER_PUT = 16;

    /** Limits the growth of a filter in proportion to its shard's current key count. */
    private static final int MAX_FILTER_BYTES_PER_KEY = 16;

    private final ShardMetadataTable shards;
    private final GroupTables.Table kv;
    private final GroupTables.Table expiryIndex;
    private final ShardCounts counts;
    private final KvRowCodec rows;
    private final MigrationChangeLog changeLog;
    private final WatchEventBuffer events;

    /** A filter grows only up to an equal share of this budget. It does not shrink when its group gains shards. */
    private long maxFilterBytesPerGroup = Long.MAX_VALUE;

    /**
     * True once this replica has read or written a large row. Until then, most writes need no estimate of their cost.
     */
    private boolean hasSeenLargeRow;

    KeyTable(
            GroupTables tables,
            ShardMetadataTable shards,
            ShardCounts counts,
            KvRowCodec rows,
            MigrationChangeLog changeLog,
            WatchEventBuffer events) {
        this.kv = tables.table("kv");
        this.expiryIndex = tables.table("ends");
        this.shards = shards;
        this.counts = counts;
        this.rows = rows;
        this.changeLog = changeLog;
        this.events = events;
    }

    /** Returns the row of a key, or null if the key does not exist or has expired. */
    byte @Nullable [] read(ShardMetadata shard, byte[] key) {
        byte[] row = readStoredRow(key);
        return shard.isExpired(KvRowCodec.expiryMs(row)) ? null : row;
    }

    /**
     * Returns the row of a key like {@link #read}, for a caller that may write the key next. If the key has expired,
     * its row is deleted first.
     */
    byte @Nullable [] readForUpdate(ShardMetadata shard, byte[] key) {
        byte[] row = readStoredRow(key);
        if (!shard.isExpired(KvRowCodec.expiryMs(row))) {
            return row;
        }
        deleteExpired(shard, key, row);
        return null;
    }

    /** Returns the row of a key even if it has expired, or null if there is none. */
    byte @Nullable [] readStoredRow(byte[] key) {
        byte[] row = kv.get(key);
        hasSeenLargeRow |= row != null && row.length > MemoryBudget.MAX_SMALL_BYTES;
        return row == null ? null : rows.verifyChecksum(key, row);
    }

    /** Returns the size of a key's row without reading it, or 0 if there is none. The key has no shard prefix. */
    int rowBytes(ShardMetadata shard, byte[] plainKey) {
        byte[] key = ShardMetadata.rowKey(shard.id, plainKey);
        AppendedRow appended = findAppendedRow(key);
        return appended != null ? appended.length() : Math.max(0, kv.valueLength(key));
    }

    /** Returns the row of a key, even if it has expired, if it is large and its last change was a recent append. */
    private @Nullable AppendedRow findAppendedRow(byte[] key) {
        return hasSeenLargeRow && kv.findDeferred(key) instanceof AppendedRow row ? row : null;
    }

    /** Implements {@link WriteApplier#estimateReadBytes}. */
    long estimateReadBytes(ShardMetadata shard, Request write) {
        if (write instanceof Request.Put put) {
            // Puts share log entries, so the work of one entry depends on this estimate. It must also hold for replicas
            // whose filter is less selective.
            boolean mayRead = shard.hasExpiringKeys()
                    && (hasSeenLargeRow
                            || shard.local.expiringKeys == null
                            || shard.local.expiringKeys.mayContain(put.key(), 0));
            return mayRead ? rowBytes(shard, put.key()) : 0;
        }
        if (!hasSeenLargeRow || write instanceof Request.Restore) {
            return 0;
        }
        List<byte[]> plainKeys =
                write instanceof Request.Transact transact ? transact.txn().keys() : List.of(write.key());
        return plainKeys.stream()
                .mapToLong(plainKey -> rowBytes(shard, plainKey))
                .sum();
    }

    void limitFilters(long bytes) {
        maxFilterBytesPerGroup = bytes;
    }

    /**
     * Writes a value without a TTL and gives it the shard's next version. This is a blind write, unless the old
     * row may have a TTL.
     */
    void put(ShardMetadata shard, byte[] key, byte[] value) {
        if (mayHaveTtl(shard, key)) {
            byte[] old = readForUpdate(shard, key);
            shard.version++;
            replaceValue(shard, key, old, value, KvRowCodec.NO_EXPIRY);
        } else {
            shard.version++;
            byte[] row = rows.encodeRow(key, shard.version, KvRowCodec.NO_EXPIRY, value);
            counts.putAndCount(shard, key, row);
            publishPut(shard, key, row);
        }
    }

    /** Returns false if the key certainly has no TTL, and advances the filter that answers this question. */
    private boolean mayHaveTtl(ShardMetadata shard, byte[] key) {
        if (!shard.hasExpiringKeys()) {
            shard.local.expiringKeys = null;
            return false;
        }
        if (shard.local.expiringKeys == null || shard.local.expiringKeys.isWorthReplacing()) {
            shard.local.expiringKeys = new ExpiringKeyFilter(firstIndexKey(shard));
        }
        if (shard.local.expiringKeys.nextIndexKey() != null) {
            fillFilter(shard, shard.local.expiringKeys);
        }
        return shard.local.expiringKeys.mayContain(key, ShardMetadata.PREFIX_BYTES);
    }

    private void fillFilter(ShardMetadata shard, ExpiringKeyFilter filter) {
        CodeProbe.TTL_FILTER_REFILLED.hit();
        List<byte[]> indexKeys = new ArrayList<>();
        expiryIndex.scan(filter.nextIndexKey(), FILTER_KEYS_PER_PUT + 1, shard.limitToShard((indexKey, row) -> {
            rows.verifyChecksum(indexKey, row);
            return indexKeys.add(indexKey);
        }));
        byte[] next = indexKeys.size() > FILTER_KEYS_PER_PUT ? indexKeys.remove(FILTER_KEYS_PER_PUT) : null;
        long maxBytes = maxFilterBytes(shard);
        indexKeys.forEach(indexKey -> filter.add(indexKey, KEY_OFFSET, maxBytes));
        filter.setNextIndexKey(next);
    }

    private long maxFilterBytes(ShardMetadata shard) {
        return Math.min(
                maxFilterBytesPerGroup / shards.all().size(),
                MAX_FILTER_BYTES_PER_KEY * ShardCounts.estimate(shard).keys());
    }

    /**
     * Returns a lower bound on the shard's keys in the expiry index. It is where the last sweep stopped, because a scan
     * from the first key with that expiry time would have to skip all the rows that were just deleted (HAZARDS T3).
     */
    private static byte[] firstIndexKey(ShardMetadata shard) {
        return firstIndexKey(shard, shard.nextExpiryMs == KvRowCodec.NO_EXPIRY);
    }

    private static byte[] firstIndexKey(ShardMetadata shard, boolean isAbsolute) {
        byte[] stopKey = isAbsolute ? shard.local.nextAbsoluteExpiryKey : shard.local.nextExpiryKey;
        return stopKey != null ? stopKey : expiryIndexKey(shard.keyPrefix(), nextExpiry(shard, isAbsolute));
    }

    private static long nextExpiry(ShardMetadata shard, boolean isAbsolute) {
        return isAbsolute ? shard.nextAbsoluteExpiry : shard.nextExpiryMs;
    }

    /** Records where one range of the index begins. {@code indexKey} is null unless a sweep has stopped there. */
    private static void setNextExpiry(
            ShardMetadata shard, boolean isAbsolute, long expiryMs, byte @Nullable [] indexKey) {
        if (isAbsolute) {
            shard.nextAbsoluteExpiry = expiryMs;
            shard.local.nextAbsoluteExpiryKey = indexKey;
        } else {
            shard.nextExpiryMs = expiryMs;
            shard.local.nextExpiryKey = indexKey;
        }
    }

    /**
     * Writes a key's value and gives it the shard's current version, without incrementing that version.
     *
     * @param old the previous row, as returned by {@link #readForUpdate}
     */
    void replaceValue(ShardMetadata shard, byte[] key, byte @Nullable [] old, byte[] value, long expiryMs) {
        if (expiryMs != KvRowCodec.NO_EXPIRY && !shard.hasExpiringKeys()) {
            shard.local.expiringKeys = new ExpiringKeyFilter(null);
        }
        updateExpiryIndex(shard, key, KvRowCodec.expiryMs(old), expiryMs);
        replaceRow(shard, key, old, rows.encodeRow(key, shard.version, expiryMs, value));
    }

    /** Appends to the value of an existing key and keeps its TTL. The version is set as in {@link #replaceValue}. */
    void append(ShardMetadata shard, byte[] key, byte[] old, byte[] suffix) {
        if (old.length > MemoryBudget.MAX_SMALL_BYTES) {
            append(shard, key, new AppendedRow(key, old), suffix);
        } else {
            replaceRow(shard, key, old, rows.appendToRow(key, shard.version, old, suffix));
        }
    }

    /**
     * Appends to a value that is still an {@link AppendedRow}, without reading it, and gives it the shard's next version.
     *
     * @return the new size of the value, or -1 if nothing has changed and the caller must read the row
     */
    int tryExtendAppendedRow(ShardMetadata shard, byte[] key, byte[] suffix) {
        AppendedRow old = findAppendedRow(key);
        if (old == null
                || shard.isExpired(old.expiryMs())
                || old.valueBytes() + suffix.length > Limits.MAX_VALUE_BYTES) {
            return -1;
        }
        shard.version++;
        append(shard, key, old, suffix);
        return old.valueBytes() + suffix.length;
    }

    private void append(ShardMetadata shard, byte[] key, AppendedRow old, byte[] suffix) {
        AppendedRow row = old.append(rows, shard.version, suffix);
        kv.putDeferred(key, row);
        ShardCounts.remove(shard, key, old.length());
        ShardCounts.add(shard, key, row.length());
        events.addPut(shard, key, row);
    }

    private void replaceRow(ShardMetadata shard, byte[] key, byte @Nullable [] old, byte[] row) {
        kv.put(key, row);
        ShardCounts.remove(shard, key, old == null ? -1 : old.length);
        ShardCounts.add(shard, key, row.length);
        publishPut(shard, key, row);
    }

    private void publishPut(ShardMetadata shard, byte[] key, byte[] row) {
        hasSeenLargeRow |= row.length > MemoryBudget.MAX_SMALL_BYTES;
        events.add(shard, KeyEvent.Kind.PUT, key, row, KvRowCodec.valueOffset(row), shard.version);
    }

    /** Deletes a row and publishes a watch event for the deletion, with the shard's current version. */
    void delete(ShardMetadata shard, byte[] key, byte[] old) {
        delete(shard, key, old, KeyEvent.Kind.DELETE);
    }

    private void delete(ShardMetadata shard, byte[] key, byte[] old, KeyEvent.Kind eventKind) {
        kv.deleteExisting(key);
        updateExpiryIndex(shard, key, KvRowCodec.expiryMs(old), KvRowCodec.NO_EXPIRY);
        ShardCounts.remove(shard, key, old.length);
        events.add(shard, eventKind, key, EMPTY, 0, shard.version);
    }

    /** Lets the buffer of watch events grow to its full size, because a client has started to watch. */
    void enableWatchHistory() {
        events.enableLargerCapacity();
    }

    /** Publishes an event to watchers without modifying any row. */
    void publishWatchEvent(ShardMetadata shard, KeyEvent event) {
        events.add(shard, event.kind(), ShardMetadata.rowKey(shard.id, event.key()), event.value(), 0, event.version());
    }

    /**
     * Restores those keys from a backup that do not exist in the shard. Each is written like a put: it gets a new
     * version and produces a watch event.
     */
    CachedWriteResult restoreMissingKeys(ShardMetadata shard, RestoreCommand restore, long index) {
        if (restore.version() > shard.version) {
            shard.skipAheadToVersion(restore.version());
        }
        if (restore.rows().isEmpty()) {
            long keyCount = counts.exact(shard).keys();
            if (keyCount > 0) {
                return new CachedWriteResult(CachedWriteResult.UNCHANGED, keyCount, index, shard.version);
            }
        }
        int added = 0;
        for (Response.Row saved : restore.rows()) {
            byte[] key = ShardMetadata.rowKey(shard.id, saved.key());
            if (shard.hasExpiringKeys() ? readForUpdate(shard, key) == null : kv.valueLength(key) < 0) {
                if (restore.keepsVersions()) {
                    restoreWithSavedVersion(shard, key, saved);
                } else {
                    shard.version++;
                    replaceValue(shard, key, null, saved.value(), shard.expiryForTtl(saved.ttlMs()));
                }
                added++;
            }
        }
        return new CachedWriteResult(CachedWriteResult.WRITTEN, shard.version, index, added);
    }

    /**
     * Restores a key from a backup with its saved version, as older releases did, so that their log entries replay to
     * the same state.
     */
    private void restoreWithSavedVersion(ShardMetadata shard, byte[] key, Response.Row saved) {
        byte[] row = rows.encodeRow(key, saved.version(), shard.expiryForTtl(saved.ttlMs()), saved.value());
        kv.put(key, row);
        updateExpiryIndex(shard, key, KvRowCodec.NO_EXPIRY, KvRowCodec.expiryMs(row));
        ShardCounts.add(shard, key, row.length);
    }

    /**
     * Returns whether the key is stored with this version or an older one. An expired key still counts until its row is deleted, which
     * produces a watch event.
     */
    boolean isUnchangedSince(ShardMetadata shard, byte[] key, long version) {
        byte[] row = readStoredRow(key);
        return row != null && shard.keyVersionOf(row) <= version;
    }

    /**
     * Stores a row that was migrated from another group, or deletes it if {@code row} is null. The shard's counters are
     * not updated, because they arrive with the last chunk.
     */
    void installMigratedRow(ShardMetadata shard, byte[] key, byte @Nullable [] row) {
        updateExpiryIndex(
                shard,
                key,
                shard.hasExpiringKeys() ? KvRowCodec.expiryMs(readStoredRow(key)) : KvRowCodec.NO_EXPIRY,
                KvRowCodec.expiryMs(row));
        if (row == null) {
            kv.delete(key);
        } else {
            kv.put(key, row);
        }
    }

    private void updateExpiryIndex(ShardMetadata shard, byte[] key, long oldExpiryMs, long newExpiryMs) {
        if (oldExpiryMs != newExpiryMs && oldExpiryMs != KvRowCodec.NO_EXPIRY) {
            expiryIndex.deleteExisting(expiryIndexKey(key, oldExpiryMs));
        }
        if (oldExpiryMs != newExpiryMs && newExpiryMs != KvRowCodec.NO_EXPIRY) {
            byte[] indexKey = expiryIndexKey(key, newExpiryMs);
            rows.startRow();
            expiryIndex.put(indexKey, rows.finishRow(indexKey));
            if (shard.local.expiringKeys != null) {
                shard.local.expiringKeys.add(indexKey, KEY_OFFSET, maxFilterBytes(shard));
            }
            boolean isAbsolute = AbsoluteExpiry.isAbsolute(newExpiryMs);
            if (newExpiryMs <= nextExpiry(shard, isAbsolute)) {
                setNextExpiry(shard, isAbsolute, newExpiryMs, null);
            }
        }
    }

    private static byte[] expiryIndexKey(byte[] key, long expiryMs) {
        return ByteBuffer.allocate(key.length + Long.BYTES)
                .put(key, 0, ShardMetadata.PREFIX_BYTES)
                .putLong(expiryMs)
                .put(key, ShardMetadata.PREFIX_BYTES, key.length - ShardMetadata.PREFIX_BYTES)
                .array();
    }

    /**
     * Deletes the rows of up to {@code maxRows} expired keys in each range of the index, earliest expiry first, and
     * updates the shard's next expiry times.
     */
    void sweepExpired(ShardMetadata shard, int maxRows) {
        sweepExpired(shard, false, maxRows);
        sweepExpired(shard, true, maxRows);
    }

    private void sweepExpired(ShardMetadata shard, boolean isAbsolute, int maxRows) {
        if (nextExpiry(shard, isAbsolute) == KvRowCodec.NO_EXPIRY) {
            return;
        }
        List<byte[]> earliest = new ArrayList<>();
        Predicate<byte[]> isPastRange = indexKey -> !shard.containsRowKey(indexKey)
                || AbsoluteExpiry.isAbsolute(expiryMsFromIndexKey(indexKey)) != isAbsolute;
        expiryIndex.scan(firstIndexKey(shard, isAbsolute), RowVisitor.until(isPastRange, (indexKey, row) -> {
            rows.verifyChecksum(indexKey, row);
            earliest.add(indexKey);
            return earliest.size() <= maxRows && shard.isExpired(expiryMsFromIndexKey(indexKey));
        }));
        setNextExpiry(shard, isAbsolute, KvRowCodec.NO_EXPIRY, null);
        long bytes = 0;
        for (int i = 0; i < earliest.size(); i++) {
            byte[] indexKey = earliest.get(i);
            if (i == maxRows || bytes >= MAX_SWEEP_BYTES || !shard.isExpired(expiryMsFromIndexKey(indexKey))) {
                setNextExpiry(shard, isAbsolute, expiryMsFromIndexKey(indexKey), indexKey);
                return;
            }
            byte[] key = ShardMetadata.rowKey(shard.id, Arrays.copyOfRange(indexKey, KEY_OFFSET, indexKey.length));
            byte[] row = readStoredRow(key);
            Invariant.check(
                    KvRowCodec.expiryMs(row) == expiryMsFromIndexKey(indexKey),
                    "the expiry index matches the key's row",
                    shard.id,
                    expiryMsFromIndexKey(indexKey));
            deleteExpired(shard, key, row);
            bytes += row.length;
        }
    }

    private static long expiryMsFromIndexKey(byte[] indexKey) {
        return ByteBuffer.wrap(indexKey).getLong(EXPIRY_OFFSET);
    }

    private void deleteExpired(ShardMetadata shard, byte[] key, byte[] row) {
        shard.version++;
        delete(shard, key, row, KeyEvent.Kind.EXPIRE);
        if (shard.status == ShardState.Status.COPYING) {
            changeLog.recordKeyChange(shard, Arrays.copyOfRange(key, ShardMetadata.PREFIX_BYTES, key.length));
        }
    }
}
