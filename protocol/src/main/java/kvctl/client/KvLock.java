package kvctl.client;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicBoolean;
import kvctl.protocol.Txn;
import org.jspecify.annotations.Nullable;

/**
 * A distributed lock with a fencing token. The lock is a key with a TTL, whose value identifies the holder. The client
 * renews the TTL until the lock is closed, so the key expires only if the holder crashes, stalls or cannot reach the
 * cluster.
 *
 * <pre>{@code
 * try (KvLock lock = client.lock("report", Duration.ofSeconds(30), Duration.ofMinutes(5))) {
 *     lock.lost().thenRun(job::cancel);
 *     job.run(lock.token());
 * }
 * }</pre>
 *
 * <p>A paused process cannot notice that its lock has expired, so the protected resource should check the {@link #token}
 * or the {@link #holder}. The lock is not reentrant, and waiters do not acquire it in any particular order.
 *
 * <p>This class is thread-safe. Futures complete on the client's I/O thread, so their callbacks must not block.
 */
public final class KvLock implements AutoCloseable {
    private static final long MIN_TTL_MS = 2_000;
    private static final int RENEWALS_PER_TTL = 5;
    private static final long RETRY_DELAY_MS = 100;

    /** The most by which a jump of the leader's clock shortens a TTL. */
    private static final long MAX_CLOCK_JUMP_MS = 200;

    private final KvClient client;
    private final Transport transport;
    private final TaskScheduler scheduler;
    private final byte[] key;
    private final long ttlMs;
    private final LockAcquisition acquisition;
    private final CompletableFuture<Void> acquired;
    private final CompletableFuture<KvException> lost;
    private final FutureCopies<Void> acquiredCopies;
    private final FutureCopies<KvException> lostCopies;
    private final CompletableFuture<Boolean> released;
    private final FutureCopies<Boolean> releasedCopies;
    private final AtomicBoolean isClosed = new AtomicBoolean();
    private volatile LockAcquisition.@Nullable Grant grant;
    private volatile boolean isLostObserved;
    private volatile boolean isReleasedObserved;

    /** The earliest time at which the key can expire, or {@link Long#MIN_VALUE} if the lock is not held. */
    private volatile long validUntilMs = Long.MIN_VALUE;

    // Only the transport's event loop uses the remaining fields.
    private TaskScheduler.@Nullable Task renewalTimer;
    private TaskScheduler.@Nullable Task lossTimer;
    private boolean isReleasing;

    KvLock(KvClient client, byte[] key, long ttlMs, long maxWaitMs) {
        this.client = client;
        this.transport = client.calls.transport;
        this.scheduler = client.calls.dispatcher.scheduler;
        this.acquired = new ClientFuture<>(transport);
        this.lost = new ClientFuture<>(transport);
        this.released = new ClientFuture<>(transport);
        // The copy of a failed future has a CompletionException, which is what callbacks receive.
        this.acquiredCopies = new FutureCopies<>(transport, acquired.copy());
        this.lostCopies = new FutureCopies<>(transport, lost);
        this.releasedCopies = new FutureCopies<>(transport, released);
        this.key = key;
        this.ttlMs = ttlMs;
        this.acquisition = new LockAcquisition(client, scheduler, key, ttlMs, maxWaitMs);
    }

    KvLock start() {
        acquisition.result().whenComplete((granted, thrown) -> {
            if (thrown == null) {
                grant = granted;
                extendValidity(granted.sentMs());
                acquired.complete(null);
            } else {
                acquired.completeExceptionally(thrown);
            }
        });
        if (ttlMs < MIN_TTL_MS) {
            acquired.completeExceptionally(KvException.notAppliedError(
                    KvException.Code.BAD_REQUEST,
                    "A lock's TTL must be at least " + MIN_TTL_MS / 1000 + " seconds, to leave time for renewals."));
        } else if (!transport.execute(acquisition::start)) {
            acquired.completeExceptionally(clientClosedError());
        }
        return this;
    }

