package kvctl.cli.command.repl;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.cluster.local.StarvationDetector;
import kvctl.cluster.view.ClusterState;
import kvctl.cluster.view.Deadline;
import kvctl.cluster.view.Poll;
import kvctl.cluster.view.Time;
import kvctl.node.health.GroupDiagnosis;
import kvctl.ops.GlobalSettings;
import kvctl.ops.Target;
import kvctl.ops.diagnosis.ClusterDiagnoser;
import kvctl.ops.diagnosis.Diagnosis;
import kvctl.ops.diagnosis.DiagnosisText;
import kvctl.ops.monitor.PollingLoop;
import kvctl.protocol.ShardMap;
import kvctl.text.UserException;
import kvctl.text.Words;
import org.jspecify.annotations.Nullable;

/**
 * Polls the cluster on a background thread, so that the REPL's prompt, completion and notices do not depend on a
 * responsive cluster. The poller uses its own connection. {@link #latest} and {@link #cachedKeys} may be called from any thread.
 */
final class ReplClusterPoller implements CompletionSource, AutoCloseable {
    static final String MIGRATION_NOTICE_PREFIX = "configuration ";

    private static final long POLL_INTERVAL_MS = 700;

    /** The time that a node gets before it is reported, because its status may be queued behind several slow disk syncs. */
    private static final long SLOW_NODE_TIMEOUT_MS = 3_000;

    private static final long REFRESH_CHECK_INTERVAL_MS = 5;
    private static final long KEY_CACHE_TTL_MS = 1_000;
    private static final long KEY_LOOKUP_TIMEOUT_MS = 500;

    private final Map<String, String> env;
    private final Consumer<List<String>> changeListener;
    private final PollingLoop loop =
            PollingLoop.withFixedDelay("kvctl-poll", POLL_INTERVAL_MS, this::pollAndWakeWaiters);
    private final AtomicReference<CompletableFuture<Void>> pendingRefresh = new AtomicReference<>();
    private volatile GlobalSettings settings;
    private volatile PollResult latest = new PollResult(null, null, null, 0);
    private volatile CachedKeys cachedKeys;
    private boolean connectionLost;
    private final NodeStateNotices nodeNotices = new NodeStateNotices();

    /**
     * The result of one poll of the cluster.
     *
     * @param name the name of the cluster, or null if no cluster is running
     * @param view the state of the cluster, or null if no node responded
     * @param diagnosis the diagnosis of the view, or null if there is no view
     * @param atNs the time of the poll, from {@link System#nanoTime}
     */
    record PollResult(
            @Nullable String name,
            @Nullable ClusterState view,
            @Nullable Diagnosis diagnosis,
            long atNs) {
        /** Returns whether the cluster's first poll is still running, so that this result says nothing about it. */
        boolean isPending() {
            return atNs == 0;
        }

        long ageMs() {
            return (System.nanoTime() - atNs) / 1_000_000;
        }
    }

    private record CachedKeys(String prefix, KeyCompletions found, long atNs) {}

    /**
     * Creates the poller and starts its thread.
     *
     * @param changeListener called on the polling thread after each poll with a description of each change, often an
     *     empty list
     */
    ReplClusterPoller(Map<String, String> env, GlobalSettings settings, Consumer<List<String>> changeListener) {
        this.env = env;
        this.settings = settings;
        this.changeListener = changeListener;
        loop.start();
    }

    PollResult latest() {
        return latest;
    }

    /** Returns whether the polled cluster is a local cluster with no running process. */
    boolean isLocalClusterStopped() {
        Target currentTarget = loop.target();
        return currentTarget != null && currentTarget.isDown();
    }

    /** Switches to the cluster that the given settings select, starting with the next poll. */
    void switchCluster(GlobalSettings newSettings) {
        settings = newSettings;
    }

    @Override
    public @Nullable String clusterName() {
        return latest.name();
    }

    @Override
    public @Nullable ClusterState view() {
        return latest.view();
    }

