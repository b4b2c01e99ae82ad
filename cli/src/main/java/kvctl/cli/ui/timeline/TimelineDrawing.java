package kvctl.cli.ui.timeline;

import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.List;
import kvctl.cli.core.monitor.EventText;
import kvctl.cli.core.monitor.FaultEventDeduplicator;
import kvctl.cli.core.monitor.LiveCluster.Happened;
import kvctl.cli.core.output.Color;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.output.TextWidth;
import kvctl.protocol.NodeSight.Event;
import kvctl.protocol.ShardMap;
import kvctl.text.Bytes;

/**
 * Renders cluster events for a terminal, with one column per node. If the terminal is too narrow for columns, each line
 * names its node instead.
 */
final class TimelineDrawing {
    private static final DateTimeFormatter TIME = DateTimeFormatter.ofPattern("HH:mm:ss.SSS");
    private static final int TIME_WIDTH = 12;
    private static final int GAP = 2;

    /** The minimum width of a node's column, in characters. */
    private static final int NARROWEST = 18;

    private static final int WIDEST = 38;

    private final Console console;
    private final ShardMap map;
    private final List<ShardMap.Group> groups;
    private final List<String> names;
    private final int width;
    private final boolean hasColumns;

    private final FaultEventDeduplicator faults = new FaultEventDeduplicator();

    private LocalDate day = LocalDate.now();
    private boolean begun;

    /**
     * Creates a renderer whose layout fits the terminal width.
     *
     * @param groups the groups whose events are shown; each of their nodes gets a column
     */
    TimelineDrawing(Console console, ShardMap map, List<ShardMap.Group> groups) {
        this.console = console;
        this.map = map;
        this.groups = groups;
        this.names = map.nodes().stream()
                .filter(node ->
                        groups.stream().anyMatch(group -> group.nodeIds().contains(node.nodeId())))
                .map(ShardMap.Node::name)
                .toList();
        int columns = console.columns();
        int room = (columns - TIME_WIDTH) / Math.max(1, names.size()) - GAP;
        this.hasColumns = room >= NARROWEST;
        this.width = hasColumns
                ? Math.min(room, WIDEST)
                : names.stream().mapToInt(String::length).max().orElse(0);
    }

    /** Renders the next batch of events as lines of text. The column header precedes the very first event. */
    List<String> draw(List<Happened> news) {
        List<String> lines = new ArrayList<>();
        for (Happened each : news) {
            Event event = each.event();
            if (EventText.isOfFault(event) && !faults.isFirst(each)) {
                continue;
            }
            if (!begun && hasColumns) {
                StringBuilder head = new StringBuilder(" ".repeat(TIME_WIDTH));
                names.forEach(name -> head.append(" ".repeat(GAP)).append(padded(name)));
                lines.add(console.paint(Color.BOLD, head.toString().stripTrailing()));
            }
            begun = true;
            ZonedDateTime at = Instant.ofEpochMilli(event.atMs()).atZone(ZoneId.systemDefault());
            if (!at.toLocalDate().equals(day)) {
                day = at.toLocalDate();
                lines.add(console.paint(Color.DIM, day.toString()));
            }
            lines.addAll(lines(each, console.paint(Color.DIM, TIME.format(at))));
        }
        return lines;
    }

    private List<String> lines(Happened each, String time) {
        Event event = each.event();
        String text = Bytes.toPrintable(Bytes.of(EventText.of(map, event)), false);
        if (EventText.isOfFault(event) || EventText.isRemark(event)) {
            // The text of a fault or a program warning already names its nodes.
            Color ink = EventText.isRemark(event) ? Color.RED : Color.YELLOW;
            return List.of(time + " ".repeat(GAP) + console.paint(ink, text));
        }
        if (groups.size() > 1 && !EventText.isOfNode(event)) {
            text = map.group(event.groupId()).name() + ": " + text;
        }
        Color ink = event.kind().equals("leads")
                ? Color.GREEN
                : event.kind().equals("steps-down")
                        ? Color.RED
                        : EventText.isOfNode(event) ? Color.YELLOW : Color.PLAIN;
        String name = map.nodeName(each.nodeId());
        int column = names.indexOf(name);
        if (!hasColumns || column < 0) {
            return List.of(time + " ".repeat(GAP) + padded(name) + " ".repeat(GAP) + console.paint(ink, text));
        }
        String before = " ".repeat(column * (width + GAP) + GAP);
        List<String> lines = new ArrayList<>();
        for (String part : TextWidth.wrapped(text, width)) {
            lines.add((lines.isEmpty() ? time : " ".repeat(TIME_WIDTH)) + before + console.paint(ink, part));
        }
        return lines;
    }

    private String padded(String name) {
        return name + " ".repeat(Math.max(0, width - name.length()));
    }
}
