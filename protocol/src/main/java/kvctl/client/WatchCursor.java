package kvctl.client;

import static kvctl.client.ClientErrors.require;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Request;
import kvctl.protocol.Shards;
import kvctl.protocol.WatchTarget;
import kvctl.watch.WatchBufferLimit;
import org.jspecify.annotations.Nullable;

/**
 * The position of a {@link Watch} in each of its shards, and its buffer of unread events. The {@link WatchMultiplexer}
 * fills it on the event loop, and the watch's reader empties it on any thread. Both hold this object's monitor. The
 * application's callbacks and its interner run only after the monitor has been released (HAZARDS A17).
 *
 * <p>While the buffer is full, a shard with further events is postponed: the watch keeps only its position there, and
 * reads on from the shard's history once the reader has made space.
 */
final class WatchCursor {
    private static final int EVENT_OVERHEAD_BYTES = 64;

    /** The state of a cursor in one shard. */
    enum State {
        /** The watch waits to join the shard's feed, reads the shard's history for itself, or has ended. */
        DETACHED,
        /** The watch receives the events of the shard's feed, and shares its version. */
        ATTACHED,
        /** The watch receives nothing from the shard until its reader has made space in the buffer. */
        POSTPONED;

        /** The transition table. */
        boolean canBecome(State next) {
            return (this == DETACHED) != (next == DETACHED);
        }
    }

    /** The events that one transaction produced in a shard. They all have the same version. */
    record Batch(int shardId, List<KeyEvent> events) {}

    /** The unread events of one response. */
    private record BufferedEvents(int shardId, ArrayDeque<KeyEvent> events, long sizeBytes) {}

    final CallSubmitter calls;
    final WatchTarget target;
    final CompletableFuture<Void> established = new CompletableFuture<>();

    /** The time after which an outage fails the watch if it has not been established. Event loop only. */
    long startDeadlineMs;

    private final @Nullable String startPosition;
    private final Runnable onChange;
    private final ArrayDeque<BufferedEvents> buffer = new ArrayDeque<>(1);
    private final ArrayDeque<ShardFeed> postponed = new ArrayDeque<>(0);

    /** The watched shards, which are either one or all. The arrays and the bit sets below have the same indexes. */
    private List<ShardFeed> feeds = List.of();

    /** The versions up to which events have been received. An attached shard may be further, as its feed says. */
    private long[] versions = {};

    /** The lifetime id of the cluster that the versions belong to, or 0 if it is not known. */
    private long lifetimeId;

    private State[] states = {};

    /** The shards whose streams are known to include this watch's target. */
    private final BitSet registered = new BitSet();

    /** The shards for which it is not yet known whether the watch can start from its position. */
    private final BitSet starting = new BitSet();

    /** The shards whose latest poll for this watch has failed and is being retried. */
    private final BitSet unavailable = new BitSet();

    /**
     * The postponed shard that is being read again. Its response is accepted even if the buffer is full. There is only
     * one at a time, because all but one of several large responses would be dropped again.
     */
    private @Nullable ShardFeed resumed;

    private volatile boolean isEstablished;
    private volatile UnaryOperator<KeyEvent> interner = UnaryOperator.identity();
    private long bufferedBytes;
    private boolean wasClosedNormally;
    private @Nullable KvException lastPollFailure;
    private volatile @Nullable KvException terminalError;

    /**
     * Creates the cursor of a watch that has not started yet.
     *
     * @param startPosition the position to resume after, or null to start at the current versions
     * @param onChange runs when there may be a new batch or a terminal error to read
     */
    WatchCursor(CallSubmitter calls, WatchTarget target, @Nullable String startPosition, Runnable onChange) {
        this.calls = calls;
        this.target = target;
        this.startPosition = startPosition;
        this.onChange = onChange;
    }

    // --- The multiplexer's side ---

    /** Selects the watched shards. Returns false if the watch has ended, or ends because its position is invalid. */
    boolean tryStart(List<ShardFeed> allFeeds) {
        int onlyShardId = target.scope() == KeyEvent.Scope.KEY
                ? Shards.forKey(target.bytes(), allFeeds.size())
                : Shards.forPrefix(target.bytes(), allFeeds.size());
        List<ShardFeed> watched = onlyShardId < 0 ? allFeeds : List.of(allFeeds.get(onlyShardId));
        try {
            setStart(WatchPosition.parse(startPosition, watched.size()), watched);
        } catch (KvException invalid) {
            terminate(invalid);
        }
        return !isTerminated();
    }

    private synchronized void setStart(WatchPosition start, List<ShardFeed> watched) {
        versions = start.versions;
        lifetimeId = start.lifetimeId;
        feeds = watched;
        states = new State[feeds.size()];
        Arrays.fill(states, State.DETACHED);
        starting.clear();
        starting.set(0, feeds.size());
    }

    synchronized List<ShardFeed> feeds() {
        return feeds;
    }

    private int indexOf(int shardId) {
        return shardId - feeds.get(0).shardId;
    }

