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
import kvctl.cli.core.output.RowWriter;
import kvctl.cli.core.shell.CommandRunner;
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
import org.jspecify.annotations.Nullable;

/**
 * The difference between a running cluster and its edited topology file, expressed as the kvctl commands that make the
 * cluster match the file. Groups gain their new replicas before they lose old ones, and nodes are removed last.
 */
record TopologyDiff(ClusterDir dir, Path file, Topology desired, List<List<String>> commands) {
    /**
     * Timeout for node status requests. It is long enough for a busy node to respond, because the commands that change
     * the topology are derived from the responses.
     */
    private static final int STATUS_TIMEOUT_MS = 2_000;

    /**
     * The maximum number of rounds of comparing the cluster with the topology file and applying the differences. One
     * round may not suffice, because removing a node rebalances the replicas across the remaining nodes, and the result
     * may differ from the file.
     */
    private static final int MAX_APPLY_ROUNDS = 3;

    /**
     * Compares a running cluster with a topology file. Returns null if the cluster is not running, cannot be changed to
     * match the file, or needs no comparison because the file's members are unchanged.
     *
     * @param force whether to compare with the live cluster even if the file's members have not changed since it was
     *     last used
     */
    static @Nullable TopologyDiff compute(Path home, Path file, @Nullable String name, boolean force) {
        try {
            Topology desired = Topology.read(file);
            ClusterDir dir = ClusterDir.of(home, name == null ? desired.cluster() : name);
            if (desired.program() != null && force) {
                throw UserException.usage(
                        "--apply can't change a cluster that runs your own program.", "kvctl cluster down, then up");
            } else if (!dir.exists() || !dir.running() || desired.program() != null || ProgramHostDir.existsIn(dir)) {
                return null;
            }
            Topology stored = StoredTopology.read(dir);
            boolean isUnchanged = ClusterStartPlan.hasSameDataLayout(desired, stored) || isAlreadyApplied(dir, desired);
            if (!hasSameFixedSettings(desired, stored) || !force && isUnchanged) {
                return null;
            }
            List<List<String>> commands = planCommands(dir, desired);
            return commands == null ? null : new TopologyDiff(dir, file, desired, commands);
        } catch (TopologyException e) {
            throw ClusterStartPlan.toConfigError(e);
        }
    }

    /**
     * Queries the cluster's current shard map and returns the commands that lead to the desired topology, or null if no
     * node reports a shard map.
     */
    private static @Nullable List<List<String>> planCommands(ClusterDir dir, Topology desired) {
        ShardMap current =
                Survey.of(dir, dir.endpoints().nodes(), STATUS_TIMEOUT_MS).map();
        if (current == null) {
            return null;
        }
        Topology stored = StoredTopology.read(dir);
        Predicate<String> isDown = node -> !dir.state(node).alive() && stored.present(node) != null;
        // A node that is in the shard map, but is down and missing from the stored topology, was added but failed to
        // start. Treat it as never started, so that it is added again.
        Predicate<String> wasStarted =
                node -> current.nodes().stream().anyMatch(each -> each.name().equals(node))
                        && (isDown.test(node) || dir.state(node).alive());
        return planCommands(current, desired, wasStarted, isDown);
    }

    /**
     * Returns whether the desired topology keeps the shard count, placement and storage type. These are fixed when a
     * cluster is created; only its members can change.
     */
    private static boolean hasSameFixedSettings(Topology desired, Topology stored) {
        return desired.shards() == stored.shards()
                && desired.placement().equals(stored.placement())
                && desired.service().storage() == stored.service().storage();
    }

    /**
     * Returns whether this topology has already been applied to the cluster, in which case any remaining difference
     * comes from later manual changes.
     */
    static boolean isAlreadyApplied(ClusterDir dir, Topology desired) {
        Path appliedFile = dir.appliedFile();
        return Files.exists(appliedFile)
                && ClusterStartPlan.hasSameDataLayout(desired, Topology.readGenerated(appliedFile));
    }

