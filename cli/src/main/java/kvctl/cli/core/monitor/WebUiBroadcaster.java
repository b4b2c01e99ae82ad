package kvctl.cli.core.monitor;

import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import kvctl.cli.core.monitor.ClusterPoller.NodeEvent;
import kvctl.protocol.ShardMap;
import org.jspecify.annotations.Nullable;

/** Broadcasts server-sent events to the open web UIs, with a bounded queue for each. */
public final class WebUiBroadcaster {
    private final List<Subscriber> viewers = new CopyOnWriteArrayList<>();

    /** The latest event of each kind that must be replayed to every newly opened web UI. */
    private final Map<String, String> retainedEvents = new HashMap<>();

    private @Nullable ShardMap publishedMap;

    /** The subscription of one open web UI. */
    public static final class Subscriber {
        private static final int MAX_QUEUED_EVENTS = 100;

        private final BlockingQueue<String> queue = new ArrayBlockingQueue<>(MAX_QUEUED_EVENTS);
        private final Predicate<String> mayRead;
        private volatile boolean hasOverflowed;
        private boolean isNew = true;

        private Subscriber(Predicate<String> mayRead) {
            this.mayRead = mayRead;
        }

        /** Waits for the next event and returns it, or null if none arrives within the timeout. */
        public @Nullable String pollEvent(long timeoutMs) throws InterruptedException {
            return queue.poll(timeoutMs, TimeUnit.MILLISECONDS);
        }

        /**
         * Returns whether the event queue overflowed because the browser reads too slowly. The browser must then
         * reconnect.
         */
        public boolean hasOverflowed() {
            return hasOverflowed;
        }

        /**
         * Queues an event. On overflow the queue is cleared to free its memory, because it can take minutes to detect
         * that a browser has lost its network connection.
         */
        private void enqueueEvent(String message) {
            hasOverflowed = hasOverflowed || !queue.offer(message);
            if (hasOverflowed) {
                queue.clear();
            }
        }
    }

    /** Formats a server-sent event. Callers share the result among viewers, of which there may be hundreds. */
    private static String formatServerSentEvent(String kind, String data) {
        return "event: " + kind + "\ndata: " + data + "\n\n";
    }

    /**
     * Subscribes a web UI and sends it the retained events, which are the latest event of each kind kept for new
     * subscribers.
     *
     * @param mayRead decides which log entry texts the web UI may see
     */
    public synchronized Subscriber subscribe(Predicate<String> mayRead) {
        Subscriber viewer = new Subscriber(mayRead);
        retainedEvents.values().forEach(viewer::enqueueEvent);
        viewers.add(viewer);
        return viewer;
    }

    public void unsubscribe(Subscriber viewer) {
        viewers.remove(viewer);
    }

    boolean hasNoSubscribers() {
        return viewers.isEmpty();
    }

    /**
     * Sends an event to all web UIs and retains it for those that are opened later.
     *
     * @param data single-line JSON
     */
    public synchronized void publishAndRetain(String kind, String data) {
        retainedEvents.put(kind, formatServerSentEvent(kind, data));
        viewers.forEach(viewer -> viewer.enqueueEvent(retainedEvents.get(kind)));
    }

    /** Reports to all web UIs the error that keeps the visualization from updating. */
    void publishError(String reason) {
        viewers.forEach(viewer ->
                viewer.enqueueEvent(formatServerSentEvent("broken", SnapshotJsonEncoder.encodeString(reason))));
    }

    /**
     * Sends a snapshot to all web UIs, preceded by the shard map if it changed and by the events that they have not
     * seen.
     *
     * @param newEvents the events in the snapshot that have not been published before
     */
    public synchronized void publishSnapshot(ClusterSnapshot snapshot, Collection<NodeEvent> newEvents) {
        if (publishedMap == null || snapshot.map().revision() != publishedMap.revision()) {
            publishedMap = snapshot.map();
            publishAndRetain(
                    "map",
                    ShardsJsonEncoder.extendShardMap(
                            SnapshotJsonEncoder.encodeShardMap(snapshot.cluster(), publishedMap), publishedMap));
        }
        Map<Predicate<String>, String> encodedEvents = new HashMap<>();
        Map<Predicate<String>, String> encodedSnapshots = new HashMap<>();
        for (Subscriber viewer : viewers) {
            if (viewer.isNew) {
                viewer.enqueueEvent(formatServerSentEvent(
                        "news", SnapshotJsonEncoder.encodeEvents(snapshot.recentEvents(), viewer.mayRead)));
            } else if (!newEvents.isEmpty()) {
                viewer.enqueueEvent(encodedEvents.computeIfAbsent(
                        viewer.mayRead,
                        filter -> formatServerSentEvent("news", SnapshotJsonEncoder.encodeEvents(newEvents, filter))));
            }
            viewer.isNew = false;
            viewer.enqueueEvent(encodedSnapshots.computeIfAbsent(
                    viewer.mayRead,
                    filter -> formatServerSentEvent(
                            "moment",
                            ShardsJsonEncoder.extendSnapshot(
                                    SnapshotJsonEncoder.encodeSnapshot(snapshot, System.currentTimeMillis(), filter),
                                    snapshot))));
        }
    }

    /** Forces the next shard map to be sent regardless of its revision, because it belongs to a different cluster. */
    synchronized void forceShardMapResend() {
        publishedMap = null;
    }
}
