package kvctl.cli.command.status;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import kvctl.cli.core.monitor.NodeState;
import kvctl.cli.core.output.Color;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.JsonWriter;
import kvctl.cli.core.output.OutputFormat;
import kvctl.cli.core.output.RowWriter;
import kvctl.cli.core.shell.ClusterConnection;
import kvctl.cli.core.shell.HelpPrinter;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.shell.Target;
import kvctl.cli.core.syntax.CliText;
import kvctl.cli.program.host.ExternalProgramDiagnostic;
import kvctl.cluster.local.ProgramHostDir;
import kvctl.cluster.view.ClusterView;
import kvctl.cluster.view.QuorumLoss;
import kvctl.cluster.view.WipedNodeDetector;
import kvctl.protocol.BuildInfo;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Tls;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;

/** The {@code status} command, which prints the state of a cluster's nodes and groups as the nodes report it. */
@Command(
        name = "status",
        header = "Show the cluster's nodes and groups, as the nodes themselves report them.",
        description = "%nThe first table has a line for each node, the second one for each group of nodes that"
                + " share data. The group 'controller' stores no keys; it records which group has which"
                + " shard. The last lines say how many more nodes each group can lose.%n%nNodes: STATE is"
                + " up, down, silent (it does not respond), full (it has no space for writes), wiped (its"
                + " data is lost) or new (it waits for the others). ROLE names the groups that the node"
                + " leads, or else its Raft role; an old leader has not noticed yet that it was replaced."
                + " BEHIND is the number of committed log entries that it has not applied. DATA is what it"
                + " stores on disk or in memory. A narrow terminal omits some columns.%n%nGroups: LEADER"
                + " accepts the writes, TERM counts its elections, COMMIT INDEX its committed log entries,"
                + " and REPLICAS are the nodes with a copy of its data. KEYS is an estimate during heavy writes."
                + "%n%nPiped output has one row for"
                + " each node, with more columns. 'groups' 1/3 means that the node leads 1 of its 3 groups."
                + " 'term' is their highest term; 'commit', 'applied' and 'lag' are sums over them."
                + " 'live_percent' is the part of the data that is in use; the rest is freed gradually."
                + " 'leads', 'follows' and 'apart' list the groups in which the node leads, follows, or"
                + " does not follow the leader (as"
                + " GROUP:ROLE:TERM). 'kvctl cluster status' shows the processes instead.",
        footer = {
            "  Show nodes and groups:",
            "    kvctl status",
            "  As JSON:",
            "    kvctl status -o json",
            "  Repeat it every second, in the interactive shell:",
            "    \\watch 1 status"
        })
public final class StatusOverviewCommand implements Callable<Integer> {
    /** A longer list of group names in the ROLE column is replaced by a count, so that the table fits 80 columns. */
    private static final int MAX_GROUP_LIST_LENGTH = 18;

    private final Shell shell;

    public StatusOverviewCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() {
        ClusterConnection connection = shell.connection();
        ClusterView view = connection.fetchClusterView(null);
        Map<Integer, String> versions =
                connection.sendAndAwait(client -> view.fetchReleaseVersions(client, ClusterView.NODE_TIMEOUT_MS));
        boolean hasTls = connection.targetCluster().credentials().folder() != null;
        printStatus(
                view,
                versions,
                hasTls ? connection.sendAndAwait(client -> CertificateExpiry.fetch(client, view)) : Map.of(),
                connection.targetCluster());
        return 0;
    }

    /**
     * Prints the status of the cluster without certificate information.
     *
     * @param versions the release that each node runs, by node id
     */
    public void printStatus(ClusterView view, Map<Integer, String> versions, Target target) {
        printStatus(view, versions, Map.of(), target);
    }

