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

/**
 * Manages the Raft logs of all groups in the shared {@link WriteAheadLog} (WAL). It bounds the size of the WAL by
 * releasing segments whose entries are durable in the state machine tables, and by rewriting unapplied entries that pin
 * old segments.
 */
final class LogManager {
    /**
     * When the WAL has more segments than this, the event loop blocks until the tables are flushed, and old entries
     * that are still waiting for a majority are rewritten.
     */
    private static final int MOST_SEGMENTS = 6;

    private final Journal journal;
    private final MetadataStore witness;
    private final StateStore state;
    private final HardStateFile fence;

    /** A live view of all groups, including those that are added later. */
    private final Collection<Group> groups;

    /** The WAL segment that was current when a segment roll last triggered a flush of the tables. */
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

    // ---- appending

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
     * Records in the WAL that all applied entries are committed. This lets a restarted node apply them without a leader
     * and detect a leader that contradicts them (HAZARDS D20). The commit index is encoded as a log start record, which
     * older releases ignore because the log contains that entry.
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

    /** Makes all appended records durable. */
    void write() {
        journal.write();
    }

    /**
     * Stores the WAL's durable position as the durability mark. This must be the last step, so that a crash cannot hide
     * data loss that was detected at startup.
     */
    void mark() {
        witness.mark(journal.end());
    }

    /**
     * Records the commit indexes, seals the last batch and updates the durability mark. Periodic maintenance calls
     * this, so that it also happens when nothing is being appended.
     */
    void rest() {
        groups.forEach(this::tellCommitted);
        write();
        journal.seal();
        mark();
    }

    /** Returns all entries of a group after its log start. */
    List<Entry> entries(Group group) {
        List<Entry> read = group.log.takeEntries();
        return read == null ? journal.entries(group.id, group.log.start().index() + 1) : read;
    }

    /** Returns the disk space that the WAL occupies, in bytes. */
    long bytes() {
        return journal.bytes();
    }

    // ---- releasing segments

    /**
     * Flushes the tables once per new WAL segment, so that old segments can be released. This bounds the data that
     * startup has to replay and the memory that replay needs. Must be called outside a transaction.
     */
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

    /**
     * Captures each group's applied index when a flush of the tables starts.
     *
     * @return the task that releases old WAL segments once the flush is durable
     */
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

    /**
     * Rewrites a group's unapplied entries if they are in an old segment. Entries that wait for a majority would
     * otherwise pin their segment and all later ones.
     */
    private void carryOn(Group group) {
        long applied = group.log.start().index();
        if (applied == group.lastApplied
                && group.log.firstSegment(journal.segment()) <= journal.segment() - MOST_SEGMENTS / 2) {
            group.log.carryOn(group.id, journal.entries(group.id, applied + 1), journal);
        }
    }

    /** Appends the hard state and log start of every group, which must survive when earlier segments are released. */
    private void addHead() {
        fence.promises().forEach((groupId, promise) -> journal.promise(groupId, promise.hardState()));
        for (Group group : groups) {
            if (group.log.start().index() > 0) {
                journal.start(group.id, group.log.start());
            }
        }
    }
}
