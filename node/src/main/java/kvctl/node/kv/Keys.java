package kvctl.node.kv;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import kvctl.node.kv.command.RestoreCommand;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Response;
import kvctl.raft.Invariant;
import kvctl.storage.GroupTables;

/**
 * The table of key-value rows, and the only code that modifies them. It keeps the shard's counters, the expiry index
 * and the watch events consistent with the rows. All keys passed to this class include the shard prefix.
 *
 * <p>A key is expired as soon as the shard clock reaches its expiry time. Its row is deleted then or later, because
 * each log entry deletes only a bounded number of rows (HAZARDS T3). To find those rows, the expiry index (the table
 * {@code ends}) has an empty row for each key with a TTL, keyed by shard (2 bytes), expiry time (8 bytes) and key.
 */
final class Keys {
    private static final int END_AT = Shard.KEY_BYTES;
    private static final int KEY_AT = END_AT + Long.BYTES;
    private static final byte[] NOTHING = new byte[0];

    /**
     * A log entry stops deleting expired keys after this many bytes, because it has to read each row that it deletes.
     */
    private static final int SWEEP_BYTES = 4 << 20;

    private final GroupTables.Table kv;
    private final GroupTables.Table ends;
    private final KvRows rows;
    private final MigrationChangeLog changes;
    private final RecentEvents events;

    /**
     * The total size of all rows read so far. It is used to limit batches, because a small log entry that reads a large
     * row may also rewrite it.
     */
    long readBytes;

    Keys(GroupTables tables, KvRows rows, MigrationChangeLog changes, RecentEvents events) {
        this.kv = tables.table("kv");
        this.ends = tables.table("ends");
        this.rows = rows;
        this.changes = changes;
        this.events = events;
    }

    /** Returns the row of a key, or null if the key does not exist or has expired. */
    byte[] read(Shard shard, byte[] key) {
        byte[] row = stored(key);
        return KvRows.endMs(row) <= shard.timeMs ? null : row;
    }

    /**
     * Returns the row of a key like {@link #read}, for a caller that may write the key next. If the key has expired,
     * its row is deleted first.
     */
    byte[] readToWrite(Shard shard, byte[] key) {
        byte[] row = stored(key);
        if (KvRows.endMs(row) > shard.timeMs) {
            return row;
        }
        expire(shard, key, row);
        return null;
    }

    private byte[] stored(byte[] key) {
        byte[] row = kv.get(key);
        readBytes += row == null ? 0 : row.length;
        return row == null ? null : rows.checked(key, row);
    }

    /**
     * Writes a value without a TTL under the shard's next version. The old row is read only if the shard may contain
     * keys with a TTL.
     */
    void put(Shard shard, byte[] key, byte[] value) {
        if (shard.hasEnds()) {
            byte[] old = readToWrite(shard, key);
            shard.version++;
            replace(shard, key, old, value, KvRows.NEVER);
        } else {
            shard.version++;
            store(shard, key, kv.valueLength(key), value, KvRows.NEVER);
        }
    }

    /**
     * Writes a value under the shard's current version.
     *
     * @param old the previous row, as returned by {@link #readForUpdate}
     */
    void replace(Shard shard, byte[] key, byte[] old, byte[] value, long endMs) {
        moveEnd(shard, key, KvRows.endMs(old), endMs);
        store(shard, key, old == null ? -1 : old.length, value, endMs);
    }

    private void store(Shard shard, byte[] key, int oldBytes, byte[] value, long endMs) {
        byte[] row = rows.value(key, shard.version, endMs, value);
        kv.put(key, row);
        count(shard, key, oldBytes, -1);
        count(shard, key, row.length, 1);
        events.add(shard, KeyEvent.Kind.PUT, key, row, KvRows.valueAt(row), shard.version);
    }

    /** Deletes a row and records the deletion under the shard's current version. */
    void delete(Shard shard, byte[] key, byte[] old) {
        delete(shard, key, old, KeyEvent.Kind.DELETE);
    }

    private void delete(Shard shard, byte[] key, byte[] old, KeyEvent.Kind why) {
        kv.delete(key);
        moveEnd(shard, key, KvRows.endMs(old), KvRows.NEVER);
        count(shard, key, old.length, -1);
        events.add(shard, why, key, NOTHING, 0, shard.version);
    }

    /** Publishes an event to watchers without modifying any row. */
    void tell(Shard shard, KeyEvent event) {
        events.add(shard, event.kind(), Shard.rowKey(shard.id, event.key()), event.value(), 0, event.version());
    }

    /**
     * Restores those keys from a backup that do not exist in the shard. Each is written like a put: it gets a new
     * version and produces a watch event.
     */
    CachedResult restore(Shard shard, RestoreCommand restore, long index) {
        if (restore.version() > shard.version) {
            shard.jumpToVersion(restore.version());
        }
        if (restore.rows().isEmpty() && shard.keys > 0) {
            return new CachedResult(CachedResult.UNCHANGED, shard.keys, index, shard.version);
        }
        int added = 0;
        for (Response.Row saved : restore.rows()) {
            byte[] key = Shard.rowKey(shard.id, saved.key());
            if (shard.hasEnds() ? readToWrite(shard, key) == null : kv.valueLength(key) < 0) {
                if (restore.keepsVersions()) {
                    restoreWithSavedVersion(shard, key, saved);
                } else {
                    shard.version++;
                    replace(shard, key, null, saved.value(), shard.endAfter(saved.ttlMs()));
                }
                added++;
            }
        }
        return new CachedResult(CachedResult.WRITTEN, shard.version, index, added);
    }

