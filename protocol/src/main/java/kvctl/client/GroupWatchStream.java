package kvctl.client;

import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import kvctl.protocol.Request;
import kvctl.protocol.Request.PollStream;
import kvctl.protocol.Response;
import kvctl.protocol.WatchTarget;
import org.jspecify.annotations.Nullable;

/**
 * The client's side of its watch stream with one group. The leader remembers the stream's targets and shards, and the
 * client keeps one {@link PollStream} in flight, which carries the changes to them and returns the next events. If the
 * leader does not know the stream, as after an election, the client registers it again from its shards' positions.
 *
 * <p>A shard is added only after all targets have been registered, because its position must not advance past events of
 * a target that the leader does not know yet. The stream is confined to the transport's event loop.
 */
final class GroupWatchStream {
    /** The size of the targets in one request, which keeps the request in the node's queue for small ones. */
    private static final int MAX_CHANGE_BYTES = 12 << 10;

    private static final int TARGET_OVERHEAD_BYTES = 16;

    private final WatchMultiplexer multiplexer;
    private final Transport transport;
    private final int groupId;
    private final long streamId;
    private final long minWaitMs;
    private final Set<WatchTarget> targets = new LinkedHashSet<>();
    private final Set<ShardFeed> feeds = new LinkedHashSet<>();

    /** The targets that the leader has yet to add (true) or remove (false). */
    private final Map<WatchTarget, Boolean> unsentTargets = new LinkedHashMap<>();

    private final Set<ShardFeed> unsentFeeds = new LinkedHashSet<>();
    private long token = PollStream.NO_TOKEN;
    private long waitMs;

    /** The poll whose response is awaited, or null. */
    private @Nullable PollStream inFlight;

    /** Advances whenever {@link #inFlight} is replaced or abandoned, so that late responses are ignored. */
    private long generation;

    /** Whether a watch is waiting for a report of the shards' current versions that has not been requested yet. */
    private boolean needsReport;

    /** Whether the response to {@link #inFlight} is such a report. */
    private boolean isReportExpected;

    private boolean isInterrupted;
    private boolean isSendScheduled;

    GroupWatchStream(WatchMultiplexer multiplexer, Transport transport, int groupId, long minWaitMs) {
        this.multiplexer = multiplexer;
        this.transport = transport;
        this.groupId = groupId;
        this.streamId = transport.random().nextLong();
        this.minWaitMs = minWaitMs;
    }

    boolean isEmpty() {
        return feeds.isEmpty();
    }

    /** Adds a shard. The caller adds the targets of its subscriptions. */
    void addFeed(ShardFeed feed) {
        feed.transitionTo(ShardFeed.State.STREAMING, this);
        feeds.add(feed);
        unsentFeeds.add(feed);
        requestReport();
    }

    private void removeFeed(ShardFeed feed) {
        feed.stream = null;
        feeds.remove(feed);
        unsentFeeds.remove(feed);
        feed.subscriptions.forEach(subscription -> removeTarget(subscription.target));
    }

    void addTarget(WatchTarget target) {
        if (targets.add(target)) {
            unsentTargets.put(target, true);
        }
    }

    /** Removes a target. The leader learns of that with the next poll, or at once if it was the last one. */
    void removeTarget(WatchTarget target) {
        if (targets.remove(target)) {
            unsentTargets.put(target, false);
            scheduleSend();
        }
    }

    /** Makes the leader register the new targets and report the current version of every shard. */
    void requestReport() {
        needsReport = true;
        scheduleSend();
    }

    /** Sends in a later task, so that all watches that are created until then share one request. */
    private void scheduleSend() {
        if (!isSendScheduled) {
            isSendScheduled = transport.execute(() -> {
                isSendScheduled = false;
                send();
            });
        }
    }

    private void send() {
        if (targets.isEmpty() || feeds.isEmpty()) {
            close();
        } else if (inFlight == null) {
            inFlight = createPoll();
            generation++;
            isInterrupted = false;
            call(inFlight, inFlight.mayWait() ? inFlight.waitMs() : 0);
        } else if (needsReport && inFlight.mayWait() && !isInterrupted) {
            isInterrupted = true;
            call(new Request.InterruptPoll(groupId, streamId, token), 0);
        }
    }