    /** Caches the last result briefly, and waits at most {@value #KEY_LOOKUP_TIMEOUT_MS} ms for the cluster. */
    @Override
    public KeyCompletions findKeys(String prefix) {
        CachedKeys cached = cachedKeys;
        if (cached != null
                && cached.prefix().equals(prefix)
                && (System.nanoTime() - cached.atNs()) / 1_000_000 < KEY_CACHE_TTL_MS) {
            return cached.found();
        }
        KvClient currentClient = loop.client();
        if (currentClient == null) {
            return KeyCompletions.NONE;
        }
        KeyCompletions found = KeySampler.sample(currentClient, prefix, KEY_LOOKUP_TIMEOUT_MS);
        if (!found.entries().isEmpty()) {
            cachedKeys = new CachedKeys(prefix, found, System.nanoTime());
        }
        return found;
    }

    private void pollAndWakeWaiters() {
        CompletableFuture<Void> refresh = pendingRefresh.getAndSet(null);
        try {
            pollOnce();
        } catch (RuntimeException e) {
            latest = new PollResult(latest.name(), null, null, System.nanoTime());
        }
        synchronized (this) {
            notifyAll();
        }
        if (refresh != null) {
            refresh.complete(null);
        }
    }

    /**
     * Requests a new poll and waits until its result and notices have been delivered, for up to {@code timeoutMs}, or
     * longer while the nodes are starved of CPU time.
     */
    void refresh(long timeoutMs) {
        Target target = loop.target();
        BooleanSupplier isStarved = target == null || target.dir() == null
                ? () -> false
                : new StarvationDetector(target.dir())::isClusterStarved;
        Deadline deadline = new Deadline(Time.REAL, timeoutMs, Time.FOREVER_MS, isStarved, () -> {});
        CompletableFuture<Void> done = new CompletableFuture<>();
        pendingRefresh.set(done);
        loop.pollNow();
        Poll.until(Time.FOREVER_MS, REFRESH_CHECK_INTERVAL_MS, () -> done.isDone() || deadline.hasPassed());
    }

