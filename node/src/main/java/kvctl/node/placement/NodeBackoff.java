package kvctl.node.placement;

import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Decides when a node that has failed may get leaderships again. The wait doubles each time that the node fails after
 * it has been given work, so that a recurring fault soon causes no more actions.
 */
final class NodeBackoff {
    private static final int FIRST_WAIT_INTERVALS = 10;
    private static final int MAX_DOUBLINGS = 6;

    /** The number of poll intervals for which a node must be eligible before its failures are forgotten. */
    private static final int FORGET_INTERVALS = 3_600;

    private final long intervalMs;

    /** The number of periods between failures in which a node was given work, by node id. */
    private final Map<Integer, Integer> attempts = new TreeMap<>();

    private final Set<Integer> usedSinceFailure = new TreeSet<>();
    private final Map<Integer, Long> failedAtMs = new TreeMap<>();
    private final Map<Integer, Long> eligibleAtMs = new TreeMap<>();

    NodeBackoff(long intervalMs) {
        this.intervalMs = intervalMs;
    }

    /** Continues with the {@link #attempts} that a node remembers from the controller's previous leader. */
    void inherit(Map<Integer, Integer> remembered) {
        remembered.forEach((id, count) -> {
            if (count > attempts.getOrDefault(id, 0)) {
                attempts.put(id, count);
                eligibleAtMs.computeIfPresent(id, (key, old) -> failedAtMs.get(id) + waitMs(id));
            }
        });
    }

    private long waitMs(int nodeId) {
        return (FIRST_WAIT_INTERVALS * intervalMs)
                << Math.min(MAX_DOUBLINGS, Math.max(0, attempts.getOrDefault(nodeId, 0) - 1));
    }

    /** Forgets removed nodes and old failures. */
    void update(Set<Integer> nodeIds, long nowMs) {
        failedAtMs.keySet().retainAll(nodeIds);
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

        usedSinceFailure.remove(nodeId);
        failedAtMs.put(nodeId, nowMs);
        eligibleAtMs.put(nodeId, nowMs + waitMs(nodeId));
    }

    /** Returns whether the shortest wait has passed, which suffices for a repair that has no other target. */
    boolean hasRecovered(int nodeId, long nowMs) {
        return nowMs - failedAtMs.getOrDefault(nodeId, nowMs) >= FIRST_WAIT_INTERVALS * intervalMs;
    }

    boolean isEligible(int nodeId, long nowMs) {
        return nowMs >= eligibleAtMs.getOrDefault(nodeId, Long.MAX_VALUE);
    }

    Map<Integer, Integer> attempts() {
        return new TreeMap<>(attempts);
    }
}
