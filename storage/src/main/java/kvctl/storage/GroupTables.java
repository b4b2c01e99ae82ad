package kvctl.storage;

import java.util.HashMap;
import java.util.Map;
import java.util.function.Function;
import kvctl.raft.StateMachine;
import kvctl.storage.common.DeferredValue;
import kvctl.storage.common.DiskWaitTimer;
import kvctl.storage.common.Prefetch;
import kvctl.storage.common.RowCursor;
import kvctl.storage.common.RowVisitor;
import kvctl.storage.engine.Tombstone;
import kvctl.storage.memtable.SummaryAdjuster;
import org.jspecify.annotations.Nullable;

/**
 * The tables of one group's state machine, together with the index of the last entry applied to them. Inside
 * {@link Storage#applyAtomically} and {@link Storage#save}, reads see the writes of the current transaction. Outside,
 * reads see the last commit and writes are not allowed. Only the storage's owning thread may use this class, and
 * neither side may modify an array after passing or receiving it.
 */
public final class GroupTables {
    private final Storage storage;
    private final StoredGroup group;
    private final Map<String, Table> tables = new HashMap<>();

    GroupTables(Storage storage, StoredGroup group) {
        this.storage = storage;
        this.group = group;
    }

    /**
     * Returns the generation (version number) of the tables, which changes whenever an installed snapshot replaces
     * their content.
     */
    public long snapshotGeneration() {
        return group.stateGeneration;
    }

    /**
     * Returns a handle to the named table. The handle stays valid even when an installed snapshot replaces the content.
     */
    public Table table(String name) {
        if (name.isEmpty() || name.length() > 100) {
            throw new IllegalArgumentException("a table name must have 1 to 100 characters");
        }
        return tables.computeIfAbsent(name, Table::new);
    }

    /** Returns a handle for overwriting rows of a table whose totals are stored in {@code summaryName}. */
    public CountedTable countedTable(String name, String summaryName, SummaryAdjuster adjuster) {
        return new CountedTable(storage, group, table(name), table(summaryName), adjuster);
    }

    /** Returns whether the current transaction should apply no further entries. */
    public boolean isTransactionFull() {
        return storage.isTransactionFull();
    }

    public boolean isDiskSlow() {
        return storage.isDiskSlow();
    }

    public DiskWaitTimer startDiskWaitTimer() {
        return storage.startDiskWaitTimer();
    }

    /** Returns the index of the last entry that was applied to the tables, or 0 for a new group. */
    public long lastApplied() {
        return group.lastApplied;
    }

    /** Returns the term of the last entry that was applied to the tables, or 0 for a new group. */
    public long lastAppliedTerm() {
        return group.lastAppliedTerm;
    }

    /**
     * Records that all entries up to this one have been applied, in the same transaction as their effects (HAZARDS D1).
     */
    public void setLastApplied(long index, long term) {
        storage.prepareTableWrite(group);
        storage.groups().saveLastApplied(group, index, term);
    }

    /**
     * Opens a snapshot of all tables as of the last commit, for sending to another replica. Must be called outside a
     * transaction, and the caller must close the snapshot.
     */
    public StateMachine.SnapshotSource openSnapshot() {
        return storage.openSnapshot(group);
    }

    /**
     * Opens an immutable view of the last commit, for scanning individual tables. Must be called outside a transaction,
     * and the caller must close the view.
     */
    public TablesView openView() {
        return storage.openView(group);
    }

    /** Starts receiving a snapshot. The current tables are unchanged until the snapshot is installed. */
    public StateMachine.SnapshotSink startReceivingSnapshot(long lastIncludedIndex, long lastIncludedTerm) {
        return storage.startReceivingSnapshot(group, lastIncludedIndex, lastIncludedTerm);
    }

    /** A table of byte-array rows, sorted by key in unsigned byte order. */
    public final class Table {
        private final String name;
        private long generation = -1;
        private String qualifiedName;

        private Table(String name) {
            this.name = name;
        }

        String resolveQualifiedName() {
            storage.checkNotFailed();
            if (generation != group.stateGeneration) {
                generation = group.stateGeneration;
                qualifiedName = group.tablePrefix(generation) + name;
            }
            return qualifiedName;
        }

