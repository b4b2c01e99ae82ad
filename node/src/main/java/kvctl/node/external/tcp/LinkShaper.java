package kvctl.node.external.tcp;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import kvctl.node.fault.Faults;
import kvctl.node.fault.LinkRules;

/**
 * Applies injected faults to the bytes that flow from one node to another, on all connections between the two,
 * regardless of which node opened them. Both nodes hold a copy of each fault unless one has restarted since it was
 * injected; the fault is applied only once. Confined to the program host's thread.
 */
final class LinkShaper {
    /** Number of chunks per second in which a throttled link releases bytes. */
    private static final int PIECES_PER_S = 50;

    /** Allowance for timers that fire late, so that a throttled link does not lose bandwidth to timer delays. */
    private static final long LATE_NS = TimeUnit.MILLISECONDS.toNanos(5);

    private final int fromId;
    private final int toId;
    private final IntFunction<Faults> faultsOf;

    /** The fault rules for this link: first the sender's copy, then the receiver's. */
    private List<LinkRules> rules = List.of();

    private int bytesPerS = Integer.MAX_VALUE;
    private long freeAtNs;

    /**
     * Creates the shaper for one direction of a link.
     *
     * @param faultsByNodeId returns the faults of the node with the given id, or null if that node is not running
     */
    LinkShaper(int fromId, int toId, IntFunction<Faults> faultsOf) {
        this.fromId = fromId;
        this.toId = toId;
        this.faultsOf = faultsOf;
    }

    /** Reloads the active faults of the sender and the receiver. */
    void refresh() {
        Faults sender = faultsOf.apply(fromId);
        Faults receiver = faultsOf.apply(toId);
        rules = new ArrayList<>();
        rules.add(sender == null ? null : sender.toClientsAt(toId));
        rules.add(receiver == null ? null : receiver.fromClientsAt(fromId));
        rules.removeIf(each -> each == null);
        bytesPerS = rules.stream().mapToInt(LinkRules::bytesPerS).min().orElse(Integer.MAX_VALUE);
        freeAtNs = System.nanoTime();
    }

    boolean isCut() {
        return rules.stream().anyMatch(LinkRules::cut);
    }

    boolean isClogged() {
        return rules.stream().anyMatch(LinkRules::clogged);
    }

    boolean isThrottled() {
        return bytesPerS != Integer.MAX_VALUE;
    }

    /** Records that some bytes or a new connection were blocked because the link is cut. */
    void hitCut() {
        rules.stream().filter(LinkRules::cut).findFirst().ifPresent(LinkRules::hitCut);
    }

    /**
     * Records that bytes have entered the link, which counts as a hit for its faults.
     *
     * @return the delay to apply to those bytes, in nanoseconds
     */
    long enter() {
        rules.stream().filter(LinkRules::clogged).findFirst().ifPresent(LinkRules::hitClog);
        rules.stream().filter(each -> each.bytesPerS() == bytesPerS).findFirst().ifPresent(LinkRules::hitThrottle);
        for (LinkRules each : rules) {
            long delayMs = each.delayMs();
            if (delayMs > 0) {
                return TimeUnit.MILLISECONDS.toNanos(delayMs);
            }
        }
        return 0;
    }

    /**
     * Returns the maximum number of bytes that one connection may send on a throttled link before it yields to the
     * others.
     */
    int pieceBytes() {
        return Math.max(1, bytesPerS / PIECES_PER_S);
    }

    /**
     * Reserves the next transmission slot on a throttled link.
     *
     * @return the {@link System#nanoTime} at which the last of the bytes has been transmitted
     */
    long reserve(int bytes, long nowNs) {
        freeAtNs = Math.max(freeAtNs, nowNs - LATE_NS) + TimeUnit.SECONDS.toNanos(bytes) / bytesPerS;
        return freeAtNs;
    }
}
