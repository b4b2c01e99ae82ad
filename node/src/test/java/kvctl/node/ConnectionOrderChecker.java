package kvctl.node;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import kvctl.check.Operation;

/**
 * Checks that a history of pipelined operations preserves per-connection order. There must be one total order of all
 * operations that explains every read, respects real time, and keeps the order in which each connection sent its
 * operations. Linearizability alone does not require the last property, because pipelined operations are concurrent.
 *
 * <p>Each key must be written by only one connection, using puts of unique values. The order of the key's writes is
 * then known, and a greedy schedule finds a total order if one exists.
 */
final class ConnectionOrderChecker {
    private final Map<Integer, ArrayDeque<Operation>> pending = new TreeMap<>();
    private final Map<KeyValue, Integer> pendingReads = new HashMap<>();
    private final Map<String, String> values = new HashMap<>();

    /**
     * A key together with one of its values.
     *
     * @param value the value, or null if the key does not exist
     */
    private record KeyValue(String key, String value) {}

    private ConnectionOrderChecker(List<Operation> operations) {
        for (Operation operation : operations) {
            if (isRead(operation) && operation.outcome() == Operation.Outcome.DONE) {
                pendingReads.merge(new KeyValue(operation.key(), operation.value()), 1, Integer::sum);
            }
        }
        for (Operation operation : operations) {
            // A write with an unknown outcome is included if its value was read. Otherwise it can be assumed not to
            // have happened.
            boolean wasRead =
                    !isRead(operation) && pendingReads.containsKey(new KeyValue(operation.key(), operation.argument()));
            if (operation.outcome() == Operation.Outcome.DONE || wasRead) {
                pending.computeIfAbsent(operation.process(), connection -> new ArrayDeque<>())
                        .add(operation);
            }
        }
    }

    /**
     * Searches for a valid total order. Returns an empty list if one exists, and otherwise the first operation of each
     * connection that could not be scheduled.
     *
     * @param operations the history, in which the operations of one connection have the same process number and are
     *     listed in the order sent
     */
    static List<Operation> findViolation(List<Operation> operations) {
        ConnectionOrderChecker order = new ConnectionOrderChecker(operations);
        while (true) {
            List<Operation> heads = new ArrayList<>();
            order.pending.values().forEach(queue -> heads.add(queue.peek()));
            Operation next =
                    heads.stream().filter(order::canScheduleNext).findFirst().orElse(null);
            if (next == null) {
                return heads;
            }
            order.scheduleOperation(next);
        }
    }

    private static boolean isRead(Operation operation) {
        return operation.kind() == Operation.Kind.GET;
    }

    private boolean canScheduleNext(Operation operation) {
        KeyValue current = new KeyValue(operation.key(), values.get(operation.key()));
        boolean matchesState = isRead(operation)
                ? current.equals(new KeyValue(operation.key(), operation.value()))
                : pendingReads.getOrDefault(current, 0) == 0;
        return matchesState
                && pending.values().stream().allMatch(queue -> earliestCompletionNs(queue) >= operation.startNs());
    }

    /**
     * Returns the earliest completion time among a connection's pending operations. Responses arrive in order, so this
     * is the completion time of the first operation that got a response.
     */
    private static long earliestCompletionNs(ArrayDeque<Operation> queue) {
        return queue.stream()
                .mapToLong(Operation::endNs)
                .filter(endNs -> endNs != Operation.OPEN)
                .findFirst()
                .orElse(Operation.OPEN);
    }

    private void scheduleOperation(Operation operation) {
        if (isRead(operation)) {
            pendingReads.merge(new KeyValue(operation.key(), operation.value()), -1, Integer::sum);
        } else {
            values.put(operation.key(), operation.argument());
        }
        ArrayDeque<Operation> queue = pending.get(operation.process());
        queue.remove();
        if (queue.isEmpty()) {
            pending.remove(operation.process());
        }
    }
}
