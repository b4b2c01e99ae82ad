package kvctl.cli.command.cluster;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Runner;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.ProgramHostDir;
import kvctl.cluster.local.StoredTopology;
import kvctl.cluster.view.Survey;
import kvctl.node.topology.Topology;
import kvctl.node.topology.TopologyException;
import kvctl.protocol.QuorumHealth;
import kvctl.protocol.ShardMap;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/**
 * The difference between a running cluster and its edited topology file, expressed as the kvctl commands that make the
 * cluster match the file. Groups gain their new replicas before they lose old ones, and nodes are removed last.
 */
record TopologyDiff(ClusterDir dir, Path file, Topology wanted, List<List<String>> commands) {
    /**
     * Timeout for status requests. It is long enough for a busy node to respond, because the commands are derived from
     * the responses.
     */
    private static final int ASK_MS = 2_000;

    /**
     * Limit on how often the difference is computed and applied. Removing a node rebalances the replicas across the
     * remaining nodes, and the result may differ from the file.
     */
    private static final int ROUNDS = 3;

    /**
     * Compares a running cluster with a topology file. Returns null if the cluster is not running, cannot be changed to
     * match the file, or needs no comparison because the file's members are unchanged.
     *
     * @param anew whether to compare with the live cluster even if the file's members have not changed since it was
     *     last used
     */
    static TopologyDiff of(Path home, Path file, String name, boolean anew) {
        try {
            Topology wanted = Topology.read(file);
            ClusterDir dir = ClusterDir.of(home, name == null ? wanted.cluster() : name);
            if (wanted.program() != null && anew) {
                throw UserException.usage("--apply can't change a cluster of programs.", "kvctl cluster down, then up");
            } else if (!dir.exists() || !dir.running() || wanted.program() != null || ProgramHostDir.isIn(dir)) {
                return null;
            }
            Topology recorded = StoredTopology.read(dir);
            boolean isKnown = UpPlan.sameMembers(wanted, recorded) || isDone(dir, wanted);
            if (!fits(wanted, recorded) || !anew && isKnown) {
                return null;
            }
            List<List<String>> commands = commands(dir, wanted);
            return commands == null ? null : new TopologyDiff(dir, file, wanted, commands);
        } catch (TopologyException e) {
            throw UpPlan.invalid(e);
        }
    }

    /**
     * Queries the cluster's current shard map and returns the commands that lead to the desired topology, or null if no
     * node reports a shard map.
     */
    private static List<List<String>> commands(ClusterDir dir, Topology wanted) {
        ShardMap now = Survey.of(dir, dir.endpoints().nodes(), ASK_MS).map();
        if (now == null) {
            return null;
        }
        Topology recorded = StoredTopology.read(dir);
        Predicate<String> isDown = node -> !dir.state(node).alive() && recorded.present(node) != null;
        // A member that is down and missing from the stored topology was added but failed to start, so it is added
        // again.
        Predicate<String> isHere =
                node -> now.nodes().stream().anyMatch(each -> each.name().equals(node))
                        && (isDown.test(node) || dir.state(node).alive());
        return commands(now, wanted, isHere, isDown);
    }

    /**
     * Returns whether the desired topology keeps the shard count and storage type. These are fixed when a cluster is
     * created; only its members can change.
     */
    private static boolean fits(Topology wanted, Topology recorded) {
        return wanted.shards() == recorded.shards()
                && wanted.service().storage() == recorded.service().storage();
    }

    /**
     * Returns whether this topology has already been applied to the cluster, in which case any remaining difference
     * comes from later manual changes.
     */
    static boolean isDone(ClusterDir dir, Topology wanted) {
        Path done = dir.appliedFile();
        return Files.exists(done) && UpPlan.sameMembers(wanted, Topology.read(done));
    }

