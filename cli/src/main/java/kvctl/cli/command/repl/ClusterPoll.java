package kvctl.cli.command.repl;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import kvctl.cli.core.shell.Settings;
import kvctl.cli.core.shell.Target;
import kvctl.cli.core.syntax.Words;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.Scan;
import kvctl.cluster.view.ClusterView;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.text.Bytes;
import kvctl.text.UserException;

/**
 * Polls the cluster on a background thread, so that the REPL's prompt, completion and notices never block on the
 * cluster. The poller uses its own connection. {@link #latest} and {@link #keys} may be called from any thread.
 */
final class ClusterPoll implements AutoCloseable {
    private static final long EVERY_MS = 700;
    private static final long REQUEST_MS = 600;
    private static final long KEYS_FRESH_MS = 1_000;

    private final Map<String, String> env;
    private final Consumer<List<String>> looked;
    private final Thread thread;
    private volatile Settings settings;
    private volatile Seen latest = new Seen(null, null, 0);
    private volatile KvClient client;
    private volatile boolean closed;
    private volatile Keys keys;
    private volatile Target target;
    private boolean lost;

    /**
     * The result of one poll of the cluster.
     *
     * @param name the name of the cluster, or null if no cluster is running
     * @param view the state of the cluster, or null if no node responded
     * @param atNs the time of the poll, from {@link System#nanoTime}
     */
    record Seen(String name, ClusterView view, long atNs) {
        long ageMs() {
            return (System.nanoTime() - atNs) / 1_000_000;
        }
    }

    private record Keys(String prefix, List<byte[]> found, long atNs) {}

    /**
     * Creates the poller and starts its thread.
     *
     * @param changeListener called on the polling thread after each poll with a description of each change, often an
     *     empty list
     */
    ClusterPoll(Map<String, String> env, Settings settings, Consumer<List<String>> looked) {
        this.env = env;
        this.settings = settings;
        this.looked = looked;
        this.thread = new Thread(this::run, "kvctl-poll");
        thread.setDaemon(true);
        thread.start();
    }

    Seen latest() {
        return latest;
    }

    /** Returns whether the polled cluster is a local cluster with no running process. */
    boolean isDown() {
        Target now = target;
        return now != null && now.isDown();
    }

    /** Switches to the cluster that the given settings select, starting with the next poll. */
    void follow(Settings newSettings) {
        settings = newSettings;
    }

    /**
     * Returns up to {@code limit} keys that start with the prefix, for tab completion. Returns an empty list if the
     * scan fails or takes longer than {@code waitMs}. The last result is cached briefly.
     */
    List<byte[]> keys(String prefix, int limit, long waitMs) {
        Keys known = keys;
        if (known != null
                && known.prefix().equals(prefix)
                && (System.nanoTime() - known.atNs()) / 1_000_000 < KEYS_FRESH_MS) {
            return known.found();
        }
        KvClient open = client;
        if (open == null) {
            return List.of();
        }
        try {
            List<byte[]> found = new ArrayList<>();
            Scan scan = open.scan(Bytes.of(prefix), new byte[0], limit);
            long deadlineNs = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(waitMs);
            List<Response.Row> page;
            do { // One page at a time, because the values may be large.
                page = scan.next().get(deadlineNs - System.nanoTime(), TimeUnit.NANOSECONDS);
                page.forEach(row -> found.add(row.key()));
            } while (!page.isEmpty());
            keys = new Keys(prefix, found, System.nanoTime());
            return found;
        } catch (ExecutionException | TimeoutException e) {
            return List.of();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return List.of();
        }
    }

    private void run() {
        while (!closed) {
            try {
                look();
            } catch (RuntimeException e) {
                latest = new Seen(latest.name(), null, System.nanoTime());
            }
            synchronized (this) {
                notifyAll();
                try {
                    if (!closed) {
                        wait(EVERY_MS);
                    }
                } catch (InterruptedException e) {
                    return;
                }
            }
        }
    }

