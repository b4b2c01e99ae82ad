package kvctl.cli.core.monitor;

import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import kvctl.node.external.LoggedMessage;

/**
 * Which messages somebody wants to see.
 *
 * @param nodes names of all nodes of the cluster
 * @param lanes of which one sends or receives the message; empty: any
 * @param types empty: any
 */
public record MessageFilter(List<String> nodes, Set<String> lanes, Set<String> types)
        implements Predicate<LoggedMessage> {
    public static final String CLIENTS = "clients";
    public static final String SERVICES = "services";

    /** The column of a sender or receiver: its own for a node, {@link #CLIENTS}, or {@link #SERVICES} for any other name. */
    public static String lane(List<String> nodes, String name) {
        return nodes.contains(name) ? name : LoggedMessage.isClient(name) ? CLIENTS : SERVICES;
    }

    @Override
    public boolean test(LoggedMessage message) {
        return (types.isEmpty() || types.contains(message.type()))
                && (lanes.isEmpty()
                        || lanes.contains(lane(nodes, message.from()))
                        || lanes.contains(lane(nodes, message.to())));
    }
}
