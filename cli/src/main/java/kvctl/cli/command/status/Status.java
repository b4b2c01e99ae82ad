package kvctl.cli.command.status;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import kvctl.cli.core.output.Color;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Format;
import kvctl.cli.core.output.Json;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Connection;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.shell.Target;
import kvctl.client.KvException;
import kvctl.cluster.local.ProgramHostDir;
import kvctl.cluster.view.ClusterView;
import kvctl.cluster.view.LostQuorums;
import kvctl.cluster.view.WipedNode;
import kvctl.protocol.Build;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Tls;
import picocli.CommandLine.Command;

/** The {@code status} command, which prints the state of a cluster's nodes and groups as the nodes report it. */
@Command(
        name = "status",
        header = "Show the cluster's nodes and groups, as the nodes themselves report them.",
        description =
                "%nThe first table has a line for each node, the second one for each group of nodes that share data. The "
                        + "group 'controller' stores no keys; it knows which group has which shard. * marks a leader, x a "
                        + "node that does not respond, ~ a node that does not follow its group's leader, such as an old "
                        + "leader that was cut off, and ! a group without a leader. The last lines say how many more nodes "
                        + "each group can lose.%n%nNodes: STATE is up, down, silent (it does not respond), full (it has "
                        + "no room for writes), wiped (its data is gone) or new (it waits for the others). GROUPS 3/3 "
                        + "means that the node leads 3 of its 3 groups. TERM is the highest of them; COMMIT and APPLIED are sums "
                        + "of the log entries that are committed and that it has carried out. LAG is how many entries it "
                        + "is behind its leaders. DATA is what it stores on disk or in memory, and LIVE%% the part of it "
                        + "that is in use; the rest is freed gradually.%n%nGroups: LEADER accepts the writes, TERM "
                        + "counts its elections, COMMIT its log entries, and REPLICAS are the nodes with a copy of its "
                        + "data.%n%nPiped, each row ends with the groups that the node leads, follows, or is apart from "
                        + "(GROUP:ROLE:TERM). 'kvctl cluster status' shows the processes instead.",
        footer = {
            "  Show nodes and groups:",
            "    kvctl status",
            "  As JSON:",
            "    kvctl status -o json",
            "  Repeat it every second, at the prompt:",
            "    \\watch 1 status"
        })
public final class Status implements Callable<Integer> {
    private final Shell shell;

