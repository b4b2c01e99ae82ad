package kvctl.storage.xodus;

import static kvctl.storage.xodus.ModelledEngine.DELETE;
import static kvctl.storage.xodus.ModelledEngine.toKey;
import static kvctl.storage.xodus.XodusLogFiles.FILE_BYTES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.function.IntFunction;
import java.util.function.IntUnaryOperator;
import java.util.stream.LongStream;
import jetbrains.exodus.ArrayByteIterable;
import jetbrains.exodus.env.Store;
import kvctl.TestSet;
import kvctl.sim.SeedRange;
import kvctl.storage.DiskFixture;
import kvctl.storage.common.DiskFaultHook;
import kvctl.storage.engine.StorageEngine;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that the size of the tables follows their live data, and that cleaning is safe and ends (HAZARDS D22). */
@Tag("ci")
class DiskSpaceBoundTest extends DiskFixture {
    private static final String TABLE = "table/1/1/rows";
    private static final int MAX_VALUE_BYTES = 4 << 20;
    private static final int[] VALUE_SIZES = {
        0, 10, 1_000, 4_096, 100_000, 600_000, FILE_BYTES / 3 + 1, FILE_BYTES / 2 + 1, MAX_VALUE_BYTES
    };

    private ModelledEngine tables;
    private DiskFaultHook afterIo = DiskFaultHook.NONE;
    private long capacityBytes = 1L << 40;
    private long peakBytes;

    @BeforeEach
    void openEngine() {
        tables = new ModelledEngine(dir.resolve("env"), new DiskFaultHook() {
            @Override
            public void beforeIo(String call) {}

            @Override
            public void interceptIo(String call, IoOperation body) throws IOException {
                body.run();
                afterIo.beforeIo(call);
                if (call.equals("open") && tables != null) {
                    peakBytes = Math.max(peakBytes, tables.diskBytes());
                }
            }

            @Override
            public long reportedFreeBytes(long bytes) {
                return capacityBytes - (tables == null ? 0 : tables.diskBytes());
            }
        });
    }

    @AfterEach
    void closeEngine() {
        tables.close();
    }

    private static Map<String, Integer> rows(int count, IntFunction<String> keys, IntUnaryOperator lengths) {
        Map<String, Integer> rows = new LinkedHashMap<>();
        for (int i = 0; i < count; i++) {
            rows.put(keys.apply(i), lengths.applyAsInt(i));
        }
        return rows;
    }

    @Test
    void D22_spaceOfDeletedRowsReturns() {
        tables.write(TABLE, rows(60_000, i -> "key" + i / 2 + "/" + i % 2, i -> 1_000));
        tables.write(TABLE, rows(60_000, i -> "key" + i / 2 + "/" + i % 2, i -> DELETE));
        tables.assertSettlesWithinBound();
    }

    static int[] largeValueSizes() {
        return new int[] {FILE_BYTES / 3 + 1, FILE_BYTES / 2 + 1, MAX_VALUE_BYTES};
    }

    @ParameterizedTest
    @MethodSource("largeValueSizes")
    void D22_spaceOfOverwrittenLargeValuesReturns(int valueBytes) {
        for (int round = 0; round < 10; round++) {
            tables.write(TABLE, rows(3, i -> "key" + i, i -> valueBytes));
        }
        tables.assertSettlesWithinBound();
    }

    @Test
    void D22_paddingAloneDoesNotCauseCleaning() {
        tables.write(TABLE, rows(16, i -> "key" + (char) i, i -> FILE_BYTES / 2 + 1));
        long end = tables.engine().logEndAddress();
        tables.assertSettlesWithinBound();
        assertThat(tables.engine().logEndAddress()).isEqualTo(end);
    }

    @Test
    void D22_spaceOfDroppedTableReturns() {
        tables.write(TABLE, rows(150_000, i -> "key" + i, i -> 300));
        tables.dropTable(TABLE);
        tables.assertSettlesWithinBound();
    }

    @Test
    void D22_largeValueOfPrefixKeyIsWrittenOncePerFlush() {
        tables.write(TABLE, Map.of("doc", MAX_VALUE_BYTES));
        tables.write(TABLE, rows(20_000, i -> "doc:" + i, i -> 10));
        assertThat(tables.engine().logEndAddress()).isLessThan(2L * FILE_BYTES);
    }

    /** Each file has a dead copy of the prefix chain and a few live rows, whose relocation rewrites the chain. */
    @Test
    void D22_cleanerStopsBelowChainOfLargePrefixValues() {
        tables.write(TABLE, rows(3, i -> "a".repeat(i + 1), i -> MAX_VALUE_BYTES));
        for (int round = 0; round < 8; round++) {
            String prefix = "aaa:" + round;
            tables.write(TABLE, rows(100, i -> prefix + i, i -> 10));
        }
        tables.assertSettlesWithinBound();
    }

