package kvctl.storage;

import static kvctl.storage.StorageContract.DELHI_IDENTITY;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import kvctl.storage.common.RowVisitor;
import kvctl.storage.memtable.ReplacedRows;
import org.junit.jupiter.api.Test;

/**
 * Compares the totals of a {@link CountedTable} with a model while flushes run, on the simulated disk and with Xodus
 * and its background thread.
 */
class CountedTableTest extends DiskFixture {
    private static final int PARTITIONS = 3;
    private static final int KEYS = 3_000;

    /** The length of each value, by key number. */
    private final Map<Integer, Integer> model = new HashMap<>();

    /** The row count and size of each partition as a state machine would keep them, including the replaced rows. */
    private final long[][] totals = new long[PARTITIONS][2];

    @Test
    void R15_summaryRowsAreExactWheneverTheyAreReadFromTheSimulatedDisk() {
        MemoryDisk disk = new MemoryDisk();
        runRandomWrites(() -> Storage.openSimulated(disk, DELHI_IDENTITY, 1, CONFIG), 20);
    }

    @Test
    void R15_summaryRowsAreExactWheneverTheyAreReadFromXodus() {
        runRandomWrites(() -> Storage.open(dir, DELHI_IDENTITY, CONFIG), 6);
    }

    private void runRandomWrites(Supplier<Storage> opener, int restarts) {
        Random random = new Random(1);
        long replacedRows = 0;
        for (int run = 0; run < restarts; run++) {
            try (Storage storage = opener.get()) {
                GroupTables tables = storage.groupTables(1);
                CountedTable counted = tables.countedTable("rows", "totals", CountedTableTest::subtract);
                readSummaries(tables.table("totals")::scan).forEach((partition, row) -> totals[partition] = row);
                for (int step = 0; step < 60; step++) {
                    storage.applyAtomically(() -> writeBatch(tables, counted, random));
                    checkOrFlush(storage, counted, random);
                }
                replacedRows += counted.replacedRows(0, Integer.MAX_VALUE).rows();
            }
        }
        assertThat(replacedRows)
                .as("rows that were replaced without being read")
                .isGreaterThan(100);
    }

    private void writeBatch(GroupTables tables, CountedTable counted, Random random) {
        for (int i = 0; i < 40; i++) {
            int number = random.nextInt(KEYS);
            byte[] key = key(number);
            if (random.nextInt(5) == 0) {
                count(key, tables.table("rows").valueLength(key), -1);
                tables.table("rows").delete(key);
                model.remove(number);
            } else {
                int length = random.nextInt(200);
                count(key, counted.putBlind(key, new byte[length]), -1);
                count(key, length, 1);
                model.put(number, length);
            }
        }
        for (int partition = 0; partition < PARTITIONS; partition++) {
            tables.table("totals").put(new byte[] {0, (byte) partition}, encode(totals[partition]));
        }
    }

    private void checkOrFlush(Storage storage, CountedTable counted, Random random) {
        GroupTables tables = storage.groupTables(1);
        switch (random.nextInt(8)) {
            case 0 -> assertThat(readSummaries(tables.table("totals")::scan)).containsExactlyEntriesOf(expected());
            case 1 -> counted.replacedRows(random.nextInt(PARTITIONS), 5);
            case 2, 3 -> storage.stateStore().startFlush();
            case 4 -> {
                Map<Integer, long[]> expected = expected();
                try (TablesView view = tables.openView()) {
                    storage.applyAtomically(() -> writeBatch(tables, counted, random));
                    if (random.nextBoolean()) {
                        storage.flushTables();
                    }
                    assertThat(readSummaries((from, visitor) -> view.scan("totals", from, visitor)))
                            .containsExactlyEntriesOf(expected);
                }
            }
            default -> {}
        }
    }

    private void count(byte[] key, int valueLength, int sign) {
        if (valueLength >= 0) {
            totals[key[1]][0] += sign;
            totals[key[1]][1] += (long) sign * (key.length + valueLength);
        }
    }

    private Map<Integer, long[]> expected() {
        Map<Integer, long[]> expected = new TreeMap<>();
        model.forEach((number, length) -> {
            long[] row = expected.computeIfAbsent(number % PARTITIONS, partition -> new long[2]);
            row[0]++;
            row[1] += key(number).length + length;
        });
        return expected;
    }

    private static Map<Integer, long[]> readSummaries(BiConsumer<byte[], RowVisitor> scan) {
        Map<Integer, long[]> rows = new TreeMap<>();
        scan.accept(new byte[0], (key, row) -> rows.put((int) key[1], decode(row)) == null);
        return rows;
    }

    private static byte[] subtract(byte[] key, byte[] row, ReplacedRows replaced) {
        long[] stored = decode(row);
        return encode(new long[] {stored[0] - replaced.rows(), stored[1] - replaced.bytes()});
    }

    private static byte[] key(int number) {
        return ByteBuffer.allocate(6)
                .putShort((short) (number % PARTITIONS))
                .putInt(number)
                .array();
    }

    private static byte[] encode(long[] row) {
        return ByteBuffer.allocate(16).putLong(row[0]).putLong(row[1]).array();
    }

    private static long[] decode(byte[] row) {
        ByteBuffer buffer = ByteBuffer.wrap(row);
        return new long[] {buffer.getLong(), buffer.getLong()};
    }
}
