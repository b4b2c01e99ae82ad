package kvctl.cli.command.run;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import kvctl.cli.command.verify.NemesisOptions;
import kvctl.cli.core.child.ChildProcess;
import kvctl.cli.core.child.SignalForwarder;
import kvctl.cli.core.shell.CommandRunner;
import kvctl.cli.core.shell.ProgramLauncher;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.platform.CommandTree;
import kvctl.cluster.process.DiscoveredNodeProcess;
import kvctl.lab.check.NemesisSchedule;
import kvctl.node.topology.Topology;
import kvctl.ops.Seeds;
import kvctl.ops.StopRequest;
import kvctl.ops.TopologyFiles;
import kvctl.ops.launch.TemporaryCluster;
import kvctl.ops.launch.TemporaryHome;
import kvctl.text.ExitCode;
import kvctl.text.Suggestion;
import kvctl.text.Text;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ParseResult;
import picocli.CommandLine.Spec;

/** Implements {@code kvctl cluster run}, which runs a program on a {@link TemporaryCluster}. */
@Command(
        header = "Run a command, such as a test, on a temporary cluster.",
        customSynopsis = "kvctl cluster run [OPTIONS] -- COMMAND...",
        description =
                "%nStarts a private cluster on free ports, runs COMMAND, removes the cluster, and returns the exit"
                        + " code of COMMAND. Within COMMAND, kvctl uses this cluster, and other clients find it in KVCTL_URL,"
                        + " KVCTL_URLS, KVCTL_ENDPOINTS or REDIS_URL. Your own clusters are not affected, and several runs can"
                        + " share a machine. Use it from a system shell: it is not available in the interactive shell or in"
                        + " kvctl scripts.",
        footer = {
            "  Run a test on three new nodes:",
            "    kvctl cluster run -- npm test",
            "  Use the nodes and groups of a topology file:",
            "    kvctl cluster run -f topology.yaml -- npm test",
            "  Inject faults, and keep the logs of a failure:",
            "    kvctl cluster run --nemesis kill --artifacts logs -- npm test"
        })
public final class ClusterRunCommand implements Callable<Integer> {
    private static final Suggestion USAGE_HINT = Suggestion.of("cluster run -- COMMAND");

    private final Shell shell;
    private final CommandRunner commands;

    @Spec
    private CommandSpec spec;

    @Parameters(
            paramLabel = "COMMAND",
            description = "The program and its arguments, after --. For a pipeline, use sh -c '...'.")
    private @Nullable List<String> command;

    @Option(
            names = {"-f", "--file"},
            paramLabel = "FILE",
            description = "The topology file (default: three nodes and two groups). Its addresses, certificates and"
                    + " tokens are replaced by temporary ones.")
    private @Nullable Path file;

    @Option(
            names = "--nemesis",
            paramLabel = "FAULTS",
            completionCandidates = NemesisSchedule.FaultTypeCompletions.class,
            description = "The faults to inject while COMMAND runs, as for 'check run'. If COMMAND succeeds before"
                    + " each of them has been injected, the exit code is 12.")
    private @Nullable String faults;

    @Mixin
    private final NemesisOptions nemesisOptions = new NemesisOptions();

    @Option(names = "--seed", paramLabel = "N", description = "The random seed for the faults (default: random).")
    private @Nullable Long seed;

    @Option(
            names = "--artifacts",
            paramLabel = "DIR",
            description = "After a failure, save the logs, status, timeline and faults in a new subdirectory of DIR.")
    private @Nullable Path artifacts;

    public ClusterRunCommand(Shell shell, CommandRunner commands) {
        this.shell = shell;
        this.commands = commands;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        validateOptions();
        Topology topology = TemporaryCluster.parseTopology(
                file == null ? null : TopologyFiles.read(file, shell.console().in()));
        try (StopRequest stop = new StopRequest(shell);
                TemporaryHome home = TemporaryHome.create(shell.env());
                TemporaryCluster cluster = new TemporaryCluster(home, topology)) {
            KvctlWrapper wrapper = KvctlWrapper.createIn(home.path());
            Run run = new Run(home, cluster, stop, new ProgramLauncher(wrapper.resolve(command)));
            topology.warnings().forEach(shell.output()::printInfo);
            run.startCluster();
            return stop.isStopRequested() ? stop.exitCode() : run.runCommand(wrapper);
        }
    }

