package kvctl.storage.wal;

import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import kvctl.raft.Entry;
import kvctl.raft.Invariant;
import kvctl.raft.RaftStore.LogStart;
import org.jspecify.annotations.Nullable;

/**
 * An in-memory index of one group's Raft log within the {@link WriteAheadLog}: its last index, the terms of its
 * entries, and the segments that contain them. The indexed log starts after entries that are durable in the state
 * machine tables, which can be earlier or later than the start of Raft's own in-memory log.
 */
public final class GroupLogIndex {
    /**
     * The buffer of entries replayed from the WAL is trimmed to this many bytes by dropping applied entries. The
     * applied entries that fit are retained for followers that lag slightly.
     */
    private static final long MAX_RETAINED_BYTES = 4 << 20;

    /** A run of consecutive log entries that have the same term and are in the same segment. */
    private record EntryRun(long term, long segment) {}

    /** The runs of log entries, keyed by the index of their first entry. */
    private final TreeMap<Long, EntryRun> runs = new TreeMap<>();

    private LogStart start = LogStart.INITIAL;
    private long lastIndex;

    /** The entries replayed from the write-ahead log, buffered until they are handed to Raft. Null afterwards. */
    private @Nullable Deque<Entry> replayedEntries;

    private long replayedBytes;

    public LogStart logStart() {
        return start;
    }

    public long lastIndex() {
        return lastIndex;
    }

    /**
     * Returns the term of the entry at {@code index}, or -1 if the index is neither in the log nor directly before its
     * first entry.
     */
    public long termAt(long index) {
        if (index == start.index()) {
            return start.term();
        }
        return index < start.index() || index > lastIndex
                ? -1
                : runs.floorEntry(index).getValue().term();
    }

    /** Returns true if an entry with the given index and term is in the log or directly precedes its first entry. */
    public boolean containsEntry(LogStart position) {
        return position.index() >= start.index() && termAt(position.index()) == position.term();
    }

    /**
     * Returns true if the log cannot continue after the given entry, because it has a different term at that index or
     * ends earlier.
     */
    public boolean conflictsWith(LogStart position) {
        return position.index() >= start.index() && !containsEntry(position);
    }

    /** Discards all entries and makes the log start after {@code newStart}. */
    public void resetTo(LogStart newStart) {
        runs.clear();
        start = newStart;
        lastIndex = newStart.index();
        replayedEntries = null;
        replayedBytes = 0;
    }

    /**
     * Drops the entries up to {@code applied} from the index, now that they are durable in the state machine tables.
     */
    public void dropAppliedEntries(long applied) {
        if (replayedEntries == null && applied > start.index() && applied <= lastIndex) {
            dropEntriesUpTo(applied);
        }
    }

    private void dropEntriesUpTo(long index) {
        start = new LogStart(index, termAt(index));
        if (index == lastIndex) {
            runs.clear();
        } else {
            runs.headMap(runs.floorKey(index + 1)).clear();
        }
    }

    /** Appends an entry, replacing any existing entries at or after its index. */
    public void append(Entry entry, long segment) {
        long index = entry.index();
        Invariant.check(
                index > start.index() && index <= lastIndex + 1,
                "appended entries leave a gap in the log",
                index,
                lastIndex);
        if (index <= lastIndex) {
            runs.tailMap(index, true).clear();
        }
        Map.Entry<Long, EntryRun> last = runs.lastEntry();
        EntryRun run = new EntryRun(entry.term(), segment);
        if (last == null || !last.getValue().equals(run)) {
            runs.put(index, run);
        }
        lastIndex = index;
    }

    /**
     * Appends entries to the write-ahead log a second time, so that the old segments that contain them can be released.
     * The entries must extend to the end of the group's log.
     */
    public void reappendEntriesToWal(int groupId, Collection<Entry> toRewrite, WriteAheadLog wal) {
        for (Entry entry : toRewrite) {
            append(entry, wal.appendEntry(groupId, termAt(entry.index() - 1), entry));
        }
    }

    /**
     * Returns the segment of the first entry that is not yet durable in the state machine tables, or
     * {@code defaultSegment} if there is no such entry.
     */
    public long firstNeededSegment(long defaultSegment) {
        return lastIndex == start.index()
                ? defaultSegment
                : runs.floorEntry(start.index() + 1).getValue().segment();
    }

    // ---- replay at startup

    /**
     * Adds an entry that was replayed from the write-ahead log. If the entry does not connect to the log, the entries
     * in between are lost and the log restarts at this entry.
     *
     * @param applied the last index that the state machine has applied
     */
    public void replayEntry(long prevLogTerm, Entry entry, long segment, long applied) {
        if (containsEntry(new LogStart(entry.index(), entry.term()))) {
            // The log already has this entry: it and the entries after it were copied from an older WAL segment.
            return;
        }
        LogStart previous = new LogStart(entry.index() - 1, prevLogTerm);
        if (!containsEntry(previous)) {
            resetTo(previous);
        }
        replayedEntries = replayedEntries == null ? new ArrayDeque<>() : replayedEntries;
        while (!replayedEntries.isEmpty() && replayedEntries.peekLast().index() >= entry.index()) {
            replayedBytes -= replayedEntries.pollLast().sizeBytes();
        }
        append(entry, segment);
        replayedEntries.addLast(entry);
        replayedBytes += entry.sizeBytes();
        while (replayedBytes > MAX_RETAINED_BYTES && replayedEntries.peekFirst().index() < applied) {
            Entry first = replayedEntries.pollFirst();
            replayedBytes -= first.sizeBytes();
            dropEntriesUpTo(first.index());
        }
    }

    /** Returns the replayed entries that have not been handed to Raft yet. */
    public Collection<Entry> replayedEntries() {
        return replayedEntries == null ? List.of() : List.copyOf(replayedEntries);
    }

    /**
     * Returns the replayed entries and clears the buffer, because Raft owns them from now on. Returns null if they were
     * already taken.
     */
    @Nullable
    public List<Entry> takeReplayedEntries() {
        List<Entry> taken = replayedEntries == null ? null : List.copyOf(replayedEntries);
        replayedEntries = null;
        return lastIndex == start.index() ? List.of() : taken;
    }
}
