package kvctl.node.flow;

import java.util.Map;
import java.util.TreeMap;
import java.util.function.IntToLongFunction;

/**
 * Limits the new entries in flight on each link to two of its pieces, so that heartbeats do not queue behind them
 * (HAZARDS A14). The other entries wait in the leaders' logs, and the groups take turns. Each link has its own window, so
 * a follower behind a narrow link holds up no other. Only the node's event loop thread uses this class.
 */
public final class ReplicationWindow {
    private final CopyPacer pacer;
    private final IntToLongFunction bytesInFlightTo;
    private final Map<Integer, TurnQueue> waitingByPeer = new TreeMap<>();

    /**
     * Creates the windows of a node.
     *
     * @param bytesInFlightTo returns the size of the new entries that a peer has not acknowledged, in the groups in
     *     which it responds
     */
    public ReplicationWindow(CopyPacer pacer, IntToLongFunction bytesInFlightTo) {
        this.pacer = pacer;
        this.bytesInFlightTo = bytesInFlightTo;
    }

    /** Begins an iteration. A group that has not used its turn in the previous one loses it. */
    public void beginIteration() {
        if (!waitingByPeer.isEmpty()) {
            waitingByPeer.forEach((to, waiting) -> waiting.beginIteration(isOpen(to)));
            waitingByPeer.values().removeIf(TurnQueue::isEmpty);
        }
    }

    private boolean isOpen(int to) {
        return bytesInFlightTo.applyAsLong(to) < pacer.windowBytes(to);
    }

    /**
     * Returns the size of the message that a group may send now, or 0 if it must ask again in the next iteration.
     *
     * @param ownBytesInFlight the group's own share, which limits it even while the follower does not respond
     */
    public int reserve(int groupId, int to, long ownBytesInFlight, int maxBytes) {
        long windowBytes = pacer.windowBytes(to);
        if (ownBytesInFlight >= windowBytes) {
            pacer.onWindowFull(to);
            return 0;
        }
        boolean isOpen = bytesInFlightTo.applyAsLong(to) < windowBytes;
        if (!isOpen || waitingByPeer.containsKey(to)) {
            pacer.onWindowFull(to);
            if (!waitingByPeer.computeIfAbsent(to, id -> new TurnQueue()).tryTakeTurn(groupId, isOpen)) {
                return 0;
            }
        }
        return (int) Math.min(maxBytes, windowBytes);
    }

    /** Returns whether a waiting group could send now, so that the next iteration must not wait for input. */
    public boolean hasPendingTurn() {
        for (Map.Entry<Integer, TurnQueue> each : waitingByPeer.entrySet()) {
            if (!each.getValue().isEmpty() && isOpen(each.getKey())) {
                return true;
            }
        }
        return false;
    }
}
