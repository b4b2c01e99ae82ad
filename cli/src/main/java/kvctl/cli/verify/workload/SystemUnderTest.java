package kvctl.cli.verify.workload;

import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.output.Format;
import kvctl.cli.core.shell.Runner;
import kvctl.cli.core.shell.Settings;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.syntax.Tokenizer;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.cluster.RunningCluster;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.NodeRun;
import kvctl.cluster.local.ProgramHostDir;
import kvctl.cluster.view.ClusterView;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;

/**
 * The cluster that is put under a load, and what can be done to it and seen of it meanwhile. Its methods may be called
 * by any thread, {@link #run} and {@link #look} by one at a time.
 */
public final class SystemUnderTest implements AutoCloseable {
    /** Longer than the map and a silent node are waited for, or nothing would be seen while no node answers. */
    private static final long LOOK_MS = 2 * ClusterView.NODE_MS + 1_000;

    private final Shell shell;
    private final Shell quiet;
    private final Runner commands;
    private final FaultLog troubles;
    private final Function<Shell, RunningCluster.Processes> processes;
    private final Settings settings;
    private final ShardMap map;
    private final KvClient looking;
    private RunningCluster running;

    /** The newest map that a look found. */
    private ShardMap seen;

    /** Faults of links, disks and clocks in force, by id. */
    private final Map<String, Fault> made = new HashMap<>();

    /** Nodes that did not answer at the last look, and what does that. */
    private Map<String, Fault> silent = Map.of();

    private record Fault(String command, long sinceNs) {}

    /**
     * What was seen at one moment.
     *
     * @param leaders by name of the group
     * @param owners group of each shard by name; null: none
     * @param faults commands that would make what is broken, whoever did it, and when they were given, on the clock of
     *     {@link System#nanoTime}
     */
    record Look(Map<String, Leader> leaders, String[] owners, Map<String, Long> faults) {}

    /** @param node leader by its own word; null: none leads */
    public record Leader(String node, long term) {}

    /**
     * @param commands of this shell
     * @param troubles what nemeses have broken since the shell began
     * @param processes the node processes of a shell's cluster
     */
    public SystemUnderTest(
            Shell shell, Runner commands, FaultLog troubles, Function<Shell, RunningCluster.Processes> processes) {
        this.shell = shell;
        this.processes = processes;
        this.troubles = troubles;
        this.settings = shell.settings();
        this.map = shell.connection().freshMap();
        this.seen = map;
        this.looking = connect(0, ClusterView.NODE_MS);
        OutputStream nobody = OutputStream.nullOutputStream();
        this.quiet = new Shell(Console.caught(nobody, nobody, shell.console().env()), settings.withFormat(Format.TSV));
        this.commands = commands.on(quiet);
        quiet.enterRepl(); // Signals are for the command that runs these.
    }

    public ShardMap map() {
        return map;
    }

    /** It runs a program that says nothing of roles, so no command can name its leader. */
    public boolean isUntold() {
        return map.isOfPrograms()
                && shell.connection().view(map).quorum(map.groups().get(0)).isUntold();
    }

    /** It runs programs with a port of their own, whose links carry streams of bytes. */
    public boolean hasStreams() {
        return ProgramHostDir.hasPorts(shell.connection().target().dir());
    }

    /** One more connection, to be closed by the caller. */
    public KvClient connect() {
        return connect(0, settings.requestMs());
    }

    /**
     * As above.
     *
     * @param nodeId node beside which the client counts as being, so that faults of its links are the client's, too; 0:
     *     none
     * @param timeoutMs most time for a request
     */
    public KvClient connect(int nodeId, long timeoutMs) {
        return shell.connect(shell.connection().target(), timeoutMs, nodeId);
    }

    /** The cluster without a shell. */
    public RunningCluster running() {
        if (running == null) {
            running = new RunningCluster(
                    map, shell.connection().target().credentials(), this::connect, processes.apply(quiet));
        }
        return running;
    }

    /** Runs a command as a user would, and shows nothing. Returns its exit code. */
    public int run(String commandLine) {
        return commands.run(Tokenizer.split(commandLine).words());
    }

    /** Its nodes are processes that kvctl started on this machine: they can be killed and started again. */
    public boolean isHere() {
        return shell.connection().target().dir() != null;
    }

