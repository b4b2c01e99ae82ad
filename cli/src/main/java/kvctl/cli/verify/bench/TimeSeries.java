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
 * How a load goes over time, in stretches that get longer with it, and which writes waited longest. Answers count when
 * they come, waits where they began: so a pause is a hole in the one and a peak in the other at the same place. Safe to
 * use from any thread.
 */
final class TimeSeries {
    static final int STRETCHES_MAX = 600;

    private static final int STRETCHES_MIN = 40;
    private static final int ANSWERS_MIN = 20;
    private static final long STRETCH_NS = 100_000_000;

    /** Of each stretch no more shards are remembered one by one. */
    private static final int SHARDS_MAX = 256;

    private final long beginNs;
    private final List<Stretch> stretches = new ArrayList<>();
    private long stretchNs = STRETCH_NS;
    private boolean closed;

    TimeSeries(long beginNs) {
        this.beginNs = beginNs;
    }

    /**
     * A request that was under way.
     *
     * @param fromNs when it was sent, or due
     * @param node that answered, for {@code groupId}; null: none did
     */
    record Wait(long fromNs, long toNs, String node, int groupId) {
        long ns() {
            return toNs - fromNs;
        }

        static Wait longer(Wait one, Wait other) {
            return one.ns() >= other.ns() ? one : other;
        }
    }

    /** What happened between two moments. */
    static final class Stretch {
        /** In microseconds, of the requests that were sent or due in it; within 1 %. */
        final Histogram latency = new Histogram(2);

        long answered;
        long failed;

        /** The longest write to each shard that ended in it. */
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
     * A request has ended.
     *
     * @param shard that it wrote to; -1: it did not write
     * @param done false: it failed, or nobody knows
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

    /** Takes nothing more down: what is still not answered would change it while it is read. */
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

    /** Makes stretches so long that chance does not show in each, but leaves some tens of them. */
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

    /** When the last request ended, about. */
    synchronized long endNs() {
        return beginNs + stretches.size() * stretchNs;
    }

    /** Length of each. */
    synchronized long stretchNs() {
        return stretchNs;
    }

    /** From the beginning on, without gaps; for when it is closed. */
    synchronized List<Stretch> stretches() {
        return List.copyOf(stretches);
    }

    /** The longest write to one of these shards that was under way between two moments; null if there was none. */
    Wait longestWrite(IntPredicate shards, long fromNs, long toNs) {
        return writes(shards)
                .filter(wait -> wait.toNs() - fromNs >= 0 && toNs - wait.fromNs() >= 0)
                .max(Comparator.comparingLong(Wait::ns))
                .orElse(null);
    }

    /**
     * When somebody else began to answer the writes to these shards.
     *
     * @param who node or group of a write
     * @return of several times between two moments the last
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
