package kvctl.node.sim;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;
import kvctl.check.TxnHistory;
import kvctl.check.TxnOperation;
import kvctl.check.TxnWorkload;
import kvctl.client.KvClient;
import kvctl.client.Reads;
import kvctl.node.kv.KvMachine;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Limits;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Shards;
import kvctl.protocol.Txn;
import kvctl.sim.SeedResult;
import kvctl.sim.Simulation;

/**
 * The transactional workload of a simulation. Each client sends the requests of a {@link TxnWorkload} one at a time,
 * and two more clients run watches. Every key that is given a TTL is read again at about its expiry time, which is when
 * expiry bugs become visible.
 */
final class TxnLoad {
    /** The longest TTL. It spans a few election timeouts, so that TTLs overlap with entire elections and migrations. */
    private static final int TTL_MAX_MS = 800;

    /**
     * How late a follower may see an expiry in a fault-free cluster. The leader expires a key on time, and followers
     * learn of it with the next heartbeat.
     */
    private static final long LATE_MAX_MS = 80;

    /** Tolerance for rounding errors: each node that tracks a key's TTL rounds it to whole milliseconds. */
    private static final long ROUNDING_MS = 3;

    private static final long CALM_LOAD_MS = 100;

    /**
     * Used in place of {@link #disruptionCount} while faults may be active, when a key is allowed to outlive its TTL.
     */
    private static final long TROUBLED = -1;

    private final KvCluster cluster;
    private final Simulation simulation;
    private final ShardSwarm swarm;
    private final RandomGenerator dice;
    private final TxnWorkload workload;
    private final List<KvClient> clients = new ArrayList<>();
    private final List<Watcher> watchers = new ArrayList<>();
    private int processes;
    private int round;
    private long endsRead;

    /** True if no fault is active and no more will be injected. */
    private boolean isCalm;

    /**
     * Creates the workload and its two watch clients.
     *
     * @param clients the clients that send requests; every second one spreads its reads round-robin over all replicas
     */
    TxnLoad(KvCluster cluster, ShardSwarm swarm, List<KvCluster.Client> clients) {
        this.cluster = cluster;
        this.simulation = cluster.simulation();
        this.swarm = swarm;
        this.dice = simulation.newRandom("txn load");
        this.workload = new TxnWorkload("", (swarm.load().keys() + 3) / 4, TTL_MAX_MS, this::nowNs);
        this.clients.add(cluster.client().kv());
        for (KvCluster.Client client : clients) {
            boolean atReplicas = readsAtReplicas(this.clients.size());
            this.clients.add(atReplicas ? client.kv().with(Reads.LINEARIZABLE.from(Reads.EACH)) : client.kv());
        }
        watchers.add(new Watcher(cluster, KeyEvent.Scope.PREFIX, ""));
        watchers.add(
                switch (dice.nextInt(3)) {
                    case 0 -> new Watcher(cluster, KeyEvent.Scope.KEY, "{0}" + TxnWorkload.LOCK);
                    case 1 -> new Watcher(cluster, KeyEvent.Scope.PREFIX, "{0}");
                    default -> new Watcher(cluster, KeyEvent.Scope.MESSAGES, "");
                });
    }

    private static boolean readsAtReplicas(int client) {
        return client % 2 == 1;
    }

    private long nowNs() {
        return simulation.nowUs() * 1000;
    }

    /** Starts the request loop of every client, and on the first call also the watches. */
    void start(boolean withoutFaults) {
        isCalm = withoutFaults;
        if (round++ == 0) {
            watchers.forEach(Watcher::begin);
        }
        clients.forEach(client -> goOn(client, ++processes, round));
    }

    /** Stops sending new requests. Requests in flight still complete. */
    void stop() {
        round++;
    }

    /**
     * Schedules a client's next request after a think time. Without a minimum think time, runs would be slow and every
     * key would be overwritten before it expires.
     */
    private void goOn(KvClient client, int process, int ofRound) {
        long thinkUs = Simulation.sampleExponential(dice, 5_000 + swarm.load().thinkMs() * 250);
        simulation.schedule(thinkUs, () -> {
            if (ofRound == round) {
                next(client, process, ofRound);
            }
        });
    }

    private void next(KvClient client, int process, int ofRound) {
        boolean isGet = dice.nextInt(4) == 0;
        Coverage.Operation what = isGet ? Coverage.Operation.GET : Coverage.Operation.CAS;
        cluster.underway().begins(what);
        long upsets = isCalm ? upsets() : TROUBLED;
        (isGet ? read(client, process, workload.anyKey(dice)) : workload.write(client, process, dice))
                .whenComplete((operation, thrown) -> {
                    cluster.underway().ends(what);
                    if (operation != null && operation.outcome() == TxnOperation.Outcome.COMMITTED) {
                        operation.txn().writes().forEach(write -> readAtItsEnd(client, operation, write, upsets));
                    }
                    goOn(client, thrown == null ? process : ++processes, ofRound);
                });
    }