    private void transitionTo(State next, ShardFeed feed) {
        int index = indexOf(feed.shardId);
        if (!states[index].canBecome(next)) {
            throw new IllegalStateException("a cursor cannot go from " + states[index] + " to " + next);
        }
        states[index] = next;
    }

    synchronized void checkInvariants() {
        for (int i = 0; i < states.length; i++) {
            boolean mayBeAttached = registered.get(i) && feeds.get(i).isLocatingOrStreaming() && !isTerminated();
            require(states[i] != State.ATTACHED || mayBeAttached, "an attached watch is open and has a live feed");
            require((states[i] == State.POSTPONED) == postponed.contains(feeds.get(i)), "a postponed shard is queued");
        }
    }

    /** Returns whether a shard has responded to the watch, so that the watch cannot start again in another cluster. */
    synchronized boolean hasHeardFromShard() {
        return !registered.isEmpty() || starting.cardinality() < feeds.size() || !buffer.isEmpty();
    }

    boolean isEstablished() {
        return isEstablished;
    }

    boolean isTerminated() {
        return terminalError != null;
    }

    /** Returns whether the watch is about to start on a key from version 0, which is the version of a missing key. */
    boolean startsAtMissingKey() {
        return target.scope() == KeyEvent.Scope.KEY && "0".equals(startPosition) && !established.isDone();
    }

    synchronized long receivedVersion(ShardFeed feed) {
        int index = indexOf(feed.shardId);
        return states[index] == State.ATTACHED ? Math.max(versions[index], feed.version) : versions[index];
    }

    synchronized boolean isRegistered(ShardFeed feed) {
        return registered.get(indexOf(feed.shardId));
    }

    /**
     * Records that the shard's stream includes the watch's target from now on. A watch without a position starts at the
     * shard's current version. Returns false if the watch's position is beyond that version.
     */
    synchronized boolean register(ShardFeed feed, long currentVersion) {
        int index = indexOf(feed.shardId);
        registered.set(index);
        if (versions[index] == Request.Watch.NOW) {
            versions[index] = currentVersion;
        }
        return versions[index] <= currentVersion;
    }

    /** Attaches the watch to the feed, and returns true, unless it would miss events by that. */
    boolean tryAttach(ShardFeed feed) {
        synchronized (this) {
            int index = indexOf(feed.shardId);
            if (versions[index] < feed.version || isTerminated()) {
                return false;
            }
            transitionTo(State.ATTACHED, feed);
            onShardResponded(index);
        }
        notifyReader();
        return true;
    }

    /** Detaches the watch from the feed at the feed's version. Returns false if it was not attached. */
    synchronized boolean tryDetach(ShardFeed feed) {
        int index = indexOf(feed.shardId);
        boolean wasAttached = states[index] == State.ATTACHED;
        versions[index] = receivedVersion(feed);
        if (wasAttached) {
            transitionTo(State.DETACHED, feed);
        }
        return wasAttached;
    }

    /** Receives the watch's events from the feed's current version up to {@code upToVersion}, if it is attached. */
    void onStreamEvents(ShardFeed feed, List<KeyEvent> events, long upToVersion) {
        synchronized (this) {
            if (states[indexOf(feed.shardId)] != State.ATTACHED) {
                return;
            }
            if (isBufferFull()) {
                tryDetach(feed);
                transitionTo(State.POSTPONED, feed);
                postponed.add(feed);
                return;
            }
        }
        accept(feed, events, upToVersion);
        notifyReader();
    }

    /**
     * Receives the response to a poll for this watch alone. Returns false if the shard has been postponed, so that the
     * caller must not continue with it.
     */
    boolean onPolledEvents(ShardFeed feed, List<KeyEvent> events, long upToVersion) {
        boolean isAccepted = events.isEmpty() || hasSpaceFor(feed);
        if (isAccepted && !isTerminated()) {
            accept(feed, events, upToVersion);
        }
        boolean isPostponed;
        synchronized (this) {
            isPostponed = !events.isEmpty() && isBufferFull();
            if (isPostponed) {
                transitionTo(State.POSTPONED, feed);
                postponed.add(feed);
            }
            endResumption(feed);
            onShardResponded(indexOf(feed.shardId));
        }
        notifyReader();
        return !isPostponed;
    }

    private synchronized boolean hasSpaceFor(ShardFeed feed) {
        return feed.equals(resumed) || !isBufferFull();
    }

    /** Records that a poll for this watch has timed out and is being retried. */
    synchronized void onOutage(ShardFeed feed, KvException failure) {
        unavailable.set(indexOf(feed.shardId));
        lastPollFailure = failure;
        endResumption(feed); // Other postponed shards must not wait for this one to recover.
    }

    private void onShardResponded(int index) {
        unavailable.clear(index);
        if (!isEstablished) {
            // The position is checked only now, because the client may have reached a new cluster with this request.
            long currentId = calls.dispatcher.lifetimeId();
            if (lifetimeId != 0 && lifetimeId != currentId) {
                markTerminated(ClientErrors.clusterReplacedError("The position"));
                return;
            }
            lifetimeId = currentId;
        }
        if (!isTerminated()) {
            starting.clear(index);
        }
        isEstablished |= starting.isEmpty();
    }

