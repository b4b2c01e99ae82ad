package kvctl.sim;

import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;
import kvctl.raft.RaftStatus;
import kvctl.sim.SimCluster.ReadMode;
import org.jspecify.annotations.Nullable;

/**
 * Simulates one seed of a Raft group in two phases. In the first, faults are injected and no property may be violated.
 * In the second, all faults are healed, and the group must serve requests and converge within a time limit. Runs are
 * deterministic, so a failing seed is run a second time to record its trace.
 */
public final class SeedRun {
    /** The time allowed for electing a leader after all faults are healed: ten times the maximum election timeout. */
    private static final long LEADER_ELECTION_LIMIT_MS = 6_000;
    /**
     * The time allowed for committing a command, and again for all replicas to converge. It is long because some seeds
     * replicate a backlog of thousands of entries one at a time.
     */
    private static final long CONVERGENCE_LIMIT_MS = 30_000;

    private static final String RERUN_COMMAND = ".ci/test raft/sim SimulatorSeedsTest -Dkvctl.seed=";

    private final long seed;
    private final RandomizedRunConfig swarm;
    private final Simulation simulation;
    private final SimCluster cluster;
    private final ChaosInjector injector;
    private final RandomGenerator clientRandom;
    /** Generates membership changes; null if the membership is fixed in this run. */
    private final @Nullable MembershipFuzzer membershipFuzzer;

    private boolean clientsStopped;

    private SeedRun(long seed, int nodes, boolean changeMembership) {
        this.seed = seed;
        this.simulation = new Simulation(seed);
        this.swarm = RandomizedRunConfig.generateRandom(nodes, simulation.newRandom("swarm"));
        this.clientRandom = simulation.newRandom("clients");
        this.cluster = new SimCluster(
                simulation,
                new SimCluster.ClusterOptions(
                        nodes,
                        1,
                        50,
                        RandomizedRunConfig.MIN_ELECTION_TIMEOUT_MS,
                        2 * RandomizedRunConfig.MIN_ELECTION_TIMEOUT_MS,
                        swarm.limits(),
                        swarm.snapshotBytes()));
        this.injector = new RaftGroupFaultTarget(cluster, swarm).chaosInjector();
        this.membershipFuzzer =
                changeMembership ? new MembershipFuzzer(cluster.withInitialMembers(nodes / 2 + 1)) : null;
    }

    /**
     * Runs the simulation with the given seed on {@code nodes} nodes. If it fails, the result includes the end of the
     * trace.
     */
    public static SeedResult run(long seed, int nodes) {
        SeedResult result = new SeedRun(seed, nodes, false).run(0);
        return result.violation() == null ? result : runWithTrace(seed, nodes, 200);
    }

    /** Runs the simulation with the given seed and keeps the last {@code rows} rows of its trace. */
    public static SeedResult runWithTrace(long seed, int nodes, int rows) {
        return new SeedRun(seed, nodes, false).run(rows);
    }

    /** Runs the simulation like {@link #run}, but with continuous membership changes. */
    public static SeedResult runWithMembershipChanges(long seed, int nodes) {
        SeedResult result = new SeedRun(seed, nodes, true).run(0);
        return result.violation() == null ? result : runWithMembershipChangesAndTrace(seed, nodes, 200);
    }

    /** Runs the simulation like {@link #runWithTrace}, but with continuous membership changes. */
    public static SeedResult runWithMembershipChangesAndTrace(long seed, int nodes, int rows) {
        return new SeedRun(seed, nodes, true).run(rows);
    }

    private SeedResult run(int rows) {
        if (rows > 0) {
            cluster.enableTraceRecording();
        }
        PropertyViolationException violation = null;
        try {
            runChaosPhase();
            runConvergencePhase();
        } catch (PropertyViolationException e) {
            violation = e;
        } catch (IllegalStateException | IllegalArgumentException e) {
            violation = new PropertyViolationException(RaftProperty.NODE_INVARIANT, e.getMessage());
            violation.initCause(e);
        }
        InvariantChecker checker = cluster.invariantChecker();
        return new SeedResult(
                seed,
                swarm,
                violation,
                simulation.eventCount(),
                simulation.nowUs() / 1000,
                simulation.trace().hash(),
                List.of(
                        new SeedResult.Counter("entries committed", checker.highestCommittedIndex()),
                        new SeedResult.Counter(
                                "writes acknowledged",
                                checker.clientResultChecker().successfulProposalCount()),
                        new SeedResult.Counter(
                                "reads", checker.clientResultChecker().grantedReadCount()),
                        new SeedResult.Counter("elections won", checker.countTermsWithLeader()),
                        new SeedResult.Counter("faults", injector.faultCount())),
                RERUN_COMMAND,
                rows > 0 ? simulation.trace().keepLastRowsAndFormat(rows) : "");
    }

    private void runChaosPhase() {
        injector.randomizeClocks();
        cluster.startAll();
        injector.start();
        if (membershipFuzzer != null) {
            membershipFuzzer.start(injector);
        } else {
            new LeaderFaultGenerator(cluster).start(injector);
        }
        scheduleClientRequests(
                swarm.proposeMs(),
                () -> cluster.propose(pickNodeForRequest(), 8 + clientRandom.nextInt(swarm.commandBytes())));
        scheduleClientRequests(swarm.readMs(), this::sendRandomRead);
        cluster.runFor(swarm.chaosMs());
    }

    private void sendRandomRead() {
        int choice = clientRandom.nextInt(4);
        int nodeId = choice == 0 ? 1 + clientRandom.nextInt(swarm.nodes()) : pickNodeForRequest();
        boolean lease = choice == 1 && swarm.faults().areLeasesSafe();
        ReadMode mode = choice == 0 ? ReadMode.FOLLOWER : lease ? ReadMode.LEASE : ReadMode.READ_INDEX;
        cluster.read(nodeId, mode, () -> {});
    }

    private void runConvergencePhase() {
        cluster.nodes().forEach(node -> node.disk().failNthWrite(0));
        injector.stopAndHeal();
        clientsStopped = true;
        simulation.trace().addComment(simulation.nowUs(), () -> "all faults are healed");
        cluster.awaitLeader(LEADER_ELECTION_LIMIT_MS);
        if (membershipFuzzer != null) {
            membershipFuzzer.makeAllNodesVoters(CONVERGENCE_LIMIT_MS);
        }
        cluster.commitCommand(8, 1, CONVERGENCE_LIMIT_MS);
        cluster.awaitConvergence(CONVERGENCE_LIMIT_MS);
    }

    private void scheduleClientRequests(int meanMs, Runnable request) {
        simulation.scheduleAtRandomIntervals(clientRandom, meanMs, () -> clientsStopped, request);
    }

    /**
     * Picks the node for a client request. This is usually a node that considers itself leader, even if it is deposed
     * or paused, and otherwise a random node.
     */
    private int pickNodeForRequest() {
        List<Integer> leaders = new ArrayList<>();
        for (SimNode node : cluster.nodes()) {
            if (node.isUp() && node.status(SimCluster.GROUP).role() == RaftStatus.Role.LEADER) {
                leaders.add(node.nodeId());
            }
        }
        return leaders.isEmpty() || clientRandom.nextInt(8) == 0
                ? 1 + clientRandom.nextInt(swarm.nodes())
                : leaders.get(clientRandom.nextInt(leaders.size()));
    }
}
