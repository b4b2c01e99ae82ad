package kvctl.cli.verify.bench;

import java.util.EnumMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import kvctl.client.KvException;
import org.HdrHistogram.Histogram;

/**
 * Collects the latencies and failure counts of a benchmark run. The caller supplies all timestamps, in nanoseconds from
 * a single clock. This class is thread-safe.
 *
 * <p>A response that arrives after {@link #end} still contributes its latency, because its request was sent during the
 * run. The time after the end does not count as a gap, because no requests are sent then.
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
     * Records a successful request and its latency.
     *
     * @param found false for a read of a missing key, which still counts as a success
     * @param sentNs when the request was sent or, in an open-loop run, when it was scheduled to be sent
     */
    synchronized void answered(Workload.Op op, boolean found, long sentNs, long nowNs) {
        latencies.get(op).recordValue(Math.min(MOST_US, Math.max(0, nowNs - sentNs) / 1_000));
        notFound += found ? 0 : 1;
        long atNs = ended && nowNs - endNs > 0 ? endNs : nowNs;
        if (!heard) {
            heard = true;
            lastAnswerNs = atNs;
        } else if (atNs - lastAnswerNs > 0) { // Threads may arrive here in a different order than they read the clock.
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

    /**
     * Marks the end of the run, at which {@code unsentCount} scheduled requests had not been sent. Only the first call
     * has an effect.
     */
    synchronized void end(long nowNs, long left) {
        if (!ended) {
            ended = true;
            endNs = nowNs;
            unsent = left;
        }
    }

    /**
     * Returns the results so far. After the run has ended, the duration is fixed but late responses are still included.
     */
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

    /** Returns the failure counts by error code and the message of the last failure, or null if no request failed. */
    synchronized String failures() {
        if (lastFailure == null) {
            return null;
        }
        return failures.entrySet().stream()
                        .map(each -> each.getValue() + " " + each.getKey())
                        .collect(Collectors.joining(", "))
                + "; the last: " + lastFailure.getMessage();
    }

    /** Returns the most recent request failure, or null if no request failed. */
    synchronized KvException lastFailure() {
        return lastFailure;
    }
}
