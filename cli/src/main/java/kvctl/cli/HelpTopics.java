package kvctl.cli;

import java.util.Map;
import kvctl.cli.core.shell.Shell;

/**
 * The help topics that are not commands: the meaning of the REPL prompt, and a few basic terms from
 * {@code cli/docs/glossary.md}.
 */
final class HelpTopics {
    static final Map<String, String> GLOSSARY_TERMS = Map.of(
            "node", "one server process of a cluster, with its own data directory",
            "shard", "a subset of the keys; a key always belongs to the same shard",
            "hash",
                    "a number computed from a key, which determines its shard. If the key contains a hash tag, as in {ann}:age, only the tag is hashed",
            "group", "the nodes that store copies of the same shards and agree on every write",
            "replica", "a node's copy of the data of one group",
            "leader", "the replica that accepts the writes of its group and sends them to the others, the followers",
            "majority", "more than half of a group's replicas: two of three, three of five. Also called a quorum",
            "term", "a period with at most one leader. Each election starts a new term with a higher number",
            "controller", "the group that stores the list of nodes and the assignment of shards to groups");

    private static final String PROMPT_LEGEND = """
            demo>                      connected to the cluster demo, and all is well
            demo (n1 down)>            the node n1 is not running
            demo (n1 not responding)>  n1 is paused, overloaded or unreachable
            demo (g1 without leader)>  writes to g1 wait until it has elected a leader
            demo (no majority)>        writes wait until more nodes can reach each other
            demo (2 faults)>           2 injected faults are active; 'faults' lists them
            demo (status is stale)>    this status is more than 3 seconds old""";

    private HelpTopics() {}

    /**
     * Prints the help text for a topic. A glossary term may be given in the plural.
     *
     * @return false if the topic is unknown
     */
    static boolean printTopic(Shell shell, String topic) {
        if (topic.equals("prompt")) {
            shell.console().println(PROMPT_LEGEND);
            return true;
        }
        String singular = topic.endsWith("s") ? topic.substring(0, topic.length() - 1) : topic;
        if (!GLOSSARY_TERMS.containsKey(singular)) {
            return false;
        }
        shell.console().println(singular + ": " + GLOSSARY_TERMS.get(singular) + ".");
        shell.console().println(shell.formatHint("See also 'kvctl status', 'kvctl shards' and 'kvctl help nodes'."));
        return true;
    }
}
