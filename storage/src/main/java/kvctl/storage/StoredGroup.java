package kvctl.storage;

import kvctl.storage.engine.StorageEngine;
import kvctl.storage.wal.GroupLogIndex;
import org.jspecify.annotations.Nullable;

/**
 * The in-memory bookkeeping that {@link Storage} maintains for one Raft group: its log index, its applied and committed
 * positions, and its tables.
 */
final class StoredGroup {
    final int id;
    final GroupLogIndex log = new GroupLogIndex();
    GroupTables tables;
    long lastApplied;
    long lastAppliedTerm;

    /** The highest index that the write-ahead log records as committed. */
    long commitIndex;

    /**
     * The generation (version number) of the set of tables that holds the group's current state. An incoming snapshot
     * is staged under a different generation.
     */
    long stateGeneration;

    /**
     * The generation of a received snapshot that the group's metadata rows name although it is not installed yet, or 0
     * if the rows describe the current state.
     */
    long preparedGeneration;

    /** True if the group's metadata row must be written before the next change to its tables. */
    boolean dirty;

    StoredGroup(int id) {
        this.id = id;
    }

    String tablePrefix(long generation) {
        return StorageEngine.STATE_TABLE_PREFIX + id + "/" + generation + "/";
    }

    /**
     * Returns the generation number (the version of a group's set of tables) in the name of a state machine table or of
     * a log table of on-disk format 3, or -1 for any other name.
     */
    static long parseTableGeneration(String table) {
        String[] parts = table.split("/", 4);
        return parts.length < 3 ? -1 : Long.parseLong(parts[2]);
    }

    /**
     * Returns true if the table holds the group's current state, that is, if its name has the group's current
     * generation number.
     */
    static boolean isLiveTable(String table, @Nullable StoredGroup group) {
        return group != null && table.startsWith(group.tablePrefix(group.stateGeneration));
    }

    static int parseGroupId(String table) {
        return Integer.parseInt(table.split("/", 4)[1]);
    }
}
