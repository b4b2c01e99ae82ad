package kvctl.cli.core.monitor;

import java.io.UncheckedIOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import kvctl.cli.core.shell.Target;
import kvctl.client.KvClient;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.NodeRun;
import kvctl.cluster.local.ProgramHostDir;
import kvctl.protocol.NodeSight;
import kvctl.protocol.ShardMap;
import kvctl.text.UserException;

/**
 * Polls all nodes of a cluster ten times a second and merges their responses into snapshots for the open web UIs and
 * for the {@linkplain #setListener listener}. No node is polled while there are no subscribers.
 *
 * <p>All work runs on one dedicated thread, except for the callbacks that receive the nodes' responses.
 */
public final class LiveCluster implements AutoCloseable {
    private static final long EVERY_MS = 100;
    private static final int MAP_EVERY = 3;
    private static final int THOROUGHLY_EVERY = 10;
    private static final int FIND_EVERY = 20;
    private static final int PAST_MOST = 600;

    /** The time after which a node counts as unresponsive. A healthy node responds within a few milliseconds. */
    private static final long SILENT_MS = 400;

    private final Supplier<Target> find;
    private final ScheduledExecutorService clock = Executors.newSingleThreadScheduledExecutor(LiveCluster::thread);
    private final Viewers viewers = new Viewers();
    private final Map<Integer, LiveNode> nodes = new ConcurrentHashMap<>();
    private final Map<Integer, String> states = new ConcurrentHashMap<>();
    private final ConcurrentLinkedQueue<Happened> news = new ConcurrentLinkedQueue<>();
    private final ArrayDeque<Happened> past = new ArrayDeque<>();
    private volatile Target target;
    private TrafficWatch traffic;
    private KvClient client;
    private volatile ShardMap map;
    private volatile Consumer<ClusterSnapshot> watcher;
    private long ticks;

    /** An event together with the id of the node on which it occurred. */
    public record Happened(int nodeId, NodeSight.Event event) {}

    /**
     * Creates a poller and starts its thread.
     *
     * @param targetResolver locates the cluster. It is called again when no node responds, because the cluster may
     *     restart at different addresses.
     */
    public LiveCluster(Supplier<Target> find) {
        this.find = find;
        this.target = find.get();
        this.client = target.connect(EVERY_MS * THOROUGHLY_EVERY);
        clock.scheduleAtFixedRate(this::tick, 0, EVERY_MS, TimeUnit.MILLISECONDS);
    }

    private static Thread thread(Runnable body) {
        Thread thread = new Thread(body, "kvctl-live");
        thread.setDaemon(true);
        return thread;
    }

    public Viewers viewers() {
        return viewers;
    }

    /** Returns the cluster's local directory, or null if the cluster does not run on this machine. */
    public ClusterDir dir() {
        return target.dir();
    }

    /** Sets the listener that receives every subsequent snapshot. It is called on the polling thread. */
    public void watch(Consumer<ClusterSnapshot> newWatcher) {
        watcher = newWatcher;
    }

    private void tick() {
        if (viewers.isEmpty() && watcher == null) {
            nodes.clear(); // The cached responses would be stale by the time the next subscriber arrives.
            states.clear();
            past.clear();
            traffic = null;
            return;
        }
        try {
            look();
        } catch (RuntimeException e) { // Report the failure, or the web UIs would freeze without explanation.
            viewers.broken(e.toString());
        }
    }

    private void look() {
        if (ticks % MAP_EVERY == 0 || map == null) {
            client.mapAsync().thenAccept(this::learn);
        }
        ShardMap known = map;
        if (known == null
                || ticks % FIND_EVERY == FIND_EVERY - 1
                        && nodes.values().stream().allMatch(this::isGone)) {
            findAgain();
        }
        if (known != null) {
            boolean thoroughly = ticks % THOROUGHLY_EVERY == 0;
            boolean moving = known.moves() > 0 && ticks % MAP_EVERY == 0;
            for (ShardMap.Node place : known.nodes()) {
                int id = place.nodeId();
                nodes.computeIfAbsent(id, each -> new LiveNode(client, each))
                        .ask(
                                thoroughly,
                                moving,
                                !viewers.isEmpty(),
                                events -> events.forEach(event -> news.add(new Happened(id, event))));
            }
            nodes.keySet().removeIf(id -> known.nodes().stream().noneMatch(place -> place.nodeId() == id));
            show(known);
        }
        ticks++;
    }

