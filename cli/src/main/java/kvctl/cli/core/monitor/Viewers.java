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
import kvctl.cli.core.monitor.LiveCluster.Happened;
import kvctl.protocol.ShardMap;

/** Broadcasts server-sent events to the open web UIs, with a bounded queue for each. */
public final class Viewers {
    private final List<Viewer> viewers = new CopyOnWriteArrayList<>();

    /** The latest event of each kind that must be replayed to every newly opened web UI. */
    private final Map<String, String> standing = new HashMap<>();

    private ShardMap shownMap;

    /** The subscription of one open web UI. */
    public static final class Viewer {
        private static final int WAITING_MOST = 100;

        private final BlockingQueue<String> waiting = new ArrayBlockingQueue<>(WAITING_MOST);
        private final Predicate<String> mayRead;
        private volatile boolean isLost;
        private boolean isNew = true;

        private Viewer(Predicate<String> mayRead) {
            this.mayRead = mayRead;
        }

        /** Waits for the next event and returns it, or null if none arrives within the timeout. */
        public String next(long waitMs) throws InterruptedException {
            return waiting.poll(waitMs, TimeUnit.MILLISECONDS);
        }

        /**
         * Returns whether the event queue overflowed because the browser reads too slowly. The browser must then
         * reconnect.
         */
        public boolean isLost() {
            return isLost;
        }

        /**
         * Queues an event. On overflow the queue is cleared to free its memory, because it can take minutes to detect
         * that a browser has lost its network connection.
         */
        private void send(String message) {
            isLost = isLost || !waiting.offer(message);
            if (isLost) {
                waiting.clear();
            }
        }
    }

    /** Formats a server-sent event. Callers share the result among viewers, of which there may be hundreds. */
    private static String message(String kind, String data) {
        return "event: " + kind + "\ndata: " + data + "\n\n";
    }

    /**
     * Subscribes a web UI and sends it the retained events.
     *
     * @param mayRead decides which log entry texts the web UI may see
     */
    public synchronized Viewer open(Predicate<String> mayRead) {
        Viewer viewer = new Viewer(mayRead);
        standing.values().forEach(viewer::send);
        viewers.add(viewer);
        return viewer;
    }

    public void close(Viewer viewer) {
        viewers.remove(viewer);
    }

    boolean isEmpty() {
        return viewers.isEmpty();
    }

    /**
     * Sends an event to all web UIs and retains it for those that are opened later.
     *
     * @param data single-line JSON
     */
    public synchronized void tell(String kind, String data) {
        standing.put(kind, message(kind, data));
        viewers.forEach(viewer -> viewer.send(standing.get(kind)));
    }

    /** Reports to all web UIs the error that keeps the visualization from updating. */
    void broken(String why) {
        viewers.forEach(viewer -> viewer.send(message("broken", SnapshotJson.line(why))));
    }

    /**
     * Sends a snapshot to all web UIs, preceded by the shard map if it changed and by the events that they have not
     * seen.
     *
     * @param newEvents the events in the snapshot that have not been published before
     */
    public synchronized void show(ClusterSnapshot now, Collection<Happened> fresh) {
        if (shownMap == null || now.map().revision() != shownMap.revision()) {
            shownMap = now.map();
            tell("map", SnapshotJson.map(now.cluster(), shownMap));
        }
        Map<Predicate<String>, String> news = new HashMap<>();
        Map<Predicate<String>, String> moments = new HashMap<>();
        for (Viewer viewer : viewers) {
            if (viewer.isNew) {
                viewer.send(message("news", SnapshotJson.news(now.past(), viewer.mayRead)));
            } else if (!fresh.isEmpty()) {
                viewer.send(
                        news.computeIfAbsent(viewer.mayRead, may -> message("news", SnapshotJson.news(fresh, may))));
            }
            viewer.isNew = false;
            viewer.send(moments.computeIfAbsent(
                    viewer.mayRead,
                    may -> message("moment", SnapshotJson.moment(now, System.currentTimeMillis(), may))));
        }
    }

    /** Forces the next shard map to be sent regardless of its revision, because it belongs to a different cluster. */
    synchronized void forgetMap() {
        shownMap = null;
    }
}
