package kvctl.cli.command.cluster;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Format;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Runner;
import kvctl.cli.core.shell.Settings;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.syntax.Words;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Home;
import kvctl.cluster.local.Launch;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.local.ProgramHostDir;
import kvctl.cluster.process.Boot;
import kvctl.cluster.process.NodeLauncher;
import kvctl.cluster.process.ProcessManager;
import kvctl.cluster.process.ProgramCommand;
import kvctl.node.topology.Program;
import kvctl.node.topology.Topology;
import kvctl.text.Durations;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Implements {@code kvctl cluster up}, which creates or restarts a local cluster, or applies an edited topology file to
 * a running one.
 */
@Command(
        name = "up",
        header = "Start a cluster of node processes on this machine.",
        description = {
            "%nWithout a NAME the current cluster starts again ('cluster list' marks it). If there is none, three new nodes",
            "start on ports 7101 to 7103. On a terminal a prompt opens, and the nodes stop when you leave it; otherwise the",
            "command runs until SIGINT or SIGTERM and then stops the nodes. With --detach it returns at once, and the nodes",
            "keep running. The data is always kept. If the cluster is already running as requested, the exit code is 0 with",
            "--detach and 8 without."
        },
        footer = {
            "  Start three nodes and a prompt:",
            "    kvctl cluster up",
            "  Start a cluster again that you had before:",
            "    kvctl cluster up lab",
            "  Start a cluster from a topology file, in the background:",
            "    kvctl cluster up -f topology.yaml --detach",
            "  Apply changes in the file while the cluster runs:",
            "    kvctl cluster up -f topology.yaml --apply",
            "  Start a second cluster with five nodes and three groups:",
            "    kvctl cluster up --name big --nodes 5 --groups 3 --base-port 7201 -d",
            "  Start your own Raft on five nodes:",
            "    kvctl cluster up --program './my-raft {data}' --nodes 5"
        })
final class UpCommand implements Callable<Integer> {
    private static final String ALL_STOPPED = "All its nodes were stopped again.";

    private final Shell shell;
    private final Runner commands;

    @Parameters(paramLabel = "NAME", arity = "0..1", description = "A cluster that was started before.")
    private String known;

    @Option(
            names = {"-f", "--file"},
            paramLabel = "FILE",
            description = "The topology file (YAML).")
    private Path file;

    @Option(
            names = "--name",
            paramLabel = "NAME",
            description = "The name for a new cluster; it overrides the one in " + "the file.")
    private String name;

    @Option(
            names = {"-d", "--detach"},
            description = "Return at once and leave the nodes running.")
    private boolean detach;

    @Option(
            names = "--wait",
            paramLabel = "TIME",
            description = "How long to wait until every group has a leader (default 30s); 0 does not wait at all.")
    private String wait;

    @Option(names = "--dry-run", description = "Only show what would be started.")
    private boolean dryRun;

    @Option(
            names = "--apply",
            description =
                    "Change the running cluster to match FILE: nodes and groups are added and removed while it serves.")
    private boolean apply;

    @Option(names = "--nodes", paramLabel = "N", description = "The number of nodes, without a file (default 3).")
    private Integer nodes;

    @Option(names = "--groups", paramLabel = "G", description = "The number of groups, without a file (default 2).")
    private Integer groups;

    @Option(names = "--base-port", paramLabel = "P", description = "The port of the first node, without a file.")
    private Integer basePort;

    @Mixin
    private final ProgramOptions program = new ProgramOptions();

    @Option(names = "--no-repl", description = "Don't open a prompt; run until Ctrl-C.")
    private boolean noRepl;

    @Option(
            names = "--jvm-arg",
            paramLabel = "ARG",
            description = "An extra argument for the Java process of each node; can be repeated.")
    private List<String> jvmArgs;

    @Option(names = "--insecure", description = "Accept connections from other machines even without TLS and tokens.")
    private boolean insecure;

