package kvctl.storage;

import static kvctl.storage.StorageContract.DELHI_IDENTITY;
import static kvctl.storage.StorageContract.bytes;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.lang.ref.Reference;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.IntFunction;
import kvctl.storage.common.DiskFaultHook;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.xodus.XodusLogFiles;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests that the memory needed to flush a memtable or to clean a file does not grow with the amount of data.
 */
@Tag("ci")
class FlushMemoryTest extends DiskFixture {
    private static final StorageConfig SMALL_CACHE = new StorageConfig(1 << 20, 0, 1_000, 256 << 10);
    private static final String HEAP = "-Xmx32m";
    private static final int KEYS = 64_000;
    private static final int VALUE_BYTES = 1_000;

    /**
     * The distance in key order that guarantees that two rows are on different Xodus pages, because a page holds at most
     * this many rows.
     */
    private static final int STRIDE = 4;

    /**
     * Reports low disk space, which makes the cleaner start as soon as there is a little garbage.
     */
    private static final DiskFaultHook LOW_DISK_SPACE = new DiskFaultHook() {
        @Override
        public void beforeIo(String call) {}

        @Override
        public long reportedFreeBytes(long bytes) {
            return 120 << 20;
        }
    };

    @Test
    void D21_flushOfScatteredInsertsFitsInASmallHeap() throws Exception {
        runWithSmallHeap("insert");
    }

    @Test
    void D21_flushOfScatteredDeletesFitsInASmallHeap() throws Exception {
        runWithSmallHeap("delete");
    }

    @Test
    void D21_garbageCollectingScatteredTreeNodesFitsInSmallHeap() throws Exception {
        runWithSmallHeap("clean");
    }

    @Test
    void D21_flushAndCleaningOfLargeValuesFitInSmallHeap() throws Exception {
        runWithSmallHeap("large");
    }

    private void runWithSmallHeap(String scenario) throws IOException, InterruptedException {
        Path output = temp.resolve("output");
        Process child = StorageChildProcess.jvmProcessBuilder(FlushMemoryTest.class, HEAP, dir.toString(), scenario)
                .redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .start();
        try {
            assertThat(child.waitFor()).as(Files.readString(output)).isZero();
        } finally {
            child.destroyForcibly();
        }
    }

    /** Runs one scenario in the child process, with a data set twice the size of the heap. */
    public static void main(String[] args) {
        Path dir = Path.of(args[0]);
        switch (args[1]) {
            case "insert" -> insertScatteredKeys(dir);
            case "delete" -> deleteScatteredKeys(dir);
            case "large" -> rewriteLargeValues(dir);
            default -> garbageCollectScatteredTreeNodes(dir);
        }
    }

    /**
     * Inserts keys that each extend an existing key, so that the flush rewrites the tree node that holds the existing
     * value.
     */
    private static void insertScatteredKeys(Path dir) {
        try (Storage storage = Storage.open(dir, DELHI_IDENTITY, SMALL_CACHE)) {
            putRows(storage, KEYS, i -> key(i, ""), VALUE_BYTES);
            putRows(storage, KEYS / STRIDE, i -> key(i * STRIDE, "/child"), 1);
            assertThat(countRows(storage)).isEqualTo(KEYS + KEYS / STRIDE);
        }
    }

    /**
     * Deletes one of two sibling keys in many places of the Patricia tree. Each deletion merges the other sibling, with
     * its value, into the parent node.
     */
    private static void deleteScatteredKeys(Path dir) {
        try (Storage storage = Storage.open(dir, DELHI_IDENTITY, SMALL_CACHE)) {
            putRows(storage, KEYS, i -> key(i / 2, i % 2 == 0 ? "a" : "b"), VALUE_BYTES);
            storage.applyAtomically(() -> {
                for (int i = 0; i < KEYS; i += STRIDE) {
                    rowsTable(storage).delete(key(i / 2, "a"));
                }
            });
            storage.flushTables();
            assertThat(countRows(storage)).isEqualTo(KEYS - KEYS / STRIDE);
        }
    }

    /**
     * Makes the cleaner process a file whose only live rows are tree nodes with parents that are each on a
     * different page of a later file.
     */
    private static void garbageCollectScatteredTreeNodes(Path dir) {
        try (Storage storage = Storage.open(dir, DELHI_IDENTITY, SMALL_CACHE, LOW_DISK_SPACE)) {
            putRows(storage, KEYS / STRIDE, i -> key(i * STRIDE, ""), 1);
            putRows(storage, KEYS / STRIDE, i -> key(i * STRIDE, "/child"), 1);
            putRows(storage, KEYS, i -> key(i, ""), VALUE_BYTES);
            // Overwriting rows with short values makes almost all of the first Xodus file garbage, and creates enough
            // garbage in the other files to start the cleaner.
            putRows(storage, KEYS / 10, i -> key(i, ""), 1);
            putRows(storage, KEYS / 4, i -> key(i * 4 + 1, ""), VALUE_BYTES);
            await().atMost(Duration.ofSeconds(20)).until(() -> {
                storage.runMaintenance(0);
                return XodusLogFiles.listFileStartAddresses(dir.resolve("env")).get(0) > 0;
            });
            assertThat(countRows(storage)).isEqualTo(KEYS + KEYS / STRIDE);
        }
    }

    /** Writes and moves a chain of 4 MiB values whose keys are prefixes of each other, with most of the heap in use. */
    private static void rewriteLargeValues(Path dir) {
        byte[][] otherMemory = new byte[120][100 << 10];
        byte[] value = new byte[4 << 20];
        try (Storage storage = Storage.open(dir, DELHI_IDENTITY, SMALL_CACHE, LOW_DISK_SPACE)) {
            storage.applyAtomically(() -> {
                for (int length = 1; length <= 10; length++) {
                    rowsTable(storage).put(bytes("a".repeat(length)), value);
                }
            });
            storage.flushTables();
            putRows(storage, 1, i -> bytes("a".repeat(5) + "b"), 1);
            await().atMost(Duration.ofSeconds(20)).until(() -> {
                storage.runMaintenance(0);
                return storage.diskUsage().cleanedBytes() > 0;
            });
        }
        Reference.reachabilityFence(otherMemory);
    }

    private static void putRows(Storage storage, int count, IntFunction<byte[]> keys, int valueBytes) {
        for (int i = 0; i < count; i++) {
            byte[] key = keys.apply(i);
            storage.applyAtomically(() -> rowsTable(storage).put(key, new byte[valueBytes]));
            if (valueBytes == VALUE_BYTES && i % 1_000 == 999) {
                storage.flushTables();
            }
        }
        storage.flushTables();
    }

    private static byte[] key(int number, String suffix) {
        return bytes((1_000_000 + number) + suffix);
    }

    private static GroupTables.Table rowsTable(Storage storage) {
        return storage.groupTables(1).table("rows");
    }

    private static int countRows(Storage storage) {
        int[] count = {0};
        rowsTable(storage).scan(new byte[0], (key, value) -> ++count[0] > 0);
        return count[0];
    }
}
