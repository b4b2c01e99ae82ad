package kvctl.check;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;

/** The writes of one key that happened or may have happened, by what they leave. A delete leaves null. */
final class WriteIndex {
    /** Writes that replace the value, by start. */
    private final Map<String, List<Operation>> whole = new HashMap<>();

    private final Map<String, List<Operation>> appended = new HashMap<>();
    private final TreeSet<Integer> appendedLengths = new TreeSet<>();

    WriteIndex(List<Operation> operations) {
        operations.stream()
                .filter(op -> op.effective() || !op.done())
                .sorted(Comparator.comparingLong(Operation::startNs))
                .forEach(this::add);
    }

    private void add(Operation op) {
        boolean appends = op.kind() == Operation.Kind.APPEND;
        Map<String, List<Operation>> same = appends ? appended : whole;
        same.computeIfAbsent(op.argument(), value -> new ArrayList<>(1)).add(op);
        if (appends) {
            appendedLengths.add(op.argument().length());
        }
    }

    /** All that can have been the last write before the value was there: those of each list by start. */
    List<List<Operation>> of(String value) {
        List<List<Operation>> found = new ArrayList<>(1);
        if (whole.containsKey(value)) {
            found.add(whole.get(value));
        }
        for (int length : value == null ? List.<Integer>of() : appendedLengths.headSet(value.length(), true)) {
            List<Operation> appends = appended.get(value.substring(value.length() - length));
            if (appends != null) {
                found.add(appends);
            }
        }
        return found;
    }

    /** The only one of them; null if there are several, or none. */
    Operation only(String value) {
        List<List<Operation>> found = of(value);
        return found.size() == 1 && found.get(0).size() == 1 ? found.get(0).get(0) : null;
    }
}
