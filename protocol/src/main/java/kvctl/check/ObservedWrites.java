package kvctl.check;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Finds writes with an unknown outcome that a read has definitely observed, and gives each the end time of the first
 * such read. The search then need not try omitting those writes or placing them later.
 *
 * <p>Every value was produced by a last write, whose argument is the value or, for an append, its suffix. If only one
 * write of the key can be that last write, it took effect. For an append, the same reasoning is then applied to the
 * preceding value.
 */
final class ObservedWrites {
    private final WriteIndex writers;

    /** The writes that some read is known to have observed. */
    private final Set<Call> seen = new HashSet<>();

    private final Map<Call, Long> ends = new LinkedHashMap<>();

    private ObservedWrites(List<Operation> operations) {
        this.writers = new WriteIndex(operations);
    }

    /**
     * Returns the operations with an end time set on each write that has an unknown outcome but was observed by a read.
     */
    static List<Operation> cut(List<Operation> operations) {
        if (operations.stream().allMatch(Operation::done)) {
            return operations;
        }
        ObservedWrites observed = new ObservedWrites(operations);
        operations.stream()
                .filter(op -> op.done() && op.value() != null)
                .sorted(Comparator.comparingLong(Operation::endNs))
                .forEach(observed::walk);
        List<Operation> cut = new ArrayList<>(operations.size());
        for (Operation op : operations) {
            Long endNs = op.done() ? null : observed.ends.get(op.call());
            cut.add(endNs == null ? op : op.call().unknownUntil(endNs));
        }
        return cut;
    }

    /**
     * Walks backward through the writes that produced the value of a read and marks them as observed. Stops at the
     * first write that is ambiguous or already marked.
     */
    private void walk(Operation reader) {
        String value = reader.value();
        Operation last = writers.only(value);
        while (last != null && seen.add(last.call())) {
            if (!last.done() && reader.endNs() >= last.startNs()) {
                ends.put(last.call(), reader.endNs());
            }
            if (last.kind() != Operation.Kind.APPEND || last.argument().length() == value.length()) {
                return;
            }
            value = value.substring(0, value.length() - last.argument().length());
            last = writers.only(value);
        }
    }
}
