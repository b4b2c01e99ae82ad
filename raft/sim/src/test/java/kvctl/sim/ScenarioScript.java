package kvctl.sim;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.random.RandomGenerator;
import kvctl.GoldenFiles;
import kvctl.raft.CompletionCallback;
import kvctl.raft.Entry;
import kvctl.raft.HardState;
import kvctl.raft.Members;
import kvctl.raft.RaftConfig;

/**
 * Interprets a human-readable Raft scenario. A scenario has one command per line, and each block of commands is
 * followed by a line of dashes and the resulting trace. Messages take 1 ms and disk writes 0.2 ms. Nothing is random:
 * the scenario specifies which server times out first.
 *
 * <pre>
 *   nodes N [one-entry]      create a group of N servers; one-entry limits messages to one entry
 *   log Sx TERM: T T T ...   Sx starts in TERM with a log whose entries have these terms
 *   start                    start all servers
 *   first Sx                 make Sx time out first, starting with the next timer reset
 *   elect Sx                 like first, then run until Sx is leader
 *   propose Sx [N]           propose N commands on Sx
 *   crash Sx | start Sx | isolate Sx | cut Sx Sy | heal | lose Sx Sy   (the next message from Sx to Sy)
 *   run MS                   advance virtual time
 *   until Sx last N | until Sx commit N | until equal
 *   show                     print the logs as in the Raft paper's figures: terms, * = committed
 *   trace off | trace on     hide or show the trace of this and the following blocks
 *   voters N                 before start: only the first N servers are members
 *   change Sx STEP...        ask Sx for one membership change; a step is add Sy (as a learner), promote Sy or remove Sy
 *   members                  print each server's state and configuration: 1,2,3+4 has the learner 4, and
 *                            1,2,3&gt;1,2,4 is a joint configuration
 * </pre>
 */
final class ScenarioScript implements GoldenFiles.Interpreter {
    private static final long WAIT_LIMIT_MS = 5_000;

    private SimCluster cluster;
    private int preferredNodeId;
    private boolean isTraceShown = true;
    private final StringBuilder logOutput = new StringBuilder();

    @Override
    public String runCommandBlock(List<String> commands) {
        for (String command : commands) {
            executeCommand(command.trim().split("\\s+"));
        }
        String trace = cluster.simulation().trace().drainTextRows();
        String rows = (isTraceShown ? trace : "") + logOutput;
        logOutput.setLength(0);
        return rows;
    }

    private void executeCommand(String[] args) {
        switch (args[0]) {
            case "nodes" -> createCluster(Integer.parseInt(args[1]), args.length > 2);
            case "log" -> preloadLog(args);
            case "start" -> startNodes(args);
            case "elect" -> runUntilElected(parseServerId(args[1]));
            case "first" -> preferredNodeId = parseServerId(args[1]);
            case "propose" -> propose(args);
            case "crash" -> cluster.crash(parseServerId(args[1]));
            case "isolate" -> cluster.isolate(parseServerId(args[1]));
            case "cut" -> cluster.network().cutLink(parseServerId(args[1]), parseServerId(args[2]));
            case "lose" -> cluster.network().dropNextMessage(parseServerId(args[1]), parseServerId(args[2]));
            case "heal" -> cluster.network().healAll();
            case "run" -> cluster.runFor(Long.parseLong(args[1]));
            case "until" -> runUntilScriptCondition(args);
            case "show" -> printLogs();
            case "voters" -> cluster.withInitialMembers(Integer.parseInt(args[1]));
            case "change" -> changeMembers(args);
            case "members" -> printMembers();
            case "trace" -> isTraceShown = args[1].equals("on");
            default -> throw new IllegalArgumentException("no such command: " + args[0]);
        }
    }

    private static int parseServerId(String token) {
        return Integer.parseInt(token.substring(1));
    }

    private void createCluster(int nodes, boolean oneEntry) {
        RaftConfig.Limits defaults = RaftConfig.Limits.DEFAULT;
        RaftConfig.Limits limits = new RaftConfig.Limits(
                oneEntry ? 1 : defaults.maxMessageBytes(),
                defaults.maxInflightMessages(),
                defaults.maxInflightBytes(),
                defaults.maxUncommittedBytes(),
                defaults.maxPendingReads(),
                defaults.maxApplyBytes(),
                defaults.snapshotEntries(),
                defaults.snapshotBytes(),
                defaults.retainedEntries(),
                defaults.chunkBytes(),
                defaults.maxChunkBytes());
        cluster = new SimCluster(new Simulation(1), new SimCluster.ClusterOptions(nodes, 1, 100, 300, 600, limits, 0));
        cluster.setElectionTimeoutSource(this::scriptedElectionTimeoutSource);
        cluster.network().setFaults(new LinkFaults(1_000, 0, 0, 0, 0, 0, 0));
        cluster.nodes().forEach(node -> node.disk().setLatency(200, 0));
        cluster.enableTraceRecording();
    }

