package kvctl.sim;

import java.util.random.RandomGenerator;

/**
 * The random number generator of the simulator: SplitMix64 (Steele, Lea and Flood, 2014). The bounded methods are also
 * implemented here rather than inherited, so that a seed produces the same run on every Java version and in a browser.
 */
final class SplitMixRandom implements RandomGenerator {
    private static final long GOLDEN_GAMMA = 0x9e3779b97f4a7c15L;

    private long state;

    SplitMixRandom(long seed) {
        state = seed;
    }

    @Override
    public long nextLong() {
        state += GOLDEN_GAMMA;
        long mixed = (state ^ state >>> 30) * 0xbf58476d1ce4e5b9L;
        mixed = (mixed ^ mixed >>> 27) * 0x94d049bb133111ebL;
        return mixed ^ mixed >>> 31;
    }

    @Override
    public int nextInt() {
        state += GOLDEN_GAMMA;
        long mixed = (state ^ state >>> 33) * 0x62a9d9ed799705f5L;
        return (int) ((mixed ^ mixed >>> 28) * 0xcb24d0a5c88c35b3L >>> 32);
    }

    /**
     * Returns a uniform value below {@code bound}. Samples from the last, incomplete multiple of the bound are
     * rejected, because they would favour small numbers.
     */
    @Override
    public int nextInt(int bound) {
        requirePositive(bound);
        if (Integer.bitCount(bound) == 1) {
            return nextInt() & bound - 1;
        }
        int sample;
        do {
            sample = nextInt() >>> 1;
        } while (sample - sample % bound > Integer.MAX_VALUE - (bound - 1));
        return sample % bound;
    }

    @Override
    public long nextLong(long bound) {
        requirePositive(bound);
        if (Long.bitCount(bound) == 1) {
            return nextLong() & bound - 1;
        }
        long sample;
        do {
            sample = nextLong() >>> 1;
        } while (sample - sample % bound > Long.MAX_VALUE - (bound - 1));
        return sample % bound;
    }

    @Override
    public int nextInt(int origin, int bound) {
        return origin + nextInt(bound - origin);
    }

    @Override
    public long nextLong(long origin, long bound) {
        return origin + nextLong(bound - origin);
    }

    @Override
    public boolean nextBoolean() {
        return nextInt() < 0;
    }

    @Override
    public double nextDouble() {
        return (nextLong() >>> 11) / (double) (1L << 53);
    }

    private static void requirePositive(long bound) {
        if (bound <= 0) {
            throw new IllegalArgumentException("bound must be positive, but is " + bound);
        }
    }
}
