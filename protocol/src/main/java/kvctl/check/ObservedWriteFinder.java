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
final class ObservedWriteFinder {
    private final WriteIndex writeIndex;

    /** The writes that some read is known to have observed. */
    private final Set<Call> observedWrites = new HashSet<>();

    private final Map<Call, Long> observedByNs = new LinkedHashMap<>();

    private ObservedWriteFinder(List<Operation> operations) {
        this.writeIndex = new WriteIndex(operations);
    }

    /**
     * Returns the operations with an end time set on each write that has an unknown outcome but was observed by a read.
     */
    static List<Operation> inferEndTimes(List<Operation> operations) {
        if (operations.stream().allMatch(Operation::hasCompletedWithResult)) {
            return operations;
        }
        ObservedWriteFinder observed = new ObservedWriteFinder(operations);
        operations.stream()
                .filter(op -> op.hasCompletedWithResult() && op.value() != null)
                .sorted(Comparator.comparingLong(Operation::endNs))
                .forEach(observed::markWritesObservedBy);
        List<Operation> result = new ArrayList<>(operations.size());
        for (Operation op : operations) {
            Long endNs = op.hasCompletedWithResult() ? null : observed.observedByNs.get(op.call());
            result.add(endNs == null ? op : op.call().completeAsUnknownWithEndTime(endNs));
        }
        return result;
    }

    /**
     * Walks backward through the writes that produced the value of a read and marks them as observed. Stops at the
     * first write that is ambiguous or already marked.
     */
    private void markWritesObservedBy(Operation reader) {
        String value = reader.value();
        Operation lastWrite = writeIndex.findUniqueWriter(value);
        while (lastWrite != null && observedWrites.add(lastWrite.call())) {
            if (!lastWrite.hasCompletedWithResult() && reader.endNs() >= lastWrite.startNs()) {
                observedByNs.put(lastWrite.call(), reader.endNs());
            }
            if (lastWrite.kind() != Operation.Kind.APPEND
                    || lastWrite.argument().length() == value.length()) {
                return;
            }
            value = value.substring(0, value.length() - lastWrite.argument().length());
            lastWrite = writeIndex.findUniqueWriter(value);
        }
    }
}