    /**
     * Returns a deterministic source of election timeouts, with which the preferred node times out first and the others
     * time out much later, one after another.
     */
    private RandomGenerator scriptedElectionTimeoutSource(SimNode node) {
        return new RandomGenerator() {
            @Override
            public long nextLong() {
                throw new IllegalStateException("only timeouts are drawn");
            }

            @Override
            public int nextInt(int origin, int bound) {
                return node.nodeId() == preferredNodeId ? origin : bound - 10 * node.nodeId();
            }
        };
    }

    private void preloadLog(String[] args) {
        List<Entry> entries = new ArrayList<>();
        for (int i = 3; i < args.length; i++) {
            int index = i - 2;
            long term = Long.parseLong(args[i]);
            byte[] command =
                    ByteBuffer.allocate(8).putLong(-(1_000L * index + term)).array();
            entries.add(Entry.ofCommand(index, term, command));
        }
        long term = Long.parseLong(args[2].replace(":", ""));
        cluster.node(parseServerId(args[1])).disk().preloadRaftState(SimCluster.GROUP, new HardState(term, 0), entries);
    }

    private void startNodes(String[] args) {
        if (args.length > 1) {
            cluster.start(parseServerId(args[1]));
        } else {
            cluster.startAll();
        }
    }

    private void runUntilElected(int nodeId) {
        preferredNodeId = nodeId;
        runUntil(() -> cluster.leader() == nodeId, "S" + nodeId + " leads");
    }

    private void propose(String[] args) {
        int count = args.length > 2 ? Integer.parseInt(args[2]) : 1;
        for (int i = 0; i < count; i++) {
            cluster.propose(parseServerId(args[1]), 8);
        }
    }

    private void changeMembers(String[] args) {
        SimNode node = cluster.node(parseServerId(args[1]));
        String prefix = "     " + String.join(" ", args) + ": ";
        CompletionCallback callback = new CompletionCallback() {
            @Override
            public void onSuccess(long index, Object reply) {
                logOutput
                        .append(prefix)
                        .append("committed at index ")
                        .append(index)
                        .append('\n');
            }

            @Override
            public void onFailure(Failure reason) {
                logOutput.append(prefix).append(reason).append('\n');
            }
        };
        node.submitClientRequest(multiRaft -> multiRaft.changeMembers(
                SimCluster.GROUP, current -> applySteps(current, args), callback, node.nowMs()));
    }

    private Members applySteps(Members current, String[] args) {
        Members members = current;
        for (int i = 2; i < args.length; i += 2) {
            int nodeId = parseServerId(args[i + 1]);
            members = switch (args[i]) {
                case "add" ->
                    members.withLearner(nodeId, cluster.node(nodeId).disk().replicaId());
                case "promote" -> members.withLearnerPromoted(nodeId);
                case "remove" -> members.withoutMember(nodeId);
                default -> throw new IllegalArgumentException("no such membership change: " + args[i]);
            };
        }
        return members;
    }

    private void printMembers() {
        for (SimNode node : cluster.nodes()) {
            String members =
                    node.isUp() ? node.status(SimCluster.GROUP).members().toString() : "";
            String line =
                    String.format("     S%d  %-9s %s", node.nodeId(), cluster.formatNodeState(node.nodeId()), members);
            logOutput.append(line.stripTrailing()).append('\n');
        }
    }

    private void runUntilScriptCondition(String[] args) {
        String goal = String.join(" ", args);
        if (args[1].equals("equal")) {
            cluster.awaitConvergence(WAIT_LIMIT_MS);
            return;
        }
        SimNode node = cluster.node(parseServerId(args[1]));
        long index = Long.parseLong(args[3]);
        if (args[2].equals("last")) {
            runUntil(() -> node.disk().durableState(SimCluster.GROUP).lastIndex() >= index, goal);
        } else {
            runUntil(() -> node.status(SimCluster.GROUP).commitIndex() >= index, goal);
        }
    }

    private void runUntil(BooleanSupplier goal, String description) {
        if (!cluster.runUntil(goal, WAIT_LIMIT_MS)) {
            throw new AssertionError("not reached: " + description + ", " + cluster);
        }
    }

    private void printLogs() {
        for (SimNode node : cluster.nodes()) {
            DiskImage.GroupDiskState log = node.disk().currentState(SimCluster.GROUP);
            StringBuilder line = new StringBuilder(String.format("     log of S%d  ", node.nodeId()));
            long committed = node.isUp() ? node.status(SimCluster.GROUP).commitIndex() : 0;
            for (long index = log.start.index() + 1; index <= log.lastIndex(); index++) {
                line.append(String.format("%3d%s", log.termAt(index), index <= committed ? "*" : " "));
            }
            logOutput
                    .append(line.toString().stripTrailing())
                    .append(node.isUp() ? "" : "   (down)")
                    .append('\n');
        }
    }
}
