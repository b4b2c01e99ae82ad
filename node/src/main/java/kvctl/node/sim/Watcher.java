package kvctl.node.sim;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.ToLongFunction;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import kvctl.check.TxnOperation;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.Watch;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Shards;
import kvctl.sim.SeedResult;
import kvctl.sim.Simulation;

/**
 * A simulated client that runs a watch for a whole run and records the events that it receives. It occasionally closes
 * the watch, pauses, and resumes from its last position with a new one. If a watch is lost, the client starts a new one
 * at the current version, which leaves a gap in the record.
 */
final class Watcher {
    private static final long RETRY_US = 20_000;
    private static final long REST_US = 100_000;
    private static final int EVENTS_PER_REST = 40;

    /** The watch events of one shard version, and the time at which they were received. */
    record Told(List<KeyEvent> events, long atNs) {}

    /**
     * A range of shard versions, from {@code after} (exclusive) to {@code upTo} (inclusive), for which the watch
     * delivered all events.
     */
    record Stretch(int shard, long after, long upTo) {}

    private final KvCluster cluster;
    private final Simulation simulation;
    private final KvClient client;
    private final RandomGenerator dice;
    private final KeyEvent.Scope scope;
    private final byte[] watched;
    private final int[] shards;
    private final List<NavigableMap<Long, Told>> told = new ArrayList<>();
    private final List<Stretch> stretches = new ArrayList<>();
    private Watch watch;

    /**
     * The watch position, one version per watched shard, at which the current gap-free ranges started. Null while no
     * watch is established.
     */
    private long[] begunAt;

    private boolean isResting;
    private boolean isOver;
    private long lostByRestart;
    private long lostBySnapshot;

    Watcher(KvCluster cluster, KeyEvent.Scope scope, String watched) {
        this.cluster = cluster;
        this.simulation = cluster.simulation();
        this.client = cluster.watchingClient().kv();
        this.dice = simulation.newRandom("watch " + scope + watched);
        this.scope = scope;
        this.watched = Load.bytes(watched);
        int all = cluster.map().shardGroups().length;
        this.shards =
                watched.isEmpty() ? IntStream.range(0, all).toArray() : new int[] {Shards.forKey(this.watched, all)};
        IntStream.range(0, all).forEach(shard -> told.add(new TreeMap<>()));
    }

    void begin() {
        watch = client.watch(scope, watched, null);
        watch.begun().whenComplete((nothing, thrown) -> {
            if (thrown == null) {
                begunAt = position();
            }
            simulation.schedule(thrown == null ? 0 : RETRY_US, thrown == null ? this::ask : this::begin);
        });
    }

    private long[] position() {
        return Arrays.stream(watch.position().split("\\."))
                .mapToLong(Long::parseLong)
                .toArray();
    }

    /**
     * Requests the next watch events. The result is handled in a separate simulation event, because a future's callback
     * would swallow a rule violation.
     */
    private void ask() {
        watch.nextAsync()
                .whenComplete((events, thrown) -> simulation.schedule(0, () -> {
                    if (thrown == null) {
                        take(events);
                    } else {
                        lost(KvClient.failure(thrown));
                    }
                }));
    }

    private void take(List<KeyEvent> events) {
        KeyEvent first = events.get(0);
        NavigableMap<Long, Told> ofShard = told.get(shardOf(first.key()));
        RuleViolation.unless(
                ofShard.ceilingKey(first.version()) == null,
                Rule.WATCH_TELLS_ALL,
                "%s is told version %d of shard %d twice, or after a later one",
                this,
                first.version(),
                shardOf(first.key()));
        ofShard.put(first.version(), new Told(events, simulation.nowUs() * 1000));
        if (dice.nextInt(EVENTS_PER_REST) > 0) {
            ask();
            return;
        }
        String position = watch.position();
        isResting = true;
        watch.close();
        simulation.schedule(Simulation.sampleExponential(dice, REST_US), () -> resume(position));
    }

