package kvctl.cli.verify.suite;

import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Supplier;
import kvctl.cli.core.shell.Connection;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.shell.StopSignal;
import kvctl.cli.core.syntax.Words;
import kvctl.cli.verify.harness.CaseLog;
import kvctl.cli.verify.harness.Failed;
import kvctl.cli.verify.harness.Requirements;
import kvctl.cli.verify.harness.Scenario;
import kvctl.cli.verify.harness.TestContext;
import kvctl.cli.verify.workload.SystemUnderTest;
import kvctl.cluster.FaultSpec;
import kvctl.cluster.view.ClusterView;
import kvctl.protocol.Fault;
import kvctl.protocol.ShardMap;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Implements {@code kvctl verify}, which runs the test cases of the MIT 6.5840 suites against the running cluster. */
@Command(
        name = "verify",
        header = "Run the cases of the MIT 6.5840 test suites against the running cluster.",
        description =
                "%nA case breaks the cluster on purpose: it cuts links, kills nodes, adds groups. Afterwards it repairs the "
                        + "cluster, also after Ctrl-C or a failure. Its keys begin with 'verify:', its groups with 'verify-'. "
                        + "Without names, all cases that are possible on this cluster run. Exit codes: 0 no case failed, 10 a case "
                        + "failed, 11 data was lost, doubled or stale, 12 no case could run.",
        footer = {
            "  List all cases:",
            "    kvctl verify --list",
            "  Run one by the name that go test prints:",
            "    kvctl verify TestReElection3A",
            "  Run part 3A of the course, or a whole suite:",
            "    kvctl verify 3A",
            "    kvctl verify raft"
        })
public final class VerifyCommand implements Callable<Integer> {
    private static final int SEEDS = 1_000_000;

    /**
     * The maximum time to wait for transient activity, such as an election, to finish before the cluster is considered
     * unhealthy.
     */
    private static final long SOUND_MS = 10_000;

    private static final long STEP_MS = 50;

    private final Shell shell;
    private final Supplier<SystemUnderTest> subject;

    @Parameters(
            arity = "0..*",
            paramLabel = "CASE",
            completionCandidates = Catalogue.Names.class,
            description =
                    "A name from --list, SUITE/NAME, a name that 'go test' prints, a part such as 3A, or a suite.")
    private List<String> words = List.of();

    @Option(names = "--list", description = "List all cases, or only those named.")
    private boolean list;

    @Option(names = "--full", description = "Run as long as the original suites, with more rounds.")
    private boolean full;

    @Option(names = "--seed", paramLabel = "N", description = "Seed for all random choices (default: a random one).")
    private Long seed;

    @Option(
            names = "--patience",
            paramLabel = "FACTOR",
            defaultValue = "1",
            description = "Multiply all time limits, for example by 3 on a slow machine (default: 1).")
    private double patience;

    /**
     * Creates the {@code verify} command.
     *
     * @param clusterOpener opens the cluster under test
     */
    public VerifyCommand(Shell shell, Supplier<SystemUnderTest> subject) {
        this.shell = shell;
        this.subject = subject;
    }

    @Override
    public Integer call() {
        List<Scenario> chosen = words.isEmpty() ? Catalogue.all() : Catalogue.find(words);
        if (list) {
            VerifyReport.list(shell, chosen);
            return 0;
        }
        if (!(patience > 0 && patience <= 1_000)) {
            throw UserException.usage("--patience must be more than 0 and at most 1000, not " + patience + ".", null);
        }
        try (StopSignal stop = new StopSignal(shell);
                SystemUnderTest cluster = subject.get()) {
            requireSound(shell, "'verify'");
            requireNames(cluster.map());
            try (VerifyReport report = new VerifyReport(shell)) {
                return run(chosen, cluster, report, stop);
            }
        }
    }

