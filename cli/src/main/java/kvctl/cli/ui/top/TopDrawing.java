package kvctl.cli.ui.top;

import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import kvctl.cli.command.status.FaultTolerance;
import kvctl.cli.core.monitor.ClusterSnapshot;
import kvctl.cli.core.monitor.EventText;
import kvctl.cli.core.monitor.FaultEventDeduplicator;
import kvctl.cli.core.monitor.LiveCluster.Happened;
import kvctl.cli.core.output.Color;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.output.TextWidth;
import kvctl.cli.core.syntax.Words;
import kvctl.cli.ui.top.Keystrokes.Deed;
import kvctl.protocol.Fault;
import kvctl.protocol.NodeSight.Event;
import kvctl.protocol.NodeSight.Replica;
import kvctl.protocol.QuorumHealth;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;
import kvctl.text.Bytes;

/**
 * Renders the screen of {@code top} as lines of text: the groups, the nodes, recent events, recent commands and the key
 * help. The same input always produces the same lines.
 */
public final class TopDrawing {
    private static final DateTimeFormatter TIME = DateTimeFormatter.ofPattern("HH:mm:ss");

    /**
     * The number of screen lines needed regardless of the number of groups and nodes: the title, empty lines, table
     * header, recent commands and key help.
     */
    private static final int FIXED = 9;

    private static final int EVENTS_LEAST = 3;
    private static final int DEED_LINES = 2;
    private static final int NAME_MOST = 12;
    private static final int STATE_WIDTH = 7;
    private static final int CELL_LEAST = "candidate t4".length();
    private static final int FAULTS_LEAST = "cut off".length();
    private static final int GAP = 2;

    /** The kinds of events that {@code top} omits to save space. The {@code timeline} command shows them. */
    private static final Set<String> SMALL_EVENTS = Set.of("votes", "refuses", "follows");

    /**
     * The state of the {@code top} user interface, apart from the cluster snapshot.
     *
     * @param selectedNodeId the id of the selected node
     * @param firstGroup the index of the first group shown, if not all groups fit on the screen
     * @param recentCommands the commands triggered by key presses, oldest first
     * @param isStale whether no snapshot of the cluster has been received for a while
     */
    public record Look(int nodeId, int firstGroup, List<Deed> deeds, boolean isLost) {}

    private final Console console;
    private final ClusterSnapshot now;
    private final WriteRates pace;
    private final Look look;
    private final List<ShardMap.Group> groups;
    private final int columns;
    private final int nameWidth;
    private boolean hidesGroups;

    public static List<String> draw(
            Console console, ClusterSnapshot now, WriteRates pace, Look look, int columns, int rows) {
        return new TopDrawing(console, now, pace, look, columns).lines(rows);
    }

    private TopDrawing(Console console, ClusterSnapshot now, WriteRates pace, Look look, int columns) {
        this.console = console;
        this.now = now;
        this.pace = pace;
        this.look = look;
        this.columns = columns;
        this.groups = groups(now.map());
        this.nameWidth = now.map().nodes().stream()
                .mapToInt(node -> Math.min(NAME_MOST, TextWidth.of(node.name())))
                .max()
                .orElse(0);
    }

    /**
     * Returns the groups in display order. The controller comes last, because the data groups keep working without it.
     */
    static List<ShardMap.Group> groups(ShardMap map) {
        List<ShardMap.Group> groups = new ArrayList<>(map.dataGroups());
        groups.add(map.group(ShardMap.CONTROLLER));
        groups.removeIf(group -> group == null);
        return groups;
    }

