package kvctl.storage;

import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import kvctl.raft.Entry;
import kvctl.raft.HardState;
import kvctl.raft.Invariant;
import kvctl.raft.Store.LogStart;
import kvctl.raft.Store.Save;

/** The logs of all groups in the {@link Journal}, which is kept short: by what the states hold, and by writing entries again. */
final class LogManager {
    /** Beyond this many segments the loop waits for the states, and entries that wait for a majority are written again. */
    private static final int MOST_SEGMENTS = 6;

    private final Journal journal;
    private final MetadataStore witness;
    private final StateStore state;
    private final HardStateFile fence;

    /** All that there are, also later. */
    private final Collection<Group> groups;

    /** The segment in which the states were last sent on their way to the disk. */
    private long shortenedIn;

    LogManager(
            Journal journal, MetadataStore witness, StateStore state, HardStateFile fence, Collection<Group> groups) {
        this.journal = journal;
        this.witness = witness;
        this.state = state;
        this.fence = fence;
        this.groups = groups;
        journal.head(this::addHead);
        state.checkpoint(this::checkpoint);
    }

    // ---- what is added

    void promise(int groupId, HardState hardState) {
        journal.promise(groupId, hardState);
    }

    void save(Group group, Save save) {
        LogStart start = save.logStart();
        if (start != null) {
            Invariant.check(
                    start.index() <= group.lastApplied, "the log's start passes the state", start.index(), group.id);
            if (group.log.conflicts(start)) {
                group.log.restart(start);
                journal.start(group.id, start);
            }
        }
        for (Entry entry : save.entries()) {
            group.log.append(entry, journal.entry(group.id, group.log.term(entry.index() - 1), entry));
        }
        tellCommitted(group);
    }

    /**
     * Notes that all applied entries are committed: a start applies them without a leader, and a leader that contradicts them is
     * found out (HAZARDS D20). Versions that don't look for this read a log's start that the log holds.
     */
    private void tellCommitted(Group group) {
        if (group.lastApplied > group.committed) {
            group.committed = group.lastApplied;
            journal.start(group.id, new LogStart(group.lastApplied, group.lastAppliedTerm));
        }
    }

    void forget(int groupId) {
        journal.forget(groupId);
    }

    /** Makes durable what was added. */
    void write() {
        journal.write();
    }

    /** Last: a crash before it must not hide that a start found something missing. */
    void mark() {
        witness.mark(journal.end());
    }

    /** Nothing was added for a while. */
    void rest() {
        groups.forEach(this::tellCommitted);
        write();
        journal.seal();
        mark();
    }

    /** Of a group, from the log's start on. */
    List<Entry> entries(Group group) {
        List<Entry> read = group.log.takeEntries();
        return read == null ? journal.entries(group.id, group.log.start().index() + 1) : read;
    }

    /** On the disk. */
    long bytes() {
        return journal.bytes();
    }

    // ---- what goes

    /** So what a start has to read, and the memory that it takes, are bounded. Outside of transactions. */
    void keepShort() {
        if (journal.segment() != shortenedIn) {
            shortenedIn = journal.segment();
            if (journal.size() > MOST_SEGMENTS) {
                state.sync();
            } else {
                state.write();
            }
        }
    }

    /** The states are on their way to the disk. @return what to do when they are there */
    private Runnable checkpoint() {
        Map<Group, Long> applied = new HashMap<>();
        groups.forEach(group -> applied.put(group, group.lastApplied));
        return () -> {
            applied.forEach((group, index) -> group.log.startAfter(index));
            journal.release(firstNeeded());
            if (journal.size() > MOST_SEGMENTS) {
                groups.forEach(this::carryOn);
                write();
                mark();
            }
        };
    }

    private long firstNeeded() {
        long needed = journal.segment();
        for (Group group : groups) {
            needed = Math.min(needed, group.log.firstSegment(needed));
        }
        return needed;
    }

    /** Entries that wait for a majority keep their segment and all after it; so they are written again. */
    private void carryOn(Group group) {
        long applied = group.log.start().index();
        if (applied == group.lastApplied
                && group.log.firstSegment(journal.segment()) <= journal.segment() - MOST_SEGMENTS / 2) {
            group.log.carryOn(group.id, journal.entries(group.id, applied + 1), journal);
        }
    }

    /** What must be known of all groups when the first segments are gone. */
    private void addHead() {
        fence.promises().forEach((groupId, promise) -> journal.promise(groupId, promise.hardState()));
        for (Group group : groups) {
            if (group.log.start().index() > 0) {
                journal.start(group.id, group.log.start());
            }
        }
    }
}