    private int run(List<Scenario> chosen, SystemUnderTest cluster, VerifyReport report, StopSignal stop) {
        long drawn = seed == null ? ThreadLocalRandom.current().nextInt(SEEDS) : seed;
        CaseLog journal = new CaseLog(report::step, System::nanoTime);
        TestContext lab = new TestContext(
                cluster.running(),
                journal,
                new TestContext.Options(System.currentTimeMillis(), drawn, full, patience),
                stop::isAsked);
        try {
            Requirements.Stage stage = stage(cluster, lab);
            report.say(header(cluster.map(), drawn));
            CatalogueRun run = begun(shell, lab, journal, report, stop);
            run.run(chosen, stage);
            report.sum(drawn);
            return run.code();
        } finally {
            lab.close();
        }
    }

    /** Locks the cluster and creates a run, converting a failure into an error for the user. */
    static CatalogueRun begun(Shell shell, TestContext lab, CaseLog journal, RunListener report, StopSignal stop) {
        try {
            return new CatalogueRun(shell, lab, journal, report, stop);
        } catch (Failed e) {
            throw new UserException(
                    ExitCode.EXPECTATION, "The cluster can't be used: " + e.getMessage() + ".", e.lookAt(), e);
        }
    }

    private static String header(ShardMap map, long seed) {
        List<String> groups =
                map.dataGroups().stream().map(ShardMap.Group::name).toList();
        return map.clusterId() + ": " + map.nodes().size() + " nodes, " + Words.count(groups.size(), "group") + " ("
                + String.join(", ", groups) + "), seed " + seed;
    }

    // --- preconditions ---

    /**
     * Rejects a cluster that is unhealthy or has active faults. Existing problems could not be distinguished from those
     * that a test case causes, and the teardown could not restore the original state.
     */
    static void requireSound(Shell shell, String who) {
        Connection connection = shell.connection();
        ClusterView view =
                shell.poll(SOUND_MS, STEP_MS, () -> connection.view(connection.map()), ClusterView::isHealthy);
        String problem = view.unhealthy();
        if (problem == null && connection.awaitReplicas(SOUND_MS, left -> left == 0) > 0) {
            problem = "shards or replicas are still moving";
        }
        if (problem != null) {
            throw new UserException(
                    ExitCode.CONFLICT, who + " needs a healthy cluster, but " + problem + ".", "kvctl status");
        }
        if (!view.faults().isEmpty()) {
            String ids = String.join(", ", view.faults());
            throw new UserException(
                    ExitCode.CONFLICT, who + " needs a cluster without faults. In force: " + ids + ".", "kvctl heal");
        }
    }

    /**
     * Rejects a cluster that already has a group with the test name prefix, because that group would be mistaken for
     * one that a test case added.
     */
    private static void requireNames(ShardMap map) {
        for (ShardMap.Group group : map.dataGroups()) {
            if (group.name().startsWith(TestContext.GROUP)) {
                throw new UserException(
                        ExitCode.CONFLICT,
                        "There is a group '" + group.name() + "', probably left by a 'verify' that was killed.",
                        "kvctl leave " + group.name() + "; kvctl wait migrated");
            }
        }
    }

    static Requirements.Stage stage(SystemUnderTest cluster, TestContext lab) {
        Set<Requirements.Power> powers = EnumSet.noneOf(Requirements.Power.class);
        List<String> nodes = lab.nodes();
        if (nodes.size() > 1) {
            Fault probe = new Fault.Delay(lab.id(nodes.get(0)), lab.id(nodes.get(1)), 1, 0);
            try {
                lab.cluster()
                        .make(new FaultSpec("delay " + nodes.get(0) + ">" + nodes.get(1) + " 1ms", List.of(probe)), 0)
                        .heal();
                powers.add(Requirements.Power.FAULTS);
            } catch (UserException e) {
                // The nodes do not accept fault injection.
            }
        }
        if (cluster.isHere()) {
            powers.add(Requirements.Power.KILLS);
        }
        if (!cluster.map().steering().paused()) {
            powers.add(Requirements.Power.MOVES);
        }
        return new Requirements.Stage(nodes.size(), powers);
    }
}
