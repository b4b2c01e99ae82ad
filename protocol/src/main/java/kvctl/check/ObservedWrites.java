package kvctl.check;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Finds the unknown writes that somebody certainly saw, and gives them an end: that of the first read that did.
 * Each is one that the search need not try to leave out, nor to put anywhere later.
 *
 * <p>A value was made by a last write, which stands at its end, from the value before. If only one write of the key can be
 * the last, it was, and so on with the value before.
 */
final class ObservedWrites {
    private final WriteIndex writers;

    /** Writes that somebody saw. */
    private final Set<Call> seen = new HashSet<>();

    private final Map<Call, Long> ends = new LinkedHashMap<>();

    private ObservedWrites(List<Operation> operations) {
        this.writers = new WriteIndex(operations);
    }

    /** The operations; unknown writes that were seen have an end. */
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

    /** Goes back through the writes that made what was read, as far as they are certain and not known to be seen. */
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
