package kvctl.client;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import kvctl.protocol.ErrorHint;
import kvctl.protocol.KeyEvent;
import org.jspecify.annotations.Nullable;

/**
 * The state machine that acquires a {@link KvLock}. It reads the key, creates it if it is missing, and otherwise
 * watches it until it is deleted or expires. Only the transport's event loop uses this class.
 *
 * <p>Each write stores a new holder id, and all of these ids have the same random prefix. If a write's outcome is
 * unknown, or its response is late, the prefix identifies the key as this acquisition's own, and the key is overwritten
 * by a compare-and-set. A delayed write therefore never revives the holder id of a lock that has since expired.
 */
final class LockAcquisition {
    /**
     * An acquired lock.
     *
     * @param token the version that the write gave the key
     * @param sentMs a time before that write was sent, from which the TTL is counted
     */
    record Grant(String holder, long token, long sentMs) {}

    private static final long MEAN_RETRY_DELAY_MS = 100;
    private static final int MAX_DISPLAYED_HOLDER_LENGTH = 200;

    private final KvClient client;
    private final KvClient linearizable;
    private final TaskScheduler scheduler;
    private final byte[] key;
    private final long ttlMs;
    private final long deadlineMs;
    private final String clientName;
    private final CompletableFuture<Grant> result = new CompletableFuture<>();
    private String holderPrefix = "";
    private int writeCount;
    private boolean isWriteInFlight;

    /** Whether a write may have been applied without resulting in a {@link Grant}. */
    private boolean mayOwnKey;

    /** Whether a write got no response, so that it may be applied even after the acquisition has failed. */
    private boolean hasUnknownWrite;

    /** Whether the cluster has responded once. Until then, a failed request is not retried. */
    private boolean hasReachedCluster;

    private @Nullable Watch watch;
    private TaskScheduler.@Nullable Task timer;
    private @Nullable KvException failure;

    LockAcquisition(KvClient client, TaskScheduler scheduler, byte[] key, long ttlMs, long maxWaitMs) {
        this.client = client;
        this.linearizable = client.with(Reads.LINEARIZABLE);
        this.scheduler = scheduler;
        this.key = key;
        this.ttlMs = ttlMs;
        this.deadlineMs = scheduler.nowMs() + maxWaitMs;
        // A simulation must not depend on the machine that runs it.
        this.clientName = client.calls.config.name()
                + (client.calls.transport instanceof SocketTransport socket ? "@" + socket.describeProcess() : "");
    }

    /** Returns the future of the lock. It fails only after an attempt to delete any key that this acquisition wrote. */
    CompletableFuture<Grant> result() {
        return result;
    }

    void start() {
        long id = client.calls.transport.random().nextLong();
        holderPrefix = clientName + "-" + HexFormat.of().toHexDigits(id) + "-";
        readKey();
    }

    private void readKey() {
        linearizable.getAsync(key).whenComplete((read, thrown) -> {
            if (failure != null) {
                return;
            }
            if (thrown == null) {
                onKeyRead(read);
            } else {
                retryOrAbort(KvClient.failure(thrown));
            }
        });
    }

    private void onKeyRead(Result read) {
        hasReachedCluster = true;
        if (!read.done() || isOwnValue(read.value())) {
            writeKey(read.version());
        } else if (read.ttlMs() == 0) {
            abort(KvException.notAppliedError(
                    KvException.Code.BAD_REQUEST,
                    "Key '" + ClientErrors.formatKey(key) + "' exists and has no TTL, so it cannot be used as a lock.",
                    "choose another name, or delete the key if nothing uses it"));
        } else {
            awaitRelease(read);
        }
    }

    private boolean isOwnValue(byte[] value) {
        byte[] prefix = holderPrefix.getBytes(StandardCharsets.UTF_8);
        return value.length > prefix.length && Arrays.equals(value, 0, prefix.length, prefix, 0, prefix.length);
    }

    private void writeKey(long expectedVersion) {
        writeCount++;
        String holder = holderPrefix + writeCount;
        long sentMs = scheduler.nowMs();
        isWriteInFlight = true;
        client.casAsync(key, expectedVersion, holder.getBytes(StandardCharsets.UTF_8), Duration.ofMillis(ttlMs))
                .whenComplete((written, thrown) -> {
                    isWriteInFlight = false;
                    KvException error = thrown == null ? null : KvClient.failure(thrown);
                    hasUnknownWrite |= error != null && error.outcome() == KvException.Outcome.UNKNOWN;
                    mayOwnKey |= hasUnknownWrite || error == null && written.done();
                    if (failure != null) {
                        deleteOwnKeyAndFail();
                    } else if (error != null) {
                        retryOrAbort(error);
                    } else if (written.done()) {
                        onKeyWritten(new Grant(holder, written.version(), sentMs));
                    } else {
                        readKey();
                    }
                });
    }

