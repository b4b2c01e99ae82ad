package kvctl.ops;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import kvctl.cluster.view.Deadline;
import kvctl.cluster.view.Poll;
import kvctl.cluster.view.Time;
import kvctl.ops.syntax.InterruptPolicy;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/**
 * The cancellation of the running command, and the waits that it ends. Any thread may call {@link #cancel},
 * {@link #interruptPolicy}, {@link #inFlightWrite} and {@link #interruptHint}. Only the command's thread calls the other methods.
 */
public final class Cancellation {
    private final Time clock;
    private final boolean receivesSignals;

    private volatile @Nullable CompletableFuture<?> currentWait;
    private volatile boolean cancelled;
    private volatile boolean isTerminating;
    private volatile InterruptPolicy interruptPolicy = InterruptPolicy.QUICK;
    private volatile @Nullable String inFlightWrite;
    private volatile @Nullable Supplier<CharSequence> inFlightWriteHint;

    public Cancellation(Time clock, boolean receivesSignals) {
        this.clock = clock;
        this.receivesSignals = receivesSignals;
    }

    /** Waits until the future completes or {@link #cancel} is called. */
    public <T> T await(CompletableFuture<T> future) {
        // Wait on a copy, so that cancelling the wait does not cancel the request.
        CompletableFuture<T> copy = future.copy();
        currentWait = copy;
        try {
            throwIfCancelled();
            clock.await(copy, Time.FOREVER_MS);
            return copy.get();
        } catch (CancellationException e) {
            throw new CancelledException();
        } catch (ExecutionException e) {
            Throwable cause = e.getCause() instanceof CompletionException inner ? inner.getCause() : e.getCause();
            if (cause instanceof RuntimeException unchecked) {
                throw unchecked;
            }
            throw new IllegalStateException(cause);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new CancelledException();
        } finally {
            currentWait = null;
        }
    }

