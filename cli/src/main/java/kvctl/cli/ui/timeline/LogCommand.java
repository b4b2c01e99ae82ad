package kvctl.cli.ui.timeline;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.random.RandomGenerator;
import kvctl.cli.core.monitor.EntryTexts;
import kvctl.cli.core.monitor.GroupLogs;
import kvctl.cli.core.monitor.NodePollResult;
import kvctl.cli.core.options.NodeResolver;
import kvctl.cli.core.options.NodeSelector;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.view.ClusterView;
import kvctl.protocol.Limits;
import kvctl.protocol.NodeSight;
import kvctl.protocol.ShardMap;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code log} command, which shows the Raft logs of a group's replicas side by side. */
@Command(
        name = "log",
        header = "Show the Raft logs of a group's replicas side by side.",
        description =
                "%nEach entry is shown by its term, the last ones also with what they hold; ? marks one that is not committed "
                        + "yet, x one that will be overwritten. A node that is cut off shows the log as it has it. The nodes' log files are "
                        + "something else: see 'kvctl cluster logs'.",
        footer = {
            "  Compare the logs of a group:",
            "    kvctl log g1",
            "  Watch them while you break something:",
            "    kvctl log g1 --follow",
            "  Show the last 30 entries of the leader:",
            "    kvctl log g1 leader:g1 -n 30"
        })
public final class LogCommand implements Callable<Integer> {
    private static final int MOST = 100_000;
    private static final long STEP_MS = 200;

    /**
     * The default for {@code -n} in machine-readable output, where the terminal width cannot determine the number of
     * entries.
     */
    private static final int FEW = 20;

    private final Shell shell;

    @Parameters(
            index = "0",
            arity = "0..1",
            paramLabel = "GROUP",
            description = "Name of a group (default: all groups that own shards).")
    private String name;

    @Parameters(
            index = "1",
            arity = "0..1",
            paramLabel = "NODE",
            description = "Names separated by commas, or leader:GROUP (default: all nodes).")
    private String node;

    @Option(
            names = "-n",
            paramLabel = "ENTRIES",
            description = "Number of entries, counted from the end (default: as many as fit; in a pipe, 20).")
    private Integer count;

    @Option(names = "--follow", description = "Keep the picture up to date, until Ctrl-C.")
    private boolean follow;

    @Option(
            names = "--contents",
            description = "In a pipe or a format for programs, add a column with what each entry holds.")
    private boolean contents;

    public LogCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() {
        if (count != null && (count < 1 || count > MOST)) {
            throw UserException.usage("-n must be a number from 1 to " + MOST + ", not " + count + ".", null);
        }
        NodeResolver places = new NodeResolver(shell);
        ShardMap map = shell.connection().freshMap();
        List<ShardMap.Group> groups = NodeSelector.groups(map, name);
        List<String> wanted = node == null
                ? places.nodes()
                : new NodeSelector(places, RandomGenerator.getDefault()).select(List.of(node));
        boolean isDrawn = shell.writesTable();
        if (follow && !(isDrawn && shell.console().outIsTty())) {
            throw UserException.usage("'log --follow' works on a terminal only.", "kvctl log");
        }
        if (isDrawn) {
            draw(map, groups, wanted);
        } else {
            write(groups, look(map), contents ? texts(map) : null, wanted);
        }
        return 0;
    }

    private void draw(ShardMap map, List<ShardMap.Group> groups, List<String> wanted) {
        int drawn = 0;
        do {
            Map<ShardMap.Node, NodePollResult> looks = look(map);
            EntryTexts texts = texts(map);
            StringBuilder text = new StringBuilder(drawn == 0 ? "" : "\u001b[" + drawn + "A\u001b[J");
            drawn = 0;
            for (ShardMap.Group group : groups) {
                List<String> lines = new LogDrawing(shell.console(), map, group, count, texts).draw(looks, wanted);
                lines.forEach(line -> text.append(line).append('\n'));
                drawn += lines.size();
            }
            shell.console().print(text.toString());
            shell.console().flush();
            if (follow) {
                shell.pause(STEP_MS);
            }
        } while (follow);
    }

    private Map<ShardMap.Node, NodePollResult> look(ShardMap map) {
        return NodePollResult.all(shell.connection(), map, id -> Long.MAX_VALUE, ClusterView.NODE_MS);
    }

    private EntryTexts texts(ShardMap map) {
        int last = Math.min(count == null ? FEW : count, Limits.MAX_ENTRY_SUMMARIES);
        List<Integer> ids = map.nodes().stream().map(ShardMap.Node::nodeId).toList();
        return new EntryTexts(
                NodePollResult.ofEach(shell.connection(), ids, (client, id) -> EntryTexts.ask(client, id, last)));
    }

    /** Collects the logs of a group's replicas from the poll results, omitting nodes that did not respond. */
    static GroupLogs logs(ShardMap.Group group, Map<ShardMap.Node, NodePollResult> looks) {
        List<NodeSight.Replica> replicas = looks.values().stream()
                .map(look -> look.replica(group.groupId()))
                .filter(Objects::nonNull)
                .toList();
        return GroupLogs.of(replicas, List.of());
    }

    private void write(
            List<ShardMap.Group> groups,
            Map<ShardMap.Node, NodePollResult> looks,
            EntryTexts texts,
            List<String> wanted) {
        List<Column> columns = new ArrayList<>(List.of(
                Column.text("group"),
                Column.text("node"),
                Column.text("role"),
                Column.number("index"),
                Column.number("term"),
                Column.text("state")));
        if (contents) {
            columns.add(Column.text("contents"));
        }
        try (Rows rows = shell.rows("log", columns.toArray(Column[]::new))) {
            for (ShardMap.Group group : groups) {
                GroupLogs logs = logs(group, looks);
                looks.forEach((place, look) -> {
                    if (group.nodeIds().contains(place.nodeId()) && wanted.contains(place.name())) {
                        write(rows, group, place.name(), look, logs, texts);
                    }
                });
            }
        }
    }

    /**
     * Writes one output row per log entry of a node, or a single row with empty entry columns if the node reports no
     * entries.
     */
    private void write(
            Rows rows, ShardMap.Group group, String place, NodePollResult look, GroupLogs logs, EntryTexts texts) {
        NodeSight.Replica replica = look.replica(group.groupId());
        List<Object[]> cells = new ArrayList<>();
        if (replica != null && !look.older()) {
            long from = Math.max(replica.firstIndex(), replica.lastIndex() - (count == null ? FEW : count) + 1);
            long lostFrom = logs.lostFrom(replica);
            long committed = logs.committed(replica);
            for (long index = from; index <= replica.lastIndex(); index++) {
                boolean lost = lostFrom != 0 && index >= lostFrom;
                String state = lost ? "overwritten" : index <= committed ? "committed" : "open";
                String text = contents ? texts.of(replica, index) : null;
                cells.add(
                        new Object[] {group.name(), place, replica.role(), index, replica.termAt(index), state, text});
            }
        }
        if (cells.isEmpty()) {
            String role = replica != null ? replica.role() : look.isSilent() ? "silent" : "down";
            cells.add(new Object[] {group.name(), place, role, null, null, null, null});
        }
        cells.forEach(row -> rows.row(contents ? row : Arrays.copyOf(row, row.length - 1)));
    }
}