    private List<String> lines(int rows) {
        List<ShardMap.Node> nodes = now.map().nodes();
        int room = Math.max(2, rows - FIXED - EVENTS_LEAST);
        int nodeLines = Math.min(nodes.size(), Math.max(room - groups.size(), (room + 1) / 2));
        int groupLines = Math.min(groups.size(), room - nodeLines);
        List<String> lines = new ArrayList<>();
        lines.add(title());
        lines.add("");
        List<ShardMap.Group> shownGroups = window(groups, look.firstGroup(), groupLines);
        hidesGroups = shownGroups.size() < groups.size();
        shownGroups.forEach(group -> lines.add(group(group)));
        addHidden(lines, groups.size() - shownGroups.size(), "group", "Left or Right");
        lines.add("");
        int chosen = 0;
        while (chosen < nodes.size() - 1 && nodes.get(chosen).nodeId() != look.nodeId()) {
            chosen++;
        }
        List<ShardMap.Node> shownNodes = window(nodes, chosen - Math.max(0, nodeLines - 2), nodeLines);
        addNodes(lines, shownNodes);
        addHidden(lines, nodes.size() - shownNodes.size(), "node", "Up or Down");
        lines.add("");
        int events = rows - lines.size() - DEED_LINES - 2;
        lines.addAll(events(Math.max(0, events)));
        while (lines.size() < rows - DEED_LINES - 1) {
            lines.add("");
        }
        lines.addAll(deeds());
        while (lines.size() < rows - 1) {
            lines.add("");
        }
        List<String> fitting = new ArrayList<>(lines.subList(0, Math.max(0, rows - 1)));
        fitting.add(keys());
        return fitting;
    }

    /**
     * Returns the items that fit into the given number of lines, starting as close to index {@code first} as possible.
     * If not all items fit, one line is reserved for the count of hidden items.
     */
    private static <T> List<T> window(List<T> all, int first, int lines) {
        if (all.size() <= lines) {
            return all;
        }
        int shown = Math.max(1, lines - 1);
        int from = Math.max(0, Math.min(first, all.size() - shown));
        return all.subList(from, from + shown);
    }

    private void addHidden(List<String> lines, int hidden, String what, String keys) {
        if (hidden > 0) {
            String more = hidden + " more " + what + (hidden == 1 ? "" : "s") + ": press " + keys;
            lines.add(console.paint(Color.DIM, TextWidth.cut("  " + more, columns)));
        }
    }

    private String title() {
        int all = now.map().nodes().size();
        int up = look.isLost() ? 0 : now.up();
        String nodes = up == 0
                ? "no node responds; waiting for one"
                : up == all ? "all " + all + " nodes up" : up + " of " + all + " nodes up";
        String name = TextWidth.cut(now.cluster(), Math.max(NAME_MOST, columns - nodes.length() - GAP));
        return console.paint(Color.BOLD, name)
                + " ".repeat(GAP)
                + console.paint(
                        up == 0 ? Color.RED : up < all ? Color.YELLOW : Color.PLAIN,
                        TextWidth.cut(nodes, columns - TextWidth.of(name) - GAP));
    }

    // --- groups ---

    private String group(ShardMap.Group group) {
        int names = groups.stream()
                .mapToInt(each -> Math.min(NAME_MOST, TextWidth.of(each.name())))
                .max()
                .orElse(0);
        String head = TextWidth.fit(group.name(), names) + " ".repeat(GAP);
        QuorumHealth quorum = now.quorum(group);
        if (quorum.rolesUnknown() || now.map().isOfPrograms() && now.up() == 0) {
            String reach = quorum.rolesUnknown() ? FaultTolerance.untold(quorum) : "no program responds";
            return console.paint(Color.BOLD, head) + TextWidth.cut(reach, columns - TextWidth.of(head));
        }
        int leader = now.leader(group.groupId());
        int spare = quorum.tolerableFailures();
        String leads = leader == 0 ? "no leader" : TextWidth.cut(now.map().nodeName(leader), NAME_MOST) + " leads";
        // An external program may also append reads to its log, so its log entries are not called writes.
        String unit = now.map().isOfPrograms() ? "commits" : "writes";
        String writes = String.format(Locale.ROOT, "%,9d %s/s", pace.writes(group.groupId()), unit);
        String fate = spare < 0
                ? "no majority: writes wait"
                : leader == 0
                        ? "writes wait for a leader"
                        : spare == 0 ? "can't lose another node" : "survives " + Words.count(spare, "more failure");
        Color ink = leader == 0 || spare < 0 ? Color.RED : spare == 0 ? Color.YELLOW : Color.PLAIN;
        String middle = TextWidth.fit(leads, Math.max("no leader".length(), nameWidth + " leads".length()));
        int rest = columns - TextWidth.of(head + middle + writes) - GAP;
        return console.paint(Color.BOLD, head)
                + console.paint(leader == 0 ? Color.RED : Color.GREEN, middle)
                + writes
                + " ".repeat(GAP)
                + console.paint(ink, TextWidth.cut(fate, rest));
    }

    // --- nodes ---

