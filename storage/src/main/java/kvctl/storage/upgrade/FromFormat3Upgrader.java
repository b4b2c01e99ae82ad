package kvctl.storage.upgrade;

import java.util.Map;
import java.util.TreeMap;
import kvctl.raft.Entry;
import kvctl.raft.HardState;
import kvctl.raft.RaftStore.LogStart;
import kvctl.storage.common.StorageException;
import kvctl.storage.engine.StorageEngine;
import kvctl.storage.memtable.StateStore;
import kvctl.storage.wal.HardStateFile;
import kvctl.storage.wal.RecordCodec;
import kvctl.storage.wal.WalSegments;
import kvctl.storage.wal.WriteAheadLog;

/**
 * Upgrades a data directory from format 2 or 3 at startup by moving its Raft state into a write-ahead log. In those
 * formats, each group's log is a table in the storage engine, and its term, vote and log start are in the group's
 * metadata row. A crash during the upgrade loses nothing: the upgrade is repeated from the beginning until the new
 * identity record has been written.
 */
public final class FromFormat3Upgrader {
    public static final int FORMAT = 3;

    private static final byte[] MIN_KEY = new byte[0];

    private final StateStore state;
    private final RecordCodec codec;
    private final HardStateFile hardStateFile;

    /**
     * The fields of each group's old metadata row, by group id: term, vote, log start index, log start term, state
     * generation and log generation.
     */
    private final Map<Integer, long[]> groupRows = new TreeMap<>();

    public FromFormat3Upgrader(StateStore state, RecordCodec codec, HardStateFile hardStateFile) {
        this.state = state;
        this.codec = codec;
        this.hardStateFile = hardStateFile;
    }

    /**
     * Copies the logs and hard state of all groups into a new write-ahead log, then rewrites the metadata rows in the
     * current format.
     *
     * @param mark the log position that the old format recorded as durable; the new write-ahead log starts after this
     *     position
     */
    public void upgrade(WalSegments segments, long mark) {
        segments.deleteAllFiles();
        WriteAheadLog wal = new WriteAheadLog(segments, hardStateFile.dataDirectoryIncarnation(), Runnable::run);
        wal.recover(new WriteAheadLog.ReplayListener() {}, mark);
        state.scan(StorageEngine.META_TABLE, new byte[] {RecordCodec.GROUP_ROW}, (key, value) -> {
            if (key[0] == RecordCodec.GROUP_ROW) {
                long[] row = codec.decodeLongs(RecordCodec.decodeGroupId(key), 6, value);
                if (row == null) {
                    throw new StorageException(
                            "the metadata row of group " + RecordCodec.decodeGroupId(key) + " is corrupt");
                }
                groupRows.put(RecordCodec.decodeGroupId(key), row);
            }
            return key[0] == RecordCodec.GROUP_ROW;
        });
        groupRows.forEach((groupId, row) -> copyGroupLogToWal(wal, groupId, row));
        groupRows.forEach((groupId, row) -> wal.appendHardState(groupId, new HardState(row[0], (int) row[1])));
        wal.flush();
        groupRows.forEach((groupId, row) -> state.put(
                StorageEngine.META_TABLE,
                RecordCodec.encodeGroupKey(RecordCodec.GROUP_ROW, groupId),
                codec.encodeLongs(groupId, row[4])));
        state.put(
                StorageEngine.META_TABLE,
                RecordCodec.IDENTITY_KEY,
                codec.encodeIdentity(hardStateFile.identity(), hardStateFile.dataDirectoryIncarnation()));
        state.flushAndWait();
    }

    /**
     * Copies one group's log into the write-ahead log. A corrupt entry that was already applied is skipped, along with
     * all earlier entries. At the first corrupt entry that was not applied, the log is truncated and the replica is
     * marked as recovering, because it may have acknowledged the lost entries (HAZARDS D5, D10).
     */
    private void copyGroupLogToWal(WriteAheadLog wal, int groupId, long[] row) {
        byte[] appliedRow =
                state.get(StorageEngine.META_TABLE, RecordCodec.encodeGroupKey(RecordCodec.APPLIED_ROW, groupId));
        long[] appliedPosition = appliedRow == null ? new long[2] : codec.decodeLongs(groupId, 2, appliedRow);
        if (appliedPosition == null) {
            throw new StorageException("the applied index of group " + groupId + " is corrupt");
        }
        LegacyLogReader reader = new LegacyLogReader(codec, row[2], appliedPosition[0]);
        this.state.scan("log/" + groupId + "/" + row[5], MIN_KEY, reader);
        if (reader.firstCorruptIndex() > 0) {
            HardStateFile.ReplicaRecord persisted = hardStateFile.replicaRecord(groupId);
            HardState hardState = persisted == null ? new HardState(row[0], (int) row[1]) : persisted.hardState();
            hardStateFile.setHardState(groupId, hardState, true);
            hardStateFile.write();
        }
        LogStart start = reader.hasCorruptAppliedEntry()
                ? new LogStart(appliedPosition[0], appliedPosition[1])
                : new LogStart(row[2], row[3]);
        wal.appendLogStart(groupId, start);
        long prevLogTerm = start.term();
        for (Entry entry : reader.entries()) {
            wal.appendEntry(groupId, prevLogTerm, entry);
            prevLogTerm = entry.term();
        }
    }
}
