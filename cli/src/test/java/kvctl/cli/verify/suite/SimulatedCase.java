package kvctl.cli.verify.suite;

import java.util.List;
import kvctl.cli.verify.harness.CaseNotes;
import kvctl.cli.verify.harness.Failed;
import kvctl.cli.verify.harness.Lab;
import kvctl.cli.verify.harness.Needs;
import kvctl.cli.verify.harness.Scenario;
import kvctl.cli.verify.harness.Tidy;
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
        boolean moves = scenario.needs().powers().contains(Needs.Power.MOVES);
        SimulatedCluster cluster = new SimulatedCluster(seed, moves ? NODES_FOR_MOVES : servers, servers);
        CaseNotes journal = new CaseNotes(step -> {}, cluster::nowNs);
        Lab lab = new Lab(cluster, journal, new Lab.Options(seed, seed, false, 1), () -> false);
        Tidy tidy = new Tidy(lab);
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
