package kvctl.check;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A history: the operations that clients invoked and the responses they received, timed by a single monotonic clock.
 * Time intervals are closed, so two operations whose intervals touch are concurrent.
 *
 * <p>The list is not copied. A history is thread-safe as long as the list is not modified.
 *
 * @param operations the operations of all processes, which need not be sorted by time
 * @param first the initial value of every key, or null if keys did not exist initially
 */
public record History(List<Operation> operations, @Nullable String first) {
    /** The process id of the synthetic write that sets a key's initial state. */
    static final int INITIAL_STATE_PROCESS = -1;

    /** Creates a history in which no key exists initially. */
    public History(List<Operation> operations) {
        this(operations, null);
    }

    /**
     * Returns a history with the same operations in which every key has the given initial value. Null means that keys
     * do not exist initially.
     */
    public History from(@Nullable String initialValue) {
        return new History(operations, initialValue);
    }

    /** Returns all operations on a key, in history order. */
    public List<Operation> of(String key) {
        return operations.stream()
                .filter(operation -> operation.key().equals(key))
                .toList();
    }

    /**
     * Groups the operations by key and prepares them for checking. Reads without a response and operations that
     * definitely failed carry no information and are dropped. Writes with an unknown outcome get no end time. If there
     * is an initial value, a synthetic put of it precedes all other operations.
     */
    Map<String, List<Operation>> prepareOperationsByKey() {
        Map<String, List<Operation>> keys = new TreeMap<>();
        for (Operation operation : operations) {
            boolean unknown = operation.outcome() == Operation.Outcome.UNKNOWN;
            if (operation.hasCompletedWithResult() || unknown && operation.isWrite()) {
                keys.computeIfAbsent(operation.key(), key -> new ArrayList<>())
                        .add(unknown ? operation.call().unknown() : operation);
            }
        }
        if (first != null) {
            long beforeNs =
                    operations.stream().mapToLong(Operation::startNs).min().orElse(0) - 1;
            keys.forEach((key, all) -> all.add(
                    0, Call.put(INITIAL_STATE_PROCESS, key, first, beforeNs).written(beforeNs, Operation.NOT_TOLD)));
        }
        return keys;
    }
}
