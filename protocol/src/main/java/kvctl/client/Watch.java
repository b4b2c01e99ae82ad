package kvctl.client;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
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
 * events, so a watch that falls too far behind fails with {@link KvException.Code#CONFLICT} instead of skipping events.
 *
 * <pre>{@code
 * try (Watch watch = client.watchPrefix("user:")) {
 *     for (KeyEvent event : watch) {
 *         System.out.println(event.kind() + " " + event.keyAsString());
 *     }
 * }
 * }</pre>
 *
 * <p>A watch that was created with a {@link KeyEvent.Scope} starts asynchronously: wait for {@link #begun} before making
 * a write that it must report. A shard is polled again only after its previous events have been consumed, so a slow
 * reader uses a bounded amount of memory.
 *
 * <p>This class is thread-safe, but only one read may be pending at a time. Iterators, {@link #next}, {@link #poll} and
 * {@link #nextAsync} share one position, so they can be mixed without losing or repeating an event. Futures complete on
 * the client's I/O thread, so their callbacks must not block.
 */
public final class Watch implements Iterable<KeyEvent>, AutoCloseable {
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

    /** Whether the watch ended because {@link #close} was called, and not because of an earlier failure. */
    private volatile boolean closedNormally;

    /** The future of the latest read. */
    private @Nullable CursorReadFuture<List<KeyEvent>> reader;

    /** Whether {@link #reader} only waits for a batch and does not consume it, as an iterator's {@code hasNext} does. */
    private boolean readerPeeks;

    /**
     * The events with which the pending read ({@link #reader}) was completed. They are kept until the caller is known
     * to have received them. An iterator removes them one at a time.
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
        client.admin()
                .shardMapAsync()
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
     * objects and to account for their memory. The function runs on the client's I/O thread and must not block.
     */
    public synchronized void setEventInterner(UnaryOperator<KeyEvent> function) {
        interner = function;
    }

    /**
     * Returns a future that completes once the watch is established on all of its shards. Every write made after that
     * is reported. The future fails with a {@link KvException} if the watch fails or is closed first. Cancelling the
     * future does not affect the watch.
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
     * Returns a future of the next batch of events, which is never empty. All events in a batch have the same version,
     * and there are several if one transaction produced them.
     *
     * <p>No event is lost if a wait on the returned future times out, is cancelled or is interrupted: the next call
     * returns those events. Events that were passed to a callback count as received, so set a timeout on this future
     * and not on one derived from it.
     *
     * @return a future that fails with a {@link KvException} once the watch has failed or been closed
     * @throws IllegalStateException if another read is pending
     */
    public CompletableFuture<List<KeyEvent>> nextAsync() {
        return startRead(false);
    }

    private synchronized CursorReadFuture<List<KeyEvent>> startRead(boolean peeks) {
        finishRead();
        CursorReadFuture<List<KeyEvent>> next = new CursorReadFuture<>(this::releaseConsumedBatch);
        reader = next;
        readerPeeks = peeks;
        deliverToPendingRead();
        return next;
    }

    /** Ends the latest read, and advances past its batch if the caller received it. */
    private void finishRead() {
        if (reader != null && reader.finishAndCheckReceived() && !readerPeeks) {
            batch = null;
        }
        reader = null;
    }

    /**
     * Blocks until the next batch of events is available, and returns it. The batch is never empty. All of its events
     * have the same version, and there are several if one transaction produced them.
     *
     * @throws KvException if the watch has failed, if the watch or its client has been closed (code {@code CLOSED}), or
     *     if the wait is interrupted; an interrupt loses no event and leaves the interrupt status set
     * @throws IllegalStateException if called on the client's I/O thread, or if another read is pending
     */
    public List<KeyEvent> next() {
        return startRead(false).awaitOrCancel(client);
    }

    /**
     * Returns the next batch of events, or an empty list if none arrives within the timeout. A timeout loses no event.
     * All events in a batch have the same version, and there are several if one transaction produced them.
     *
     * @param timeout the longest time to wait; if it is zero or negative, only events that have already arrived are
     *     returned
     * @throws KvException if the watch has failed, if the watch or its client has been closed (code {@code CLOSED}), or
     *     if the thread is interrupted; an interrupt loses no event and leaves the interrupt status set
     * @throws IllegalStateException if called on the client's I/O thread, or if another read is pending
     */
    public List<KeyEvent> poll(Duration timeout) {
        long timeoutNs = TimeUnit.NANOSECONDS.convert(timeout);
        CursorReadFuture.checkMayBlock(client);
        CursorReadFuture<List<KeyEvent>> read = startRead(false);
        try {
            return read.get(timeoutNs, TimeUnit.NANOSECONDS);
        } catch (TimeoutException e) {
            read.cancel(false);
            return List.of();
        } catch (InterruptedException e) {
            read.cancel(false);
            Thread.currentThread().interrupt();
            throw ClientErrors.interruptedError();
        } catch (ExecutionException e) {
            // The read has failed, so this throws the same exception as any other blocking call.
            return client.await(read);
        }
    }

    /**
     * Returns an iterator that blocks until the next event is available. It does not restart the watch: a second loop
     * continues after the last event that the first one returned.
     *
     * <p>Iteration ends normally when any thread calls {@link #close}, after the remaining events of the current
     * transaction. The iterator's methods throw a {@link KvException} if the watch has failed, if its client has been
     * closed, or if the thread is interrupted. An interrupt loses no event and leaves the interrupt status set. They
     * throw an {@link IllegalStateException} on the client's I/O thread, or if another read is pending.
     */
    @Override
    public Iterator<KeyEvent> iterator() {
        return new EventIterator();
    }

    /** Has no state of its own, so that all iterators and the other reads share one position. */
    private final class EventIterator implements Iterator<KeyEvent> {
        @Override
        public boolean hasNext() {
            CursorReadFuture.checkMayBlock(client);
            try {
                startRead(true).awaitOrCancel(client);
                return true;
            } catch (KvException e) {
                if (closedNormally && e.code() == KvException.Code.CLOSED) {
                    return false;
                }
                throw e;
            }
        }

        @Override
        public KeyEvent next() {
            while (hasNext()) {
                KeyEvent event = takeEvent();
                if (event != null) {
                    return event;
                }
            }
            throw new NoSuchElementException("The watch was closed.");
        }
    }

    /** Removes and returns the first event of the current batch, or returns null if another thread has consumed it. */
    private synchronized @Nullable KeyEvent takeEvent() {
        finishRead();
        if (batch == null) {
            return null;
        }
        List<KeyEvent> events = batch.events();
        batch = events.size() == 1
                ? null
                : new EventBatch(batch.shardIndex(), events.subList(1, events.size()), batch.previousVersion());
        return events.get(0);
    }

    /**
     * Returns the resume position after the events received so far, from which a new watch on the same keys can
     * continue. It consists of one version per watched shard, joined by dots. It remains available after the watch has
     * failed or been closed.
     *
     * <p>The events of one transaction share a version. While an iterator has returned only some of them, the position
     * is before the transaction, so a resumed watch delivers the whole transaction again and skips nothing.
     *
     * @return the position, or null if the watch has not been {@linkplain #begun established}
     */
    public synchronized @Nullable String position() {
        if (!established.isDone() || established.isCompletedExceptionally()) {
            return null;
        }
        long[] received = versions.clone();
        if (batch != null && (reader == null || readerPeeks || !reader.isResultReceived())) {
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
        client.calls.startCall(builder).whenComplete((result, thrown) -> {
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
            // Check the pending read again, because it may have completed meanwhile: dequeueEventBatch() sends a poll,
            // and if that fails immediately, this method is re-entered.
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
        if (reader != null && !readerPeeks && reader.isResultIrrevocablyReceived()) {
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

    /**
     * Closes the watch and discards its buffered events, without blocking or closing the client. A loop over the watch
     * ends normally, and any other pending read fails with {@link KvException.Code#CLOSED}. This method may be called
     * from any thread, and more than once.
     */
    @Override
    public synchronized void close() {
        closedNormally |= terminalError == null;
        responses.clear();
        terminateWithError(KvException.notAppliedError(KvException.Code.CLOSED, "The watch was closed."));
    }
}
