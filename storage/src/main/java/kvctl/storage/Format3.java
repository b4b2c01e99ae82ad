package kvctl.storage;

import java.util.Map;
import java.util.TreeMap;
import kvctl.raft.Entry;
import kvctl.raft.HardState;
import kvctl.raft.Store.LogStart;

/**
 * Upgrades a data directory from format 2 or 3 at startup by moving its Raft state into a write-ahead log. In those
 * formats, each group's log is a table in the storage engine, and its term, vote and log start are in the group's
 * metadata row. A crash during the upgrade loses nothing: the upgrade is repeated from the beginning until the new
 * identity record has been written.
 */
final class Format3 {
    static final int FORMAT = 3;

    private static final byte[] FIRST = new byte[0];

    private final StateStore state;
    private final Records records;
    private final HardStateFile fence;

    /**
     * The fields of each group's old metadata row, by group id: term, vote, log start index, log start term, state
     * generation and log generation.
     */
    private final Map<Integer, long[]> rows = new TreeMap<>();

    Format3(StateStore state, Records records, HardStateFile fence) {
        this.state = state;
        this.records = records;
        this.fence = fence;
    }

    /**
     * Copies the logs and hard state of all groups into a new write-ahead log, then rewrites the metadata rows in the
     * current format.
     *
     * @param mark the old durability mark; the new write-ahead log starts after this position
     */
    void takeOver(Segments segments, long mark) {
        segments.clear();
        Journal journal = new Journal(segments, fence.incarnation(), Runnable::run);
        journal.read(new Journal.Reader() {}, mark);
        state.scan(Storage.META, new byte[] {Storage.GROUP}, (key, value) -> {
            if (key[0] == Storage.GROUP) {
                long[] row = records.numbers(Records.groupId(key), 6, value);
                if (row == null) {
                    throw new StorageException("the row of group " + Records.groupId(key) + " is damaged");
                }
                rows.put(Records.groupId(key), row);
            }
            return key[0] == Storage.GROUP;
        });
        rows.forEach((groupId, row) -> takeOverLog(journal, groupId, row));
        rows.forEach((groupId, row) -> journal.promise(groupId, new HardState(row[0], (int) row[1])));
        journal.write();
        rows.forEach((groupId, row) ->
                state.put(Storage.META, Records.groupKey(Storage.GROUP, groupId), records.numbers(groupId, row[4])));
        state.put(Storage.META, Storage.IDENTITY_KEY, records.identity(fence.identity(), fence.incarnation()));
        state.sync();
    }

    /**
     * Copies one group's log into the write-ahead log. A corrupt entry that was already applied is skipped, along with
     * all earlier entries. At the first corrupt entry that was not applied, the log is truncated and the replica is
     * marked as recovering, because it may have acknowledged the lost entries (HAZARDS D5, D10).
     */
    private void takeOverLog(Journal journal, int groupId, long[] row) {
        byte[] applied = state.get(Storage.META, Records.groupKey(Storage.APPLIED, groupId));
        long[] state = applied == null ? new long[2] : records.numbers(groupId, 2, applied);
        if (state == null) {
            throw new StorageException("the row of what group " + groupId + " has applied is damaged");
        }
        LogReader reader = new LogReader(records, row[2], state[0]);
        this.state.scan("log/" + groupId + "/" + row[5], FIRST, reader);
        if (reader.damagedAt() > 0) {
            HardStateFile.Promise promise = fence.promise(groupId);
            HardState hardState = promise == null ? new HardState(row[0], (int) row[1]) : promise.hardState();
            fence.promise(groupId, hardState, true);
            fence.write();
        }
        LogStart start = reader.damagedApplied() ? new LogStart(state[0], state[1]) : new LogStart(row[2], row[3]);
        journal.start(groupId, start);
        long prevLogTerm = start.term();
        for (Entry entry : reader.entries()) {
            journal.entry(groupId, prevLogTerm, entry);
            prevLogTerm = entry.term();
        }
    }
}
