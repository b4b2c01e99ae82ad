package kvctl.cli.ui.timeline;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import kvctl.cli.core.monitor.EntryTexts;
import kvctl.cli.core.monitor.GroupLogs;
import kvctl.cli.core.monitor.NodePollResult;
import kvctl.cli.core.output.Color;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.output.TextWidth;
import kvctl.protocol.NodeSight.Replica;
import kvctl.protocol.QuorumHealth;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;

/** Renders the Raft logs of one group for a terminal, with a row for each node and a cell for each entry. */
final class LogDrawing {
    private static final int ROLE_WIDTH = 26;
    private static final int CONTENTS = 5;

    private final Console console;
    private final ShardMap map;
    private final ShardMap.Group group;
    private final Integer count;
    private final EntryTexts texts;

    /** Maps each symbol used in the rendered logs to its explanation. */
    private final Map<String, String> legend = new LinkedHashMap<>();

    /**
     * Creates a renderer for the logs of one group.
     *
     * @param count the number of entries to show, or null for as many as fit the terminal width
     */
    LogDrawing(Console console, ShardMap map, ShardMap.Group group, Integer count, EntryTexts texts) {
        this.console = console;
        this.map = map;
        this.group = group;
        this.count = count;
        this.texts = texts;
    }

    /**
     * Renders the logs as lines of text.
     *
     * @param selectedNodes the names of the nodes to show
     */
    List<String> draw(Map<ShardMap.Node, NodePollResult> looks, List<String> wanted) {
        List<String> lines = new ArrayList<>();
        GroupLogs logs = LogCommand.logs(group, looks);
        long last = 0;
        int names = 0;
        for (Map.Entry<ShardMap.Node, NodePollResult> each : looks.entrySet()) {
            Replica replica = each.getValue().replica(group.groupId());
            if (replica != null && isDrawn(each.getKey(), wanted) && !tellsNoEntries(replica)) {
                last = Math.max(last, replica.lastIndex());
            }
            names = Math.max(names, each.getKey().name().length());
        }
        int width = Math.max(3, Long.toString(last).length()) + 2;
        int columns = console.columns();
        int room = Math.max(1, (columns - names - ROLE_WIDTH) / width);
        long first = Math.max(1, last - (count == null ? room : count) + 1);

        if (isUntold(looks)) {
            return List.of(
                    console.paint(Color.BOLD, group.name()) + ": the program tells no roles and no logs",
                    console.paint(Color.DIM, "kvctl timeline --messages shows what its nodes send"));
        }
        lines.add(console.paint(Color.BOLD, group.name()) + ": " + headline(logs));
        StringBuilder head = new StringBuilder(" ".repeat(names));
        for (long index = first; index <= last; index++) {
            head.append(right(Long.toString(index), width));
        }
        if (last > 0) {
            lines.add(console.paint(Color.DIM, head.toString()));
        }
        for (Map.Entry<ShardMap.Node, NodePollResult> each : looks.entrySet()) {
            if (isDrawn(each.getKey(), wanted)) {
                String name = each.getKey().name();
                String row = row(each.getValue(), logs, first, last, width);
                lines.add(name + " ".repeat(names - name.length()) + row);
            }
        }
        lines.addAll(contents(looks, wanted, first, last));
        List<String> meanings = new ArrayList<>(List.of("each entry is shown by its term"));
        meanings.addAll(legend.values());
        lines.add(console.paint(Color.DIM, String.join("; ", meanings)));
        return lines;
    }