    /**
     * Prints the status of the cluster in the selected output format.
     *
     * @param certificateExpiries the expiry times of the nodes' certificates, by node name
     */
    void printStatus(
            ClusterView view, Map<Integer, String> versions, Map<String, Tls.Ends> certificateExpiries, Target target) {
        if (shell.settings().outputFormat() == OutputFormat.JSON) {
            shell.console().println(formatStatusAsJson(target.name(), view, versions, certificateExpiries));
            return;
        }
        if (shell.isTableOutput() && view.map().isOfPrograms()) {
            ExternalProgramStatusTable.print(shell, view);
        } else if (shell.isTableOutput()) {
            printNodeTable(view, versions);
            printGroupTable(view);
        } else {
            printNodeRecords(view, versions);
        }
        WipedNodeDetector.findWipedNodes(view, target.dir())
                .forEach(node -> shell.printInfo(WipedNodeDetector.dataLossMessageWithHint(node)));
        printWarningsAndHints(view, target);
        if (!certificateExpiries.isEmpty()) {
            shell.printInfo(CertificateExpiry.formatSummary(certificateExpiries, System.currentTimeMillis()));
        }
        if (ProgramHostDir.existsIn(target.dir())) {
            ExternalProgramDiagnostic.readOnePerKind(ProgramHostDir.forCluster(target.dir()), 0)
                    .forEach(remark -> shell.printInfo(remark.formatWithTime()));
        }
    }

    private void printNodeTable(ClusterView view, Map<Integer, String> versions) {
        try (RowWriter rows = shell.openRowWriter(
                "status",
                Column.ofText("node"),
                Column.ofText("state"),
                Column.ofText("role"),
                Column.ofText("behind"),
                Column.ofInteger("pid").asOptional(),
                Column.ofText("addr").withHeading("ADDRESS"),
                Column.ofByteSize("data_bytes", "DATA").asOptional(),
                Column.ofText("version").asOptional())) {
            for (ClusterView.Node node : view.nodes()) {
                NodeRow row = NodeRow.forNode(view, node);
                long lag = row.lag() == null ? 0 : row.lag();
                rows.writeRow(
                        rowColors(row),
                        node.info().name(),
                        row.state().text(),
                        node.isUp() ? describeRole(view, node) : null,
                        lag == 0 ? null : lag + (lag == 1 ? " entry" : " entries"),
                        row.pid(),
                        row.address(),
                        row.dataBytes(),
                        versions.get(node.info().nodeId()));
            }
        }
    }

    /** Returns the groups that a responding node leads or, if there are none, the roles of its replicas. */
    private static String describeRole(ClusterView view, ClusterView.Node node) {
        List<String> leads = groupNamesByReplicaRole(view, node).get(0);
        if (!leads.isEmpty()) {
            String names = String.join(", ", leads);
            return "leader of "
                    + (names.length() <= MAX_GROUP_LIST_LENGTH ? names : CliText.formatCount(leads.size(), "group"));
        }
        String roles = node.status().replicas().stream()
                .map(replica -> replica.is(Role.LEADER) ? "old leader" : replica.role())
                .distinct()
                .collect(Collectors.joining(", "));
        return roles.isEmpty() ? "in no group" : roles;
    }

    /** Prints one row per node in a machine-readable format. */
    private void printNodeRecords(ClusterView view, Map<Integer, String> versions) {
        try (RowWriter rows = shell.openRowWriter("status", recordColumns())) {
            for (ClusterView.Node node : view.nodes()) {
                NodeRow row = NodeRow.forNode(view, node);
                List<Object> cells = new ArrayList<>(Arrays.asList(
                        node.info().name(),
                        row.state().text(),
                        row.pid(),
                        row.address(),
                        row.groupsLed() + "/" + row.groupsHeld(),
                        row.term(),
                        row.commit(),
                        row.applied(),
                        row.lag(),
                        row.dataBytes(),
                        row.livePercent()));
                cells.addAll(groupNamesByReplicaRole(view, node));
                String version = versions.get(node.info().nodeId());
                cells.addAll(Arrays.asList(versionNumber(version), version));
                rows.writeRow(rowColors(row), cells.toArray());
            }
        }
    }

    /**
     * Returns the version number without the build suffix, which is what scripts expect in the {@code version} field.
     */
    private static @Nullable String versionNumber(@Nullable String build) {
        return build == null ? null : BuildInfo.parse(build).version();
    }

