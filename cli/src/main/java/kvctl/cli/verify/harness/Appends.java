package kvctl.cli.verify.harness;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.ToIntFunction;
import java.util.random.RandomGenerator;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.Result;
import kvctl.text.Durations;

/**
 * A workload modeled on the test clients of MIT 6.5840. Each client sends one request at a time, which either appends
 * {@code <client>.<sequence>;} to its key or reads the key, and records the result. Clients are driven by callbacks,
 * have no threads of their own, and continue after errors.
 *
 * <p>The final value of a key must contain every acknowledged append exactly once, every append with an unknown outcome
 * at most once, and no failed append. Because that value also reveals the order of the appends, linearizability can be
 * checked without a search.
 */
public final class Appends implements CaseLoad {
    private static final long BACK_OFF_MS = 20;
    private static final long END_MS = 30_000;
    private static final long MORE_MS = 60_000;

    private final TestContext lab;
    private final List<Writer> writers = new ArrayList<>();
    private final double gets;
    private final long pauseMs;
    private volatile boolean stopped = true;

    /**
     * Creates an append workload without starting it.
     *
     * @param clients the number of clients; connections and keys are assigned to them round-robin
     * @param readFraction the fraction of requests that are reads, from 0 to 1
     * @param pauseMs the pause between two requests of the same client
     */
    public Appends(
            TestContext lab, int clients, List<KvClient> connections, List<byte[]> keys, double gets, long pauseMs) {
        this.lab = lab;
        this.gets = gets;
        this.pauseMs = pauseMs;
        lab.atEnd(() -> stopped = true);
        SplittableRandom seeds = new SplittableRandom(lab.random().nextLong());
        for (int i = 0; i < clients; i++) {
            writers.add(
                    new Writer(i, connections.get(i % connections.size()), keys.get(i % keys.size()), seeds.split()));
        }
    }

    @Override
    public void start() {
        stopped = false;
        writers.forEach(Writer::begin);
    }

    @Override
    public void stop() {
        stopped = true;
        boolean idle = lab.until(() -> writers.stream().noneMatch(writer -> writer.busy), lab.lenient(END_MS));
        lab.expect(idle, "all requests of the load to end", "some are still waiting");
    }

    /** Returns the number of acknowledged appends of all clients so far. */
    int acknowledged() {
        return writers.stream().mapToInt(Writer::acknowledged).sum();
    }

    @Override
    public long answered() {
        return writers.stream().mapToLong(Writer::answered).sum();
    }

    /**
     * Waits until every client has had {@code countPerClient} more appends acknowledged. The original test suites set
     * no time limit for this, so the timeout is generous.
     */
    public void more(int each) {
        List<Integer> before = writers.stream().map(Writer::acknowledged).toList();
        boolean done = lab.until(
                () -> {
                    for (int i = 0; i < writers.size(); i++) {
                        if (writers.get(i).acknowledged() < before.get(i) + each) {
                            return false;
                        }
                    }
                    return true;
                },
                lab.lenient(MORE_MS));
        lab.expect(
                done,
                each + " more appends by each client in " + Durations.format(lab.lenient(MORE_MS)),
                "fewer; " + acknowledged() + " in total");
    }

    /** Returns the longest time that any client waited between two successful responses. */
    long longestGapMs() {
        return writers.stream().mapToLong(Writer::longestGapMs).max().orElse(0);
    }

    @Override
    public void check() {
        Map<String, List<Seen>> seen = new TreeMap<>();
        for (Writer writer : writers) {
            seen.computeIfAbsent(TestContext.text(writer.key), key -> new ArrayList<>())
                    .addAll(writer.seen());
        }
        seen.forEach((key, requests) -> {
            String last = lab.get(TestContext.bytes(key));
            String problem = problem(requests, last == null ? "" : last);
            lab.promise(
                    problem == null,
                    "every append to " + key + " exactly once, in the order that clients saw",
                    problem);
        });
        lab.expect(acknowledged() > 0, "at least one acknowledged append", "none");
        lab.count("appends", acknowledged());
        lab.count("requests", answered());
        lab.took("longest gap", longestGapMs());
        lab.say("%d appends, each applied once; %d requests, linearizable", acknowledged(), answered());
    }

    /** A single workload client, which sends requests for one key sequentially and records their results. */
    private final class Writer {
        private final int number;
        private final KvClient client;
        private final byte[] key;
        private final RandomGenerator random;
        private final List<Seen> seen = new ArrayList<>();
        private volatile boolean busy;
        private int next;
        private long lastNs;
        private long longestNs;
        private long answered;
        private int acknowledged;

        Writer(int number, KvClient client, byte[] key, RandomGenerator random) {
            this.number = number;
            this.client = client;
            this.key = key;
            this.random = random;
        }