    /**
     * Returns the commands that transform the current shard map into the desired topology.
     *
     * @param isHere tests whether a node has been added and started at some point
     * @param isDown tests whether such a node is not running at present
     */
    static List<List<String>> commands(
            ShardMap now, Topology wanted, Predicate<String> isHere, Predicate<String> isDown) {
        List<List<String>> commands = new ArrayList<>();
        List<String> there =
                names(now, now.nodes().stream().map(ShardMap.Node::nodeId).toList());
        List<String> wantedNodes =
                wanted.present().stream().map(Topology.Node::name).toList();
        for (Topology.Node node : wanted.present()) {
            if (!isHere.test(node.name())) {
                commands.add(List.of("node", "add", node.name(), "--port", "" + node.port(), "--empty"));
            } else if (isDown.test(node.name())) {
                commands.add(List.of("start", node.name()));
            }
        }
        if (!wanted.controller().equals(Topology.firstNodes(wanted.nodes().size()))) {
            List<String> before = names(now, now.group(ShardMap.CONTROLLER).nodeIds());
            place(Topology.CONTROLLER, before, controller(wanted, before, wantedNodes), commands);
        }
        for (Topology.Group group : wanted.groups()) {
            ShardMap.Group before = now.group(group.name());
            List<String> after = names(wanted, group.nodeIds());
            if (before == null) {
                commands.add(words(List.of("join", group.name()), after, List.of("--wait")));
            } else {
                place(group.name(), names(now, before.nodeIds()), after, commands);
            }
        }
        for (ShardMap.Group group : now.dataGroups()) {
            if (wanted.groups().stream().noneMatch(each -> each.name().equals(group.name()))) {
                commands.add(List.of("leave", group.name(), "--wait"));
            }
        }
        for (String node : there) {
            if (!wantedNodes.contains(node)) {
                commands.add(words(
                        List.of("node", "remove", node),
                        wantedNodes.size() < QuorumHealth.MIN_FAULT_TOLERANT_SIZE ? List.of("--yes") : List.of()));
            }
        }
        return commands;
    }

    /**
     * Returns the nodes that should host the controller's replicas: those named in the file, with removed nodes
     * replaced by others, preferably ones that already have a controller replica.
     */
    private static List<String> controller(Topology wanted, List<String> before, List<String> present) {
        List<String> named = names(wanted, wanted.controller());
        int size = Math.min(named.size(), present.size());
        return words(named, before, present).stream()
                .filter(present::contains)
                .distinct()
                .limit(size)
                .toList();
    }

    private static void place(String group, List<String> before, List<String> after, List<List<String>> commands) {
        List<String> come = new ArrayList<>(after);
        come.removeAll(before);
        List<String> go = new ArrayList<>(before);
        go.removeAll(after);
        while (!come.isEmpty() && !go.isEmpty()) {
            commands.add(List.of("replica", "move", group, go.remove(0), come.remove(0), "--wait"));
        }
        if (!come.isEmpty()) {
            commands.add(words(List.of("replica", "add", group), come, List.of("--wait")));
        }
        if (!go.isEmpty()) {
            List<String> yes = after.size() < QuorumHealth.MIN_FAULT_TOLERANT_SIZE
                    ? List.of("--yes", "--wait")
                    : List.of("--wait");
            commands.add(words(List.of("replica", "remove", group), go, yes));
        }
    }

    private static List<String> names(ShardMap map, List<Integer> nodeIds) {
        return map.nodes().stream()
                .filter(node -> nodeIds.contains(node.nodeId()))
                .map(ShardMap.Node::name)
                .toList();
    }

    private static List<String> names(Topology topology, List<Integer> nodeIds) {
        return nodeIds.stream().map(id -> topology.node(id).name()).toList();
    }

    /**
     * Returns the names of the settings whose values in the file differ from those that the nodes were started with.
     */
    static Set<String> settings(Topology now, Topology wanted) {
        Set<String> differing = new TreeSet<>();
        compare(fields(now.service()), fields(wanted.service()), differing);
        for (Topology.Node there : now.present()) {
            Topology.Node node = wanted.present(there.name());
            if (node != null) {
                compare(fields(there.settings()), fields(node.settings()), differing);
            }
            if (node != null && !there.added() && !there.address().equals(node.address())) {
                differing.add("address of " + node.name());
            }
        }
        return differing;
    }

    /**
     * Returns the correct topology line for each added node that has a different address in the file. The cluster
     * stores the address at which a node was added, and a restart does not change it.
     */
    private static List<String> addedElsewhere(Topology now, Topology wanted) {
        return now.present().stream()
                .filter(Topology.Node::added)
                .filter(there -> wanted.present(there.name()) != null
                        && !wanted.present(there.name()).address().equals(there.address()))
                .map(there -> there.name() + ": { host: " + there.host() + ", port: " + there.port() + " }")
                .toList();
    }

