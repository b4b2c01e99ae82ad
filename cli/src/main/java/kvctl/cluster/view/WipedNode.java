package kvctl.cluster.view;

import java.util.List;
import kvctl.cluster.local.ClusterDir;
import kvctl.node.NodeMain;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Role;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/** A node whose data directory was deleted: what to say of it, and what can be done. */
public final class WipedNode {
    private WipedNode() {}

    /** The node runs with an empty directory, and the others have not let it in with that yet. */
    public static boolean is(NodeStatus status) {
        return status.replicas().stream().anyMatch(replica -> replica.is(Role.WIPED));
    }

    /** The node runs with an empty directory, and waits for others that may know whether the cluster has begun. */
    public static boolean isNew(NodeStatus status) {
        return status.replicas().stream().anyMatch(replica -> replica.is(Role.NEW));
    }

    /**
     * Those that can't start without their directory.
     *
     * @param dir the cluster's state on this machine; null if it is elsewhere
     */
    public static List<String> among(ClusterView view, ClusterDir dir) {
        return view.nodes().stream()
                .filter(node -> !node.isUp()
                        && dir != null
                        && NodeMain.hasLostData(dir.dataDir(node.place().name())))
                .map(node -> node.place().name())
                .toList();
    }

    public static String text(String node) {
        return node + " has lost its data directory.";
    }

    public static String hint(String node) {
        return "if the directory was moved, move it back and start " + node
                + " again; if it is lost, kvctl node replace " + node + " makes it copy everything from the others";
    }

    /** Both, beside what the user asked for. */
    public static String note(String node) {
        return text(node) + "\n" + hint(node);
    }

    public static UserException error(ExitCode code, String node) {
        return new UserException(code, text(node), hint(node));
    }
}