    private void learn(ShardMap news) {
        ShardMap known = map;
        map = known == null || news.revision() >= known.revision() ? news : known;
    }

    private boolean isGone(LiveNode node) {
        return node.look() != null && node.look().sight() == null;
    }

    private void findAgain() {
        Target now;
        try {
            now = find.get();
        } catch (UserException e) {
            return; // The cluster no longer exists, but a new one may be started later.
        }
        if (!now.equals(target)) {
            client.close();
            target = now;
            client = now.connect(EVERY_MS * THOROUGHLY_EVERY);
            nodes.clear();
            map = null;
            traffic = null;
            viewers.forgetMap();
        }
    }

    private void show(ShardMap known) {
        known.nodes().forEach(this::noteState);
        List<Happened> fresh = new ArrayList<>();
        for (Happened each = news.poll(); each != null; each = news.poll()) {
            fresh.add(each);
            past.add(each);
        }
        while (past.size() > PAST_MOST) {
            past.remove();
        }
        Map<Integer, ClusterSnapshot.Seen> seen = new HashMap<>();
        nodes.forEach((id, node) -> seen.put(id, node.seen(states.getOrDefault(id, "up"))));
        ClusterSnapshot now = new ClusterSnapshot(target.name(), known, seen, List.copyOf(past), traffic(known));
        if (watcher != null) {
            watcher.accept(now);
        }
        if (!viewers.isEmpty()) {
            viewers.show(now, fresh);
        }
    }

    private Traffic traffic(ShardMap known) {
        if (viewers.isEmpty() || !known.isOfPrograms() || target.dir() == null) {
            return null;
        }
        traffic = traffic == null ? new TrafficWatch(ProgramHostDir.of(target.dir())) : traffic;
        return traffic.next(known.nodes().stream().map(ShardMap.Node::name).toList(), System.currentTimeMillis());
    }

    /** Records the node's state and emits an event if it changed, because a node cannot report its own failure. */
    private void noteState(ShardMap.Node place) {
        LiveNode node = nodes.get(place.nodeId());
        if (node.look() == null && node.silentMs() < SILENT_MS) {
            return; // The first poll of this node is still in flight.
        }
        String state = state(place, node);
        String before = states.put(place.nodeId(), state);
        if (before != null && !before.equals(state)) {
            // Use the time of the command that caused the change, so that the event sorts before its effects.
            long atMs = sinceMs(place, state).orElseGet(System::currentTimeMillis);
            NodeSight.Event event = new NodeSight.Event(0, atMs, "state", 0, 0, 0, 0, state);
            news.add(new Happened(place.nodeId(), event));
        }
    }

    /** Returns the time at which a local command put the node into the given state, or empty if no command did. */
    private Optional<Long> sinceMs(ShardMap.Node place, String state) {
        return Optional.ofNullable(target.dir())
                .flatMap(dir -> dir.run(place.name()))
                .filter(run -> run.state().text().equals(state))
                .map(NodeRun::sinceMs);
    }

    /**
     * Determines a node's state: {@code up}, {@code older}, the process state that a local command recorded (such as
     * {@code killed}), {@code starting}, {@code silent} or {@code down}.
     */
    private String state(ShardMap.Node place, LiveNode node) {
        NodePollResult look = node.look();
        if (look != null && look.sight() != null && node.silentMs() < SILENT_MS) {
            return look.older() ? "older" : "up";
        }
        ClusterDir dir = target.dir();
        try {
            NodeRun.State local = dir == null ? NodeRun.State.RUNNING : dir.state(place.name());
            if (local != NodeRun.State.RUNNING) {
                return local.text();
            }
        } catch (UncheckedIOException e) {
            return "down"; // The node's process record is being written, or was deleted together with the cluster.
        }
        boolean refuses = look != null && look.sight() == null && !look.isSilent();
        String before = states.get(place.nodeId());
        boolean wasGone = before != null
                && !Set.of("up", "older", "silent", "paused", "down").contains(before);
        if (dir != null && wasGone) {
            return "starting"; // The node has a new process that has not responded yet.
        }
        boolean isResumed = "paused".equals(before)
                && System.currentTimeMillis() - sinceMs(place, "running").orElse(0L) < SILENT_MS;
        return refuses ? "down" : isResumed ? before : "silent";
    }

    @Override
    public void close() {
        clock.shutdownNow();
        client.close();
    }
}
