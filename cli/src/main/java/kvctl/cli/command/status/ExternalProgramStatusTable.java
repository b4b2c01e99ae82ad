package kvctl.cli.command.status;

import java.util.List;
import kvctl.cli.core.monitor.NodeState;
import kvctl.cli.core.output.Color;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.RowWriter;
import kvctl.cli.core.shell.HelpPrinter;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.local.ProgramHostDir;
import kvctl.cluster.view.ClusterView;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;
import org.jspecify.annotations.Nullable;

/**
 * Prints the {@code status} table for a cluster that runs a user's external program. Such a cluster has a single group,
 * and its Raft state is known only as far as the program reports it.
 */
final class ExternalProgramStatusTable {
    private ExternalProgramStatusTable() {}

    static void print(Shell shell, ClusterView view) {
        ShardMap.Group group = view.groups().get(0);
        try (RowWriter rows = shell.openRowWriter(
                "status",
                Column.ofText("node"),
                Column.ofText("state"),
                Column.ofInteger("pid").asOptional(),
                Column.ofText("addr").withHeading("ADDRESS"),
                Column.ofText("role"),
                Column.ofInteger("term"),
                Column.ofInteger("commit"),
                Column.ofInteger("log"),
                Column.ofByteSize("data_bytes", "DATA").asOptional())) {
            view.nodes().forEach(node -> printNodeRow(rows, view, node, node.replica(group.groupId())));
        }
        GroupFaultTolerance tolerance = GroupFaultTolerance.forGroup(view, group);
        // Omit the quorum summary for a user's external program that listens on its own port and reports roles. Such a
        // program may not use quorums: a Redis master, for example, is not elected by a majority.
        if (tolerance.quorum().rolesUnknown()
                || !ProgramHostDir.programListensOnPort(
                        shell.connection().targetCluster().dir())) {
            GroupFaultTolerance.describe(List.of(tolerance))
                    .forEach(line -> shell.console().println(HelpPrinter.wrapForTerminal(shell, line, 2)));
        }
    }

    private static void printNodeRow(
            RowWriter rows, ClusterView view, ClusterView.Node node, NodeStatus.@Nullable Replica replica) {
        String name = node.info().name();
        String address = node.info().host() + ":" + node.info().port();
        if (replica == null) {
            String state = NodeState.ofFailure(node.problem()).text();
            rows.writeRow(List.of(Color.PLAIN, Color.RED), name, state, null, address, null, null, null, null, null);
            return;
        }
        boolean isLeader = node.equals(view.leader(replica.groupId()));
        boolean isNotFollowingLeader =
                node.describeReplicaNotFollowingLeader(replica.groupId(), view.leaderId(replica.groupId())) != null;
        boolean reportsRole = !replica.is(Role.UNTOLD);
        rows.writeRow(
                List.of(isLeader ? Color.BOLD : Color.PLAIN, Color.GREEN),
                name,
                NodeState.UP.text(),
                node.status().pid(),
                address,
                reportsRole ? replica.role() + (isNotFollowingLeader ? " (out of date)" : "") : null,
                reportsRole ? replica.term() : null,
                reportsRole ? replica.commitIndex() : null,
                reportsRole ? replica.lastLogIndex() : null,
                node.status().dataBytes());
    }
}
