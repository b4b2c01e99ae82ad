package kvctl.storage;

import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import kvctl.raft.Entry;
import kvctl.raft.HardState;
import kvctl.raft.Invariant;
import kvctl.raft.RaftStore.LogStart;
import kvctl.raft.RaftStore.RaftStateUpdate;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.memtable.StateStore;
import kvctl.storage.wal.HardStateFile;
import kvctl.storage.wal.MetadataStore;
import kvctl.storage.wal.WriteAheadLog;

/**
 * Manages the Raft logs of all groups in the shared {@link WriteAheadLog} (WAL). It bounds the size of the WAL by
 * releasing segments whose entries are durable in the state machine tables, and by rewriting unapplied entries that pin
 * old segments.
 */
final class LogManager {
    private final WriteAheadLog wal;
    private final MetadataStore metadataStore;
    private final StateStore state;
    private final HardStateFile hardStateFile;

    /** A live view of all groups, including those that are added later. */
    private final Collection<StoredGroup> groups;

    private final int segmentsPerFlush;

    /**
     * When the WAL has more segments than this, the tables are flushed after every segment, and old entries that are
     * still waiting for a majority are rewritten.
     */
    private final int maxSegments;

    /** The WAL segment that was current at the last call of {@link #checkpointIfSegmentRolled}. */
    private long lastSeenSegment;

    /** The WAL segment that was current when the last flush of the tables started. */
    private long lastCheckpointSegment;

    /** The WAL segment that was current when the durability mark was last synced. */
    private long lastMarkedSegment;

    LogManager(
            WriteAheadLog wal,
            MetadataStore metadataStore,
            StateStore state,
            HardStateFile hardStateFile,
            Collection<StoredGroup> groups,
            StorageConfig config) {
        this.segmentsPerFlush = config.segmentsPerFlush();
        this.maxSegments = 2 * segmentsPerFlush + 4;
        this.wal = wal;
        this.metadataStore = metadataStore;
        this.state = state;
        this.hardStateFile = hardStateFile;
        this.groups = groups;
        wal.setSegmentPreambleWriter(this::appendSegmentPreamble);
        state.setCheckpointHook(this::startCheckpoint);
    }

    // ---- appending

    void appendHardState(int groupId, HardState hardState) {
        wal.appendHardState(groupId, hardState);
    }

    void appendLogUpdate(StoredGroup group, RaftStateUpdate save) {
        LogStart start = save.logStart();
        if (start != null) {
            Invariant.check(
                    start.index() <= group.lastApplied,
                    "the log start is beyond the last applied index",
                    start.index(),
                    group.id);
            if (group.log.conflictsWith(start)) {
                group.log.resetTo(start);
                wal.appendLogStart(group.id, start);
            }
        }
        for (Entry entry : save.entries()) {
            group.log.append(entry, wal.appendEntry(group.id, group.log.termAt(entry.index() - 1), entry));
        }
        recordCommitIndex(group);
    }

    /**
     * Records in the WAL that all applied entries are committed. This lets a restarted node apply them without a leader
     * and detect a leader that contradicts them (HAZARDS D20). The commit index is encoded as a log start record, which
     * older releases ignore because the log contains that entry.
     */
    private void recordCommitIndex(StoredGroup group) {
        if (group.lastApplied > group.commitIndex) {
            group.commitIndex = group.lastApplied;
            wal.appendLogStart(group.id, new LogStart(group.lastApplied, group.lastAppliedTerm));
        }
    }

    void appendGroupReset(int groupId) {
        wal.appendGroupReset(groupId);
    }

    /** Makes all appended records durable. */
    void flush() {
        wal.flush();
    }

    /**
     * Records, outside the WAL, the position up to which the WAL is durable (the durability mark). This must be the
     * last step, so that a crash cannot hide data loss that was detected at startup.
     *
     * <p>The mark is synced once per segment. Otherwise, a WAL whose last file is deleted or zeroed would look complete
     * after a power failure (HAZARDS D4).
     */
    void recordSyncedWalPosition() {
        metadataStore.recordSyncedWalPosition(wal.durablePosition());
        if (lastMarkedSegment != wal.currentSegment()) {
            metadataStore.syncDurabilityMark();
            lastMarkedSegment = wal.currentSegment();
        }
    }

