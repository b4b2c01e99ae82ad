package kvctl.storage;

import java.util.ArrayList;
import java.util.List;
import kvctl.raft.Entry;

/**
 * Reads a Raft log of format 2 or 3 from the rows of its table, in index order, and locates corrupt or missing entries.
 */
final class LogReader implements RowVisitor {
    private final Records records;
    private final long start;
    private final long lastApplied;
    private final List<Entry> entries = new ArrayList<>();
    private long lastStored;
    private boolean damagedApplied;
    private long damagedAt;

    /**
     * Creates a reader for the log of one group.
     *
     * @param start rows up to this index are no longer part of the log
     * @param lastApplied entries up to this index have been applied to the state machine
     */
    LogReader(Records records, long start, long lastApplied) {
        this.records = records;
        this.start = start;
        this.lastApplied = lastApplied;
        this.lastStored = start;
    }

    @Override
    public boolean row(byte[] key, byte[] value) {
        long index = Records.index(key);
        if (index <= start) {
            return true;
        }
        if (index != lastStored + 1) {
            note(lastStored + 1, index - 1);
        }
        lastStored = index;
        Entry entry = records.log(index, value);
        if (entry == null) {
            note(index, index);
        } else if (damagedAt == 0) {
            entries.add(entry);
        }
        return true;
    }

    /** Records that the entries {@code from} to {@code to} (inclusive) are corrupt or missing. */
    private void note(long from, long to) {
        if (from <= lastApplied) {
            damagedApplied = true;
            entries.clear();
        }
        if (to > lastApplied && damagedAt == 0) {
            damagedAt = Math.max(from, lastApplied + 1);
        }
    }

    /** Returns true if an entry that has already been applied is corrupt or missing. */
    boolean damagedApplied() {
        return damagedApplied;
    }

    /** Returns the index of the first corrupt or missing entry that has not been applied, or 0 if there is none. */
    long damagedAt() {
        return damagedAt;
    }

    /**
     * Returns the entries up to the first corrupt unapplied entry. They follow the log start, or the last applied entry
     * if {@link #hasCorruptAppliedEntry} is true.
     */
    List<Entry> entries() {
        if (damagedApplied) {
            entries.removeIf(entry -> entry.index() <= lastApplied);
        }
        return entries;
    }
}
