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
public final class Metrics {
    /** The infrequent events that are counted. */
    public enum Event {
        /** A group's leader changed, or the group lost its leader. */
        LEADER_CHANGED,
        /** A Raft log was compacted after a snapshot. */
        LOG_CUT,
        /** A complete snapshot was received from another node. */
        SNAPSHOT_RECEIVED
    }

    /** The upper bounds of the histogram buckets, in seconds. One additional bucket counts all longer durations. */
    public static final double[] BOUNDS_S = {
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
    public static final class Times {
        private final LongAdder[] counts = adders(BOUNDS_S.length + 1);
        private final LongAdder sumNs = new LongAdder();

        public void add(long ns) {
            int range = 0;
            while (range < BOUNDS_S.length && ns > BOUNDS_S[range] * 1e9) {
                range++;
            }
            counts[range].increment();
            sumNs.add(ns);
        }

        /** Returns the count of each bucket. There is one more bucket than there are {@link #BUCKET_BOUNDS_SECONDS}. */
        public long[] counts() {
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
    public record Answered(String kind, String outcome, long count) {}

    private final LongAdder[] events = adders(Event.values().length);

    /** The response counters, indexed by request kind and then by outcome. */
    private final LongAdder[][] answers = new LongAdder[KINDS.size()][];

    private final Times reads = new Times();
    private final Times writes = new Times();
    private final Times commits = new Times();
    private final Times pauses = new Times();

    public Metrics() {
        for (int i = 0; i < answers.length; i++) {
            answers[i] = adders(CODES.length + 1);
        }
    }

    private static LongAdder[] adders(int count) {
        LongAdder[] adders = new LongAdder[count];
        for (int i = 0; i < count; i++) {
            adders[i] = new LongAdder();
        }
        return adders;
    }

    public void happened(Event event) {
        events[event.ordinal()].increment();
    }

    /**
     * Counts a response and, for reads and writes, records its latency.
     *
     * @param receivedNs the {@link System#nanoTime} at which the request arrived
     */
    public void answered(Request request, Response response, long sinceNs) {
        Op op = request.op();
        int outcome = response instanceof Response.Refused refused
                ? 1 + refused.code().ordinal()
                : 0;
        boolean isTxn = request instanceof Request.Transact;
        int other = request instanceof Request.Watch ? WATCH : OTHER;
        answers[op != null ? op.ordinal() : isTxn ? TXN : other][outcome].increment();
        if (op != null || isTxn) {
            (isTxn || op.writes() ? writes : reads).add(System.nanoTime() - sinceNs);
        }
    }

    public long count(Event event) {
        return events[event.ordinal()].sum();
    }

    /** Returns the response counts of all combinations of request kind and outcome that have occurred. */
    public List<Answered> answered() {
        List<Answered> all = new ArrayList<>();
        for (int kind = 0; kind < answers.length; kind++) {
            String word = KINDS.get(kind);
            for (int i = 0; i <= CODES.length; i++) {
                long count = answers[kind][i].sum();
                if (count > 0) {
                    all.add(new Answered(
                            word, i == 0 ? "ok" : CODES[i - 1].name().toLowerCase(Locale.ROOT), count));
                }
            }
        }
        return all;
    }

    /** Returns the histogram of read latencies, from the arrival of the request to its response. */
    public Times reads() {
        return reads;
    }

    /** Returns the histogram of write latencies, from the arrival of the request to its response. */
    public Times writes() {
        return writes;
    }

    /**
     * Returns the histogram of event loop stalls, such as those caused by a paused process, garbage collection or a
     * slow disk.
     */
    public Times pauses() {
        return pauses;
    }

    /** Returns the histogram of storage commit latencies. Each commit is one disk flush for all groups. */
    public Times commits() {
        return commits;
    }
}
