package kvctl.cli.core.options;

import java.util.List;
import kvctl.cli.core.shell.Connection;
import kvctl.cli.core.shell.Shell;
import kvctl.client.KvException;
import kvctl.cluster.RunningFaults;
import kvctl.cluster.RunningFaults.Answer;
import kvctl.cluster.RunningFaults.Question;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.NodeRun;
import kvctl.cluster.view.ClusterView;
import kvctl.protocol.ShardMap;

/** Queries the nodes of the connected cluster for their leaders and active faults. */
public final class NodeResolver implements NodeSelector.Nodes {
    /** The request timeout for a paused node, which is unlikely to respond. */
    private static final long PAUSED_MS = 1_000;

    private final Shell shell;
    private final Connection connection;
    private final ShardMap map;
    private ClusterView view;

    public NodeResolver(Shell shell) {
        this.shell = shell;
        connection = shell.connection();
        map = connection.newestMap();
    }

    @Override
    public List<String> nodes() {
        return map.nodes().stream().map(ShardMap.Node::name).toList();
    }

    /**
     * Returns the id of a node.
     *
     * @param node one of the names returned by {@link #nodeNames}
     */
    public int id(String node) {
        return map.nodeId(node);
    }

    @Override
    public ShardMap map() {
        return view().map();
    }

    /**
     * Returns the name of the group's leader, or null if there is none. Waits up to the request timeout for an
     * election, because the previous leader may just have been partitioned away.
     */
    @Override
    public String leader(ShardMap.Group group) {
        ClusterView.Node leader = view().leader(group.groupId());
        if (leader == null) {
            leader = connection.awaitLeader(
                    map, group.groupId(), any -> true, shell.settings().requestMs());
            refresh();
        }
        return leader == null ? null : leader.place().name();
    }

    @Override
    public boolean answers(String node) {
        return view().node(id(node)).isUp();
    }

    private ClusterView view() {
        if (view == null) {
            view = connection.view(map);
        }
        return view;
    }

    /** Discards the cached cluster view, so that the next call queries the nodes again. */
    public void refresh() {
        view = null;
    }

    /**
     * Returns the timeout for a fault request. Disk and link faults do not delay the response, but the node may be
     * busy, so it gets the normal request timeout unless it is paused.
     */
    private long limitMs(String node) {
        ClusterDir dir = connection.target().dir();
        boolean isPaused = dir != null && dir.state(node) == NodeRun.State.PAUSED;
        return isPaused ? PAUSED_MS : shell.settings().requestMs();
    }

    /** Returns a handle for listing, injecting and removing faults on the cluster's nodes. */
    public RunningFaults faults() {
        return new RunningFaults(map, this::ask, shell::pause);
    }

    /** Sends fault requests to nodes concurrently and returns the responses in the order of the requests. */
    public List<Answer> ask(List<Question> questions) {
        List<Answer> answers = connection.await(RunningFaults.answers(
                questions, each -> connection.faults(id(each.node()), each.request(), limitMs(each.node()))));
        for (Answer answer : answers) {
            if (answer.problem() != null && answer.problem().code() == KvException.Code.FORBIDDEN) {
                throw answer.problem(); // If one node denies access, all others will too.
            }
        }
        return answers;
    }
}
