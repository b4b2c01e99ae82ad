package kvctl.node.sim;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.ToLongFunction;
import java.util.random.RandomGenerator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import kvctl.check.TxnOperation;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.Watch;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Shards;
import kvctl.sim.SeedResult;
import kvctl.sim.Simulation;
import org.jspecify.annotations.Nullable;

/**
 * A simulated program that runs a watch for a whole run and records the events that it receives. It occasionally closes
 * the watch, pauses, and resumes from its last position with a new one. If a watch is lost, the client starts a new one
 * at the current version, which leaves a gap in the record. A slow one now and then stops reading for a while.
 */
final class WatchRecorder {
    private static final long RETRY_DELAY_US = 20_000;
    private static final long MEAN_PAUSE_US = 100_000;
    private static final int MEAN_EVENTS_PER_PAUSE = 40;
    private static final int MEAN_EVENTS_PER_STALL = 15;
    private static final Pattern HISTORY_START_PATTERN = Pattern.compile("Shard (\\d+) .* only those after (\\d+)");

    /** The watch events of one shard version, and the time at which they were received. */
    record EventBatch(List<KeyEvent> eventsAt, long atNs) {}

    /**
     * A range of shard versions, from {@code after} (exclusive) to {@code upTo} (inclusive), for which the watch
     * delivered all events.
     */
    record VersionRange(int shard, long after, long upTo) {}

    private final SimKvCluster cluster;
    private final Simulation simulation;
    private final KvClient client;
    private final RandomGenerator random;
    private final KeyEvent.Scope scope;
    private final byte[] watched;
    private final boolean isSlow;
    private final int[] shards;
    private final List<NavigableMap<Long, EventBatch>> received = new ArrayList<>();
    private final List<VersionRange> completeRanges = new ArrayList<>();
    private Watch watch;

    /**
     * For each watched shard, the version since which the watch has delivered events without a gap. Null while no watch
     * is established.
     */
    private long @Nullable [] rangeStart;

    private boolean paused;
    private boolean finished;
    private long lostByRestart;
    private long lostBySnapshot;

    WatchRecorder(SimKvCluster cluster, KvClient client, KeyEvent.Scope scope, String watched, boolean isSlow) {
        this.cluster = cluster;
        this.simulation = cluster.simulation();
        this.client = client;
        this.isSlow = isSlow;
        this.random = simulation.newRandom("watch " + scope + watched + (isSlow ? " slow" : ""));
        this.scope = scope;
        this.watched = SimWorkload.toLatin1Bytes(watched);
        int all = cluster.shardMap().shardGroups().length;
        this.shards =
                watched.isEmpty() ? IntStream.range(0, all).toArray() : new int[] {Shards.forKey(this.watched, all)};
        IntStream.range(0, all).forEach(shard -> received.add(new TreeMap<>()));
    }

    void start() {
        watch = client.watch(scope, watched, null);
        watch.begun().whenComplete((unused, thrown) -> {
            if (thrown == null) {
                rangeStart = currentWatchPosition();
            }
            simulation.schedule(
                    thrown == null ? 0 : RETRY_DELAY_US, thrown == null ? this::requestNextEvents : this::start);
        });
    }

    private long[] currentWatchPosition() {
        return Arrays.stream(watch.position().split("\\."))
                .mapToLong(Long::parseLong)
                .toArray();
    }

    /**
     * Requests the next watch events. The result is handled in a separate simulation event, because a future's callback
     * would swallow a rule violation.
     */
    private void requestNextEvents() {
        watch.nextAsync()
                .whenComplete((events, thrown) -> simulation.schedule(0, () -> {
                    if (thrown == null) {
                        recordEvents(events);
                    } else {
                        onWatchLost(KvClient.failure(thrown));
                    }
                }));
    }

    private void recordEvents(List<KeyEvent> events) {
        KeyEvent first = events.get(0);
        NavigableMap<Long, EventBatch> shardEvents = received.get(shardOf(first.key()));
        RuleViolationException.throwUnless(
                shardEvents.ceilingKey(first.version()) == null,
                ClusterRule.WATCH_TELLS_ALL,
                "%s received version %d of shard %d twice or out of order",
                this,
                first.version(),
                shardOf(first.key()));
        shardEvents.put(first.version(), new EventBatch(events, simulation.nowUs() * 1000));
        if (isSlow && random.nextInt(MEAN_EVENTS_PER_STALL) == 0) {
            simulation.schedule(Simulation.sampleExponential(random, MEAN_PAUSE_US), this::requestNextEvents);
            return;
        }
        if (random.nextInt(MEAN_EVENTS_PER_PAUSE) > 0) {
            requestNextEvents();
            return;
        }
        String position = watch.position();
        paused = true;
        watch.close();
        simulation.schedule(Simulation.sampleExponential(random, MEAN_PAUSE_US), () -> resume(position));
    }

