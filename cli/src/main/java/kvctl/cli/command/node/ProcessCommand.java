package kvctl.cli.command.node;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import kvctl.cli.command.cluster.ClusterLock;
import kvctl.cli.command.cluster.NodeStarter;
import kvctl.cli.command.cluster.UpPlan;
import kvctl.cli.core.options.NodeResolver;
import kvctl.cli.core.options.NodeSelector;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.syntax.CommandTable;
import kvctl.cluster.SlowMotion;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Endpoints;
import kvctl.cluster.local.Home;
import kvctl.cluster.local.NodeRun.State;
import kvctl.cluster.local.StoredTopology;
import kvctl.cluster.process.OutageImpact;
import kvctl.cluster.process.ProcessManager;
import kvctl.cluster.view.Survey;
import kvctl.node.topology.Topology;
import kvctl.node.topology.TopologyException;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/**
 * Implements the {@code kill}, {@code stop}, {@code start}, {@code restart}, {@code pause} and {@code resume} commands,
 * each of which applies one {@link NodeVerb} to selected nodes of a local cluster.
 */
@Command
public final class ProcessCommand implements Callable<Integer> {
    private static final int ASK_MS = 500;
    private static final long STEP_MS = 50;

    private final Shell shell;
    private final NodeVerb verb;

    /** Used only by the {@code restart} command. */
    private RestartOptions manner = new RestartOptions();

    @Parameters(
            paramLabel = "NODE",
            arity = "1..*",
            description =
                    "Nodes by name, all, or random; leader:GROUP or follower:GROUP, where GROUP is a group's name or "
                            + "a shard's number; leader-of:KEY or follower-of:KEY.")
    private List<String> words;

    @Option(
            names = "--wait",
            paramLabel = "TIME",
            description = "How long to wait until a started node has joined its groups (default 30s); 0 does not wait.")
    private String wait;

    ProcessCommand(Shell shell, CommandTable.Row row) {
        this.shell = shell;
        this.verb = NodeVerb.valueOf(row.name().toUpperCase(Locale.ROOT));
    }

    @Spec
    void describe(CommandSpec spec) {
        if (verb == NodeVerb.RESTART) {
            spec.addMixin("manner", CommandSpec.forAnnotatedObject(manner));
        }
        spec.usageMessage().header(verb.header()).footer(verb.examples().toArray(String[]::new));
    }

    @Override
    public Integer call() throws IOException {
        long waitMs = NodeStarter.waitMs(shell, wait);
        ClusterDir dir = ClusterDir.selected(
                Home.of(shell.console().env()), shell.settings().cluster());
        return doTo(dir, waitMs);
    }

    /** Applies this command's action to all nodes of a cluster. */
    int doToAll(ClusterDir dir, RestartOptions how, long waitMs) throws IOException {
        words = List.of("all");
        manner = how;
        return doTo(dir, waitMs);
    }

    private int doTo(ClusterDir dir, long waitMs) throws IOException {
        Topology topology = topology(dir);
        Chosen chosen = choose(shell, dir, words);
        Survey before = chosen.survey();
        return ClusterLock.holding(shell, dir, () -> {
            List<Topology.Node> nodes = possible(dir, chosen.nodes());
            if (nodes.isEmpty()) {
                columns().close();
                shell.note("Nothing to " + verb.word() + ": " + states(dir, chosen.nodes()) + ".");
                return 0;
            }
            List<String> names = nodes.stream().map(Topology.Node::name).toList();
            Set<String> working =
                    running(dir).stream().map(Endpoints.Node::name).collect(Collectors.toSet());
            ProcessManager fleet = new ProcessManager(dir);
            Map<String, Long> oldPids = new LinkedHashMap<>();
            names.forEach(node -> oldPids.put(node, fleet.pid(node)));
            act(dir, topology, nodes, waitMs);
            if (!verb.interrupts() || verb == NodeVerb.RESTART) {
                alignSlowMotion(before, nodes);
            }
            OutageImpact cost = OutageImpact.NOTHING;
            Map<String, List<String>> led = new TreeMap<>();
            if (verb.interrupts()) {
                boolean isLedAgain = verb == NodeVerb.RESTART && (!manner.atOnce() || topology.program() != null);
                cost = isLedAgain
                        ? cost
                        : OutageImpact.of(topology, before, Set.copyOf(names), working, verb != NodeVerb.RESTART);
                names.forEach(node -> led.put(node, before.leads(node)));
            }
            show(fleet, oldPids, led, cost);
            if (topology.isInMemory()
                    && verb != NodeVerb.PAUSE
                    && !cost.noQuorum().isEmpty()) {
                shell.note("Their data was in memory and is lost. To start again empty: kvctl cluster down, then "
                        + "kvctl cluster up.");
            }
            return 0;
        });
    }

