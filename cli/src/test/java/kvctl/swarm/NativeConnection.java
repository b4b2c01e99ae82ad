package kvctl.swarm;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.locks.LockSupport;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.Result;
import kvctl.protocol.Txn;
import org.jspecify.annotations.Nullable;

/** Executes requests through a {@link KvClient}, which it may share with other connections and does not close. */
final class NativeConnection implements Connection {
    /**
     * Bounds the heap of the test, because the Java client holds whole values in memory. The gateway connections stream
     * their values and need no such limit.
     */
    static final int MAX_IN_FLIGHT_BYTES = 96 << 20;

    private static final int SCAN_ROWS = 100;
    private static final int MIN_SCAN_BYTES = 4 << 20;

    private final KvClient client;
    private final Model model;
    private final @Nullable Semaphore memory;
    private volatile boolean isCancelled;
    private volatile boolean isClosed;

    /**
     * Creates a connection.
     *
     * @param memory has one permit for each byte that may be in flight; null for a slow reader, which needs a client
     *     of its own and holds only one response at a time
     */
    NativeConnection(KvClient client, Model model, @Nullable Semaphore memory) {
        this.client = client;
        this.model = model;
        this.memory = memory;
    }

    @Override
    public void execute(List<Request> requests) {
        isCancelled = false;
        CompletableFuture.allOf(requests.stream().map(this::submit).toArray(CompletableFuture<?>[]::new))
                .join();
    }

    private CompletableFuture<?> submit(Request request) {
        if (memory == null) {
            // The callback runs on the client's I/O thread, which does not read from the socket meanwhile.
            return send(request).thenRun(() -> LockSupport.parkNanos(isClosed ? 0 : SLOW_READ_PAUSE.toNanos()));
        }
        int bytes = (int) Math.min(MAX_IN_FLIGHT_BYTES, estimateMemory(request));
        memory.acquireUninterruptibly(bytes);
        return send(request).whenComplete((unused, thrown) -> memory.release(bytes));
    }

    private long estimateMemory(Request request) {
        return switch (request.operation) {
            case GET -> Math.max(0, model.estimatedLength(request.key));
            case SCAN -> Math.max(MIN_SCAN_BYTES, model.estimatedLiveBytes());
            default -> request.writes.stream().mapToLong(write -> write.length).sum();
        };
    }

    private CompletableFuture<?> send(Request request) {
        if (isCancelled || isClosed) {
            request.complete(Outcome.UNSENT, "");
            return CompletableFuture.completedFuture(null);
        }
        request.markSent();
        return start(request).handle((response, thrown) -> {
            if (thrown == null) {
                boolean isUnmet = request.condition != Condition.NONE && !((Result) response).done();
                request.complete(isUnmet ? Outcome.CONDITION_FAILED : Outcome.OK, "");
            } else {
                KvException failure = KvClient.failure(thrown);
                request.complete(classify(failure), failure.code() + ": " + failure.getMessage());
            }
            return null;
        });
    }

    private CompletableFuture<?> start(Request request) {
        byte[] key = request.key.getBytes(US_ASCII);
        Write write = request.writes.isEmpty() ? null : request.writes.get(0);
        return switch (request.operation) {
            case PUT ->
                switch (request.condition) {
                    case NONE -> client.putAsync(key, Values.toArray(write));
                    case ABSENT -> client.casAsync(key, 0, Values.toArray(write));
                    case PRESENT -> client.txnAsync(toTransaction(request));
                };
            case TTL -> client.putAsync(key, Values.toArray(write), Duration.ofMillis(write.ttlMs));
            case APPEND -> client.appendAsync(key, Values.toArray(write));
            case DELETE -> client.deleteAsync(key);
            case TRANSACTION -> client.txnAsync(toTransaction(request));
            case GET -> client.getAsync(key).thenAccept(result -> check(request, result));
            case SCAN ->
                client.scan(KeySpace.PREFIX, request.key, SCAN_ROWS)
                        .next()
                        .thenAccept(rows -> rows.forEach(row ->
                                model.checkValue(row.keyAsString(), request.startNs, Values.parse(row.value()))));
            case WATCH -> throw new IllegalArgumentException("A watch is not a request.");
        };
    }

    private static Txn toTransaction(Request request) {
        List<Txn.Condition> conditions = request.writes.stream()
                .filter(write -> request.condition != Condition.NONE)
                .map(write -> request.condition == Condition.PRESENT
                        ? Txn.Condition.exists(write.key)
                        : Txn.Condition.absent(write.key))
                .toList();
        List<Txn.Write> puts = request.writes.stream()
                .map(write -> Txn.Write.put(write.key.getBytes(US_ASCII), Values.toArray(write)))
                .toList();
        return new Txn(conditions, puts);
    }

    private static void check(Request request, Result result) {
        if (result.done()) {
            request.checkValue(Values.parse(result.value()));
        } else {
            request.checkAbsent();
        }
    }

    private Outcome classify(KvException failure) {
        if (isClosed) {
            return Outcome.CANCELLED;
        }
        if (failure.outcome() == KvException.Outcome.UNKNOWN || failure.code() == KvException.Code.TIMED_OUT) {
            return Outcome.UNKNOWN;
        }
        return failure.code().retryable() ? Outcome.REFUSED : Outcome.INVALID;
    }

    @Override
    public void cancel() {
        isCancelled = true;
    }

    @Override
    public void close() {
        isClosed = true;
    }
}
