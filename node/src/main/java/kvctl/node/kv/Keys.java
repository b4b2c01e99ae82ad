package kvctl.node.kv;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import kvctl.node.kv.command.RestoreCommand;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Response;
import kvctl.raft.Invariant;
import kvctl.storage.Tables;

/**
 * The one way by which the row of a key changes. It keeps in step with the row: the counts of its shard, the table of ends, and the
 * events for those who watch. All keys here have their shard before them.
 *
 * <p>A key is gone once its shard's time has reached its end. Its row is deleted then or later, a bounded number with each entry
 * (HAZARDS T3). To find them, the table of ends has an empty row for each: its key is shard (2), end (8), key.
 */
final class Keys {
    private static final int END_AT = Shard.KEY_BYTES;
    private static final int KEY_AT = END_AT + Long.BYTES;
    private static final byte[] NOTHING = new byte[0];

    /** One entry stops deleting ended keys at so many bytes, since it has to read them. */
    private static final int SWEEP_BYTES = 4 << 20;

    private final Tables.Table kv;
    private final Tables.Table ends;
    private final KvRows rows;
    private final MigrationChangeLog changes;
    private final RecentEvents events;

    /** Bytes of all rows that were read so far. A small entry that reads a large row may write one, too. */
    long readBytes;

    Keys(Tables tables, KvRows rows, MigrationChangeLog changes, RecentEvents events) {
        this.kv = tables.table("kv");
        this.ends = tables.table("ends");
        this.rows = rows;
        this.changes = changes;
        this.events = events;
    }

    /** The row of a key; null if there is none, or if the key has ended. */
    byte[] read(Shard shard, byte[] key) {
        byte[] row = stored(key);
        return KvRows.endMs(row) <= shard.timeMs ? null : row;
    }

    /** As {@link #read}, for one who may write the key next: the row of an ended key is deleted first. */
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

    /** Writes a value without an end under the next version. Unless keys end in the shard, it need not read what it replaces. */
    void put(Shard shard, byte[] key, byte[] value) {
        if (shard.hasEnds()) {
            byte[] old = readToWrite(shard, key);
            shard.version++;
            replace(shard, key, old, value, KvRows.NEVER);
        } else {
            shard.version++;
            store(shard, key, kv.length(key), value, KvRows.NEVER);
        }
    }

    /**
     * Writes a value under the version that the shard has.
     *
     * @param old as {@link #readToWrite} told it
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

    /** Deletes a row under the version that the shard has. */
    void delete(Shard shard, byte[] key, byte[] old) {
        delete(shard, key, old, KeyEvent.Kind.DELETE);
    }

    private void delete(Shard shard, byte[] key, byte[] old, KeyEvent.Kind why) {
        kv.delete(key);
        moveEnd(shard, key, KvRows.endMs(old), KvRows.NEVER);
        count(shard, key, old.length, -1);
        events.add(shard, why, key, NOTHING, 0, shard.version);
    }

    /** Tells those who watch of an event that changes no row here. */
    void tell(Shard shard, KeyEvent event) {
        events.add(shard, event.kind(), Shard.rowKey(shard.id, event.key()), event.value(), 0, event.version());
    }

    /** Restores the keys of a backup that do not exist. Each is written like a put: it takes a new version and produces an event. */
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
            if (shard.hasEnds() ? readToWrite(shard, key) == null : kv.length(key) < 0) {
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

    /** Returns whether the key is stored with this version. An expired key counts until its deletion, which produces an event. */
    boolean hasVersion(Shard shard, byte[] key, long version) {
        byte[] row = stored(key);
        return row != null && shard.versionOf(row) == version;
    }

    /** Stores a row that comes from another group, which sends the counts later; null: there is none any more. */
    void take(Shard shard, byte[] key, byte[] row) {
        moveEnd(shard, key, shard.hasEnds() ? KvRows.endMs(stored(key)) : KvRows.NEVER, KvRows.endMs(row));
        if (row == null) {
            kv.delete(key);
        } else {
            kv.put(key, row);
        }
    }

    /** @param rowBytes -1 if there is no row */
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

    /** Deletes the rows of the keys that ended first, and finds the next end. */
    void sweep(Shard shard, int mostRows) {
        if (!shard.hasEnds()) {
            return;
        }
        List<byte[]> first = new ArrayList<>();
        // A scan from the first key of that end would pass all the rows of it that were just deleted (HAZARDS T3).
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