    /**
     * Runs a blocking or lengthy task on another thread, and waits for its result or until {@link #cancel} is called. A
     * cancelled task is abandoned, so it must not have effects that need cleaning up.
     */
    public <T> T callCancellably(Poll.CheckedSupplier<T, IOException> task) throws IOException {
        if (!receivesSignals) {
            return task.get(); // No signal reaches this command, and its clock may be simulated.
        }
        CompletableFuture<T> result = CompletableFuture.supplyAsync(
                () -> {
                    try {
                        return task.get();
                    } catch (IOException e) {
                        throw new UncheckedIOException(e);
                    }
                },
                runnable -> new Thread(runnable, "kvctl-task").start());
        try {
            return await(result);
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    /**
     * Runs a task on this thread, which {@link #cancel} interrupts in the meantime. Use this for code that responds to
     * thread interrupts and does not know this class. The failure of a cancelled task is reported as the cancellation.
     */
    public <T> T callInterruptibly(Poll.CheckedSupplier<T, IOException> task) throws IOException {
        CompletableFuture<Void> finished = new CompletableFuture<>();
        Thread thread = Thread.currentThread();
        CompletableFuture<Void> interruptSent = finished.exceptionally(cancellation -> {
            thread.interrupt();
            return null;
        });
        currentWait = finished;
        try {
            throwIfCancelled();
            return task.get();
        } catch (IOException | RuntimeException e) {
            throwIfCancelled();
            throw e;
        } finally {
            currentWait = null;
            if (!finished.complete(null)) {
                interruptSent.join();
                Thread.interrupted(); // The interrupt must not affect the caller's cleanup.
            }
        }
    }

    /** Runs cleanup steps that must wait for the cluster even after a cancellation. A second Ctrl-C cancels them. */
    public <T, E extends Exception> T callIgnoringCancellation(Poll.CheckedSupplier<T, E> cleanup) throws E {
        boolean wasCancelled = cancelled;
        cancelled = false;
        try {
            return cleanup.get();
        } finally {
            if (wasCancelled) {
                cancelled = true;
            }
        }
    }

    /** Sleeps for the given time, or until {@link #cancel} is called. */
    public void sleep(long ms) {
        CompletableFuture<Void> never = new CompletableFuture<>();
        currentWait = never;
        try {
            throwIfCancelled();
            if (clock.await(never, ms)) {
                throw new CancelledException();
            }
        } catch (CancellationException e) {
            throw new CancelledException();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new CancelledException();
        } finally {
            currentWait = null;
        }
    }

    /** Polls like {@link Poll#until}, but aborts if {@link #cancel} is called. */
    public <T, E extends Exception> T pollUntil(
            long timeoutMs, long intervalMs, Poll.CheckedSupplier<T, E> probe, Predicate<? super T> isDone) throws E {
        return Poll.until(clock, timeoutMs, intervalMs, probe, isDone, ms -> {
            sleep(ms);
            return true;
        });
    }

    /** Polls until the value is accepted or the deadline has passed, and aborts if {@link #cancel} is called. */
    public <T, E extends Exception> T pollUntil(
            Deadline deadline, long intervalMs, Poll.CheckedSupplier<T, E> probe, Predicate<? super T> isDone)
            throws E {
        return pollUntil(Time.FOREVER_MS, intervalMs, probe, value -> isDone.test(value) || deadline.hasPassed());
    }

    /**
     * Polls until the condition is true, and aborts if {@link #cancel} is called.
     *
     * @return false if the timeout expired first
     */
    public <E extends Exception> boolean pollUntil(
            long timeoutMs, long intervalMs, Poll.CheckedSupplier<Boolean, E> condition) throws E {
        return pollUntil(timeoutMs, intervalMs, condition, isMet -> isMet);
    }

    /**
     * Retries an operation at a fixed interval until it succeeds. Rethrows the last failure if it is not retryable or
     * the timeout has expired.
     *
     * @param attempt the operation, which receives the previous failure, or null on the first attempt
     */
    public <T> T retry(
            long timeoutMs,
            long intervalMs,
            Predicate<RuntimeException> isRetryable,
            Function<RuntimeException, T> attempt) {
        long startNs = clock.nowNs();
        RuntimeException last = null;
        while (true) {
            try {
                return attempt.apply(last);
            } catch (RuntimeException e) {
                if (!isRetryable.test(e) || (clock.nowNs() - startNs) / 1_000_000 >= timeoutMs) {
                    throw e;
                }
                last = e;
            }
            sleep(intervalMs);
        }
    }

    /** Requests cancellation of the running command. May be called from any thread. */
    public void cancel() {
        cancelled = true;
        CompletableFuture<?> future = currentWait;
        if (future != null) {
            future.cancel(false);
        }
    }

    /** Cancels the running command because a signal is ending the process. */
    void terminate() {
        isTerminating = true;
        cancel();
    }

    /** Clears the flag set by {@link #cancel}, so that it does not affect the user's next command. */
    public void clear() {
        cancelled = false;
    }

    public boolean isCancelled() {
        return cancelled;
    }

    /** Throws {@link CancelledException} if the running command has been cancelled. */
    public void throwIfCancelled() {
        if (cancelled) {
            throw new CancelledException();
        }
    }

    public InterruptPolicy interruptPolicy() {
        return interruptPolicy;
    }

    public void setInterruptPolicy(InterruptPolicy policy) {
        interruptPolicy = policy;
    }

    /**
     * Returns a description of the write that is in flight, or null if there is none. A terminating process uses it to
     * report that the outcome is unknown.
     */
    public @Nullable String inFlightWrite() {
        return inFlightWrite;
    }

    public void setInFlightWrite(@Nullable String description) {
        setInFlightWrite(description, null);
    }

    public void setInFlightWrite(@Nullable String description, @Nullable Supplier<CharSequence> hint) {
        inFlightWriteHint = hint;
        inFlightWrite = description;
    }

    /** Returns the hint that a terminating process prints in place of a command that has not finished. */
    @Nullable
    CharSequence interruptHint() {
        Supplier<CharSequence> hint = inFlightWriteHint;
        return hint == null ? interruptPolicy.hint() : hint.get();
    }

    /** Creates the "outcome unknown" error for a write that the user cancelled while it was in flight. */
    public UserException cancelledWriteError(
            String description, @Nullable CharSequence hint, CancelledException cause) {
        String verb = isTerminating ? "interrupted" : "cancelled";
        return new UserException(
                ExitCode.UNKNOWN_OUTCOME,
                description + " was " + verb + ": outcome unknown, it may still be applied.",
                hint,
                cause);
    }
}