    /** True while this command owns running nodes that it must kill if a second signal forces it to exit. */
    private volatile boolean isStarting;

    UpCommand(Shell shell, Runner commands) {
        this.shell = shell;
        this.commands = commands;
    }

    @Override
    public Integer call() throws IOException {
        long waitMs = NodeStarter.waitMs(shell, wait);
        Path home = Home.of(shell.console().env());
        if (apply && file == null) {
            throw UserException.usage("--apply needs the topology: -f FILE.", null);
        }
        TopologyDiff edited = file == null ? null : TopologyDiff.of(home, file, wanted(home), apply);
        if (edited != null) {
            return change(edited);
        }
        UpPlan plan = plan(home, wanted(home));
        if (apply) {
            String dir = plan.dir().name();
            throw new UserException(
                    ExitCode.UNREACHABLE,
                    "Cluster '" + dir + "' is not running.",
                    "kvctl cluster up " + dir + " first");
        }
        plan.topology().warnings().forEach(shell::note);
        if (dryRun) {
            return showPlan(plan);
        }
        ProcessManager fleet = new ProcessManager(plan.dir());
        Optional<ClusterDir> before = CurrentCluster.of(shell);
        try (SignalHandler interrupts = new SignalHandler(shell.console().isProcess(), () -> giveUp(fleet, plan))) {
            BootProgress progress = new BootProgress(shell);
            // Another command may be starting the same cluster right now, so the plan is computed again once the lock
            // is held.
            Boot boot = ClusterLock.holding(
                    shell,
                    plan.dir(),
                    waitMs,
                    () -> interrupts.code() != 0,
                    () -> start(plan(home, plan.dir().name()), waitMs, interrupts, progress));
            if (boot == null) {
                return interrupts.code();
            }
            ClusterDir.chooseNone(home);
            return goOn(plan, boot, before, progress.elapsedMs(), interrupts);
        }
    }

    /**
     * Prints the result once the nodes respond and, unless detached, supervises them in the foreground. If some groups
     * have no leader, the cluster keeps running, because the other groups can still serve requests.
     */
    private int goOn(UpPlan plan, Boot boot, Optional<ClusterDir> before, long readyMs, SignalHandler interrupts)
            throws IOException {
        Settings follow = shell.base().withCluster(plan.dir().name());
        if (shell.isRepl()) {
            shell.base(follow);
        }
        int code = boot.lack() == null ? 0 : shell.errors().report(goingOn(boot.lack()));
        if (code == 0) {
            show(plan, boot.groups(), readyMs);
        }
        CurrentCluster.tell(shell, before, CurrentCluster.of(shell));
        shell.base(follow); // Later commands in the same script use this cluster, regardless of $KVCTL_CLUSTER.
        if (detach) {
            return code;
        }
        if (shell.isRepl() || opensRepl()) {
            shell.note("The nodes stop when this prompt ends; --detach leaves them running.");
        }
        if (shell.isRepl()) {
            shell.console().implies("--detach");
            return code;
        }
        int end = new Foreground(shell, plan, boot.processes(), interrupts).run(opensRepl() ? commands : null);
        DownCommand.buildArchives(shell);
        return end == 0 ? code : end;
    }

    private static UserException goingOn(UserException lack) {
        return new UserException(lack.code(), lack.getMessage() + " Its nodes keep running.", lack.hint(), lack);
    }

    private int change(TopologyDiff edited) throws IOException {
        if (dryRun) {
            return edited.show(shell);
        }
        if (!apply) {
            throw edited.error();
        }
        return edited.apply(shell, commands);
    }

    private UpPlan plan(Path home, String clusterName) {
        Program asked = program.program(wait == null ? 0 : Durations.parseMs(wait));
        return UpPlan.of(home, new UpPlan.UpRequest(file, clusterName, nodes, groups, basePort, asked));
    }