    private void onKeyWritten(Grant grant) {
        long elapsedMs = scheduler.nowMs() - grant.sentMs();
        if (elapsedMs < ttlMs / 3) {
            result.complete(grant);
        } else {
            // Too little of the TTL remains for the first renewal.
            retryOrAbort(KvException.notAppliedError(
                    KvException.Code.TIMED_OUT,
                    "The cluster took " + elapsedMs + " ms to respond, which is too long for a TTL of " + ttlMs
                            + " ms."));
        }
    }

    private void awaitRelease(Result read) {
        if (scheduler.nowMs() >= deadlineMs) {
            abort(KvException.notAppliedError(
                            KvException.Code.CONFLICT,
                            "The lock '" + ClientErrors.formatKey(key) + "' is held by '"
                                    + ClientErrors.formatKey(read.value(), MAX_DISPLAYED_HOLDER_LENGTH) + "'.")
                    .withHint(new ErrorHint(ErrorHint.Kind.WAIT_FOR_HOLDER, null, List.of())));
            return;
        }
        watch = client.watch(KeyEvent.Scope.KEY, key, Long.toString(read.version()));
        readEvents(watch);
        // The key is read once more at the deadline, to distinguish a held lock from an unavailable cluster.
        setTimer(deadlineMs);
    }

    private void readEvents(Watch source) {
        // Leave the watch's callback before closing the watch or reading from it again.
        source.nextAsync()
                .whenComplete((events, thrown) -> client.calls.transport.execute(() -> {
                    if (!source.equals(watch)) {
                        return;
                    }
                    if (thrown != null && !KvClient.failure(thrown).code().retryable()) {
                        abort(KvClient.failure(thrown));
                    } else if (thrown != null) {
                        // Even after CONFLICT nothing is lost, because only the key's current state matters.
                        retryLater();
                    } else if (events.stream().allMatch(this::isWriteByOtherHolder)) {
                        readEvents(source);
                    } else {
                        stopWaiting();
                        readKey();
                    }
                }));
    }

    private boolean isWriteByOtherHolder(KeyEvent event) {
        return event.kind() == KeyEvent.Kind.PUT && !isOwnValue(event.value());
    }

    private void retryOrAbort(KvException error) {
        if (ClientErrors.isTransient(error) && hasReachedCluster && scheduler.nowMs() < deadlineMs) {
            retryLater();
        } else if (error.outcome() == KvException.Outcome.UNKNOWN) {
            // Replace the error, because the caller cannot use the request id that it offers.
            abort(new KvException(
                    error.code(),
                    error.outcome(),
                    "The request for the lock '" + ClientErrors.formatKey(key) + "' got no response.",
                    "if it was applied, the lock expires after its TTL",
                    null));
        } else {
            abort(error);
        }
    }

    private void retryLater() {
        stopWaiting();
        long jitterMs = client.calls.transport.random().nextLong(MEAN_RETRY_DELAY_MS);
        setTimer(scheduler.nowMs() + MEAN_RETRY_DELAY_MS / 2 + jitterMs);
    }

    /** Schedules the end of the current wait, after which the key is read again. */
    private void setTimer(long dueMs) {
        Runnable readAgain = () -> {
            stopWaiting();
            readKey();
        };
        timer = scheduler.schedule(dueMs, readAgain, () -> abort(KvLock.clientClosedError()));
    }

    private void stopWaiting() {
        scheduler.cancel(timer);
        Watch previous = watch;
        watch = null;
        if (previous != null) {
            previous.close();
        }
    }

    /** Ends the acquisition with the given error, unless it has already ended. */
    void abort(KvException error) {
        if (failure != null || result.isDone()) {
            return;
        }
        failure = error;
        stopWaiting();
        if (!isWriteInFlight) {
            deleteOwnKeyAndFail();
        }
    }

    private void deleteOwnKeyAndFail() {
        if (!mayOwnKey) {
            result.completeExceptionally(failure);
            return;
        }
        KvClient untilExpiry = linearizable.during(Duration.ofMillis(ttlMs));
        untilExpiry
                .getAsync(key)
                .thenCompose(read -> read.done() && isOwnValue(read.value())
                        ? untilExpiry.deleteAsync(key, read.version())
                        : CompletableFuture.completedFuture(read))
                .whenComplete((ignored, thrown) -> result.completeExceptionally(
                        hasUnknownWrite || thrown != null ? withUnknownOutcome(failure) : failure));
    }

    /** Extends the error of the last request to the whole acquisition, which may leave its key behind. */
    private static KvException withUnknownOutcome(KvException error) {
        KvException unknown = new KvException(
                ClientErrors.isTransient(error) ? KvException.Code.UNKNOWN : error.code(),
                KvException.Outcome.UNKNOWN,
                error.getMessage(),
                "if an earlier request was applied, the lock expires after its TTL",
                null);
        return error.hint().isEmpty() ? unknown : unknown.withHint(error.structuredHint());
    }
}
