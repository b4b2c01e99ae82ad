package kvctl.client;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongSupplier;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Limits;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Shards;
import org.jspecify.annotations.Nullable;

/**
 * A subscription to the events of a key, a prefix or pub/sub channels. Each event is delivered exactly once, in order
 * within its shard. A watch survives leader changes, shard migrations and outages. Nodes retain only their latest
 * events, so a watch that falls too far behind fails with CONFLICT instead of skipping events.
 *
 * <p>A shard is polled again only after its previous events have been consumed, so a slow reader uses a bounded amount
 * of memory. This class is thread-safe.
 */
public final class Watch implements AutoCloseable {
    /**
     * The limit on buffered events. A response that would take a non-empty buffer over this size is dropped and
     * requested again later.
     */
    private static final int MAX_BUFFERED_BYTES = 256 << 10;

    private static final int NO_SHARD = -1;

    private static final int EVENT_OVERHEAD_BYTES = 64;

    private final KvClient client;
    private final LongSupplier nowMs;
    private final long pollTimeoutMs;
    private final KeyEvent.Scope scope;
    private final byte[] watched;
    private final CompletableFuture<Void> established = new CompletableFuture<>();
    private final ArrayDeque<BufferedPollResponse> responses = new ArrayDeque<>();

    /** The id of the only watched shard, or 0 if all shards are watched. */
    private int firstShard;

    /** For each watched shard, the version up to which its events have been consumed. */
    private long[] versions = {};

    /** The shards that have not responded to their first poll yet. */
    private final BitSet awaitingFirstResponse = new BitSet();

    /** The shards whose responses were dropped because the buffer was full, and that must be polled again. */
    private final ArrayDeque<Integer> postponed = new ArrayDeque<>();

    /**
     * The shard that is being polled again after its response was dropped because the buffer was full. Its new response
     * is buffered regardless of its size.
     */
    private int resumedShard = NO_SHARD;

    private UnaryOperator<KeyEvent> interner = UnaryOperator.identity();
    private long bufferedBytes;
    private @Nullable KvException terminalError;

    /** The future of the latest {@link #nextAsync}. */
    private @Nullable CursorReadFuture<List<KeyEvent>> reader;

    /**
     * The events with which the pending read ({@link #reader}) was completed. They are kept until the caller is known
     * to have received them.
     */
    private @Nullable EventBatch batch;

    /** The watched shards whose latest poll failed and is being retried. */
    private final BitSet unavailable = new BitSet();

    private KvException lastFailure;

    /** The events that share one version, together with the version that their shard had before them. */
    private record EventBatch(int shardIndex, List<KeyEvent> events, long previousVersion) {}

    /** The buffered events of one poll response. Once they are consumed, the shard's position is {@code version}. */
    private record BufferedPollResponse(
            int shardIndex, ArrayDeque<KeyEvent> events, long version, long estimateSizeBytes) {}

    Watch(KvClient client, LongSupplier nowMs, long pollTimeoutMs, KeyEvent.Scope scope, byte[] watched) {
        this.client = client;
        this.nowMs = nowMs;
        this.pollTimeoutMs = Math.max(1, pollTimeoutMs);
        this.scope = scope;
        this.watched = watched.clone();
    }

    Watch start(String after) {
        String problem = scope == KeyEvent.Scope.KEY || watched.length > 0 ? Limits.validateKey(watched) : null;
        if (problem != null) {
            terminateWithError(KvException.notAppliedError(KvException.Code.BAD_REQUEST, problem));
            return this;
        }
        client.mapAsync()
                .thenAccept(map -> startPolling(map.shardGroups().length, after))
                .exceptionally(thrown -> {
                    terminateWithError(KvClient.failure(thrown));
                    return null;
                });
        return this;
    }

    private synchronized void startPolling(int shards, String after) {
        int onlyShardId =
                scope == KeyEvent.Scope.KEY ? Shards.forKey(watched, shards) : Shards.forPrefix(watched, shards);
        firstShard = Math.max(0, onlyShardId);
        versions = parseResumePosition(after, onlyShardId < 0 ? shards : 1);
        awaitingFirstResponse.set(0, versions.length);
        for (int shardIndex = 0; shardIndex < versions.length; shardIndex++) {
            pollShard(shardIndex);
        }
    }

