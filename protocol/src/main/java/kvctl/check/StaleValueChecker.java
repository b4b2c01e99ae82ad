package kvctl.check;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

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
    private static final Object APPENDED_VALUE = new Object();

    /**
     * Records that an operation observed {@code value} at some point between {@code startNs} and {@code endNs}. A null
     * value means that the key did not exist.
     */
    private record ValueObservation(
            Operation observer, @Nullable String value, long startNs, long endNs) {
        /** Returns the observation implied by an operation's response, or null if the response reveals no value. */
        static @Nullable ValueObservation fromOperation(Operation op) {
            boolean foundNone = op.kind() == Operation.Kind.DELETE && op.hasCompletedWithResult() && !op.effective()
                    || definitelyTookEffect(op) && op.call().expectedVersion() == 0;
            boolean found = op.kind() == Operation.Kind.GET || definitelyTookEffect(op) && op.isValueBasedCas();
            String value =
                    op.kind() == Operation.Kind.GET ? op.value() : op.call().expectedValue();
            return found || foundNone ? new ValueObservation(op, value, op.startNs(), op.endNs()) : null;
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
    private record ObservedValueSummary(
            @Nullable Operation last,
            @Nullable Object value,
            @Nullable Operation other) {
        ObservedValueSummary withObservation(Operation op, Object newValue) {
            boolean same = last != null && newValue != APPENDED_VALUE && Objects.equals(newValue, value);
            if (last == null || op.startNs() > last.startNs()) {
                return new ObservedValueSummary(op, newValue, same ? other : last);
            }
            boolean later = !same && (other == null || op.startNs() > other.startNs());
            return later ? new ObservedValueSummary(last, value, op) : this;
        }

        Operation latestOperationWithOtherValue(String observedValue) {
            return Objects.equals(observedValue, value) ? other : last;
        }
    }

    private final String key;
    private final WriteIndex writeIndex;

    /**
     * The operations that definitely took place, sorted by end time. {@code summaries[i]} describes the first {@code i}
     * of them.
     */
    private final List<Operation> completed;

    private final ObservedValueSummary[] summaries;

    /** The append operations for which the key's value before the append has already been checked. */
    private final Set<Call> checkedAppends = new HashSet<>();

    private StaleValueChecker(String key, List<Operation> operations) {
        this.key = key;
        List<Operation> writes = new ArrayList<>(operations);
        // Model the fact that the key is initially missing as a delete that precedes all operations.
        Call initialDelete = Call.delete(History.INITIAL_STATE_PROCESS, key, Long.MIN_VALUE);
        writes.add(initialDelete.written(Long.MIN_VALUE, Operation.NOT_TOLD));
        this.writeIndex = new WriteIndex(writes);
        this.completed = operations.stream()
                .filter(op ->
                        definitelyTookEffect(op) || op.hasCompletedWithResult() && op.kind() != Operation.Kind.CAS)
                .sorted(Comparator.comparingLong(Operation::endNs))
                .toList();
        this.summaries = new ObservedValueSummary[completed.size() + 1];
        summaries[0] = new ObservedValueSummary(null, null, null);
        for (int i = 0; i < completed.size(); i++) {
            Operation op = completed.get(i);
            Object valueAfter = op.kind() == Operation.Kind.APPEND
                    ? APPENDED_VALUE
                    : op.kind() == Operation.Kind.GET ? op.value() : op.argument();
            summaries[i + 1] = summaries[i].withObservation(op, valueAfter);
        }
    }

    /**
     * Returns a verdict for the first impossible response found, or null if there is none.
     *
     * @param operations the operations of one key, after {@link ObservedWriteFinder} has inferred their end times
     */
    static @Nullable Verdict check(String key, List<Operation> operations) {
        StaleValueChecker checker = new StaleValueChecker(key, operations);
        for (Operation op : operations) {
            ValueObservation observation = ValueObservation.fromOperation(op);
            Verdict verdict = observation == null ? null : checker.checkObservation(observation);
            if (verdict != null) {
                return verdict;
            }
        }
        return null;
    }

    private static boolean definitelyTookEffect(Operation op) {
        return op.effective() || !op.hasCompletedWithResult() && op.hasEndTime();
    }

    /**
     * Checks that some write can have produced an observed value. If the only candidate is an append, checks the value
     * before that append in the same way.
     */
    private @Nullable Verdict checkObservation(ValueObservation first) {
        ValueObservation observation = first;
        while (true) {
            List<Operation> candidates = findCandidateWrites(observation);
            if (candidates.isEmpty()) {
                return violationVerdict(observation);
            }
            Operation append = candidates.get(0);
            boolean isSingleAppend = candidates.size() == 1 && append.kind() == Operation.Kind.APPEND;
            if (!isSingleAppend || !checkedAppends.add(append.call())) {
                return null;
            }
            String previousValue = observation.value.substring(
                    0, observation.value.length() - append.argument().length());
            observation = new ValueObservation(
                    append, previousValue, append.startNs(), Math.min(append.endNs(), observation.endNs));
            if (previousValue.isEmpty()) { // The append found either an empty value or a missing key.
                ValueObservation missing = new ValueObservation(append, null, observation.startNs, observation.endNs);
                return findCandidateWrites(observation).isEmpty()
                                && findCandidateWrites(missing).isEmpty()
                        ? violationVerdict(missing)
                        : null;
            }
        }
    }

    /**
     * Returns writes that can have produced an observed value. The search stops once it has found two writes, or one
     * that is not an append.
     */
    private List<Operation> findCandidateWrites(ValueObservation observation) {
        Operation intervening = findInterveningOperation(observation);
        List<Operation> found = new ArrayList<>(2);
        for (List<Operation> writes : writeIndex.findCandidateWriters(observation.value)) {
            for (int i = countOperationsUpToTime(writes, Operation::startNs, observation.endNs) - 1; i >= 0; i--) {
                Operation write = writes.get(i);
                if (intervening == null || write.endNs() >= intervening.startNs()) {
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
     * Returns the most recently invoked operation that completed before the given observation started and shows that
     * the key held another value, or null.
     */
    private @Nullable Operation findInterveningOperation(ValueObservation observation) {
        return summaries[countOperationsUpToTime(completed, Operation::endNs, observation.startNs - 1)]
                .latestOperationWithOtherValue(observation.value);
    }

    private Verdict violationVerdict(ValueObservation observation) {
        Operation intervening = findInterveningOperation(observation);
        List<Operation> counterexample =
                intervening == null ? List.of(observation.observer) : List.of(intervening, observation.observer);
        String reason = observation.value == null
                ? "the key does not exist, but nobody deleted it"
                : "no write can have produced the value that was read";
        return Verdict.violated(key, reason + ": " + observation.observer, counterexample);
    }

    /** Returns the number of operations in a sorted list whose time is at most {@code timeNs}. */
    private static int countOperationsUpToTime(List<Operation> sorted, ToLongFunction<Operation> timeOf, long timeNs) {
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