    /**
     * Waits up to {@code timeoutMs} until a poll has either received a response from the cluster or found that no
     * cluster is running.
     */
    synchronized void awaitFirst(long ms) {
        long end = System.nanoTime() + ms * 1_000_000;
        try {
            while ((latest.atNs() == 0 || latest.name() != null && latest.view() == null) && System.nanoTime() < end) {
                wait(Math.max(1, (end - System.nanoTime()) / 1_000_000));
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void look() {
        Target now;
        try {
            now = Target.find(env, settings);
        } catch (UserException e) {
            now = null;
        }
        if (now == null || !now.equals(target)) {
            disconnect();
            target = now;
            client = now == null ? null : now.connect(REQUEST_MS);
        }
        ClusterView before = latest.view();
        ClusterView view = target == null ? null : ask(before == null ? null : before.map());
        latest = new Seen(target == null ? null : target.name(), view, System.nanoTime());
        looked.accept(news(before, view));
    }

    private ClusterView ask(ShardMap known) {
        try {
            CompletableFuture<ClusterView> asked = ClusterView.ask(client, known);
            return asked.get(3 * REQUEST_MS, TimeUnit.MILLISECONDS);
        } catch (ExecutionException | CompletionException | TimeoutException e) {
            return null;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return null;
        }
    }

    private List<String> news(ClusterView before, ClusterView now) {
        List<String> news = new ArrayList<>();
        boolean answers = now != null && now.up() > 0;
        if (before != null && before.up() > 0 && !answers && !lost) {
            lost = true;
            news.add("connection lost: no node responds; trying again");
            return news;
        }
        if (lost && answers) {
            lost = false;
            news.add("connected again: " + now.up() + " of " + now.nodes().size() + " nodes respond");
            return news;
        }
        if (before == null
                || now == null
                || lost
                || !before.map().clusterId().equals(now.map().clusterId())) {
            return news;
        }
        for (ClusterView.Node node : now.nodes()) {
            ClusterView.Node old = before.node(node.place().nodeId());
            if (old != null && old.isUp() != node.isUp()) {
                news.add(node.place().name() + (node.isUp() ? " is back" : why(node.problem())));
            }
        }
        for (ShardMap.Group group : now.map().groups()) {
            leaderNews(before, now, group, news);
        }
        moveNews(before.map(), now.map(), news);
        return news;
    }

    private static void moveNews(ShardMap before, ShardMap now, List<String> news) {
        if (now.revision() <= before.revision()) {
            return; // The shard map is not newer. This poll may have been served by another node whose map is stale.
        }
        if (now.number() > before.number()) {
            news.add("configuration " + now.number() + ": "
                    + (now.moves() == 0 ? "in force" : Words.count(now.moves(), "shard") + " to move"));
        } else if (now.moves() == 0 && before.moves() > 0) {
            news.add("configuration " + now.number() + ": all shards have moved");
        }
    }

    private static String why(KvException problem) {
        return problem.code() == KvException.Code.UNREACHABLE ? " is down" : " does not respond";
    }

    private static void leaderNews(ClusterView before, ClusterView now, ShardMap.Group group, List<String> news) {
        ClusterView.Node old = before.leader(group.groupId());
        ClusterView.Node leader = now.leader(group.groupId());
        String from = old == null ? "none" : old.place().name();
        String to = leader == null ? "none" : leader.place().name();
        if (from.equals(to)) {
            return;
        }
        NodeStatus.Replica led = leader == null ? null : leader.replica(group.groupId());
        String term = led == null ? "" : " (term " + led.term() + ")";
        news.add(group.name() + ": leader " + from + " -> " + to + term);
    }

    private void disconnect() {
        KvClient old = client;
        client = null;
        lost = false;
        latest = new Seen(null, null, 0);
        if (old != null) {
            old.close();
        }
    }

    @Override
    public void close() {
        synchronized (this) {
            closed = true;
            notifyAll();
        }
        thread.interrupt();
        KvClient open = client;
        if (open != null) {
            open.close();
        }
    }
}
