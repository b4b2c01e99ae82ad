package kvctl.sim;

import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;
import kvctl.raft.RaftStatus;
import kvctl.sim.SimCluster.Way;

/**
 * Simulates one seed of a Raft group in two phases. In the first, faults are injected and no property may be violated.
 * In the second, all faults are healed, and the group must serve requests and converge within a time limit. Runs are
 * deterministic, so a failing seed is run a second time to record its trace.
 */
public final class SeedRun {
    /** The time allowed for electing a leader after all faults are healed: ten times the maximum election timeout. */
    private static final long ELECT_MS = 6_000;
    /**
     * The time allowed for committing a command, and again for all replicas to converge. It is long because some seeds
     * replicate a backlog of thousands of entries one at a time.
     */
    private static final long CONVERGE_MS = 30_000;

    private static final String AGAIN = "mvn -pl raft test -Dtest=SimulatorSeedsTest -Dkvctl.seed=";

    private final long seed;
    private final Swarm swarm;
    private final Simulation simulation;
    private final SimCluster cluster;
    private final Chaos chaos;
    private final RandomGenerator clients;
    /** Generates membership changes; null if the membership is fixed in this run. */
    private final MembershipFuzzer administrator;

    private boolean clientsAreOver;

    private SeedRun(long seed, int nodes, boolean changing) {
        this.seed = seed;
        this.simulation = new Simulation(seed);
        this.swarm = Swarm.draw(nodes, simulation.random("swarm"));
        this.clients = simulation.random("clients");
        this.cluster = new SimCluster(
                simulation,
                new SimCluster.Options(
                        nodes, 1, 50, Swarm.ELECTION_MS, 2 * Swarm.ELECTION_MS, swarm.limits(), swarm.snapshotBytes()));
        this.chaos = new GroupChaos(cluster, swarm).chaos();
        this.administrator = changing ? new MembershipFuzzer(cluster.begunBy(nodes / 2 + 1)) : null;
    }

    /** Runs a seed on {@code nodes} nodes. If it fails, the result includes the end of the trace. */
    public static Outcome run(long seed, int nodes) {
        Outcome outcome = new SeedRun(seed, nodes, false).run(0);
        return outcome.broken() == null ? outcome : recorded(seed, nodes, 200);
    }

    /** Runs a seed and keeps the last {@code rows} rows of its trace. */
    public static Outcome recorded(long seed, int nodes, int rows) {
        return new SeedRun(seed, nodes, false).run(rows);
    }

    /** Runs a seed like {@link #run}, but with continuous membership changes. */
    public static Outcome runChanging(long seed, int nodes) {
        Outcome outcome = new SeedRun(seed, nodes, true).run(0);
        return outcome.broken() == null ? outcome : recordedChanging(seed, nodes, 200);
    }

    /** Runs a seed like {@link #runWithTrace}, but with continuous membership changes. */
    public static Outcome recordedChanging(long seed, int nodes, int rows) {
        return new SeedRun(seed, nodes, true).run(rows);
    }

    private Outcome run(int rows) {
        if (rows > 0) {
            cluster.recordTrace();
        }
        Violation violation = null;
        try {
            chaos();
            converge();
        } catch (Violation broken) {
            violation = broken;
        } catch (IllegalStateException | IllegalArgumentException broken) {
            violation = new Violation(Property.NODE_INVARIANT, broken.getMessage());
            violation.initCause(broken);
        }
        InvariantChecker checks = cluster.checks();
        return new Outcome(
                seed,
                swarm,
                violation,
                simulation.events(),
                simulation.nowUs() / 1000,
                simulation.trace().hash(),
                List.of(
                        new Outcome.Count("entries committed", checks.committed()),
                        new Outcome.Count(
                                "writes acknowledged", checks.answers().proposals()),
                        new Outcome.Count("reads", checks.answers().reads()),
                        new Outcome.Count("elections won", checks.terms()),
                        new Outcome.Count("faults", chaos.count())),
                AGAIN,
                rows > 0 ? simulation.trace().tail(rows) : "");
    }

    private void chaos() {
        chaos.setClocks();
        cluster.startAll();
        chaos.begin();
        if (administrator != null) {
            administrator.begin(chaos);
        }
        every(swarm.proposeMs(), () -> cluster.propose(someNode(), 8 + clients.nextInt(swarm.commandBytes())));
        every(swarm.readMs(), this::read);
        cluster.runFor(swarm.chaosMs());
    }

    private void read() {
        int drawn = clients.nextInt(4);
        int nodeId = drawn == 0 ? 1 + clients.nextInt(swarm.nodes()) : someNode();
        boolean lease = drawn == 1 && swarm.faults().leasesHold();
        Way way = drawn == 0 ? Way.HERE : lease ? Way.LEASE : Way.ROUND;
        cluster.read(nodeId, way, () -> {});
    }

    private void converge() {
        cluster.nodes().forEach(node -> node.disk().failWrite(0));
        chaos.end();
        clientsAreOver = true;
        simulation.trace().comment(simulation.nowUs(), () -> "everything heals");
        cluster.awaitLeader(ELECT_MS);
        if (administrator != null) {
            administrator.repair(CONVERGE_MS);
        }
        cluster.agree(8, 1, CONVERGE_MS);
        cluster.awaitEqual(CONVERGE_MS);
    }

    private void every(int meanMs, Runnable request) {
        simulation.repeat(clients, meanMs, () -> clientsAreOver, request);
    }

    /**
     * Picks the node for a client request. This is usually a node that considers itself leader, even if it is deposed
     * or paused, and otherwise a random node.
     */
    private int someNode() {
        List<Integer> leaders = new ArrayList<>();
        for (SimNode node : cluster.nodes()) {
            if (node.up() && node.status(SimCluster.GROUP).role() == RaftStatus.Role.LEADER) {
                leaders.add(node.nodeId());
            }
        }
        return leaders.isEmpty() || clients.nextInt(8) == 0
                ? 1 + clients.nextInt(swarm.nodes())
                : leaders.get(clients.nextInt(leaders.size()));
    }
}