    /**
     * Lists the contents of the last few displayed entries, one line per index, because a cell is too narrow to show
     * them.
     */
    private List<String> contents(
            Map<ShardMap.Node, NodePollResult> looks, List<String> wanted, long first, long last) {
        List<String> lines = new ArrayList<>();
        for (long index = Math.max(first, last - CONTENTS + 1); index <= last; index++) {
            Map<Long, String> byTerm = new TreeMap<>();
            for (Map.Entry<ShardMap.Node, NodePollResult> each : looks.entrySet()) {
                Replica replica = each.getValue().replica(group.groupId());
                String text = replica == null || !isDrawn(each.getKey(), wanted) ? null : texts.of(replica, index);
                if (text != null) {
                    byTerm.put(replica.termAt(index), text + " (term " + replica.termAt(index) + ")");
                }
            }
            if (!byTerm.isEmpty()) {
                String line = "entry " + index + ": " + String.join(", or ", byTerm.values());
                lines.add(TextWidth.cut(line, console.columns() - 1));
            }
        }
        return lines;
    }

    private boolean isUntold(Map<ShardMap.Node, NodePollResult> looks) {
        return QuorumHealth.allRolesUnknown(looks.values().stream()
                .map(look -> look.replica(group.groupId()))
                .filter(Objects::nonNull)
                .toList());
    }

    /**
     * Returns whether the replica is an external program that reports no entries, either because its log is empty or
     * because it does not expose its log.
     */
    private boolean tellsNoEntries(Replica replica) {
        return map.isOfPrograms() && replica.stretches().isEmpty();
    }

    private boolean isDrawn(ShardMap.Node place, List<String> wanted) {
        return group.nodeIds().contains(place.nodeId()) && wanted.contains(place.name());
    }

    private String headline(GroupLogs logs) {
        String committed = "committed up to " + logs.committed();
        if (logs.surest() == null) {
            return "no replica responds";
        }
        if (logs.leader() == null) {
            return "no leader, " + committed;
        }
        String leader = map.nodeName(logs.leader().leaderId());
        return leader + " leads in term " + logs.leader().term() + ", " + committed;
    }

    private String row(NodePollResult look, GroupLogs logs, long first, long last, int width) {
        Replica replica = look.replica(group.groupId());
        if (replica == null) {
            String why = look.sight() != null ? "has no replica yet" : look.isSilent() ? "does not respond" : "is down";
            return "  " + console.paint(Color.RED, why);
        }
        if (look.older()) {
            return "  " + replica.role() + ", ends at entry " + replica.lastIndex() + " (an older release: no details)";
        }
        String state = replica.role()
                + (logs.leader() != null && replica.term() < logs.leader().term() ? ", term " + replica.term() : "");
        if (tellsNoEntries(replica)) {
            return replica.is(Role.UNTOLD) ? "  tells no role and no log" : "  " + state + ", tells no entries";
        }
        if (replica.lastIndex() < first) {
            return "  " + state + ", ends at entry " + replica.lastIndex();
        }
        long committed = logs.committed(replica);
        long lostFrom = logs.lostFrom(replica);
        // Shift by one column, so that terms align with the indexes and symbols follow them.
        StringBuilder row = new StringBuilder(" ");
        for (long index = first; index <= last; index++) {
            String cell = "";
            Color ink = Color.PLAIN;
            if (index < replica.firstIndex()) {
                cell = mark("", "=", "= in the snapshot");
                ink = Color.DIM;
            } else if (index <= replica.lastIndex()) {
                String term = Long.toString(replica.termAt(index));
                if (lostFrom != 0 && index >= lostFrom) {
                    cell = mark(term, "x", "x will be overwritten");
                    ink = Color.RED;
                } else if (index > committed) {
                    cell = mark(term, "?", "? not committed");
                    ink = Color.YELLOW;
                } else {
                    cell = term + " ";
                }
            }
            row.append(" ".repeat(Math.max(0, width - cell.length()))).append(console.paint(ink, cell));
        }
        return row + "  " + state;
    }

    private String mark(String term, String mark, String meaning) {
        legend.putIfAbsent(mark, meaning);
        return term + mark;
    }

    private static String right(String text, int width) {
        return " ".repeat(Math.max(1, width - text.length())) + text;
    }
}