    /**
     * Returns a future that completes once the lock is held, or fails with a {@link KvException} as described for
     * {@link KvClient#lock}. Cancelling the future has no effect: {@link #close} ends the wait.
     */
    public CompletableFuture<Void> acquired() {
        return acquiredCopies.get();
    }

    /**
     * Returns the fencing token. It is higher than that of every earlier holder, and renewals do not change it.
     *
     * @throws IllegalStateException if the lock has not been acquired
     */
    public long token() {
        return requireGrant().token();
    }

    /**
     * Returns the unique id of this holder, which names its machine and process and is the value of the lock's key. A
     * transaction in the same shard can use it in
     * {@link Txn.Condition#value(String, String)} to write only while the lock is held.
     *
     * @throws IllegalStateException if the lock has not been acquired
     */
    public String holder() {
        return requireGrant().holder();
    }

    private LockAcquisition.Grant requireGrant() {
        LockAcquisition.Grant granted = grant;
        if (granted == null) {
            throw new IllegalStateException("The lock has not been acquired.");
        }
        return granted;
    }

    /**
     * Returns a future that completes with the reason when the holder must stop its work. That happens if no renewal
     * has succeeded for two thirds of the TTL, if a renewal finds that the key was deleted or replaced, or if the
     * client is closed. The lock is not renewed after that. Closing the lock does not complete the future.
     */
    public CompletableFuture<KvException> lost() {
        isLostObserved = true;
        return lostCopies.get();
    }

    /**
     * Returns a future of the result of {@link #close}. It is true if the lock was held until its release, and false if
     * it had expired, had been deleted or overwritten, or was never acquired. The future fails with a
     * {@link KvException} if the release failed, in which case the lock may remain until its TTL has elapsed. A caller
     * who obtains this future before closing the lock must check it, because {@link #close} then throws no exception.
     */
    public CompletableFuture<Boolean> released() {
        isReleasedObserved = true;
        return releasedCopies.get();
    }

    /**
     * Returns the time for which the lock cannot expire, even without another renewal. After {@link #lost} has
     * completed, this is the time that the holder has left to stop. It is zero if the lock is not held.
     */
    public Duration remainingTime() {
        long nowMs = scheduler.nowMs();
        return isClosed.get() ? Duration.ZERO : Duration.ofMillis(Math.max(nowMs, validUntilMs) - nowMs);
    }

    /**
     * Records a successful write of the TTL, and schedules the next renewal. The leader starts counting the TTL after
     * {@code sentMs}, and an election can only delay the expiry (HAZARDS T2). The margin allows for a leader whose
     * clock jumps, or runs up to 10% faster than this one.
     */
    private void extendValidity(long sentMs) {
        validUntilMs = sentMs + ttlMs - ttlMs / 10 - MAX_CLOCK_JUMP_MS;
        scheduler.cancel(lossTimer);
        lossTimer = schedule(sentMs + ttlMs * 2 / 3, () -> reportLoss(notRenewedError()));
        renewalTimer = schedule(sentMs + ttlMs / RENEWALS_PER_TTL, this::renew);
    }

    private TaskScheduler.Task schedule(long dueMs, Runnable action) {
        return scheduler.schedule(dueMs, action, () -> reportLoss(clientClosedError()));
    }

    /** Renews the TTL. A renewal is idempotent, so one with an unknown outcome is ignored and sent again. */
    private void renew() {
        long sentMs = scheduler.nowMs();
        writeIfStillHeld(Txn.Write.expire(key, ttlMs), lossTimer.dueMs() - sentMs)
                .whenComplete((renewal, thrown) -> {
                    if (isReleasing || lost.isDone()) {
                        return;
                    }
                    if (thrown != null) {
                        onRenewalFailed(KvClient.failure(thrown));
                    } else if (renewal.done()) {
                        extendValidity(sentMs);
                    } else {
                        validUntilMs = Long.MIN_VALUE;
                        reportLoss(KvException.notAppliedError(
                                KvException.Code.CONFLICT,
                                "The lock '" + ClientErrors.formatKey(key)
                                        + "' has expired, or was deleted or overwritten."));
                    }
                });
    }