    private void addNodes(List<String> lines, List<ShardMap.Node> nodes) {
        int cell = CELL_LEAST;
        for (ShardMap.Group group : groups) {
            cell = Math.max(cell, Math.min(NAME_MOST, TextWidth.of(group.name())));
            for (ShardMap.Node node : now.map().nodes()) {
                cell = Math.max(cell, TextWidth.of(role(node.nodeId(), group)));
            }
        }
        int left = GAP + nameWidth + GAP + STATE_WIDTH;
        int room = columns - left - GAP - FAULTS_LEAST;
        int gap = groups.size() * (cell + GAP) <= room ? GAP : 1;
        int count = Math.max(1, Math.min(groups.size(), room / (cell + gap)));
        int from = Math.max(0, Math.min(look.firstGroup(), groups.size() - count));
        List<ShardMap.Group> shown = groups.subList(from, from + count);

        StringBuilder head = new StringBuilder(" ".repeat(left));
        for (ShardMap.Group group : shown) {
            head.append(" ".repeat(gap)).append(TextWidth.fit(group.name(), cell));
        }
        hidesGroups |= count < groups.size();
        String more = count == groups.size() ? "" : " ".repeat(GAP) + "+" + (groups.size() - count);
        lines.add(console.paint(Color.DIM, TextWidth.cut((head + more).stripTrailing(), columns)));
        for (ShardMap.Node node : nodes) {
            boolean isChosen = node.nodeId() == look.nodeId();
            ClusterSnapshot.Seen seen = now.node(node.nodeId());
            String state = seen.state().equals("older") ? "up" : seen.state();
            String name = (isChosen ? "> " : "  ") + TextWidth.fit(node.name(), nameWidth) + " ".repeat(GAP);
            StringBuilder line = new StringBuilder(console.paint(isChosen ? Color.BOLD : Color.PLAIN, name))
                    .append(console.paint(seen.answers() ? Color.PLAIN : Color.RED, TextWidth.fit(state, STATE_WIDTH)));
            for (ShardMap.Group group : shown) {
                String role = role(node.nodeId(), group);
                Color ink = role.startsWith("LEADER")
                        ? Color.GREEN
                        : role.startsWith("follower") ? Color.PLAIN : Color.YELLOW;
                line.append(" ".repeat(gap)).append(console.paint(ink, TextWidth.fit(role, cell)));
            }
            String broken = TextWidth.cut(faults(node.nodeId()), columns - left - count * (cell + gap) - GAP);
            line.append(broken.isEmpty() ? "" : " ".repeat(GAP) + console.paint(Color.YELLOW, broken));
            lines.add(line.toString());
        }
    }

    /**
     * Formats a node's Raft role and term in a group, or its replication lag if it is behind. Returns an empty string
     * if the node has no replica of the group or does not report its role.
     */
    private String role(int nodeId, ShardMap.Group group) {
        Replica replica = now.node(nodeId).replica(group.groupId());
        int leader = now.leader(group.groupId());
        long missing = leader == 0 || leader == nodeId ? 0 : missing(nodeId, leader, group.groupId());
        if (replica == null) {
            return missing == 0 ? "" : behind(missing);
        }
        String term = " t" + replica.term();
        return switch (Role.of(replica.role())) {
            case LEADER -> leader == nodeId ? "LEADER" + term : "old leader";
            case CANDIDATE -> "candidate" + term;
            case PRE_CANDIDATE -> "pre-vote" + term;
            case FOLLOWER ->
                missing > 0 ? behind(missing) : (replica.leaderId() == 0 ? "no leader" : "follower") + term;
            case FORGETFUL -> "copies" + term;
            case UNTOLD -> "";
            default -> replica.role();
        };
    }

    /**
     * Returns the number of committed entries that a follower is missing, according to the leader. Returns 0 if it is
     * only missing entries that may still be in flight, or if the leader does not know its match index yet.
     */
    private long missing(int nodeId, int leader, int groupId) {
        Replica led = now.node(leader).replica(groupId);
        return led.peers().stream()
                .filter(peer ->
                        peer.nodeId() == nodeId && peer.matchIndex() > 0 && peer.matchIndex() < pace.settled(groupId))
                .mapToLong(peer -> led.commitIndex() - peer.matchIndex())
                .findFirst()
                .orElse(0);
    }

