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

/**
 * Pipelines requests: sends new ones while earlier ones are in flight, and processes the responses in request order.
 * Two requests for the same key are never in flight together, because the client does not guarantee their order.
 * Nothing more is sent after a failure.
 *
 * @param <T> the type of the label by which the caller identifies a request
 */
public final class RequestPipeline<T> {
    private static final int REQUESTS_MOST = 1_000;
    private static final long BYTES_MOST = 8 << 20;

    private final Connection connection;
    private final BiConsumer<T, Result> taker;
    private final ArrayDeque<Sent<T>> open = new ArrayDeque<>();
    private final Set<ByteBuffer> keys = new HashSet<>();
    private long bytes;
    private T failed;
    private RuntimeException failure;

    private record Sent<T>(T name, ByteBuffer key, long bytes, CompletableFuture<Result> answer) {}

    /**
     * Creates an empty pipeline.
     *
     * @param resultHandler receives the result of each successful request
     */
    public RequestPipeline(Connection connection, BiConsumer<T, Result> taker) {
        this.connection = connection;
        this.taker = taker;
    }

    /**
     * Sends a request, first waiting for earlier responses if the pipeline is full or the key has a request in flight.
     *
     * @param size the size in bytes of the request or its response
     * @return false if the request was not sent because an earlier one failed
     */
    public boolean send(T name, byte[] key, long size, Supplier<CompletableFuture<Result>> request) {
        ByteBuffer ofKey = ByteBuffer.wrap(key);
        while (!open.isEmpty() && (open.size() == REQUESTS_MOST || bytes + size > BYTES_MOST || keys.contains(ofKey))) {
            takeAnswer();
        }
        if (failure != null) {
            return false;
        }
        keys.add(ofKey);
        bytes += size;
        open.add(new Sent<>(name, ofKey, size, request.get()));
        return true;
    }

    /** Waits for the responses to all requests in flight. */
    public void end() {
        while (!open.isEmpty()) {
            takeAnswer();
        }
    }

    private void takeAnswer() {
        Sent<T> first = open.remove();
        keys.remove(first.key());
        bytes -= first.bytes();
        Result result;
        try {
            result = connection.await(first.answer());
        } catch (KvException | UserException e) {
            failed = failure == null ? first.name() : failed;
            failure = failure == null ? e : failure;
            return;
        }
        taker.accept(first.name(), result);
    }

    /** Returns the exception of the first failed request, or null if no request has failed. */
    public RuntimeException failure() {
        return failure;
    }

    /** Returns the label of the first failed request. */
    public T failed() {
        return failed;
    }
}
