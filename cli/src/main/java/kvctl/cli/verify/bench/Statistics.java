package kvctl.cli.verify.bench;

import java.util.EnumMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import kvctl.client.KvException;
import org.HdrHistogram.Histogram;

/**
 * Counts answers and failures. Times are nanoseconds of one clock, given by the caller. Safe to use from any thread.
 *
 * <p>What is answered after {@link #end} counts with its latency, since it was sent before; but the time after the end
 * is no gap, because nothing is sent in it.
 */
final class Statistics {
    private static final long MOST_US = TimeUnit.HOURS.toMicros(24);

    private final Map<Workload.Op, Histogram> latencies = new EnumMap<>(Workload.Op.class);
    private final Map<KvException.Code, Long> failures = new EnumMap<>(KvException.Code.class);
    private final long beginNs;
    private KvException lastFailure;
    private boolean heard;
    private boolean ended;
    private long endNs;
    private long lastAnswerNs;
    private long longestGapNs;
    private long notFound;
    private long errors;
    private long unknown;
    private long unsent;

    Statistics(long beginNs) {
        this.beginNs = beginNs;
        for (Workload.Op op : Workload.Op.values()) {
            latencies.put(op, new Histogram(MOST_US, 3));
        }
    }

    /**
     * @param found false: a read of a key that is not there, which is an answer like any other
     * @param sentNs when the request was sent, or when it was due, whether it was sent then or not
     */
    synchronized void answered(Workload.Op op, boolean found, long sentNs, long nowNs) {
        latencies.get(op).recordValue(Math.min(MOST_US, Math.max(0, nowNs - sentNs) / 1_000));
        notFound += found ? 0 : 1;
        long atNs = ended && nowNs - endNs > 0 ? endNs : nowNs;
        if (!heard) {
            heard = true;
            lastAnswerNs = atNs;
        } else if (atNs - lastAnswerNs > 0) { // Threads may come here in another order than they read the clock.
            longestGapNs = Math.max(longestGapNs, atNs - lastAnswerNs);
            lastAnswerNs = atNs;
        }
    }

    synchronized void failed(KvException failure) {
        if (failure.outcome() == KvException.Outcome.UNKNOWN) {
            unknown++;
        } else {
            errors++;
        }
        failures.merge(failure.code(), 1L, Long::sum);
        lastFailure = failure;
    }

    /** No request is sent any more, although {@code left} more were due. Only the first call counts. */
    synchronized void end(long nowNs, long left) {
        if (!ended) {
            ended = true;
            endNs = nowNs;
            unsent = left;
        }
    }

    /** As it is now, or if it has ended, as it was then and with the answers since. */
    synchronized BenchResult figures(long nowNs) {
        long untilNs = ended ? endNs : nowNs;
        Histogram all = new Histogram(MOST_US, 3);
        Map<Workload.Op, BenchResult.Latency> ops = new EnumMap<>(Workload.Op.class);
        latencies.forEach((op, latency) -> {
            all.add(latency);
            ops.put(op, BenchResult.Latency.of(latency));
        });
        long openGapNs = heard ? Math.max(0, untilNs - lastAnswerNs) : 0;
        return new BenchResult(
                untilNs - beginNs,
                BenchResult.Latency.of(all),
                ops,
                notFound,
                errors,
                unknown,
                unsent,
                Math.max(longestGapNs, openGapNs));
    }

    /** The failures by kind, and the words of the last; null if there was none. */
    synchronized String failures() {
        if (lastFailure == null) {
            return null;
        }
        return failures.entrySet().stream()
                        .map(each -> each.getValue() + " " + each.getKey())
                        .collect(Collectors.joining(", "))
                + "; the last: " + lastFailure.getMessage();
    }

    /** Null if there was none. */
    synchronized KvException lastFailure() {
        return lastFailure;
    }
}
