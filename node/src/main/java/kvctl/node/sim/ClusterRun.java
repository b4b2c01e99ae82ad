package kvctl.node.sim;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import kvctl.sim.ChaosInjector;
import kvctl.sim.FaultSchedule;
import kvctl.sim.SeedResult;
import kvctl.sim.Simulation;

/**
 * Runs the whole-cluster simulation for one seed, in two phases. In the first, faults and configuration changes are
 * injected while clients send requests, and no invariant may be violated. In the second, all faults are removed:
 * migrations must finish, replicas must converge, every client must get a response, and the history must be
 * linearizable.
 *
 * <p>A seed fully determines the run, so a failing seed is run a second time to record its trace.
 */
public final class ClusterRun {
    /**
     * Time allowed for convergence after all faults are removed. A client may first have to wait for its request
     * timeout, and a node for its next poll of the shard map.
     */
    private static final long CONVERGE_MS = 30_000;

    private static final int REPORT_ROWS = 120;

    private final Options options;
    private final Simulation simulation;
    private final ShardSwarm swarm;
    private final KvCluster cluster;
    private final Load load;

    /** The transactional workload, which runs instead of the plain one. Null in a run without transactions. */
    private final TxnLoad txns;

    private final ClusterChaos chaos;

    /**
     * The parameters of one simulation run.
     *
     * @param txn whether the clients use transactions, TTLs and watches, and clock jumps are injected
     * @param faultNumbers the faults to inject, by their numbers in the seed's {@link FaultSchedule}, or null for all
     *     of them
     */
    public record Options(long seed, ClusterSize shape, boolean txn, Set<Integer> only) {
        /** Returns options that run the seed with all of its faults and without transactions. */
        public static Options of(long seed, ClusterSize shape) {
            return new Options(seed, shape, false, null);
        }

        public Options withTxn(boolean newTxn) {
            return new Options(seed, shape, newTxn, only);
        }

        public Options only(Collection<Integer> numbers) {
            return new Options(seed, shape, txn, Set.copyOf(numbers));
        }

        /** Returns the command line that replays this run. The caller appends the seed number. */
        String again() {
            String faults = only == null
                    ? ""
                    : "--only "
                            + (only.isEmpty()
                                    ? "none"
                                    : only.stream()
                                            .sorted()
                                            .map(String::valueOf)
                                            .collect(Collectors.joining(",")))
                            + " ";
            return "kvctl simulate --trace " + (txn ? "--txn " : "") + shape.options() + faults + "--seed ";
        }
    }

    /**
     * Sets up the cluster, the workload and the fault injector for a run.
     *
     * @param replay the recorded fault schedule to replay, or null to generate random faults from the seed
     */
    private ClusterRun(Options options, FaultSchedule again) {
        this.options = options;
        this.simulation = new Simulation(options.seed());
        this.swarm = ShardSwarm.draw(simulation.newRandom("swarm"), options.shape());
        this.cluster = new KvCluster(simulation, swarm.topology(), swarm.pace(), true);
        cluster.clientTimeout(swarm.patienceMs());
        this.load =
                new Load(cluster, swarm.load()).readingAtNodes(swarm.faults().areLeasesSafe());
        this.txns = options.txn() ? new TxnLoad(cluster, swarm, load.clients()) : null;
        this.chaos = new ClusterChaos(
                cluster, swarm, again == null ? null : new ChaosInjector.Replay(again, options.only()));
    }

    private static ClusterRun of(Options options) {
        return new ClusterRun(options, options.only() == null ? null : timetable(options));
    }

    /**
     * Runs the seed with all of its faults and returns their schedule. If the seed fails, the schedule ends at the
     * failure.
     */
    public static FaultSchedule timetable(Options options) {
        ClusterRun all =
                new ClusterRun(Options.of(options.seed(), options.shape()).withTxn(options.txn()), null);
        all.run(0);
        return all.chaos.timetable();
    }

    /**
     * Runs a seed with a cluster size that the seed chooses. If the run fails, the outcome includes the end of the
     * trace.
     */
    public static SeedResult run(long seed) {
        return run(Options.of(seed, ClusterSize.DRAWN), new Coverage());
    }

    /**
     * Runs a seed and adds the pairs of operation and fault that overlapped to {@code coverage}. If the run fails, the
     * outcome includes the end of the trace.
     */
    public static SeedResult run(Options options, Coverage coverage) {
        ClusterRun run = of(options);
        SeedResult outcome = run.run(0);
        coverage.add(run.cluster.underway());
        return outcome.violation() == null ? outcome : recorded(options, REPORT_ROWS);
    }

    /** Runs a seed and returns an outcome that includes the last {@code rows} rows of its trace. */
    public static SeedResult recorded(Options options, int rows) {
        return of(options).run(rows);
    }

    /**
     * Replays the faults that {@code options} selects from a schedule that was recorded with the same seed and cluster
     * size.
     */
    static SeedResult again(Options options, FaultSchedule timetable) {
        return new ClusterRun(options, timetable).run(0);
    }

    private SeedResult run(int rows) {
        if (rows > 0) {
            cluster.recordTrace();
        }
        RuleViolation breach = null;
        try {
            begin();
            cluster.runFor(swarm.chaosMs());
            converge();
        } catch (RuleViolation broken) {
            breach = broken;
        }
        return new SeedResult(
                options.seed(),
                swarm,
                breach,
                simulation.eventCount(),
                simulation.nowUs() / 1000,
                simulation.trace().hash(),
                counts(),
                options.again(),
                rows > 0 ? simulation.trace().tail(rows) : "");
    }

    private List<SeedResult.Counter> counts() {
        List<SeedResult.Counter> counts = new ArrayList<>();
        counts.add(new SeedResult.Counter("configurations", cluster.checks().configurations()));
        counts.add(new SeedResult.Counter("moves", cluster.checks().finishedMoves()));
        if (txns == null) {
            counts.add(new SeedResult.Counter("requests done", load.done()));
            counts.add(new SeedResult.Counter("unknown", load.unknown()));
        }
        counts.add(new SeedResult.Counter("faults", chaos.count()));
        counts.addAll(txns == null ? List.of(new SeedResult.Counter("reads at nodes", load.atNodes())) : txns.counts());
        return counts;
    }

    private void begin() {
        chaos.setClocks();
        cluster.startAll();
        if (swarm.filler() > 0) {
            load.fill(swarm.filler(), swarm.fillerBytes());
        }
        chaos.begin();
        if (txns == null) {
            load.start();
        } else {
            chaos.beginJumps();
            txns.start(options.only() != null && options.only().isEmpty());
        }
    }

    private void converge() {
        load.stop();
        if (txns != null) {
            txns.stop();
        }
        chaos.end();
        simulation.trace().addComment(simulation.nowUs(), () -> "everything heals");
        if (txns == null) {
            cluster.awaitQuiet(CONVERGE_MS);
        } else {
            txns.verify(chaos.jumps(), CONVERGE_MS);
        }
        load.clients().forEach(client -> client.kv().setRequestTimeoutMs(CONVERGE_MS));
        load.verify();
        cluster.awaitQuiet(CONVERGE_MS);
    }
}
