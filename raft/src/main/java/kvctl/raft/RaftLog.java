package kvctl.raft;

import java.util.ArrayList;
import java.util.LinkedList;
import java.util.List;

/**
 * The in-memory Raft log, holding all entries since the last compaction. It tracks which entries are durable; the
 * others go into the next {@link RaftStore.RaftStateUpdate}. Invariant: {@code start.index <= savedIndex <= lastIndex}.
 */
final class RaftLog {
    private RaftStore.LogStart start;
    private final ArrayList<Entry> entries;
    private final MembershipHistory memberHistory;
    private long savedIndex;
    private long bytes;

    /**
     * The highest index that may have been applied before this replica restarted, even if the state machine has since
     * lost those entries (HAZARDS C4).
     */
    private long maxAppliedBeforeRestart;

    /**
     * Creates the log from the entries restored from disk.
     *
     * @param initialMembers the membership in effect before the first configuration entry
     */
    RaftLog(RaftStore.LogStart start, List<Entry> restored, Members initialMembers) {
        this.start = start;
        this.entries = new ArrayList<>(restored);
        this.memberHistory = new MembershipHistory(initialMembers);
        long expected = start.index();
        for (Entry entry : restored) {
            Invariant.check(entry.index() == ++expected, "restored log has no gaps", entry.index(), expected);
            bytes += entry.sizeBytes();
            memberHistory.recordIfMembershipEntry(entry);
        }
        this.savedIndex = lastIndex();
        this.maxAppliedBeforeRestart = lastIndex();
    }

    RaftStore.LogStart logStart() {
        return start;
    }

    long firstIndex() {
        return start.index() + 1;
    }

    long lastIndex() {
        return start.index() + entries.size();
    }

    long lastTerm() {
        return entries.isEmpty() ? start.term() : entries.getLast().term();
    }

    long lastSavedIndex() {
        return savedIndex;
    }

    MembershipHistory membershipHistory() {
        return memberHistory;
    }

    /** Returns the current membership configuration, which may be uncommitted. */
    Members members() {
        return memberHistory.latest();
    }

    long sizeBytes() {
        return bytes;
    }

    long maxAppliedIndexBeforeRestart() {
        return maxAppliedBeforeRestart;
    }

    /**
     * Records that a replica that lost data has finished recovering its log from the leader. From now on, every entry
     * in the log is treated as possibly applied before the restart.
     */
    void onRecoveryFinished() {
        maxAppliedBeforeRestart = lastIndex();
    }

    /**
     * Returns the term of the entry at {@code index}, or -1 if the index is outside the log. The term of the last
     * compacted entry is also available (HAZARDS S9).
     */
    long termAt(long index) {
        if (index == start.index()) {
            return start.term();
        }
        return index < start.index() || index > lastIndex() ? -1 : get(index).term();
    }

    boolean hasEntryAtIndexWithTerm(long index, long term) {
        return term >= 0 && termAt(index) == term;
    }

    /**
     * Returns true if the AppendEntries message conflicts with a committed local entry, or has different content for
     * the same index and term. This means that one of the two replicas was restarted from an outdated disk (HAZARDS
     * D20).
     */
    boolean divergesFrom(Message.AppendEntries append, long commitIndex) {
        List<Entry> received = append.entries();
        for (int i = 0; i < received.size() && received.get(i).index() <= lastIndex(); i++) {
            Entry entry = received.get(i);
            if (conflictsWithCommitted(entry.index(), entry.term(), commitIndex)
                    || hasEntryWithDifferentContent(entry)) {
                return true;
            }
        }
        return conflictsWithCommitted(append.prevLogIndex(), append.prevLogTerm(), commitIndex);
    }

    /**
     * Returns true if the log has an entry with the same index and term but different content. A leader creates only
     * one entry per index, so that term must have had two leaders.
     */
    private boolean hasEntryWithDifferentContent(Entry entry) {
        return entry.index() > start.index()
                && hasEntryAtIndexWithTerm(entry.index(), entry.term())
                && !entry.hasSameContent(get(entry.index()));
    }

    /**
     * Returns true if the given index is committed locally with a different term. For a compacted index, only a term
     * higher than that of the log start is a detectable conflict, because terms never decrease.
     */
    private boolean conflictsWithCommitted(long index, long term, long commitIndex) {
        return index <= commitIndex
                && (index < start.index() ? term > start.term() : !hasEntryAtIndexWithTerm(index, term));
    }

