package kvctl.views.timeline;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import kvctl.node.kv.command.EntryOutcome;
import kvctl.node.kv.command.LogCommandFormatter;
import kvctl.ops.diagnosis.DiagnosisText;
import kvctl.ops.monitor.ClusterSnapshot;
import kvctl.ops.monitor.RaftEntrySummaryLookup;
import kvctl.ops.monitor.ReplicaLogComparison;
import kvctl.ops.output.Color;
import kvctl.ops.output.Console;
import kvctl.ops.output.ResultOutput;
import kvctl.ops.output.TextWidth;
import kvctl.protocol.NodeDiagnostics.Replica;
import kvctl.protocol.ReplicaState;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;
import kvctl.text.Suggestion;
import kvctl.text.Text;
import org.jspecify.annotations.Nullable;

/** Renders the Raft logs of one group for a terminal, with a row for each node and a cell for each entry. */
final class RaftLogRenderer {
    private static final int ROLE_WIDTH = 26;
    private static final int MAX_CONTENT_LINES = 5;

    private final ResultOutput out;
    private final Console console;
    private final ClusterSnapshot snapshot;
    private final ShardMap map;
    private final ShardMap.Group group;
    private final @Nullable Integer count;
    private final RaftEntrySummaryLookup texts;

    /** The legend, which maps each symbol used in the rendered Raft logs to its explanation. */
    private final Map<String, String> legend = new LinkedHashMap<>();

    /**
     * Creates a renderer for the Raft logs of one group.
     *
     * @param count the number of entries to show, or null for as many as fit the terminal width
     */
    RaftLogRenderer(ResultOutput out, ClusterSnapshot snapshot, ShardMap.Group group, @Nullable Integer count) {
        this.out = out;
        this.console = out.console();
        this.snapshot = snapshot;
        this.map = snapshot.map();
        this.group = group;
        this.count = count;
        this.texts = snapshot.entryTexts();
    }

    /**
     * Renders the logs as lines of text.
     *
     * @param selectedNodes the names of the nodes to show
     */
    List<String> render(List<String> selectedNodes) {
        List<String> lines = new ArrayList<>();
        ReplicaLogComparison logs = snapshot.compareLogs(group.groupId());
        long last = 0;
        int nameWidth = 0;
        for (ShardMap.Node node : map.nodes()) {
            Replica replica = snapshot.node(node.nodeId()).replica(group.groupId());
            if (replica != null && isNodeShown(node, selectedNodes) && !isExternalProgramWithoutEntries(replica)) {
                last = Math.max(last, replica.lastIndex());
            }
            nameWidth = Math.max(nameWidth, node.name().length());
        }
        int width = Math.max(3, Long.toString(last).length()) + 2;
        int columns = console.widthOrDefault();
        int maxCells = Math.max(1, (columns - nameWidth - ROLE_WIDTH) / width);
        long first = Math.max(1, last - (count == null ? maxCells : count) + 1);

        if (ReplicaState.areAllRolesUnknown(snapshot.replicas(group.groupId()).values())) {
            return List.of(
                    console.colorize(Color.BOLD, group.name()) + ": the program reports no roles and no logs",
                    console.colorize(
                            Color.DIM,
                            out.formatHint(
                                    Text.of(Suggestion.of("timeline --messages"), " shows what its nodes send"))));
        }
        lines.add(console.colorize(Color.BOLD, group.name()) + ": " + formatHeadline(logs));
        StringBuilder header = new StringBuilder(" ".repeat(nameWidth));
        for (long index = first; index <= last; index++) {
            header.append(alignRight(Long.toString(index), width));
        }
        if (last > 0) {
            lines.add(console.colorize(Color.DIM, header.toString()));
        }
        for (ShardMap.Node node : map.nodes()) {
            if (isNodeShown(node, selectedNodes)) {
                String name = node.name();
                String row = renderNodeRow(snapshot.node(node.nodeId()), logs, first, last, width);
                lines.add(name + " ".repeat(nameWidth - name.length()) + row);
            }
        }
        lines.addAll(renderEntryContents(selectedNodes, first, last));
        List<String> meanings = new ArrayList<>(List.of("each entry is shown by its term"));
        meanings.addAll(legend.values());
        String oneLine = String.join("; ", meanings);
        (oneLine.length() <= columns ? List.of(oneLine) : List.of(meanings.get(0), String.join("; ", legend.values())))
                .forEach(line -> lines.add(console.colorize(Color.DIM, line)));
        return lines;
    }

