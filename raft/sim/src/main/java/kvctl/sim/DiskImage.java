package kvctl.sim;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import kvctl.raft.Entry;
import kvctl.raft.HardState;
import kvctl.raft.Invariant;
import kvctl.raft.Members;
import kvctl.raft.RaftStore;
import org.jspecify.annotations.Nullable;

/** The contents of a simulated disk at one point in time: the hard state, log and applied state of each Raft group. */
final class DiskImage {
    /**
     * The changes that one disk commit, either a {@link RaftStore.RaftStateUpdate} or an apply, makes to a Raft group. Components that
     * did not change are null, or empty in the case of the entries.
     */
    record GroupDiskWrite(
            int groupId,
            @Nullable HardState hardState,
            RaftStore.@Nullable LogStart logStart,
            List<Entry> entries,
            SimStateMachine.@Nullable State state,
            @Nullable Members members) {
        long digest() {
            long digest = hardState == null ? 0 : Trace.mixIntoHash(hardState.currentTerm(), hardState.votedFor());
            digest = logStart == null ? digest : Trace.mixIntoHash(digest, logStart.index());
            for (Entry entry : entries) {
                digest = Trace.mixIntoHash(Trace.mixIntoHash(digest, entry.index()), entry.term());
            }
            return digest;
        }

        @Override
        public String toString() {
            List<String> parts = new ArrayList<>();
            if (hardState != null) {
                String vote = hardState.votedFor() == HardState.NO_NODE ? "none" : "S" + hardState.votedFor();
                parts.add("term " + hardState.currentTerm() + " vote " + vote);
            }
            if (logStart != null) {
                parts.add((state == null ? "log start " : "snapshot ") + logStart.index() + ":" + logStart.term());
            }
            if (!entries.isEmpty()) {
                parts.add("entries " + SimMessageUtils.format(entries));
            }
            return String.join(", ", parts);
        }
    }

    /** The hard state, log and applied state of one Raft group. */
    static final class GroupDiskState {
        HardState hardState = HardState.INITIAL;
        RaftStore.LogStart start = RaftStore.LogStart.INITIAL;
        final ArrayList<Entry> entries = new ArrayList<>();
        SimStateMachine.State state = SimStateMachine.State.EMPTY;
        /** The membership as of the applied state, or null if none has been applied. */
        @Nullable
        Members members;

        long lastIndex() {
            return start.index() + entries.size();
        }

        /**
         * Returns the term of the entry at {@code index}, which may also be the index of the log start. Returns -1 if
         * the index is outside the log.
         */
        long termAt(long index) {
            if (index == start.index()) {
                return start.term();
            }
            return index < start.index() || index > lastIndex()
                    ? -1
                    : entry(index).term();
        }

        long lastTerm() {
            return termAt(lastIndex());
        }

        /**
         * Returns the membership from the newest membership entry in the log, falling back to that of the applied
         * state. Returns null if there is neither.
         */
        @Nullable
        Members latestMembers() {
            for (int i = entries.size() - 1; i >= 0; i--) {
                if (entries.get(i).kind() == Entry.EntryKind.MEMBERS) {
                    return Members.fromBytes(entries.get(i).command());
                }
            }
            return members;
        }

        Entry entry(long index) {
            return entries.get((int) (index - start.index() - 1));
        }

        void applyDiskWrite(GroupDiskWrite change) {
            if (change.hardState() != null) {
                hardState = change.hardState();
            }
            if (change.logStart() != null) {
                moveLogStart(change.logStart());
            }
            append(change.entries());
            if (change.state() != null) {
                state = change.state();
            }
            if (change.members() != null) {
                members = change.members();
            }
        }

        private void moveLogStart(RaftStore.LogStart newStart) {
            if (termAt(newStart.index()) == newStart.term()) {
                entries.subList(0, (int) (newStart.index() - start.index())).clear();
            } else {
                entries.clear();
            }
            start = newStart;
        }

        private void append(List<Entry> appended) {
            if (appended.isEmpty()) {
                return;
            }
            long first = appended.get(0).index();
            Invariant.check(
                    first > start.index() && first <= lastIndex() + 1,
                    "saved entries are contiguous with the log",
                    first,
                    lastIndex());
            entries.subList((int) (first - start.index() - 1), entries.size()).clear();
            entries.addAll(appended);
        }

        private void copyFrom(GroupDiskState other) {
            hardState = other.hardState;
            start = other.start;
            entries.clear();
            entries.addAll(other.entries);
            state = other.state;
            members = other.members;
        }
    }

    private final TreeMap<Integer, GroupDiskState> groups = new TreeMap<>();

    GroupDiskState group(int groupId) {
        return groups.computeIfAbsent(groupId, id -> new GroupDiskState());
    }

    Set<Integer> groupIds() {
        return groups.keySet();
    }

    void applyDiskWrites(List<GroupDiskWrite> changes) {
        for (GroupDiskWrite change : changes) {
            group(change.groupId()).applyDiskWrite(change);
        }
    }

    void copyFrom(DiskImage other) {
        groups.clear();
        other.groups.forEach((groupId, group) -> group(groupId).copyFrom(group));
    }
}
