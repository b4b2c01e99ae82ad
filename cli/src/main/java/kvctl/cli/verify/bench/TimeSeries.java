package kvctl.cli.verify.bench;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.function.Function;
import java.util.function.IntPredicate;
import java.util.stream.Stream;
import org.HdrHistogram.Histogram;

/**
 * Records a benchmark's throughput, latency and slowest writes in time buckets, which are widened as the run gets
 * longer. A response is counted in the bucket in which it arrives, but its latency in the bucket in which the request
 * started. A stall therefore appears as a throughput dip and a latency spike at the same position. This class is
 * thread-safe.
 */
final class TimeSeries {
    static final int STRETCHES_MAX = 600;

    private static final int STRETCHES_MIN = 40;
    private static final int ANSWERS_MIN = 20;
    private static final long STRETCH_NS = 100_000_000;

    /** Limit on the number of shards for which one time bucket tracks the slowest write. */
    private static final int SHARDS_MAX = 256;

    private final long beginNs;
    private final List<Stretch> stretches = new ArrayList<>();
    private long stretchNs = STRETCH_NS;
    private boolean closed;

    TimeSeries(long beginNs) {
        this.beginNs = beginNs;
    }

    /**
     * The start and end time of one request, and the node that served it.
     *
     * @param fromNs when the request was sent or scheduled to be sent
     * @param node the node that served the request for group {@code groupId}, or null if no node responded
     */
    record Wait(long fromNs, long toNs, String node, int groupId) {
        long ns() {
            return toNs - fromNs;
        }

        static Wait longer(Wait one, Wait other) {
            return one.ns() >= other.ns() ? one : other;
        }
    }

    /** The measurements for one time interval of a benchmark. */
    static final class Stretch {
        /**
         * The latencies of the requests that were sent or scheduled in this bucket, in microseconds and accurate to 1%.
         */
        final Histogram latency = new Histogram(2);

        long answered;
        long failed;

        /** For each shard, the slowest write that completed in this bucket. */
        private final Map<Integer, Wait> writes = new HashMap<>();

        private void add(Stretch next) {
            latency.add(next.latency);
            answered += next.answered;
            failed += next.failed;
            next.writes.forEach(this::wrote);
        }

        private void wrote(int shard, Wait wait) {
            if (writes.size() < SHARDS_MAX || writes.containsKey(shard)) {
                writes.merge(shard, wait, Wait::longer);
            }
        }
    }

    /**
     * Records a completed request.
     *
     * @param shard the shard that the request wrote to, or -1 if it was not a write
     * @param succeeded false if the request failed or its outcome is unknown
     */
    synchronized void ended(int shard, Wait wait, boolean done) {
        if (closed) {
            return;
        }
        if (done) {
            at(wait.fromNs()).latency.recordValue(Math.max(0, wait.ns()) / 1_000);
            at(wait.toNs()).answered++;
        } else {
            at(wait.toNs()).failed++;
        }
        if (shard >= 0) {
            at(wait.toNs()).wrote(shard, wait);
        }
    }

    private Stretch at(long timeNs) {
        long sinceNs = Math.max(0, timeNs - beginNs);
        while (sinceNs / stretchNs >= STRETCHES_MAX) {
            lengthen();
        }
        while (stretches.size() <= sinceNs / stretchNs) {
            stretches.add(new Stretch());
        }
        return stretches.get((int) (sinceNs / stretchNs));
    }

    /** Stops recording, so that late responses cannot modify the time series while it is being read. */
    synchronized void close() {
        closed = true;
    }

    private void lengthen() {
        List<Stretch> longer = new ArrayList<>();
        for (int i = 0; i < stretches.size(); i++) {
            if (i % 2 == 0) {
                longer.add(stretches.get(i));
            } else {
                longer.get(i / 2).add(stretches.get(i));
            }
        }
        stretches.clear();
        stretches.addAll(longer);
        stretchNs *= 2;
    }

    /**
     * Merges adjacent buckets until they hold enough responses to hide random noise, but leaves at least a few dozen
     * buckets.
     */
    synchronized void smooth() {
        long answered =
                stretches.stream().mapToLong(stretch -> stretch.answered).sum();
        while (stretches.size() >= 2 * STRETCHES_MIN && answered / stretches.size() < ANSWERS_MIN) {
            lengthen();
        }
    }

    long beginNs() {
        return beginNs;
    }

    /** Returns the end of the last bucket, which approximates the time at which the last request completed. */
    synchronized long endNs() {
        return beginNs + stretches.size() * stretchNs;
    }

    /** Returns the current width of each time bucket. */
    synchronized long stretchNs() {
        return stretchNs;
    }

    /**
     * Returns all buckets in order from the start of the run, without gaps. Their contents are stable only after
     * {@link #close}.
     */
    synchronized List<Stretch> stretches() {
        return List.copyOf(stretches);
    }

    /**
     * Returns the slowest write to any of the given shards that was in flight between the two times, or null if there
     * was none.
     */
    Wait longestWrite(IntPredicate shards, long fromNs, long toNs) {
        return writes(shards)
                .filter(wait -> wait.toNs() - fromNs >= 0 && toNs - wait.fromNs() >= 0)
                .max(Comparator.comparingLong(Wait::ns))
                .orElse(null);
    }

    /**
     * Finds the time at which a different node or group started to serve the writes to the given shards.
     *
     * @param server extracts the node or group that served a write
     * @return the last such time between {@code fromNs} and {@code toNs}, or empty if there is none
     */
    OptionalLong handOver(IntPredicate shards, Function<Wait, Object> who, long fromNs, long toNs) {
        List<Wait> answered = writes(shards)
                .filter(wait -> wait.node() != null && toNs - wait.toNs() >= 0)
                .sorted(Comparator.comparingLong(Wait::toNs))
                .toList();
        for (int i = answered.size() - 1; i > 0 && answered.get(i).toNs() - fromNs >= 0; i--) {
            if (!who.apply(answered.get(i)).equals(who.apply(answered.get(i - 1)))) {
                return OptionalLong.of(answered.get(i).toNs());
            }
        }
        return OptionalLong.empty();
    }

    private synchronized Stream<Wait> writes(IntPredicate shards) {
        return stretches().stream()
                .flatMap(stretch -> stretch.writes.entrySet().stream())
                .filter(write -> shards.test(write.getKey()))
                .map(Map.Entry::getValue);
    }
}
