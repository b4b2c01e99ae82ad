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
 * What a start makes of a journal, a state and a fence, each of which may be older than the others: logs that begin where the
 * states are, the latest promises, and who is forgetful (HAZARDS D4, D14).
 */
final class Recovery implements Journal.Reader {
    private static final HardStateFile.Promise NOTHING = new HardStateFile.Promise(HardState.INITIAL, false, 0);

    private final IntFunction<Group> groups;
    private final Map<Integer, HardState> promises = new HashMap<>();
    private final SortedSet<Integer> all = new TreeSet<>();

    /** @param groups makes those that the state does not know */
    Recovery(SortedSet<Integer> known, IntFunction<Group> groups) {
        this.groups = groups;
        all.addAll(known);
    }

    // ---- what is in the journal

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

    /** Entries up to a start are committed, and never replaced. */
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
        log(groupId).restart(LogStart.BEGINNING);
        groups.apply(groupId).committed = 0;
        promises.remove(groupId);
    }

    /** Entries may have been replaced by what is missing. */
    @Override
    public void damage() {
        all.forEach(groupId -> log(groupId).restart(LogStart.BEGINNING));
    }

    // ---- what follows

    /**
     * Brings the fence to the latest promises, durably, and then the journal.
     *
     * @param lost of the journal; then every replica of the node is forgetful
     * @param journal null if there is none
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
            fence.write(); // first: a second crash here must not hide that something is missing
        }
        if (journal != null) {
            latest.forEach((groupId, hardState) -> bringUp(journal, groupId, hardState));
            if (lost) {
                startOver(journal);
            }
            journal.write();
        }
    }

    /** Entries between the state and the log are missing. */
    private static boolean isBehind(Group group, Journal journal) {
        return journal != null && group.log.start().index() > group.lastApplied;
    }

    /** A log that does not hold the state's last entry begins anew behind it: a snapshot was installed just before a crash. */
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

    /** What is damaged has been dealt with, and must not be found again at the next start. */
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
