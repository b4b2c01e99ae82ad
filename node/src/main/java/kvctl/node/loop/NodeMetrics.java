package kvctl.node.loop;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.atomic.LongAdder;
import java.util.stream.Stream;
import kvctl.protocol.Op;
import kvctl.protocol.Request;
import kvctl.protocol.Response;

/** The counters and latency histograms of a node, accumulated since it started. Thread-safe, and cheap to update. */
public final class NodeMetrics {
    /** The kinds of infrequent events for which the node keeps a counter. */
    public enum CountedEvent {
        /** A group's leader changed, or the group lost its leader. */
        LEADER_CHANGED,
        /** A Raft log was compacted after a snapshot. */
        LOG_COMPACTED,
        /** A complete snapshot was received from another node. */
        SNAPSHOT_RECEIVED
    }

    /** The upper bounds of the histogram buckets, in seconds. One additional bucket counts all longer durations. */
    public static final double[] BUCKET_BOUNDS_SECONDS = {
        0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5
    };

    private static final Response.Code[] CODES = Response.Code.values();
    /** The request kinds: one per {@link Op}, followed by transactions, watches and cluster requests. */
    private static final List<String> KINDS = Stream.concat(
                    Stream.of(Op.values()).map(Op::word), Stream.of("txn", "watch", "other"))
            .toList();

    private static final int TXN = KINDS.indexOf("txn");
    private static final int WATCH = KINDS.indexOf("watch");
    private static final int OTHER = KINDS.indexOf("other");

    /** A histogram of durations with the buckets of {@link #BUCKET_BOUNDS_SECONDS}. */
    public static final class LatencyHistogram {
        private final LongAdder[] counts = newAdders(BUCKET_BOUNDS_SECONDS.length + 1);
        private final LongAdder sumNs = new LongAdder();

        public void add(long ns) {
            int bucket = 0;
            while (bucket < BUCKET_BOUNDS_SECONDS.length && ns > BUCKET_BOUNDS_SECONDS[bucket] * 1e9) {
                bucket++;
            }
            counts[bucket].increment();
            sumNs.add(ns);
        }

        /** Returns the count of each bucket. There is one more bucket than there are {@link #BUCKET_BOUNDS_SECONDS}. */
        public long[] bucketCounts() {
            long[] sums = new long[counts.length];
            for (int i = 0; i < sums.length; i++) {
                sums[i] = counts[i].sum();
            }
            return sums;
        }

        public double sumSeconds() {
            return sumNs.sum() / 1e9;
        }
    }

    /**
     * The number of responses for one combination of request kind and outcome.
     *
     * @param kind the name of an {@link Op}, {@code txn}, {@code watch}, or {@code other} for cluster requests
     * @param outcome {@code ok}, or the rejection code in lower case
     */
    public record ResponseCount(String kind, String outcome, long count) {}

    private volatile long sessionCount;
    private final LongAdder[] events = newAdders(CountedEvent.values().length);

    /** The response counters, indexed by request kind and then by outcome. */
    private final LongAdder[][] responseCounts = new LongAdder[KINDS.size()][];

    private final LatencyHistogram readLatency = new LatencyHistogram();
    private final LatencyHistogram writeLatency = new LatencyHistogram();
    private final LatencyHistogram commitLatency = new LatencyHistogram();
    private final LatencyHistogram loopStalls = new LatencyHistogram();

    public NodeMetrics() {
        for (int i = 0; i < responseCounts.length; i++) {
            responseCounts[i] = newAdders(CODES.length + 1);
        }
    }

    private static LongAdder[] newAdders(int count) {
        LongAdder[] adders = new LongAdder[count];
        for (int i = 0; i < count; i++) {
            adders[i] = new LongAdder();
        }
        return adders;
    }

    public long sessionCount() {
        return sessionCount;
    }

    void setSessionCount(long count) {
        sessionCount = count;
    }

    public void recordEvent(CountedEvent event) {
        events[event.ordinal()].increment();
    }

    /**
     * Counts a response and, for reads and writes, records its latency.
     *
     * @param receivedNs the {@link System#nanoTime} at which the request arrived
     */
    public void recordResponse(Request request, Response response, long receivedNs) {
        Op op = request.op();
        int outcome = response instanceof Response.Refused refused
                ? 1 + refused.code().ordinal()
                : 0;
        boolean isTxn = request instanceof Request.Transact || request instanceof Request.PutMany;
        boolean isWatch = request instanceof Request.Watch
                || request instanceof Request.PollStream
                || request instanceof Request.InterruptPoll;
        int other = isWatch ? WATCH : OTHER;
        responseCounts[op != null ? op.ordinal() : isTxn ? TXN : other][outcome].increment();
        if (op != null || isTxn) {
            (isTxn || op.writes() ? writeLatency : readLatency).add(System.nanoTime() - receivedNs);
        }
    }

    public long eventCount(CountedEvent event) {
        return events[event.ordinal()].sum();
    }

    /** Returns the response counts of all combinations of request kind and outcome that have occurred. */
    public List<ResponseCount> responseCounts() {
        List<ResponseCount> all = new ArrayList<>();
        for (int kind = 0; kind < responseCounts.length; kind++) {
            String kindName = KINDS.get(kind);
            for (int i = 0; i <= CODES.length; i++) {
                long count = responseCounts[kind][i].sum();
                if (count > 0) {
                    all.add(new ResponseCount(
                            kindName, i == 0 ? "ok" : CODES[i - 1].name().toLowerCase(Locale.ROOT), count));
                }
            }
        }
        return all;
    }

    /** Returns the histogram of read latencies, from the arrival of the request to its response. */
    public LatencyHistogram readLatency() {
        return readLatency;
    }

    /** Returns the histogram of write latencies, from the arrival of the request to its response. */
    public LatencyHistogram writeLatency() {
        return writeLatency;
    }

    /**
     * Returns the histogram of event loop stalls, such as those caused by a paused process, garbage collection or a
     * slow disk.
     */
    public LatencyHistogram loopStallHistogram() {
        return loopStalls;
    }

    /** Returns the histogram of storage commit latencies. Each commit is one disk flush for all groups. */
    public LatencyHistogram storageCommitLatency() {
        return commitLatency;
    }
}