    /** Returns the name of the cluster to start, or null to use the name in the topology file or the default. */
    private String wanted(Path home) {
        if (known != null && name != null) {
            throw UserException.usage("Name the cluster once: '" + known + "' or --name " + name + ".", null);
        }
        if (known != null) {
            return file == null ? ClusterDir.known(home, known).name() : known;
        }
        return name != null || file != null || program.program(0) != null
                ? name
                : shell.settings().cluster();
    }

    private boolean opensRepl() {
        boolean terminal = shell.console().inIsTty() && shell.console().outIsTty();
        return terminal && !noRepl && shell.settings().format() == Format.AUTO;
    }

    /**
     * Starts the cluster's nodes and waits until they are ready. Stops them again if the startup fails.
     *
     * @return null if a signal interrupted the startup or the cluster is already running as requested
     */
    private Boot start(UpPlan asked, long waitMs, SignalHandler interrupts, BootProgress progress) throws IOException {
        ProcessManager fleet = new ProcessManager(asked.dir());
        if (isUp(asked, fleet)) {
            show(asked, asked.topology().groups().size(), 0);
            return null;
        }
        Launch launch = launch();
        // A leftover program host has no live programs and may be configured with a different command.
        fleet.endStage();
        asked.checkFree(launch);
        Program own = asked.topology().program();
        if (own != null) {
            shell.note("Starting '" + own.command() + "' in " + own.folder()
                    + ". It can do whatever you can: kvctl does not confine it.");
        }
        Topology now = NodeStarter.forget(
                shell,
                asked.dir(),
                asked.topology(),
                "Cluster '" + asked.dir().name() + "' had its data in memory, so it starts again empty.");
        UpPlan plan = new UpPlan(asked.dir(), now, asked.known());
        plan.record(launch);
        Boot boot = new Boot(plan.dir(), plan.topology(), launcher(plan, launch), progress);
        boolean ready = false;
        isStarting = true;
        try {
            boot.start(plan.topology().present());
            ready = waitMs == 0 || boot.await(waitMs, () -> interrupts.code() != 0);
            return ready ? boot : null;
        } catch (UserException e) {
            if (own != null) {
                throw e; // The message may end with the external program's own output, so nothing is appended to it.
            }
            String end = e.getMessage().endsWith(".") ? " " : "; ";
            throw new UserException(e.code(), e.getMessage() + end + ALL_STOPPED, e.hint(), e);
        } finally {
            if (!ready) {
                fleet.stop(plan.names(), DownCommand.STOP_MS);
                fleet.endStage();
                plan.dir().forgetLaunch();
                if (interrupts.code() != 0) {
                    shell.note("Interrupted. " + ALL_STOPPED);
                }
            }
            isStarting = !detach; // From here on, a forced exit of this command must not kill detached nodes.
        }
    }

    /**
     * Returns true if the cluster is already running as requested, and false if none of its nodes is running.
     *
     * @throws UserException if the cluster is running in a different way than requested
     */
    private boolean isUp(UpPlan plan, ProcessManager fleet) {
        List<String> alive = fleet.alive(plan.names());
        if (alive.isEmpty()) {
            return false;
        }
        boolean whole = alive.size() == plan.names().size();
        boolean detached =
                plan.dir().launch().map(known -> known.launcher().isEmpty()).orElse(false);
        if (whole && detach && detached && plan.sameAsRecorded()) {
            String anew = plan.topology().program() == null ? "" : " kvctl restart all starts its program anew.";
            shell.note("Cluster '" + plan.dir().name() + "' is already running." + anew);
            return true;
        }
        String missing = plan.names().stream()
                .filter(node -> !alive.contains(node))
                .findFirst()
                .map(node -> "kvctl start " + node + " -c " + plan.dir().name())
                .orElse("kvctl -c " + plan.dir().name() + " talks to it");
        throw new UserException(
                ExitCode.CONFIG,
                "Cluster '" + plan.dir().name() + "' is already running (" + alive.size() + " of "
                        + plan.names().size() + " nodes).",
                missing + "; kvctl cluster down " + plan.dir().name()
                        + " stops it; --name NAME with --base-port PORT starts another one beside it");
    }