    private void resume(String position) {
        Watch next = client.watch(scope, watched, position);
        next.begun().whenComplete((nothing, thrown) -> {
            if (thrown == null) {
                watch = next;
                isResting = false;
                simulation.schedule(0, this::ask);
            } else if (KvClient.failure(thrown).code() == KvException.Code.CONFLICT) {
                simulation.schedule(0, () -> lost(KvClient.failure(thrown)));
            } else {
                simulation.schedule(RETRY_US, () -> resume(position));
            }
        });
    }

    /**
     * Handles a failed watch by checking that the failure is legitimate and starting a new watch. Events are kept in
     * memory, so a replica may be missing some only after a restart or after receiving a snapshot.
     */
    private void lost(KvException why) {
        if (isOver) {
            return;
        }
        boolean restarted = cluster.servers().stream().anyMatch(server -> server.incarnation() > 1);
        boolean excused = why.code() == KvException.Code.CONFLICT
                && (restarted || cluster.underway().snapshots() > 0);
        RuleViolation.unless(excused, Rule.WATCH_TELLS_ALL, "%s ends with %s: %s", this, why.code(), why.getMessage());
        lostByRestart += restarted ? 1 : 0;
        lostBySnapshot += restarted ? 0 : 1;
        endStretches();
        isResting = false;
        begin();
    }

    private void endStretches() {
        long[] endedAt = position();
        for (int place = 0; place < shards.length; place++) {
            stretches.add(new Stretch(shards[place], begunAt[place], endedAt[place]));
        }
        begunAt = null;
    }

    /**
     * Waits until the watch has delivered all events, then closes it. The cluster's data must no longer be changing.
     */
    void end(long limitMs) {
        cluster.await("last events for " + this, this::hasAll, limitMs);
        cluster.runFor(1); // The last events are still being delivered and may make this client pause.
        cluster.await("end of the rest of " + this, this::hasAll, limitMs);
        isOver = true;
        endStretches();
        watch.close();
    }

    private boolean hasAll() {
        if (begunAt == null || isResting) {
            return false;
        }
        long[] position = position();
        return IntStream.range(0, shards.length)
                .allMatch(place ->
                        position[place] == cluster.newest(shards[place]).version(shards[place]));
    }

    // --- recorded events ---

    int shardOf(byte[] key) {
        return Shards.forKey(key, told.size());
    }

    boolean covers(KeyEvent.Kind kind, byte[] key) {
        return scope.covers(watched, kind, key, 0);
    }

    List<Stretch> stretches() {
        return stretches;
    }

    /** Returns the events received for a shard, keyed by version. */
    NavigableMap<Long, Told> told(int shard) {
        return told.get(shard);
    }

    /**
     * Returns the events of a shard version, which may be an empty list, or null if the version falls into a gap
     * between watches.
     */
    List<KeyEvent> events(int shard, long version) {
        Told found = told.get(shard).get(version);
        if (found != null) {
            return found.events();
        }
        boolean isWithin = stretches.stream()
                .anyMatch(each -> each.shard() == shard && each.after() < version && version <= each.upTo());
        return isWithin ? List.of() : null;
    }

    static List<SeedResult.Counter> counts(List<Watcher> all) {
        return List.of(
                count(
                        "versions watched",
                        all,
                        each -> each.told.stream().mapToLong(NavigableMap::size).sum()),
                count("watches lost after a restart", all, each -> each.lostByRestart),
                count("watches lost after a snapshot alone", all, each -> each.lostBySnapshot));
    }

    private static SeedResult.Counter count(String what, List<Watcher> all, ToLongFunction<Watcher> times) {
        return new SeedResult.Counter(what, all.stream().mapToLong(times).sum());
    }

    @Override
    public String toString() {
        return "the watch of " + scope + " '" + TxnOperation.text(watched) + "'";
    }
}
