package kvctl.sim;

import java.util.Properties;
import java.util.stream.LongStream;

/**
 * A range of consecutive simulation seeds.
 *
 * @param first the lowest seed
 * @param count the number of seeds
 */
public record SeedRange(long first, long count) {
    /**
     * Reads the seeds that a test should run from the given properties. {@code kvctl.seed} selects a single seed.
     * Otherwise {@code kvctl.seeds} sets the number of seeds and {@code kvctl.firstSeed} the first one.
     */
    public static SeedRange fromProperties(Properties properties, long defaultCount) {
        String singleSeed = properties.getProperty("kvctl.seed");
        if (singleSeed != null) {
            return new SeedRange(Long.parseLong(singleSeed), 1);
        }
        return new SeedRange(
                Long.parseLong(properties.getProperty("kvctl.firstSeed", "1")),
                Long.parseLong(properties.getProperty("kvctl.seeds", Long.toString(defaultCount))));
    }

    /** Returns seeds that no earlier run has tried, and prints them so that the run can be repeated. */
    public static SeedRange fromClock(long count) {
        SeedRange range = new SeedRange(System.currentTimeMillis(), count);
        System.out.println("new seeds: " + range);
        return range;
    }

    public LongStream seeds() {
        return LongStream.range(first, first + count);
    }
}