    /** Completes the futures that the latest change has decided. The caller must not hold the monitor. */
    private void notifyReader() {
        if (isEstablished) {
            established.complete(null);
        } else if (isTerminated()) {
            established.completeExceptionally(terminalError);
        }
        onChange.run();
    }

    private boolean isBufferFull() {
        return bufferedBytes
                > (calls.transport instanceof WatchBufferLimit limit
                        ? limit.maxWatchBufferBytes()
                        : WatchBufferLimit.DEFAULT_BYTES);
    }

    /** Interns and buffers the new events. The caller must not hold the monitor. */
    private void accept(ShardFeed feed, List<KeyEvent> events, long upToVersion) {
        long afterVersion;
        synchronized (this) {
            afterVersion = versions[indexOf(feed.shardId)];
        }
        ArrayDeque<KeyEvent> unread = new ArrayDeque<>(events.size());
        long bytes = 0;
        for (KeyEvent event : events) {
            if (event.version() > afterVersion) {
                unread.add(interner.apply(calls.defensiveCopy(event)));
                bytes += EVENT_OVERHEAD_BYTES + event.key().length + event.value().length;
            }
        }
        addToBuffer(new BufferedEvents(feed.shardId, unread, bytes), upToVersion);
    }

    private synchronized void addToBuffer(BufferedEvents unread, long upToVersion) {
        if (isTerminated()) {
            return; // The interner or another thread has closed the watch.
        }
        int index = indexOf(unread.shardId);
        versions[index] = Math.max(versions[index], upToVersion);
        if (!unread.events.isEmpty()) {
            buffer.add(unread);
            bufferedBytes += unread.sizeBytes;
        }
    }

    private void endResumption(ShardFeed feed) {
        resumed = feed == resumed ? null : resumed;
        resumePostponedShard();
    }

    private void resumePostponedShard() {
        if (resumed == null && !postponed.isEmpty() && !isBufferFull()) {
            ShardFeed feed = postponed.remove();
            transitionTo(State.DETACHED, feed);
            resumed = feed;
            WatchMultiplexer.execute(calls, watches -> watches.poller.catchUp(this, feed));
        }
    }

    /** Ends the watch, unless it has ended already. The buffered events can still be read. */
    void terminate(KvException cause) {
        markTerminated(cause);
        notifyReader();
    }

    private synchronized void markTerminated(KvException cause) {
        if (terminalError == null) {
            terminalError = cause;
            feeds.forEach(this::tryDetach);
            WatchMultiplexer.execute(calls, watches -> watches.remove(this));
        }
    }

    // --- The reader's side ---

    void setInterner(UnaryOperator<KeyEvent> function) {
        interner = function;
    }

    @Nullable
    KvException terminalError() {
        return terminalError;
    }

    /** Removes and returns the oldest unread batch, or returns null if there is none or the watch has not started. */
    synchronized @Nullable Batch takeBatch() {
        BufferedEvents oldest = buffer.peek();
        if (oldest == null || !starting.isEmpty()) {
            return null;
        }
        List<KeyEvent> taken = new ArrayList<>();
        long version = oldest.events.element().version();
        while (!oldest.events.isEmpty() && oldest.events.element().version() == version) {
            taken.add(oldest.events.remove());
        }
        if (oldest.events.isEmpty()) {
            bufferedBytes -= buffer.remove().sizeBytes;
            resumePostponedShard();
        }
        return new Batch(oldest.shardId, taken);
    }

    /**
     * Returns, for each watched shard, the version up to which all events have been read.
     *
     * @param unread a batch that has been taken but that the reader has not received, or null
     */
    synchronized long[] readVersions(@Nullable Batch unread) {
        long[] read = new long[feeds.size()];
        Arrays.setAll(read, index -> receivedVersion(feeds.get(index)));
        buffer.forEach(each -> moveBefore(read, each.shardId, each.events.element()));
        if (unread != null) {
            moveBefore(read, unread.shardId, unread.events.get(0));
        }
        return read;
    }

    synchronized long lifetimeId() {
        return lifetimeId;
    }

    private void moveBefore(long[] position, int shardId, KeyEvent event) {
        position[indexOf(shardId)] = Math.min(position[indexOf(shardId)], event.version() - 1);
    }

    synchronized Optional<KvException> outage() {
        return unavailable.isEmpty()
                ? feeds.stream()
                        .flatMap(feed -> Optional.ofNullable(feed.outage).stream())
                        .findFirst()
                : Optional.of(lastPollFailure);
    }

    /** Ends the watch and discards its buffered events. Its position stays before them. */
    void close(KvException cause) {
        synchronized (this) {
            wasClosedNormally |= !isTerminated();
            feeds.forEach(this::tryDetach);
            versions = readVersions(null);
            buffer.clear();
            markTerminated(cause);
        }
        notifyReader();
    }

    /** Returns whether the watch ended because {@link #close} was called, and not because of an earlier failure. */
    synchronized boolean wasClosedNormally() {
        return wasClosedNormally;
    }
}
