package kvctl.cli.verify.bench;

import java.util.Arrays;
import java.util.SplittableRandom;

/**
 * Generates fixed-length benchmark values by copying from random offsets in a pool of characters that is derived from
 * the seed. This class is thread-safe.
 */
final class Values {
    private static final int PLACES = 4096;
    private static final String LETTERS = "abcdefghijklmnopqrstuvwxyz012345";

    private final byte[] pool;
    private final int length;

    Values(long seed, int length) {
        SplittableRandom random = new SplittableRandom(seed);
        this.length = length;
        this.pool = new byte[length + PLACES];
        for (int i = 0; i < pool.length; i++) {
            pool[i] = (byte) LETTERS.charAt(random.nextInt(LETTERS.length()));
        }
    }

    byte[] next(SplittableRandom random) {
        int from = random.nextInt(PLACES);
        return Arrays.copyOfRange(pool, from, from + length);
    }
}
