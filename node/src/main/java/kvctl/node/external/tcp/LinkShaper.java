package kvctl.node.external.tcp;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import kvctl.node.fault.Faults;
import kvctl.node.fault.LinkRules;

/**
 * The faults that the bytes from one node to another meet, on all connections between the two, whichever node opened them. Both ends
 * know a fault unless one has restarted since; it counts once. For the stage's thread.
 */
final class LinkShaper {
    /** A throttle lets bytes pass in pieces, so many a second. */
    private static final int PIECES_PER_S = 50;

    /** Timers come late, and the link should not idle because of that. */
    private static final long LATE_NS = TimeUnit.MILLISECONDS.toNanos(5);

    private final int fromId;
    private final int toId;
    private final IntFunction<Faults> faultsOf;

    /** What the sender knows, then what the receiver knows. */
    private List<LinkRules> rules = List.of();

    private int bytesPerS = Integer.MAX_VALUE;
    private long freeAtNs;

    /** @param faultsOf of the node with an id; null if it does not run */
    LinkShaper(int fromId, int toId, IntFunction<Faults> faultsOf) {
        this.fromId = fromId;
        this.toId = toId;
        this.faultsOf = faultsOf;
    }

    /** Reads the faults of both ends again. */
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

    /** Some bytes, or a new connection, have met the cut. */
    void hitCut() {
        rules.stream().filter(LinkRules::cut).findFirst().ifPresent(LinkRules::hitCut);
    }

    /** Some bytes set out. @return how late they are */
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

    /** The most bytes that one connection sends before the others have their turn. */
    int pieceBytes() {
        return Math.max(1, bytesPerS / PIECES_PER_S);
    }

    /** Takes the next turn of a throttled link. @return when the last of the bytes has passed */
    long reserve(int bytes, long nowNs) {
        freeAtNs = Math.max(freeAtNs, nowNs - LATE_NS) + TimeUnit.SECONDS.toNanos(bytes) / bytesPerS;
        return freeAtNs;
    }
}
