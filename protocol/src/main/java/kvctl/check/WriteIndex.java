package kvctl.check;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Indexes the writes of one key that took effect, or may have, by the value or suffix that they write. Deletes are
 * indexed under null.
 */
final class WriteIndex {
    /** The writes that replace the entire value, keyed by that value. Each list is sorted by invocation time. */
    private final Map<String, List<Operation>> overwritesByValue = new HashMap<>();

    private final Map<String, List<Operation>> appendsBySuffix = new HashMap<>();
    private final TreeSet<Integer> suffixLengths = new TreeSet<>();

    WriteIndex(List<Operation> operations) {
        operations.stream()
                .filter(op -> op.effective() || !op.hasCompletedWithResult())
                .sorted(Comparator.comparingLong(Operation::startNs))
                .forEach(this::add);
    }

    private void add(Operation op) {
        boolean isAppend = op.kind() == Operation.Kind.APPEND;
        Map<String, List<Operation>> index = isAppend ? appendsBySuffix : overwritesByValue;
        index.computeIfAbsent(op.argument(), value -> new ArrayList<>(1)).add(op);
        if (isAppend) {
            suffixLengths.add(op.argument().length());
        }
    }

    /**
     * Returns all writes that can have been the last one to produce {@code value}, as lists that are each sorted by
     * invocation time.
     */
    List<List<Operation>> findCandidateWriters(@Nullable String value) {
        List<List<Operation>> found = new ArrayList<>(1);
        if (overwritesByValue.containsKey(value)) {
            found.add(overwritesByValue.get(value));
        }
        for (int length : value == null ? List.<Integer>of() : suffixLengths.headSet(value.length(), true)) {
            List<Operation> appends = appendsBySuffix.get(value.substring(value.length() - length));
            if (appends != null) {
                found.add(appends);
            }
        }
        return found;
    }

    /** Returns the only write that can have produced {@code value}, or null if there is none or more than one. */
    @Nullable
    Operation findUniqueWriter(String value) {
        List<List<Operation>> found = findCandidateWriters(value);
        return found.size() == 1 && found.get(0).size() == 1 ? found.get(0).get(0) : null;
    }
}