    private static long[] parseResumePosition(@Nullable String position, int shards) {
        long[] versions = new long[shards];
        if (position == null || position.equals("0")) {
            Arrays.fill(versions, position == null ? Request.Watch.NOW : 0);
            return versions;
        }
        String[] parts = position.split("\\.", -1);
        if (parts.length != shards || !Arrays.stream(parts).allMatch(part -> part.matches("\\d{1,18}"))) {
            String expected = shards == 1
                    ? "the version to start after, such as 17"
                    : "a version for each of its " + shards
                            + " shards, joined by dots, as reported by an earlier watch";
            throw KvException.notAppliedError(
                    KvException.Code.BAD_REQUEST,
                    "'" + position + "' is not a valid position for this watch: give " + expected + ".");
        }
        Arrays.setAll(versions, shardIndex -> Long.parseLong(parts[shardIndex]));
        return versions;
    }

    /**
     * Sets a function that interns events. The watch passes each event to it when buffering the event, in delivery
     * order, and keeps the equal event that it returns. An application with many watches can use this to share event
     * objects and to account for their memory.
     */
    public synchronized void setEventInterner(UnaryOperator<KeyEvent> function) {
        interner = function;
    }

    /**
     * Returns a future that completes once the watch is established on all of its shards. Every write made after that
     * is reported.
     */
    public CompletableFuture<Void> begun() {
        // Each caller gets its own future, so that a timeout or cancellation does not affect the watch.
        CompletableFuture<Void> copy = new CompletableFuture<>();
        established.whenComplete((ignored, failure) -> {
            if (failure == null) {
                copy.complete(null);
            } else {
                copy.completeExceptionally(failure);
            }
        });
        return copy;
    }

    /**
     * Returns the next batch of events. All events in a batch have the same version, and there are several if one
     * transaction produced them. Only one call may be pending at a time.
     *
     * <p>No event is lost if a wait on the returned future times out, is cancelled or is interrupted: the next call
     * returns those events. Events that were passed to a callback count as received, so set a timeout on this future
     * and not on one derived from it.
     *
     * @return a future that fails with a {@link KvException} once the watch has failed or been closed
     */
    public synchronized CompletableFuture<List<KeyEvent>> nextAsync() {
        if (reader != null && reader.finishAndCheckReceived()) {
            batch = null;
        }
        CursorReadFuture<List<KeyEvent>> next = new CursorReadFuture<>(this::releaseConsumedBatch);
        reader = next;
        deliverToPendingRead();
        return next;
    }

    /** Blocks until the next batch of events is available, and returns it; see {@link #nextAsync}. */
    public List<KeyEvent> next() {
        CompletableFuture<List<KeyEvent>> next = nextAsync();
        try {
            return client.await(next);
        } catch (RuntimeException e) {
            next.cancel(false);
            throw e;
        }
    }

    /**
     * Returns the resume position after the events received so far, from which a new watch on the same keys can
     * continue. It consists of one version per watched shard, joined by dots. Returns null until the watch is
     * {@linkplain #established established}.
     */
    public synchronized @Nullable String position() {
        if (!established.isDone() || established.isCompletedExceptionally()) {
            return null;
        }
        long[] received = versions.clone();
        if (batch != null && !reader.isResultReceived()) {
            received[batch.shardIndex()] = batch.previousVersion();
        }
        return Arrays.stream(received).mapToObj(Long::toString).collect(Collectors.joining("."));
    }

    /**
     * Returns the latest failure while a watched shard is unavailable, and nothing while all shards answer. A shard counts as
     * unavailable once a request to it has timed out. The watch keeps retrying.
     */
    public synchronized Optional<KvException> currentOutageError() {
        return unavailable.isEmpty() ? Optional.empty() : Optional.of(lastFailure);
    }

    private void pollShard(int shardIndex) {
        if (terminalError != null) {
            return;
        }
        Request request = new Request.Watch(
                firstShard + shardIndex,
                scope,
                watched,
                versions[shardIndex],
                awaitingFirstResponse.get(shardIndex) ? 0 : pollTimeoutMs);
        Call.Builder builder = new Call.Builder("watch", tag -> request);
        builder.shardId = firstShard + shardIndex;
        long sentMs = nowMs.getAsLong();
        client.startCall(builder).whenComplete((result, thrown) -> {
            if (thrown == null) {
                onPollResponse(shardIndex, (Response.Events) result.response());
            } else {
                onPollFailure(shardIndex, KvClient.failure(thrown), nowMs.getAsLong() - sentMs);
            }
        });
    }

