package kvctl.node.fault;

import java.util.List;
import java.util.SplittableRandom;
import kvctl.protocol.Fault;

/**
 * The active fault rules for one direction of a link and one kind of traffic. Instances are immutable except for their
 * random sources and hit counters. Only the thread that handles that kind of traffic may use the random sources;
 * everything else is thread-safe.
 */
public final class LinkRules {
    private final List<ActiveFault> rules;
    private final ActiveFault.Traffic traffic;
    private final boolean cut;
    private final boolean clogged;

    LinkRules(List<ActiveFault> rules, ActiveFault.Traffic traffic) {
        this.rules = List.copyOf(rules);
        this.traffic = traffic;
        this.cut = rules.stream().anyMatch(rule -> rule.fault() instanceof Fault.Cut);
        this.clogged = rules.stream().anyMatch(rule -> rule.fault() instanceof Fault.Clog);
    }

    public boolean cut() {
        return cut;
    }

    public boolean clogged() {
        return clogged;
    }

    /** Records that traffic was blocked because the link is cut. */
    public void hitCut() {
        hit(Fault.Cut.class);
    }

    /** Records that a message was dropped because the queue of delayed messages was full. */
    void hitFull() {
        rules.stream().filter(rule -> holds(rule.fault())).findFirst().ifPresent(ActiveFault::hitAndLose);
    }

    private static boolean holds(Fault fault) {
        return fault instanceof Fault.Clog || fault instanceof Fault.Delay || fault instanceof Fault.Reorder;
    }

    public void hitClog() {
        hit(Fault.Clog.class);
    }

    public void hitThrottle() {
        hit(Fault.Throttle.class);
    }

    /** Returns the rate of the strictest throttle, or {@code Integer.MAX_VALUE} if the link is not throttled. */
    public int bytesPerS() {
        int least = Integer.MAX_VALUE;
        for (ActiveFault rule : rules) {
            if (rule.fault() instanceof Fault.Throttle throttle) {
                least = Math.min(least, throttle.bytesPerS());
            }
        }
        return least;
    }

    private void hit(Class<? extends Fault> kind) {
        for (ActiveFault rule : rules) {
            if (kind.isInstance(rule.fault())) {
                rule.hit();
            }
        }
    }

    /** Decides at random whether one message is dropped. */
    boolean loses() {
        for (ActiveFault rule : rules) {
            if (rule.fault() instanceof Fault.Drop drop && met(rule, drop.chance())) {
                return true;
            }
        }
        return false;
    }

    /** Decides at random how many extra copies of one message are delivered. */
    int duplicates() {
        int more = 0;
        for (ActiveFault rule : rules) {
            if (rule.fault() instanceof Fault.Duplicate duplicate && met(rule, duplicate.chance())) {
                more++;
            }
        }
        return more;
    }

    /** Returns the delay for one message in milliseconds, including random jitter. */
    public long delayMs() {
        long sum = 0;
        for (ActiveFault rule : rules) {
            if (rule.fault() instanceof Fault.Delay delay) {
                rule.hit();
                int jitter = delay.jitterMs();
                sum += delay.delayMs() + (jitter == 0 ? 0 : dice(rule).nextInt(-jitter, jitter + 1));
            }
        }
        return sum;
    }

    /**
     * Decides at random how long one message is held back so that others can overtake it. Returns 0 if it is not
     * reordered.
     */
    long heldBackMs() {
        long sum = 0;
        for (ActiveFault rule : rules) {
            if (rule.fault() instanceof Fault.Reorder reorder && met(rule, reorder.chance())) {
                sum += 1 + dice(rule).nextInt(reorder.withinMs());
            }
        }
        return sum;
    }

    private boolean met(ActiveFault rule, int chance) {
        boolean met = dice(rule).nextInt(Fault.CERTAIN) < chance;
        if (met) {
            rule.hit();
        }
        return met;
    }

    private SplittableRandom dice(ActiveFault rule) {
        return rule.dice(traffic);
    }
}
