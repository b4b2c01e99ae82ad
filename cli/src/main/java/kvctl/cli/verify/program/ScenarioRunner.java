package kvctl.cli.verify.program;

import static kvctl.cluster.process.ExternalProgramCommand.shellQuote;

import java.io.IOException;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import kvctl.check.MinimumLoad;
import kvctl.check.Operation;
import kvctl.check.Verdict;
import kvctl.cli.core.monitor.MessageFormatter;
import kvctl.cli.verify.harness.CaseFailedException;
import kvctl.cli.verify.harness.CaseLog;
import kvctl.cli.verify.harness.CaseOutcome;
import kvctl.cli.verify.harness.CaseSkippedException;
import kvctl.cli.verify.program.ProgramScenario.Requirement;
import kvctl.cli.verify.workload.HistoryChecker;
import kvctl.cluster.process.EmbeddedProgramCluster;
import kvctl.node.external.ExternalProgramDiagnostic;
import kvctl.node.topology.Program;
import kvctl.text.FileErrorMessages;
import org.jspecify.annotations.Nullable;

/** Runs scenarios against one program, each on a new cluster, and judges what happened. */
public final class ScenarioRunner {
    /** The reason for skipping a scenario that restarts nodes. This skip does not affect the exit code. */
    public static final String NO_DATA_DIRECTORY = "the command has no {data}";

    /** How often a scenario is started if its situation cannot be set up. */
    private static final int MAX_ATTEMPTS = 3;

    private static final int MAX_OPERATIONS_SHOWN = 6;

    /** Keys are multiples of this number plus a counter, and stay within 32 bits. */
    private static final int KEYS_PER_RUN = 1_000;

    private static final int MAX_KEY_RANGES = 2_000_000;

    private final Program program;
    private final long seed;
    private final double patience;
    private final CaseLog caseLog;
    private final BooleanSupplier stopRequested;
    private ProgramProfile profile = ProgramProfile.UNKNOWN;
    private boolean hasStarted;

    /** Whether the last attempt neither failed nor reached the situation that its scenario tests. */
    private boolean shouldRepeat;

    /**
     * Creates a runner. Its first scenario must be {@code Startup}.
     *
     * @param patience the factor by which all time limits are multiplied
     */
    public ScenarioRunner(Program program, long seed, double patience, CaseLog caseLog, BooleanSupplier stopRequested) {
        this.program = program;
        this.seed = seed;
        this.patience = patience;
        this.caseLog = caseLog;
        this.stopRequested = stopRequested;
    }

    /** Returns why the scenario cannot run against this program, or null if it can. */
    public @Nullable String findSkipReason(ProgramScenario scenario) {
        if (!hasStarted && !scenario.isStartup()) {
            return "Startup did not pass";
        } else if (scenario.requires(Requirement.DATA_DIRECTORY) && !program.keepsData()) {
            return NO_DATA_DIRECTORY;
        }
        return scenario.requires(Requirement.RAFT_MESSAGES) && profile.classifier() == null
                ? "kvctl did not recognize vote requests and appends among the program's messages"
                : null;
    }

    /** Runs a scenario and saves the evidence if it fails. */
    public CaseOutcome run(ProgramScenario scenario) throws IOException {
        caseLog.startCase();
        CaseOutcome outcome = runOnNewCluster(scenario);
        for (int attempt = 1; attempt < MAX_ATTEMPTS && shouldRepeat && !stopRequested.getAsBoolean(); attempt++) {
            caseLog.logStep(
                    (outcome.skipReason() == null ? "" : outcome.skipReason() + "; ") + "repeat on a new cluster");
            outcome = runOnNewCluster(scenario);
        }
        return outcome;
    }

    /** Returns the shell command that runs the given scenarios again. */
    public String formatRerunCommand(String scenarioNames) {
        return "kvctl verify --program " + shellQuote(program.command()) + " " + scenarioNames + " --seed " + seed
                + (patience == 1 ? "" : " --patience " + patience);
    }

