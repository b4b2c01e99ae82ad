package org.teavm.classlib.java.util.random;

import java.util.random.RandomGenerator;

/** {@link RandomGenerator.SplittableGenerator} for the browser build. The name is the binary name of a nested class. */
public interface TRandomGenerator$SplittableGenerator extends RandomGenerator {
    TRandomGenerator$SplittableGenerator split();
}
