package kvctl.storage.common;

import java.util.Set;

/**
 * The rare branches of the write path, from admission to the flush. Each branch calls {@link #hit}, so that a
 * simulation can report which of them its seeds have reached. Outside a simulation, that call does nothing.
 */
public enum CodeProbe {
    REQUESTS_DEFERRED("new requests wait for the next iteration"),
    PUTS_BATCHED("several puts share a log entry"),
    WRITE_WINDOW_FULL("a large write waits for earlier ones"),
    LOG_MEMORY_EXHAUSTED("a write waits for log memory"),
    WRITE_REJECTED("a waiting write is rejected before its deadline"),
    READ_DELAYED("a read waits for a later iteration"),
    DISK_WAIT_EXPIRED("slow reads end a page, a chunk or a transaction"),
    ENTRIES_DELAYED("a follower leaves received entries queued"),
    TTL_FILTER_REFILLED("a TTL filter is refilled from the expiry index"),
    SESSION_TABLE_FULL("a new session evicts the oldest one"),
    SESSIONS_TOO_LARGE("sessions are evicted because they take too much space"),
    WATCH_HISTORY_FULL("a new event discards the oldest one"),
    TRANSACTION_FULL("applying stops at the size limit of a transaction"),
    MEMTABLES_FULL("applying waits for a flush (backpressure)"),
    FROZEN_MEMTABLE_READ("a row is read from a frozen memtable"),
    FLUSH_SPLIT_BY_VIEW("a flush pauses at the end of an open view"),
    COUNT_SAMPLED("a key count is estimated from a sample"),
    FLUSH_OVERTAKES_LOOKUP("a flush overtakes the lookups for a key count"),
    UNSYNCED_FLUSH_LOST("a crash loses table writes that were not synced"),
    CANCELLED_BEFORE_COPY("a migration is cancelled before its copy begins"),
    CANCELLED_DURING_COPY("a migration is cancelled during its copy"),
    SHARD_UNFROZEN("a migration is cancelled after its freeze"),
    CANCELLED_TOO_LATE("a cancelled migration has already handed its shard over");

    private static final ThreadLocal<Set<CodeProbe>> HITS = new ThreadLocal<>();

    private final String description;

    CodeProbe(String description) {
        this.description = description;
    }

    public String description() {
        return description;
    }

    /** Records that the current thread has reached this branch. */
    public void hit() {
        Set<CodeProbe> hits = HITS.get();
        if (hits != null) {
            hits.add(this);
        }
    }

    /** Runs a task on the current thread, and adds the branches that it reaches to {@code hits}. */
    public static void record(Set<CodeProbe> hits, Runnable task) {
        HITS.set(hits);
        try {
            task.run();
        } finally {
            HITS.remove();
        }
    }
}
