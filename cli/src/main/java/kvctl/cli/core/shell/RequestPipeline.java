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
 * Sends requests while earlier ones have no answer yet. Answers are taken in the order of the requests. Two requests for
 * one key are never under way together, because a client promises no order. After a failure nothing more is sent.
 *
 * @param <T> what the caller knows a request by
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

    /** @param taker gets each answer that is no failure */
    public RequestPipeline(Connection connection, BiConsumer<T, Result> taker) {
        this.connection = connection;
        this.taker = taker;
    }

    /**
     * Sends a request as soon as there is room for it.
     *
     * @param size bytes that it or its answer takes
     * @return false if it was not sent, because an earlier one failed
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

    /** Waits for all answers. */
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

    /** Of the first request that failed; null: none did. */
    public RuntimeException failure() {
        return failure;
    }

    /** The first request that failed. */
    public T failed() {
        return failed;
    }
}