    /** Which nodes lead and which groups own; null if no node answers. */
    Look look() {
        Map<String, Fault> before = new HashMap<>(); // A pause may end while this waits for who is paused.
        for (ShardMap.Node node : seen.nodes()) {
            Fault recorded = recorded(node.name());
            if (recorded != null) {
                before.put(node.name(), recorded);
            }
        }
        ClusterView view;
        try {
            view = ClusterView.ask(looking, seen).get(LOOK_MS, TimeUnit.MILLISECONDS);
            seen = view.map();
        } catch (ExecutionException | TimeoutException e) {
            return null;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return null;
        }
        int[] owners = view.map().shardGroups();
        String[] names = new String[owners.length];
        for (int shard = 0; shard < owners.length; shard++) {
            ShardMap.Group owner = view.map().group(owners[shard]);
            names[shard] = owner == null ? null : owner.name();
        }
        return new Look(leaders(view), names, faults(view, before));
    }

    /** Who leads each group, by the group's name. */
    public static Map<String, Leader> leaders(ClusterView view) {
        Map<String, Leader> leaders = new LinkedHashMap<>();
        for (ShardMap.Group group : view.groups()) {
            ClusterView.Node leader = view.leader(group.groupId());
            NodeStatus.Replica led = leader == null ? null : leader.replica(group.groupId());
            leaders.put(
                    group.name(),
                    leader == null
                            ? new Leader(null, 0)
                            : new Leader(leader.place().name(), led.term()));
        }
        return leaders;
    }

    /**
     * Commands that would break what is broken. A node that says nothing once may just be busy, and one that wakes up
     * may first refuse: so where no command was recorded it counts from the second time on, as what it was at the
     * first.
     */
    private Map<String, Long> faults(ClusterView view, Map<String, Fault> before) {
        Map<String, Long> commands = new TreeMap<>();
        Map<String, Fault> silentNow = new HashMap<>();
        made.keySet().retainAll(view.faults());
        for (ClusterView.Node node : view.nodes()) {
            String name = node.place().name();
            if (before.containsKey(name)) {
                commands.put(before.get(name).command(), before.get(name).sinceNs());
            }
            if (node.isUp()) {
                if (!made.keySet().containsAll(node.status().faults())) {
                    learnFaults(node.place().nodeId());
                }
                continue;
            }
            Fault recorded = before.getOrDefault(name, recorded(name));
            Fault known = recorded != null ? recorded : silent.get(name);
            if (known != null) {
                commands.put(known.command(), known.sinceNs());
            }
            boolean gone = node.problem().code() == KvException.Code.UNREACHABLE;
            silentNow.put(
                    name, known != null ? known : new Fault((gone ? "kill " : "pause ") + name, System.nanoTime()));
        }
        silent = silentNow;
        made.values().forEach(fault -> commands.put(fault.command(), fault.sinceNs()));
        return commands;
    }

    /** What a command did to a node of this machine; null: nothing that would keep it from answering. */
    private Fault recorded(String node) {
        ClusterDir dir = shell.connection().target().dir();
        try {
            NodeRun run = dir == null ? null : dir.run(node).orElse(null);
            String verb = run == null
                    ? null
                    : switch (run.state()) {
                        case KILLED -> "kill ";
                        case STOPPED -> "stop ";
                        case PAUSED -> "pause ";
                        default -> null;
                    };
            return verb == null ? null : new Fault(verb + node, ago(System.currentTimeMillis() - run.sinceMs()));
        } catch (UncheckedIOException e) { // A look can do without it.
            return null;
        }
    }

    private static long ago(long ms) {
        return System.nanoTime() - Math.max(0, ms) * 1_000_000;
    }

    private void learnFaults(int nodeId) {
        try {
            Response response = looking.faultsAsync(nodeId, new Request.ListFaults(), ClusterView.NODE_MS)
                    .get(LOOK_MS, TimeUnit.MILLISECONDS);
            if (response instanceof Response.FaultsReply reply) {
                reply.faults()
                        .forEach(fault ->
                                made.putIfAbsent(fault.id(), new Fault(fault.description(), ago(fault.ageMs()))));
            }
        } catch (ExecutionException | TimeoutException e) {
            // Its next look asks again.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** What nemeses of this shell have broken. */
    public FaultLog troubles() {
        return troubles;
    }

    @Override
    public void close() {
        looking.close();
        if (running != null) {
            running.close();
        }
        quiet.close();
    }
}
