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
import kvctl.sim.Outcome;
import kvctl.sim.Simulation;

/**
 * Clients that make the requests of a {@link TxnWorkload}, one after the other, and two that watch. Each key that is given an end is
 * read again at about that time, which is when a mistake shows.
 */
final class TxnLoad {
    /** A few election timeouts, so that ends meet whole elections and moves. */
    private static final int TTL_MAX_MS = 800;

    /** Without faults a key is gone on time at the leader, and so much later at a follower, which hears of it by the next heartbeat. */
    private static final long LATE_MAX_MS = 80;

    /** Each node that counts a key's time rounds it to whole ms. */
    private static final long ROUNDING_MS = 3;

    private static final long CALM_LOAD_MS = 100;

    /** The count of {@link #upsets} while faults may be in force, when a key may live longer. */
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

    /** No fault is in force, and none will come. */
    private boolean isCalm;

    /** @param clients of these, every second one reads at all replicas in turn */
    TxnLoad(KvCluster cluster, ShardSwarm swarm, List<KvCluster.Client> clients) {
        this.cluster = cluster;
        this.simulation = cluster.simulation();
        this.swarm = swarm;
        this.dice = simulation.random("txn load");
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

    /** Lets every client begin. */
    void start(boolean withoutFaults) {
        isCalm = withoutFaults;
        if (round++ == 0) {
            watchers.forEach(Watcher::begin);
        }
        clients.forEach(client -> goOn(client, ++processes, round));
    }

    /** No new requests; those under way go on. */
    void stop() {
        round++;
    }

    /** Clients that never rest would make a seed long, and overwrite each key before it ends. */
    private void goOn(KvClient client, int process, int ofRound) {
        long thinkUs = Simulation.exponential(dice, 5_000 + swarm.load().thinkMs() * 250);
        simulation.after(thinkUs, () -> {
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

    /** @param upsets when the commit was asked for */
    private void readAtItsEnd(KvClient client, TxnOperation commit, Txn.Write write, long upsets) {
        if (!TxnRules.givesEnd(write)) {
            return;
        }
        long lateMs = readsAtReplicas(clients.indexOf(client)) ? LATE_MAX_MS : ROUNDING_MS;
        long afterMs = upsets != TROUBLED ? slowestMs(write.number()) + lateMs : write.number() + dice.nextInt(-20, 20);
        simulation.after(afterMs * 1000, () -> {
            endsRead++;
            read(client, ++processes, TxnOperation.text(write.key())).thenAccept(read -> {
                boolean isLate = upsets == upsets()
                        && read.answer().value() != null
                        && read.answer().version() == commit.answer().version();
                laterUnless(!isLate, "without any fault, %s is followed by %s", commit, read);
            });
        });
    }

    /** Grows with each start, election and move: a disk may still fail after the healing, and a request may still arrive. */
    private long upsets() {
        return cluster.servers().stream().mapToLong(SimServer::incarnation).sum()
                + cluster.underway().votesAsked()
                + cluster.checks().configurations()
                + cluster.checks().finishedMoves();
    }

    /** The time in which the slowest clock counts so many ms. */
    private long slowestMs(long ttlMs) {
        return (long) (ttlMs / (1 - swarm.faults().clockDrift()));
    }

    /** A get, which must not return what has ended on any replica before it began. */
    private CompletableFuture<TxnOperation> read(KvClient client, int process, String key) {
        byte[] bytes = Load.bytes(key);
        int shard = Shards.of(bytes, swarm.shards());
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

    /** A breach is thrown by an event of its own, since a future would swallow the breach. */
    private void laterUnless(boolean holds, String format, Object... args) {
        if (!holds) {
            simulation.after(0, () -> RuleViolation.unless(false, Rule.GONE_AT_ITS_END, format, args));
        }
    }

    /** After all faults have healed: goes on for a moment, lets all keys end, reads them once more, and judges everything. */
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
        for (String key : keys) { // Before the reads, which would make the leaders end what they have overlooked.
            int shard = Shards.of(Load.bytes(key), swarm.shards());
            long leftMs = cluster.newest(shard).clocks().leftMs(shard, Load.bytes(key));
            RuleViolation.unless(
                    leftMs > Limits.TTL_MAX_MS, Rule.GONE_AT_ITS_END, "%s never ends: %d ms left", key, leftMs);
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

    /** The counts of what the run was made to do. */
    List<Outcome.Count> counts() {
        List<Outcome.Count> counts = new ArrayList<>();
        List<TxnOperation> all = workload.operations();
        counts.add(new Outcome.Count("commits", count(all, TxnOperation.Outcome.COMMITTED)));
        counts.add(new Outcome.Count("unmet", count(all, TxnOperation.Outcome.UNMET)));
        counts.add(new Outcome.Count("unknown", count(all, TxnOperation.Outcome.UNKNOWN)));
        counts.add(new Outcome.Count("gets", count(all, TxnOperation.Outcome.READ)));
        counts.add(new Outcome.Count("gets at an end", endsRead));
        counts.addAll(Watcher.counts(watchers));
        return counts;
    }

    private static long count(List<TxnOperation> all, TxnOperation.Outcome outcome) {
        return all.stream().filter(each -> each.outcome() == outcome).count();
    }
}