    /** Restores a key as older releases did, so that their log entries replay to the same state. */
    private void restoreWithSavedVersion(Shard shard, byte[] key, Response.Row saved) {
        byte[] row = rows.value(key, saved.version(), shard.endAfter(saved.ttlMs()), saved.value());
        kv.put(key, row);
        moveEnd(shard, key, KvRows.NEVER, KvRows.endMs(row));
        count(shard, key, row.length, 1);
    }

    /**
     * Returns whether the key is stored with this version. An expired key still counts until its row is deleted, which
     * produces a watch event.
     */
    boolean hasVersion(Shard shard, byte[] key, long version) {
        byte[] row = stored(key);
        return row != null && shard.versionOf(row) == version;
    }

    /**
     * Stores a row that was migrated from another group, or deletes it if {@code row} is null. The shard's counters are
     * not updated, because they arrive with the last chunk.
     */
    void take(Shard shard, byte[] key, byte[] row) {
        moveEnd(shard, key, shard.hasEnds() ? KvRows.endMs(stored(key)) : KvRows.NEVER, KvRows.endMs(row));
        if (row == null) {
            kv.delete(key);
        } else {
            kv.put(key, row);
        }
    }

    /**
     * Adds a row to the shard's key count and size ({@code sign} is 1), or subtracts it ({@code sign} is -1).
     *
     * @param rowBytes the size of the row, or -1 if there is no row
     */
    private static void count(Shard shard, byte[] key, int rowBytes, int times) {
        if (rowBytes >= 0) {
            shard.keys += times;
            shard.bytes += times * KvRows.sizeBytes(key, rowBytes);
        }
    }

    private void moveEnd(Shard shard, byte[] key, long fromMs, long toMs) {
        if (fromMs != toMs && fromMs != KvRows.NEVER) {
            ends.delete(endKey(key, fromMs));
        }
        if (fromMs != toMs && toMs != KvRows.NEVER) {
            byte[] endKey = endKey(key, toMs);
            rows.begin();
            ends.put(endKey, rows.sealed(endKey));
            if (toMs <= shard.nextEndMs) {
                shard.nextEndMs = toMs;
                shard.nextEndKey = null;
            }
        }
    }

    private static byte[] endKey(byte[] key, long endMs) {
        return ByteBuffer.allocate(key.length + Long.BYTES)
                .put(key, 0, Shard.KEY_BYTES)
                .putLong(endMs)
                .put(key, Shard.KEY_BYTES, key.length - Shard.KEY_BYTES)
                .array();
    }

    /**
     * Deletes the rows of up to {@code maxRows} expired keys, earliest expiry first, and updates the shard's next
     * expiry time.
     */
    void sweep(Shard shard, int mostRows) {
        if (!shard.hasEnds()) {
            return;
        }
        List<byte[]> first = new ArrayList<>();
        // Resume where the last sweep stopped. A scan from the first key with that expiry time would have to skip all
        // the rows that were just deleted (HAZARDS T3).
        byte[] from = shard.nextEndKey != null ? shard.nextEndKey : endKey(shard.key(), shard.nextEndMs);
        ends.scan(from, (endKey, row) -> {
            if (!shard.owns(endKey)) {
                return false;
            }
            rows.checked(endKey, row);
            first.add(endKey);
            return first.size() <= mostRows && endMs(endKey) <= shard.timeMs;
        });
        shard.nextEndMs = KvRows.NEVER;
        long bytes = 0;
        for (int i = 0; i < first.size(); i++) {
            byte[] endKey = first.get(i);
            if (i == mostRows || bytes >= SWEEP_BYTES || endMs(endKey) > shard.timeMs) {
                shard.nextEndMs = endMs(endKey);
                shard.nextEndKey = endKey;
                return;
            }
            byte[] key = Shard.rowKey(shard.id, Arrays.copyOfRange(endKey, KEY_AT, endKey.length));
            byte[] row = stored(key);
            Invariant.check(KvRows.endMs(row) == endMs(endKey), "an end belongs to its key", shard.id, endMs(endKey));
            expire(shard, key, row);
            bytes += row.length;
        }
    }

    private static long endMs(byte[] endKey) {
        return ByteBuffer.wrap(endKey).getLong(END_AT);
    }

    private void expire(Shard shard, byte[] key, byte[] row) {
        shard.version++;
        delete(shard, key, row, KeyEvent.Kind.EXPIRE);
        if (shard.status == ShardState.Status.COPYING) {
            changes.noteKey(shard, Arrays.copyOfRange(key, Shard.KEY_BYTES, key.length));
        }
    }
}
