package kvctl.storage;

import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import kvctl.raft.Entry;
import kvctl.raft.RaftStore.LogStart;
import kvctl.storage.wal.SalvagedLogs;
import kvctl.storage.wal.SalvagedLogs.LinkedEntry;
import org.jspecify.annotations.Nullable;

/**
 * The Raft log of one group, merged from the readable entries of all disks of a cluster. It ends at the most up-to-date
 * position that any disk knows, like the log of a new leader. By Raft's log matching property, an index and a term
 * identify an entry and all of its predecessors, so one disk can fill the gaps of another. Entries that a later leader
 * has replaced are left out. All disks must be added before the log is read.
 */
public final class MergedLog {
    private final Map<LogStart, LinkedEntry> candidates = new HashMap<>();
    private final Set<LogStart> verified = new HashSet<>();
    private final NavigableSet<LogStart> positions = new TreeSet<>(SalvagedLogs.BY_POSITION);
    private final NavigableMap<Long, LogStart> committed = new TreeMap<>();
    private @Nullable NavigableMap<Long, LinkedEntry> merged;

    public MergedLog() {
        addCommitted(LogStart.INITIAL);
    }

    /**
     * Adds an entry of a disk.
     *
     * @param isVerified whether a checksum confirms the entry, which it does not after the correction of a bit
     */
    void add(LinkedEntry linked, boolean isVerified) {
        LogStart position = positionOf(linked.entry());
        if (isVerified ? verified.add(position) : !candidates.containsKey(position)) {
            candidates.put(position, linked);
        }
        positions.add(position);
        positions.add(predecessorOf(linked));
    }

    /** Adds the position of an entry that a disk has applied or compacted. */
    void addCommitted(LogStart position) {
        committed.put(position.index(), position);
        positions.add(position);
    }

    /** Returns all entries in order. There are gaps where no disk has an entry. */
    public List<Entry> entries() {
        return merge().values().stream().map(LinkedEntry::entry).toList();
    }

    /** Returns the entries that follow a position without a gap. */
    public List<Entry> entriesAfter(LogStart position) {
        return SalvagedLogs.followLinks(merge(), position);
    }

    /** Returns whether a checksum confirms an entry of this log. */
    public boolean isVerified(Entry entry) {
        return verified.contains(positionOf(entry));
    }

    private NavigableMap<Long, LinkedEntry> merge() {
        if (merged == null) {
            merged = new TreeMap<>();
            LogStart position = positions.last();
            while (position.index() > 0) {
                LinkedEntry linked = candidates.get(position);
                if (linked == null) {
                    position = findPositionBeforeGap(position);
                } else {
                    merged.put(position.index(), linked);
                    position = predecessorOf(linked);
                }
            }
            candidates.clear();
        }
        return merged;
    }

    /**
     * Returns where the log continues before a missing entry: at the most up-to-date position that can precede it, and
     * that skips no committed one. The choice is certain if that position is committed or has the same term.
     */
    private LogStart findPositionBeforeGap(LogStart missing) {
        LogStart floor = committed.lowerEntry(missing.index()).getValue();
        for (LogStart earlier : positions.headSet(missing, false).reversed()) {
            if (earlier.equals(floor) || (earlier.index() > floor.index() && earlier.index() < missing.index())) {
                return earlier;
            }
        }
        return floor;
    }

    private static LogStart positionOf(Entry entry) {
        return new LogStart(entry.index(), entry.term());
    }

    private static LogStart predecessorOf(LinkedEntry linked) {
        return new LogStart(linked.entry().index() - 1, linked.prevLogTerm());
    }
}
