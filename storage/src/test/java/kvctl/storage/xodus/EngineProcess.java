package kvctl.storage.xodus;

import static kvctl.storage.xodus.TableContents.decodeKey;
import static kvctl.storage.xodus.TableContents.describeRow;
import static kvctl.storage.xodus.TableContents.encodeKey;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.TreeMap;
import kvctl.storage.common.RowCursor;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.engine.StorageEngine;
import kvctl.storage.engine.Tombstone;
import org.jspecify.annotations.Nullable;

/**
 * One run of a {@link XodusEngine} in the crash simulation, from its start to its crash. It performs random operations
 * and compares every read with the model. Background tasks run on the calling thread, as operations of their own.
 */
final class EngineProcess {
    private static final int MAX_TASKS_TO_SETTLE = 5_000;
    private static final int MAX_VIEWS = 3;

    private final XodusEngine engine;
    private final SplittableRandom random;
    private final CrashWorkload workload;
    private final List<TableContents> history;
    private final Deque<Runnable> tasks = new ArrayDeque<>();
    private final List<View> views = new ArrayList<>();

    private record View(StorageEngine.ReadView rows, TableContents expected) {}

    /**
     * Opens the engine.
     *
     * @param history the states that a crash may leave, from the last durable one to the current one; this class
     *     updates the list
     */
    EngineProcess(XodusLogFiles files, SplittableRandom random, CrashWorkload workload, List<TableContents> history) {
        this.random = random;
        this.workload = workload;
        this.history = history;
        // The page cache takes the first MiB of a quarter of this memory, and the inner nodes take the rest.
        long cacheBytes = (4L << 20) + random.nextInt(SizeScale.scale(256 << 10 << random.nextInt(4)));
        StorageConfig config = new StorageConfig(cacheBytes, 0, 1_000, 6 << 20);
        engine = new XodusEngine(Path.of(files.getLocation()), config, files, tasks::add);
    }

    XodusEngine engine() {
        return engine;
    }

    private TableContents current() {
        return history.get(history.size() - 1);
    }

    // ---- writes

    /** Writes to a few tables in one batch, and sometimes drops one. */
    void flush() {
        engine.write(batch -> {
            TableContents state = current();
            if (!state.tables().containsKey(StorageEngine.META_TABLE) || random.nextInt(3) == 0) {
                state = write(batch, state, StorageEngine.META_TABLE, workload.generateMetadataChanges());
            }
            for (int i = new int[] {0, 1, 1, 1, 1, 2, 3}[random.nextInt(7)]; i > 0; i--) {
                String table = workload.chooseStateTable();
                state = write(
                        batch,
                        state,
                        table,
                        workload.generateChanges(state.rows(table).keySet(), logEnd()));
            }
            history.add(state);
            if (random.nextInt(12) == 0) {
                String table = workload.chooseStateTable();
                batch.dropTable(table);
                history.add(state.withoutTables(List.of(table)));
            }
        });
    }

    private long logEnd() {
        return engine.logEndAddress();
    }

    private TableContents write(
            StorageEngine.WriteBatch batch,
            TableContents state,
            String table,
            List<Map.Entry<String, byte[]>> changes) {
        StorageEngine.TableWriter writer = batch.openTable(table);
        NavigableMap<String, ByteBuffer> rows = new TreeMap<>(state.rows(table));
        for (Map.Entry<String, byte[]> change : changes) {
            if (random.nextInt(8) == 0) {
                String key = changes.size() > 50 || random.nextBoolean() ? change.getKey() : lookupKeyFor(table);
                check(writer.valueLength(encodeKey(key)) == lengthOf(rows.get(key)), "the writer", table, key);
            }
            writer.write(encodeKey(change.getKey()), change.getValue());
            if (change.getValue() == Tombstone.VALUE) {
                rows.remove(change.getKey());
            } else {
                rows.put(change.getKey(), ByteBuffer.wrap(change.getValue()));
            }
        }
        return state.withTable(table, rows);
    }

    void dropStateTables() {
        List<String> tables = current().tables().keySet().stream()
                .filter(XodusTransaction::isPatriciaTree)
                .toList();
        history.add(current().withoutTables(tables));
        engine.write(batch -> tables.forEach(batch::dropTable));
    }

    void sync() {
        engine.sync();
        history.subList(0, history.size() - 1).clear();
    }

    // ---- cleaning

    /** Runs a few background tasks, so that other operations interleave with a pass of the cleaner. */
    void runSomeTasks() {
        if (random.nextBoolean()) {
            engine.refreshReadView();
        }
        engine.runMaintenance(random.nextInt(4) > 0);
        runTasks(1 << random.nextInt(6));
    }