    /**
     * Returns the commands that transform the current shard map into the desired topology.
     *
     * @param wasStarted tests whether a node has been added and started at some point
     * @param isDown tests whether such a node is not running at present
     */
    static List<List<String>> planCommands(
            ShardMap current, Topology desired, Predicate<String> wasStarted, Predicate<String> isDown) {
        List<List<String>> commands = new ArrayList<>();
        List<String> currentNodes = nodeNames(
                current, current.nodes().stream().map(ShardMap.Node::nodeId).toList());
        List<String> desiredNodes =
                desired.present().stream().map(Topology.Node::name).toList();
        for (Topology.Node node : desired.present()) {
            if (!wasStarted.test(node.name())) {
                commands.add(List.of("node", "add", node.name(), "--port", "" + node.port(), "--empty"));
            } else if (isDown.test(node.name())) {
                commands.add(List.of("start", node.name()));
            }
        }
        if (!desired.controller().equals(Topology.firstNodes(desired.nodes().size()))) {
            List<String> before =
                    nodeNames(current, current.group(ShardMap.CONTROLLER).nodeIds());
            planReplicaChanges(
                    Topology.CONTROLLER, before, chooseControllerNodes(desired, before, desiredNodes), commands);
        }
        for (Topology.Group group : desired.groups()) {
            ShardMap.Group before = current.group(group.name());
            List<String> after = nodeNames(desired, group.nodeIds());
            if (before == null) {
                commands.add(concat(List.of("join", group.name()), after, List.of("--wait")));
            } else {
                planReplicaChanges(group.name(), nodeNames(current, before.nodeIds()), after, commands);
            }
        }
        for (ShardMap.Group group : current.dataGroups()) {
            if (desired.groups().stream().noneMatch(each -> each.name().equals(group.name()))) {
                commands.add(List.of("leave", group.name(), "--wait"));
            }
        }
        for (String node : currentNodes) {
            if (!desiredNodes.contains(node)) {
                commands.add(concat(
                        List.of("node", "remove", node),
                        desiredNodes.size() < QuorumHealth.MIN_FAULT_TOLERANT_SIZE ? List.of("--yes") : List.of()));
            }
        }
        return commands;
    }

    /**
     * Returns the nodes that should host the controller's replicas: those named in the file, with removed nodes
     * replaced by others, preferably ones that already have a controller replica.
     */
    private static List<String> chooseControllerNodes(Topology desired, List<String> before, List<String> present) {
        List<String> named = nodeNames(desired, desired.controller());
        int size = Math.min(named.size(), present.size());
        return concat(named, before, present).stream()
                .filter(present::contains)
                .distinct()
                .limit(size)
                .toList();
    }

    private static void planReplicaChanges(
            String group, List<String> before, List<String> after, List<List<String>> commands) {
        List<String> toAdd = new ArrayList<>(after);
        toAdd.removeAll(before);
        List<String> toRemove = new ArrayList<>(before);
        toRemove.removeAll(after);
        while (!toAdd.isEmpty() && !toRemove.isEmpty()) {
            commands.add(List.of("replica", "move", group, toRemove.remove(0), toAdd.remove(0), "--wait"));
        }
        if (!toAdd.isEmpty()) {
            commands.add(concat(List.of("replica", "add", group), toAdd, List.of("--wait")));
        }
        if (!toRemove.isEmpty()) {
            List<String> flags = after.size() < QuorumHealth.MIN_FAULT_TOLERANT_SIZE
                    ? List.of("--yes", "--wait")
                    : List.of("--wait");
            commands.add(concat(List.of("replica", "remove", group), toRemove, flags));
        }
    }

    private static List<String> nodeNames(ShardMap map, List<Integer> nodeIds) {
        return map.nodes().stream()
                .filter(node -> nodeIds.contains(node.nodeId()))
                .map(ShardMap.Node::name)
                .toList();
    }

    private static List<String> nodeNames(Topology topology, List<Integer> nodeIds) {
        return nodeIds.stream().map(id -> topology.node(id).name()).toList();
    }

    /**
     * Returns the names of the settings whose values in the file differ from those that the nodes were started with.
     */
    static Set<String> changedSettings(Topology current, Topology desired) {
        Set<String> differing = new TreeSet<>();
        collectChangedSettingNames(settingsByName(current.service()), settingsByName(desired.service()), differing);
        for (Topology.Node existing : current.present()) {
            Topology.Node node = desired.present(existing.name());
            if (node != null) {
                collectChangedSettingNames(
                        settingsByName(existing.settings()), settingsByName(node.settings()), differing);
            }
            if (node != null && !existing.added() && !existing.address().equals(node.address())) {
                differing.add("address of " + node.name());
            }
        }
        return differing;
    }

    /**
     * Returns the correct topology line for each added node that has a different address in the file. The cluster
     * stores the address at which a node was added, and a restart does not change it.
     */
    private static List<String> findChangedNodeAddresses(Topology current, Topology desired) {
        return current.present().stream()
                .filter(Topology.Node::added)
                .filter(existing -> desired.present(existing.name()) != null
                        && !desired.present(existing.name()).address().equals(existing.address()))
                .map(existing -> existing.name() + ": { host: " + existing.host() + ", port: " + existing.port() + " }")
                .toList();
    }

