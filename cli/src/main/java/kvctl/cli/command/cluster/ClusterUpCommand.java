package kvctl.cli.command.cluster;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import kvctl.cli.core.options.TildeExpansion;
import kvctl.cli.core.shell.CommandRunner;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.KvctlHome;
import kvctl.cluster.local.Launch;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.local.ProgramHostDir;
import kvctl.cluster.local.StoredTopology;
import kvctl.cluster.process.NodeLauncher;
import kvctl.cluster.process.NodeProcessManager;
import kvctl.cluster.process.NodeStartupCoordinator;
import kvctl.node.topology.Program;
import kvctl.node.topology.Topology;
import kvctl.node.topology.TopologyFile;
import kvctl.ops.GlobalSettings;
import kvctl.ops.SignalDispatcher;
import kvctl.ops.StopRequest;
import kvctl.ops.TopologyFiles;
import kvctl.ops.diagnosis.DomainLossWarning;
import kvctl.ops.diagnosis.IdleNodes;
import kvctl.ops.launch.BasePort;
import kvctl.ops.launch.ClusterAdoption;
import kvctl.ops.launch.ClusterLock;
import kvctl.ops.launch.ClusterStartPlan;
import kvctl.ops.launch.ForegroundClusterSession;
import kvctl.ops.launch.LocalNodeProcesses;
import kvctl.ops.launch.PortReservation;
import kvctl.ops.launch.StartCluster;
import kvctl.ops.launch.StartupProgressPrinter;
import kvctl.ops.output.Column;
import kvctl.ops.output.OutputFormat;
import kvctl.ops.output.RowWriter;
import kvctl.ops.syntax.CliText;
import kvctl.ops.topology.TopologyDiff;
import kvctl.ops.topology.UnappliedChanges;
import kvctl.program.host.ExternalProgramDiagnostic;
import kvctl.protocol.ShardMap;
import kvctl.text.Durations;
import kvctl.text.ExitCode;
import kvctl.text.Suggestion;
import kvctl.text.Text;
import kvctl.text.UserException;
import kvctl.text.Words;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;
import picocli.CommandLine.TypeConversionException;

/**
 * Implements {@code kvctl cluster up}, which creates or restarts a local cluster, or applies an edited topology file to
 * a running one.
 */
@Command(
        header = "Start a cluster of node processes on this machine.",
        description = {
            "%nWithout a NAME the current cluster starts again ('cluster list' marks it). If there is none, three new nodes",
            "start on ports 7101 to 7103. On a terminal a REPL opens, and the nodes stop when you leave"
                    + " it; otherwise the",
            "command runs until SIGINT or SIGTERM and then stops the nodes. With --detach it returns at once, and the nodes",
            "keep running. The data is always kept. If the cluster is already running as requested, the exit code is 0 with",
            "--detach and 8 without."
        },
        footer = {
            "  Start three nodes and an interactive shell (REPL):",
            "    kvctl cluster up",
            "  Start an existing cluster again:",
            "    kvctl cluster up lab",
            "  Start in the background from a topology file, which can also set replicas and zones:",
            "    kvctl cluster up -f topology.yaml --detach",
            "  Apply changes in the file while the cluster runs:",
            "    kvctl cluster up -f topology.yaml --apply",
            "  Start a second cluster with five nodes and three groups:",
            "    kvctl cluster up --name big --nodes 5 --groups 3 --base-port auto -d",
            "  Start your own Raft on five nodes:",
            "    kvctl cluster up --program './my-raft {data}' --nodes 5"
        })
public final class ClusterUpCommand implements Callable<Integer> {

    private final Shell shell;
    private final CommandRunner commands;

    @Parameters(
            paramLabel = "NAME",
            arity = "0..1",
            description = "The name of an existing cluster, or a topology file.")
    private @Nullable String existingName;