    /**
     * Schedules a read of the written key for about the time at which it expires, if the write sets a TTL.
     *
     * @param disruptions the value of {@link #disruptionCount} when the transaction was sent
     */
    private void readAtItsEnd(KvClient client, TxnOperation commit, Txn.Write write, long upsets) {
        if (!TxnRules.givesEnd(write)) {
            return;
        }
        long lateMs = readsAtReplicas(clients.indexOf(client)) ? LATE_MAX_MS : ROUNDING_MS;
        long afterMs = upsets != TROUBLED ? slowestMs(write.number()) + lateMs : write.number() + dice.nextInt(-20, 20);
        simulation.schedule(afterMs * 1000, () -> {
            endsRead++;
            read(client, ++processes, TxnOperation.text(write.key())).thenAccept(read -> {
                boolean isLate = upsets == upsets()
                        && read.answer().value() != null
                        && read.answer().version() == commit.answer().version();
                laterUnless(!isLate, "without any fault, %s is followed by %s", commit, read);
            });
        });
    }

    /**
     * Returns a counter that grows with every node start, election and migration. These can still happen after all
     * faults are removed, because a scheduled disk failure may yet trigger or an admin request may yet arrive.
     */
    private long upsets() {
        return cluster.servers().stream().mapToLong(SimServer::incarnation).sum()
                + cluster.underway().votesAsked()
                + cluster.checks().configurations()
                + cluster.checks().finishedMoves();
    }

    /** Returns the virtual time that passes while the slowest node clock advances by {@code ttlMs}. */
    private long slowestMs(long ttlMs) {
        return (long) (ttlMs / (1 - swarm.faults().clockDrift()));
    }

    /**
     * Sends a get, and checks that it does not return a value that had already expired on any replica when the get
     * started.
     */
    private CompletableFuture<TxnOperation> read(KvClient client, int process, String key) {
        byte[] bytes = Load.bytes(key);
        int shard = Shards.forKey(bytes, swarm.shards());
        KvMachine newest = cluster.newest(shard);
        long upTo = newest == null ? 0 : newest.version(shard);
        long alive = newest != null
                        && newest.get(shard, new Request.Get(bytes)) instanceof Response.Value value
                        && newest.clocks().leftMs(shard, bytes) > 0
                ? value.version()
                : 0;
        return workload.get(client, process, key).whenComplete((read, thrown) -> {
            long version = read == null ? 0 : read.answer().version();
            boolean hasEnd = read != null && read.answer().number() > 0;
            laterUnless(!hasEnd || version > upTo || version == alive, "%s, which a replica had ended before", read);
        });
    }

    /**
     * Reports an expiry violation if {@code holds} is false. The exception is thrown from a separate simulation event,
     * because a future's callback would swallow it.
     */
    private void laterUnless(boolean holds, String format, Object... args) {
        if (!holds) {
            simulation.schedule(0, () -> RuleViolation.unless(false, Rule.GONE_AT_ITS_END, format, args));
        }
    }

    /**
     * Runs the final checks after all faults are removed. Resumes the workload briefly, waits for all keys to expire,
     * reads them once more, and checks the whole history.
     */
    void verify(List<TxnHistory.Jump> jumps, long limitMs) {
        cluster.awaitSettled(limitMs);
        clients.forEach(client -> client.setRequestTimeoutMs(limitMs));
        start(true);
        cluster.runFor(CALM_LOAD_MS);
        stop();
        cluster.awaitSettled(limitMs);
        long upsets;
        do {
            upsets = upsets();
            cluster.runFor(slowestMs(TTL_MAX_MS) + LATE_MAX_MS + 1);
            cluster.awaitSettled(limitMs);
        } while (upsets != upsets());
        TreeSet<String> keys = new TreeSet<>();
        workload.operations().forEach(operation -> keys.addAll(operation.keys()));
        for (String key : keys) {
            // This runs before the final reads, which would make the leaders expire any keys that they had missed.
            int shard = Shards.forKey(Load.bytes(key), swarm.shards());
            long leftMs = cluster.newest(shard).clocks().leftMs(shard, Load.bytes(key));
            RuleViolation.unless(
                    leftMs > Limits.MAX_TTL_MS, Rule.GONE_AT_ITS_END, "%s never ends: %d ms left", key, leftMs);
        }
        List<CompletableFuture<TxnOperation>> reads =
                keys.stream().map(key -> read(clients.get(0), ++processes, key)).toList();
        cluster.await(
                "last reads",
                () -> reads.stream().allMatch(read -> read.isDone() && !read.isCompletedExceptionally()),
                limitMs);
        watchers.forEach(watcher -> watcher.end(limitMs));
        long fastPercent = (long) Math.ceil(swarm.faults().clockDrift() * 100);
        TxnHistory history =
                new TxnHistory(workload.operations(), new TxnHistory.Clocks(fastPercent, ROUNDING_MS, jumps));
        TxnRules.check(history, watchers);
    }

    /** Returns the workload statistics for the run's report. */
    List<SeedResult.Counter> counts() {
        List<SeedResult.Counter> counts = new ArrayList<>();
        List<TxnOperation> all = workload.operations();
        counts.add(new SeedResult.Counter("commits", count(all, TxnOperation.Outcome.COMMITTED)));
        counts.add(new SeedResult.Counter("unmet", count(all, TxnOperation.Outcome.UNMET)));
        counts.add(new SeedResult.Counter("unknown", count(all, TxnOperation.Outcome.UNKNOWN)));
        counts.add(new SeedResult.Counter("gets", count(all, TxnOperation.Outcome.READ)));
        counts.add(new SeedResult.Counter("gets at an end", endsRead));
        counts.addAll(Watcher.counts(watchers));
        return counts;
    }

    private static long count(List<TxnOperation> all, TxnOperation.Outcome outcome) {
        return all.stream().filter(each -> each.outcome() == outcome).count();
    }
}