    /** No two neighbours in the chain fit in one file, so half of the space remains padding after any pass. */
    @Test
    void D22_cleanerStopsWhenItCannotGainSpace() {
        tables.write(TABLE, rows(24, i -> "a".repeat(i + 1), i -> i % 2 == 0 ? MAX_VALUE_BYTES : 600_000));
        tables.assertSettlesWithinBound();
        long end = tables.engine().logEndAddress();
        tables.write("table/1/1/other", Map.of("key", 10));
        tables.idle();
        assertThat(tables.engine().logEndAddress()).isLessThan(end + FILE_BYTES);
    }

    /** The chain makes the first pass gain too little, so a second one rewrites all files. */
    @Test
    void D22_spaceOfRowsThatAreDeletedDuringAnyStepOfCleaningReturns() {
        boolean isCleaningDone = false;
        for (int steps = 1; !isCleaningDone; steps += 2) {
            tables.write(TABLE, rows(16, i -> "a".repeat(i + 1), i -> i % 2 == 0 ? MAX_VALUE_BYTES : 600_000));
            for (int second = 0; second < 4; second++) {
                tables.engine().runMaintenance(true);
            }
            isCleaningDone = tables.runTasks(steps);
            tables.write(TABLE, rows(16, i -> "a".repeat(i + 1), i -> DELETE));
            tables.assertSettlesWithinBound();
        }
    }

    @Test
    void D22_spaceReturnsWhileWritesLeaveNoTimeForBackgroundTasks() {
        tables.write(TABLE, rows(4, i -> "key" + i, i -> MAX_VALUE_BYTES));
        tables.runTasks(10);
        for (int i = 0; i < 80; i++) {
            tables.write(TABLE, Map.of("key" + i % 4, MAX_VALUE_BYTES));
        }
        assertThat(peakBytes).isLessThan(200 << 20);
    }

    @Test
    void D22_metadataOfManyGroupsSurvivesCleaning() {
        tables.write(StorageEngine.META_TABLE, rows(1_000, i -> "group" + i, i -> 20));
        for (int i = 0; i < 300; i++) {
            tables.write("table/" + i + "/1/small", Map.of("key", i % 2 == 0 ? 1 : DELETE));
        }
        tables.write(TABLE, rows(10, i -> "key" + i, i -> MAX_VALUE_BYTES));
        tables.dropTable(TABLE);
        tables.idle();
        tables.restart();
        assertThat(XodusLogFiles.listFileStartAddresses(dir.resolve("env"))).doesNotContain(0L);
        tables.assertSettlesWithinBound();
    }

    @Test
    void D16_openViewKeepsItsRowsUntilItIsClosed() {
        tables.write(TABLE, rows(10, i -> "key" + i, i -> MAX_VALUE_BYTES));
        try (StorageEngine.ReadView view = tables.engine().openView(TABLE)) {
            tables.dropTable(TABLE);
            tables.idle();
            List<Integer> lengths = new ArrayList<>();
            view.scan(TABLE, new byte[0], (key, value) -> lengths.add(value.length));
            assertThat(lengths).hasSize(10).containsOnly(MAX_VALUE_BYTES);
        }
        tables.assertSettlesWithinBound();
    }

    @ParameterizedTest
    @ValueSource(ints = {1_000, MAX_VALUE_BYTES})
    void D12_cleanerStaysWithinTheFreeSpace(int valueBytes) {
        int count = 60_000_000 / valueBytes;
        tables.write(TABLE, rows(count, i -> "key" + i, i -> valueBytes));
        tables.write(TABLE, rows(count / 2, i -> "key" + 2 * i, i -> DELETE));
        capacityBytes = tables.diskBytes() + (12 << 20);
        tables.idle();
        assertThat(peakBytes).isLessThanOrEqualTo(capacityBytes);
        assertThat(tables.diskBytes()).isLessThan(tables.liveBytes() * 3 / 2 + FILE_BYTES);
    }

    @Test
    void D12_cleanerRecoversWhenAnotherNodeTakesTheSpaceThatItPlannedToUse() {
        int count = 60_000;
        tables.write(TABLE, rows(count, i -> "key" + i, i -> 1_000));
        tables.write(TABLE, rows(count / 2, i -> "key" + 2 * i, i -> DELETE));
        long initialBytes = tables.diskBytes();
        capacityBytes = initialBytes + (100 << 20);
        afterIo = call -> {
            if (tables.diskBytes() > initialBytes + (8 << 20)) {
                capacityBytes = Math.min(capacityBytes, tables.diskBytes() + (3 << 20));
            }
        };
        tables.idle();
        assertThat(tables.diskBytes()).isLessThan(tables.liveBytes() * 3 / 2 + FILE_BYTES);
    }