    private static String behind(long entries) {
        return (entries < 10_000 ? entries : entries < 10_000_000 ? entries / 1_000 + "k" : entries / 1_000_000 + "M")
                + " behind";
    }

    /**
     * Summarizes the faults that affect a node. A cut link is not counted if the node at its other end is completely
     * isolated, because that node's row already explains it.
     */
    private String faults(int nodeId) {
        List<String> all = new ArrayList<>();
        long links =
                now.cutFrom(nodeId).stream().filter(peer -> !now.isCutOff(peer)).count();
        if (now.isCutOff(nodeId)) {
            all.add("cut off");
        } else if (links > 0) {
            all.add(links == 1 ? "1 link cut" : links + " links cut");
        }
        now.faults().stream()
                .filter(fault -> fault.concerns(nodeId) && !(fault instanceof Fault.Cut))
                .map(fault -> fault.text(String::valueOf).split(" ", 2)[0])
                .distinct()
                .forEach(all::add);
        return String.join(", ", all);
    }

    // --- events and recent commands ---

    private List<String> events(int most) {
        FaultEventDeduplicator faults = new FaultEventDeduplicator();
        List<Happened> all = new ArrayList<>(now.past());
        all.sort(EventText.IN_TIME);
        Set<Integer> gone = new HashSet<>();
        all.removeIf(each -> SMALL_EVENTS.contains(each.event().kind())
                || EventText.isOfFault(each.event()) && !faults.isFirst(each)
                || each.event().kind().equals("state") && isKnown(each, gone));
        return all.subList(Math.max(0, all.size() - most), all.size()).stream()
                .map(this::event)
                .toList();
    }

    /**
     * Returns whether a state event reports "down" for a node that is already known not to be up, and updates
     * {@code downNodes}. This happens when a killed node is starting again: its state changes from "killed" to "down".
     */
    private static boolean isKnown(Happened each, Set<Integer> gone) {
        String state = each.event().text();
        if (state.equals("up") || state.equals("older")) {
            gone.remove(each.nodeId());
            return false;
        }
        return !gone.add(each.nodeId()) && state.equals("down");
    }

    private String event(Happened each) {
        Event event = each.event();
        boolean isRemark = EventText.isRemark(event);
        String node = EventText.isOfFault(event) || isRemark ? "" : now.map().nodeName(each.nodeId()) + " ";
        ShardMap.Group group = EventText.isOfNode(event) ? null : now.map().group(event.groupId());
        String text = (group == null ? "" : group.name() + ": ") + node + EventText.of(now.map(), event);
        Color ink = event.kind().equals("leads")
                ? Color.GREEN
                : event.kind().equals("steps-down") || isRemark
                        ? Color.RED
                        : EventText.isOfNode(event) ? Color.YELLOW : Color.PLAIN;
        String time = TIME.format(Instant.ofEpochMilli(event.atMs()).atZone(ZoneId.systemDefault()));
        String shown = Bytes.toPrintable(Bytes.of(text), false);
        return console.paint(Color.DIM, time)
                + " ".repeat(GAP)
                + console.paint(ink, TextWidth.cut(shown, columns - time.length() - GAP));
    }

    /**
     * Renders the most recent command, together with its error if it failed, and otherwise with the command before it.
     */
    private List<String> deeds() {
        List<String> lines = new ArrayList<>();
        List<Deed> last = look.deeds();
        for (Deed deed : last.subList(Math.max(0, last.size() - DEED_LINES), last.size())) {
            String end = !deed.isDone() ? " ..." : deed.problem() == null ? "  done" : "  failed:";
            lines.add(console.paint(Color.CYAN, TextWidth.cut("$ " + deed.command() + end, columns)));
        }
        String problem = last.isEmpty() ? null : last.get(last.size() - 1).problem();
        if (problem != null) {
            lines.add(console.paint(
                    Color.RED, TextWidth.cut("  " + Bytes.toPrintable(Bytes.of(problem), false), columns)));
        }
        return lines.subList(Math.max(0, lines.size() - DEED_LINES), lines.size());
    }

    private String keys() {
        String pause = now.node(look.nodeId()).state().equals("paused") ? "resume" : "pause";
        String choose = hidesGroups ? "arrows choose" : "Up/Down choose";
        String keys = choose + "  p " + pause + "  k kill  s start  c cut off  h heal all  q quit";
        return console.paint(Color.DIM, TextWidth.cut(keys, columns));
    }
}