    public Status(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() {
        Connection connection = shell.connection();
        ClusterView view = connection.view(null);
        Map<Integer, String> versions = connection.ask(client -> view.versions(client, ClusterView.NODE_MS));
        boolean hasTls = connection.target().credentials().folder() != null;
        show(
                view,
                versions,
                hasTls ? connection.ask(client -> CertificateEnds.ask(client, view)) : Map.of(),
                connection.target());
        return 0;
    }

    /**
     * Prints the status of the cluster without certificate information.
     *
     * @param versions the release that each node runs, by node id
     */
    public void show(ClusterView view, Map<Integer, String> versions, Target target) {
        show(view, versions, Map.of(), target);
    }

    /**
     * Prints the status of the cluster in the selected output format.
     *
     * @param certificateExpiries the expiry times of the nodes' certificates, by node name
     */
    void show(ClusterView view, Map<Integer, String> versions, Map<String, Tls.Ends> ends, Target target) {
        if (shell.settings().format() == Format.JSON) {
            shell.console().line(json(target.name(), view, versions, ends));
            return;
        }
        if (shell.writesTable() && view.map().isOfPrograms()) {
            ProgramStatus.show(shell, view);
        } else {
            nodes(view, versions);
        }
        WipedNode.among(view, target.dir()).forEach(node -> shell.note(WipedNode.note(node)));
        notes(view, target.name());
        if (!ends.isEmpty()) {
            shell.note(CertificateEnds.note(ends, System.currentTimeMillis()));
        }
        if (ProgramHostDir.isIn(target.dir())) {
            ProgramHostDir.of(target.dir()).remarks(0).forEach(remark -> shell.note(remark.formatWithTime()));
        }
    }

    private void nodes(ClusterView view, Map<Integer, String> versions) {
        boolean table = shell.writesTable();
        try (Rows rows = shell.rows("status", columns(table))) {
            for (ClusterView.Node node : view.nodes()) {
                Line line = Line.of(view, node);
                List<Object> cells = new ArrayList<>(Arrays.asList(
                        table
                                ? line.mark() + " " + node.place().name()
                                : node.place().name(),
                        line.state(),
                        line.pid(),
                        line.address(),
                        line.led() + "/" + line.held(),
                        line.term(),
                        line.commit(),
                        line.applied(),
                        line.lag(),
                        line.dataBytes(),
                        line.livePercent()));
                if (!table) {
                    cells.addAll(standing(view, node));
                }
                String version = versions.get(node.place().nodeId());
                if (table) {
                    cells.add(version);
                } else {
                    cells.addAll(Arrays.asList(number(version), version));
                }
                rows.row(inks(line), cells.toArray());
            }
        }
        if (table) {
            groups(view);
        }
    }

    /**
     * Returns the version number without the build suffix, which is what scripts expect in the {@code version} field.
     */
    private static String number(String build) {
        return build == null ? null : Build.parse(build).version();
    }

    /**
     * Returns three lists: the groups that the node leads, those in which it follows the leader, and those in which it
     * does not follow the current leader.
     */
    private static List<List<String>> standing(ClusterView view, ClusterView.Node node) {
        List<String> leads = new ArrayList<>();
        List<String> follows = new ArrayList<>();
        List<String> apart = new ArrayList<>();
        for (ShardMap.Group group : view.groups()) {
            NodeStatus.Replica replica = node.replica(group.groupId());
            if (replica != null) {
                int leaderId = view.leaderId(group.groupId());
                String own = node.apart(group.groupId(), leaderId);
                if (own != null) {
                    apart.add(own);
                } else if (leaderId != 0) {
                    (leaderId == node.place().nodeId() ? leads : follows).add(group.name());
                }
            }
        }
        return List.of(leads, follows, apart);
    }

    private void notes(ClusterView view, String cluster) {
        List<NodeStatus.Store> stores = view.nodes().stream()
                .filter(ClusterView.Node::isUp)
                .map(node -> node.status().store())
                .toList();
        stores.stream().filter(NodeStatus.Store::isFull).findFirst().ifPresent(full -> shell.note(aboutFull(full)));
        LostQuorums lost = view.lost();
        if (!lost.isNothing()) {
            shell.note(lost.text() + "\n" + lost.wayOut(cluster));
        } else if (stores.stream().anyMatch(store -> !store.lasts())) {
            shell.note(
                    "All data is in memory. It lasts while a majority of each group's nodes keeps running; a restarted"
                            + " node copies it from the others.");
        }
        List<String> waiting = names(view, node -> node.isUp() && WipedNode.isNew(node.status()));
        if (!waiting.isEmpty()) {
            List<String> absent = names(view, node -> !node.isUp());
            shell.note(String.join(", ", waiting)
                    + (waiting.size() == 1
                            ? " has an empty disk. It may have lost data, so it waits"
                            : " have empty disks. They may have lost data, so they wait")
                    + " until all nodes are running."
                    + (absent.isEmpty() ? "" : " Not running: " + String.join(", ", absent) + "."));
        }
        List<String> faults = view.faults();
        if (!faults.isEmpty()) {
            shell.note("Active faults: " + String.join(" ", faults) + ". 'kvctl faults' shows them, "
                    + "'kvctl heal' ends them.");
        }
    }

    private static List<String> names(ClusterView view, Predicate<ClusterView.Node> which) {
        return view.nodes().stream()
                .filter(which)
                .map(node -> node.place().name())
                .toList();
    }

    private static String aboutFull(NodeStatus.Store full) {
        long unusedBytes = full.bytes() / 100 * (100 - full.livePercent());
        return "A node is full: it accepts no writes until its " + (full.lasts() ? "disk" : "memory") + " has "
                + full.littleBytes() / (1 << 20) + " MiB free (now " + full.freeBytes() / (1 << 20)
                + " MiB). Reads and deletes still work."
                + (full.lasts() ? " It is freeing " + unusedBytes / (1 << 20) + " MiB of deleted data." : "");
    }

    /**
     * Returns the columns of the node table. Machine-readable output has no separate group table, so it gets extra
     * group columns, which come after the others because scripts address columns by position.
     */
    private static Column[] columns(boolean table) {
        List<Column> columns = new ArrayList<>(List.of(
                Column.text("node").as("  NODE"),
                Column.text("state"),
                Column.number("pid").onlyIfRoom(),
                Column.text("addr"),
                Column.text("groups"),
                Column.number("term"),
                Column.number("commit"),
                Column.number("applied"),
                Column.number("lag"),
                Column.size("data_bytes", "DATA"),
                Column.number("live_percent").as("LIVE%").onlyIfRoom()));
        if (!table) {
            columns.addAll(List.of(Column.text("leads"), Column.text("follows"), Column.text("apart")));
        }
        columns.add(Column.text("version").onlyIfRoom());
        if (!table) {
            columns.add(Column.text("build"));
        }
        return columns.toArray(Column[]::new);
    }

    private static List<Color> inks(Line line) {
        Color name = line.led() > 0 ? Color.BOLD : Color.PLAIN;
        return List.of(name, line.state().equals("up") ? Color.GREEN : Color.RED);
    }

    /** One row of the node table. Values that only the node itself can report are null if it does not respond. */
    private record Line(
            String mark,
            String state,
            Long pid,
            String address,
            int led,
            int held,
            Long term,
            Long commit,
            Long applied,
            Long lag,
            Long dataBytes,
            Integer livePercent) {
        static Line of(ClusterView view, ClusterView.Node node) {
            ShardMap.Node place = node.place();
            String address = place.host() + ":" + place.port();
            if (!node.isUp()) {
                int held = (int) view.map().groups().stream()
                        .filter(group -> group.nodeIds().contains(place.nodeId()))
                        .count();
                String state = node.problem().code() == KvException.Code.UNREACHABLE ? "down" : "silent";
                return new Line("x", state, null, address, 0, held, null, null, null, null, null, null);
            }
            long term = 0;
            long commit = 0;
            long applied = 0;
            long lag = 0;
            int led = 0;
            for (NodeStatus.Replica replica : node.status().replicas()) {
                term = Math.max(term, replica.term());
                commit += replica.commitIndex();
                applied += replica.lastApplied();
                ClusterView.Node leader = view.leader(replica.groupId());
                if (node.equals(leader)) {
                    led++;
                } else if (leader != null) {
                    lag += Math.max(0, leader.replica(replica.groupId()).commitIndex() - replica.lastApplied());
                }
            }
            NodeStatus.Store store = node.status().store();
            boolean wiped = WipedNode.is(node.status());
            boolean isNew = WipedNode.isNew(node.status());
            return new Line(
                    led > 0 ? "*" : " ",
                    wiped ? "wiped" : isNew ? "new" : store.isFull() ? "full" : "up",
                    node.status().pid(),
                    address,
                    led,
                    node.status().replicas().size(),
                    term,
                    commit,
                    applied,
                    wiped ? null : lag,
                    store.lasts() ? node.status().dataBytes() : store.bytes(),
                    store.livePercent());
        }
    }

    private void groups(ClusterView view) {
        shell.console().line("");
        try (Rows rows = shell.rows(
                "groups",
                Column.text("group").as("  GROUP"),
                Column.text("leader"),
                Column.number("term"),
                Column.number("commit"),
                Column.number("shards"),
                Column.number("keys"),
                Column.text("replicas"))) {
            for (ShardMap.Group group : view.groups()) {
                ClusterView.Node leader = view.leader(group.groupId());
                NodeStatus.Replica led = leader == null ? null : leader.replica(group.groupId());
                rows.row(
                        List.of(Color.PLAIN, leader == null ? Color.RED : Color.GREEN),
                        (leader == null ? "! " : "  ") + group.name(),
                        leader == null ? "none" : "*" + leader.place().name(),
                        led == null ? null : (Object) led.term(),
                        led == null ? null : (Object) led.commitIndex(),
                        shards(view, group),
                        led == null || group.groupId() == ShardMap.CONTROLLER ? null : (Object) led.keys(),
                        replicas(view, group));
            }
        }
        List<ShardMap.Group> waiting = view.groups().stream()
                .filter(group -> !awaited(view, group).isEmpty())
                .toList();
        FaultTolerance.sentences(view.groups().stream()
                        .filter(group -> !waiting.contains(group))
                        .map(group -> FaultTolerance.of(view, group))
                        .toList())
                .forEach(shell.console()::line);
        for (ShardMap.Group group : waiting) {
            List<String> names = awaited(view, group);
            shell.console()
                    .line(group.name() + " can't move its replicas yet: " + String.join(", ", names)
                            + (names.size() == 1
                                    ? ", which should get a replica, does not respond. Start it"
                                    : ", which should get replicas, do not respond. Start them")
                            + ", or leave out such nodes: kvctl rebalance --without " + String.join(",", names));
        }
        for (ShardMap.Group group : view.groups()) {
            group.nodeIds().stream()
                    .map(id -> apart(view, group, view.node(id)))
                    .filter(Objects::nonNull)
                    .forEach(shell.console()::line);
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
    private static List<String> awaited(ClusterView view, ShardMap.Group group) {
        ClusterView.Node leader = view.leader(group.groupId());
        if (leader == null) {
            return List.of();
        }
        Map<Integer, Long> known = leader.replica(group.groupId()).peers().stream()
                .collect(Collectors.toMap(NodeStatus.Peer::nodeId, NodeStatus.Peer::matchIndex));
        long leaving = view.nodes().stream()
                .filter(node -> !group.nodeIds().contains(node.place().nodeId()))
                .filter(node -> node.replica(group.groupId()) != null
                        || known.containsKey(node.place().nodeId()))
                .count();
        long copying = view.nodes().stream()
                .filter(node ->
                        node.isUp() && group.nodeIds().contains(node.place().nodeId()))
                .map(node -> node.replica(group.groupId()))
                .filter(replica -> replica == null || replica.is(Role.LEARNER))
                .count();
        List<ClusterView.Node> down = view.nodes().stream()
                .filter(node ->
                        !node.isUp() && group.nodeIds().contains(node.place().nodeId()))
                .sorted(Comparator.comparing(
                        node -> known.getOrDefault(node.place().nodeId(), -1L)))
                .toList();
        long unknown = down.stream()
                .filter(node -> !known.containsKey(node.place().nodeId()))
                .count();
        return down.stream()
                .limit(leaving == 0 ? 0 : Math.max(unknown, leaving - copying))
                .map(node -> node.place().name())
                .toList();
    }

    /**
     * Returns a sentence that describes a replica that does not follow its group's leader, or null if the replica
     * follows the leader or cannot do so because its disk is empty.
     */
    private static String apart(ClusterView view, ShardMap.Group group, ClusterView.Node node) {
        ClusterView.Node leader = view.leader(group.groupId());
        if (leader == null || node == null || node.apart(group.groupId(), view.leaderId(group.groupId())) == null) {
            return null;
        }
        NodeStatus.Replica replica = node.replica(group.groupId());
        if (WipedNode.is(node.status()) || WipedNode.isNew(node.status())) {
            return null;
        }
        String name = node.place().name();
        boolean hasMore = replica.leaderId() == 0
                && replica.lastApplied() > leader.replica(group.groupId()).commitIndex();
        if (hasMore || replica.is(Role.DIVERGED)) {
            return "~ " + name + " and its leader " + leader.place().name() + " have committed different entries in "
                    + group.name() + ": one of them was restored from an older disk. 'kvctl backup FILE --from "
                    + name + "' saves the data of " + name + "; 'kvctl node replace " + name
                    + "' then makes it copy the data of the others.";
        }
        ClusterView.Node other = view.node(replica.leaderId());
        String does = other == null
                ? " knows no leader of "
                : other.equals(node)
                        ? " still leads "
                        : " still follows " + other.place().name() + " in ";
        return "~ " + node.place().name() + does + group.name() + " in term " + replica.term() + ", but "
                + leader.place().name() + " leads it in term "
                + leader.replica(group.groupId()).term();
    }

    /** Returns the number of shards that the group owns, or null for the controller group, which owns none. */
    private static Long shards(ClusterView view, ShardMap.Group group) {
        if (group.groupId() == ShardMap.CONTROLLER) {
            return null;
        }
        long shards = 0;
        for (int groupId : view.map().shardGroups()) {
            shards += groupId == group.groupId() ? 1 : 0;
        }
        return shards;
    }

    private static List<String> replicas(ClusterView view, ShardMap.Group group) {
        List<String> names = new ArrayList<>();
        ClusterView.Node leader = view.leader(group.groupId());
        for (int nodeId : group.nodeIds()) {
            ClusterView.Node node = view.node(nodeId);
            if (node != null) {
                boolean apart = node.apart(group.groupId(), view.leaderId(group.groupId())) != null;
                names.add((node.equals(leader) ? "*" : !node.isUp() ? "x" : apart ? "~" : "")
                        + node.place().name());
            }
        }
        return names;
    }

    private static String json(
            String cluster, ClusterView view, Map<Integer, String> versions, Map<String, Tls.Ends> ends) {
        Json json = new Json()
                .open('{')
                .name("schema")
                .text("kvctl/status/1")
                .name("cluster")
                .text(cluster);
        json.name("cluster_id").text(view.map().clusterId());
        json.name("healthy").bool(view.isHealthy());
        json.name("nodes").open('[');
        for (ClusterView.Node node : view.nodes()) {
            Line line = Line.of(view, node);
            json.open('{')
                    .name("node")
                    .text(node.place().name())
                    .name("node_id")
                    .number(node.place().nodeId());
            json.name("state").text(line.state()).name("addr").text(line.address());
            String version = versions.get(node.place().nodeId());
            json.name("version").text(number(version)).name("build").text(version);
            json.name("groups_led").number(line.led()).name("groups_held").number(line.held());
            if (node.isUp()) {
                json.name("pid").number(line.pid()).name("term").number(line.term());
                json.name("commit").number(line.commit()).name("applied").number(line.applied());
                json.name("lag");
                Json lag = line.lag() == null ? json.text(null) : json.number(line.lag());
                lag.name("data_bytes").number(line.dataBytes());
                json.name("rss_bytes").number(node.status().rssBytes());
                store(json, node.status().store());
                json.name("uptime_ms").number(node.status().uptimeMs());
                json.name("incarnation").id(node.status().incarnation());
                Tls.Ends own = ends.get(node.place().name());
                if (own != null) {
                    json.name("certificate_end_ms").number(own.certificateMs());
                    json.name("authority_end_ms").number(own.authorityMs());
                }
                json.name("faults").open('[');
                node.status().faults().forEach(json::text);
                json.close(']');
                json.name("replicas").open('[');
                node.status().replicas().forEach(replica -> replica(json, view, replica));
                json.close(']');
            } else {
                json.name("problem").text(node.problem().getMessage());
            }
            json.close('}');
        }
        json.close(']').name("groups").open('[');
        view.groups().forEach(group -> group(json, view, group));
        return json.close(']').close('}').toString();
    }

    private static void group(Json json, ClusterView view, ShardMap.Group group) {
        ClusterView.Node leader = view.leader(group.groupId());
        json.open('{').name("group").text(group.name()).name("group_id").number(group.groupId());
        json.name("leader").text(leader == null ? null : leader.place().name());
        Long shards = shards(view, group);
        if (shards != null) {
            json.name("shards").number(shards);
        }
        json.name("replicas").open('[');
        group.nodeIds()
                .forEach(id -> json.text(
                        view.node(id) == null ? "" + id : view.node(id).place().name()));
        json.close(']');
        leaders(json, view, group.groupId());
        json.name("can_lose").number(view.quorum(group).tolerableFailures()).close('}');
    }

    /**
     * Writes all nodes that claim to lead the group, highest term first. During a partition there may be two, and the
     * one with the lower term is stale.
     */
    private static void leaders(Json json, ClusterView view, int groupId) {
        json.name("leaders").open('[');
        view.nodes().stream()
                .filter(node ->
                        node.replica(groupId) != null && node.replica(groupId).is(Role.LEADER))
                .sorted(Comparator.comparingLong(node -> -node.replica(groupId).term()))
                .forEach(node -> json.open('{')
                        .name("node")
                        .text(node.place().name())
                        .name("term")
                        .number(node.replica(groupId).term())
                        .close('}'));
        json.close(']');
    }

    private static void store(Json json, NodeStatus.Store store) {
        json.name("storage").text(store.lasts() ? "xodus" : "memory");
        json.name("store_bytes").number(store.bytes()).name("live_percent").number(store.livePercent());
        json.name("cleaned_bytes").number(store.cleanedBytes());
        json.name("free_bytes").number(store.freeBytes());
    }

    private static void replica(Json json, ClusterView view, NodeStatus.Replica replica) {
        ClusterView.Node leader = view.node(replica.leaderId());
        json.open('{').name("group").text(replica.group()).name("role").text(replica.role());
        json.name("term").number(replica.term());
        json.name("leader").text(leader == null ? null : leader.place().name());
        json.name("commit").number(replica.commitIndex()).name("applied").number(replica.lastApplied());
        json.name("first_log_index").number(replica.firstLogIndex());
        json.name("last_log_index").number(replica.lastLogIndex());
        json.name("log_bytes")
                .number(replica.logBytes())
                .name("keys")
                .number(replica.keys())
                .close('}');
    }
}
