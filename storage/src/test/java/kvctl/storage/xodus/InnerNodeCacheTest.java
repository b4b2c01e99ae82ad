package kvctl.storage.xodus;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class InnerNodeCacheTest {
    private static final int MAX_BYTES = 400_000;

    /** Returns the record at an address. Most are small, and some have the maximum size. */
    private static byte[] recordAt(long address) {
        SplittableRandom random = new SplittableRandom(address);
        byte[] record = new byte[address % 50 == 0 ? InnerNodeCache.MAX_RECORD_BYTES : 1 + random.nextInt(60)];
        random.nextBytes(record);
        return record;
    }

    /** Looks a record up as a reader does, checks a hit, and returns whether it was one. */
    private static boolean read(InnerNodeCache cache, long address) {
        int offset = cache.find(address);
        if (offset == InnerNodeCache.NOT_FOUND) {
            cache.add(address, recordAt(address));
            return false;
        }
        assertThat(Arrays.copyOfRange(cache.array(), offset, offset + cache.lengthAt(offset)))
                .isEqualTo(recordAt(address));
        return true;
    }

    @Test
    void hitsReturnTheirOwnRecordWhileTheRingGrowsAndWraps() {
        InnerNodeCache cache = new InnerNodeCache(MAX_BYTES);
        SplittableRandom random = new SplittableRandom(1);
        int hits = 0;
        for (int i = 0; i < 200_000; i++) {
            hits += read(cache, random.nextInt(8_000)) ? 1 : 0;
        }
        assertThat(hits).isBetween(50_000, 150_000);
        assertThat(cache.array().length).isBetween(MAX_BYTES / 2, MAX_BYTES);
    }

    @Test
    void frequentlyReadRecordsSurviveAStreamOfOthers() {
        InnerNodeCache cache = new InnerNodeCache(MAX_BYTES);
        int misses = 0;
        for (int i = 0; i < 100_000; i++) {
            read(cache, 1_000 + i);
            misses += read(cache, i % 100) ? 0 : 1;
        }
        // Without the second chance, each of the 100 records would be lost in each of about 25 passes.
        assertThat(misses).isLessThan(1_000);
    }
}