    private synchronized void onPollResponse(int shardIndex, Response.Events response) {
        awaitingFirstResponse.clear(shardIndex);
        unavailable.clear(shardIndex);
        boolean wasResumed = clearPollRetryForShard(shardIndex);
        long bytes = estimateResponseBytes(response);
        if (response.events().isEmpty()) {
            versions[shardIndex] = response.shardVersion();
            pollShard(shardIndex);
        } else if (!wasResumed && !responses.isEmpty() && bufferedBytes + bytes > MAX_BUFFERED_BYTES) {
            postponed.add(shardIndex);
        } else if (terminalError == null) {
            List<KeyEvent> events = response.events().stream().map(interner).toList();
            responses.add(
                    new BufferedPollResponse(shardIndex, new ArrayDeque<>(events), response.shardVersion(), bytes));
            bufferedBytes += bytes;
        }
        repollShardWithDroppedResponse();
        if (awaitingFirstResponse.isEmpty()) {
            established.complete(null);
        }
        deliverToPendingRead();
    }

    /**
     * If the buffer has space, polls again one of the shards whose response was dropped because the buffer was full.
     * Only one is polled at a time, because all but one of several large responses would be dropped again.
     */
    private void repollShardWithDroppedResponse() {
        if (resumedShard == NO_SHARD && bufferedBytes <= MAX_BUFFERED_BYTES && !postponed.isEmpty()) {
            resumedShard = postponed.remove();
            pollShard(resumedShard);
        }
    }

    /**
     * Clears the record of the shard that is being polled again after a dropped response ({@link #resumedShard}) if it
     * is the given shard, and returns whether it was.
     */
    private boolean clearPollRetryForShard(int shardIndex) {
        boolean wasResumed = resumedShard == shardIndex;
        resumedShard = wasResumed ? NO_SHARD : resumedShard;
        return wasResumed;
    }

    private static long estimateResponseBytes(Response.Events response) {
        return response.events().stream()
                .mapToLong(event -> EVENT_OVERHEAD_BYTES + event.key().length + event.value().length)
                .sum();
    }

    /**
     * Handles a failed poll. Once the watch is established, it keeps retrying through outages. A poll that failed
     * immediately terminates the watch, because a retry would also fail immediately.
     */
    private synchronized void onPollFailure(int shardIndex, KvException failure, long elapsedMs) {
        boolean isTransient = failure.code().retryable() && failure.code() != KvException.Code.CONFLICT;
        if (isTransient && elapsedMs >= pollTimeoutMs && awaitingFirstResponse.isEmpty()) {
            unavailable.set(shardIndex);
            lastFailure = failure;
            // Let another shard whose response was dropped be polled again now, so that it does not have to wait for
            // this unavailable shard to recover.
            clearPollRetryForShard(shardIndex);
            repollShardWithDroppedResponse();
            pollShard(shardIndex);
        } else {
            terminateWithError(failure);
        }
    }

    private void deliverToPendingRead() {
        if (reader == null || reader.isDone()) {
            return;
        }
        if (batch == null && !responses.isEmpty() && awaitingFirstResponse.isEmpty()) {
            dequeueEventBatch(responses.peek());
        }
        if (reader == null || reader.isDone()) {
            // Check the pending read again, because it may have completed meanwhile: takeBatch() sends a poll, and if
            // that fails immediately, this method is re-entered.
            return;
        }
        if (batch != null) {
            reader.completeWithCursorResult(batch.events());
            releaseConsumedBatch();
        } else if (terminalError != null) {
            reader.completeExceptionally(terminalError);
        }
    }

    /**
     * Drops the references to events that the caller has already received, so that the watch does not keep large values
     * in memory while a slow caller processes them.
     */
    private synchronized void releaseConsumedBatch() {
        if (reader != null && reader.isResultIrrevocablyReceived()) {
            reader = null;
            batch = null;
        }
    }

    private void dequeueEventBatch(BufferedPollResponse response) {
        List<KeyEvent> taken = new ArrayList<>();
        long version = response.events().element().version();
        while (!response.events().isEmpty() && response.events().element().version() == version) {
            taken.add(response.events().remove());
        }
        batch = new EventBatch(response.shardIndex(), taken, versions[response.shardIndex()]);
        versions[response.shardIndex()] = response.events().isEmpty() ? response.version() : version;
        if (response.events().isEmpty()) {
            bufferedBytes -= responses.remove().estimateSizeBytes();
            repollShardWithDroppedResponse();
            pollShard(response.shardIndex());
        }
    }

    private synchronized void terminateWithError(KvException cause) {
        terminalError = terminalError == null ? cause : terminalError;
        established.completeExceptionally(terminalError);
        deliverToPendingRead();
    }

    /** Closes the watch. A pending read fails with CLOSED. */
    @Override
    public synchronized void close() {
        responses.clear();
        terminateWithError(KvException.notAppliedError(KvException.Code.CLOSED, "The watch was closed."));
    }
}