    private void resume(String position) {
        Watch next = client.watch(scope, watched, position);
        next.begun().whenComplete((unused, thrown) -> {
            if (thrown == null) {
                watch = next;
                paused = false;
                simulation.schedule(0, this::requestNextEvents);
            } else if (KvClient.failure(thrown).code() == KvException.Code.CONFLICT) {
                simulation.schedule(0, () -> onWatchLost(KvClient.failure(thrown)));
            } else {
                simulation.schedule(RETRY_DELAY_US, () -> resume(position));
            }
        });
    }

    /**
     * Handles a failed watch by checking that the failure is legitimate and starting a new watch. Events are kept in
     * memory, so a replica may be missing some only after a restart, after receiving a snapshot, or after evicting them.
     */
    private void onWatchLost(KvException failure) {
        if (finished) {
            return;
        }
        boolean restarted = cluster.servers().stream().anyMatch(server -> server.startCount() > 1);
        boolean isEvicted = isExplainedByEviction(failure);
        boolean legitimate = failure.code() == KvException.Code.CONFLICT
                && (restarted || isEvicted || cluster.coverageTracker().snapshotChunkCount() > 0);
        RuleViolationException.throwUnless(
                legitimate,
                ClusterRule.WATCH_TELLS_ALL,
                "%s failed with %s: %s",
                this,
                failure.code(),
                failure.getMessage());
        lostByRestart += restarted ? 1 : 0;
        lostBySnapshot += restarted || isEvicted ? 0 : 1;
        recordFullyWatchedVersionRanges();
        paused = false;
        start();
    }

    /**
     * Returns whether the history that a rejection reports starts after this watch's position, and a node has really
     * evicted the versions up to that start. Any node counts, because a migration passes a gap on to another group.
     */
    private boolean isExplainedByEviction(KvException failure) {
        Matcher matcher = HISTORY_START_PATTERN.matcher(failure.getMessage());
        if (!matcher.find()) {
            return false;
        }
        int shard = Integer.parseInt(matcher.group(1));
        long historyStart = Long.parseLong(matcher.group(2));
        return currentWatchPosition()[Arrays.binarySearch(shards, shard)] < historyStart
                && cluster.servers().stream().anyMatch(server -> server.hasEvictedWatchEvents(shard, historyStart));
    }

    private void recordFullyWatchedVersionRanges() {
        long[] rangeEnd = currentWatchPosition();
        for (int i = 0; i < shards.length; i++) {
            completeRanges.add(new VersionRange(shards[i], rangeStart[i], rangeEnd[i]));
        }
        rangeStart = null;
    }

    /**
     * Waits until the watch has delivered all events, then closes it. The cluster's data must no longer be changing.
     */
    void drainAndClose(long limitMs) {
        cluster.await("delivery of the last events to " + this, this::isCaughtUp, limitMs);
        // Let the last watch events reach this client. They may make it pause its watch, so wait again.
        cluster.runFor(1);
        cluster.await("resumption of " + this, this::isCaughtUp, limitMs);
        finished = true;
        recordFullyWatchedVersionRanges();
        watch.close();
    }

    private boolean isCaughtUp() {
        if (rangeStart == null || paused) {
            return false;
        }
        long[] position = currentWatchPosition();
        return IntStream.range(0, shards.length)
                .allMatch(i ->
                        position[i] == cluster.mostAdvancedReplica(shards[i]).shardVersion(shards[i]));
    }

    // --- recorded events ---

    int shardOf(byte[] key) {
        return Shards.forKey(key, received.size());
    }

    boolean isSubscribedToEvent(KeyEvent.Kind kind, byte[] key) {
        return scope.covers(watched, kind, key, 0);
    }

    List<VersionRange> fullyWatchedVersionRanges() {
        return completeRanges;
    }

    /** Returns the events received for a shard, keyed by version. */
    NavigableMap<Long, EventBatch> receivedEvents(int shard) {
        return received.get(shard);
    }

    /**
     * Returns the events of a shard version, which may be an empty list, or null if the version falls into a gap
     * between watches.
     */
    @Nullable
    List<KeyEvent> eventsAtVersion(int shard, long version) {
        EventBatch found = received.get(shard).get(version);
        if (found != null) {
            return found.eventsAt();
        }
        boolean isWithin = completeRanges.stream()
                .anyMatch(each -> each.shard() == shard && each.after() < version && version <= each.upTo());
        return isWithin ? List.of() : null;
    }

    static List<SeedResult.Counter> statisticsForReport(List<WatchRecorder> all) {
        return List.of(
                sumOverRecorders(
                        "versions watched",
                        all,
                        each -> each.received.stream()
                                .mapToLong(NavigableMap::size)
                                .sum()),
                sumOverRecorders("watches lost after a restart", all, each -> each.lostByRestart),
                sumOverRecorders("watches lost after a snapshot alone", all, each -> each.lostBySnapshot));
    }

    private static SeedResult.Counter sumOverRecorders(
            String label, List<WatchRecorder> all, ToLongFunction<WatchRecorder> counter) {
        return new SeedResult.Counter(label, all.stream().mapToLong(counter).sum());
    }

    @Override
    public String toString() {
        return (isSlow ? "the slow watch of " : "the watch of ") + scope + " '" + TxnOperation.text(watched) + "'";
    }
}