    @Option(
            names = {"-f", "--file"},
            paramLabel = "FILE",
            description = "The topology file (YAML); - is standard input.")
    private @Nullable Path file;

    @Option(
            names = "--name",
            paramLabel = "NAME",
            description = "The name of the cluster; it overrides the one in the file. A file needs it once to use a"
                    + " cluster that was started from another directory.")
    private @Nullable String name;

    @Option(
            names = {"-d", "--detach"},
            description = "Return at once and leave the nodes running.")
    private boolean detach;

    @Option(
            names = "--wait",
            paramLabel = "TIME",
            description = "How long to wait until every group has a leader (default 30s); 0 does not wait at all.")
    private @Nullable String wait;

    @Option(names = "--dry-run", description = "Only show what would be started.")
    private boolean dryRun;

    @Option(
            names = "--apply",
            description =
                    "Change the running cluster to match FILE: nodes and groups are added and removed"
                            + " without downtime, and changed settings take effect with a rolling restart. A change of tls, tokens or an address restarts all nodes at once.")
    private boolean apply;

    @Option(names = "--nodes", paramLabel = "N", description = "The number of nodes, without a file (default 3).")
    private Integer nodes;

    @Option(names = "--groups", paramLabel = "G", description = "The number of groups, without a file (default 2).")
    private Integer groups;

    @Option(
            names = "--base-port",
            paramLabel = "P",
            converter = BasePortConverter.class,
            description = "The port of the first node, or 'auto' for free ports. It overrides base_port in a file.")
    private @Nullable Integer basePort;

    @Spec
    private CommandSpec spec;

    @Mixin
    private final ExternalProgramOptions programOptions = new ExternalProgramOptions();

    @Option(names = "--no-repl", description = "Don't open the REPL; run until Ctrl-C.")
    private boolean noRepl;

    @Option(
            names = "--jvm-arg",
            paramLabel = "ARG",
            description = "An extra argument for the JVM of each node; can be repeated.")
    private @Nullable List<String> jvmArgs;

    @Option(
            names = "--insecure",
            description = "Accept connections from other machines even without TLS and tokens, and let FILE turn off"
                    + " those of an existing cluster.")
    private boolean insecure;

    /** The content of {@link #file}. */
    private @Nullable TopologyFile source;

    public ClusterUpCommand(Shell shell, CommandRunner commands) {
        this.shell = shell;
        this.commands = commands;
    }

    @Override
    public Integer call() throws IOException {
        long waitMs = LocalNodeProcesses.startTimeoutMs(shell, wait);
        Path home = KvctlHome.locate(shell.console().env());
        if (file == null && existingName != null && isTopologyFile(home, existingName)) {
            file = Path.of(TildeExpansion.expandPath(shell, existingName));
            existingName = null;
        }
        if (apply && file == null) {
            throw UserException.usage("--apply needs the topology: -f FILE.", null);
        }
        source = file == null ? null : readFile();
        if (shell.session().dryRun() != null) {
            // Earlier lines of the script may create or purge clusters, so the plan is checked in an empty directory.
            createPlan(home.resolve("dry-run"), existingName == null ? name : existingName);
            shell.session().stopIfDryRun();
        }
        String clusterName = requestedClusterName(home);
        if (source != null && !insecure) {
            ClusterAdoption.requireSameProtection(ClusterDir.of(home, clusterName), source);
        }
        TopologyDiff diff = file == null ? null : TopologyDiff.compute(home, source, clusterName, basePort, apply);
        if (diff != null) {
            return printOrApplyTopologyDiff(diff, waitMs);
        }
        ClusterStartPlan plan = createPlan(home, clusterName);
        if (apply) {
            throw new UserException(
                    ExitCode.UNREACHABLE,
                    "Cluster '" + plan.dir().name() + "' is not running.",
                    "without --apply, the command starts it with the settings in " + file);
        }
        if (file != null && plan.existing() && plan.dir().running()) {
            checkSettingsAreInEffect(plan.dir());
        } else if (file == null && plan.existing()) {
            UnappliedChanges.requireProtection(plan.dir());
        }
        plan.topology().warnings().forEach(shell.output()::printInfo);
        try (PortReservation ports = new PortReservation()) {
            return dryRun ? printPlan(reservePorts(home, plan, ports)) : start(home, plan, ports, waitMs);
        }
    }