    /** Simulates a few idle seconds, in each of which the background tasks must terminate. */
    void idle() {
        for (int second = 0; second < 4; second++) {
            engine.refreshReadView();
            engine.runMaintenance(true);
            runTasks(MAX_TASKS_TO_SETTLE);
            assertThat(tasks.size())
                    .as("the tasks of a cleaner that should have stopped")
                    .isZero();
        }
    }

    /** Opens a view just after the cleaner has started, and reads the view once no background task remains. */
    void cleanWithOpenView() {
        engine.refreshReadView();
        engine.runMaintenance(true);
        runTasks(random.nextInt(4));
        View view = openView();
        runTasks(MAX_TASKS_TO_SETTLE);
        checkAndClose(view);
    }

    private void runTasks(int maxTasks) {
        for (int i = 0; i < maxTasks && !tasks.isEmpty(); i++) {
            tasks.remove().run();
        }
    }

    // ---- reads

    /** Opens a view, or checks and closes an open one. */
    void openOrCloseView() {
        if (random.nextInt(MAX_VIEWS) >= views.size()) {
            views.add(openView());
        } else {
            checkAndClose(views.remove(random.nextInt(views.size())));
        }
    }

    private View openView() {
        TableContents expected = current().withoutTables(List.of(StorageEngine.META_TABLE));
        return new View(engine.openView(StorageEngine.STATE_TABLE_PREFIX), expected);
    }

    void closeViews() {
        views.forEach(this::checkAndClose);
        views.clear();
    }

    private void checkAndClose(View view) {
        try (StorageEngine.ReadView rows = view.rows()) {
            view.expected().assertMatches("a view", TableContents.scan(rows.tableNames(), rows::openCursor));
            String table = workload.chooseStateTable();
            String key = workload.generateLookupKey();
            int length = lengthOf(view.expected().rows(table).get(key));
            check(rows.valueLength(table, encodeKey(key)) == length, "a view", table, key);
        }
    }

    TableContents scanAll() {
        engine.refreshReadView();
        return TableContents.scan(engine.tableNames(), engine::openCursor);
    }

    /** Checks lookups and short scans at keys that may or may not exist. */
    void readSomeKeys() {
        engine.refreshReadView();
        for (int i = 0; i < 12; i++) {
            String table = i == 0 ? StorageEngine.META_TABLE : workload.chooseStateTable();
            String key = lookupKeyFor(table);
            checkLookup(table, key);
            RowCursor cursor = engine.openCursor(table, encodeKey(key));
            Iterator<String> expected =
                    current().rows(table).tailMap(key, true).keySet().iterator();
            for (int row = 0; row < 3; row++) {
                String next = expected.hasNext() ? expected.next() : null;
                byte[] bound = (i + row) % 2 == 0 ? cursor.peekLowerBound() : new byte[0];
                check(next == null || Arrays.compareUnsigned(bound, encodeKey(next)) <= 0, "a bound", table, key);
                check(Objects.equals(cursor.advance() ? decodeKey(cursor.key()) : null, next), "a scan", table, key);
                if (next == null) {
                    break;
                }
                checkLookup(table, next); // The cursor must survive other reads, which share its cache.
            }
        }
    }

    /** Looks up the length of every value in a table in random order, so that the caches evict and reuse entries. */
    void readAllLengths() {
        engine.refreshReadView();
        String table = workload.chooseStateTable();
        NavigableMap<String, ByteBuffer> rows = current().rows(table);
        List<String> keys = new ArrayList<>(rows.keySet());
        Collections.shuffle(keys, new Random(random.nextLong()));
        for (String key : keys) {
            check(engine.valueLength(table, encodeKey(key)) == lengthOf(rows.get(key)), "a value's length", table, key);
        }
    }

    private String lookupKeyFor(String table) {
        return XodusTransaction.isPatriciaTree(table) ? workload.generateLookupKey() : "group" + random.nextInt(400);
    }

    private void checkLookup(String table, String key) {
        ByteBuffer expected = current().rows(table).get(key);
        byte[] actual = engine.get(table, encodeKey(key));
        check(Objects.equals(actual == null ? null : ByteBuffer.wrap(actual), expected), "a lookup", table, key);
        check(engine.valueLength(table, encodeKey(key)) == lengthOf(expected), "a value's length", table, key);
    }

    private static int lengthOf(@Nullable ByteBuffer value) {
        return value == null ? -1 : value.remaining();
    }

    private static void check(boolean matches, String reader, String table, String key) {
        if (!matches) {
            throw new AssertionError(reader + " differs from the model at " + describeRow(table, key));
        }
    }
}
