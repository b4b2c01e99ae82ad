package kvctl.check;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;

/**
 * Finds the operations that a reader needs in order to understand a shrunk counterexample, although the checker does
 * not: the write whose value a read returned, and the read that proves that a write with an unknown outcome took
 * effect. Adding them never makes the counterexample linearizable.
 */
final class CounterexampleContext {
    private final List<Operation> operations;
    private final List<Operation> rejectedWrites;
    private final WriteIndex writeIndex;
    private final Set<Call> shown = new HashSet<>();

    /**
     * Creates a finder for one key.
     *
     * @param operations the key's operations up to the violation, after {@link ObservedWriteFinder} has inferred their
     *     end times
     * @param recorded all recorded operations of the key, including those that failed
     */
    CounterexampleContext(List<Operation> operations, List<Operation> recorded) {
        this.operations = operations;
        this.rejectedWrites = recorded.stream()
                .filter(op -> op.outcome() != Operation.Outcome.UNKNOWN && !op.effective() && op.argument() != null)
                .toList();
        this.writeIndex = new WriteIndex(operations);
    }

    /** Returns the operations to show in addition to {@code window}, sorted by end time. */
    List<Operation> findMissingOperations(List<Operation> window, Operation impossible) {
        window.forEach(op -> shown.add(op.call()));
        List<Operation> missing = new ArrayList<>();
        Queue<Operation> unexplained = new ArrayDeque<>();
        operations.stream().filter(op -> shown.contains(op.call())).forEach(unexplained::add);
        while (!unexplained.isEmpty()) {
            Operation op = unexplained.remove();
            findExplanation(op, op.call().equals(impossible.call()))
                    .filter(explanation -> shown.add(explanation.call()))
                    .ifPresent(explanation -> {
                        missing.add(explanation);
                        unexplained.add(explanation);
                    });
        }
        missing.sort(Comparator.comparingLong(Operation::endNs));
        return missing;
    }

    private Optional<Operation> findExplanation(Operation op, boolean isImpossible) {
        if (op.outcome() == Operation.Outcome.UNKNOWN) {
            return operations.stream()
                    .filter(read -> read.value() != null && read.endNs() == op.endNs())
                    .filter(read -> op.argument() != null && read.value().contains(op.argument()))
                    .findFirst();
        }
        // The expected value of any other CAS is not traced, because a chain of them can span the whole history.
        String value = isImpossible && op.isWrite() ? op.call().expectedValue() : op.value();
        // A version already shows how old a value is.
        return value == null || op.version() > 0 ? Optional.empty() : findWriteOf(value, op);
    }

    /**
     * Returns the last write of a value that was invoked before the observer completed, or an empty result if such a
     * write is already shown. If there is no such write, returns one that was reported to have had no effect.
     */
    private Optional<Operation> findWriteOf(String value, Operation observer) {
        List<Operation> writes = writeIndex.findCandidateWriters(value).stream()
                .flatMap(List::stream)
                .filter(write -> mayPrecede(write, observer))
                .toList();
        if (writes.isEmpty()) {
            writes = rejectedWrites.stream()
                    .filter(write -> value.equals(write.argument()) && mayPrecede(write, observer))
                    .toList();
        }
        return writes.stream().anyMatch(write -> shown.contains(write.call()))
                ? Optional.empty()
                : writes.stream().max(Comparator.comparingLong(Operation::startNs));
    }

    private static boolean mayPrecede(Operation write, Operation observer) {
        return write.startNs() <= observer.endNs() && !write.call().equals(observer.call());
    }
}
