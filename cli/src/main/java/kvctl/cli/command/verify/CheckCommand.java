package kvctl.cli.command.verify;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.function.Supplier;
import kvctl.cli.core.shell.Shell;
import kvctl.client.Reads;
import kvctl.lab.check.CheckReport;
import kvctl.lab.check.CheckRequest;
import kvctl.lab.check.CheckResult;
import kvctl.lab.check.ConsistencyCheck;
import kvctl.lab.check.ConsistencyCheckRun;
import kvctl.lab.check.HistoryFileCheck;
import kvctl.lab.check.NemesisSchedule;
import kvctl.lab.workload.SystemUnderTest;
import kvctl.ops.ConsistencyLevels;
import kvctl.ops.ResultFiles;
import kvctl.ops.StopRequest;
import kvctl.ops.syntax.CommandInfo;
import kvctl.text.Durations;
import kvctl.text.ExitCode;
import kvctl.text.Suggestion;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Implements {@code kvctl check}, which checks a history for linearizability. The history is read from files or, with
 * the subcommands, recorded from a workload that runs against the cluster.
 */
@Command(
        header = "Check that the cluster is linearizable: run a workload, record its history, and check it.",
        description = "%nWith FILE it checks a recorded history instead. These formats are accepted: one event"
                + " per line, as in the example above; Jepsen's events in EDN or JSON, and its log;"
                + " Porcupine's operations; and what --history writes. With --read stale, reads are checked"
                + " against a weaker guarantee: each value existed, no client sees an older value after a"
                + " newer one, and no value is older than the limit. Exit codes: 0 linearizable, 11"
                + " violated, 12 not decided (the search hit its limit, or the run tested too little)."
                + " If a violation happened during faults, a script that repeats the workload with only the"
                + " nearby faults is written next to the report, or as check-SEED.kv.",
        footer = {
            "  Run a workload for a minute and check it:",
            "    kvctl check run --for 60s",
            "  Inject faults during the run, and write an HTML report:",
            "    kvctl check run --nemesis kill,pause,partition --report check.html",
            "  Check the guarantees of stale reads:",
            "    kvctl check run --read stale:500ms --nemesis partition",
            "  Read from all replicas:",
            "    kvctl check run --read linearizable --from each",
            "  A recorded history, one event per line: process, event, operation, value:",
            "    0 invoke write 1",
            "    0 ok write 1",
            "    1 invoke read",
            "    1 ok read 1",
            "  Check it, if it is in history.txt:",
            "    kvctl check history.txt --report check.html",
            "  The same, if the initial value was 0:",
            "    kvctl check history.txt --initial 0",
            "  Check the files of several clients as one history, sorted by time:",
            "    kvctl check client-1.jsonl client-2.jsonl",
            "  Run a workload in the background, in the REPL or in a script:",
            "    check start --nemesis kill",
            "    check stop"
        })
public final class CheckCommand implements Callable<Integer> {
    private final Shell shell;
    private final Supplier<SystemUnderTest> clusterFactory;
    private @Nullable ConsistencyCheck backgroundCheck;

    @Parameters(
            arity = "0..*",
            paramLabel = "FILE",
            description = "The recorded history; - is standard input. Several files, such as one per client,"
                    + " are checked as one history.")
    private @Nullable List<Path> files;

    @Option(names = "--report", paramLabel = "FILE", description = "Write an HTML report.")
    private Path report;

    @Option(
            names = "--read",
            paramLabel = "LEVEL",
            description = "The consistency level of the reads in FILE: linearizable (default), stale, or stale:500ms.")
    private @Nullable String level;

    @Option(
            names = "--initial",
            paramLabel = "VALUE",
            description =
                    "The value of every key in FILE before the first operation; nil: the key did not exist (default).")
    private @Nullable String initial;

    /**
     * Creates the {@code check} command.
     *
     * @param clusterFactory connects to the cluster to check
     */
    public CheckCommand(Shell shell, Supplier<SystemUnderTest> clusterFactory) {
        this.shell = shell;
        this.clusterFactory = clusterFactory;
    }

    @Override
    public Integer call() throws IOException {
        if (files == null) {
            throw UserException.usage(
                    "'check' needs run, start, status, stop or a FILE.", Suggestion.of("check run --for 30s"));
        }
        Reads reads = level == null ? null : ConsistencyLevels.parseReadLevel(level);
        ResultFiles.checkWritable(ResultFiles.Kind.REPORT, report);
        shell.session().stopIfDryRun();
        InputStream stdin = shell.session().isStdinReservedForCommands()
                ? null
                : shell.console().in();
        CheckResult result = new HistoryFileCheck(shell, files, stdin).run(initial, reads);
        return new CheckReport(shell.output()).reportFiles(result, report);
    }

    private int checkAndReport(ConsistencyCheck check, ConsistencyCheckRun.Recording recording) {
        CheckReport writer = new CheckReport(shell.output());
        boolean written = writer.writeHistory(recording, check.request().history());
        Suggestion scriptRunner =
                Suggestion.of("-f").on(shell.session().baseSettings().cluster()).inSystemShell();
        return writer.reportRun(
                check.evaluate(recording), written, shell.session().isConfinedToCluster() ? null : scriptRunner);
    }

