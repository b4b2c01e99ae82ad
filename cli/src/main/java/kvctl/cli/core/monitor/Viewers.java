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

/** The pages that are open, and the server-sent events that wait for each. */
public final class Viewers {
    private final List<Viewer> viewers = new CopyOnWriteArrayList<>();

    /** The last event of each kind that a page needs whenever it is opened. */
    private final Map<String, String> standing = new HashMap<>();

    private ShardMap shownMap;

    /** One page. */
    public static final class Viewer {
        private static final int WAITING_MOST = 100;

        private final BlockingQueue<String> waiting = new ArrayBlockingQueue<>(WAITING_MOST);
        private final Predicate<String> mayRead;
        private volatile boolean isLost;
        private boolean isNew = true;

        private Viewer(Predicate<String> mayRead) {
            this.mayRead = mayRead;
        }

        /** The next message; null: none came in that time. */
        public String next(long waitMs) throws InterruptedException {
            return waiting.poll(waitMs, TimeUnit.MILLISECONDS);
        }

        /** The page reads too slowly, and has to begin anew. */
        public boolean isLost() {
            return isLost;
        }

        /** A page whose network is gone is noticed only minutes later; until then it holds no memory. */
        private void send(String message) {
            isLost = isLost || !waiting.offer(message);
            if (isLost) {
                waiting.clear();
            }
        }
    }

    /** Made once for all pages, which may be hundreds. */
    private static String message(String kind, String data) {
        return "event: " + kind + "\ndata: " + data + "\n\n";
    }

    /** @param mayRead which texts of entries the page is shown */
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

    /** Tells all pages, also those that are opened later. @param data JSON in one line */
    public synchronized void tell(String kind, String data) {
        standing.put(kind, message(kind, data));
        viewers.forEach(viewer -> viewer.send(standing.get(kind)));
    }

    /** Tells the pages why the picture stands still. */
    void broken(String why) {
        viewers.forEach(viewer -> viewer.send(message("broken", SnapshotJson.line(why))));
    }

    /** @param fresh the part of the moment's past that was not shown before */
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

    /** The next map is of another cluster, whatever its revision. */
    synchronized void forgetMap() {
        shownMap = null;
    }
}
