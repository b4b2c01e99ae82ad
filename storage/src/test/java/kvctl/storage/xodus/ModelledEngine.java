package kvctl.storage.xodus;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import jetbrains.exodus.env.EnvironmentImpl;
import kvctl.storage.DiskFixture;
import kvctl.storage.common.DiskFaultHook;
import kvctl.storage.engine.StorageEngine;
import kvctl.storage.engine.Tombstone;

/**
 * A {@link XodusEngine} together with a model of its rows. The background tasks run only when a test asks for them, so
 * every run is deterministic.
 */
final class ModelledEngine implements AutoCloseable {
    /** The value length that stands for a deletion. */
    static final int DELETE = -1;

    private static final int MAX_TASKS_TO_SETTLE = 10_000;

    private final Path dir;
    private final DiskFaultHook faults;
    private final Deque<Runnable> tasks = new ArrayDeque<>();
    private final Map<String, NavigableMap<String, Value>> model = new TreeMap<>();
    private XodusEngine engine;
    private int version;

    /** A generated value. The model stores only its parameters. */
    private record Value(int length, int version) {
        byte[] toBytes() {
            byte[] bytes = new byte[length];
            for (int i = 0; i < length; i += 61) {
                bytes[i] = (byte) (version + i);
            }
            return bytes;
        }
    }

    ModelledEngine(Path dir, DiskFaultHook faults) {
        this.dir = dir;
        this.faults = faults;
        engine = openEngine(dir, faults);
        write(StorageEngine.META_TABLE, Map.of("identity", 10));
    }

    static byte[] toKey(String key) {
        return key.getBytes(StandardCharsets.ISO_8859_1);
    }

    private XodusEngine openEngine(Path env, DiskFaultHook hook) {
        return new XodusEngine(env, DiskFixture.CONFIG, openFiles(env, hook), tasks::add);
    }

    private static XodusLogFiles openFiles(Path env, DiskFaultHook hook) {
        try {
            XodusLogFiles files = new XodusLogFiles(Files.createDirectories(env), hook);
            files.recoverLogEnd();
            return files;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    XodusEngine engine() {
        return engine;
    }

    List<String> keys(String table) {
        return List.copyOf(model.getOrDefault(table, new TreeMap<>()).keySet());
    }

    /** Writes values of the given lengths in key order, as a flush does. */
    void write(String table, Map<String, Integer> lengths) {
        writeInGivenOrder(table, new TreeMap<>(lengths));
    }

    void writeInGivenOrder(String table, Map<String, Integer> lengths) {
        engine.write(batch -> {
            StorageEngine.TableWriter writer = batch.openTable(table);
            lengths.forEach((key, length) -> writer.write(toKey(key), updateModel(table, key, length)));
        });
        engine.sync();
        engine.refreshReadView();
    }

    /** Changes a row of the model, and returns its new value. */
    byte[] updateModel(String table, String key, int length) {
        Map<String, Value> rows = model.computeIfAbsent(table, name -> new TreeMap<>());
        if (length == DELETE) {
            rows.remove(key);
            return Tombstone.VALUE;
        }
        rows.put(key, new Value(length, ++version));
        return rows.get(key).toBytes();
    }

    void dropTable(String table) {
        engine.write(batch -> batch.dropTable(table));
        engine.refreshReadView();
        model.remove(table);
    }

    /** Runs up to the given number of background tasks, and returns whether none remain. */
    boolean runTasks(int maxTasks) {
        for (int i = 0; i < maxTasks && !tasks.isEmpty(); i++) {
            tasks.remove().run();
        }
        return tasks.isEmpty();
    }

    /** Simulates a few idle seconds, in each of which the background tasks must terminate. */
    void idle() {
        for (int second = 0; second < 4; second++) {
            engine.refreshReadView();
            engine.runMaintenance(true);
            assertThat(runTasks(MAX_TASKS_TO_SETTLE)).as("the cleaner stops").isTrue();
        }
    }

    /** Checks that an idle engine reaches the documented size, writes nothing more, and still has all rows. */
    void assertSettlesWithinBound() {
        idle();
        assertThat(diskBytes()).isLessThanOrEqualTo(3 * liveBytes() + 32_000_000);
        long end = engine.logEndAddress();
        idle();
        assertThat(engine.logEndAddress()).as("the end of the idle log").isEqualTo(end);
        assertMatchesModel(engine);
    }

    long diskBytes() {
        return XodusLogFiles.listFileStartAddresses(dir).size()
                * (long) (XodusLogFiles.FILE_BYTES + ChecksumTrailer.BYTES);
    }

    long liveBytes() {
        return model.values().stream()
                .flatMap(rows -> rows.entrySet().stream())
                .mapToLong(row -> row.getKey().length() + row.getValue().length())
                .sum();
    }

    /** Checks the rows in another directory, such as a copy that simulates a crash. */
    void assertMatchesModel(Path env) {
        try (XodusEngine copy = openEngine(env, DiskFaultHook.NONE)) {
            assertMatchesModel(copy);
        }
    }

    /** Checks the rows with both scans, which Xodus performs, and lookups, which kvctl performs. */
    private void assertMatchesModel(XodusEngine actual) {
        assertThat(actual.tableNames()).isEqualTo(List.copyOf(model.keySet()));
        model.forEach((table, rows) -> {
            List<String> scannedKeys = new ArrayList<>();
            actual.scan(table, new byte[0], (key, value) -> {
                String name = new String(key, StandardCharsets.ISO_8859_1);
                scannedKeys.add(name);
                return rows.containsKey(name)
                                && Arrays.equals(value, rows.get(name).toBytes())
                                && Arrays.equals(value, actual.get(table, key))
                                && actual.valueLength(table, toKey(name + "a")) >= 0 == rows.containsKey(name + "a")
                        || fail(table, name);
            });
            assertThat(scannedKeys).isEqualTo(keys(table));
        });
    }

    private static boolean fail(String table, String key) {
        throw new AssertionError("the row '" + key + "' of " + table + " differs from the model");
    }

    void restart() {
        close();
        engine = openEngine(dir, faults);
    }

    /** Lets Xodus's own trees and cleaner work on the files, as an earlier release would, and then restarts. */
    void runPlainXodus(Consumer<EnvironmentImpl> action) {
        close();
        PlainXodus.run(openFiles(dir, DiskFaultHook.NONE), action);
        engine = openEngine(dir, faults);
    }

    @Override
    public void close() {
        tasks.clear();
        engine.close();
        tasks.clear();
    }
}