    /**
     * Writes the commit indexes to the WAL, or else an empty batch, and records the WAL's durable position. Either batch
     * proves the previous one durable, so the event loop waits for one sync at most. Periodic maintenance calls this, so
     * that it also happens when nothing is being appended.
     */
    void persistCommitIndexesAndWalEnd() {
        long previousEnd = wal.durablePosition();
        groups.forEach(this::recordCommitIndex);
        flush();
        if (wal.durablePosition() == previousEnd) {
            wal.appendDurabilityMarker();
        }
        recordSyncedWalPosition();
    }

    /** Returns all entries of a group after its log start. */
    List<Entry> loadEntries(StoredGroup group) {
        List<Entry> replayed = group.log.takeReplayedEntries();
        return replayed == null ? wal.readEntries(group.id, group.log.logStart().index() + 1) : replayed;
    }

    /** Returns the disk space that the WAL occupies, in bytes. */
    long diskUsageBytes() {
        return wal.diskUsageBytes();
    }

    // ---- releasing segments

    /**
     * Flushes the tables after every few WAL segments, so that old segments can be released. This bounds the data that
     * startup has to replay and the memory that replay needs. Must be called outside a transaction.
     */
    void checkpointIfSegmentRolled() {
        if (wal.currentSegment() != lastSeenSegment) {
            lastSeenSegment = wal.currentSegment();
            if (wal.segmentCount() > 3 * maxSegments) {
                // The caller has kept applying entries although isWaitingForFlush returned true.
                state.flushAndWait();
            } else if (wal.segmentCount() > maxSegments
                    || lastSeenSegment - lastCheckpointSegment >= segmentsPerFlush) {
                state.startFlush();
            }
        }
    }

    /** Returns whether the WAL is so long that entries must not be applied until the current flush ends. */
    boolean isWaitingForFlush() {
        return wal.segmentCount() > maxSegments * 3 / 2 && state.isFlushing();
    }

    /**
     * Captures each group's applied index when a flush of the tables starts.
     *
     * @return the task that releases old WAL segments once the flush is durable
     */
    private Runnable startCheckpoint() {
        long filledSegments = Math.min(wal.currentSegment() - lastCheckpointSegment, maxSegments / 2);
        lastCheckpointSegment = wal.currentSegment();
        Map<StoredGroup, Long> applied = new HashMap<>();
        groups.forEach(group -> applied.put(group, group.lastApplied));
        return () -> {
            applied.forEach((group, index) -> group.log.dropAppliedEntries(index));
            wal.releaseSegmentsBefore(firstNeededSegment(), filledSegments);
            if (wal.segmentCount() > maxSegments) {
                groups.forEach(this::reappendOldUnappliedEntries);
                flush();
                recordSyncedWalPosition();
            }
        };
    }

    private long firstNeededSegment() {
        long needed = wal.currentSegment();
        for (StoredGroup group : groups) {
            needed = Math.min(needed, group.log.firstNeededSegment(needed));
        }
        return needed;
    }

    /**
     * Rewrites a group's unapplied entries if they are in an old segment. Entries that wait for a majority would
     * otherwise pin their segment and all later ones.
     */
    private void reappendOldUnappliedEntries(StoredGroup group) {
        long applied = group.log.logStart().index();
        if (applied == group.lastApplied
                && group.log.firstNeededSegment(wal.currentSegment()) <= wal.currentSegment() - maxSegments) {
            group.log.reappendEntriesToWal(group.id, wal.readEntries(group.id, applied + 1), wal);
        }
    }

    /** Appends the hard state and log start of every group, which must survive when earlier segments are released. */
    private void appendSegmentPreamble() {
        hardStateFile.replicaRecords().forEach((groupId, stored) -> wal.appendHardState(groupId, stored.hardState()));
        for (StoredGroup group : groups) {
            if (group.log.logStart().index() > 0) {
                wal.appendLogStart(group.id, group.log.logStart());
            }
        }
    }
}
