package kvctl.cli.command.checkpoint;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiPredicate;
import java.util.stream.IntStream;
import kvctl.cli.command.cluster.BootProgress;
import kvctl.cli.command.cluster.NodeStarter;
import kvctl.cli.core.options.NodeResolver;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.RunningFaults.Answer;
import kvctl.cluster.RunningFaults.Question;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Manifest;
import kvctl.cluster.local.NodeRun;
import kvctl.cluster.local.NodeRun.State;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.process.Boot;
import kvctl.cluster.process.ProcessManager;
import kvctl.node.topology.Topology;
import kvctl.protocol.Fault;
import kvctl.protocol.Request;
import kvctl.protocol.ShardMap;

/**
 * Restores the process states, faults and leaders recorded in a checkpoint, after its files have been put in place.
 *
 * <p>A node that was partitioned must not communicate with the others before the partition is back in force, or it
 * would catch up on the entries it had missed and lose those that only it had. Nodes that were partitioned from each
 * other are therefore started in separate waves, and each wave receives its faults before the next one starts. A node
 * that was paused is started last, behind a temporary partition that is removed once the node is paused again.
 */
final class CheckpointRestorer {
    /**
     * Fault id of the temporary partition around a node that is about to be paused. The fault expires by itself in case
     * this command dies before removing it.
     */
    private static final String AROUND = "restore";

    private static final long AROUND_MS = 60_000;

    private static final long TURN_MS = 2_000;

    private static final long NO_LIMIT_BYTES_PER_S = 1L << 40;

    private final Shell shell;
    private final ClusterDir dir;
    private final NodeStarter starts;
    private final Manifest manifest;
    private final long waitMs;
    private final BootProgress progress;
    private final List<Topology.Node> started = new ArrayList<>();

    CheckpointRestorer(NodeStarter starts, Manifest manifest, long waitMs) {
        this.shell = starts.shell();
        this.dir = starts.dir();
        this.starts = starts;
        this.manifest = manifest;
        this.waitMs = waitMs;
        this.progress = new BootProgress(shell);
    }

    /**
     * Starts the nodes and restores their faults, leaders and paused states.
     *
     * @param revision the revision of the newest shard map that a client may have seen
     */
    void run(long revision) throws IOException {
        for (Topology.Node node : starts.topology().present()) {
            State state = manifest.states().getOrDefault(node.name(), State.NEW);
            if (!state.alive()) {
                record(node.name(), state);
            }
        }
        List<Request.InjectFault> walls =
                manifest.faults().stream().map(CheckpointRestorer::wall).toList();
        for (List<Topology.Node> wave : waves(nodes(State.RUNNING), (a, b) -> isCut(walls, a.id(), b.id()))) {
            start(wave);
            tell(wave, walls);
        }
        if (!started.isEmpty()) {
            if (starts.topology().program() == null) {
                // An external program elects its leader itself, and leadership cannot be transferred.
                handBack(walls);
                outdate(revision, walls);
            }
            tell(started, manifest.faults());
        }
        for (Topology.Node node : nodes(State.PAUSED)) {
            pause(node);
        }
    }

    private List<Topology.Node> nodes(State state) {
        return starts.topology().present().stream()
                .filter(node -> manifest.states().get(node.name()) == state)
                .toList();
    }

    private void record(String node, State state) throws IOException {
        if (state == State.NEW) {
            dir.forgetRun(node);
            return;
        }
        NodeRun run = dir.run(node).orElse(new NodeRun(new ProcessRef(0, 0, ""), state, 0));
        dir.write(node, run.with(state, System.currentTimeMillis()));
    }

    private void start(List<Topology.Node> nodes) throws IOException {
        Boot boot = starts.begin(nodes, progress);
        if (!boot.awaitAnswers(progress.elapsedMs() + waitMs, shell::isCancelled)) {
            shell.pause(0); // Throws the exception that reports the cancellation.
        }
        started.addAll(nodes);
    }

    // --- Faults ---

    /**
     * Returns a copy of a fault with only the rules that block a link completely, and without a time limit. The copy is
     * in force while the nodes start.
     */
    private static Request.InjectFault wall(Request.InjectFault fault) {
        List<Fault> rules = fault.rules().stream()
                .filter(rule -> rule instanceof Fault.Cut || rule instanceof Fault.Clog)
                .toList();
        return new Request.InjectFault(fault.id(), fault.description(), rules, 0, fault.seed());
    }

    private static boolean isCut(List<Request.InjectFault> walls, int a, int b) {
        return walls.stream()
                .flatMap(wall -> wall.rules().stream())
                .anyMatch(rule -> rule.concerns(a) && rule.concerns(b));
    }

    /**
     * Splits nodes into waves that can start together, by putting each node into the first wave that contains no node
     * it is partitioned from.
     */
    static <T> List<List<T>> waves(Collection<T> nodes, BiPredicate<T, T> areApart) {
        List<List<T>> waves = new ArrayList<>();
        for (T node : nodes) {
            List<T> wave = waves.stream()
                    .filter(each -> each.stream().noneMatch(other -> areApart.test(node, other)))
                    .findFirst()
                    .orElse(null);
            if (wave == null) {
                wave = new ArrayList<>();
                waves.add(wave);
            }
            wave.add(node);
        }
        return waves;
    }