    private int start(Path home, ClusterStartPlan plan, PortReservation ports, long waitMs) throws IOException {
        StartCluster startup =
                new StartCluster(shell, createOptions(plan.dir().name(), basePort), createLaunchOptions());
        Optional<ClusterDir> before = CurrentCluster.resolve(shell);
        SignalDispatcher.Registration killOnAbort = SignalDispatcher.on(SignalDispatcher.Event.ABORT, startup::abort);
        try (killOnAbort;
                StopRequest stop = new StopRequest(shell)) {
            StartupProgressPrinter progress = new StartupProgressPrinter(shell);
            // Another command may be starting the same cluster right now, so the plan is computed again once the lock
            // is held.
            NodeStartupCoordinator boot = ClusterLock.withLock(shell, plan.dir(), waitMs, stop::isStopRequested, () -> {
                ClusterStartPlan current =
                        reservePorts(home, createPlan(home, plan.dir().name()), ports);
                if (startup.isAlreadyRunning(current, jvmArgs)) {
                    printAlreadyRunning(current);
                    return null;
                }
                return startup.run(current, hintForTakenPort(current), waitMs, stop, progress);
            });
            ports.close();
            if (boot == null) {
                if (!stop.isStopRequested()) {
                    CurrentCluster.selectRunning(shell, plan.dir());
                }
                return stop.exitCode();
            }
            CurrentCluster.selectStarted(shell, plan.dir());
            ClusterStartPlan started = new ClusterStartPlan(plan.dir(), boot.topology(), plan.existing());
            return reportStartupAndSupervise(started, boot, before, progress.elapsedMs(), stop);
        }
    }

    private void printAlreadyRunning(ClusterStartPlan plan) {
        Text note = Text.of("Cluster '" + plan.dir().name() + "' is already running.");
        shell.output()
                .printInfo(
                        plan.topology().program() == null
                                ? note
                                : note.append(" ", Suggestion.of("restart all"), " restarts its program."));
        printResult(plan, plan.topology().groups().size(), 0);
        UnappliedChanges.warnIfAny(shell.output(), plan.dir(), true);
    }

    /** Returns the plan with the ports for {@code --base-port auto}. An existing cluster keeps its ports if it can. */
    private ClusterStartPlan reservePorts(Path home, ClusterStartPlan plan, PortReservation ports) throws IOException {
        List<Topology.Node> movable =
                plan.topology().present().stream().filter(node -> !node.added()).toList();
        if (!BasePort.AUTO.equals(basePort)
                || (plan.existing() && (plan.dir().running() || ports.tryReserve(movable)))) {
            return plan;
        }
        return ClusterStartPlan.fromRequest(home, createOptions(plan.dir().name(), ports.reserveRange(home, movable)));
    }

    /** Returns the hint for a port that is in use, which repeats this command with {@code --base-port auto}. */
    private CharSequence hintForTakenPort(ClusterStartPlan plan) {
        if (file != null && BasePort.setsNodePorts(source)) {
            return "change the ports in " + file + ", or remove them and add --base-port auto";
        }
        List<String> words = new ArrayList<>();
        if (file != null) {
            words.addAll(List.of("-f", file.toString()));
        }
        if (existingName != null
                || name != null
                || (file == null && !plan.dir().name().equals("demo"))) {
            words.addAll(List.of("--name", plan.dir().name()));
        }
        for (OptionSpec option : spec.options()) {
            if (option.inherited() || List.of("--file", "--name", "--base-port").contains(option.longestName())) {
                continue;
            }
            for (String value : option.originalStringValues()) {
                words.add(option.longestName());
                if (option.arity().max() > 0) {
                    words.add(value);
                }
            }
        }
        return Text.of("to use free ports: ", Suggestion.of("cluster up", words, "--base-port", "auto"));
    }

