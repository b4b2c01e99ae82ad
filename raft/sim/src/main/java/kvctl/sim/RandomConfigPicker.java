package kvctl.sim;

import java.util.random.RandomGenerator;

/**
 * Makes the random choices that configure a seed for swarm testing. Each fault is enabled in only about half of the
 * seeds, because a fault that is always present hides bugs that occur only without it.
 *
 * @param random the random generator of the seed
 * @param electionTimeoutMs the minimum election timeout of the nodes under test
 */
public record RandomConfigPicker(RandomGenerator random, int electionTimeoutMs) {
    /** The minimum election timeout that the arguments of {@link #scaleToElectionTimeout} assume. */
    private static final int BASE_ELECTION_TIMEOUT_MS = 300;

    public int pickOneOf(int... values) {
        return values[random.nextInt(values.length)];
    }

    /** Returns 0 half of the time, and otherwise a random value up to {@code max}, rounded to two decimal places. */
    public double pickZeroOrRandomUpTo(double max) {
        return random.nextBoolean() ? 0 : Math.round(random.nextDouble() * max * 100) / 100.0;
    }

    /** Returns 0 half of the time, and otherwise a random one of the given values. */
    public int pickZeroOrOneOf(int... values) {
        int choice = random.nextInt(2 * values.length);
        return choice < values.length ? values[choice] : 0;
    }

    /**
     * Scales durations that were chosen for election timeouts of 300 to 600 ms in proportion to the actual election
     * timeout.
     */
    public int[] scaleToElectionTimeout(int... values) {
        int[] scaled = values.clone();
        for (int i = 0; i < scaled.length; i++) {
            scaled[i] = (int) ((long) values[i] * electionTimeoutMs / BASE_ELECTION_TIMEOUT_MS);
        }
        return scaled;
    }
}
