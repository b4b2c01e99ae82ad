package kvctl.storage;

import java.util.HashMap;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.IntFunction;
import kvctl.raft.Entry;
import kvctl.raft.HardState;
import kvctl.raft.Store.LogStart;

/**
 * Performs crash recovery at startup by reconciling the write-ahead log (WAL), the state machine tables and the hard
 * state file, any of which may be older than the others. Recovery produces logs that connect to the applied state, the
 * latest hard state of each group, and the set of replicas that lost data and must be marked as recovering (HAZARDS D4,
 * D14).
 */
final class Recovery implements Journal.Reader {
    private static final HardStateFile.Promise NOTHING = new HardStateFile.Promise(HardState.INITIAL, false, 0);

    private final IntFunction<Group> groups;
    private final Map<Integer, HardState> promises = new HashMap<>();
    private final SortedSet<Integer> all = new TreeSet<>();

    /**
     * Creates the recovery for one startup.
     *
     * @param knownGroupIds the groups that exist in the tables
     * @param groups returns the group with a given id, creating it if the tables do not have it
     */
    Recovery(SortedSet<Integer> known, IntFunction<Group> groups) {
        this.groups = groups;
        all.addAll(known);
    }

    // ---- replay of the WAL

    private GroupLog log(int groupId) {
        all.add(groupId);
        return groups.apply(groupId).log;
    }

    @Override
    public void promise(int groupId, HardState hardState) {
        log(groupId);
        promises.put(groupId, hardState);
    }

    @Override
    public void entry(int groupId, long prevLogTerm, Entry entry, long segment) {
        log(groupId).read(prevLogTerm, entry, segment, groups.apply(groupId).lastApplied);
    }

    /** Replays a log start record. Entries up to a log start are committed and are never replaced. */
    @Override
    public void start(int groupId, LogStart start) {
        Group group = groups.apply(groupId);
        group.committed = Math.max(group.committed, start.index());
        if (log(groupId).conflicts(start)) {
            log(groupId).restart(start);
        }
    }

    @Override
    public void forget(int groupId) {
        log(groupId).restart(LogStart.INITIAL);
        groups.apply(groupId).committed = 0;
        promises.remove(groupId);
    }

    /** Discards the logs replayed so far, because the missing records may have replaced their entries. */
    @Override
    public void damage() {
        all.forEach(groupId -> log(groupId).restart(LogStart.INITIAL));
    }

    // ---- reconciliation

    /**
     * Completes recovery by durably writing the latest hard state, first to the hard state file and then to the WAL.
     *
     * @param walLostData true if the WAL lost durable data, in which case every replica of the node is marked as
     *     recovering
     * @param wal the WAL, or null for in-memory storage
     */
    void finish(HardStateFile fence, boolean lost, Journal journal) {
        all.addAll(fence.promises().keySet());
        boolean older = lost;
        for (int groupId : all) {
            HardStateFile.Promise promise = fence.promise(groupId);
            older |= promise != null && HardStateFile.newer(promise.hardState(), journaled(groupId));
        }
        Map<Integer, HardState> latest = new HashMap<>();
        boolean changed = false;
        for (int groupId : all) {
            HardStateFile.Promise promise = fence.promise(groupId);
            HardState fenced = promise == null ? HardState.INITIAL : promise.hardState();
            Group group = groups.apply(groupId);
            latest.put(groupId, HardStateFile.newer(fenced, journaled(groupId)) ? fenced : journaled(groupId));
            boolean forgetful = older || (promise != null && promise.forgetful()) || isBehind(group, journal);
            HardStateFile.Promise now =
                    new HardStateFile.Promise(latest.get(groupId), forgetful, fence.replica(groupId));
            if (!now.equals(promise) && (promise != null || !now.equals(NOTHING))) {
                fence.promise(groupId, now.hardState(), forgetful);
                changed = true;
            }
        }
        if (changed) {
            fence.write(); // Must come first, so that another crash here cannot hide the data loss.
        }
        if (journal != null) {
            latest.forEach((groupId, hardState) -> bringUp(journal, groupId, hardState));
            if (lost) {
                startOver(journal);
            }
            journal.write();
        }
    }

    /** Returns true if entries are missing between the group's applied state and the start of its log. */
    private static boolean isBehind(Group group, Journal journal) {
        return journal != null && group.log.start().index() > group.lastApplied;
    }

    /**
     * Brings a group's records in the WAL up to date. If the log does not contain the last applied entry, which happens
     * when a snapshot was installed just before a crash, the log restarts after that entry.
     */
    private void bringUp(Journal journal, int groupId, HardState latest) {
        Group group = groups.apply(groupId);
        LogStart applied = new LogStart(group.lastApplied, group.lastAppliedTerm);
        if (!group.log.holds(applied)) {
            group.log.restart(applied);
            journal.forget(groupId);
            journal.promise(groupId, latest);
            journal.start(groupId, applied);
        } else if (!latest.equals(journaled(groupId))) {
            journal.promise(groupId, latest);
        }
    }

    /**
     * Rewrites all surviving entries into a new segment and releases the old segments, so that the next startup does
     * not detect the same corruption again.
     */
    private void startOver(Journal journal) {
        journal.next();
        long first = journal.segment();
        all.forEach(groupId -> log(groupId).carryOn(groupId, log(groupId).entries(), journal));
        journal.write();
        journal.release(first);
    }

    private HardState journaled(int groupId) {
        return promises.getOrDefault(groupId, HardState.INITIAL);
    }
}
