package kvctl.storage;

/**
 * The in-memory bookkeeping that {@link Storage} maintains for one Raft group: its log index, its applied and committed
 * positions, and its tables.
 */
final class Group {
    /** The common prefix of the names of all state machine tables. */
    static final String TABLES = "table/";

    final int id;
    final GroupLog log = new GroupLog();
    Tables tables;
    long lastApplied;
    long lastAppliedTerm;

    /** The highest index that the write-ahead log records as committed. */
    long committed;

    /**
     * The generation of the tables that hold the current state. An incoming snapshot is staged under a different
     * generation.
     */
    long stateGeneration;

    /** True if the group's metadata row has changed since it was last written. */
    boolean dirty;

    Group(int id) {
        this.id = id;
    }

    String tablePrefix(long generation) {
        return TABLES + id + "/" + generation + "/";
    }

    /**
     * Returns the generation in the name of a state machine table or of a format 3 log table, or -1 for any other name.
     */
    static long generation(String table) {
        String[] parts = table.split("/", 4);
        return parts.length < 3 ? -1 : Long.parseLong(parts[2]);
    }

    /** Returns true if the table belongs to the current generation of the group. */
    static boolean live(String table, Group group) {
        return group != null && table.startsWith(group.tablePrefix(group.stateGeneration));
    }

    static int groupId(String table) {
        return Integer.parseInt(table.split("/", 4)[1]);
    }
}
