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
    private static final int HELD_BYTES = 256 << 10;

    private static final int NOBODY = -1;

    private static final int EVENT_BYTES = 64;

    private final KvClient client;
    private final LongSupplier nowMs;
    private final long waitMs;
    private final KeyEvent.Scope scope;
    private final byte[] watched;
    private final CompletableFuture<Void> begun = new CompletableFuture<>();
    private final ArrayDeque<Answer> answers = new ArrayDeque<>();

    /** The id of the only watched shard, or 0 if all shards are watched. */
    private int firstShard;

    /** For each watched shard, the version up to which its events have been consumed. */
    private long[] versions = {};

    /** The shards that have not responded to their first poll yet. */
    private final BitSet silent = new BitSet();

    /** The shards whose responses were dropped because the buffer was full, and that must be polled again. */
    private final ArrayDeque<Integer> postponed = new ArrayDeque<>();

    /** The postponed shard that is currently being polled again. Its response is buffered regardless of its size. */
    private int recalled = NOBODY;

    private UnaryOperator<KeyEvent> interner = UnaryOperator.identity();
    private long heldBytes;
    private KvException ended;

    /** The future of the latest {@link #nextAsync}. */
    private CursorFuture<List<KeyEvent>> reader;

    /** The events offered to {@link #reader}. They are kept until the caller is known to have received them. */
    private Batch batch;

    /** The shards whose latest request failed and is being retried. */
    private final BitSet unavailable = new BitSet();

    private KvException lastFailure;

    /** The events that share one version, together with the version that their shard had before them. */
    private record Batch(int place, List<KeyEvent> events, long previousVersion) {}

    /** The buffered events of one poll response. Once they are consumed, the shard's position is {@code version}. */
    private record Answer(int place, ArrayDeque<KeyEvent> events, long version, long bytes) {}

    Watch(KvClient client, LongSupplier nowMs, long waitMs, KeyEvent.Scope scope, byte[] watched) {
        this.client = client;
        this.nowMs = nowMs;
        this.waitMs = Math.max(1, waitMs);
        this.scope = scope;
        this.watched = watched.clone();
    }

    Watch begin(String after) {
        String problem = scope == KeyEvent.Scope.KEY || watched.length > 0 ? Limits.keyProblem(watched) : null;
        if (problem != null) {
            end(KvException.definite(KvException.Code.BAD_REQUEST, problem));
            return this;
        }
        client.mapAsync()
                .thenAccept(map -> begin(map.shardGroups().length, after))
                .exceptionally(thrown -> {
                    end(KvClient.failure(thrown));
                    return null;
                });
        return this;
    }

    private synchronized void begin(int shards, String after) {
        int only = scope == KeyEvent.Scope.KEY ? Shards.of(watched, shards) : Shards.ofPrefix(watched, shards);
        firstShard = Math.max(0, only);
        versions = versions(after, only < 0 ? shards : 1);
        silent.set(0, versions.length);
        for (int place = 0; place < versions.length; place++) {
            ask(place);
        }
    }

    private static long[] versions(String position, int shards) {
        long[] versions = new long[shards];
        if (position == null || position.equals("0")) {
            Arrays.fill(versions, position == null ? Request.Watch.NOW : 0);
            return versions;
        }
        String[] parts = position.split("\\.", -1);
        if (parts.length != shards || !Arrays.stream(parts).allMatch(part -> part.matches("\\d{1,18}"))) {
            String wanted = shards == 1
                    ? "the version after which it begins, such as 17"
                    : "a version for each of its " + shards + " shards, joined by dots, as an earlier watch told them";
            throw KvException.definite(
                    KvException.Code.BAD_REQUEST,
                    "'" + position + "' is no position of this watch: give " + wanted + ".");
        }
        Arrays.setAll(versions, place -> Long.parseLong(parts[place]));
        return versions;
    }

    /**
     * Passes each event through the function when the watch buffers it, in the order of delivery, and keeps the equal event that the
     * function returns. A program with many watches can use this to share their events and to count their memory.
     */
    public synchronized void internEvents(UnaryOperator<KeyEvent> function) {
        interner = function;
    }

    /**
     * Returns a future that completes once the watch is established on all of its shards. Every write made after that
     * is reported.
     */
    public CompletableFuture<Void> begun() {
        // Each caller gets its own future, so that a timeout or cancellation does not affect the watch.
        CompletableFuture<Void> own = new CompletableFuture<>();
        begun.whenComplete((nothing, failure) -> {
            if (failure == null) {
                own.complete(null);
            } else {
                own.completeExceptionally(failure);
            }
        });
        return own;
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
        if (reader != null && reader.retire()) {
            batch = null;
        }
        CursorFuture<List<KeyEvent>> next = new CursorFuture<>(this::releaseConsumedBatch);
        reader = next;
        deliver();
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
     * {@linkplain #begun established}.
     */
    public synchronized String position() {
        if (!begun.isDone() || begun.isCompletedExceptionally()) {
            return null;
        }
        long[] received = versions.clone();
        if (batch != null && !reader.isReceived()) {
            received[batch.place()] = batch.previousVersion();
        }
        return Arrays.stream(received).mapToObj(Long::toString).collect(Collectors.joining("."));
    }

    /**
     * Returns the latest failure while a watched shard is unavailable, and nothing while all shards answer. A shard counts as
     * unavailable once a request to it has timed out. The watch keeps retrying.
     */
    public synchronized Optional<KvException> outage() {
        return unavailable.isEmpty() ? Optional.empty() : Optional.of(lastFailure);
    }

    private void ask(int place) {
        if (ended != null) {
            return;
        }
        Request request =
                new Request.Watch(firstShard + place, scope, watched, versions[place], silent.get(place) ? 0 : waitMs);
        Call.Builder builder = new Call.Builder("watch", tag -> request);
        builder.shardId = firstShard + place;
        long askedMs = nowMs.getAsLong();
        client.start(builder).whenComplete((result, thrown) -> {
            if (thrown == null) {
                answered(place, (Response.Events) result.response());
            } else {
                failed(place, KvClient.failure(thrown), nowMs.getAsLong() - askedMs);
            }
        });
    }

    private synchronized void answered(int place, Response.Events answer) {
        silent.clear(place);
        unavailable.clear(place);
        boolean wasRecalled = endRecall(place);
        long bytes = bytes(answer);
        if (answer.events().isEmpty()) {
            versions[place] = answer.shardVersion();
            ask(place);
        } else if (!wasRecalled && !answers.isEmpty() && heldBytes + bytes > HELD_BYTES) {
            postponed.add(place);
        } else if (ended == null) {
            List<KeyEvent> events = answer.events().stream().map(interner).toList();
            answers.add(new Answer(place, new ArrayDeque<>(events), answer.shardVersion(), bytes));
            heldBytes += bytes;
        }
        recall();
        if (silent.isEmpty()) {
            begun.complete(null);
        }
        deliver();
    }

    /**
     * Polls one postponed shard again if the buffer has space. Only one is polled at a time, because all but one of
     * several large responses would be dropped again.
     */
    private void recall() {
        if (recalled == NOBODY && heldBytes <= HELD_BYTES && !postponed.isEmpty()) {
            recalled = postponed.remove();
            ask(recalled);
        }
    }

    /** Clears {@link #resumedShard} if it is the given shard, and returns whether it was. */
    private boolean endRecall(int place) {
        boolean was = recalled == place;
        recalled = was ? NOBODY : recalled;
        return was;
    }

    private static long bytes(Response.Events answer) {
        return answer.events().stream()
                .mapToLong(event -> EVENT_BYTES + event.key().length + event.value().length)
                .sum();
    }

    /**
     * Handles a failed poll. Once the watch is established, it keeps retrying through outages. A poll that failed
     * immediately terminates the watch, because a retry would also fail immediately.
     */
    private synchronized void failed(int place, KvException failure, long afterMs) {
        boolean passes = failure.code().retryable() && failure.code() != KvException.Code.CONFLICT;
        if (passes && afterMs >= waitMs && silent.isEmpty()) {
            unavailable.set(place);
            lastFailure = failure;
            endRecall(place); // Other postponed shards must not wait for this shard to recover.
            recall();
            ask(place);
        } else {
            end(failure);
        }
    }

    private void deliver() {
        if (reader == null || reader.isDone()) {
            return;
        }
        if (batch == null && !answers.isEmpty() && silent.isEmpty()) {
            takeBatch(answers.peek());
        }
        if (reader == null || reader.isDone()) {
            return; // takeBatch() sends a request, and its immediate failure re-enters this method.
        }
        if (batch != null) {
            reader.offer(batch.events());
            releaseConsumedBatch();
        } else if (ended != null) {
            reader.completeExceptionally(ended);
        }
    }

    /** Drops the references to events that the caller has, so that a slow caller does not keep large values alive here. */
    private synchronized void releaseConsumedBatch() {
        if (reader != null && reader.isConsumed()) {
            reader = null;
            batch = null;
        }
    }

    private void takeBatch(Answer answer) {
        List<KeyEvent> taken = new ArrayList<>();
        long version = answer.events().element().version();
        while (!answer.events().isEmpty() && answer.events().element().version() == version) {
            taken.add(answer.events().remove());
        }
        batch = new Batch(answer.place(), taken, versions[answer.place()]);
        versions[answer.place()] = answer.events().isEmpty() ? answer.version() : version;
        if (answer.events().isEmpty()) {
            heldBytes -= answers.remove().bytes();
            recall();
            ask(answer.place());
        }
    }

    private synchronized void end(KvException why) {
        ended = ended == null ? why : ended;
        begun.completeExceptionally(ended);
        deliver();
    }

    /** Closes the watch. A pending read fails with CLOSED. */
    @Override
    public synchronized void close() {
        answers.clear();
        end(KvException.definite(KvException.Code.CLOSED, "The watch was closed."));
    }
}
