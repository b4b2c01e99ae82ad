package kvctl.storage;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.Supplier;

/**
 * The tables of all state machines. What has changed lately is in memory, the rest in the {@link Engine}, and a second thread takes
 * it there. So the node's loop never waits for what the engine writes, syncs and cleans, and a row that changes often is written
 * once. After a crash there is what was at the end of some transaction; the log brings the rest again.
 */
final class StateStore {
    /** If the engine is so slow that this much more has gathered than should, the loop waits. */
    private static final long BACKLOG_BYTES = 6 << 20;

    /** Changes that come in masses wait for so many calls of {@link #maintain} at most. */
    private static final int MOST_RESTS = 4;

    /** Fewer changes than this part of what may gather are no masses. */
    private static final int FEW_PART = 16;

    private final Engine engine;
    private final Executor worker;
    private final long gatheredBytes;
    private final RowSizeCache lengths;
    private Memtable active = new Memtable();

    /** Those that change no more, the newest first. */
    private final Deque<Memtable> frozen = new ArrayDeque<>();

    private Supplier<Runnable> checkpoint = () -> () -> {};
    private BackgroundTask<Integer> writing;
    private Runnable written;
    private int rests;
    private BackgroundTask<Integer> maintaining;

    /** @param worker the second thread; null: what is committed is in the engine at once */
    StateStore(Engine engine, Executor worker, StorageConfig config) {
        this.lengths = new RowSizeCache(config.lengthBytes());
        this.engine = engine;
        this.worker = worker == null ? Runnable::run : worker;
        this.gatheredBytes = worker == null ? 0 : config.gatheredBytes();
    }

    /**
     * @param task run when all that was committed begins its way to the disk; what it returns is run when it is durable there,
     *     both by the thread that uses this
     */
    void checkpoint(Supplier<Runnable> task) {
        checkpoint = task;
    }

    // ---- rows

    /** @return the value or null */
    byte[] get(String table, byte[] key) {
        byte[] value = changed(table, key);
        return value == null ? engine.get(table, key) : value == Memtable.DELETED ? null : value;
    }

    /** @return bytes of the value, -1 if there is none */
    int length(String table, byte[] key) {
        long hash = RowSizeCache.hash(table, key);
        int length = lengths.get(hash);
        if (length == RowSizeCache.UNKNOWN) {
            length = lookUp(table, key);
            lengths.learn(hash, length);
        }
        return length;
    }

    private int lookUp(String table, byte[] key) {
        byte[] value = changed(table, key);
        return value == null ? engine.length(table, key) : value == Memtable.DELETED ? -1 : value.length;
    }

    /** The newest value that is not in the engine yet, or that there is none any more; null if nothing has changed. */
    private byte[] changed(String table, byte[] key) {
        byte[] value = get(active, table, key);
        if (value == null && !frozen.isEmpty()) {
            for (Iterator<Memtable> each = frozen.iterator(); value == null && each.hasNext(); ) {
                value = get(each.next(), table, key);
            }
        }
        return value;
    }

    private static byte[] get(Memtable changes, String table, byte[] key) {
        var rows = changes.table(table);
        return rows == null ? null : rows.get(key);
    }

    void put(String table, byte[] key, byte[] value) {
        lengths.change(RowSizeCache.hash(table, key), value.length);
        active.put(table, key, value);
    }

    /** @return false if there was no such row */
    boolean delete(String table, byte[] key) {
        boolean there = lookUp(table, key) >= 0;
        if (there) {
            lengths.change(RowSizeCache.hash(table, key), -1);
            active.put(table, key, Memtable.DELETED);
        }
        return there;
    }

    /** Visits rows from {@code from} on, inclusive. The visitor must not write. */
    void scan(String table, byte[] from, RowVisitor visitor) {
        List<Memtable> changes = new ArrayList<>(frozen);
        changes.add(0, active);
        MergingVisitor.scan(changes, table, from, visitor, engine::scan);
    }

    /** Names of all tables, sorted. */
    List<String> tables() {
        return MergingVisitor.tables(List.of(active), MergingVisitor.tables(frozen, engine.tables()));
    }

    /** Forgets a table without rows. */
    void drop(String table) {
        active.drop(table);
    }

    /** An unchanging view of the last commit, restricted to tables whose names begin with {@code prefix}. */
    Engine.View view(String prefix) {
        freeze();
        List<Memtable> changes = List.copyOf(frozen);
        Engine.View below = engine.view(prefix);
        return new Engine.View() {
            @Override
            public List<String> tables() {
                List<String> names = new ArrayList<>(MergingVisitor.tables(changes, below.tables()));
                names.removeIf(name -> !name.startsWith(prefix));
                return names;
            }

            @Override
            public void scan(String table, byte[] from, RowVisitor visitor) {
                MergingVisitor.scan(changes, table, from, visitor, below::scan);
            }

            @Override
            public void close() {
                below.close();
            }
        };
    }

    // ---- on the way to the engine

    /** What was changed since the last commit stays together. */
    void commit() {
        takeNote(false);
        if (active.bytes() > gatheredBytes) {
            long bytes =
                    active.bytes() + frozen.stream().mapToLong(Memtable::bytes).sum();
            takeNote(bytes > gatheredBytes + BACKLOG_BYTES);
            write();
        }
    }

    /** Makes everything committed durable; waits for it. */
    void sync() {
        do {
            takeNote(true);
            write();
        } while (writing != null);
    }

    /** Housekeeping: what has gathered leaves memory, too, when little is written. */
    void maintain() {
        takeNote(false);
        if (active.bytes() <= gatheredBytes / FEW_PART || ++rests >= MOST_RESTS) {
            write();
        }
        engine.refresh(); // An idle node would keep what the cleaner is done with.
        if (maintaining == null || maintaining.isDone()) {
            if (maintaining != null) {
                maintaining.await();
            }
            maintaining = new BackgroundTask<>(() -> {
                engine.maintain();
                return 0;
            });
            worker.execute(maintaining);
        }
    }

    private void freeze() {
        if (!active.isEmpty()) {
            frozen.addFirst(active);
            active = new Memtable();
        }
    }

    /** Sends everything committed on its way to the disk, if nothing is. */
    void write() {
        if (writing != null) {
            return;
        }
        freeze();
        if (frozen.isEmpty()) {
            return;
        }
        List<Memtable> changes = new ArrayList<>(frozen);
        rests = 0;
        written = checkpoint.get();
        writing = new BackgroundTask<>(() -> {
            for (int i = changes.size() - 1; i >= 0; i--) {
                engine.write(changes.get(i));
            }
            engine.sync();
            return changes.size();
        });
        worker.execute(writing);
        takeNote(false);
    }

    /** Acts on what the second thread has done, or has failed to do. */
    private void takeNote(boolean wait) {
        if (writing == null || !(wait || writing.isDone())) {
            return;
        }
        int done = writing.await();
        writing = null;
        for (int i = 0; i < done; i++) {
            frozen.removeLast();
        }
        engine.refresh();
        written.run();
    }
}