    private void onRenewalFailed(KvException error) {
        if (error.code().retryable()) {
            renewalTimer = schedule(scheduler.nowMs() + RETRY_DELAY_MS, this::renew);
        } else {
            reportLoss(error);
        }
    }

    private CompletableFuture<Result> writeIfStillHeld(Txn.Write write, long timeoutMs) {
        Txn txn = Txn.when(Txn.Condition.value(key, holder().getBytes(StandardCharsets.UTF_8)))
                .then(write);
        return client.during(Duration.ofMillis(timeoutMs)).calls.startUrgentTxn(txn);
    }

    private void reportLoss(KvException reason) {
        cancelTimers();
        if (!isClosed.get()) {
            lost.complete(reason);
        }
    }

    private void cancelTimers() {
        scheduler.cancel(renewalTimer);
        scheduler.cancel(lossTimer);
    }

    private KvException notRenewedError() {
        return KvException.notAppliedError(
                KvException.Code.TIMED_OUT,
                "The lock '" + ClientErrors.formatKey(key) + "' could not be renewed in time.");
    }

    static KvException clientClosedError() {
        return KvException.notAppliedError(KvException.Code.CLOSED, "The client of the lock was closed.");
    }

    /**
     * Releases the lock, or stops waiting for it. A key that belongs to another holder is never deleted. This method
     * waits for the cluster's response, also on an interrupted thread, but not on the client's I/O thread.
     * Closing a lock again has no effect.
     *
     * @throws KvException with {@code UNKNOWN} if the lock was lost, so that the caller's work may have overlapped with
     *     that of another holder. Without the cluster's response, a lock counts as lost if it may have expired. Nothing
     *     is thrown if the caller has obtained {@link #released}, or has obtained {@link #lost} and it has completed.
     */
    @Override
    public void close() {
        boolean wasAcquired = acquired.isDone() && grant != null;
        boolean mayHaveExpired = remainingTime().isZero();
        boolean isFirstClose = !isClosed.getAndSet(true);
        boolean isReportedByFuture = isReleasedObserved || isLostObserved && lost.isDone();
        startAndAwaitRelease();
        boolean hasResponse = released.isDone() && !released.isCompletedExceptionally();
        boolean wasLost = hasResponse ? !released.join() : mayHaveExpired;
        if (wasAcquired && isFirstClose && wasLost && !isReportedByFuture) {
            throw new KvException(
                    KvException.Code.UNKNOWN,
                    KvException.Outcome.UNKNOWN,
                    "The lock '" + ClientErrors.formatKey(key) + "' was lost before it was closed, so another holder"
                            + " may have worked at the same time.",
                    "catch this exception, or obtain the lock's released() before closing it and check the result",
                    null);
        }
    }

    private void startAndAwaitRelease() {
        if (!transport.execute(this::release)) {
            if (grant == null) {
                released.complete(false);
            } else {
                failRelease(clientClosedError());
            }
        } else if (!transport.inLoop()) {
            awaitReleaseUninterruptibly();
        }
    }

    /** Wraps the error as a copy of the future would. A copy could still be incomplete when {@link #close} returns. */
    private void failRelease(KvException error) {
        released.completeExceptionally(new CompletionException(error));
    }

    private void awaitReleaseUninterruptibly() {
        boolean wasInterrupted = false;
        do {
            wasInterrupted |= Thread.interrupted();
            try {
                client.await(released);
            } catch (KvException failedOrInterrupted) {
                // The future reports a failed release.
            }
        } while (Thread.currentThread().isInterrupted());
        if (wasInterrupted) {
            Thread.currentThread().interrupt();
        }
    }

    private void release() {
        if (isReleasing) {
            return;
        }
        isReleasing = true;
        cancelTimers();
        acquisition.abort(KvException.notAppliedError(KvException.Code.CLOSED, "The lock was closed."));
        acquisition
                .result()
                .thenCompose(granted -> writeIfStillHeld(Txn.Write.delete(key), ttlMs))
                .whenComplete((deletion, thrown) -> {
                    if (thrown == null || grant == null) {
                        released.complete(thrown == null && deletion.done());
                    } else {
                        failRelease(KvClient.failure(thrown));
                    }
                });
    }
}
