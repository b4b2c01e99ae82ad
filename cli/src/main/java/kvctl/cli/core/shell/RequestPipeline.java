package kvctl.cli.core.shell;

import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import kvctl.client.KvException;
import kvctl.client.Result;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/**
 * Pipelines requests: sends new ones while earlier ones are in flight, and processes the responses in request order.
 * Two requests for the same key are never in flight together, because the client does not guarantee their order.
 * Nothing more is sent after a failure.
 *
 * @param <T> the type of the label by which the caller identifies a request
 */
public final class RequestPipeline<T> {
    private static final int MAX_IN_FLIGHT_REQUESTS = 1_000;
    private static final long MAX_IN_FLIGHT_BYTES = 8 << 20;

    private final ClusterConnection connection;
    private final BiConsumer<T, Result> resultHandler;
    private final ArrayDeque<PendingRequest<T>> inFlight = new ArrayDeque<>();
    private final Set<ByteBuffer> inFlightKeys = new HashSet<>();
    private long bytes;
    private T failedLabel;
    private @Nullable RuntimeException failure;
    private boolean hasUnknownOutcome;

    private record PendingRequest<T>(T label, ByteBuffer key, long bytes, CompletableFuture<Result> response) {}

    /**
     * Creates an empty pipeline.
     *
     * @param resultHandler receives the result of each successful request
     */
    public RequestPipeline(ClusterConnection connection, BiConsumer<T, Result> resultHandler) {
        this.connection = connection;
        this.resultHandler = resultHandler;
    }

    /**
     * Sends a request, first waiting for earlier responses if the pipeline is full or the key has a request in flight.
     *
     * @param size the size in bytes of the request or its response
     * @return false if the request was not sent because an earlier one failed
     */
    public boolean send(T label, byte[] key, long size, Supplier<CompletableFuture<Result>> request) {
        ByteBuffer keyBuffer = ByteBuffer.wrap(key);
        while (!inFlight.isEmpty()
                && (inFlight.size() == MAX_IN_FLIGHT_REQUESTS
                        || bytes + size > MAX_IN_FLIGHT_BYTES
                        || inFlightKeys.contains(keyBuffer))) {
            awaitOldestResponse();
        }
        if (failure != null) {
            return false;
        }
        inFlightKeys.add(keyBuffer);
        bytes += size;
        inFlight.add(new PendingRequest<>(label, keyBuffer, size, request.get()));
        return true;
    }

    /** Waits for the responses to all requests in flight. */
    public void awaitAll() {
        while (!inFlight.isEmpty()) {
            awaitOldestResponse();
        }
    }

    private void awaitOldestResponse() {
        PendingRequest<T> first = inFlight.remove();
        inFlightKeys.remove(first.key());
        bytes -= first.bytes();
        Result result;
        try {
            result = connection.await(first.response());
        } catch (KvException | UserException e) {
            failedLabel = failure == null ? first.label() : failedLabel;
            failure = failure == null ? e : failure;
            hasUnknownOutcome |= e instanceof KvException kv && kv.outcome() == KvException.Outcome.UNKNOWN;
            return;
        }
        resultHandler.accept(first.label(), result);
    }

    /** Returns the exception of the first failed request, or null if no request has failed. */
    public @Nullable RuntimeException failure() {
        return failure;
    }

    /** Returns whether any failed request, not only the first, may have taken effect or may still do so. */
    public boolean hasUnknownOutcome() {
        return hasUnknownOutcome;
    }

    /** Returns the label that the caller gave to the first failed request. */
    public T failedRequestLabel() {
        return failedLabel;
    }
}