    private void giveUp(ProcessManager fleet, UpPlan plan) {
        try {
            fleet.kill(isStarting ? plan.names() : List.of());
            if (isStarting && plan.topology().program() != null) {
                plan.dir().forgetLaunch(); // The program host exits when it sees that the launch record is gone.
            }
        } catch (IOException e) {
            // This process exits anyway, and the nodes that are tied to it exit with it.
        }
        Runtime.getRuntime().halt(ExitCode.INTERRUPTED.code());
    }

    private void show(UpPlan plan, int groups, long readyMs) {
        ClusterDir dir = plan.dir();
        Topology topology = plan.topology();
        ProcessManager fleet = new ProcessManager(dir);
        if (readyMs > 0) {
            String shards = ", " + Words.count(groups, "group") + ", " + Words.count(topology.shards(), "shard");
            shell.note(String.format(
                    "Cluster '%s' is up: %s%s, ready in %s.",
                    dir.name(),
                    Words.count(topology.present().size(), "node"),
                    topology.program() == null ? shards : "",
                    Durations.format(readyMs)));
        }
        try (Rows rows = shell.rows("cluster-up", Column.text("node"), Column.text("addr"), Column.number("pid"))) {
            for (Topology.Node node : topology.present()) {
                rows.row(node.name(), node.address(), fleet.pid(node.name()));
            }
            rows.after("cluster", dir.name());
            rows.after("data_dir", dir.root().toString());
            rows.after("ready_ms", readyMs);
        }
        shell.note("data  " + dir.dataDir("NODE"));
        shell.note("logs  " + NodeLauncher.logFile(dir, "NODE"));
        String option = CurrentCluster.of(shell).filter(dir::equals).isPresent() ? "" : " -c " + dir.name();
        shell.note("next  kvctl" + option + " put city Delhi");
        shell.note("      kvctl" + option + " ui");
        shell.note(
                topology.program() == null
                        ? "      kvctl cluster status" + (option.isEmpty() ? "" : " " + dir.name())
                        : "      kvctl" + option + " check run --nemesis "
                                + (topology.program().keepsData() ? "kill," : "") + "partition");
        shell.note("      kvctl cluster down " + dir.name());
        ProgramHostDir.of(dir).remarks(0).forEach(remark -> shell.console().note(remark.text()));
    }

    private int showPlan(UpPlan plan) {
        NodeLauncher launcher = launcher(plan, new Launch(Optional.empty(), launch().jvmArgs(), insecure));
        try (Rows rows = shell.rows(
                "cluster-plan",
                Column.text("node"),
                Column.text("addr"),
                Column.text("groups"),
                Column.text("data_dir"),
                Column.text("command"))) {
            for (Topology.Node node : plan.topology().present()) {
                rows.row(
                        node.name(),
                        node.address(),
                        plan.topology().groupsOn(node.id()).stream()
                                .map(Topology.Group::name)
                                .toList(),
                        plan.dir().dataDir(node.name()).toString(),
                        shellWords(launcher.command(plan.topology(), node)));
            }
            rows.after("cluster", plan.dir().name());
        }
        return 0;
    }

    /** Joins arguments into a command line, quoted so that a shell parses it back into the same arguments. */
    static String shellWords(List<String> words) {
        return words.stream().map(ProgramCommand::quoted).collect(Collectors.joining(" "));
    }

    private NodeLauncher launcher(UpPlan plan, Launch launch) {
        return new NodeLauncher(plan.dir(), launch, shell.console().env());
    }

    private Launch launch() {
        Optional<ProcessRef> launcher = detach ? Optional.empty() : Optional.of(ProcessRef.self());
        return new Launch(launcher, jvmArgs == null ? List.of() : jvmArgs, insecure);
    }
}
