package kvctl.client;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A future that the client's I/O thread completes, and that this thread therefore must not wait for. Such a wait throws
 * an {@link IllegalStateException} instead of deadlocking the client. Dependent futures inherit the check. The result
 * of a completed future can be read on any thread.
 */
class ClientFuture<T> extends CompletableFuture<T> {
    private final Transport transport;

    /** The id of the write whose result this future holds, or null for any other future. */
    @Nullable
    RequestIdHolder requestId;

    ClientFuture(Transport transport) {
        this.transport = transport;
    }

    /** Converts the result. Unlike other derived futures, the new one still stands for the same write. */
    <U> CompletableFuture<U> mapResult(Function<T, U> function) {
        ClientFuture<U> mapped = (ClientFuture<U>) thenApply(function);
        mapped.requestId = requestId;
        return mapped;
    }

    @Nullable
    RequestId pinRequestId() {
        return requestId == null ? null : requestId.pin(transport.epochMs());
    }

    /** Waits without receiving the result. Returns false at the timeout, and true on completion or an interrupt. */
    final boolean awaitCompletion(long timeoutMs) {
        try {
            super.get(timeoutMs, TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (ExecutionException | TimeoutException e) {
            return isDone();
        }
        return true;
    }

    @Override
    public T join() {
        checkMayWait();
        return super.join();
    }

    @Override
    public T get() throws InterruptedException, ExecutionException {
        checkMayWait();
        return super.get();
    }

    @Override
    public T get(long timeout, TimeUnit unit) throws InterruptedException, ExecutionException, TimeoutException {
        if (timeout > 0) {
            checkMayWait();
        }
        return super.get(timeout, unit);
    }

    @Override
    public <U> CompletableFuture<U> newIncompleteFuture() {
        return new ClientFuture<>(transport);
    }

    private void checkMayWait() {
        if (!isDone() && transport.inLoop()) {
            throw new IllegalStateException("join() and get() cannot wait on the client's I/O thread:"
                    + " use thenCompose, or a callback such as thenApplyAsync that runs on another thread");
        }
    }
}
