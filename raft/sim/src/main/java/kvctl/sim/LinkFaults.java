package kvctl.sim;

import java.util.List;

/**
 * The delay and the per-message fault probabilities of a directed network link. Probabilities range from 0 to 1, and
 * times are in microseconds of virtual time.
 *
 * @param delayMinUs the minimum delay
 * @param delayMeanUs the mean of an additional, exponentially distributed delay; messages still arrive in order, as on
 *     a single connection
 * @param loss the probability that a message is dropped
 * @param duplicate the probability that a message is delivered twice
 * @param reorder the probability that a message is exempt from in-order delivery
 * @param longReorder the probability that a message is delivered out of order after an extra 0.2 to 2.2 s, usually
 *     closer to 0.2 s
 * @param replay the probability that sending a message also redelivers one of the link's last 16 messages
 */
public record LinkFaults(
        long delayMinUs,
        long delayMeanUs,
        double loss,
        double duplicate,
        double reorder,
        double longReorder,
        double replay) {
    /** The link settings of a healthy local network: a short delay and no faults. */
    public static final LinkFaults NONE = new LinkFaults(200, 300, 0, 0, 0, 0, 0);

    /**
     * An unreliable network as in the MIT 6.5840 tests: messages are delayed by roughly 0 to 26 ms, and 10% are
     * dropped.
     */
    public static final LinkFaults UNRELIABLE = new LinkFaults(100, 9_000, 0.1, 0, 1, 0, 0);

    /** Generates random link faults for one simulation run. */
    public static LinkFaults generateRandom(RandomConfigPicker random) {
        return new LinkFaults(
                random.pickOneOf(random.scaleToElectionTimeout(50, 200, 2_000)),
                random.pickOneOf(random.scaleToElectionTimeout(100, 1_000, 10_000, 40_000)),
                random.pickZeroOrRandomUpTo(0.3),
                random.pickZeroOrRandomUpTo(0.5),
                random.pickZeroOrRandomUpTo(1.0),
                random.pickZeroOrRandomUpTo(0.1),
                random.pickZeroOrRandomUpTo(0.3));
    }

    /** The fault types that apply to individual messages, and that {@link #isFaultEnabled} supports. */
    static final List<Fault.Kind> MESSAGE_FAULT_KINDS = List.of(
            Fault.Kind.DELAY,
            Fault.Kind.DROP,
            Fault.Kind.DUPLICATE,
            Fault.Kind.REORDER,
            Fault.Kind.LATE,
            Fault.Kind.REPLAY);

    /**
     * Returns true if the link has the given fault. Delay counts as a fault if its mean is more than ten times that of
     * a healthy network.
     */
    boolean isFaultEnabled(Fault.Kind kind) {
        return kind == Fault.Kind.DELAY ? delayMeanUs > 10 * NONE.delayMeanUs : probabilityOf(kind) > 0;
    }

    private double probabilityOf(Fault.Kind kind) {
        return switch (kind) {
            case DROP -> loss;
            case DUPLICATE -> duplicate;
            case REORDER -> reorder;
            case LATE -> longReorder;
            case REPLAY -> replay;
            default -> 0;
        };
    }

    /** Returns a human-readable description of the given link fault. */
    String describeFault(Fault.Kind kind) {
        String prefix = ChaosInjector.formatPercent(probabilityOf(kind)) + " of all messages ";
        return switch (kind) {
            case DELAY -> "messages take about " + delayMeanUs / 1000 + " ms";
            case DROP -> prefix + "are lost";
            case DUPLICATE -> prefix + "are duplicated";
            case REORDER -> prefix + "may be reordered";
            case LATE -> prefix + "are delayed by 0.2 to 2.2 s";
            case REPLAY -> prefix + "are followed by a replay of an old one";
            default -> kind.cliName();
        };
    }

    /** Returns a copy of these settings with the given fault disabled. */
    LinkFaults withFaultDisabled(Fault.Kind kind) {
        return new LinkFaults(
                kind == Fault.Kind.DELAY ? NONE.delayMinUs : delayMinUs,
                kind == Fault.Kind.DELAY ? NONE.delayMeanUs : delayMeanUs,
                kind == Fault.Kind.DROP ? 0 : loss,
                kind == Fault.Kind.DUPLICATE ? 0 : duplicate,
                kind == Fault.Kind.REORDER ? 0 : reorder,
                kind == Fault.Kind.LATE ? 0 : longReorder,
                kind == Fault.Kind.REPLAY ? 0 : replay);
    }
}
