package kvctl.cli.command.verify;

import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.function.Supplier;
import kvctl.cli.core.shell.Shell;
import kvctl.lab.check.Nemesis;
import kvctl.lab.check.NemesisPlanner;
import kvctl.lab.check.NemesisSchedule;
import kvctl.lab.workload.SystemUnderTest;
import kvctl.ops.Seeds;
import kvctl.ops.StopRequest;
import kvctl.ops.syntax.CommandInfo;
import kvctl.text.Durations;
import kvctl.text.ExitCode;
import kvctl.text.Suggestion;
import kvctl.text.Text;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/**
 * Implements {@code kvctl nemesis}, which injects faults into the cluster on a random schedule without running a
 * workload.
 */
@Command(
        header = "Inject faults into the cluster on a random schedule.",
        footer = {
            "  Inject a fault every 5 seconds, for a minute:",
            "    kvctl nemesis run --faults kill,pause,one-way --every 5s --for 1m --seed 42",
            "  Only write the schedule, as a script:",
            "    kvctl nemesis run --faults all --for 1m --seed 42 --plan > schedule.kv",
            "  Inject faults in the background, in the REPL or in a script:",
            "    nemesis start --faults kill",
            "    nemesis stop"
        })
public final class NemesisCommand {
    private static final String DEFAULT_FAULTS = "kill,pause,partition,one-way,delay,drop";
    private static final long DEFAULT_DURATION_MS = 60_000;

    private final Shell shell;
    private final Supplier<SystemUnderTest> clusterFactory;
    private SystemUnderTest cluster;
    private @Nullable Nemesis backgroundNemesis;

    /**
     * Creates the command.
     *
     * @param clusterFactory connects to the cluster to inject faults into
     */
    public NemesisCommand(Shell shell, Supplier<SystemUnderTest> clusterFactory) {
        this.shell = shell;
        this.clusterFactory = clusterFactory;
    }

    /** The options shared by {@code nemesis run} and {@code nemesis start}. */
    private static final class Options {
        @Option(
                names = "--faults",
                paramLabel = "FAULTS",
                completionCandidates = NemesisSchedule.FaultTypeCompletions.class,
                description = "The faults to inject, separated by commas: kill, pause, partition, isolate,"
                        + " one-way, delay, drop, duplicate, reorder, clog, disk, clock, move; cut means"
                        + " partition, isolate and one-way; or all (default: " + DEFAULT_FAULTS + ").")
        private @Nullable String kinds;

        @Option(
                names = "--for",
                paramLabel = "TIME",
                description = "How long to run (default: 1m, or as long as it takes to inject each kind of fault).")
        private @Nullable String time;

        @Option(names = "--seed", paramLabel = "N", description = "The random seed for the schedule (default: random).")
        private @Nullable Long seed;

        @Mixin
        private final NemesisOptions nemesis = new NemesisOptions();

        String kinds() {
            return kinds == null ? DEFAULT_FAULTS : kinds;
        }

        long seed() {
            seed = Seeds.orRandom(seed);
            return seed;
        }

        long durationMs(SystemUnderTest target) {
            return time != null
                    ? Durations.parseMs(time)
                    : nemesis.toPlanner()
                            .findSufficientDurationMs(
                                    kinds(), target, seed(), DEFAULT_DURATION_MS, /* estimatesLeader= */ false);
        }

        NemesisSchedule createSchedule(SystemUnderTest target) {
            return nemesis.toPlanner()
                    .createSchedule(kinds(), target, seed(), durationMs(target), /* estimatesLeader= */ false);
        }
    }

    private Nemesis startNemesis(Options options) {
        cluster = clusterFactory.get();
        NemesisSchedule schedule = options.createSchedule(cluster);
        cluster.requireFaultPermission();
        NemesisPlanner.requireEffectiveLinks(schedule, cluster);
        shell.output().printInfo(NemesisPlanner.formatSchedule(schedule, options.seed()));
        return new Nemesis(schedule, cluster, shell.output()::printInfo);
    }

    private void stopNemesis(Nemesis nemesis) {
        try {
            nemesis.close();
        } finally {
            cluster.close();
        }
        shell.output().printInfo(nemesis.formatSummary());
    }

    /** Implements {@code nemesis run}, which injects faults for a fixed time or only prints the schedule. */
    @Command(
            header = "Inject faults for a while; all are removed at the end or on Ctrl-C.",
            description = "%nThe exit code is 12 if no fault ran, or if one that --faults names did not.",
            footer = {"  Inject faults for 30 seconds:", "    kvctl nemesis run --for 30s"})
    public final class RunSubcommand implements Callable<Integer> {
        @Mixin
        private final Options options = new Options();

        @Option(names = "--plan", description = "Only print the schedule, as a script.")
        private boolean plan;

        @Override
        public Integer call() {
            if (plan) {
                try (SystemUnderTest target = clusterFactory.get()) {
                    options.createSchedule(target).toScript().forEach(shell.console()::println);
                }
                shell.console().flush();
                return 0;
            }
            try (StopRequest stop = new StopRequest(shell)) {
                Nemesis nemesis = startNemesis(options);
                stop.awaitStop(options.durationMs(cluster));
                stopNemesis(nemesis);
                Text omitted = nemesis.describeOmittedTypes();
                boolean isIncomplete = options.kinds == null ? nemesis.injectedFaultCount() == 0 : omitted != null;
                if (isIncomplete && !stop.isStopRequested()) {
                    throw new UserException(ExitCode.UNDECIDED, "The run is incomplete.", omitted);
                }
                return stop.exitCode();
            }
        }
    }

    /**
     * Implements {@code nemesis start}, which injects faults in the background of the current REPL session or script.
     */
    @Command(
            header = "Start injecting faults in the background.",
            footer = {"  Start it (in the REPL or in a script):", "    nemesis start --faults kill"})
    public final class StartSubcommand implements Callable<Integer> {
        @Mixin
        private final Options options = new Options();

        @Override
        public Integer call() {
            if (isNemesisStarted()) {
                throw new UserException(ExitCode.CONFLICT, "A nemesis is already running.", "nemesis stop stops it");
            }
            backgroundNemesis = startNemesis(options);
            return 0;
        }
    }

    /** Implements {@code nemesis stop}, which stops the background nemesis and removes all faults. */
    @Command(
            header = "Stop the nemesis and remove all faults.",
            footer = {"  Stop it:", "    nemesis stop"})
    public final class StopSubcommand implements Callable<Integer> {
        @Override
        public Integer call() {
            if (!isNemesisStarted()) {
                throw new UserException(
                        ExitCode.CONFLICT,
                        "No nemesis was started in this REPL session or script.",
                        Suggestion.of(shell.session().isRepl() ? "nemesis start" : "nemesis run"));
            }
            shell.session().stopIfDryRun();
            Nemesis stopping = Objects.requireNonNull(backgroundNemesis);
            backgroundNemesis = null;
            stopNemesis(stopping);
            return 0;
        }
    }

    private boolean isNemesisStarted() {
        return backgroundNemesis != null || shell.session().isStartedInDryRun(CommandInfo.NEMESIS_START);
    }
}
