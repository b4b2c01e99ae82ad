package kvctl.cluster;

import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.ToIntFunction;
import java.util.stream.Collectors;
import kvctl.protocol.Fault;

/**
 * The specification of a fault to inject with {@link Cluster#make}. It is thread-safe if {@code rules} is not modified.
 *
 * @param text the command that injects the fault, for display to users
 * @param rules the rules that define how the affected nodes and links behave while the fault is active
 */
public record FaultSpec(String text, List<Fault> rules) {
    /**
     * The set of all network links between the nodes in {@code some} and the nodes in {@code others}, in both
     * directions.
     */
    public record Links(Collection<String> some, Collection<String> others) {
        private String toCommandArguments() {
            String one = String.join(",", some);
            String other = String.join(",", others);
            String forward = "'" + one + ">" + other + "'";
            return one.equals(other) ? forward : forward + " '" + other + ">" + one + "'";
        }
    }

    /** Creates the fault rule for one directed link, given the ids of its source and destination nodes. */
    public interface Rule {
        /** Returns the rule for the link from node {@code from} to node {@code to}. */
        Fault of(int from, int to);
    }

    /**
     * Creates a fault that applies the same rule to all of the given links, in both directions.
     *
     * @param verb the name of the command that injects the fault, such as {@code cut}
     * @param amount the text that follows the links in that command, such as a delay; may be empty
     * @param ids maps node names to node ids
     */
    public static FaultSpec of(String verb, List<Links> links, String amount, Rule rule, ToIntFunction<String> ids) {
        Set<Fault> rules = new LinkedHashSet<>();
        for (Links each : links) {
            for (String one : each.some) {
                for (String other : each.others) {
                    if (!one.equals(other)) {
                        rules.add(rule.of(ids.applyAsInt(one), ids.applyAsInt(other)));
                        rules.add(rule.of(ids.applyAsInt(other), ids.applyAsInt(one)));
                    }
                }
            }
        }
        String linkArgs = links.stream().map(Links::toCommandArguments).collect(Collectors.joining(" "));
        return new FaultSpec((verb + " " + linkArgs + " " + amount).strip(), List.copyOf(rules));
    }
}