    /**
     * Returns three lists: the groups that the node leads, those in which it follows the leader, and those in which it
     * does not follow the current leader.
     */
    private static List<List<String>> groupNamesByReplicaRole(ClusterView view, ClusterView.Node node) {
        List<String> leads = new ArrayList<>();
        List<String> follows = new ArrayList<>();
        List<String> notFollowing = new ArrayList<>();
        for (ShardMap.Group group : view.groups()) {
            NodeStatus.Replica replica = node.replica(group.groupId());
            if (replica != null) {
                int leaderId = view.leaderId(group.groupId());
                String staleState = node.describeReplicaNotFollowingLeader(group.groupId(), leaderId);
                if (staleState != null) {
                    notFollowing.add(staleState);
                } else if (leaderId != 0) {
                    (leaderId == node.info().nodeId() ? leads : follows).add(group.name());
                }
            }
        }
        return List.of(leads, follows, notFollowing);
    }

    private void printWarningsAndHints(ClusterView view, Target target) {
        List<NodeStatus.Store> stores = view.nodes().stream()
                .filter(ClusterView.Node::isUp)
                .map(node -> node.status().store())
                .toList();
        stores.stream()
                .filter(NodeStatus.Store::isFull)
                .findFirst()
                .ifPresent(full -> printNote(describeFullStorage(full)));
        QuorumLoss lost = view.detectQuorumLoss();
        if (!lost.hasNoAffectedGroups()) {
            shell.printInfo(lost.describe() + "\n"
                    + lost.recoveryHint(target.name(), shell.settings().commandPrefix()));
        } else if (target.dir() == null && !view.detectPossibleQuorumLoss().hasNoAffectedGroups()) {
            shell.printInfo(view.detectPossibleQuorumLoss()
                    .referToDoctor(shell.settings().commandPrefix()));
        } else if (stores.stream().anyMatch(store -> !store.lasts())) {
            printNote(
                    "All data is in memory. It lasts while a majority of each group's nodes keeps running; a restarted"
                            + " node copies it from the others.");
        }
        List<String> waiting =
                nodeNamesMatching(view, node -> node.isUp() && WipedNodeDetector.isAwaitingBootstrap(node.status()));
        if (!waiting.isEmpty()) {
            List<String> absent = nodeNamesMatching(view, node -> !node.isUp());
            printNote(String.join(", ", waiting)
                    + (waiting.size() == 1
                            ? " has an empty disk. It may have lost data, so it waits"
                            : " have empty disks. They may have lost data, so they wait")
                    + " until all nodes are running."
                    + (absent.isEmpty() ? "" : " Not running: " + String.join(", ", absent) + "."));
        }
        List<String> faults = view.faultIds();
        if (!faults.isEmpty()) {
            printNote("Active faults: " + String.join(" ", faults)
                    + ". 'kvctl faults' shows them, 'kvctl heal' removes them.");
        }
    }

    private static List<String> nodeNamesMatching(ClusterView view, Predicate<ClusterView.Node> filter) {
        return view.nodes().stream()
                .filter(filter)
                .map(node -> node.info().name())
                .toList();
    }

    private static String describeFullStorage(NodeStatus.Store full) {
        long unusedBytes = full.bytes() / 100 * (100 - full.livePercent());
        return "A node is full: it accepts no writes until its " + (full.lasts() ? "disk" : "memory") + " has "
                + full.littleBytes() / (1 << 20) + " MiB free (now " + full.freeBytes() / (1 << 20)
                + " MiB). Reads and deletes still work."
                + (full.lasts() ? " It is freeing " + unusedBytes / (1 << 20) + " MiB of deleted data." : "");
    }

    /** Returns the machine-readable columns. New ones go last, because scripts address columns by position. */
    private static Column[] recordColumns() {
        return new Column[] {
            Column.ofText("node"),
            Column.ofText("state"),
            Column.ofInteger("pid"),
            Column.ofText("addr"),
            Column.ofText("groups"),
            Column.ofInteger("term"),
            Column.ofInteger("commit"),
            Column.ofInteger("applied"),
            Column.ofInteger("lag"),
            Column.ofByteSize("data_bytes", "DATA"),
            Column.ofInteger("live_percent"),
            Column.ofText("leads"),
            Column.ofText("follows"),
            Column.ofText("apart"),
            Column.ofText("version"),
            Column.ofText("build")
        };
    }