    /** Implements {@code check run}, which runs the workload until the time is up or the user presses Ctrl-C. */
    @Command(
            header = "Run a workload for a while and check its history.",
            description = "%nThe workload's keys begin with check: and stay in the cluster. The verdict is unknown if"
                    + " a requested fault did not run. If the cluster runs"
                    + " your own program, keys and values are numbers, any state that it reports is checked"
                    + " against the rules of Raft, and the run stops at the first violation. The verdict is"
                    + " also unknown if the program is not answering at the end, if no cas succeeded, or if the"
                    + " faults had no effect.",
            footer = {
                "  Run a workload for a minute:",
                "    kvctl check run --for 60s",
                "  Kill nodes during the run:",
                "    kvctl check run --for 60s --nemesis kill",
                "  Check transactions and keys with a TTL:",
                "    kvctl check run --txn --nemesis kill,move"
            })
    public final class RunSubcommand implements Callable<Integer> {
        @Option(
                names = "--for",
                paramLabel = "TIME",
                description = "How long to run (default: 30s, or until each kind of fault has run).")
        private @Nullable String time;

        @Option(
                names = "--nemesis",
                paramLabel = "FAULTS",
                completionCandidates = NemesisSchedule.FaultTypeCompletions.class,
                description = "The faults to inject, separated by commas: kill, pause, partition, isolate,"
                        + " one-way, delay, drop, duplicate, reorder, clog, disk, clock, move; cut means"
                        + " partition, isolate and one-way; or all.")
        private String kinds;

        @Mixin
        private final ConsistencyCheckOptions options = new ConsistencyCheckOptions();

        @Override
        public Integer call() throws Exception {
            Long durationMs = time == null ? null : Durations.parseMs(time);
            CheckRequest request = options.toRequest(shell, kinds);
            try (ConsistencyCheck check = ConsistencyCheck.start(shell, clusterFactory, request, durationMs);
                    StopRequest stop = new StopRequest(shell)) {
                int code = checkAndReport(
                        check, check.awaitRecording(stop, shell.console().isStderrTty()));
                return stop.isStopRequested() && code == 0 ? stop.exitCode() : code;
            }
        }
    }

    /**
     * Implements {@code check start}, which runs the workload in the background of the current REPL session or script.
     */
    @Command(
            header = "Start a workload in the background.",
            footer = {"  Start it (in the REPL or in a script):", "    check start --clients 8"})
    public final class StartSubcommand implements Callable<Integer> {
        @Option(
                names = "--nemesis",
                paramLabel = "FAULTS",
                completionCandidates = NemesisSchedule.FaultTypeCompletions.class,
                description = "The faults to inject, as for 'check run'.")
        private String kinds;

        @Mixin
        private final ConsistencyCheckOptions options = new ConsistencyCheckOptions();

        @Override
        public Integer call() {
            if (isCheckStarted()) {
                throw new UserException(ExitCode.CONFLICT, "A check is already running.", "check stop stops it");
            }
            backgroundCheck =
                    ConsistencyCheck.startInBackground(shell, clusterFactory, options.toRequest(shell, kinds));
            return 0;
        }
    }

    /** Implements {@code check status}, which shows the progress of the background workload. */
    @Command(
            header = "Show the progress of the background workload.",
            footer = {"  Show the progress:", "    check status"})
    public final class StatusSubcommand implements Callable<Integer> {
        @Override
        public Integer call() {
            shell.console().println(requireBackgroundCheck().formatProgress());
            return 0;
        }
    }

    /** Implements {@code check stop}, which stops the background workload and checks its history. */
    @Command(
            header = "Stop the background workload and check its history.",
            footer = {"  Stop the workload and check it:", "    check stop"})
    public final class StopSubcommand implements Callable<Integer> {
        @Override
        public Integer call() throws Exception {
            ConsistencyCheck check = requireBackgroundCheck();
            backgroundCheck = null;
            try (check) {
                ConsistencyCheckRun.Recording recording = check.finish(/* isInterrupted= */ false);
                // The dispatcher does not know the files, because they were arguments of "check start".
                return shell.console()
                        .runWithResultsOutside(check.request().files(), () -> checkAndReport(check, recording));
            }
        }
    }

    private boolean isCheckStarted() {
        return backgroundCheck != null || shell.session().isStartedInDryRun(CommandInfo.CHECK_START);
    }

    private ConsistencyCheck requireBackgroundCheck() {
        if (!isCheckStarted()) {
            throw new UserException(
                    ExitCode.CONFLICT,
                    "No check was started in this REPL session or script.",
                    Suggestion.of(shell.session().isRepl() ? "check start" : "check run"));
        }
        shell.session().stopIfDryRun();
        return Objects.requireNonNull(backgroundCheck);
    }
}
