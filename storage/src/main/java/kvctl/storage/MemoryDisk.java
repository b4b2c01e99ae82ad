package kvctl.storage;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.Executor;
import java.util.function.LongUnaryOperator;
import java.util.random.RandomGenerator;

/**
 * A disk in memory that can lose power, forget and fail on purpose; what {@link Storage#inMemory} runs on. Has no
 * threads, clock or randomness, so a simulation that uses it is deterministic. Survives its storage: crash it, then
 * open a new storage on it. Nodes without a disk keep their tables on one, too ({@link Storage#openForgetful}).
 */
public final class MemoryDisk {
    private final NavigableMap<String, NavigableMap<byte[], byte[]>> tables = new TreeMap<>();
    private final MemorySegments segments = new MemorySegments(this::writing, this::syncing);
    private final MemoryWitness witness = new MemoryWitness();
    private final List<MemoryView> views = new ArrayList<>();

    /** What the storage has given to its second thread, which does each task when it gets the next one. */
    private final Deque<Runnable> background = new ArrayDeque<>();

    private final boolean lasts;
    private long rows;
    private long bytes;
    private long writes;
    private long syncs;
    private long failingWrite = Long.MAX_VALUE;
    private long failingSync = Long.MAX_VALUE;
    private int life;
    private LongUnaryOperator freeBytes = used -> Long.MAX_VALUE;

    /** Has room for everything. */
    public MemoryDisk() {
        lasts = true;
    }

    /** One to work with: says how much of {@code maxBytes} is left. */
    MemoryDisk(long maxBytes, DiskFaults faults) {
        lasts = false;
        freeBytes = used -> faults.freeBytes(Math.max(0, maxBytes - used));
    }

    /** An equal disk, as a backup of a whole machine is made while it runs; what the second thread has not done is missing there. */
    public MemoryDisk copy() {
        MemoryDisk copy = new MemoryDisk();
        tables.forEach((name, table) -> table.forEach((key, value) -> copy.set(name, key, value)));
        segments.copyTo(copy.segments);
        witness.copyTo(copy.witness);
        return copy;
    }

    /** Tasks of the second thread that a power cut now finds done or not. */
    public int unfinished() {
        return background.size();
    }

    /** What the tables take, without the logs. */
    public long tableBytes() {
        return bytes;
    }

    /** Syncs made so far. */
    public long syncs() {
        return syncs;
    }

    /** The disk says that so much is left; what is written is taken all the same. Outlives crashes. */
    public void room(long free) {
        freeBytes = used -> free;
    }

    /** The n-th write from now, from 1, fails; nothing of it is kept. */
    public void failWrite(int n) {
        failingWrite = writes + n;
    }

    /** The n-th sync from now, from 1, fails; a crash may keep what it should have made durable, or lose it. */
    public void failSync(int n) {
        failingSync = syncs + n;
    }

    /**
     * Power cut. The storage that was open must not be used any more; injected failures are gone.
     *
     * @param finished so many tasks of the second thread were done by then, of {@link #unfinished}
     */
    public void crash(int finished) {
        for (int i = 0; i < finished && !background.isEmpty(); i++) {
            background.removeFirst().run();
        }
        restart();
    }

    /** The power fails during the next write of logs: that fails, and is there, or missing, or torn. Followed by {@link #crash}. */
    public void tearNextWrite(RandomGenerator random) {
        segments.tearNext(random);
    }

    /**
     * Power cut, after which the logs come back older than they promised: they lose up to {@code last} writes that were durable
     * (HAZARDS D4).
     *
     * @return how many were lost
     */
    public int forget(int last) {
        crash(0);
        int lost = 0;
        while (lost < last && segments.forget()) {
            lost++;
        }
        return lost;
    }

    /**
     * Flips a bit of what was written to the logs, which its sum will tell (HAZARDS D5).
     *
     * @param fromLast 0: in the last write, 1: in the one before
     * @return false if that is not known any more
     */
    public boolean damage(int fromLast) {
        return segments.damage(fromLast);
    }

    private void restart() {
        life++;
        background.clear();
        views.clear();
        failingWrite = Long.MAX_VALUE;
        failingSync = Long.MAX_VALUE;
        segments.tearNext(null);
    }

    private void writing() {
        if (++writes == failingWrite) {
            throw new IllegalStateException("injected failure of write " + writes);
        }
    }

    private void syncing() {
        if (++syncs == failingSync) {
            throw new IllegalStateException("injected failure of sync " + syncs);
        }
    }

