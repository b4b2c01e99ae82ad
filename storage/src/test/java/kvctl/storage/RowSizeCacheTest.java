package kvctl.storage;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/** Tests that {@link RowSizeCache} never returns a stale length and has a high hit rate. */
class RowSizeCacheTest {
    private final RowSizeCache cache = new RowSizeCache(4 << 20);

    /** The cache may evict a row, but a hit always returns the latest length, even while the cache grows or is full. */
    @Test
    void cacheHitAlwaysReturnsLatestLength() {
        SplittableRandom random = new SplittableRandom(1);
        Map<Integer, Integer> rows = new HashMap<>();
        int hits = 0;
        for (int step = 0; step < 3_000_000; step++) {
            int row = random.nextInt(1, 1_000_000);
            long hash = RowSizeCache.hash(row % 2 == 0 ? "1.kv" : "2.kv", key(row));
            int cached = cache.get(hash);
            if (cached == RowSizeCache.UNKNOWN) {
                cache.insert(hash, rows.getOrDefault(row, -1));
            } else {
                hits++;
                assertThat(cached).isEqualTo(rows.getOrDefault(row, -1));
            }
            if (random.nextInt(3) == 0) {
                int length = random.nextInt(-1, 1000);
                cache.updateIfPresent(hash, length);
                rows.put(row, length);
            }
        }
        assertThat(hits).isGreaterThan(500_000);
    }

    @Test
    void retainsAlmostAllOfOneHundredThousandRows() {
        for (int round = 0; round < 2; round++) {
            for (int row = 0; row < 100_000; row++) {
                long hash = RowSizeCache.hash("1.kv", key(row));
                if (cache.get(hash) == RowSizeCache.UNKNOWN) {
                    cache.insert(hash, row);
                }
            }
        }
        long hits = 0;
        for (int row = 0; row < 100_000; row++) {
            hits += cache.get(RowSizeCache.hash("1.kv", key(row))) == row ? 1 : 0;
        }
        assertThat(hits).isGreaterThan(97_000);
    }

    private static byte[] key(int row) {
        return ByteBuffer.allocate(Integer.BYTES).putInt(row).array();
    }
}
