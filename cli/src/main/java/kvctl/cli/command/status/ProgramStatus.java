package kvctl.cli.command.status;

import java.util.List;
import kvctl.cli.core.output.Color;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Shell;
import kvctl.client.KvException;
import kvctl.cluster.local.ProgramHostDir;
import kvctl.cluster.view.ClusterView;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;

/**
 * Prints the {@code status} table for a cluster that runs an external program. Such a cluster has a single group, and
 * its Raft state is known only as far as the program reports it.
 */
final class ProgramStatus {
    private ProgramStatus() {}

    static void show(Shell shell, ClusterView view) {
        ShardMap.Group group = view.groups().get(0);
        try (Rows rows = shell.rows(
                "status",
                Column.text("node").as("  NODE"),
                Column.text("state"),
                Column.number("pid"),
                Column.text("addr"),
                Column.text("role"),
                Column.number("term"),
                Column.number("commit"),
                Column.number("log"),
                Column.size("data_bytes", "DATA"))) {
            view.nodes().forEach(node -> row(rows, view, node, node.replica(group.groupId())));
        }
        FaultTolerance spare = FaultTolerance.of(view, group);
        // Omit the quorum summary for a program with its own port that reports roles: Redis, for example, has a master
        // that no majority elects.
        if (spare.quorum().rolesUnknown()
                || !ProgramHostDir.hasPorts(shell.connection().target().dir())) {
            FaultTolerance.sentences(List.of(spare)).forEach(shell.console()::line);
        }
    }

    private static void row(Rows rows, ClusterView view, ClusterView.Node node, NodeStatus.Replica replica) {
        String name = node.place().name();
        String address = node.place().host() + ":" + node.place().port();
        if (replica == null) {
            String state = node.problem().code() == KvException.Code.UNREACHABLE ? "down" : "silent";
            rows.row(List.of(Color.PLAIN, Color.RED), "x " + name, state, null, address, null, null, null, null, null);
            return;
        }
        boolean leads = node.equals(view.leader(replica.groupId()));
        boolean isApart = node.apart(replica.groupId(), view.leaderId(replica.groupId())) != null;
        boolean isTold = !replica.is(Role.UNTOLD);
        rows.row(
                List.of(leads ? Color.BOLD : Color.PLAIN, Color.GREEN),
                (leads ? "* " : isApart ? "~ " : "  ") + name,
                "up",
                node.status().pid(),
                address,
                isTold ? replica.role() : null,
                isTold ? replica.term() : null,
                isTold ? replica.commitIndex() : null,
                isTold ? replica.lastLogIndex() : null,
                node.status().dataBytes());
    }
}