    /**
     * Lists the contents of the last few displayed entries, one line per index, because a cell is too narrow to show
     * them.
     */
    private List<String> renderEntryContents(List<String> selectedNodes, long first, long last) {
        List<String> lines = new ArrayList<>();
        for (long index = Math.max(first, last - MAX_CONTENT_LINES + 1); index <= last; index++) {
            Map<Long, String> byTerm = new TreeMap<>();
            for (ShardMap.Node node : map.nodes()) {
                Replica replica = snapshot.node(node.nodeId()).replica(group.groupId());
                String text =
                        replica == null || !isNodeShown(node, selectedNodes) ? null : texts.textAt(replica, index);
                if (text != null) {
                    long term = replica.termAt(index);
                    byTerm.put(term, LogCommandFormatter.withoutRequestId(text) + " (term " + term + ")");
                }
            }
            if (!byTerm.isEmpty()) {
                String line = "entry " + index + ": " + String.join(", or ", byTerm.values());
                lines.add(TextWidth.truncate(line, console.widthOrDefault() - 1));
            }
        }
        return lines;
    }

    /**
     * Returns whether the replica is an external program that reports no entries, either because its log is empty or
     * because it does not expose its log.
     */
    private boolean isExternalProgramWithoutEntries(Replica replica) {
        return map.isOfPrograms() && replica.termRanges().isEmpty();
    }

    private boolean isNodeShown(ShardMap.Node node, List<String> selectedNodes) {
        return group.nodeIds().contains(node.nodeId()) && selectedNodes.contains(node.name());
    }

    private String formatHeadline(ReplicaLogComparison logs) {
        String committed = "committed up to " + logs.commitIndex();
        if (logs.reports().isEmpty()) {
            return "no replica responds";
        }
        if (logs.leader() == null) {
            return "no leader, " + committed;
        }
        String leader = map.nodeName(logs.leader().leaderId());
        if (logs.leader().term() < logs.highestTerm()) {
            return leader + " still acts as leader of term " + logs.leader().term() + ", but term " + logs.highestTerm()
                    + " has begun; " + committed;
        }
        return leader + " is leader in term " + logs.leader().term() + ", " + committed;
    }

    private String renderNodeRow(
            ClusterSnapshot.ObservedNode node, ReplicaLogComparison logs, long first, long last, int width) {
        Replica replica = node.replica(group.groupId());
        if (replica == null) {
            String reason = switch (node.state()) {
                case UP -> "has no replica yet";
                case SILENT -> "is not responding";
                default -> "is down";
            };
            return "  " + console.colorize(Color.RED, reason);
        }
        String state = DiagnosisText.roleWord(replica.role())
                + (replica.term() < logs.highestTerm() ? ", term " + replica.term() : "");
        if (isExternalProgramWithoutEntries(replica)) {
            return replica.is(Role.UNTOLD) ? "  reports no role and no log" : "  " + state + ", reports no entries";
        }
        if (replica.lastIndex() < first) {
            return "  " + state + ", ends at entry " + replica.lastIndex();
        }
        long committed = logs.lastCommittedIndex(replica);
        long lostFrom = logs.firstOverwrittenIndex(replica);
        // Shift the row by one column, so that each entry's term aligns with its index in the header and its status
        // symbol comes after it.
        StringBuilder row = new StringBuilder(" ");
        for (long index = first; index <= last; index++) {
            String cell = "";
            Color color = Color.PLAIN;
            if (index < replica.firstIndex()) {
                cell = formatCellAndUpdateLegend("", "=", "= in the snapshot");
                color = Color.DIM;
            } else if (index <= replica.lastIndex()) {
                String term = Long.toString(replica.termAt(index));
                if (lostFrom != 0 && index >= lostFrom) {
                    cell = formatCellAndUpdateLegend(term, "x", "x will be overwritten");
                    color = Color.RED;
                } else if (index > committed) {
                    cell = formatCellAndUpdateLegend(term, "?", "? not known to be committed");
                    color = Color.YELLOW;
                } else if (LogCommandFormatter.outcomeOf(texts.textAt(replica, index)) != EntryOutcome.CHANGED) {
                    cell = formatCellAndUpdateLegend(term, "-", "- changed nothing");
                    color = Color.DIM;
                } else {
                    cell = term + " ";
                }
            }
            row.append(" ".repeat(Math.max(0, width - cell.length()))).append(console.colorize(color, cell));
        }
        return row + "  " + state;
    }

    private String formatCellAndUpdateLegend(String term, String symbol, String meaning) {
        legend.putIfAbsent(symbol, meaning);
        return term + symbol;
    }

    private static String alignRight(String text, int width) {
        return " ".repeat(Math.max(1, width - text.length())) + text;
    }
}