    Entry get(long index) {
        return entries.get((int) (index - firstIndex()));
    }

    /**
     * Returns the entries from {@code from} to {@code to} inclusive, limited to {@code maxBytes}. At least one entry is
     * returned if the range is not empty.
     */
    List<Entry> slice(long from, long to, long maxBytes) {
        long last = Math.min(to, lastIndex());
        if (from > last) {
            return List.of();
        }
        long size = 0;
        long end = from;
        while (end <= last) {
            size += get(end).sizeBytes();
            if (size > maxBytes && end > from) {
                break;
            }
            end++;
        }
        int first = (int) (from - firstIndex());
        return List.copyOf(entries.subList(first, first + (int) (end - from)));
    }

    /** Returns the entries that have not been persisted yet. */
    List<Entry> unsavedEntries() {
        return slice(savedIndex + 1, lastIndex(), Long.MAX_VALUE);
    }

    void markSaved() {
        savedIndex = lastIndex();
    }

    void append(Entry entry) {
        Invariant.check(entry.index() == lastIndex() + 1, "append follows the last entry", entry.index(), lastIndex());
        Invariant.check(entry.term() >= lastTerm(), "log terms never decrease", entry.term(), lastTerm());
        entries.add(entry);
        memberHistory.recordIfMembershipEntry(entry);
        bytes += entry.sizeBytes();
    }

    /** Removes the entry at {@code from} and all later entries. */
    void truncateFrom(long from) {
        List<Entry> tail = entries.subList((int) (from - firstIndex()), entries.size());
        for (Entry entry : tail) {
            bytes -= entry.sizeBytes();
        }
        tail.clear();
        memberHistory.truncateFrom(from);
        savedIndex = Math.min(savedIndex, from - 1);
        // Truncated entries were never committed, so they cannot have been applied.
        maxAppliedBeforeRestart = Math.min(maxAppliedBeforeRestart, from - 1);
    }

    /**
     * Moves the start of the log to {@code newStart}. If the log contains an entry with that index and term, the
     * entries after it are retained; otherwise all entries are discarded (HAZARDS S3).
     */
    void moveStartTo(RaftStore.LogStart newStart) {
        boolean hasStartEntry = hasEntryAtIndexWithTerm(newStart.index(), newStart.term());
        List<Entry> dropped = hasStartEntry ? entries.subList(0, (int) (newStart.index() - start.index())) : entries;
        for (Entry entry : dropped) {
            bytes -= entry.sizeBytes();
        }
        boolean dropsMost = dropped.size() > entries.size() / 2;
        dropped.clear();
        if (dropsMost) {
            entries.trimToSize();
        }
        if (!hasStartEntry) {
            memberHistory.truncateFrom(newStart.index() + 1);
        }
        start = newStart;
        savedIndex = hasStartEntry ? Math.max(savedIndex, newStart.index()) : newStart.index();
        maxAppliedBeforeRestart = Math.min(maxAppliedBeforeRestart, lastIndex());
    }

    /**
     * Returns the highest index not above {@code index} whose term is at most {@code term}, or the index of the log
     * start if there is none.
     */
    long lastIndexWithTermAtMost(long index, long term) {
        long last = Math.min(index, lastIndex());
        while (last > start.index() && get(last).term() > term) {
            last--;
        }
        return Math.max(last, start.index());
    }

    /** Returns the last {@code maxCount} runs of consecutive same-term entries, oldest first. */
    List<RaftStatus.TermRun> lastTermRuns(int maxCount) {
        LinkedList<RaftStatus.TermRun> found = new LinkedList<>();
        long end = lastIndex();
        while (end >= firstIndex() && found.size() < maxCount) {
            long term = termAt(end);
            long low = firstIndex();
            long high = end;
            while (low < high) { // Terms never decrease, so a binary search finds the first entry of this term.
                long middle = (low + high) / 2;
                if (termAt(middle) < term) {
                    low = middle + 1;
                } else {
                    high = middle;
                }
            }
            found.addFirst(new RaftStatus.TermRun(low, term));
            end = low - 1;
        }
        return found;
    }

    /**
     * Returns true if a candidate's log with the given last entry is at least as up-to-date as this log (the election
     * restriction, paper §5.4.1).
     */
    boolean isCandidateLogUpToDate(long otherLastIndex, long otherLastTerm) {
        return otherLastTerm > lastTerm() || (otherLastTerm == lastTerm() && otherLastIndex >= lastIndex());
    }
}
