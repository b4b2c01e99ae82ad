package kvctl.storage.xodus;

import java.util.List;
import java.util.function.LongFunction;

/**
 * Runs seeds of the {@link CrashSimulation} with files of 144 KiB, and returns their traces. The sizes are constants, so
 * this class must be loaded by a class loader that has its own copy of the engine. It is public because the mutation
 * tests of module {@code node} use it.
 */
public final class ScaledCrashSimulation implements LongFunction<List<String>> {
    private static final int DIVISOR = 32;

    public ScaledCrashSimulation() {
        if (ScaledCrashSimulation.class.getClassLoader() == ClassLoader.getSystemClassLoader()) {
            throw new IllegalStateException("scaling the sizes in this class loader would affect other tests");
        }
        SizeScale.divisor = DIVISOR;
    }

    @Override
    public List<String> apply(long seed) {
        return CrashSimulation.run(seed);
    }
}