        /** Returns the value of the key, or null if the row does not exist. */
        public byte @Nullable [] get(byte[] key) {
            try {
                return storage.stateStore().get(resolveQualifiedName(), key);
            } catch (RuntimeException e) {
                throw storage.recordFatalFailure(e);
            }
        }

        /**
         * Returns the length of the key's value in bytes without reading the value, or -1 if the row does not exist.
         */
        public int valueLength(byte[] key) {
            try {
                return storage.stateStore().valueLength(resolveQualifiedName(), key);
            } catch (RuntimeException e) {
                throw storage.recordFatalFailure(e);
            }
        }

        /** Prepares a {@link #get}. */
        public Prefetch prefetch(byte[] key) {
            return storage.prefetchIfDiskIsSlow(() -> storage.stateStore().prefetch(resolveQualifiedName(), key));
        }

        /** Prepares a scan that starts at {@code from} (inclusive). */
        public Prefetch prefetch(byte[] from, Prefetch.Range range) {
            return storage.prefetchIfDiskIsSlow(
                    () -> storage.stateStore().prefetch(resolveQualifiedName(), from, range));
        }

        /** Returns whether the row, or its absence, is known without reading the disk. */
        public boolean isInMemory(byte[] key) {
            return storage.stateStore().isInMemory(resolveQualifiedName(), key);
        }

        /**
         * Inserts or replaces a row.
         *
         * @throws IllegalStateException if called outside {@link Storage#applyAtomically}
         */
        public void put(byte[] key, byte[] value) {
            storage.prepareTableWrite(group);
            try {
                storage.stateStore().put(resolveQualifiedName(), key, value);
            } catch (RuntimeException e) {
                throw storage.recordFatalFailure(e);
            }
        }

        /** Inserts or replaces a row like {@link #put}, but builds the value only when it is read or flushed. */
        public void putDeferred(byte[] key, DeferredValue value) {
            storage.prepareTableWrite(group);
            storage.stateStore().putDeferred(resolveQualifiedName(), key, value);
        }

        /**
         * Returns the argument of {@link #putDeferred} if that was the row's last change and its flush has not begun.
         * Otherwise the result is null or of a type that the caller does not know.
         */
        public @Nullable DeferredValue findDeferred(byte[] key) {
            return storage.stateStore().findDeferred(resolveQualifiedName(), key);
        }

        /**
         * Deletes a row.
         *
         * @return false if the row did not exist
         * @throws IllegalStateException if called outside {@link Storage#applyAtomically}
         */
        public boolean delete(byte[] key) {
            storage.prepareTableWrite(group);
            try {
                return storage.stateStore().delete(resolveQualifiedName(), key);
            } catch (RuntimeException e) {
                throw storage.recordFatalFailure(e);
            }
        }

        /**
         * Deletes a row that is known to exist, without the lookup that {@link #delete} needs for its result.
         *
         * @throws IllegalStateException if called outside {@link Storage#applyAtomically}
         */
        public void deleteExisting(byte[] key) {
            put(key, Tombstone.VALUE);
        }

        /**
         * Visits rows in key order, starting at {@code from} (inclusive), until the visitor returns false. The visitor
         * must not write.
         */
        public void scan(byte[] from, RowVisitor visitor) {
            try {
                storage.stateStore().scan(resolveQualifiedName(), from, visitor);
            } catch (RuntimeException e) {
                throw storage.recordFatalFailure(e);
            }
        }

        /**
         * Passes a source of cursors to {@code reader}, and returns its result. Each cursor starts at the given key
         * (inclusive). The reader must not write, and must not keep a cursor.
         */
        public <T> T readWithCursors(Function<Function<byte[], RowCursor>, T> reader) {
            try {
                return reader.apply(from -> storage.stateStore().openCursor(resolveQualifiedName(), from));
            } catch (RuntimeException e) {
                throw storage.recordFatalFailure(e);
            }
        }

        /**
         * Visits up to {@code limit} rows in key order, starting at {@code from} (inclusive). The visitor must not
         * write.
         */
        public void scan(byte[] from, int limit, RowVisitor visitor) {
            if (limit <= 0) {
                return;
            }
            int[] remaining = {limit};
            scan(
                    from,
                    RowVisitor.until(
                            visitor::isPastEnd, (key, value) -> visitor.visitRow(key, value) && --remaining[0] > 0));
        }
    }
}