    /** Puts a row, or removes it if {@code value} is null. */
    private void set(String name, byte[] key, byte[] value) {
        NavigableMap<byte[], byte[]> table = tables.get(name);
        byte[] old;
        if (value != null) {
            if (table == null) {
                table = new TreeMap<>(Arrays::compareUnsigned);
                tables.put(name, table);
            }
            old = table.put(key, value);
        } else {
            old = table == null ? null : table.remove(key);
            if (table != null && table.isEmpty()) {
                tables.remove(name);
            }
        }
        count(key, old, -1);
        count(key, value, 1);
        views.forEach(view -> view.changing(name, key, old));
    }

    private void count(byte[] key, byte[] value, int sign) {
        if (value != null) {
            rows += sign;
            bytes += sign * (long) (key.length + value.length);
        }
    }

    /** Memory that all of it takes, nearly: tables, and what open views keep of them. */
    private long usedBytes() {
        return bytes
                + Memtable.ROW_BYTES * rows
                + views.stream().mapToLong(MemoryView::keptBytes).sum();
    }

    Engine engine() {
        restart();
        return new MemoryEngine(life);
    }

    Segments segments() {
        return segments;
    }

    Segments segments(int bytes) {
        segments.bytes(bytes);
        return segments;
    }

    MetadataStore witness() {
        return witness;
    }

    /** The second thread of a storage on this disk. */
    Executor worker() {
        return task -> {
            while (!background.isEmpty()) {
                background.removeFirst().run();
            }
            background.addLast(task);
        };
    }

    private final class MemoryEngine implements Engine {
        private final int born;

        MemoryEngine(int born) {
            this.born = born;
        }

        private void check() {
            if (born != life) {
                throw new IllegalStateException("the disk crashed");
            }
        }

        @Override
        public byte[] get(String table, byte[] key) {
            check();
            NavigableMap<byte[], byte[]> rows = tables.get(table);
            return rows == null ? null : rows.get(key);
        }

        @Override
        public int length(String table, byte[] key) {
            byte[] value = get(table, key);
            return value == null ? -1 : value.length;
        }

        @Override
        public void scan(String table, byte[] from, RowVisitor visitor) {
            check();
            NavigableMap<byte[], byte[]> rows = tables.get(table);
            if (rows == null) {
                return;
            }
            for (Map.Entry<byte[], byte[]> row : rows.tailMap(from, true).entrySet()) {
                if (!visitor.row(row.getKey(), row.getValue())) {
                    return;
                }
            }
        }

        @Override
        public List<String> tables() {
            check();
            return List.copyOf(tables.keySet());
        }

        @Override
        public void refresh() {
            check();
        }

        @Override
        public View view(String prefix) {
            check();
            MemoryView view = new MemoryView(tables, prefix, views);
            views.add(view);
            return view;
        }

        @Override
        public void write(Memtable changes) {
            check();
            writing();
            changes.tables()
                    .forEach((table, rows) -> rows.forEach((key, value) -> {
                        set(table, key, value == Memtable.DELETED ? null : value);
                    }));
        }

        @Override
        public void sync() {
            check();
            syncing();
        }

        @Override
        public void maintain() {
            check(); // What is deleted is free at once.
        }

        @Override
        public void abandon() {}

        @Override
        public long freeBytes() {
            return freeBytes.applyAsLong(usedBytes());
        }

        @Override
        public DiskUsage usage() {
            return new DiskUsage(lasts, bytes, 100, 0);
        }

        @Override
        public void close() {
            if (born == life) {
                restart();
            }
        }
    }

    /** The files beside the engine; each write of them is durable at once, as it is on a real disk. */
    private static final class MemoryWitness implements MetadataStore {
        private final byte[][] slots = new byte[2][];
        private final Map<String, byte[]> facts = new HashMap<>();
        private long mark;

        void copyTo(MemoryWitness copy) {
            System.arraycopy(slots, 0, copy.slots, 0, slots.length);
            copy.facts.putAll(facts);
            copy.mark = mark;
        }

        @Override
        public byte[] slot(int slot) {
            return slots[slot];
        }

        @Override
        public void slot(int slot, byte[] content) {
            slots[slot] = content.clone();
        }

        @Override
        public byte[] fact(String name) {
            return facts.get(name);
        }

        @Override
        public void fact(String name, byte[] content) {
            facts.put(name, content.clone());
        }

        @Override
        public long mark() {
            return mark;
        }

        @Override
        public void mark(long durable) {
            mark = durable;
        }

        @Override
        public void close() {}
    }
}
