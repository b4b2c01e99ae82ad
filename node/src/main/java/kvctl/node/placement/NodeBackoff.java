package kvctl.node.placement;

import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Decides when a node that has failed may get leaderships and replicas again. The wait doubles each time that the node
 * fails after it has been given some, so that a recurring fault soon causes no more actions.
 */
final class NodeBackoff {
    private static final int FIRST_WAIT_INTERVALS = 10;
    private static final int MAX_DOUBLINGS = 6;

    /** The number of poll intervals for which a node must be eligible before its failures are forgotten. */
    private static final int FORGET_INTERVALS = 3_600;

    private final long intervalMs;

    /** The number of periods between failures in which a node was given work, by node id. */
    private final Map<Integer, Integer> attempts;

    private final Set<Integer> usedSinceFailure = new TreeSet<>();
    private final Map<Integer, Long> eligibleAtMs = new TreeMap<>();

    /** Creates a backoff that continues with the {@link #attempts} of the controller's previous leader. */
    NodeBackoff(long intervalMs, Map<Integer, Integer> attempts) {
        this.intervalMs = intervalMs;
        this.attempts = new TreeMap<>(attempts);
    }

    /** Forgets removed nodes and old failures. */
    void update(Set<Integer> nodeIds, long nowMs) {
        eligibleAtMs.keySet().retainAll(nodeIds);
        attempts.keySet()
                .removeIf(id -> !nodeIds.contains(id)
                        || nowMs - eligibleAtMs.getOrDefault(id, nowMs) >= FORGET_INTERVALS * intervalMs);
        usedSinceFailure.retainAll(attempts.keySet());
    }

    void recordAction(int targetId) {
        if (usedSinceFailure.add(targetId)) {
            attempts.merge(targetId, 1, Integer::sum);
        }
    }

    void recordFailure(int nodeId, long nowMs) {
        int doublings = Math.min(MAX_DOUBLINGS, Math.max(0, attempts.getOrDefault(nodeId, 0) - 1));
        usedSinceFailure.remove(nodeId);
        eligibleAtMs.put(nodeId, nowMs + ((FIRST_WAIT_INTERVALS * intervalMs) << doublings));
    }

    boolean isEligible(int nodeId, long nowMs) {
        return nowMs >= eligibleAtMs.getOrDefault(nodeId, Long.MAX_VALUE);
    }

    Map<Integer, Integer> attempts() {
        return new TreeMap<>(attempts);
    }
}
