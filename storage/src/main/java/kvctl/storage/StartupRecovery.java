package kvctl.storage;

import java.util.HashMap;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.IntFunction;
import kvctl.raft.Entry;
import kvctl.raft.HardState;
import kvctl.raft.RaftStore.LogStart;
import kvctl.storage.wal.GroupLogIndex;
import kvctl.storage.wal.HardStateFile;
import kvctl.storage.wal.WriteAheadLog;
import org.jspecify.annotations.Nullable;

/**
 * Performs crash recovery at startup by reconciling the write-ahead log (WAL), the state machine tables and the hard
 * state file, any of which may be older than the others. Recovery produces logs that connect to the applied state, the
 * latest hard state of each group, and the set of replicas that lost data and must be marked as recovering (HAZARDS D4,
 * D14).
 */
final class StartupRecovery implements WriteAheadLog.ReplayListener {
    private static final HardStateFile.ReplicaRecord INITIAL_RECORD =
            new HardStateFile.ReplicaRecord(HardState.INITIAL, false, 0);

    private final IntFunction<StoredGroup> groups;
    private final Map<Integer, HardState> walHardStates = new HashMap<>();
    private final SortedSet<Integer> groupIds = new TreeSet<>();

    /**
     * Prepares the crash recovery of a node's storage at startup.
     *
     * @param knownGroupIds the groups that exist in the tables
     * @param groups returns the group with a given id, creating it if the tables do not have it
     */
    StartupRecovery(SortedSet<Integer> knownGroupIds, IntFunction<StoredGroup> groups) {
        this.groups = groups;
        groupIds.addAll(knownGroupIds);
    }

    // ---- replay of the WAL

    private GroupLogIndex getOrCreateLogIndex(int groupId) {
        groupIds.add(groupId);
        return groups.apply(groupId).log;
    }

    @Override
    public void onHardState(int groupId, HardState hardState) {
        getOrCreateLogIndex(groupId);
        walHardStates.put(groupId, hardState);
    }

    @Override
    public void onEntry(int groupId, long prevLogTerm, Entry entry, long segment) {
        getOrCreateLogIndex(groupId).replayEntry(prevLogTerm, entry, segment, groups.apply(groupId).lastApplied);
    }

    /**
     * Replays a log start record, which names the entry after which a group's log begins. Entries up to that one are
     * committed and are never replaced.
     */
    @Override
    public void onLogStart(int groupId, LogStart start) {
        StoredGroup group = groups.apply(groupId);
        group.commitIndex = Math.max(group.commitIndex, start.index());
        if (getOrCreateLogIndex(groupId).conflictsWith(start)) {
            getOrCreateLogIndex(groupId).resetTo(start);
        }
    }

    @Override
    public void onGroupReset(int groupId) {
        getOrCreateLogIndex(groupId).resetTo(LogStart.INITIAL);
        groups.apply(groupId).commitIndex = 0;
        walHardStates.remove(groupId);
    }

    /** Discards the logs replayed so far, because the missing records may have replaced their entries. */
    @Override
    public void onCorruption() {
        groupIds.forEach(groupId -> getOrCreateLogIndex(groupId).resetTo(LogStart.INITIAL));
    }

    // ---- reconciliation

    /**
     * Completes recovery by durably writing the latest hard state, first to the hard state file and then to the WAL.
     *
     * @param walLostData true if the WAL lost durable data, in which case every replica of the node is marked as
     *     recovering
     * @param wal the WAL, or null for in-memory storage
     */
    void reconcileHardStateAndWal(HardStateFile hardStateFile, boolean walLostData, @Nullable WriteAheadLog wal) {
        groupIds.addAll(hardStateFile.replicaRecords().keySet());
        boolean isWalStale = walLostData;
        for (int groupId : groupIds) {
            HardStateFile.ReplicaRecord stored = hardStateFile.replicaRecord(groupId);
            isWalStale |= stored != null && HardStateFile.isNewerHardState(stored.hardState(), walHardState(groupId));
        }
        Map<Integer, HardState> latest = new HashMap<>();
        boolean changed = false;
        for (int groupId : groupIds) {
            HardStateFile.ReplicaRecord stored = hardStateFile.replicaRecord(groupId);
            HardState fileHardState = stored == null ? HardState.INITIAL : stored.hardState();
            StoredGroup group = groups.apply(groupId);
            latest.put(
                    groupId,
                    HardStateFile.isNewerHardState(fileHardState, walHardState(groupId))
                            ? fileHardState
                            : walHardState(groupId));
            boolean recovering = isWalStale || (stored != null && stored.recovering()) || hasLogGap(group, wal);
            HardStateFile.ReplicaRecord updated =
                    new HardStateFile.ReplicaRecord(latest.get(groupId), recovering, hardStateFile.replicaId(groupId));
            if (!updated.equals(stored) && (stored != null || !updated.equals(INITIAL_RECORD))) {
                hardStateFile.setHardState(groupId, updated.hardState(), recovering);
                changed = true;
            }
        }
        if (changed) {
            // Write the hard state file before the WAL, so that another crash here cannot hide the data loss.
            hardStateFile.write();
        }
        if (wal != null) {
            latest.forEach((groupId, hardState) -> appendMissingWalRecords(wal, groupId, hardState));
            if (walLostData) {
                rewriteWal(wal);
            }
            wal.flush();
        }
    }

    /** Returns true if entries are missing between the group's applied state and the start of its log. */
    private static boolean hasLogGap(StoredGroup group, @Nullable WriteAheadLog wal) {
        return wal != null && group.log.logStart().index() > group.lastApplied;
    }

    /**
     * Brings a group's records in the WAL up to date. If the log does not contain the last applied entry, which happens
     * when a snapshot was installed just before a crash, the log restarts after that entry.
     */
    private void appendMissingWalRecords(WriteAheadLog wal, int groupId, HardState latest) {
        StoredGroup group = groups.apply(groupId);
        LogStart applied = new LogStart(group.lastApplied, group.lastAppliedTerm);
        if (!group.log.containsEntry(applied)) {
            group.log.resetTo(applied);
            wal.appendGroupReset(groupId);
            wal.appendHardState(groupId, latest);
            wal.appendLogStart(groupId, applied);
        } else if (!latest.equals(walHardState(groupId))) {
            wal.appendHardState(groupId, latest);
        }
    }

    /**
     * Rewrites all surviving entries into a new segment and releases the old segments, so that the next startup does
     * not detect the same corruption again.
     */
    private void rewriteWal(WriteAheadLog wal) {
        wal.rollSegment();
        long first = wal.currentSegment();
        groupIds.forEach(groupId -> getOrCreateLogIndex(groupId)
                .reappendEntriesToWal(groupId, getOrCreateLogIndex(groupId).replayedEntries(), wal));
        wal.flush();
        wal.releaseSegmentsBefore(first, 0);
    }

    private HardState walHardState(int groupId) {
        return walHardStates.getOrDefault(groupId, HardState.INITIAL);
    }
}