    private static List<Color> rowColors(NodeRow row) {
        Color name = row.groupsLed() > 0 ? Color.BOLD : Color.PLAIN;
        return List.of(name, row.state() == NodeState.UP ? Color.GREEN : Color.RED);
    }

    /** One row of the node table. Values that only the node itself can report are null if it does not respond. */
    private record NodeRow(
            NodeState state,
            @Nullable Long pid,
            String address,
            int groupsLed,
            int groupsHeld,
            @Nullable Long term,
            @Nullable Long commit,
            @Nullable Long applied,
            @Nullable Long lag,
            @Nullable Long dataBytes,
            @Nullable Integer livePercent) {
        static NodeRow forNode(ClusterView view, ClusterView.Node node) {
            ShardMap.Node place = node.info();
            String address = place.host() + ":" + place.port();
            if (!node.isUp()) {
                int groupsHeld = (int) view.map().groups().stream()
                        .filter(group -> group.nodeIds().contains(place.nodeId()))
                        .count();
                NodeState state = NodeState.ofFailure(node.problem());
                return new NodeRow(state, null, address, 0, groupsHeld, null, null, null, null, null, null);
            }
            long term = 0;
            long commit = 0;
            long applied = 0;
            long lag = 0;
            int groupsLed = 0;
            for (NodeStatus.Replica replica : node.status().replicas()) {
                term = Math.max(term, replica.term());
                commit += replica.commitIndex();
                applied += replica.lastApplied();
                ClusterView.Node leader = view.leader(replica.groupId());
                if (node.equals(leader)) {
                    groupsLed++;
                } else if (leader != null) {
                    lag += Math.max(0, leader.replica(replica.groupId()).commitIndex() - replica.lastApplied());
                }
            }
            NodeStatus.Store store = node.status().store();
            boolean wiped = WipedNodeDetector.isWiped(node.status());
            boolean isNew = WipedNodeDetector.isAwaitingBootstrap(node.status());
            return new NodeRow(
                    wiped ? NodeState.WIPED : isNew ? NodeState.NEW : store.isFull() ? NodeState.FULL : NodeState.UP,
                    node.status().pid(),
                    address,
                    groupsLed,
                    node.status().replicas().size(),
                    term,
                    commit,
                    applied,
                    wiped ? null : lag,
                    store.lasts() ? node.status().dataBytes() : store.bytes(),
                    store.livePercent());
        }
    }

    private void printGroupTable(ClusterView view) {
        shell.console().println("");
        try (RowWriter rows = shell.openRowWriter(
                "groups",
                Column.ofText("group"),
                Column.ofText("leader"),
                Column.ofInteger("term"),
                Column.ofInteger("commit").withHeading("COMMIT INDEX").asOptional(),
                Column.ofInteger("shards"),
                Column.ofInteger("keys"),
                Column.ofText("replicas"))) {
            for (ShardMap.Group group : view.groups()) {
                ClusterView.Node leader = view.leader(group.groupId());
                NodeStatus.Replica leaderReplica = leader == null ? null : leader.replica(group.groupId());
                rows.writeRow(
                        List.of(Color.PLAIN, leader == null ? Color.RED : Color.GREEN),
                        group.name(),
                        leader == null ? "none" : leader.info().name(),
                        leaderReplica == null ? null : (Object) leaderReplica.term(),
                        leaderReplica == null ? null : (Object) leaderReplica.commitIndex(),
                        countShards(view, group),
                        leaderReplica == null || group.groupId() == ShardMap.CONTROLLER
                                ? null
                                : (Object) leaderReplica.keys(),
                        describeReplicas(view, group));
            }
        }
        List<ShardMap.Group> waiting = view.groups().stream()
                .filter(group -> !findNodesBlockingReplicaMove(view, group).isEmpty())
                .toList();
        GroupFaultTolerance.describe(view.groups().stream()
                        .filter(group -> !waiting.contains(group))
                        .map(group -> GroupFaultTolerance.forGroup(view, group))
                        .toList())
                .forEach(this::printSentence);
        for (ShardMap.Group group : waiting) {
            List<String> names = findNodesBlockingReplicaMove(view, group);
            printSentence(group.name() + " can't move its replicas yet: " + String.join(", ", names)
                    + (names.size() == 1
                            ? ", which should get a replica, does not respond. Start it"
                            : ", which should get replicas, do not respond. Start them")
                    + ", or leave out such nodes: kvctl rebalance --without " + String.join(",", names));
        }
        for (ShardMap.Group group : view.groups()) {
            group.nodeIds().stream()
                    .map(id -> describeReplicaNotFollowingLeader(view, group, view.node(id)))
                    .filter(Objects::nonNull)
                    .forEach(this::printSentence);
        }
    }

