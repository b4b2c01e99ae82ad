package kvctl.storage;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/** Tests that {@link RowSizeCache} never returns a stale length and has a high hit rate. */
class RowSizeCacheTest {
    private final RowSizeCache lengths = new RowSizeCache(4 << 20);

    /** The cache may evict a row, but a hit always returns the latest length, even while the cache grows or is full. */
    @Test
    void whatItKnowsIsTheNewest() {
        SplittableRandom random = new SplittableRandom(1);
        Map<Integer, Integer> rows = new HashMap<>();
        int known = 0;
        for (int step = 0; step < 3_000_000; step++) {
            int row = random.nextInt(1, 1_000_000);
            long hash = RowSizeCache.hash(row % 2 == 0 ? "1.kv" : "2.kv", key(row));
            int said = lengths.get(hash);
            if (said == RowSizeCache.UNKNOWN) {
                lengths.learn(hash, rows.getOrDefault(row, -1));
            } else {
                known++;
                assertThat(said).isEqualTo(rows.getOrDefault(row, -1));
            }
            if (random.nextInt(3) == 0) {
                int length = random.nextInt(-1, 1000);
                lengths.change(hash, length);
                rows.put(row, length);
            }
        }
        assertThat(known).isGreaterThan(500_000);
    }

    @Test
    void aHundredThousandRowsAreNotForgotten() {
        for (int round = 0; round < 2; round++) {
            for (int row = 0; row < 100_000; row++) {
                long hash = RowSizeCache.hash("1.kv", key(row));
                if (lengths.get(hash) == RowSizeCache.UNKNOWN) {
                    lengths.learn(hash, row);
                }
            }
        }
        long known = 0;
        for (int row = 0; row < 100_000; row++) {
            known += lengths.get(RowSizeCache.hash("1.kv", key(row))) == row ? 1 : 0;
        }
        assertThat(known).isGreaterThan(97_000);
    }

    private static byte[] key(int row) {
        return ByteBuffer.allocate(Integer.BYTES).putInt(row).array();
    }
}
