package kvctl.storage.upgrade;

import java.util.ArrayList;
import java.util.List;
import kvctl.raft.Entry;
import kvctl.storage.common.RowVisitor;
import kvctl.storage.wal.RecordCodec;

/**
 * Reads a Raft log of format 2 or 3 from the rows of its table, in index order, and locates corrupt or missing entries.
 */
final class LegacyLogReader implements RowVisitor {
    private final RecordCodec codec;
    private final long start;
    private final long lastApplied;
    private final List<Entry> entries = new ArrayList<>();
    private long lastReadIndex;
    private boolean hasCorruptAppliedEntry;
    private long firstCorruptIndex;

    /**
     * Creates a reader for the log of one group.
     *
     * @param start rows up to this index are no longer part of the log
     * @param lastApplied entries up to this index have been applied to the state machine
     */
    LegacyLogReader(RecordCodec codec, long start, long lastApplied) {
        this.codec = codec;
        this.start = start;
        this.lastApplied = lastApplied;
        this.lastReadIndex = start;
    }

    @Override
    public boolean visitRow(byte[] key, byte[] value) {
        long index = RecordCodec.decodeLogIndexKey(key);
        if (index <= start) {
            return true;
        }
        if (index != lastReadIndex + 1) {
            recordCorruptRange(lastReadIndex + 1, index - 1);
        }
        lastReadIndex = index;
        Entry entry = codec.decodeEntry(index, value);
        if (entry == null) {
            recordCorruptRange(index, index);
        } else if (firstCorruptIndex == 0) {
            entries.add(entry);
        }
        return true;
    }

    /** Records that the entries {@code from} to {@code to} (inclusive) are corrupt or missing. */
    private void recordCorruptRange(long from, long to) {
        if (from <= lastApplied) {
            hasCorruptAppliedEntry = true;
            entries.clear();
        }
        if (to > lastApplied && firstCorruptIndex == 0) {
            firstCorruptIndex = Math.max(from, lastApplied + 1);
        }
    }

    /** Returns true if an entry that has already been applied is corrupt or missing. */
    boolean hasCorruptAppliedEntry() {
        return hasCorruptAppliedEntry;
    }

    /** Returns the index of the first corrupt or missing entry that has not been applied, or 0 if there is none. */
    long firstCorruptIndex() {
        return firstCorruptIndex;
    }

    /**
     * Returns the entries up to the first corrupt unapplied entry. They follow the log start, or the last applied entry
     * if {@link #hasCorruptAppliedEntry} is true.
     */
    List<Entry> entries() {
        if (hasCorruptAppliedEntry) {
            entries.removeIf(entry -> entry.index() <= lastApplied);
        }
        return entries;
    }
}
