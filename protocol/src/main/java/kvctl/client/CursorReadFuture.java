package kvctl.client;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * The future of one read from a cursor, that is a {@link Watch} or a {@link Scan}. It records whether the caller received the
 * result, so that the cursor can offer a missed result again.
 *
 * <p>A plain future cannot tell: after {@code get} has timed out or was interrupted, it still completes normally, although the
 * caller may never look at it again.
 */
final class CursorReadFuture<T> extends ClientFuture<T> {
    /**
     * The result that the watch or scan produced. The future holds a different value if the application completed the
     * future itself first.
     */
    private volatile @Nullable T offered;

    /**
     * Whether the caller has read this future's result or attached a callback. If so, the result counts as received
     * even if {@link #abandoned} is set.
     */
    private volatile boolean claimed;

    /** Whether the caller gave up on this future: its wait timed out, was interrupted or was cancelled. */
    private volatile boolean abandoned;

    /**
     * True while {@code orTimeout} or a similar method runs. The callback that it attaches internally must not count as
     * the caller receiving the result.
     */
    private volatile boolean settingTimeout;

    private final Runnable onClaim;

    /**
     * Creates the future for one read from a watch or scan.
     *
     * @param onClaim runs when the caller reads the result or attaches a callback
     */
    CursorReadFuture(Transport transport, Runnable onClaim) {
        super(transport);
        this.onClaim = onClaim;
    }

    /**
     * Checks the preconditions of a blocking read. They apply even if a result is buffered: otherwise a loop on the I/O
     * thread would fail only sometimes, and a slow reader, which never waits, would never notice an interrupt.
     */
    static void checkMayBlock(KvClient client) {
        // This throws on the I/O thread, and otherwise returns immediately.
        client.await(completedFuture(null));
        if (Thread.currentThread().isInterrupted()) {
            throw ClientErrors.interruptedError();
        }
    }

    /** Blocks until this read completes. If the wait fails, cancels the read so that the next one can start. */
    T awaitOrCancel(KvClient client) {
        try {
            return client.await(this);
        } catch (RuntimeException e) {
            cancel(false);
            throw e;
        }
    }

    /**
     * Completes this future with the result that the watch or scan produced, unless the caller has already completed or
     * cancelled it.
     */
    void completeWithCursorResult(T result) {
        offered = result;
        complete(result);
    }

    /** Returns whether the caller has received this read's result, so that the watch or scan may advance past it. */
    boolean isResultReceived() {
        return isResultStillWanted()
                && isDone()
                && !isCompletedExceptionally()
                && offered != null
                && super.join() == offered;
    }

    /**
     * Returns whether the caller has received this read's result, and a later cancellation can no longer change that.
     */
    boolean isResultIrrevocablyReceived() {
        return claimed && isResultReceived();
    }

    /**
     * Ends this read of the watch or scan, because the caller is starting the next one.
     *
     * @return whether the caller received the result
     * @throws IllegalStateException if the caller is still waiting for it
     */
    boolean finishAndCheckReceived() {
        if (isResultStillWanted() && !isDone()) {
            throw new IllegalStateException("The previous read is still pending: wait for its future, or cancel it.");
        }
        super.cancel(false);
        return isResultReceived();
    }

    private boolean isResultStillWanted() {
        return claimed || !abandoned;
    }

    @Override
    public T get() throws InterruptedException, ExecutionException {
        try {
            return markResultAccessed(super.get());
        } catch (InterruptedException e) {
            abandoned = true;
            throw e;
        }
    }

    @Override
    public T get(long timeout, TimeUnit unit) throws InterruptedException, ExecutionException, TimeoutException {
        try {
            return markResultAccessed(super.get(timeout, unit));
        } catch (InterruptedException | TimeoutException e) {
            abandoned = true;
            throw e;
        }
    }

    @Override
    public T join() {
        return markResultAccessed(super.join());
    }

    @Override
    public T getNow(T valueIfAbsent) {
        return isDone() ? join() : valueIfAbsent;
    }

    private T markResultAccessed(@Nullable T result) {
        claimed = true;
        onClaim.run();
        return result;
    }

    @Override
    public boolean cancel(boolean mayInterruptIfRunning) {
        abandoned = true;
        return super.cancel(mayInterruptIfRunning);
    }

    /**
     * Records that the caller has attached a callback, which counts as receiving the result. {@code thenApply} and all
     * similar methods call this method.
     */
    @Override
    public <U> CompletableFuture<U> newIncompleteFuture() {
        if (!settingTimeout) {
            markResultAccessed(null);
        }
        return super.newIncompleteFuture();
    }

    @Override
    public CompletableFuture<T> orTimeout(long timeout, TimeUnit unit) {
        return setTimeoutWithoutMarkingAccess(() -> super.orTimeout(timeout, unit));
    }

    @Override
    public CompletableFuture<T> completeOnTimeout(T value, long timeout, TimeUnit unit) {
        return setTimeoutWithoutMarkingAccess(() -> super.completeOnTimeout(value, timeout, unit));
    }

    private CompletableFuture<T> setTimeoutWithoutMarkingAccess(Runnable setTimeout) {
        settingTimeout = true;
        try {
            setTimeout.run();
        } finally {
            settingTimeout = false;
        }
        return this;
    }
}
