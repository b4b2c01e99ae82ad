package kvctl.cli.verify.suite;

import java.util.List;
import kvctl.cli.verify.harness.CaseLog;
import kvctl.cli.verify.harness.Failed;
import kvctl.cli.verify.harness.Requirements;
import kvctl.cli.verify.harness.Scenario;
import kvctl.cli.verify.harness.Teardown;
import kvctl.cli.verify.harness.TestContext;
import kvctl.cluster.SimulatedCluster;

/** Runs one test case of {@code kvctl verify} on a fresh simulated cluster. */
public final class SimulatedCase {
    /**
     * The cluster size for cases that migrate shards: nine nodes for three test groups, plus three for the controller
     * and the initial group g1.
     */
    private static final int NODES_FOR_MOVES = 12;

    private SimulatedCase() {}

    /** Returns whether the catalogue has a runnable case with the given name, in the form {@code suite/name}. */
    public static boolean isThere(String fullName) {
        return Catalogue.all().stream()
                .anyMatch(each -> each.isReal() && each.fullName().equals(fullName));
    }

    /**
     * Runs the named test case with the given seed.
     *
     * @param name a selector for a single case, as accepted by {@link Catalogue#find}
     * @return a hash of the simulation's events, for comparing two runs
     */
    public static long run(String name, long seed) {
        return run(Catalogue.find(List.of(name)).get(0), seed);
    }

    /**
     * Runs a test case with the given seed and returns a hash of the simulation's events. The simulator throws
     * {@code RuleViolationException} if one of its own invariants is violated.
     *
     * @throws Failed if an assertion of the case fails
     */
    static long run(Scenario scenario, long seed) {
        int servers = scenario.needs().servers();
        boolean moves = scenario.needs().powers().contains(Requirements.Power.MOVES);
        SimulatedCluster cluster = new SimulatedCluster(seed, moves ? NODES_FOR_MOVES : servers, servers);
        CaseLog journal = new CaseLog(step -> {}, cluster::nowNs);
        TestContext lab = new TestContext(cluster, journal, new TestContext.Options(seed, seed, false, 1), () -> false);
        Teardown tidy = new Teardown(lab);
        lab.begin(scenario);
        try {
            scenario.body().run(lab);
            tidy.afterCase();
            tidy.afterAll();
            lab.close();
            cluster.awaitQuiet();
        } catch (RuntimeException e) {
            e.addSuppressed(new IllegalStateException(String.join("\n", journal.steps())));
            throw e;
        }
        return cluster.hash();
    }
}
