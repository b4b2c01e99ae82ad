package kvctl.cli.verify.bench;

/**
 * A Zipfian distribution over ranks: the second rank is chosen about half as often as the first, the third about a
 * third as often, and so on. Like YCSB, it uses the exponent 0.99 and the algorithm of Gray et al. (SIGMOD 1994).
 *
 * @param count the number of ranks, at least 1
 * @param totalWeight the sum of the weights of all ranks
 */
record Zipf(long count, double sum) {
    /** A distribution with 10^10 ranks, which is enough for their hashes to cover a key space of any size. */
    static final Zipf HUGE = new Zipf(10_000_000_000L, 26.46902820178302);

    private static final double POWER = 0.99;

    static Zipf of(long count) {
        return new Zipf(1, 1).upTo(count);
    }

    /** Returns this distribution extended to {@code newCount} ranks. */
    Zipf upTo(long more) {
        double grown = sum;
        for (long rank = count + 1; rank <= more; rank++) {
            grown += Math.pow((double) rank, -POWER);
        }
        return new Zipf(more, grown);
    }

    /**
     * Maps a uniform random number to a Zipf-distributed rank.
     *
     * @param uniform a uniformly distributed number from 0 to 1
     * @return the rank, of which 0 is the most frequent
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
