package kvctl.check;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Shrinks the operations of a non-linearizable key to a counterexample small enough for a person to read. Every
 * reduction only relaxes constraints, so a violation in the reduced history is also a violation in the original. There
 * are three reductions:
 * <ul>
 * <li>The end is truncated, and writes in flight at that time become indeterminate.
 * <li>The start is truncated, assuming that the initial state is arbitrary and that writes in flight may have taken
 *     effect earlier.
 * <li>Operations that change nothing and unobserved indeterminate writes are removed.
 * </ul>
 */
final class CounterexampleShrinker {
    private static final long MAX_STEPS_PER_ATTEMPT = 100_000;

    /**
     * The limit on search steps for each attempt to shrink a counterexample when {@link StaleValueChecker} found the
     * violation. A few operations are then enough to show it, and checking them takes few steps.
     */
    private static final long MAX_STEPS_PER_SHORT_ATTEMPT = 5_000;

    private final String key;
    private final Budget budget;

    /**
     * Maps each invocation in the shrunk history, including rewritten ones, to the operation that was originally
     * recorded.
     */
    private final Map<Call, Operation> recorded = new IdentityHashMap<>();

    /** Whether {@link StaleValueChecker} detects the violation, so that no search is needed. */
    private final boolean isStaleValueViolation;

    private RegisterModel initialState = RegisterModel.INITIAL;
    private List<Operation> window;

    CounterexampleShrinker(String key, List<Operation> operations, Budget budget) {
        this.key = key;
        operations.forEach(op -> recorded.put(op.call(), op));
        this.window = new ArrayList<>(ObservedWriteFinder.inferEndTimes(operations));
        this.isStaleValueViolation = StaleValueChecker.check(key, window) != null;
        long steps = Math.min(
                budget.stepsMax(), isStaleValueViolation ? MAX_STEPS_PER_SHORT_ATTEMPT : MAX_STEPS_PER_ATTEMPT);
        this.budget = new Budget(steps, budget.bytesMax(), budget.expired());
    }

    /**
     * Returns a verdict for the smallest violating window of operations that could be found. Falls back to the
     * explanation in the original verdict if the search cannot confirm the violation.
     */
    static Verdict shrink(Verdict original, List<Operation> operations, Budget budget) {
        CounterexampleShrinker shrinker = new CounterexampleShrinker(original.key(), operations, budget);
        shrinker.dropHistorySuffix();
        // Checking by version order explains a violation more concisely than the linearization search does.
        Verdict verdict = VersionOrderChecker.check(original.key(), shrinker.window);
        shrinker.dropHistoryPrefix();
        shrinker.dropReadOnlyOperations();
        shrinker.window.sort(Comparator.comparingLong(Operation::startNs));
        Verdict searchVerdict =
                new LinearizationSearch(original.key(), shrinker.window, shrinker.budget).run(shrinker.initialState);
        boolean confirmed = searchVerdict.kind() == Verdict.Kind.VIOLATED;
        List<Operation> order = confirmed
                ? shrinker.restoreOriginalsKeepingUnknownOutcomes(searchVerdict.operations())
                : original.operations();
        String searchReason = confirmed
                ? LinearizationSearch.describeViolation(original.key(), shrinker.window.size(), order)
                : original.reason();
        return new Verdict(
                Verdict.Kind.VIOLATED,
                original.key(),
                verdict == null ? searchReason : verdict.reason(),
                order,
                shrinker.restoreOriginalOperations(shrinker.window),
                shrinker.initialState.equals(RegisterModel.UNCONSTRAINED),
                original.counts(),
                false);
    }

    /**
     * Maps the operations of the shrunk history back to the originally recorded ones, but leaves the outcome unknown
     * where shrinking cut off the response, as the checker saw it.
     */
    private List<Operation> restoreOriginalsKeepingUnknownOutcomes(List<Operation> reduced) {
        return reduced.stream()
                .map(op -> op.hasCompletedWithResult()
                        ? recorded.get(op.call())
                        : recorded.get(op.call()).call().unknown())
                .toList();
    }

    /**
     * Maps the operations of the shrunk history back to the originally recorded ones, including responses that
     * shrinking had cut off.
     */
    private List<Operation> restoreOriginalOperations(List<Operation> reduced) {
        return reduced.stream().map(op -> recorded.get(op.call())).toList();
    }

    /** Shortens the counterexample to end at the earliest response by which the history is already non-linearizable. */
    private void dropHistorySuffix() {
        long[] ends = window.stream()
                .filter(Operation::hasCompletedWithResult)
                .mapToLong(Operation::endNs)
                .sorted()
                .distinct()
                .toArray();
        int low = 0;
        int high = ends.length - 1;
        List<Operation> all = window;
        while (low < high) {
            int middle = (low + high) >>> 1;
            List<Operation> reduced = historyUpTo(all, ends[middle]);
            boolean violated = isStaleValueViolation
                    ? StaleValueChecker.check(key, ObservedWriteFinder.inferEndTimes(reduced)) != null
                    : Linearizability.checkKey(key, reduced, budget).kind() == Verdict.Kind.VIOLATED;
            if (violated) {
                window = reduced;
                high = middle;
            } else {
                low = middle + 1;
            }
        }
    }