    /** The selected nodes, together with the status poll of the cluster that the selection was based on. */
    record Chosen(Survey survey, List<Topology.Node> nodes) {}

    /**
     * Resolves node selectors such as {@code n1} or {@code leader:g1} to nodes. Waits up to the request timeout for a
     * leader or a responsive follower, because the previous one may just have been killed.
     *
     * @throws UserException if the selectors match no node
     */
    static Chosen choose(Shell shell, ClusterDir dir, List<String> words) {
        Topology topology = topology(dir);
        return shell.retry(shell.settings().requestMs(), STEP_MS, ProcessCommand::mayCome, last -> {
            Survey survey = Survey.of(dir, running(dir), ASK_MS);
            NodeSelector selector = new NodeSelector(NodeSelector.of(survey, topology), RandomGenerator.getDefault());
            try {
                return new Chosen(
                        survey,
                        selector.select(words).stream().map(topology::node).toList());
            } catch (UserException e) {
                boolean isDown = e.code() == ExitCode.NO_QUORUM && !dir.running();
                throw isDown ? ClusterDir.noneRuns(Home.of(shell.console().env()), dir.name(), e) : e;
            }
        });
    }

    private static boolean mayCome(RuntimeException failure) {
        return failure instanceof UserException e && (e.code() == ExitCode.NO_QUORUM || e.code() == ExitCode.CONFLICT);
    }

    public static Topology topology(ClusterDir dir) {
        try {
            return StoredTopology.read(dir);
        } catch (TopologyException e) {
            throw UpPlan.invalid(e);
        }
    }

    /**
     * Polls the status of all running nodes as the basis for a decision. Each node gets the full request timeout, so
     * that a busy node is not mistaken for a dead one.
     */
    public static Survey surveyForDecision(Shell shell, ClusterDir dir) {
        return Survey.of(dir, running(dir), shell.settings().requestMs());
    }

    private static List<Endpoints.Node> running(ClusterDir dir) {
        return dir.endpoints().nodes().stream()
                .filter(node -> dir.state(node.name()) == State.RUNNING)
                .toList();
    }

    /**
     * Returns the selected nodes that the action would change, skipping those that are already in the target state.
     *
     * @throws UserException for the first node that cannot be brought into the target state, unless the user selected
     *     {@code all}
     */
    private List<Topology.Node> possible(ClusterDir dir, List<Topology.Node> chosen) {
        List<Topology.Node> possible = chosen.stream()
                .filter(node -> verb.suits(dir.state(node.name())))
                .toList();
        Topology.Node unfit = chosen.stream()
                .filter(each -> !possible.contains(each) && !verb.isDone(dir.state(each.name())))
                .findFirst()
                .orElse(null);
        if (unfit == null || words.contains("all")) {
            return possible;
        }
        String node = unfit.name();
        State state = dir.state(node);
        long pid = new ProcessManager(dir).pid(node);
        throw new UserException(
                ExitCode.CONFLICT,
                node + " " + predicate(state, true) + (pid == 0 ? "" : " (pid " + pid + ")") + ": nothing to "
                        + verb.word() + ".",
                hint(state, node));
    }

    /**
     * Describes the states of nodes, for example {@code all nodes are running}, {@code n1, n3 running, n2 paused} or
     * {@code n1 is running}.
     */
    private static String states(ClusterDir dir, List<Topology.Node> nodes) {
        Map<State, List<String>> byState = new TreeMap<>(Comparator.comparing(State::text));
        for (Topology.Node node : nodes) {
            byState.computeIfAbsent(dir.state(node.name()), state -> new ArrayList<>())
                    .add(node.name());
        }
        if (nodes.size() == 1) {
            return nodes.get(0).name() + " "
                    + predicate(byState.keySet().iterator().next(), true);
        }
        return byState.size() == 1 && nodes.size() == topology(dir).present().size()
                ? "all nodes " + predicate(byState.keySet().iterator().next(), false)
                : byState.entrySet().stream()
                        .map(each -> String.join(", ", each.getValue()) + " " + participle(each.getKey()))
                        .collect(Collectors.joining(", "));
    }