    /**
     * Waits up to {@code timeoutMs} until a poll has either received a response from the cluster or found that no
     * cluster is running.
     */
    synchronized void awaitFirstResult(long timeoutMs) {
        long deadlineNs = System.nanoTime() + timeoutMs * 1_000_000;
        try {
            while ((latest.isPending() || latest.name() != null && latest.view() == null)
                    && System.nanoTime() < deadlineNs) {
                wait(Math.max(1, (deadlineNs - System.nanoTime()) / 1_000_000));
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void pollOnce() {
        Target target;
        try {
            target = Target.resolve(env, settings);
        } catch (UserException e) {
            target = null;
        }
        if (loop.connect(target, ClusterState.NODE_TIMEOUT_MS)) {
            connectionLost = false;
            latest = new PollResult(null, null, null, 0);
        }
        PollResult before = latest;
        latest = target == null ? new PollResult(null, null, null, System.nanoTime()) : fetch(target, before.view());
        changeListener.accept(describeChanges(before, latest));
    }

    private PollResult fetch(Target target, @Nullable ClusterState before) {
        ClusterDiagnoser diagnoser = ClusterDiagnoser.of(target.dir());
        ShardMap known = before == null ? null : before.map();
        ClusterState view = fetchView(diagnoser, known, ClusterState.NODE_TIMEOUT_MS);
        if (view != null && before != null && hasNewlySlowNode(diagnoser, before, view)) {
            view = fetchView(diagnoser, known, SLOW_NODE_TIMEOUT_MS);
        }
        Diagnosis diagnosis = view == null ? null : awaitOrNull(diagnoser.diagnose(loop.client(), view));
        return new PollResult(target.name(), diagnosis == null ? null : view, diagnosis, System.nanoTime());
    }

    private @Nullable ClusterState fetchView(ClusterDiagnoser diagnoser, @Nullable ShardMap known, long timeoutMs) {
        KvClient client = loop.client();
        client.setRequestTimeout(Duration.ofMillis(timeoutMs)); // It also limits a request that has its own timeout.
        return awaitOrNull(diagnoser.fetchView(client, known, timeoutMs));
    }

    /** Returns whether a node has missed this poll's timeout after responding to the previous poll, and is not paused. */
    private static boolean hasNewlySlowNode(ClusterDiagnoser diagnoser, ClusterState before, ClusterState now) {
        return now.nodes().stream()
                .filter(node -> !node.isUp() && node.problem().code() == KvException.Code.TIMED_OUT)
                .filter(node -> !diagnoser.isPaused(node.info().name()))
                .map(node -> before.node(node.info().nodeId()))
                .anyMatch(old -> old != null && old.isUp());
    }

    private static <T> @Nullable T awaitOrNull(CompletableFuture<T> future) {
        try {
            return future.get();
        } catch (ExecutionException | CompletionException e) {
            return null;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return null;
        }
    }

    private List<String> describeChanges(PollResult previous, PollResult current) {
        ClusterState before = previous.view();
        ClusterState now = current.view();
        List<String> notices = new ArrayList<>();
        long nowMs = System.nanoTime() / 1_000_000;
        if (now != null) {
            List<String> members =
                    now.map().nodes().stream().map(ShardMap.Node::name).toList();
            nodeNotices.updateMembers(now.map().clusterId(), members, nowMs);
        }
        boolean isReachable = now != null && now.upNodeCount() > 0;
        if (before != null && before.upNodeCount() > 0 && !isReachable && !connectionLost) {
            connectionLost = true;
            boolean isPaused =
                    current.diagnosis() != null && current.diagnosis().areAllNodesPaused();
            notices.add(isPaused ? "all nodes are paused" : "connection lost: no node responds; retrying");
            return notices;
        }
        if (connectionLost && isReachable) {
            connectionLost = false;
            notices.add("connected again: " + now.upNodeCount() + " of "
                    + now.nodes().size() + " nodes respond");
            return notices;
        }
        if (before == null
                || now == null
                || connectionLost
                || !before.map().clusterId().equals(now.map().clusterId())) {
            return notices;
        }
        notices.addAll(nodeNotices.describeChanges(previous.diagnosis(), current.diagnosis(), nowMs));
        DiagnosisText.groupBy(
                        current.diagnosis().groups(), group -> describeLeaderChange(previous.diagnosis(), now, group))
                .forEach((change, groups) -> notices.add(DiagnosisText.list(
                                groups.stream().map(GroupDiagnosis::name).toList(), "and")
                        + ": " + change));
        addMigrationNotices(before.map(), now.map(), notices);
        return notices;
    }

    private static void addMigrationNotices(ShardMap before, ShardMap now, List<String> notices) {
        if (now.revision() <= before.revision()) {
            return; // The shard map is not newer. This poll may have been served by another node whose map is stale.
        }
        if (now.number() > before.number()) {
            notices.add(MIGRATION_NOTICE_PREFIX + now.number() + ": "
                    + (now.moves() == 0 ? "in effect" : Words.formatCount(now.moves(), "shard") + " to move"));
        } else if (now.moves() == 0 && before.moves() > 0) {
            notices.add(MIGRATION_NOTICE_PREFIX + now.number() + ": all shards have moved");
        }
    }

    /** Describes how a group's leader has changed, or returns null if it has not. */
    private static @Nullable String describeLeaderChange(Diagnosis before, ClusterState now, GroupDiagnosis group) {
        int groupId = group.group().groupId();
        int oldId = before.group(groupId) == null ? 0 : before.group(groupId).leaderId();
        if (oldId == group.leaderId()) {
            return null;
        }
        ClusterState.Node leader = now.node(group.leaderId());
        if (leader == null
                && now.leader(groupId) != null
                && now.leader(groupId).info().nodeId() == oldId) {
            return "leader " + before.map().nodeName(oldId) + " has lost its majority";
        }
        oldId = oldId == 0 && before.group(groupId) != null ? before.actingLeaderId(before.group(groupId)) : oldId;
        if (oldId == group.leaderId()) {
            return "leader " + before.map().nodeName(oldId) + " has a majority";
        }
        return "leader " + (oldId == 0 ? "none" : before.map().nodeName(oldId)) + " -> "
                + (leader == null
                        ? "none"
                        : leader.info().name()
                                + (leader.isUp()
                                        ? " (term " + leader.replica(groupId).term() + ")"
                                        : ""));
    }

    @Override
    public void close() {
        loop.close();
    }
}