    private static void collectChangedSettingNames(
            Map<String, Object> current, Map<String, Object> desired, Set<String> differing) {
        current.keySet().stream()
                .filter(name -> !current.get(name).equals(desired.get(name)))
                .forEach(differing::add);
    }

    private static Map<String, Object> settingsByName(Topology.Settings settings) {
        return Map.of(
                "heap", settings.heapBytes(),
                "snapshot", List.of(settings.snapshotEntries(), settings.snapshotBytes()),
                "heartbeat", settings.heartbeatMs(),
                "election", settings.electionMs(),
                "faults", settings.faults());
    }

    private static Map<String, Object> settingsByName(Topology.Service service) {
        return Map.of(
                "read",
                service.read(),
                "ack",
                service.ack(),
                "redis",
                service.redis(),
                "answer_within",
                service.answerMs(),
                "tls",
                service.tls(),
                "tokens",
                service.tokens(),
                "names",
                service.names());
    }

    @SafeVarargs
    private static List<String> concat(List<String>... parts) {
        List<String> all = new ArrayList<>();
        for (List<String> part : parts) {
            all.addAll(part);
        }
        return all;
    }

    /** Formats a command as the user would type it in a shell. */
    private String formatCommand(List<String> command) {
        return "kvctl -c " + dir.name() + " " + ClusterUpCommand.quoteForShell(command);
    }

    int printCommands(Shell shell) {
        try (RowWriter rows = shell.openRowWriter("cluster-changes", Column.ofText("command"))) {
            commands.forEach(command -> rows.writeRow(formatCommand(command)));
        }
        reportChangesNotApplicableLive(shell);
        return 0;
    }

    /**
     * Returns the error for a changed topology file without {@code --apply}. Its hint lists the commands that would be
     * run.
     */
    UserException applyOptionRequiredError() {
        List<String> hint =
                new ArrayList<>(List.of("--apply makes the changes while the cluster runs, with these " + "commands:"));
        commands.forEach(command -> hint.add("  " + formatCommand(command)));
        return new UserException(
                ExitCode.CONFIG,
                "The nodes or groups of cluster '" + dir.name() + "' differ from those in " + file + ".",
                String.join("\n", hint));
    }

    /**
     * Runs the commands that make the cluster match the file. After a failure, applying the file again continues where
     * this attempt stopped.
     *
     * @return the exit code of the first command that fails, or 0
     */
    int apply(Shell shell, CommandRunner runner) throws IOException {
        List<List<String>> next = commands;
        for (int round = 0; round < MAX_APPLY_ROUNDS && next != null && !next.isEmpty(); round++) {
            for (List<String> command : next) {
                shell.printInfo(formatCommand(command));
                int code = runner.runNested(
                        concat(List.of("-c", dir.name()), command).toArray(String[]::new));
                if (code != 0) {
                    shell.printInfo("The remaining changes were not made; run the same command again to continue.");
                    return code;
                }
            }
            next = planCommands(dir, desired);
        }
        ClusterDir.writeAtomically(dir.appliedFile(), desired.toYaml().getBytes(StandardCharsets.UTF_8));
        boolean isComplete = next != null && next.isEmpty();
        if (!reportChangesNotApplicableLive(shell)) {
            shell.printInfo(
                    isComplete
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
    private boolean reportChangesNotApplicableLive(Shell shell) {
        Topology current = StoredTopology.read(dir);
        List<String> conflicts = findChangedNodeAddresses(current, desired);
        conflicts.forEach(node -> shell.printInfo("An added node keeps its address; in " + file + " write " + node));
        Set<String> changedSettingNames = changedSettings(current, desired);
        if (!changedSettingNames.isEmpty()) {
            String name = desired.cluster().equals(dir.name()) ? "" : " --name " + dir.name();
            shell.printInfo("To match " + file + ", the cluster needs a restart for: "
                    + String.join(", ", changedSettingNames) + ".");
            shell.printInfo("To restart it: kvctl cluster down " + dir.name() + ", then kvctl cluster up -f "
                    + ClusterUpCommand.quoteForShell(List.of(file.toString())) + name
                    + (current.isInMemory() ? ". Its data is in memory, so save it first: kvctl backup FILE" : ""));
        }
        return !conflicts.isEmpty() || !changedSettingNames.isEmpty();
    }
}