    /**
     * Prints the result once the nodes respond and, unless detached, supervises them in the foreground. If some groups
     * have no leader, the cluster keeps running, because the other groups can still serve requests.
     */
    private int reportStartupAndSupervise(
            ClusterStartPlan plan,
            NodeStartupCoordinator boot,
            Optional<ClusterDir> before,
            long readyMs,
            StopRequest stop)
            throws IOException {
        int code = 0;
        UserException error = boot.readinessError();
        if (error != null) {
            Text message = error.messageText().append(" Its nodes keep running.");
            code = shell.errorReporter().report(new UserException(error.code(), message, error.hintText(), error));
        } else {
            printResult(plan, boot.dataGroupCount(), readyMs);
            reportPlacement(
                    plan.dir(),
                    plan.existing() ? boot.reportedMap() : plan.topology().shardMap());
        }
        UnappliedChanges.warnIfAny(shell.output(), plan.dir(), true);
        CurrentCluster.finishSelection(shell, before, plan.dir());
        if (detach) {
            return code;
        }
        if (shell.session().isRepl() || shouldOpenRepl()) {
            shell.output().printInfo("The nodes stop when you leave the REPL; --detach leaves them running.");
        }
        if (shell.session().isRepl()) {
            shell.console().setImpliedOption("--detach");
            return code;
        }
        int sessionCode = new ForegroundClusterSession(shell, plan, boot.startedProcesses(), stop)
                .run(shouldOpenRepl() ? () -> runRepl(plan.dir()) : null);
        ClusterDownCommand.buildCdsArchives(shell);
        return sessionCode == 0 ? code : sessionCode;
    }

    private void runRepl(ClusterDir dir) {
        GlobalSettings base = shell.session().baseSettings();
        shell.session().setBaseSettings(base.withCluster(dir.name()));
        commands.runRepl();
        shell.session().setBaseSettings(base);
    }

    private int printOrApplyTopologyDiff(TopologyDiff diff, long waitMs) throws IOException {
        if (dryRun) {
            List<Suggestion> planned = diff.plannedCommands();
            try (RowWriter rows = shell.output().openRowWriter("cluster-changes", Column.ofText("command"))) {
                planned.forEach(command -> rows.writeRow(command.toString()));
            }
            diff.reportOtherChanges(shell);
            return 0;
        }
        StoredTopology.writeSource(diff.dir(), source);
        recordBasePort(diff.dir(), diff.desired());
        if (!apply) {
            throw diff.applyOptionRequiredError();
        }
        shell.session().setApplyingTopology(true);
        try {
            int code = diff.apply(
                    shell, new NestedSteps(shell, commands, diff.dir().name()), waitMs, BasePort.setsNodePorts(source));
            if (code == 0) {
                CurrentCluster.selectRunning(shell, diff.dir());
                reportPlacement(
                        diff.dir(),
                        LocalNodeProcesses.pollNodes(shell, diff.dir()).polledMap());
            }
            return code;
        } finally {
            shell.session().setApplyingTopology(false);
        }
    }

    private record NestedSteps(Shell shell, CommandRunner commands, String cluster) implements TopologyDiff.Steps {
        @Override
        public int run(List<String> command) {
            return commands.runNested(
                    Stream.concat(Stream.of("-c", cluster), command.stream()).toArray(String[]::new));
        }

        @Override
        public void disconnect() {
            shell.selection().disconnect();
        }
    }

