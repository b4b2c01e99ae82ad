package kvctl.swarm;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.RequestId;

/**
 * Increments counters during the load, with a new idempotency key for each increment, so that sessions accumulate while
 * the data stays small. Each counter has at most one increment in flight, which makes every sum predictable. The
 * writer repeats each failed increment and some successful ones through another client or node, and every attempt that
 * succeeds must return the same sum.
 */
final class IdempotentWriter implements AutoCloseable {
    static final String PREFIX = "idempotent:";

    private static final int COUNTERS = 1024;

    /**
     * A group remembers a limited number of idempotency keys. With a single writer, fewer than this many newer keys
     * precede a retry, however long the writer is delayed.
     */
    private static final int NATIVE_BATCH_SIZE = 256;

    /** With the smallest heap and many groups, an in-memory group has space for only a few hundred sessions. */
    private static final int IN_MEMORY_BATCH_SIZE = 32;

    /** The approximate size of the two rows that a shard keeps for an idempotency key. */
    private static final int SESSION_BYTES = 64;

    private record Increment(String counter, long idempotencyKey, long expectedSum) {}

    /** Sends an increment and returns the new sum. */
    private interface Sender {
        CompletableFuture<Long> send(Increment increment);
    }

    private final RunContext context;
    private final Scenario.IdempotentWrites writes;
    private final Workers workers;
    private final List<KvClient> clients = new ArrayList<>();
    private final List<Connection> connections = new ArrayList<>();
    private final AtomicInteger completedCount = new AtomicInteger();
    private final AtomicInteger repeatedCount = new AtomicInteger();
    private volatile String lastFailure = "none";
    private volatile boolean isEnding;
    private volatile boolean isClosed;

    IdempotentWriter(RunContext context) {
        this.context = context;
        this.writes = context.scenario().idempotentWrites();
        this.workers = new Workers(context.violations());
    }

    void start() {
        if (writes.count() > 0) {
            List<Sender> senders = List.of(newSender(0), newSender(1));
            workers.start("idempotent-writer", () -> run(senders));
        }
    }

    private Sender newSender(int nodeIndex) {
        if (writes.protocol() == Protocol.NATIVE) {
            KvClient client = context.cluster().newClient();
            clients.add(client);
            return increment -> client.incrAsync(
                    increment.counter().getBytes(US_ASCII),
                    1,
                    RequestId.named(increment.idempotencyKey(), 0, System.currentTimeMillis()));
        }
        HttpConnection connection = new HttpConnection(context.cluster(), nodeIndex, false);
        connections.add(connection);
        return increment -> {
            try {
                return CompletableFuture.completedFuture(
                        connection.increment(increment.counter(), "id" + increment.idempotencyKey()));
            } catch (IOException e) {
                return CompletableFuture.failedFuture(e);
            }
        };
    }

    /** Completes at least one batch, and then continues until the count or the deadline is reached. */
    private void run(List<Sender> senders) {
        int nativeBatchSize = context.scenario().layout().isInMemory() ? IN_MEMORY_BATCH_SIZE : NATIVE_BATCH_SIZE;
        int batchSize = writes.protocol() == Protocol.NATIVE ? nativeBatchSize : 1;
        int number = 0;
        do {
            List<Increment> batch = new ArrayList<>();
            List<Increment> repeated = new ArrayList<>();
            for (; batch.size() < batchSize; number++) {
                Increment increment = new Increment(
                        PREFIX + number % COUNTERS, ThreadLocalRandom.current().nextLong(), number / COUNTERS + 1);
                batch.add(increment);
                if (number % writes.repeatInterval() == 0) {
                    repeated.add(increment);
                }
            }
            // Each write stores its counter, its session and the row of its idempotency key.
            context.model().countUncoveredWrites(3 * batchSize);
            if (!execute(batch, senders, 0) || !execute(repeated, senders, 1)) {
                return;
            }
            completedCount.addAndGet(batchSize);
            repeatedCount.addAndGet(repeated.size());
        } while (!isEnding && completedCount.get() < writes.count());
    }

    /** Sends the increments through each sender in turn until all have succeeded. Returns false if the writer must stop. */
    private boolean execute(List<Increment> increments, List<Sender> senders, int firstSender) {
        List<Increment> pending = increments;
        for (int attempt = firstSender; !pending.isEmpty() && !isClosed && !context.isAborted(); attempt++) {
            List<CompletableFuture<Long>> sums = pending.stream()
                    .map(senders.get(attempt % senders.size())::send)
                    .toList();
            List<Increment> failed = new ArrayList<>();
            for (int i = 0; i < pending.size(); i++) {
                try {
                    long sum = sums.get(i).join();
                    if (sum != pending.get(i).expectedSum()) {
                        context.violations().add(Property.IDEMPOTENCY, pending.get(i) + " returned " + sum);
                        return false;
                    }
                } catch (CompletionException e) {
                    onFailure(e.getCause());
                    failed.add(pending.get(i));
                }
            }
            pending = failed;
            if (!pending.isEmpty()) {
                Workers.pause();
            }
        }
        return pending.isEmpty();
    }

    private void onFailure(Throwable failure) {
        if (!isClosed) {
            lastFailure = failure.toString();
            if (failure instanceof KvException e) {
                context.checkFailure("a write with an idempotency key", e);
            }
        }
    }

    /** Lets the writer continue until the deadline, requires its last batch to complete, and returns a summary. */
    String finish(long deadlineNs) {
        Workers.awaitCondition(Duration.ofNanos(deadlineNs - System.nanoTime()), () -> workers.runningCount() == 0);
        isEnding = true;
        if (!Workers.awaitCondition(Connection.CLIENT_TIMEOUT, () -> workers.runningCount() == 0)) {
            context.violations()
                    .add(
                            Property.PROGRESS,
                            "writes with idempotency keys stalled after " + completedCount + ": " + lastFailure);
        }
        close();
        return completedCount + " completed, " + repeatedCount + " repeated; last failure: " + lastFailure;
    }

    /** Returns the size of the sessions of all completed writes, of which a node may have evicted some. */
    long sessionBytes() {
        return (long) completedCount.get() * SESSION_BYTES;
    }

    @Override
    public void close() {
        isClosed = true;
        clients.forEach(KvClient::close);
        connections.forEach(Connection::close);
        workers.join();
    }
}
