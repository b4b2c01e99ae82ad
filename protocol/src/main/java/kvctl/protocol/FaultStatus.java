package kvctl.protocol;

import java.util.List;

/**
 * The status of an injected fault that is active on a node.
 *
 * @param id the id chosen by the client that injected the fault; the same id may cover rules on several nodes
 * @param description the client's description of the requested fault; may be empty
 * @param seed the seed of the fault's random number generator
 * @param ageMs the time since this node received the fault
 * @param leftMs the time until the fault heals automatically, or 0 if it lasts until it is healed explicitly
 * @param rules the rules that this node takes part in enforcing
 */
public record FaultStatus(String id, String description, long seed, long ageMs, long leftMs, List<Rule> rules) {
    /** The prefix of the ids of entries that only reserve a fault id. A node neither enforces nor shows them. */
    @Internal
    public static final String RESERVATION_PREFIX = "kvctl-reservation.";

    /**
     * One rule of an active fault, with its counters on this node.
     *
     * @param hits the number of messages, stream chunks or disk syncs that the rule has been applied to
     * @param lost the number of those hits that were dropped because the buffer for delayed messages was full
     */
    public record Rule(Fault fault, long hits, long lost) {}

    /**
     * Returns how often the rules of this fault have been applied on this node, in total, to messages, stream chunks or
     * disk syncs.
     */
    public long hits() {
        return rules.stream().mapToLong(Rule::hits).sum();
    }
}
