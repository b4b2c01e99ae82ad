package kvctl.client;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * A future that the client's I/O thread completes, and that this thread therefore must not wait for. Such a wait throws
 * an {@link IllegalStateException} instead of deadlocking the client. Dependent futures inherit the check. The result
 * of a completed future can be read on any thread.
 */
class ClientFuture<T> extends CompletableFuture<T> {
    private final Transport transport;

    ClientFuture(Transport transport) {
        this.transport = transport;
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