        void begin() {
            busy = true;
            synchronized (this) {
                lastNs = lab.nowNs();
            }
            next();
        }

        private void next() {
            if (stopped) {
                busy = false;
                return;
            }
            boolean reads = random.nextDouble() < gets;
            String element = reads ? null : number + "." + next++ + ";";
            long fromNs = lab.nowNs();
            CompletableFuture<Result> sent =
                    reads ? client.getAsync(key) : client.appendAsync(key, TestContext.bytes(element));
            sent.whenComplete((result, thrown) -> {
                answered(fromNs, element, result, thrown);
                later(thrown == null ? pauseMs : BACK_OFF_MS);
            });
        }

        private synchronized void answered(long fromNs, String element, Result result, Throwable thrown) {
            long nowNs = lab.nowNs();
            if (thrown == null) {
                longestNs = Math.max(longestNs, nowNs - lastNs);
                lastNs = nowNs;
                answered++;
                acknowledged += element == null ? 0 : 1;
                String value = element != null || result.value() == null ? "" : TestContext.text(result.value());
                seen.add(new Seen(fromNs, nowNs, element, value));
            } else if (element != null && KvClient.failure(thrown).outcome() == KvException.Outcome.UNKNOWN) {
                seen.add(new Seen(fromNs, Seen.NEVER, element, ""));
            }
        }

        private void later(long ms) {
            if (ms == 0) {
                next();
            } else {
                lab.later(ms, this::next);
            }
        }

        synchronized List<Seen> seen() {
            return List.copyOf(seen);
        }

        synchronized int acknowledged() {
            return acknowledged;
        }

        synchronized long answered() {
            return answered;
        }

        synchronized long longestGapMs() {
            return longestNs / 1_000_000;
        }
    }

    /**
     * A read or an append in the recorded history, as observed by the client that sent it.
     *
     * @param endNs the time of the response, or {@link #NEVER} if the outcome is unknown
     * @param element the appended element, or null for a read
     * @param value the value that a read returned
     */
    record Seen(long fromNs, long toNs, String element, String value) {
        static final long NEVER = Long.MAX_VALUE;

        String text() {
            return element == null ? "a read of " + count(value) + " elements" : "the append " + element;
        }
    }

    private static int count(String value) {
        return (int) value.chars().filter(each -> each == ';').count();
    }

    /**
     * Checks the history of one key for linearizability.
     *
     * @param finalValue the value of the key after all operations have finished
     * @return a description of the violation, or null if the history is linearizable
     */
    static String problem(List<Seen> seen, String last) {
        Map<String, Integer> places = new LinkedHashMap<>();
        for (String element : last.isEmpty() ? new String[0] : last.split("(?<=;)")) {
            if (places.put(element, places.size() + 1) != null) {
                return "the append " + element + " was applied twice";
            }
        }
        Set<String> strangers = new LinkedHashSet<>(places.keySet());
        List<Seen> effective = new ArrayList<>();
        for (Seen each : seen) {
            strangers.remove(each.element());
            if (each.element() == null && !last.startsWith(each.value())) {
                return each.text() + " that the final value does not begin with";
            } else if (each.element() == null || places.containsKey(each.element())) {
                effective.add(each);
            } else if (each.toNs() != Seen.NEVER) {
                return each.text() + " was acknowledged, but is missing";
            }
        }
        return strangers.isEmpty()
                ? disorder(effective, places)
                : "the append " + strangers + " failed, but was applied";
    }

    /**
     * Looks for a violation of real-time order: an operation that took effect before another one that had already
     * completed when it started. Returns a description of the violation, or null if there is none.
     */
    private static String disorder(List<Seen> seen, Map<String, Integer> places) {
        ToIntFunction<Seen> rank =
                each -> each.element() == null ? 2 * count(each.value()) + 1 : 2 * places.get(each.element());
        List<Seen> ended = new ArrayList<>(seen);
        ended.sort(Comparator.comparingLong(Seen::toNs));
        List<Seen> begun = new ArrayList<>(seen);
        begun.sort(Comparator.comparingLong(Seen::fromNs));
        Seen highest = null;
        int next = 0;
        for (Seen each : begun) {
            for (; next < ended.size() && ended.get(next).toNs() < each.fromNs(); next++) {
                Seen before = ended.get(next);
                highest = highest == null || rank.applyAsInt(before) > rank.applyAsInt(highest) ? before : highest;
            }
            if (highest != null && rank.applyAsInt(each) < rank.applyAsInt(highest)) {
                return each.text() + " comes before " + highest.text() + ", although it started after that had ended";
            }
        }
        return null;
    }
}
