package kvctl.cluster;

import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import kvctl.protocol.Fault;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.text.UserException;

/** A fault that breaks nothing: all clocks run slower and all messages take a while, so that people can follow an election. */
public final class SlowMotion {
    /** Its id among the faults. There is one at most. */
    public static final String ID = "slow";

    public static final int FACTOR_MOST = 1000;

    private static final int DELAY_MS = 150;
    private static final int PERMILLE = 1000;

    private SlowMotion() {}

    /** The factor that a word means: a number, on or off. @throws UserException if it means none */
    public static int factor(String word) {
        String number = word.equals("off") ? "1" : word.equals("on") ? "10" : word.replaceFirst("[x×]$", "");
        int factor = number.matches("[0-9]{1,4}") ? Integer.parseInt(number) : 0;
        if (factor < 1 || factor > FACTOR_MOST) {
            throw UserException.usage(
                    "The factor must be a whole number from 1 to 1000, or off, not '" + word + "'.", "kvctl slow 10");
        }
        return factor;
    }

    /** How many times slower the clocks run; 1 without slow motion. */
    public static int factor(Collection<FaultStatus> faults) {
        return faults.stream()
                .filter(fault -> fault.id().equals(ID))
                .mapToInt(fault -> factorOf(fault.description()))
                .max()
                .orElse(1);
    }

    private static int factorOf(String description) {
        return description.matches(ID + " [1-9][0-9]{0,3}")
                ? Integer.parseInt(description.substring(ID.length() + 1))
                : 1;
    }

    /**
     * Sets the speed of all nodes that answer.
     *
     * @param factor 1 ends slow motion
     */
    public static void set(RunningFaults faults, int factor) {
        if (factor == 1) {
            faults.heal(List.of(ID));
            return;
        }
        List<Integer> nodeIds = faults.askAll(new Request.ListFaults()).stream()
                .filter(answer -> !answer.isSilent())
                .map(answer -> faults.id(answer.node()))
                .toList();
        faults.tell(ID, new FaultSpec(ID + " " + factor, rules(nodeIds, factor)), 0, 0);
    }

    /** The clocks of these nodes, and the links between them. */
    public static List<Fault> rules(List<Integer> nodeIds, int factor) {
        List<Fault> rules = new ArrayList<>();
        for (int from : nodeIds) {
            int first = Math.max(Fault.RATE_MIN, PERMILLE / factor);
            rules.add(new Fault.ClockRate(from, first));
            if (first > PERMILLE / factor) { // No single rule is that slow, but rates multiply.
                rules.add(new Fault.ClockRate(from, PERMILLE * PERMILLE / factor / first));
            }
            nodeIds.stream().filter(to -> to != from).forEach(to -> rules.add(new Fault.Delay(from, to, DELAY_MS, 0)));
        }
        return rules;
    }

    /**
     * Gives nodes that came back the speed of the others: with a quick clock a node would take its leader for dead.
     *
     * @param others names of the nodes that ran meanwhile
     */
    public static void align(RunningFaults faults, Set<String> others) {
        Map<String, Integer> factors = new HashMap<>();
        for (RunningFaults.Answer answer : faults.askAll(new Request.ListFaults())) {
            if (answer.response() instanceof Response.FaultsReply reply) {
                factors.put(answer.node(), factor(reply.faults()));
            }
        }
        int factor = others.stream()
                .mapToInt(node -> factors.getOrDefault(node, 1))
                .max()
                .orElse(1);
        if (factors.values().stream().anyMatch(each -> each != factor)) {
            set(faults, factor);
        }
    }
}