    /**
     * Returns the unresponsive nodes that block a move of the group's replicas, or an empty list if there are none.
     * These nodes are due to receive replicas that other nodes hold in the meantime.
     *
     * <p>No node reports which members are new, so this is a heuristic. It assumes one new member for each departing
     * one, subtracts those that are already copying, and picks the unresponsive members with the lowest match index at
     * the leader.
     */
    private static List<String> findNodesBlockingReplicaMove(ClusterView view, ShardMap.Group group) {
        ClusterView.Node leader = view.leader(group.groupId());
        if (leader == null) {
            return List.of();
        }
        Map<Integer, Long> matchIndexes = leader.replica(group.groupId()).peers().stream()
                .collect(Collectors.toMap(NodeStatus.Peer::nodeId, NodeStatus.Peer::matchIndex));
        long leaving = view.nodes().stream()
                .filter(node -> !group.nodeIds().contains(node.info().nodeId()))
                .filter(node -> node.replica(group.groupId()) != null
                        || matchIndexes.containsKey(node.info().nodeId()))
                .count();
        long copying = view.nodes().stream()
                .filter(node ->
                        node.isUp() && group.nodeIds().contains(node.info().nodeId()))
                .map(node -> node.replica(group.groupId()))
                .filter(replica -> replica == null || replica.is(Role.LEARNER))
                .count();
        List<ClusterView.Node> down = view.nodes().stream()
                .filter(node ->
                        !node.isUp() && group.nodeIds().contains(node.info().nodeId()))
                .sorted(Comparator.comparing(
                        node -> matchIndexes.getOrDefault(node.info().nodeId(), -1L)))
                .toList();
        long unknown = down.stream()
                .filter(node -> !matchIndexes.containsKey(node.info().nodeId()))
                .count();
        return down.stream()
                .limit(leaving == 0 ? 0 : Math.max(unknown, leaving - copying))
                .map(node -> node.info().name())
                .toList();
    }

    /**
     * Returns a sentence that describes a replica that does not follow its group's leader, or null if the replica
     * follows the leader or cannot do so because its disk is empty.
     */
    private static @Nullable String describeReplicaNotFollowingLeader(
            ClusterView view, ShardMap.Group group, ClusterView.@Nullable Node node) {
        ClusterView.Node leader = view.leader(group.groupId());
        if (leader == null
                || node == null
                || node.describeReplicaNotFollowingLeader(group.groupId(), view.leaderId(group.groupId())) == null) {
            return null;
        }
        NodeStatus.Replica replica = node.replica(group.groupId());
        if (WipedNodeDetector.isWiped(node.status()) || WipedNodeDetector.isAwaitingBootstrap(node.status())) {
            return null;
        }
        String name = node.info().name();
        boolean aheadOfLeader = replica.leaderId() == 0
                && replica.lastApplied() > leader.replica(group.groupId()).commitIndex();
        if (aheadOfLeader || replica.is(Role.DIVERGED)) {
            return name + " and its leader " + leader.info().name() + " have committed different entries in "
                    + group.name() + ": one of them was restored from an older disk. 'kvctl backup FILE --from "
                    + name + "' saves the data of " + name + "; 'kvctl node replace " + name
                    + "' then makes it copy the data of the others.";
        }
        ClusterView.Node other = view.node(replica.leaderId());
        String relation = other == null
                ? " knows no leader of "
                : other.equals(node)
                        ? " still leads "
                        : " still follows " + other.info().name() + " in ";
        return node.info().name() + relation + group.name() + " in term " + replica.term() + ", but "
                + leader.info().name() + " leads it in term "
                + leader.replica(group.groupId()).term();
    }

