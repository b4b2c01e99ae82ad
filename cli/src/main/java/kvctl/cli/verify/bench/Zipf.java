package kvctl.cli.verify.bench;

/**
 * Chooses among ranks so that the second is asked for about half as often as the first, the third a third as often, and
 * so on; with the power 0.99 and in the way of Gray et al. (SIGMOD 1994), as YCSB does.
 *
 * @param count of ranks, at least 1
 * @param sum of their weights
 */
record Zipf(long count, double sum) {
    /** So many ranks that their hashes can be spread over any number of keys. */
    static final Zipf HUGE = new Zipf(10_000_000_000L, 26.46902820178302);

    private static final double POWER = 0.99;

    static Zipf of(long count) {
        return new Zipf(1, 1).upTo(count);
    }

    /** The same with more ranks. */
    Zipf upTo(long more) {
        double grown = sum;
        for (long rank = count + 1; rank <= more; rank++) {
            grown += Math.pow((double) rank, -POWER);
        }
        return new Zipf(more, grown);
    }

    /**
     * The rank that a dice means.
     *
     * @param dice 0 to 1
     * @return 0 most often
     */
    long rank(double dice) {
        double weight = dice * sum;
        double firstTwo = 1 + Math.pow(2, -POWER);
        if (weight < firstTwo) {
            return weight < 1 ? 0 : 1;
        }
        double slope = (1 - Math.pow(2.0 / count, 1 - POWER)) / (1 - firstTwo / sum);
        return Math.min(count - 1, (long) (count * Math.pow(1 - slope + slope * dice, 1 / (1 - POWER))));
    }
}