    /**
     * Returns the verb phrase for a node state, for example {@code is paused}, {@code have died} or
     * {@code was never started}.
     */
    private static String predicate(State state, boolean isOfOne) {
        String auxiliary = switch (state) {
            case DIED -> isOfOne ? "has" : "have";
            case NEW -> isOfOne ? "was" : "were";
            default -> isOfOne ? "is" : "are";
        };
        return auxiliary + " " + participle(state);
    }

    private static String participle(State state) {
        return state == State.NEW ? "never started" : state.text();
    }

    private String hint(State state, String node) {
        return switch (state) {
            case RUNNING -> verb == NodeVerb.START ? "kvctl restart " + node : null;
            case PAUSED -> "kvctl resume " + node;
            default -> verb == NodeVerb.START ? null : "kvctl start " + node;
        };
    }

    private void act(ClusterDir dir, Topology topology, List<Topology.Node> chosen, long waitMs) throws IOException {
        ProcessManager fleet = new ProcessManager(dir);
        NodeStarter starts = new NodeStarter(shell, dir, topology);
        List<String> names = chosen.stream().map(Topology.Node::name).toList();
        switch (verb) {
            case KILL -> fleet.kill(names);
            case STOP -> starts.stop(names);
            case PAUSE -> {
                for (String name : names) {
                    fleet.pause(name);
                }
            }
            case RESUME -> {
                for (String name : names) {
                    fleet.resume(name);
                }
            }
            case RESTART -> {
                if (manner.atOnce() || topology.program() != null) {
                    // An external program cannot be asked to transfer leadership, so it gets no rolling restart.
                    refuseToForget(topology, chosen);
                    starts.restart(chosen, () -> {}, waitMs);
                    return;
                }
                try (RollingRestart rolling = new RollingRestart(starts)) {
                    rolling.run(chosen, waitMs);
                }
            }
            case START -> starts.start(chosen, waitMs);
        }
    }

    /**
     * Makes the slow-motion fault of started or resumed nodes match that of the nodes that kept running.
     *
     * @param before the status poll taken before the nodes were started or resumed
     */
    private void alignSlowMotion(Survey before, List<Topology.Node> back) {
        boolean isSlow = before.answers().values().stream()
                .anyMatch(node -> node.faults().contains(SlowMotion.ID));
        boolean mayHaveBeen = verb == NodeVerb.RESUME && back.get(0).settings().faults();
        if (isSlow || mayHaveBeen && !before.answers().isEmpty()) {
            SlowMotion.align(new NodeResolver(shell).faults(), before.answers().keySet());
        }
    }

    private static void refuseToForget(Topology topology, List<Topology.Node> chosen) {
        if (topology.isInMemory() && chosen.size() > 1) {
            throw new UserException(
                    ExitCode.UNSAFE,
                    "All data is in memory and would be lost if all nodes restart at once.",
                    "without --at-once the data is kept; to start again empty: kvctl cluster down, then kvctl cluster "
                            + "up");
        }
    }

    private Rows columns() {
        return shell.rows(
                "node-" + verb.word(),
                Column.text("node"),
                Column.text("state"),
                Column.number("old_pid"),
                Column.number("new_pid"),
                Column.text("leaders_lost"),
                Column.text("without_quorum"));
    }

    private void show(
            ProcessManager fleet, Map<String, Long> oldPids, Map<String, List<String>> led, OutageImpact cost) {
        try (Rows rows = columns()) {
            oldPids.forEach((name, old) -> {
                long now = fleet.pid(name);
                rows.row(
                        name,
                        verb.done(),
                        old == 0 ? null : old,
                        now == 0 ? null : (Object) now,
                        led.getOrDefault(name, List.of()),
                        cost.noQuorum());
            });
        }
        if (!cost.leaderOf().isEmpty()) {
            shell.note("The leader of " + String.join(", ", cost.leaderOf()) + " is gone: a new one must be elected.");
        }
        if (!cost.noQuorum().isEmpty()) {
            shell.note("No majority now in " + String.join(", ", cost.noQuorum()) + ": writes there wait.");
        }
        if (verb.undo() != null) {
            shell.note("undo: kvctl " + verb.undo().word() + " " + String.join(" ", oldPids.keySet()));
        }
    }
}
