package kvctl.storage.memtable;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Random;
import java.util.TreeMap;
import kvctl.storage.engine.EntryCursor;
import kvctl.storage.engine.Tombstone;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Compares a {@link Memtable} and a {@link RowCache} with ordinary maps. */
class MemtableTest {
    private static final List<String> TABLES = List.of("a", "b");

    /** Sizes around the limits at which a value is no longer copied, or a row no longer fits in a chunk. */
    private static final int[] EDGE_SIZES = {0, 4095, 4096, 4097, ChunkPool.CHUNK_BYTES - 20, ChunkPool.CHUNK_BYTES};

    private final Map<String, NavigableMap<byte[], byte[]>> model = new HashMap<>();

    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3})
    void behavesLikeASortedMapEachTimeItIsReused(int seed) {
        Random random = new Random(seed);
        Memtable memtable = new Memtable(new ChunkPool());
        for (int use = 0; use < 4; use++) {
            for (int step = random.nextInt(2_000); step > 0; step--) {
                String table = TABLES.get(random.nextInt(TABLES.size()));
                byte[] key = randomKey(random);
                byte[] value = randomValue(random);
                byte[] old = modelOf(table).put(key, value);
                assertThat(memtable.put(table, key, RowMap.hash(table, key), value, random.nextBoolean()))
                        .isEqualTo(old == null ? -1 : Memtable.lengthOf(old));
                byte[] other = randomKey(random);
                assertThat(describe(memtable.get(table, other, RowMap.hash(table, other))))
                        .isEqualTo(describe(modelOf(table).get(other)));
                if (random.nextInt(50) == 0) {
                    checkScans(memtable, table, other);
                }
            }
            memtable.clear();
            assertThat(memtable.isEmpty()).isTrue();
            model.clear();
        }
    }

    @Test
    void cacheKeepsTheLatestLargeRowUntilItIsWritten() {
        RowCache cache = new RowCache(200_000);
        byte[] key = {1};
        byte[] value = new byte[150_000];
        cache.add("a", key, RowMap.hash("a", key), value);
        assertThat(cache.get("a", key, RowMap.hash("a", key))).isSameAs(value);
        assertThat(cache.get("b", key, RowMap.hash("b", key))).isNull();

        cache.update("a", key, RowMap.hash("a", key), new byte[1]);

        assertThat(cache.get("a", key, RowMap.hash("a", key))).isNull();
    }

    @Test
    void cacheReturnsOnlyCurrentValuesAndStaysWithinItsLimit() {
        Random random = new Random(1);
        int maxBytes = 200_000;
        RowCache cache = new RowCache(maxBytes);
        int hits = 0;
        for (int step = 0; step < 20_000; step++) {
            byte[] key = randomKey(random);
            int hash = RowMap.hash("a", key);
            byte[] current = modelOf("a").getOrDefault(key, Tombstone.VALUE);
            byte[] cached = cache.get("a", key, hash);
            if (cached == null) {
                cache.add("a", key, hash, current);
            } else {
                assertThat(describe(cached)).isEqualTo(describe(current));
                hits++;
            }
            if (random.nextBoolean()) {
                byte[] value = randomValue(random);
                modelOf("a").put(key, value);
                cache.update("a", key, hash, value);
            }
            assertThat(cache.sizeBytes()).isLessThanOrEqualTo(maxBytes);
        }
        assertThat(hits).isBetween(2_000, 18_000);
    }

    private void checkScans(Memtable memtable, String table, byte[] from) {
        List<String> expectedLive = new ArrayList<>();
        modelOf(table).tailMap(from).forEach((key, value) -> {
            if (value != Tombstone.VALUE) {
                expectedLive.add(describe(key) + describe(value));
            }
        });
        List<String> scanned = new ArrayList<>();
        MemtableCursor.merge(List.of(memtable), table, from, new EntryCursor(from, EntryCursor.NO_ROWS))
                .visitRemaining((key, value) -> scanned.add(describe(key) + describe(value)));
        assertThat(scanned).isEqualTo(expectedLive);

        List<byte[]> flushedKeys = new ArrayList<>();
        memtable.forEachChange(table, (key, value) -> flushedKeys.add(key));
        assertThat(flushedKeys).containsExactlyElementsOf(modelOf(table).keySet());
    }

    private NavigableMap<byte[], byte[]> modelOf(String table) {
        return model.computeIfAbsent(table, name -> new TreeMap<>(Arrays::compareUnsigned));
    }

    /** Returns one of few keys, including the empty key and keys that are shorter than a partition id. */
    private static byte[] randomKey(Random random) {
        if (random.nextInt(200) == 0) {
            return new byte[EDGE_SIZES[random.nextInt(EDGE_SIZES.length)]];
        }
        byte[] key = new byte[random.nextInt(6)];
        for (int i = 0; i < key.length; i++) {
            key[i] = (byte) (random.nextInt(4) * 85);
        }
        return key;
    }

    private static byte[] randomValue(Random random) {
        int kind = random.nextInt(30);
        if (kind < 4) {
            return Tombstone.VALUE;
        }
        byte[] value = new byte[kind == 4 ? EDGE_SIZES[random.nextInt(EDGE_SIZES.length)] : random.nextInt(200)];
        random.nextBytes(value);
        return value;
    }

    private static String describe(byte[] bytes) {
        if (bytes == null || bytes == Tombstone.VALUE) {
            return bytes == null ? "unchanged" : "deleted";
        }
        return bytes.length > 8
                ? bytes.length + " bytes " + Arrays.hashCode(bytes)
                : "[" + HexFormat.of().formatHex(bytes) + "]";
    }
}