    private void reportPlacement(ClusterDir dir, @Nullable ShardMap map) {
        if (map == null || map.isOfPrograms()) {
            return;
        }
        DomainLossWarning warning = new DomainLossWarning(map);
        map.groups().forEach(group -> warning.addGroup(group.name(), List.of(), group.nodeIds()));
        warning.lines().forEach(shell.output()::printInfo);
        IdleNodes idle = IdleNodes.of(map);
        if (!idle.names().isEmpty()) {
            idle.lines(nameUnlessCurrent(dir)).forEach(shell.output()::printInfo);
        }
    }

    private @Nullable String nameUnlessCurrent(ClusterDir dir) {
        return CurrentCluster.resolve(shell).filter(dir::equals).isPresent() ? null : dir.name();
    }

    /** Fails, or warns in a dry run, if the running cluster has other settings than the topology file. */
    private void checkSettingsAreInEffect(ClusterDir dir) throws IOException {
        Topology desired = BasePort.readFile(dir, source, basePort);
        UnappliedChanges changes = UnappliedChanges.compare(new TopologyDiff(dir, file, desired), false);
        if (!dryRun) {
            StoredTopology.writeSource(dir, source);
            recordBasePort(dir, desired);
        }
        if (changes != null && dryRun) {
            changes.print(shell.output());
        } else if (changes != null) {
            throw changes.toException(ExitCode.CONFIG);
        }
    }

    private void recordBasePort(ClusterDir dir, Topology topology) throws IOException {
        if (basePort != null) {
            StoredTopology.writeBasePort(dir, topology);
        }
    }

    private ClusterStartPlan createPlan(Path home, String clusterName) {
        return ClusterStartPlan.fromRequest(home, createOptions(clusterName, basePort));
    }

    private ClusterStartPlan.ClusterUpOptions createOptions(String clusterName, @Nullable Integer firstPort) {
        Program requested = programOptions.toProgram(wait == null ? 0 : Durations.parseMs(wait));
        return new ClusterStartPlan.ClusterUpOptions(
                source, clusterName, nodes, groups, firstPort, requested, programOptions.firstNodeNumber());
    }

    /**
     * Returns the name of the cluster to start: the given one, that of the topology file, or that of the current
     * cluster if no topology option was given. Returns null for the default name.
     */
    private @Nullable String requestedClusterName(Path home) {
        if (existingName != null && name != null) {
            throw UserException.usage("Name the cluster once: '" + existingName + "' or --name " + name + ".", null);
        }
        boolean hasTopologyOptions = nodes != null || groups != null || basePort != null;
        if (existingName != null) {
            return file != null || hasTopologyOptions
                    ? existingName
                    : ClusterDir.known(home, existingName).name();
        }
        if (name == null && source != null) {
            return ClusterAdoption.findClusterName(home, source);
        }
        if (name != null || programOptions.toProgram(0) != null) {
            return name;
        }
        return (hasTopologyOptions ? shell.settings() : shell.selection().pinnedSettings()).cluster();
    }

    /** Returns whether the argument names a topology file. An existing cluster of that name takes precedence. */
    private static boolean isTopologyFile(Path home, String argument) {
        return argument.matches("(?i).*(\\.ya?ml|\\.json|/.*)")
                && !(Topology.isName(argument) && ClusterDir.of(home, argument).exists());
    }

    private boolean shouldOpenRepl() {
        boolean terminal = shell.console().isStdinTty() && shell.console().isStdoutTty();
        return terminal && !noRepl && shell.settings().outputFormat() == OutputFormat.AUTO;
    }

