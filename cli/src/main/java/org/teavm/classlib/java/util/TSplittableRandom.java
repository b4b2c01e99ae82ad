package org.teavm.classlib.java.util;

import org.teavm.classlib.java.util.random.TRandomGenerator$SplittableGenerator;

/**
 * A {@link java.util.SplittableRandom} for the browser build. It is SplitMix64 too, but its sequences differ from the
 * JDK's.
 */
public final class TSplittableRandom implements TRandomGenerator$SplittableGenerator {
    private long state;

    public TSplittableRandom(long seed) {
        state = seed;
    }

    @Override
    public long nextLong() {
        state += 0x9e3779b97f4a7c15L;
        long mixed = (state ^ state >>> 30) * 0xbf58476d1ce4e5b9L;
        mixed = (mixed ^ mixed >>> 27) * 0x94d049bb133111ebL;
        return mixed ^ mixed >>> 31;
    }

    @Override
    public TSplittableRandom split() {
        return new TSplittableRandom(nextLong());
    }
}
