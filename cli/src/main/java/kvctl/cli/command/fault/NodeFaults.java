package kvctl.cli.command.fault;

import java.util.Collection;
import kvctl.protocol.Fault;

/** Decides which faults belong to a node. */
public final class NodeFaults {
    private NodeFaults() {}

    /**
     * Returns whether a fault is one of a node's own, which {@code heal NODE} removes. A fault on several links of one
     * other node, such as its isolation, belongs to that node alone.
     */
    public static boolean isFaultOf(int nodeId, Collection<Fault> rules) {
        return rules.stream().anyMatch(rule -> rule.concerns(nodeId))
                && (rules.stream().allMatch(rule -> rule.concerns(nodeId))
                        || !(rules.iterator().next() instanceof Fault.OfLink link)
                        || !rules.stream().allMatch(rule -> rule.concerns(link.from()))
                                && !rules.stream().allMatch(rule -> rule.concerns(link.to())));
    }
}