    /** Returns the number of shards that the group owns, or null for the controller group, which owns none. */
    private static @Nullable Long countShards(ClusterView view, ShardMap.Group group) {
        if (group.groupId() == ShardMap.CONTROLLER) {
            return null;
        }
        long shards = 0;
        for (int groupId : view.map().shardGroups()) {
            shards += groupId == group.groupId() ? 1 : 0;
        }
        return shards;
    }

    /** Lists the group's nodes, followed by those that have a problem, as in {@code n1 n2 n3 (n1 down)}. */
    private static String describeReplicas(ClusterView view, ShardMap.Group group) {
        List<String> names = new ArrayList<>();
        Map<String, String> namesByProblem = new LinkedHashMap<>();
        for (int nodeId : group.nodeIds()) {
            ClusterView.Node node = view.node(nodeId);
            if (node == null) {
                continue;
            }
            String name = node.info().name();
            names.add(name);
            if (!node.isUp()) {
                namesByProblem.merge(NodeState.ofFailure(node.problem()).text(), name + " ", String::concat);
            } else if (node.describeReplicaNotFollowingLeader(group.groupId(), view.leaderId(group.groupId()))
                    != null) {
                namesByProblem.merge("not following", name + " ", String::concat);
            }
        }
        String problems = namesByProblem.entrySet().stream()
                .map(entry -> entry.getValue() + entry.getKey())
                .collect(Collectors.joining(", "));
        return String.join(" ", names) + (problems.isEmpty() ? "" : " (" + problems + ")");
    }

    private void printSentence(String text) {
        shell.console().println(HelpPrinter.wrapForTerminal(shell, text, 2));
    }

    private void printNote(String text) {
        shell.printInfo(shell.isTableOutput() ? HelpPrinter.wrapForTerminal(shell, text, 2) : text);
    }

    private static String formatStatusAsJson(
            String cluster,
            ClusterView view,
            Map<Integer, String> versions,
            Map<String, Tls.Ends> certificateExpiries) {
        JsonWriter json = new JsonWriter()
                .beginContainer('{')
                .writeFieldName("schema")
                .writeString("kvctl/status/1")
                .writeFieldName("cluster")
                .writeString(cluster);
        json.writeFieldName("cluster_id").writeString(view.map().clusterId());
        json.writeFieldName("healthy").writeBoolean(view.isHealthy());
        json.writeFieldName("nodes").beginContainer('[');
        for (ClusterView.Node node : view.nodes()) {
            NodeRow row = NodeRow.forNode(view, node);
            json.beginContainer('{')
                    .writeFieldName("node")
                    .writeString(node.info().name())
                    .writeFieldName("node_id")
                    .writeNumber(node.info().nodeId());
            json.writeFieldName("state")
                    .writeString(row.state().text())
                    .writeFieldName("addr")
                    .writeString(row.address());
            String version = versions.get(node.info().nodeId());
            json.writeFieldName("version")
                    .writeString(versionNumber(version))
                    .writeFieldName("build")
                    .writeString(version);
            json.writeFieldName("groups_led")
                    .writeNumber(row.groupsLed())
                    .writeFieldName("groups_held")
                    .writeNumber(row.groupsHeld());
            if (node.isUp()) {
                writeRunningNodeJson(
                        json,
                        view,
                        row,
                        node,
                        certificateExpiries.get(node.info().name()));
            } else {
                json.writeFieldName("problem").writeString(node.problem().getMessage());
            }
            json.endContainer('}');
        }
        json.endContainer(']').writeFieldName("groups").beginContainer('[');
        view.groups().forEach(group -> writeGroupJson(json, view, group));
        return json.endContainer(']').endContainer('}').toString();
    }

