package kvctl.storage;

import java.util.Map;
import java.util.TreeMap;
import kvctl.raft.Entry;
import kvctl.raft.HardState;
import kvctl.raft.Store.LogStart;

/**
 * States of formats 2 and 3: beside its own tables, each group has its log in one, and its term, its vote and the log's start in
 * its row. A start takes them over into a journal. A crash in the middle of that loses nothing: it is done again from the
 * beginning, until the new identity is written.
 */
final class Format3 {
    static final int FORMAT = 3;

    private static final byte[] FIRST = new byte[0];

    private final StateStore state;
    private final Records records;
    private final HardStateFile fence;

    /** Numbers in a group's row: term, vote, index and term of the log's start, generations of the state and of the log. */
    private final Map<Integer, long[]> rows = new TreeMap<>();

    Format3(StateStore state, Records records, HardStateFile fence) {
        this.state = state;
        this.records = records;
        this.fence = fence;
    }

    /** @param mark the new journal begins behind it */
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
     * Damaged entries that the state holds are left out with all before them. From the first other one on the log is cut, and the
     * replica may have acknowledged what is gone (HAZARDS D5, D10).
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
