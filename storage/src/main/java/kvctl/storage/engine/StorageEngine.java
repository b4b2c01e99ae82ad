package kvctl.storage.engine;

import java.util.List;
import java.util.function.Consumer;
import kvctl.storage.common.DiskUsage;
import kvctl.storage.common.Prefetch;
import kvctl.storage.common.ReadTimer;
import kvctl.storage.common.RowCursor;
import kvctl.storage.common.RowVisitor;
import org.jspecify.annotations.Nullable;

/**
 * The interface to the underlying storage library: named tables of byte-array rows, sorted by key. One thread reads
 * while another may write concurrently. An exception from any method leaves the engine unusable, and the caller never
 * retries (HAZARDS D8). Neither the engine nor the caller may modify an array after passing or receiving it.
 */
public interface StorageEngine extends AutoCloseable {
    /** The name of the small table that holds the node's identity and the metadata of its groups. */
    String META_TABLE = "meta";

    /** The common prefix of the names of all state machine tables. */
    String STATE_TABLE_PREFIX = "table/";

    /** Returns the value of the key, or null if the row does not exist. */
    byte @Nullable [] get(String table, byte[] key);

    /** Returns the length of the key's value in bytes without reading the value, or -1 if the row does not exist. */
    int valueLength(String table, byte[] key);

    /** Opens a cursor over the table's rows, starting at {@code from} (inclusive). */
    RowCursor openCursor(String table, byte[] from);

    default void scan(String table, byte[] from, RowVisitor visitor) {
        openCursor(table, from).visitRemaining(visitor);
    }

    /** Returns whether recent reads were so slow that a {@link Prefetch} is worth its handoff between threads. */
    boolean isDiskSlow();

    /** Prepares a {@link #get}. */
    Prefetch prefetch(String table, byte[] key);

    /** Prepares a scan that starts at {@code from} (inclusive). */
    Prefetch prefetch(String table, byte[] from, Prefetch.Range range);

    /** Returns the measurements of the reads on all threads. */
    ReadTimer readTimer();

    /** Starts to read one page on another thread, so that an idle disk is measured too, unless such a read is pending. */
    void startProbeRead();

    /** Sets the task that any thread runs after it has completed a prefetch. */
    default void setPrefetchListener(Runnable listener) {}

    /** Returns the memory that prefetched rows use. */
    default long prefetchedBytes() {
        return 0;
    }

    /** Returns the total time that the reading thread has waited for the disk, including the reads of views. */
    long readWaitNs();

    /** Returns the sorted names of all tables. */
    List<String> tableNames();

    /**
     * Makes all completed writes visible to the reading thread. Later writes may stay invisible until the next call.
     */
    void refreshReadView();

    /**
     * Opens an immutable view of the data written so far, restricted to tables whose names start with {@code prefix}.
     */
    ReadView openView(String prefix);

    /**
     * Performs the writes that {@code changes} makes to its argument, atomically. The write is not durable until
     * {@link #sync}. If a write survives a crash, so do all earlier writes.
     */
    void write(Consumer<WriteBatch> changes);

    /**
     * Sets whether {@link #write} pauses regularly to reduce contention for the CPU and the disk. The reading
     * thread may change this during a write.
     */
    default void setWritesThrottled(boolean throttled) {}

    /** Makes all completed writes durable. */
    void sync();

    /**
     * Lets the engine reclaim unused disk space. The writing thread calls this about once per second.
     *
     * @param isIdle true if almost nothing was written since the previous call, not even to a memtable
     */
    void runMaintenance(boolean isIdle);

    /** Disables all further writes, on every thread, after a fatal storage failure (HAZARDS D8). */
    void disableWrites();

    DiskUsage diskUsage();

    /** Returns the free disk space in bytes. */
    long freeBytes();

    /**
     * Returns whether the disk is so full that even a small write could fail, which would be fatal. Unlike
     * {@link #freeBytes}, this ignores an injected fault, under which writes still succeed.
     */
    boolean isSpaceExhausted();

    @Override
    void close();

    /** The writes of one call to {@link #write}. */
    interface WriteBatch {
        /** Opens a table for writing, and creates it if necessary. The previous writer must no longer be used. */
        TableWriter openTable(String table);

        /** Removes a table and its rows. The removal may follow the commit, so a crash can leave the table. */
        void dropTable(String table);
    }

    /** Writes to one table within a {@link WriteBatch}. */
    interface TableWriter {
        /** Returns the length of the key's value, including the batch's writes, or -1 if the row does not exist. */
        int valueLength(byte[] key);

        /** Stores a row, or deletes it if the value is {@link Tombstone#VALUE}. */
        void write(byte[] key, byte[] value);
    }

    /** A read-only view of the tables as they were when the view was opened. */
    interface ReadView extends AutoCloseable {
        /** Returns the length of the key's value in this view, or -1 if the row does not exist. */
        int valueLength(String table, byte[] key);

        /** Prepares a scan that starts at {@code from} (inclusive). */
        Prefetch prefetch(String table, byte[] from, Prefetch.Range range);

        /** Returns the sorted names of the tables in this view. */
        List<String> tableNames();

        RowCursor openCursor(String table, byte[] from);

        default void scan(String table, byte[] from, RowVisitor visitor) {
            openCursor(table, from).visitRemaining(visitor);
        }

        @Override
        void close();
    }
}
