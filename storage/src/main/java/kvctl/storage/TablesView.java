package kvctl.storage;

import kvctl.storage.common.DiskWaitTimer;
import kvctl.storage.common.Prefetch;
import kvctl.storage.common.RowVisitor;
import kvctl.storage.engine.StorageEngine;

/**
 * An immutable view of a group's {@link GroupTables} as of one commit, which can be read in any order. Rows that are
 * overwritten while the view is open continue to occupy disk space or memory, so close the view promptly.
 */
public final class TablesView implements AutoCloseable {
    private final Storage storage;
    private final StorageEngine.ReadView view;
    private final String prefix;

    TablesView(Storage storage, StorageEngine.ReadView view, String prefix) {
        this.storage = storage;
        this.view = view;
        this.prefix = prefix;
    }

    /** Visits a table's rows in key order, starting at {@code from} (inclusive), until the visitor returns false. */
    public void scan(String table, byte[] from, RowVisitor visitor) {
        storage.checkNotFailed();
        try {
            view.scan(prefix + table, from, visitor);
        } catch (RuntimeException e) {
            throw storage.recordFatalFailure(e);
        }
    }

    /** Prepares a {@link #scan}. */
    public Prefetch prefetch(String table, byte[] from, Prefetch.Range range) {
        return storage.prefetchIfDiskIsSlow(() -> view.prefetch(prefix + table, from, range));
    }

    public DiskWaitTimer startDiskWaitTimer() {
        return storage.startDiskWaitTimer();
    }

    @Override
    public void close() {
        view.close();
    }
}
