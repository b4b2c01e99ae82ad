package kvctl.cli.ui.timeline;

import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import kvctl.cli.core.monitor.EventText;
import kvctl.cli.core.monitor.LiveCluster.Happened;
import kvctl.cli.core.monitor.NodePollResult;
import kvctl.cli.core.options.DurationConverter;
import kvctl.cli.core.options.NodeSelector;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Format;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.NodeRun;
import kvctl.node.topology.Program;
import kvctl.protocol.NodeSight;
import kvctl.protocol.ShardMap;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code timeline} command, which merges the recent events of all nodes into one chronological list. */
@Command(
        name = "timeline",
        header = "Show what happened: elections, votes, leaders, faults, killed and paused nodes.",
        description =
                "%nEach node remembers its last 256 events until it stops. This command puts the events of all nodes in order, "
                        + "by the time on each node's own clock. Nodes that are cut off are included. In a pipe, each event is a row."
                        + "%n%nFor a cluster of programs, --messages shows the messages instead, also after the cluster has stopped. "
                        + "A lost message ends in x. A held one is dotted, and is shown again when it arrives.",
        footer = {
            "  Show what happened last:",
            "    kvctl timeline",
            "  Only one group, only the last five minutes:",
            "    kvctl timeline g1 --since 5m",
            "  Keep showing new events:",
            "    kvctl timeline --follow",
            "  The messages of a program that n1 sent or received, up to a time of day:",
            "    kvctl timeline --messages --node n1 --until 14:03:07.215"
        })
public final class TimelineCommand implements Callable<Integer> {
    private static final int SOME = 40;
    private static final long STEP_MS = 200;

    private final Shell shell;

    /** The sequence number of the last event received from each node, by node id. */
    private final Map<Integer, Long> known = new HashMap<>();

    /**
     * The time of the last process state change (such as a kill or pause) already collected for each node, by node id.
     */
    private final Map<Integer, Long> done = new HashMap<>();

    /**
     * The most recently reported reason why a node provides no events, by node id. Used to avoid repeating the notice.
     */
    private final Map<Integer, String> problems = new HashMap<>();

    @Parameters(
            index = "0",
            arity = "0..1",
            paramLabel = "GROUP",
            description = "Name of a group (default: all groups that own shards).")
    private String name;

    @Option(
            names = "--since",
            paramLabel = "TIME",
            converter = DurationConverter.class,
            description = "Show only the last TIME, such as 5m.")
    private Long sinceMs;

    @Option(
            names = "-n",
            paramLabel = "EVENTS",
            description =
                    "Number of events or messages, counted from the end (default: 40 on a terminal without --since, else all).")
    private Integer count;

    @Option(names = "--follow", description = "Keep showing new events, until Ctrl-C.")
    private boolean follow;

    @Mixin
    private final MessageOptions messages = new MessageOptions();

    public TimelineCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() {
        if (count != null && count < 1) {
            throw UserException.usage("-n must be 1 or more, not " + count + ".", null);
        }
        if (follow && shell.settings().format() == Format.JSON) {
            throw UserException.usage("'timeline --follow' never ends, so it can't be one JSON document.", "-o ndjson");
        }
        messages.check(follow);
        if (messages.isWanted) {
            boolean isShort = count == null && sinceMs == null && shell.writesTable();
            MessageTimeline timeline = new MessageTimeline(shell, messages, sinceMs, follow);
            if (name != null && !name.equals(Program.GROUP)) {
                throw UserException.usage(
                        "A cluster of programs has one group, " + Program.GROUP + ", and no '" + name + "'.",
                        "--node chooses nodes, and --type types");
            }
            timeline.show(isShort ? Integer.valueOf(SOME) : count);
            return 0;
        }
        known.clear();
        done.clear();
        problems.clear();
        ShardMap map = shell.connection().freshMap();
        List<ShardMap.Group> groups = NodeSelector.groups(map, name);
        if (shell.writesTable()) {
            TimelineDrawing drawing = new TimelineDrawing(shell.console(), map, groups);
            tell(map, groups, sinceMs == null ? SOME : Integer.MAX_VALUE, news -> {
                drawing.draw(news).forEach(line -> shell.console().print(line + "\n"));
            });
        } else {
            write(map, groups);
        }
        return 0;
    }