    private CaseOutcome runOnNewCluster(ProgramScenario scenario) throws IOException {
        ScenarioNetwork network =
                new ScenarioNetwork(profile.classifier() == null ? MessageClassifier.EMPTY : profile.classifier());
        FailureFiles files = new FailureFiles(scenario.name());
        long firstKey = (long) KEYS_PER_RUN * ThreadLocalRandom.current().nextInt(1, MAX_KEY_RANGES);
        try (EmbeddedProgramCluster cluster = new EmbeddedProgramCluster(program, scenario.nodeCount(), network)) {
            ScenarioContext context = new ScenarioContext(
                    cluster,
                    network,
                    profile,
                    new ScenarioContext.Settings(seed, firstKey, patience, stopRequested),
                    step -> {
                        caseLog.logStep(MessageFormatter.escape(step));
                        files.addStep(MessageFormatter.escape(step));
                    });
            CaseFailedException failure = null;
            String skipReason = null;
            try {
                scenario.run(context);
                // A program that serves requests can be graded further, even if its results turn out to be wrong.
                hasStarted = true;
            } catch (CaseFailedException e) {
                failure = e;
            } catch (CaseSkippedException e) {
                skipReason = e.getMessage();
            }
            cluster.stop();
            profile = context.profile();
            Verdict verdict = HistoryChecker.check(context.client().history(), MinimumLoad.ANY, null, stopRequested);
            failure = findWorstFailure(verdict, context.client(), cluster.diagnostics(), failure);
            if (skipReason == null && verdict.kind() == Verdict.Kind.UNKNOWN) {
                skipReason = stopRequested.getAsBoolean() ? "interrupted" : "the checker " + verdict.reason();
            }
            shouldRepeat = failure == null && (skipReason != null || context.isInconclusive());
            if (failure != null) {
                return toOutcome(scenario, saveEvidence(scenario, failure, files, cluster, context.client()), null);
            }
            return toOutcome(scenario, null, skipReason);
        }
    }

    private CaseOutcome toOutcome(
            ProgramScenario scenario, @Nullable CaseFailedException failure, @Nullable String skipReason) {
        CaseOutcome.Verdict kind = failure != null
                ? CaseOutcome.Verdict.FAIL
                : skipReason != null ? CaseOutcome.Verdict.SKIP : CaseOutcome.Verdict.PASS;
        return new CaseOutcome(
                scenario, kind, caseLog.elapsedMs(), caseLog.metrics(), caseLog.steps(), failure, skipReason);
    }

    /**
     * Returns the failure to report, or null if there is none. Safety violations take precedence, because they are
     * often the cause of a crash or a hang.
     */
    private static @Nullable CaseFailedException findWorstFailure(
            Verdict verdict,
            ScenarioClient client,
            List<ExternalProgramDiagnostic> diagnostics,
            @Nullable CaseFailedException thrown) {
        if (verdict.kind() == Verdict.Kind.VIOLATED) {
            return new CaseFailedException("linearizable results", describeViolation(verdict, client), "", true);
        }
        String raftViolation = joinTexts(diagnostics, ExternalProgramDiagnostic.Kind.RAFT);
        String exit = joinTexts(diagnostics, ExternalProgramDiagnostic.Kind.END);
        if (!raftViolation.isEmpty()) {
            return new CaseFailedException("reported states that follow the rules of Raft", raftViolation, "", true);
        } else if (!exit.isEmpty()) {
            return new CaseFailedException("all nodes to start and keep running", exit, "", false);
        } else if (thrown == null || diagnostics.isEmpty()) {
            return thrown;
        }
        String seen = thrown.actual().replaceFirst("\\.$", "") + ". "
                + diagnostics.get(0).text();
        return new CaseFailedException(thrown.expected(), seen, "", false);
    }

    private static String joinTexts(List<ExternalProgramDiagnostic> diagnostics, ExternalProgramDiagnostic.Kind kind) {
        return diagnostics.stream()
                .filter(diagnostic -> diagnostic.kind() == kind)
                .map(ExternalProgramDiagnostic::text)
                .collect(Collectors.joining(" "));
    }

    private static String describeViolation(Verdict verdict, ScenarioClient client) {
        List<Operation> window = verdict.window().stream()
                .filter(operation -> operation.process() >= 0)
                .toList();
        int omitted = Math.max(0, window.size() - MAX_OPERATIONS_SHOWN);
        String operations = window.stream().skip(omitted).map(client::describe).collect(Collectors.joining("; "));
        return MessageFormatter.escape((omitted > 0 ? "...; " : "") + operations);
    }

    /** Writes the files of a failure, and returns the failure with their location. */
    private CaseFailedException saveEvidence(
            ProgramScenario scenario,
            CaseFailedException failure,
            FailureFiles files,
            EmbeddedProgramCluster cluster,
            ScenarioClient client) {
        String location = files.directory() + "/";
        try {
            files.write(cluster, client.history(), failure.getMessage(), formatRerunCommand(scenario.name()));
        } catch (IOException e) {
            location += " (incomplete: " + FileErrorMessages.describe(e) + ")";
        }
        caseLog.logStep("the steps, messages and logs are in " + location);
        return new CaseFailedException(failure.expected(), failure.actual(), location, failure.isSafetyViolation());
    }
}
