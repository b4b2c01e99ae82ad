package kvctl.swarm;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.Result;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Txn;

/**
 * Writes a busy counter whose name changes from period to period, like a counter per hour, so that one shard after
 * another receives a burst of writes. Each period ends by deleting its keys, so any memory that a node keeps for a shard
 * that was once busy accumulates, and {@link HeapChecker} finds it.
 */
final class BusyKey implements AutoCloseable {
    static final String PREFIX = "busy:";

    /** Each transaction increments the counter and fills up with puts, which is the fastest way to produce events. */
    static final int WRITES_PER_TRANSACTION = 1_000;

    private static final int PIPELINE_DEPTH = 8;

    private final RunContext context;
    private final Scenario.BusyPeriods periods;
    private final Workers workers;
    private final AtomicInteger completedPeriods = new AtomicInteger();
    private volatile String lastFailure = "none";
    private volatile boolean isStopped;

    BusyKey(RunContext context) {
        this.context = context;
        this.periods = context.scenario().busyPeriods();
        this.workers = new Workers(context.violations());
    }

    void start() {
        if (periods.count() > 0) {
            workers.start("busy-key", this::run);
        }
    }

    private void run() {
        try (KvClient client = context.cluster().newClient()) {
            if (periods.hasWatch()) {
                client.watch(KeyEvent.Scope.KEY, PREFIX + "unrelated", null); // A watched node keeps more events.
            }
            for (int period = 0;
                    completedPeriods.get() < periods.count() && !isStopped && !context.isAborted();
                    period++) {
                try {
                    runPeriod(client, PREFIX + "{" + period + "}");
                } catch (KvException e) {
                    onFailure(e);
                }
            }
        }
    }

    /** Writes, checks and deletes the keys of one period. A failure abandons the period, whose count is then in doubt. */
    private void runPeriod(KvClient client, String counter) {
        List<String> otherKeys = IntStream.range(1, WRITES_PER_TRANSACTION)
                .mapToObj(index -> counter + index)
                .toList();
        Txn update =
                toTransaction(Txn.Write.incr(counter, 1), otherKeys.stream().map(key -> Txn.Write.put(key, "x")));
        // A node overwrites these keys in memory. Counting every write would loosen the limit on write amplification.
        context.model().countUncoveredWrites(2 * WRITES_PER_TRANSACTION);
        int count = periods.writes() / WRITES_PER_TRANSACTION;
        List<CompletableFuture<Result>> results = new ArrayList<>();
        while (results.size() < count && (results.isEmpty() || !isStopped)) {
            if (results.size() >= PIPELINE_DEPTH) {
                client.await(results.get(results.size() - PIPELINE_DEPTH));
            }
            results.add(client.txnAsync(update));
        }
        results.forEach(client::await);
        String found = client.get(counter);
        if (!Integer.toString(results.size()).equals(found)) {
            context.violations()
                    .add(Property.MODEL, counter + " is " + found + " after " + results.size() + " increments");
        }
        client.txn(toTransaction(Txn.Write.delete(counter), otherKeys.stream().map(Txn.Write::delete)));
        completedPeriods.incrementAndGet();
    }

    private static Txn toTransaction(Txn.Write first, Stream<Txn.Write> others) {
        return new Txn(List.of(), Stream.concat(Stream.of(first), others).toList());
    }

    private void onFailure(KvException failure) {
        lastFailure = failure.code() + ": " + failure.getMessage();
        context.checkFailure("a write of the busy key", failure);
        Workers.pause();
    }

    /** Lets the periods continue until the deadline, stops them, and returns a summary. */
    String finish(long deadlineNs) {
        Workers.awaitCondition(Duration.ofNanos(deadlineNs - System.nanoTime()), () -> workers.runningCount() == 0);
        // The load or an outage may have left no time for a period to complete.
        Workers.awaitCondition(
                Connection.CLIENT_TIMEOUT, () -> completedPeriods.get() > 0 || workers.runningCount() == 0);
        close();
        if (completedPeriods.get() == 0 && !context.isAborted()) {
            context.violations().add(Property.PROGRESS, "no busy period completed; last failure: " + lastFailure);
        }
        return completedPeriods + " periods; last failure: " + lastFailure;
    }

    @Override
    public void close() {
        isStopped = true;
        workers.join();
    }
}