    private void write(ShardMap map, List<ShardMap.Group> groups) {
        try (Rows rows = shell.rows(
                "timeline",
                Column.text("time"),
                Column.text("node"),
                Column.text("group"),
                Column.text("event"),
                Column.number("term"),
                Column.text("peer"),
                Column.text("text"))) {
            tell(map, groups, Integer.MAX_VALUE, news -> {
                for (Happened each : news) {
                    NodeSight.Event event = each.event();
                    rows.row(
                            Instant.ofEpochMilli(event.atMs()),
                            map.nodeName(each.nodeId()),
                            EventText.isOfNode(event)
                                    ? null
                                    : map.group(event.groupId()).name(),
                            event.kind(),
                            event.term() == 0 ? null : event.term(),
                            event.peerId() == 0 ? null : map.nodeName(event.peerId()),
                            EventText.of(map, event));
                }
            });
        }
    }

    /**
     * Passes past events to {@code out} and, with {@code --follow}, keeps polling for new ones.
     *
     * @param defaultCount the maximum number of past events if the user did not give {@code -n}
     */
    private void tell(ShardMap map, List<ShardMap.Group> groups, int most, Consumer<List<Happened>> out) {
        long fromMs = sinceMs == null ? 0 : System.currentTimeMillis() - sinceMs;
        List<Happened> past = news(map, groups).stream()
                .filter(each -> each.event().atMs() >= fromMs)
                .toList();
        int last = Math.min(past.size(), count == null ? most : count);
        out.accept(past.subList(past.size() - last, past.size()));
        shell.console().flush();
        while (follow) {
            shell.pause(STEP_MS);
            out.accept(news(map, groups));
            shell.console().flush();
        }
    }

    /** Returns the events that have not been fetched yet, in chronological order. */
    private List<Happened> news(ShardMap map, List<ShardMap.Group> groups) {
        List<Happened> news = new ArrayList<>();
        NodePollResult.all(shell.connection(), map, id -> known.getOrDefault(id, 0L), NodePollResult.QUICK_MS)
                .forEach((place, look) -> {
                    noteProblem(place, look);
                    List<NodeSight.Event> events =
                            look.sight() == null ? List.of() : look.sight().events();
                    for (NodeSight.Event event : events) {
                        known.put(place.nodeId(), event.number());
                        if (EventText.isOfFault(event)
                                || groups.stream().anyMatch(group -> group.groupId() == event.groupId())) {
                            news.add(new Happened(place.nodeId(), event));
                        }
                    }
                });
        ClusterDir dir = shell.connection().target().dir();
        if (dir != null) {
            map.nodes().stream()
                    .filter(place ->
                            groups.stream().anyMatch(group -> group.nodeIds().contains(place.nodeId())))
                    .forEach(place -> addDone(place, dir, news));
        }
        news.sort(EventText.IN_TIME);
        return news;
    }

    /**
     * Adds the node's process state changes from the local cluster directory. A node cannot report that it was killed
     * or paused, but the command that did so recorded it on this machine.
     */
    private void addDone(ShardMap.Node place, ClusterDir dir, List<Happened> news) {
        int id = place.nodeId();
        long told = done.getOrDefault(id, 0L);
        for (NodeRun.Change change : dir.run(place.name()).map(NodeRun::changes).orElse(List.of())) {
            if (change.atMs() > told) {
                String state = change.state().text();
                news.add(new Happened(id, new NodeSight.Event(0, change.atMs(), "state", 0, 0, 0, 0, state)));
                done.put(id, change.atMs());
            }
        }
    }

    /** Prints why a node provides no events, unless the same reason was printed last time. */
    private void noteProblem(ShardMap.Node place, NodePollResult look) {
        String problem = look.older()
                ? " runs an older release, which does not remember events."
                : look.sight() != null
                        ? ""
                        : look.isSilent() ? " does not respond." : " is down, and its events are gone.";
        if (!problem.equals(problems.put(place.nodeId(), problem)) && !problem.isEmpty()) {
            shell.note(place.name() + problem);
        }
    }
}
