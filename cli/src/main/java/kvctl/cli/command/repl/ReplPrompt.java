package kvctl.cli.command.repl;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import kvctl.cli.core.monitor.NodeState;
import kvctl.cli.core.output.Color;
import kvctl.cli.core.syntax.CliText;
import kvctl.cluster.view.ClusterView;
import kvctl.cluster.view.WipedNodeDetector;
import kvctl.protocol.QuorumHealth;
import kvctl.protocol.ShardMap;
import org.jspecify.annotations.Nullable;

/** Renders the REPL's prompt from the latest poll result. It never sends a request to the cluster. */
final class ReplPrompt {
    private static final long STALE_AFTER_MS = 3_000;

    /** A longer list of names is replaced by a count, to leave space for the command. */
    private static final int MAX_NAME_LIST_LENGTH = 12;

    private ReplPrompt() {}

    /**
     * Renders the prompt as plain text. If the template has no {@code {status}}, a leading {@code ~} indicates that the
     * poll result is stale.
     *
     * @param pattern the prompt template; see {@link ReplSettings#DEFAULT_PROMPT}
     */
    static String renderPlain(ReplClusterPoller.PollResult result, String pattern) {
        ClusterView view = result.view();
        String name = result.name();
        if (name == null) {
            return "(not connected)> ";
        }
        if (view == null || view.upNodeCount() == 0) {
            return name + " (not connected)> ";
        }
        int down = view.nodes().size() - view.upNodeCount();
        int served = view.servedShardCount();
        int shards = view.map().shardGroups().length;
        int faults = view.faultIds().size();
        String problems = (served < shards ? " NO-QUORUM" : down > 0 ? " !" + down : "")
                + (faults > 0 ? " faults:" + faults : "");
        String text = pattern.replace("{cluster}", name)
                .replace("{up}", Integer.toString(view.upNodeCount()))
                .replace("{nodes}", Integer.toString(view.nodes().size()))
                .replace("{served}", Integer.toString(served))
                .replace("{shards}", Integer.toString(shards))
                .replace("{problems}", problems)
                .replace("{status}", formatStatus(view, result.ageMs()));
        return (result.ageMs() > STALE_AFTER_MS && !pattern.contains("{status}") ? "~" : "") + text;
    }

    /**
     * Returns the cluster's problems in parentheses, or an empty string if it has none. {@code PastedPromptDetector}
     * recognizes a pasted prompt by the last word, so it must know every word that can come last.
     */
    private static String formatStatus(ClusterView view, long ageMs) {
        Map<String, List<String>> nodesByProblem = new LinkedHashMap<>();
        for (ClusterView.Node node : view.nodes()) {
            String problem = findNodeProblem(node);
            if (problem != null) {
                nodesByProblem
                        .computeIfAbsent(problem, key -> new ArrayList<>())
                        .add(node.info().name());
            }
        }
        List<String> problems = new ArrayList<>();
        nodesByProblem.forEach((problem, names) -> problems.add(formatNames(names, "node") + " " + problem));
        Map<String, List<String>> groupsByProblem = new LinkedHashMap<>();
        for (ShardMap.Group group : view.groups()) {
            String problem = findGroupProblem(view, group);
            if (problem != null) {
                groupsByProblem
                        .computeIfAbsent(problem, key -> new ArrayList<>())
                        .add(group.name());
            }
        }
        groupsByProblem.forEach((problem, names) -> problems.add(
                names.size() == view.groups().size()
                        ? "no " + problem
                        : formatNames(names, "group") + " without " + problem));
        int unassigned = (int) Arrays.stream(view.map().shardGroups())
                .filter(groupId -> groupId == ShardMap.NO_GROUP)
                .count();
        if (unassigned > 0) {
            problems.add(CliText.formatCount(unassigned, "shard") + " unassigned");
        }
        if (!view.faultIds().isEmpty()) {
            problems.add(CliText.formatCount(view.faultIds().size(), "fault"));
        }
        if (ageMs > STALE_AFTER_MS) {
            problems.add("status is stale");
        }
        return problems.isEmpty() ? "" : " (" + String.join(", ", problems) + ")";
    }

    private static @Nullable String findNodeProblem(ClusterView.Node node) {
        if (!node.isUp()) {
            return NodeState.ofFailure(node.problem()) == NodeState.DOWN ? "down" : "not responding";
        }
        return WipedNodeDetector.isWiped(node.status())
                ? "wiped"
                : node.status().store().isFull() ? "full" : null;
    }

    /** Returns what the group is missing to accept writes, "leader" or "majority", or null if it accepts them. */
    private static @Nullable String findGroupProblem(ClusterView view, ShardMap.Group group) {
        QuorumHealth quorum = view.quorumHealth(group);
        if (quorum.rolesUnknown() || quorum.isServing()) {
            return null;
        } else if (quorum.leaderId() == 0) {
            return quorum.tolerableFailures() < 0 ? "majority" : "leader";
        }
        // While replicas move, the shard map lists the new members, but the leader still commits with the old ones.
        return view.partitioningFaults(group, false).isEmpty() ? null : "majority";
    }

    private static String formatNames(List<String> names, String noun) {
        String list = String.join(" ", names);
        return list.length() <= MAX_NAME_LIST_LENGTH ? list : CliText.formatCount(names.size(), noun);
    }

    /** Renders the prompt with ANSI colours. */
    static String renderColored(ReplClusterPoller.PollResult result, String pattern) {
        String text = renderPlain(result, pattern);
        text = text.replace("NO-QUORUM", Color.RED.apply("NO-QUORUM"))
                .replace("(not connected)", Color.YELLOW.apply("(not connected)"));
        int down = result.view() == null
                ? 0
                : result.view().nodes().size() - result.view().upNodeCount();
        if (down > 0) {
            text = text.replace(" !" + down, " " + Color.YELLOW.apply("!" + down));
        }
        String status = result.view() == null
                ? ""
                : formatStatus(result.view(), result.ageMs()).strip();
        if (!status.isEmpty()) {
            boolean isServing =
                    result.view().servedShardCount() == result.view().map().shardGroups().length;
            text = text.replace(status, (isServing ? Color.YELLOW : Color.RED).apply(status));
        }
        String name = result.name();
        return name != null && text.startsWith(name) ? Color.BOLD.apply(name) + text.substring(name.length()) : text;
    }
}
