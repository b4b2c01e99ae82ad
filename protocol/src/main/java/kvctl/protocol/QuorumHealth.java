package kvctl.protocol;

import java.util.Collection;
import java.util.List;
import java.util.Map;

/**
 * What a group can still decide, by what its nodes say at one moment. Whether one certain node can be taken away for good is asked
 * more strictly, by {@code kvctl.cli.command.node.RemovalSafetyCheck}: the others must have all that it has.
 *
 * @param leaderId 0: no node leads it
 * @param together members that vote, follow the leader and reach it, itself counted; without one the most that reach each other
 * @param members how many there are
 * @param needed how many of them must be together
 * @param isUntold its nodes run a program that says nothing of roles, so nobody knows what it can decide
 */
public record QuorumHealth(int leaderId, int together, int members, int needed, boolean isUntold) {
    /** The size of the smallest group that can lose a node. */
    public static final int FEWEST_THAT_SPARE_ONE = 3;

    /**
     * @param voices of its replicas that answer, by node id
     * @param faults rules that are in force
     */
    public static QuorumHealth of(
            ShardMap.Group group, Map<Integer, ? extends Voice> voices, Collection<Fault> faults) {
        Integer leader = Voice.leader(voices);
        List<Integer> able = group.nodeIds().stream()
                .filter(id ->
                        voices.containsKey(id) && Role.of(voices.get(id).role()).votes())
                .toList();
        int together = leader == null
                ? mostTogether(faults, able)
                : (int) able.stream()
                        .filter(id -> voices.get(id).leaderId() == leader && !part(faults, leader, id))
                        .count();
        return new QuorumHealth(
                leader == null ? 0 : leader,
                together,
                group.nodeIds().size(),
                leader != null && voices.get(leader).term() == 0
                        ? 1
                        : group.majority(), // Not elected, as Redis' master.
                areUntold(voices.values()));
    }

    /** The most of these nodes that one of them reaches, itself counted. */
    public static int mostTogether(Collection<Fault> rules, Collection<Integer> nodeIds) {
        return nodeIds.stream()
                .mapToInt(a ->
                        (int) nodeIds.stream().filter(b -> !part(rules, a, b)).count())
                .max()
                .orElse(0);
    }

    /** The two nodes can't talk to each other, though they may not have noticed yet. */
    private static boolean part(Collection<Fault> rules, int a, int b) {
        return rules.stream().anyMatch(rule -> rule.parts(a, b));
    }

    /** Some replicas answer, and all of them are programs that say nothing of roles. */
    public static boolean areUntold(Collection<? extends Voice> voices) {
        return !voices.isEmpty() && voices.stream().allMatch(voice -> voice.is(Role.UNTOLD));
    }

    /** How many more nodes it can lose before its writes wait. Below 0: so many must come back. */
    public int spare() {
        return together - needed;
    }

    /** It takes writes. */
    public boolean isServing() {
        return leaderId != 0 && spare() >= 0;
    }
}
