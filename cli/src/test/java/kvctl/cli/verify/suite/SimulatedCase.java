package kvctl.cli.verify.suite;

import java.util.List;
import kvctl.cli.verify.harness.CaseLog;
import kvctl.cli.verify.harness.Failed;
import kvctl.cli.verify.harness.Requirements;
import kvctl.cli.verify.harness.Scenario;
import kvctl.cli.verify.harness.Teardown;
import kvctl.cli.verify.harness.TestContext;
import kvctl.cluster.SimulatedCluster;

/** Does one case of the catalogue to a simulated cluster of its own. */
public final class SimulatedCase {
    /** Three groups of three, and the controller and g1 beside them. */
    private static final int NODES_FOR_MOVES = 12;

    private SimulatedCase() {}

    /** @param fullName suite and name */
    public static boolean isThere(String fullName) {
        return Catalogue.all().stream()
                .anyMatch(each -> each.isReal() && each.fullName().equals(fullName));
    }

    /**
     * Runs it.
     *
     * @param name as in {@link Catalogue#find}, of one case
     * @return what happened, for who compares two runs
     */
    public static long run(String name, long seed) {
        return run(Catalogue.find(List.of(name)).get(0), seed);
    }

    /** @throws Failed if the case finds something, and {@code RuleViolation} if the simulator does */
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