    private PollStream createPoll() {
        List<WatchTarget> added = new ArrayList<>();
        List<WatchTarget> removed = new ArrayList<>();
        Iterator<Map.Entry<WatchTarget, Boolean>> changes =
                unsentTargets.entrySet().iterator();
        for (int bytes = 0; bytes < MAX_CHANGE_BYTES && changes.hasNext(); changes.remove()) {
            Map.Entry<WatchTarget, Boolean> change = changes.next();
            (change.getValue() ? added : removed).add(change.getKey());
            bytes += TARGET_OVERHEAD_BYTES + change.getKey().bytes().length;
        }
        List<PollStream.ShardPosition> shards = new ArrayList<>();
        isReportExpected = needsReport && unsentTargets.isEmpty();
        if (isReportExpected) {
            needsReport = false;
            unsentFeeds.forEach(feed -> shards.add(new PollStream.ShardPosition(feed.shardId, feed.version)));
            unsentFeeds.clear();
            feeds.forEach(feed -> feed.confirmableJoinerCount = feed.joiners.size());
        }
        long holdMs = isReportExpected ? 0 : Math.max(minWaitMs, waitMs);
        return new PollStream(groupId, streamId, token, shards, added, removed, holdMs);
    }

    /** Sends a poll, or the interrupt for one, and handles the outcome unless that poll is no longer awaited. */
    private void call(Request request, long holdMs) {
        long sentGeneration = generation;
        Call.Builder builder = createCall(request);
        builder.holdMs = holdMs;
        multiplexer.call(builder, (result, failure) -> {
            if (generation != sentGeneration) {
                return;
            }
            if (failure != null) {
                multiplexer.onStreamFailed(groupId, abandon(), failure);
            } else if (result.response() instanceof Response.StreamUpdate update) {
                onUpdate(inFlight, update);
            }
        });
    }

    private Call.Builder createCall(Request request) {
        Call.Builder builder = new Call.Builder("watch", tag -> request);
        builder.groupId = groupId;
        return builder;
    }

    private void onUpdate(PollStream poll, Response.StreamUpdate update) {
        inFlight = null;
        token = update.token();
        waitMs = Math.min(update.nextWaitMs(), PollStream.MAX_WAIT_MS);
        if (!update.refusal().isEmpty()) {
            onRefused(poll, KvException.notAppliedError(KvException.Code.BUSY, update.refusal()));
        }
        for (Response.StreamUpdate.Range range : update.ranges()) {
            boolean isServed = range.currentVersion() != Request.Watch.NOW;
            needsReport |= isReportExpected && !isServed;
            multiplexer.onRange(range, isReportExpected && isServed);
        }
        for (int shardId : update.movedShards()) {
            ShardFeed feed = multiplexer.feed(shardId);
            removeFeed(feed);
            multiplexer.locate(feed);
        }
        if (token == PollStream.NO_TOKEN) {
            unsentTargets.clear();
            targets.forEach(target -> unsentTargets.put(target, true));
            unsentFeeds.addAll(feeds);
            needsReport = true;
        }
        send();
    }

    /** Fails the watches that need the targets or the shards for which the leader had no memory. */
    private void onRefused(PollStream poll, KvException refusal) {
        needsReport = true;
        poll.addedTargets().forEach(target -> multiplexer.failWatches(target, refusal));
        for (PollStream.ShardPosition shard : poll.addedShards()) {
            ShardFeed feed = multiplexer.feed(shard.shardId());
            multiplexer.failWatches(feed, refusal);
            removeFeed(feed);
            feed.reset();
        }
    }

    /** Lets the leader release a stream that has no targets or no shards left. */
    private void close() {
        if (token != PollStream.NO_TOKEN || inFlight != null) {
            Request empty = new PollStream(groupId, streamId, PollStream.NO_TOKEN, List.of(), List.of(), List.of(), 0);
            multiplexer.call(createCall(empty), (result, failure) -> {});
        }
        abandon().forEach(ShardFeed::reset);
    }

    /** Empties the stream without notifying the leader, and returns the shards that it had. */
    private List<ShardFeed> abandon() {
        List<ShardFeed> released = List.copyOf(feeds);
        released.forEach(feed -> feed.stream = null);
        feeds.clear();
        unsentFeeds.clear();
        targets.clear();
        unsentTargets.clear();
        token = PollStream.NO_TOKEN;
        inFlight = null;
        generation++;
        return released;
    }
}