    /**
     * Shortens the counterexample to start at the latest invocation from which it is still non-linearizable. Short
     * suffixes are tried first, because they are quick to check.
     */
    private void dropHistoryPrefix() {
        List<Operation> all = window;
        long[] starts =
                all.stream().mapToLong(Operation::startNs).sorted().distinct().toArray();
        int low = starts.length;
        int high;
        do {
            high = low;
            low = Math.max(0, low - 1 - (starts.length - low) / 2);
        } while (low > 0 && findViolatingSuffix(all, starts, low) == null);
        while (high - low > 1) {
            int middle = (low + high) >>> 1;
            if (findViolatingSuffix(all, starts, middle) != null) {
                low = middle;
            } else {
                high = middle;
            }
        }
        List<Operation> reduced = findViolatingSuffix(all, starts, low);
        if (reduced != null) {
            window = reduced;
            initialState = RegisterModel.UNCONSTRAINED;
        }
    }

    /**
     * Returns the operations from time {@code starts[i]} onward if they are non-linearizable from any initial state, in
     * simplified form where that preserves the violation. Otherwise returns null.
     */
    private @Nullable List<Operation> findViolatingSuffix(List<Operation> all, long[] starts, int i) {
        List<Operation> reduced = historyFrom(all, starts[i]);
        List<Operation> simplified = dropUnobservedWrites(reduced);
        if (isNonLinearizable(simplified, RegisterModel.UNCONSTRAINED)) {
            return simplified;
        }
        return isNonLinearizable(reduced, RegisterModel.UNCONSTRAINED) ? reduced : null;
    }

    /**
     * Removes operations that do not change the register, in chunks of decreasing size, as long as the violation
     * remains.
     */
    private void dropReadOnlyOperations() {
        int readOnlyCount =
                (int) window.stream().filter(CounterexampleShrinker::isReadOnly).count();
        for (int size = Math.max(1, readOnlyCount / 2); size >= 1; size /= 2) {
            int kept = 0;
            while (true) {
                List<Operation> reduced = withoutReadOnlyOperations(window, kept, size);
                if (reduced.size() == window.size()) {
                    break;
                }
                if (isNonLinearizable(reduced, initialState)) {
                    window = reduced;
                } else {
                    kept += size;
                }
            }
        }
    }

    /**
     * Removes {@code count} of the operations that do not change the register, after skipping the first {@code skip} of
     * them.
     */
    private static List<Operation> withoutReadOnlyOperations(List<Operation> operations, int skip, int count) {
        List<Operation> reduced = new ArrayList<>();
        int readOnlyCount = 0;
        for (Operation op : operations) {
            if (isReadOnly(op)) {
                readOnlyCount++;
                if (readOnlyCount > skip && readOnlyCount <= skip + count) {
                    continue;
                }
            }
            reduced.add(op);
        }
        return reduced;
    }

    private static boolean isReadOnly(Operation op) {
        return op.hasCompletedWithResult() && !op.effective();
    }

    /**
     * Removes indeterminate writes whose values were never read, because each can double the search space. Conditional
     * operations might depend on the removed writes, so a failed CAS is removed too, and any other CAS or effective
     * delete becomes unconditional.
     */
    List<Operation> dropUnobservedWrites(List<Operation> operations) {
        List<Operation> kept = new ArrayList<>();
        for (Operation op : operations) {
            boolean unobserved = !op.hasEndTime()
                    && op.argument() != null
                    && operations.stream()
                            .noneMatch(other ->
                                    other.value() != null && other.value().contains(op.argument()));
            boolean isFailedCas = op.kind() == Operation.Kind.CAS && op.hasCompletedWithResult() && !op.effective();
            if (!unobserved && !isFailedCas) {
                Operation unconditional = toUnconditionalWrite(op);
                recorded.put(unconditional.call(), recorded.get(op.call()));
                kept.add(unconditional);
            }
        }
        return kept;
    }

    private static Operation toUnconditionalWrite(Operation op) {
        if (op.kind() == Operation.Kind.CAS) {
            Call put = Call.put(op.process(), op.key(), op.argument(), op.startNs());
            return op.hasCompletedWithResult()
                    ? put.written(op.endNs(), op.version())
                    : put.completeAsUnknownWithEndTime(op.endNs());
        }
        boolean deletes = op.kind() == Operation.Kind.DELETE && op.effective();
        return deletes ? op.call().completeAsUnknownWithEndTime(op.endNs()) : op;
    }

    private boolean isNonLinearizable(List<Operation> operations, RegisterModel start) {
        return new LinearizationSearch(key, operations, budget).run(start).kind() == Verdict.Kind.VIOLATED;
    }

    /**
     * Returns the history as it was known at {@code timeNs}: writes still in flight become indeterminate, and reads in
     * flight are dropped.
     */
    static List<Operation> historyUpTo(List<Operation> operations, long timeNs) {
        List<Operation> reduced = new ArrayList<>();
        for (Operation op : operations) {
            if (op.startNs() > timeNs) {
                continue;
            }
            if (!op.hasEndTime() || op.endNs() <= timeNs) {
                reduced.add(op);
            } else if (op.isWrite()) {
                reduced.add(op.call().unknown());
            }
        }
        return reduced;
    }

    /**
     * Returns the history from {@code timeNs} onward. An operation in flight at that time may be ordered before one
     * that was removed, so its response no longer constrains anything: a write becomes indeterminate, and any other
     * operation is dropped.
     */
    static List<Operation> historyFrom(List<Operation> operations, long timeNs) {
        List<Operation> reduced = new ArrayList<>();
        for (Operation op : operations) {
            if (op.startNs() >= timeNs || !op.hasEndTime()) {
                reduced.add(op);
            } else if (op.endNs() >= timeNs && (op.effective() || !op.hasCompletedWithResult())) {
                reduced.add(op.call().unknown());
            }
        }
        return reduced;
    }
}