    private static void compare(Map<String, Object> now, Map<String, Object> wanted, Set<String> differing) {
        now.keySet().stream()
                .filter(name -> !now.get(name).equals(wanted.get(name)))
                .forEach(differing::add);
    }

    private static Map<String, Object> fields(Topology.Settings of) {
        return Map.of(
                "heap", of.heapBytes(),
                "snapshot", List.of(of.snapshotEntries(), of.snapshotBytes()),
                "heartbeat", of.heartbeatMs(),
                "election", of.electionMs(),
                "faults", of.faults());
    }

    private static Map<String, Object> fields(Topology.Service of) {
        return Map.of(
                "read",
                of.read(),
                "ack",
                of.ack(),
                "redis",
                of.redis(),
                "answer_within",
                of.answerMs(),
                "tls",
                of.tls(),
                "tokens",
                of.tokens(),
                "names",
                of.names());
    }

    @SafeVarargs
    private static List<String> words(List<String>... parts) {
        List<String> all = new ArrayList<>();
        for (List<String> part : parts) {
            all.addAll(part);
        }
        return all;
    }

    /** Formats a command as the user would type it in a shell. */
    private String line(List<String> command) {
        return "kvctl -c " + dir.name() + " " + UpCommand.shellWords(command);
    }

    int show(Shell shell) {
        try (Rows rows = shell.rows("cluster-changes", Column.text("command"))) {
            commands.forEach(command -> rows.row(line(command)));
        }
        tellWhatIsLeft(shell);
        return 0;
    }

    /**
     * Returns the error for a changed topology file without {@code --apply}. Its hint lists the commands that would be
     * run.
     */
    UserException error() {
        List<String> hint =
                new ArrayList<>(List.of("--apply makes the changes while the cluster runs, with these " + "commands:"));
        commands.forEach(command -> hint.add("  " + line(command)));
        return new UserException(
                ExitCode.CONFIG,
                "Cluster '" + dir.name() + "' has other nodes or groups than " + file + ".",
                String.join("\n", hint));
    }

    /**
     * Runs the commands that make the cluster match the file. After a failure, applying the file again continues where
     * this attempt stopped.
     *
     * @return the exit code of the first command that fails, or 0
     */
    int apply(Shell shell, Runner runner) throws IOException {
        List<List<String>> next = commands;
        for (int round = 0; round < ROUNDS && next != null && !next.isEmpty(); round++) {
            for (List<String> command : next) {
                shell.note(line(command));
                int code = runner.runInside(
                        words(List.of("-c", dir.name()), command).toArray(String[]::new));
                if (code != 0) {
                    shell.note("The remaining changes were not made; run the same command again to continue.");
                    return code;
                }
            }
            next = commands(dir, wanted);
        }
        ClusterDir.writeAtomically(dir.appliedFile(), wanted.toYaml().getBytes(StandardCharsets.UTF_8));
        boolean isAll = next != null && next.isEmpty();
        if (!tellWhatIsLeft(shell)) {
            shell.note(
                    isAll
                            ? "Cluster '" + dir.name() + "' now matches " + file + "."
                            : "Run the same command again to continue.");
        }
        return 0;
    }

    /**
     * Reports the differences that cannot be applied while the nodes are running.
     *
     * @return whether there were any
     */
    private boolean tellWhatIsLeft(Shell shell) {
        Topology now = StoredTopology.read(dir);
        List<String> stay = addedElsewhere(now, wanted);
        stay.forEach(node -> shell.note("An added node keeps its address; in " + file + " write " + node));
        Set<String> settings = settings(now, wanted);
        if (!settings.isEmpty()) {
            String name = wanted.cluster().equals(dir.name()) ? "" : " --name " + dir.name();
            shell.note("To match " + file + ", the cluster needs a restart for: " + String.join(", ", settings) + ".");
            shell.note("To restart it: kvctl cluster down " + dir.name() + ", then kvctl cluster up -f "
                    + UpCommand.shellWords(List.of(file.toString())) + name
                    + (now.isInMemory() ? ". Its data is in memory, so save it first: kvctl backup FILE" : ""));
        }
        return !stay.isEmpty() || !settings.isEmpty();
    }
}
