package kvctl.cli.command.fault;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import kvctl.cli.core.options.NodeResolver;
import kvctl.cluster.RunningFaults.Answer;
import kvctl.protocol.Fault;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/**
 * The active faults of a cluster, merged from the reports of the individual nodes.
 *
 * @param unresponsive the nodes that did not respond, for any reason
 * @param paused the unresponsive nodes that timed out instead of being unreachable, and so may still have faults
 */
record FaultList(List<Item> items, List<String> silent, List<String> paused) {
    /**
     * One active fault, aggregated over all nodes that enforce it.
     *
     * @param command the command that reproduces the fault
     * @param remainingMs the time until the fault expires, or 0 if it does not expire
     * @param hits the number of messages and syncs affected, summed over all nodes
     * @param nodes the nodes that enforce the fault
     * @param rules the distinct rules from all nodes
     */
    record Item(String id, String text, long ageMs, long leftMs, long hits, List<String> nodes, Set<Fault> rules) {}

    static FaultList of(NodeResolver places) {
        Map<String, List<FaultStatus>> byId = new LinkedHashMap<>();
        Map<String, List<String>> nodes = new LinkedHashMap<>();
        List<String> silent = new ArrayList<>();
        List<String> paused = new ArrayList<>();
        for (Answer answer : places.faults().askAll(new Request.ListFaults())) {
            if (answer.response() instanceof Response.FaultsReply reply) {
                for (FaultStatus fault : reply.faults()) {
                    byId.computeIfAbsent(fault.id(), id -> new ArrayList<>()).add(fault);
                    nodes.computeIfAbsent(fault.id(), id -> new ArrayList<>()).add(answer.node());
                }
            } else if (answer.isSilent()) {
                silent.add(answer.node());
                if (answer.mayStillEnforce()) {
                    paused.add(answer.node());
                }
            }
        }
        List<Item> items = new ArrayList<>();
        byId.forEach((id, parts) -> items.add(item(id, parts, nodes.get(id))));
        items.sort((a, b) -> Long.compare(b.ageMs(), a.ageMs()));
        return new FaultList(items, silent, paused);
    }

    /** Creates the error reported when nodes timed out, so that it is unknown which faults they still enforce. */
    static UserException incomplete(List<String> silent, String again) {
        boolean one = silent.size() == 1;
        return new UserException(
                ExitCode.UNREACHABLE,
                String.join(", ", silent) + (one ? " does" : " do") + " not respond and may still have faults.",
                "kvctl resume all; " + again);
    }

    private static Item item(String id, List<FaultStatus> parts, List<String> nodes) {
        Set<Fault> rules = new LinkedHashSet<>();
        parts.forEach(part -> part.rules().forEach(rule -> rules.add(rule.fault())));
        return new Item(
                id,
                parts.get(0).description(),
                parts.stream().mapToLong(FaultStatus::ageMs).max().orElse(0),
                parts.stream().mapToLong(FaultStatus::leftMs).max().orElse(0),
                parts.stream().mapToLong(FaultStatus::hits).sum(),
                nodes,
                rules);
    }
}
