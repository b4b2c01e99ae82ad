package kvctl.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Test;

/** Tests that {@link SplitMixRandom} generates the same numbers as the JDK's {@link SplittableRandom}. */
final class SplitMixRandomTest {
    /**
     * The sequences must match because the seeds cited in tests and documentation were found with the JDK's generator.
     */
    @Test
    void generatesSameSequenceAsSplittableRandom() {
        Random cases = new Random(1);
        for (int seed = 0; seed < 2000; seed++) {
            int small = 1 + cases.nextInt(Integer.MAX_VALUE >> cases.nextInt(31));
            long large = 1 + cases.nextLong(Long.MAX_VALUE >> cases.nextInt(63));
            Function<RandomGenerator, List<Object>> sample = rng -> List.of(
                    rng.nextInt(),
                    rng.nextLong(),
                    rng.nextInt(small),
                    rng.nextLong(large),
                    rng.nextInt(-7, small - 7),
                    rng.nextLong(-7, large - 7),
                    rng.nextBoolean(),
                    rng.nextDouble());
            assertThat(sample.apply(new SplitMixRandom(seed))).isEqualTo(sample.apply(new SplittableRandom(seed)));
        }
    }
}