    @Test
    void D22_powerFailureDuringCleaningLosesNoRows() {
        writeMostlyGarbage();
        List<Path> crashes = new ArrayList<>();
        afterIo = call -> {
            if (call.equals("sync") || call.equals("remove")) {
                crashes.add(copyAsIfPowerFailed());
            }
        };
        tables.idle();
        afterIo = DiskFaultHook.NONE;
        assertThat(crashes).hasSizeGreaterThan(3);
        crashes.forEach(crash -> tables.assertMatchesModel(crash.resolve("env")));
    }

    @Test
    void D8_failedWriteOfCleanerIsFatalAndLosesNoRows() {
        writeMostlyGarbage();
        afterIo = call -> {
            throw new IOException("injected EIO");
        };
        assertThatThrownBy(tables::idle).hasMessageContaining("injected EIO");
        afterIo = DiskFaultHook.NONE;
        tables.restart();
        tables.assertSettlesWithinBound();
    }

    private void writeMostlyGarbage() {
        tables.write(TABLE, rows(2_700, i -> "key" + i, i -> 10_000));
        tables.write(TABLE, rows(2_160, i -> "key" + (i + i / 4), i -> DELETE));
    }

    /** The rows are in one long segment, of which only the files in the middle become garbage. */
    @Test
    void D22_filesStayCompatibleWithTheCleanerOfEarlierReleases() {
        tables.runPlainXodus(env -> env.executeInExclusiveTransaction(txn -> {
            Store store = env.openStore(TABLE, XodusTransaction.storeConfigFor(TABLE), txn);
            rows(400, i -> "key" + (1_000 + i), i -> 100_000)
                    .forEach((key, length) -> store.put(
                            txn,
                            new ArrayByteIterable(toKey(key)),
                            new ArrayByteIterable(tables.updateModel(TABLE, key, length))));
        }));
        tables.write(TABLE, rows(280, i -> "key" + (1_060 + i), i -> DELETE));
        tables.assertSettlesWithinBound();
        cleanAllFilesWithPlainXodus();
        tables.assertSettlesWithinBound();
    }

    private void cleanAllFilesWithPlainXodus() {
        List<Long> files = XodusLogFiles.listFileStartAddresses(dir.resolve("env"));
        tables.runPlainXodus(env -> {
            for (long file : files.subList(0, files.size() - 1)) {
                env.getGC().doCleanFile(file);
                env.getGC().testDeletePendingFiles();
            }
        });
    }

    static LongStream seeds() {
        return SeedRange.fromProperties(System.getProperties(), TestSet.IS_SOAK ? 6 : 1)
                .seeds();
    }

    /**
     * Each seed chooses two value sizes and two key shapes, and mixes writes with restarts and steps of the cleaner.
     */
    @ParameterizedTest(name = "seed {0}")
    @MethodSource("seeds")
    void D22_generatedLoadSettlesWithinTheBound(long seed) {
        SplittableRandom random = new SplittableRandom(seed);
        int[] sizes =
                random.ints(2, 0, VALUE_SIZES.length).map(i -> VALUE_SIZES[i]).toArray();
        int[] shapes = random.ints(2, 0, 5).toArray();
        int rowsPerWrite = Math.min(5_000, 10_000_000 / (1 + Math.max(sizes[0], sizes[1])));
        for (int round = 0; round < 12; round++) {
            String table = "table/1/1/t" + random.nextInt(2);
            Map<String, Integer> changes = rows(
                    rowsPerWrite,
                    i -> generateKey(random, shapes[random.nextInt(2)], 3 * rowsPerWrite),
                    i -> sizes[random.nextInt(2)]);
            int deletedPercent = new int[] {0, 0, 30, 90}[random.nextInt(4)];
            tables.keys(table).stream()
                    .filter(key -> random.nextInt(100) < deletedPercent)
                    .forEach(key -> changes.put(key, DELETE));
            if (rowsPerWrite > 1_000 && random.nextInt(4) == 0) {
                tables.writeInGivenOrder(table, changes);
            } else {
                tables.write(table, changes);
            }
            switch (random.nextInt(12)) {
                case 0 -> tables.dropTable(table);
                case 1 -> tables.restart();
                case 2 -> tables.assertSettlesWithinBound();
                default -> tables.engine().runMaintenance(true);
            }
            tables.runTasks(random.nextInt(6));
        }
        tables.assertSettlesWithinBound();
        if (random.nextInt(3) == 0) {
            cleanAllFilesWithPlainXodus();
            tables.assertSettlesWithinBound();
        }
    }

    private static String generateKey(SplittableRandom random, int shape, int keyCount) {
        int number = random.nextInt(keyCount);
        return switch (shape) {
            case 0 -> "" + (char) (number % 256) + (char) (number / 256);
            case 1 -> (number + "x".repeat(1_024)).substring(0, 1_024);
            case 2 -> "x".repeat(1_016) + number;
            case 3 -> Integer.toString(number, 3).replace('0', 'a'); // Most keys are prefixes of others.
            default -> "a".repeat(number % 500); // A chain of prefixes, which begins with the empty key.
        };
    }
}
