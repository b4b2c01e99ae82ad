package kvctl.ops;

import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import kvctl.client.KvException;
import kvctl.client.Result;
import kvctl.cluster.view.Time;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/**
 * Pipelines requests: sends new ones while earlier ones are in flight, and processes the responses in request order.
 * Two requests for the same key are never in flight together, because the client does not guarantee their order.
 * A {@link CongestionWindow} limits the requests in flight. Nothing more is sent after a failure.
 *
 * @param <T> the type of the label by which the caller identifies a request
 */
public final class RequestPipeline<T> {
    /** With fewer requests, too few writes share a sync, and the throughput falls steeply. */
    private static final int MIN_IN_FLIGHT_REQUESTS = 128;

    private static final int MAX_IN_FLIGHT_REQUESTS = 1_000;
    private static final long MAX_IN_FLIGHT_BYTES = 8 << 20;

    private final ClusterConnection connection;
    private final Time clock;
    private final BiConsumer<T, Result> resultHandler;
    private final ArrayDeque<PendingRequest<T>> inFlight = new ArrayDeque<>();
    private final Set<ByteBuffer> inFlightKeys = new HashSet<>();
    private final CongestionWindow window =
            new CongestionWindow(MIN_IN_FLIGHT_REQUESTS, MAX_IN_FLIGHT_REQUESTS, MAX_IN_FLIGHT_BYTES);
    private T failedLabel;
    private @Nullable RuntimeException failure;
    private boolean hasUnknownOutcome;

    private record PendingRequest<T>(T label, List<ByteBuffer> keys, CompletableFuture<Result> response) {}

    /**
     * Creates an empty pipeline.
     *
     * @param resultHandler receives the result of each successful request
     */
    public RequestPipeline(ClusterConnection connection, Time clock, BiConsumer<T, Result> resultHandler) {
        this.connection = connection;
        this.clock = clock;
        this.resultHandler = resultHandler;
    }

    /**
     * Sends a request, first waiting for earlier responses if the pipeline is full or the key has a request in flight.
     *
     * @param size the size in bytes of the request or its response
     * @return false if the request was not sent because an earlier one failed
     */
    public boolean send(T label, byte[] key, long size, Supplier<CompletableFuture<Result>> request) {
        return send(label, List.of(ByteBuffer.wrap(key)), size, request);
    }

    /** Sends a request for several keys, which changes the version of their shard once. */
    public boolean send(T label, List<ByteBuffer> keys, long size, Supplier<CompletableFuture<Result>> request) {
        while (!window.canSend(size)) {
            awaitOldestResponse();
        }
        for (ByteBuffer key : keys) {
            while (inFlightKeys.contains(key)) {
                awaitOldestResponse();
            }
        }
        if (failure != null) {
            return false;
        }
        inFlightKeys.addAll(keys);
        inFlight.add(new PendingRequest<>(label, keys, request.get()));
        window.recordRequest(size, clock.nowNs());
        return true;
    }

    /** Returns the number of small requests that the pipeline currently keeps in flight. */
    public int windowSize() {
        return window.sizeInRequests();
    }

    /** Waits for the responses to all requests in flight. */
    public void awaitAll() {
        while (!inFlight.isEmpty()) {
            awaitOldestResponse();
        }
    }

    private void awaitOldestResponse() {
        PendingRequest<T> first = inFlight.remove();
        first.keys().forEach(inFlightKeys::remove);
        Result result;
        try {
            result = connection.await(first.response());
        } catch (KvException | UserException e) {
            failedLabel = failure == null ? first.label() : failedLabel;
            failure = failure == null ? e : failure;
            hasUnknownOutcome |= e instanceof KvException kv && kv.outcome() == KvException.Outcome.UNKNOWN;
            window.recordResponse(Result.NO_GROUP, clock.nowNs());
            return;
        }
        if (result.tag() != null && result.done()) {
            window.recordWrite(result.shardId(), result.version(), 1, clock.nowNs());
        }
        window.recordResponse(result.groupId(), clock.nowNs());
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