    /** Writes the JSON fields that only a responding node has. */
    private static void writeRunningNodeJson(
            JsonWriter json, ClusterView view, NodeRow row, ClusterView.Node node, Tls.@Nullable Ends expiry) {
        json.writeFieldName("pid").writeNumber(row.pid()).writeFieldName("term").writeNumber(row.term());
        json.writeFieldName("commit")
                .writeNumber(row.commit())
                .writeFieldName("applied")
                .writeNumber(row.applied());
        json.writeFieldName("lag");
        JsonWriter lag = row.lag() == null ? json.writeString(null) : json.writeNumber(row.lag());
        lag.writeFieldName("data_bytes").writeNumber(row.dataBytes());
        json.writeFieldName("rss_bytes").writeNumber(node.status().rssBytes());
        writeStoreStatsJson(json, node.status().store());
        json.writeFieldName("uptime_ms").writeNumber(node.status().uptimeMs());
        json.writeFieldName("incarnation").writeNumericId(node.status().incarnation());
        if (expiry != null) {
            json.writeFieldName("certificate_end_ms").writeNumber(expiry.certificateMs());
            json.writeFieldName("authority_end_ms").writeNumber(expiry.authorityMs());
        }
        json.writeFieldName("faults").beginContainer('[');
        node.status().faults().forEach(json::writeString);
        json.endContainer(']');
        json.writeFieldName("replicas").beginContainer('[');
        node.status().replicas().forEach(replica -> writeReplicaJson(json, view, replica));
        json.endContainer(']');
    }

    private static void writeGroupJson(JsonWriter json, ClusterView view, ShardMap.Group group) {
        ClusterView.Node leader = view.leader(group.groupId());
        json.beginContainer('{')
                .writeFieldName("group")
                .writeString(group.name())
                .writeFieldName("group_id")
                .writeNumber(group.groupId());
        json.writeFieldName("leader")
                .writeString(leader == null ? null : leader.info().name());
        Long shards = countShards(view, group);
        if (shards != null) {
            json.writeFieldName("shards").writeNumber(shards);
        }
        json.writeFieldName("replicas").beginContainer('[');
        group.nodeIds()
                .forEach(id -> json.writeString(
                        view.node(id) == null ? "" + id : view.node(id).info().name()));
        json.endContainer(']');
        writeLeaderClaimsJson(json, view, group.groupId());
        json.writeFieldName("can_lose")
                .writeNumber(view.quorumHealth(group).tolerableFailures())
                .endContainer('}');
    }

    /**
     * Writes all nodes that claim to lead the group, highest term first. During a partition there may be two, and the
     * one with the lower term is stale.
     */
    private static void writeLeaderClaimsJson(JsonWriter json, ClusterView view, int groupId) {
        json.writeFieldName("leaders").beginContainer('[');
        view.nodes().stream()
                .filter(node ->
                        node.replica(groupId) != null && node.replica(groupId).is(Role.LEADER))
                .sorted(Comparator.comparingLong(node -> -node.replica(groupId).term()))
                .forEach(node -> json.beginContainer('{')
                        .writeFieldName("node")
                        .writeString(node.info().name())
                        .writeFieldName("term")
                        .writeNumber(node.replica(groupId).term())
                        .endContainer('}'));
        json.endContainer(']');
    }

    private static void writeStoreStatsJson(JsonWriter json, NodeStatus.Store store) {
        json.writeFieldName("storage").writeString(store.lasts() ? "xodus" : "memory");
        json.writeFieldName("store_bytes")
                .writeNumber(store.bytes())
                .writeFieldName("live_percent")
                .writeNumber(store.livePercent());
        json.writeFieldName("cleaned_bytes").writeNumber(store.cleanedBytes());
        json.writeFieldName("free_bytes").writeNumber(store.freeBytes());
    }

    private static void writeReplicaJson(JsonWriter json, ClusterView view, NodeStatus.Replica replica) {
        ClusterView.Node leader = view.node(replica.leaderId());
        json.beginContainer('{')
                .writeFieldName("group")
                .writeString(replica.group())
                .writeFieldName("role")
                .writeString(replica.role());
        json.writeFieldName("term").writeNumber(replica.term());
        json.writeFieldName("leader")
                .writeString(leader == null ? null : leader.info().name());
        json.writeFieldName("commit")
                .writeNumber(replica.commitIndex())
                .writeFieldName("applied")
                .writeNumber(replica.lastApplied());
        json.writeFieldName("first_log_index").writeNumber(replica.firstLogIndex());
        json.writeFieldName("last_log_index").writeNumber(replica.lastLogIndex());
        json.writeFieldName("log_bytes")
                .writeNumber(replica.logBytes())
                .writeFieldName("keys")
                .writeNumber(replica.keys())
                .endContainer('}');
    }
}
