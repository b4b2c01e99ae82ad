package kvctl.check;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.ToLongFunction;

/**
 * Finds stale or never-written values in the responses for one key, without a search. An operation that observes a
 * value must be linearized after the write that produced it, with no other write in between. A response is therefore
 * impossible if no write can have produced the value in time, or if every such write had completed before an operation
 * that shows a different value, which in turn had completed before the observer was invoked.
 *
 * <p>This check can only prove violations. If it finds none, {@link LinearizationSearch} may still find that no
 * linearization exists.
 */
final class StaleValueChecker {
    /** A placeholder for the value after an append, of which only the suffix is known. */
    private static final Object LONGER = new Object();

    /**
     * Records that an operation observed {@code value} at some point between {@code startNs} and {@code endNs}. A null
     * value means that the key did not exist.
     */
    private record Sight(Operation by, String value, long startNs, long endNs) {
        /** Returns the observation implied by an operation's response, or null if the response reveals no value. */
        static Sight of(Operation op) {
            boolean foundNone = op.kind() == Operation.Kind.DELETE && op.done() && !op.effective()
                    || happened(op) && op.call().expectedVersion() == 0;
            boolean found = op.kind() == Operation.Kind.GET || happened(op) && op.expectsValue();
            String value =
                    op.kind() == Operation.Kind.GET ? op.value() : op.call().expectedValue();
            return found || foundNone ? new Sight(op, value, op.startNs(), op.endNs()) : null;
        }
    }

    /**
     * Summarizes the values that the key is known to have held, according to the operations that had completed by some
     * point in time.
     *
     * @param last the most recently invoked of these operations, or null if there is none
     * @param other the most recently invoked one that shows a different value than {@code last}, or null if there is
     *     none
     */
    private record Shown(Operation last, Object value, Operation other) {
        Shown and(Operation op, Object shown) {
            boolean same = last != null && shown != LONGER && Objects.equals(shown, value);
            if (last == null || op.startNs() > last.startNs()) {
                return new Shown(op, shown, same ? other : last);
            }
            boolean later = !same && (other == null || op.startNs() > other.startNs());
            return later ? new Shown(last, value, op) : this;
        }

        Operation lastBut(String seen) {
            return Objects.equals(seen, value) ? other : last;
        }
    }

    private final String key;
    private final WriteIndex writers;

    /**
     * The operations that definitely took place, sorted by end time. {@code summaries[i]} describes the first {@code i}
     * of them.
     */
    private final List<Operation> over;

    private final Shown[] shown;

    /** The appends whose preceding value has already been checked. */
    private final Set<Call> followed = new HashSet<>();

    private StaleValueChecker(String key, List<Operation> operations) {
        this.key = key;
        List<Operation> writes = new ArrayList<>(operations);
        // Model the initially missing key as a delete that precedes all operations.
        Call nothing = Call.delete(History.NOBODY, key, Long.MIN_VALUE);
        writes.add(nothing.written(Long.MIN_VALUE, Operation.NOT_TOLD));
        this.writers = new WriteIndex(writes);
        this.over = operations.stream()
                .filter(op -> happened(op) || op.done() && op.kind() != Operation.Kind.CAS)
                .sorted(Comparator.comparingLong(Operation::endNs))
                .toList();
        this.shown = new Shown[over.size() + 1];
        shown[0] = new Shown(null, null, null);
        for (int i = 0; i < over.size(); i++) {
            Operation op = over.get(i);
            Object left = op.kind() == Operation.Kind.APPEND
                    ? LONGER
                    : op.kind() == Operation.Kind.GET ? op.value() : op.argument();
            shown[i + 1] = shown[i].and(op, left);
        }
    }

    /**
     * Returns a verdict for the first impossible response found, or null if there is none.
     *
     * @param operations the operations of one key, after {@link ObservedWrites} has inferred their end times
     */
    static Verdict check(String key, List<Operation> operations) {
        StaleValueChecker check = new StaleValueChecker(key, operations);
        for (Operation op : operations) {
            Sight sight = Sight.of(op);
            Verdict verdict = sight == null ? null : check.follow(sight);
            if (verdict != null) {
                return verdict;
            }
        }
        return null;
    }

    private static boolean happened(Operation op) {
        return op.effective() || !op.done() && op.ends();
    }

    /**
     * Checks that some write can have produced an observed value. If the only candidate is an append, checks the value
     * before that append in the same way.
     */
    private Verdict follow(Sight first) {
        Sight sight = first;
        while (true) {
            List<Operation> last = lastOf(sight);
            if (last.isEmpty()) {
                return bad(sight);
            }
            Operation append = last.get(0);
            boolean isKnown = last.size() == 1 && append.kind() == Operation.Kind.APPEND;
            if (!isKnown || !followed.add(append.call())) {
                return null;
            }
            String found = sight.value.substring(
                    0, sight.value.length() - append.argument().length());
            sight = new Sight(append, found, append.startNs(), Math.min(append.endNs(), sight.endNs));
            if (found.isEmpty()) { // The append found either an empty value or a missing key.
                Sight missing = new Sight(append, null, sight.startNs, sight.endNs);
                return lastOf(sight).isEmpty() && lastOf(missing).isEmpty() ? bad(missing) : null;
            }
        }
    }

    /**
     * Returns writes that can have produced an observed value. Stops after two, or at the first one that is not an
     * append.
     */
    private List<Operation> lastOf(Sight sight) {
        Operation between = between(sight);
        List<Operation> found = new ArrayList<>(2);
        for (List<Operation> writes : writers.of(sight.value)) {
            for (int i = count(writes, Operation::startNs, sight.endNs) - 1; i >= 0; i--) {
                Operation write = writes.get(i);
                if (between == null || write.endNs() >= between.startNs()) {
                    found.add(write);
                    if (found.size() == 2 || write.kind() != Operation.Kind.APPEND) {
                        return found;
                    }
                }
            }
        }
        return found;
    }

    /**
     * Returns the most recently invoked operation that shows a different value and completed before the observation
     * started, or null.
     */
    private Operation between(Sight sight) {
        return shown[count(over, Operation::endNs, sight.startNs - 1)].lastBut(sight.value);
    }

    private Verdict bad(Sight sight) {
        Operation between = between(sight);
        List<Operation> told = between == null ? List.of(sight.by) : List.of(between, sight.by);
        String reason = sight.value == null
                ? "the key does not exist, but nobody deleted it"
                : "no write can have left the value that was read";
        return Verdict.violated(key, reason + ": " + sight.by, told);
    }

    /** Returns the number of operations in a sorted list whose time is at most {@code timeNs}. */
    private static int count(List<Operation> sorted, ToLongFunction<Operation> timeOf, long timeNs) {
        int low = 0;
        int high = sorted.size();
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (timeOf.applyAsLong(sorted.get(middle)) <= timeNs) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }
}
