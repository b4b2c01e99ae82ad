package kvctl.cluster;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import kvctl.protocol.Fault;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.Request;

/** A fault that breaks nothing: all clocks run slower and all messages take a while, so that people can follow an election. */
public final class SlowMotion {
    /** Its id among the faults. There is one at most. */
    public static final String ID = "slow";

    public static final int FACTOR_MOST = 100;

    private static final int DELAY_MS = 150;
    private static final int PERMILLE = 1000;

    private SlowMotion() {}

    /** How many times slower the clocks run; 1 without slow motion. */
    public static int factor(Collection<FaultStatus> faults) {
        return faults.stream()
                .filter(fault -> fault.id().equals(ID))
                .flatMap(fault -> fault.rules().stream())
                .mapToInt(rule -> rule.fault() instanceof Fault.ClockRate rate ? PERMILLE / rate.permille() : 1)
                .max()
                .orElse(1);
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
        List<Fault> rules = new ArrayList<>();
        for (int from : nodeIds) {
            rules.add(new Fault.ClockRate(from, PERMILLE / factor));
            nodeIds.stream().filter(to -> to != from).forEach(to -> rules.add(new Fault.Delay(from, to, DELAY_MS, 0)));
        }
        faults.tell(ID, new FaultSpec(ID + " " + factor, rules), 0, 0);
    }

    /** Slows down nodes that came back, as the others are: with a quick clock a node would take its leader for dead. */
    public static void extend(RunningFaults faults) {
        int factor = factor(faults.inForce());
        if (factor > 1) {
            set(faults, factor);
        }
    }
}