    private void printResult(ClusterStartPlan plan, int groups, long readyMs) {
        ClusterDir dir = plan.dir();
        Topology topology = plan.topology();
        NodeProcessManager manager = new NodeProcessManager(dir);
        if (readyMs > 0) {
            String shards =
                    ", " + Words.formatCount(groups, "group") + ", " + Words.formatCount(topology.shards(), "shard");
            shell.output()
                    .printInfo(String.format(
                            "Cluster '%s' is up: %s%s, ready in %s.",
                            dir.name(),
                            Words.formatCount(topology.present().size(), "node"),
                            topology.program() == null ? shards : "",
                            Durations.format(readyMs)));
        }
        try (RowWriter rows = shell.output()
                .openRowWriter("cluster-up", Column.ofText("node"), Column.ofText("addr"), Column.ofInteger("pid"))) {
            for (Topology.Node node : topology.present()) {
                rows.writeRow(node.name(), node.address(), manager.pid(node.name()));
            }
            rows.writeTrailingField("cluster", dir.name());
            rows.writeTrailingField("data_dir", dir.root().toString());
            rows.writeTrailingField("ready_ms", readyMs);
        }
        shell.output().printInfo("data  " + dir.dataDir("NODE"));
        shell.output().printInfo("logs  " + NodeLauncher.logFile(dir, "NODE"));
        printNextSteps(dir, topology.program());
        ExternalProgramDiagnostic.readOnePerKind(ProgramHostDir.forCluster(dir), 0)
                .forEach(diagnostic -> shell.console().printErr(diagnostic.text()));
    }

    private void printNextSteps(ClusterDir dir, @Nullable Program program) {
        Suggestion put = Suggestion.of("put city Delhi");
        Suggestion check = Suggestion.of("status");
        if (program != null) {
            put = Suggestion.of("put 1 2"); // Many external programs accept only numbers as keys and values.
            check = Suggestion.of("check run --nemesis", program.keepsData() ? "kill,partition" : "partition");
        }
        String cluster = nameUnlessCurrent(dir);
        shell.output().printInfo(Text.of("next  ", put.on(cluster)));
        for (Suggestion next : List.of(
                Suggestion.of("ui").on(cluster), check.on(cluster), Suggestion.of("cluster down", dir.name()))) {
            shell.output().printInfo(Text.of("      ", next));
        }
    }

    private int printPlan(ClusterStartPlan plan) {
        NodeLauncher launcher = new NodeLauncher(plan.dir(), createLaunchOptions(), shell.env());
        try (RowWriter rows = shell.output()
                .openRowWriter(
                        "cluster-plan",
                        Column.ofText("node"),
                        Column.ofText("addr"),
                        Column.ofText("groups"),
                        Column.ofText("data_dir"),
                        Column.ofText("command"))) {
            for (Topology.Node node : plan.topology().present()) {
                rows.writeRow(
                        node.name(),
                        node.address(),
                        plan.topology().groupsOn(node.id()).stream()
                                .map(Topology.Group::name)
                                .toList(),
                        plan.dir().dataDir(node.name()).toString(),
                        CliText.quoteForShell(launcher.commandLine(plan.topology(), node)));
            }
            rows.writeTrailingField("cluster", plan.dir().name());
        }
        return 0;
    }

    private Launch createLaunchOptions() {
        Optional<ProcessRef> launcher = detach || dryRun ? Optional.empty() : Optional.of(ProcessRef.self());
        return new Launch(launcher, Objects.requireNonNullElse(jvmArgs, List.of()), insecure);
    }

    /** Parses a port or {@code auto}. */
    public static final class BasePortConverter implements ITypeConverter<Integer> {
        @Override
        public Integer convert(String text) {
            try {
                return text.equals("auto") ? BasePort.AUTO : Integer.valueOf(text);
            } catch (NumberFormatException e) {
                throw new TypeConversionException("'" + text + "' is neither a port nor 'auto'");
            }
        }
    }

    /** Reads the topology file, or standard input for {@code -}. */
    private TopologyFile readFile() {
        if (file.toString().equals("-") && shell.session().isStdinReservedForCommands()) {
            throw UserException.usage(
                    "Standard input is already used for the commands, so it can't supply a topology, too.",
                    "save the topology in a file, and give its name");
        }
        return TopologyFiles.read(file, shell.console().in());
    }
}