    private void validateOptions() {
        ProgramLauncher.requireSystemShell(shell, "cluster run", USAGE_HINT);
        if (!ProgramLauncher.followsSeparator(spec, command)) {
            throw UserException.usage("'cluster run' needs --, and then the COMMAND to run.", USAGE_HINT);
        }
        ParseResult parsed = spec.commandLine().getParseResult();
        if (faults != null) {
            nemesisOptions.toPlanner().validate(faults);
        } else if (seed != null || parsed.hasMatchedOption("--every") || parsed.hasMatchedOption("--no-keep-quorum")) {
            throw UserException.usage(
                    "--seed, --every and --no-keep-quorum need --nemesis.", "name the faults, as in --nemesis kill");
        }
        if (artifacts != null) {
            ArtifactWriter.requireUsable(artifacts);
        }
    }

    /** The steps of one run, from the start of the cluster to the exit of the command's last descendant. */
    private final class Run {
        private final TemporaryHome home;
        private final TemporaryCluster cluster;
        private final StopRequest stop;
        private final ProgramLauncher launcher;
        private final TemporaryShellFactory shells;

        Run(TemporaryHome home, TemporaryCluster cluster, StopRequest stop, ProgramLauncher launcher) {
            this.home = home;
            this.cluster = cluster;
            this.stop = stop;
            this.launcher = launcher;
            this.shells = new TemporaryShellFactory(shell, home.path(), cluster.dir());
        }

        void startCluster() throws IOException {
            try {
                cluster.start(shell, stop);
            } catch (UserException e) {
                if (stop.isStopRequested()) {
                    return; // A signal to the process group has also ended a node or a helper program.
                }
                saveArtifacts();
                if (e.hint() == null || e.hintText().suggestions().isEmpty()) {
                    throw e;
                }
                // The suggested commands would not find the cluster, which is about to be deleted.
                String hint = artifacts == null ? "--artifacts DIR keeps the nodes' logs" : null;
                throw new UserException(e.code(), e.messageText(), hint, e);
            }
        }

        int runCommand(KvctlWrapper wrapper) throws IOException, InterruptedException {
            ProcessBuilder builder = launcher.newProcessBuilder();
            cluster.configureEnvironment(builder.environment());
            wrapper.addToPath(builder.environment());
            try (BackgroundNemesis nemesis = new BackgroundNemesis(shell, shells)) {
                if (faults != null) {
                    nemesis.plan(nemesisOptions.toPlanner(), faults, Seeds.orRandom(seed));
                }
                return supervise(builder, nemesis);
            }
        }

        @SuppressWarnings("try") // The forwarder is closed early, so that a further signal shortens the cleanup.
        private int supervise(ProcessBuilder builder, BackgroundNemesis nemesis)
                throws IOException, InterruptedException {
            try (SignalForwarder signals = new SignalForwarder();
                    ChildProcess child = new ChildProcess(
                            signals,
                            CommandTree.Kind.SUPERVISED,
                            TemporaryHome.VARIABLE,
                            home.path().toString())) {
                if (stop.isStopRequested()) {
                    return stop.exitCode();
                } else if (signals.firstExitCode().isDone()) {
                    return signals.firstExitCode().join();
                }
                start(child, builder);
                nemesis.start();
                int exitCode = child.waitFor();
                signals.close();
                try {
                    return conclude(exitCode, nemesis);
                } finally {
                    child.spare(this::isNode); // The other descendants may need the cluster for their cleanup.
                    child.awaitSignalledProcesses(stop::isStopRequested);
                    child.terminate(() -> false);
                    home.killNodes();
                }
            }
        }

        private void start(ChildProcess child, ProcessBuilder builder) {
            try {
                child.start(builder);
            } catch (IOException e) {
                throw launcher.startError(e);
            }
        }

        /** Returns whether a process is a node of this run, which the command may have started or restarted. */
        private boolean isNode(long pid) {
            return ProcessRef.commandLine(pid)
                    .flatMap(DiscoveredNodeProcess::parseDataDirArgument)
                    .filter(dir -> dir.startsWith(home.path()))
                    .isPresent();
        }

        /** Saves the artifacts before the nemesis removes its faults, and fails a run that missed a requested fault. */
        private int conclude(int exitCode, BackgroundNemesis nemesis) {
            Text omitted = exitCode == 0 ? nemesis.describeOmittedFaults() : null;
            String problem = nemesis.hasInjectedFault() ? "not every kind of fault" : "no fault";
            nemesis.reportCommandExit(exitCode);
            if (exitCode != 0 || omitted != null) {
                saveArtifacts();
            }
            nemesis.stop();
            if (omitted != null) {
                throw new UserException(
                        ExitCode.UNDECIDED,
                        "The command succeeded, but " + problem + " was injected while it ran.",
                        omitted);
            }
            return exitCode;
        }

        private void saveArtifacts() {
            if (artifacts != null) {
                new ArtifactWriter(shell, commands, artifacts, shells).save();
            }
        }
    }
}
