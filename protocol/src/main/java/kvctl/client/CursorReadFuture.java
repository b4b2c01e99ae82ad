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
    private static final long CALLBACK_WAIT_MS = 2;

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
     * Runs the action that completes this read on a new stack. If the caller has not attached its callback by then, the
     * action waits briefly, because the callback would otherwise run on the caller's stack after all.
     */
    void completeLater(CallSubmitter calls, Runnable action) {
        TaskScheduler scheduler = calls.dispatcher.scheduler;
        boolean isRunning = calls.transport.execute(() -> {
            if (getNumberOfDependents() > 0) {
                action.run();
            } else {
                scheduler.schedule(scheduler.nowMs() + CALLBACK_WAIT_MS, action, action);
            }
        });
        if (!isRunning && calls.transport instanceof SocketTransport socket) {
            socket.executeAfterStop(action, CALLBACK_WAIT_MS);
        } else if (!isRunning) {
            action.run();
        }
    }

    /** Blocks until this read completes. If the wait fails, cancels the read so that the next one can start. */
    T awaitOrCancel(KvClient client) {
        try {
            return client.calls.awaitRead(this);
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

    /** Ends this read if the caller has given up on it. Futures that depend on it may run their callbacks. */
    void cancelIfAbandoned() {
        if (!isResultStillWanted()) {
            super.cancel(false);
        }
    }

    /**
     * Returns whether the caller received the result, before the next read starts.
     *
     * @throws IllegalStateException if the read is still pending
     */
    boolean checkReceived() {
        if (!isDone()) {
            throw new IllegalStateException("The previous read is still pending: wait for its future, or cancel it.");
        }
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
