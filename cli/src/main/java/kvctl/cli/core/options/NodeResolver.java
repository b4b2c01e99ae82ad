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

/** The nodes of the cluster that the commands are connected to, to be asked about leaders and faults. */
public final class NodeResolver implements NodeSelector.Nodes {
    /** For a node that was paused, and will hardly answer. */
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

    /** @param node name of a node of {@link #nodes} */
    public int id(String node) {
        return map.nodeId(node);
    }

    @Override
    public ShardMap map() {
        return view().map();
    }

    /** Waits for one as long as a request would: the last one may just have been cut off. */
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

    /** Forgets which node leads, so that the next question looks again. */
    public void refresh() {
        view = null;
    }

    /** A node answers at once, whatever its disk and its links do; but a busy one has as long as for any request. */
    private long limitMs(String node) {
        ClusterDir dir = connection.target().dir();
        boolean isPaused = dir != null && dir.state(node) == NodeRun.State.PAUSED;
        return isPaused ? PAUSED_MS : shell.settings().requestMs();
    }

    /** The faults of these nodes. */
    public RunningFaults faults() {
        return new RunningFaults(map, this::ask, shell::pause);
    }

    /** Asks nodes, all at the same time; the answers are in the order of the questions. */
    public List<Answer> ask(List<Question> questions) {
        List<Answer> answers = connection.await(RunningFaults.answers(
                questions, each -> connection.faults(id(each.node()), each.request(), limitMs(each.node()))));
        for (Answer answer : answers) {
            if (answer.problem() != null && answer.problem().code() == KvException.Code.FORBIDDEN) {
                throw answer.problem(); // Whoever may not ask one node may not ask the others.
            }
        }
        return answers;
    }
}