    /** Sends each node the rules of the given faults that apply to it. */
    private void tell(List<Topology.Node> nodes, List<Request.InjectFault> faults) {
        for (Request.InjectFault fault : faults) {
            List<Question> questions = new ArrayList<>();
            for (Topology.Node node : nodes) {
                List<Fault> own = fault.rules().stream()
                        .filter(rule -> rule.concerns(node.id()))
                        .toList();
                if (!own.isEmpty()) {
                    questions.add(new Question(
                            node.name(),
                            new Request.InjectFault(
                                    fault.id(), fault.description(), own, fault.forMs(), fault.seed())));
                }
            }
            ask(questions);
        }
    }

    private void ask(List<Question> questions) {
        if (questions.isEmpty()) {
            return;
        }
        for (Answer answer : new NodeResolver(shell).ask(questions)) {
            if (answer.problem() != null) {
                shell.console()
                        .note(answer.node() + " could not restore one of its faults: "
                                + answer.problem().getMessage());
            }
        }
    }

    private void pause(Topology.Node node) throws IOException {
        List<Topology.Node> others = List.copyOf(started);
        List<Fault> around = new ArrayList<>();
        for (Topology.Node other : others) {
            around.add(new Fault.Cut(node.id(), other.id()));
            around.add(new Fault.Cut(other.id(), node.id()));
        }
        String text = "checkpoint restore: " + node.name() + " is started and paused";
        tell(others, List.of(new Request.InjectFault(AROUND, text, around, AROUND_MS, 0)));
        start(List.of(node));
        tell(List.of(node), manifest.faults());
        new ProcessManager(dir).pause(node.name());
        started.remove(node);
        ask(others.stream()
                .map(other -> new Question(other.name(), new Request.HealFaults(AROUND)))
                .toList());
    }

    // --- Leaders ---

    /**
     * Transfers the leadership of each group back to its saved leader. The groups are retried round-robin, so that a
     * node that cannot become leader does not delay the other groups.
     */
    private void handBack(List<Request.InjectFault> walls) {
        ShardMap map = shell.connection().freshMap();
        Map<ShardMap.Group, Topology.Node> left = new LinkedHashMap<>();
        manifest.leaders().forEach((name, leader) -> {
            ShardMap.Group group = map.group(name);
            Topology.Node node = starts.topology().node(leader);
            if (group != null && reachesMajority(node.id(), group, walls)) {
                left.put(group, node);
            }
        });
        shell.poll(waitMs, 0, () -> {
            left.entrySet()
                    .removeIf(each -> shell.connection()
                            .handOver(each.getKey(), each.getValue().id(), TURN_MS));
            return left.isEmpty();
        });
        left.forEach((group, node) -> shell.console()
                .note(node.name() + " led " + group.name() + " then, but does not lead it yet. hint: kvctl transfer "
                        + group.name() + " " + node.name()));
    }

    /**
     * Returns whether a node can reach a majority of the group among the started nodes. A saved leader may be unable
     * to, because a partitioned leader keeps its followers until their election timeouts expire.
     */
    private boolean reachesMajority(int leaderId, ShardMap.Group group, List<Request.InjectFault> walls) {
        long reached = started.stream()
                .map(Topology.Node::id)
                .filter(id -> group.nodeIds().contains(id))
                .filter(id -> id == leaderId || !isCut(walls, leaderId, id))
                .count();
        return reached >= group.majority();
    }

    /**
     * Advances the shard map's revision past the given one, because clients that stayed connected during the restore
     * ignore any map older than the newest they know. A revision is an index in the controller's log, so entries are
     * appended until the log is longer than it was.
     */
    private void outdate(long revision, List<Request.InjectFault> walls) {
        ShardMap map = shell.connection().freshMap();
        ShardMap.Group controller = map.group(Topology.CONTROLLER);
        if (started.stream().noneMatch(node -> reachesMajority(node.id(), controller, walls))) {
            return; // The controller has no majority, so no new shard map can be published.
        }
        shell.connection().awaitLeader(map, ShardMap.CONTROLLER, any -> true, waitMs);
        if (map.revision() > revision) {
            return;
        }
        long rate = map.steering().bytesPerS();
        int missing = Math.toIntExact(revision - map.revision());
        shell.connection()
                .ask(client -> CompletableFuture.allOf(IntStream.range(0, missing)
                        .mapToObj(i -> client.steerMovesAsync(null, rate))
                        .toArray(CompletableFuture<?>[]::new)));
        // The temporary limit is practically the same as the real one, so it is harmless if the command is interrupted
        // before resetting it.
        long another = rate == 0 ? NO_LIMIT_BYTES_PER_S : rate + 1;
        shell.connection().ask(client -> client.steerMovesAsync(null, another));
        shell.connection().ask(client -> client.steerMovesAsync(null, rate));
    }
}
