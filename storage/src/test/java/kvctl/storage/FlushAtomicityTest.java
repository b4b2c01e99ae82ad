package kvctl.storage;

import static kvctl.storage.StorageContract.DELHI_IDENTITY;
import static kvctl.storage.StorageContract.bytes;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import kvctl.storage.common.DiskFaultHook;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests that a memtable flush that writes tree nodes to disk before it commits is still atomic and stores exactly the
 * given rows.
 */
class FlushAtomicityTest extends DiskFixture {
    private static final int ROWS = 3_000;

    /**
     * The value size, chosen so that the rows fill more than two Xodus log files, each of which is synced when it is
     * full.
     */
    private static final int VALUE_BYTES = 4_000;

    @Test
    @Tag("ci")
    void D21_D1_largeFlushIsAtomicAcrossCrashes() throws IOException {
        List<Path> crashes = Collections.synchronizedList(new ArrayList<>());
        AtomicBoolean recording = new AtomicBoolean();
        DiskFaultHook crashAfterEachSync = new DiskFaultHook() {
            @Override
            public void beforeIo(String call) {}

            @Override
            public void interceptIo(String call, IoOperation body) throws IOException {
                body.run();
                if (recording.get() && call.equals("sync")) {
                    crashes.add(copyAsIfKilled());
                }
            }
        };
        try (Storage storage = Storage.open(dir, DELHI_IDENTITY, CONFIG, crashAfterEachSync)) {
            overwriteAllRows(storage, 1);
            recording.set(true);
            overwriteAllRows(storage, 2);
            recording.set(false);
        }

        List<Integer> recovered = new ArrayList<>();
        for (Path crash : crashes) {
            try (Storage storage = Storage.open(crash, DELHI_IDENTITY, CONFIG)) {
                recovered.add(readRowVersion(storage));
                overwriteAllRows(storage, 3);
            }
            try (Storage storage = Storage.open(crash, DELHI_IDENTITY, CONFIG)) {
                assertThat(readRowVersion(storage)).isEqualTo(3);
            }
        }
        assertThat(recovered).startsWith(1, 1).endsWith(2).isSorted();
    }

    @Test
    void randomPutsAndDeletesInSeveralTablesMatchAModelAfterARestart() {
        Random random = new Random(38);
        List<Map<String, String>> model = List.of(new TreeMap<>(), new TreeMap<>(), new TreeMap<>());
        for (int round = 0; round < 5; round++) {
            try (Storage storage = Storage.open(dir, DELHI_IDENTITY, CONFIG)) {
                for (int table = 0; table < model.size(); table++) {
                    assertThat(readTable(storage, "t" + table)).isEqualTo(model.get(table));
                }
                storage.applyAtomically(() -> {
                    for (int i = 0; i < ROWS; i++) {
                        int table = random.nextInt(model.size());
                        String key = Integer.toString(random.nextInt(2_000), 3);
                        if (random.nextInt(3) == 0) {
                            storage.groupTables(1).table("t" + table).delete(bytes(key));
                            model.get(table).remove(key);
                        } else {
                            String value = Integer.toString(i).repeat(random.nextInt(20));
                            storage.groupTables(1).table("t" + table).put(bytes(key), bytes(value));
                            model.get(table).put(key, value);
                        }
                    }
                });
            }
        }
    }

    /** Writes every row in one transaction, filling each value with the version number {@code generation}. */
    private static void overwriteAllRows(Storage storage, int generation) {
        byte[] value = new byte[VALUE_BYTES];
        Arrays.fill(value, (byte) generation);
        storage.applyAtomically(() -> {
            for (int i = 0; i < ROWS; i++) {
                storage.groupTables(1).table("rows").put(bytes("key" + i), value);
            }
        });
        storage.flushTables();
    }

    /**
     * Returns the version number stored in the rows, after checking that all rows are present and have the same
     * version.
     */
    private static int readRowVersion(Storage storage) {
        List<Integer> generations = readTable(storage, "rows").values().stream()
                .map(value -> (int) value.charAt(0))
                .toList();
        assertThat(generations).hasSize(ROWS).containsOnly(generations.get(0));
        return generations.get(0);
    }

    private static Map<String, String> readTable(Storage storage, String table) {
        Map<String, String> rows = new TreeMap<>();
        storage.groupTables(1).table(table).scan(new byte[0], (key, value) -> {
            rows.put(new String(key, StandardCharsets.UTF_8), new String(value, StandardCharsets.UTF_8));
            return true;
        });
        return rows;
    }
}
