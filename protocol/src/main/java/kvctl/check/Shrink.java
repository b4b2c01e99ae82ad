package kvctl.check;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;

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
final class Shrink {
    private static final long STEPS_PER_TRY = 100_000;

    /**
     * The step limit per shrinking attempt when {@link StaleValueChecker} found the violation. A few operations are
     * then enough to show it, and checking them takes few steps.
     */
    private static final long STEPS_PER_SHORT_TRY = 5_000;

    private final String key;
    private final Budget budget;

    /**
     * Maps each invocation in the shrunk history, including rewritten ones, to the operation that was originally
     * recorded.
     */
    private final Map<Call, Operation> recorded = new IdentityHashMap<>();

    /** Whether {@link StaleValueChecker} detects the violation, so that no search is needed. */
    private final boolean isPlain;

    private Register first = Register.INITIAL;
    private List<Operation> window;

    Shrink(String key, List<Operation> operations, Budget budget) {
        this.key = key;
        operations.forEach(op -> recorded.put(op.call(), op));
        this.window = new ArrayList<>(ObservedWrites.cut(operations));
        this.isPlain = StaleValueChecker.check(key, window) != null;
        long steps = Math.min(budget.stepsMax(), isPlain ? STEPS_PER_SHORT_TRY : STEPS_PER_TRY);
        this.budget = new Budget(steps, budget.bytesMax(), budget.expired());
    }

    /**
     * Returns a verdict for the smallest violating window of operations that could be found. Falls back to the
     * explanation in the original verdict if the search cannot confirm the violation.
     */
    static Verdict shrink(Verdict found, List<Operation> operations, Budget budget) {
        Shrink shrink = new Shrink(found.key(), operations, budget);
        shrink.cutEnd();
        // The version check gives a more concise reason than the search.
        Verdict verdict = VersionOrderChecker.check(found.key(), shrink.window);
        shrink.cutBeginning();
        shrink.dropReaders();
        shrink.window.sort(Comparator.comparingLong(Operation::startNs));
        Verdict shown = new Search(found.key(), shrink.window, shrink.budget).run(shrink.first);
        boolean clear = shown.kind() == Verdict.Kind.VIOLATED;
        List<Operation> order = clear ? shrink.asJudged(shown.operations()) : found.operations();
        String searched = clear ? Search.reason(found.key(), shrink.window.size(), order) : found.reason();
        return new Verdict(
                Verdict.Kind.VIOLATED,
                found.key(),
                verdict == null ? searched : verdict.reason(),
                order,
                shrink.asRecorded(shrink.window),
                shrink.first.equals(Register.ANYTHING),
                found.counts(),
                false);
    }

    /**
     * Returns the recorded operations as the checker treated them: an operation whose response lies outside the window
     * has an unknown outcome.
     */
    private List<Operation> asJudged(List<Operation> cut) {
        return cut.stream()
                .map(op -> op.done()
                        ? recorded.get(op.call())
                        : recorded.get(op.call()).call().unknown())
                .toList();
    }

    /**
     * Returns the recorded operations with the responses that they actually received, even those outside the window.
     */
    private List<Operation> asRecorded(List<Operation> cut) {
        return cut.stream().map(op -> recorded.get(op.call())).toList();
    }

    /** Truncates the window at the earliest response by which the history is already non-linearizable. */
    private void cutEnd() {
        long[] ends = window.stream()
                .filter(Operation::done)
                .mapToLong(Operation::endNs)
                .sorted()
                .distinct()
                .toArray();
        int low = 0;
        int high = ends.length - 1;
        List<Operation> all = window;
        while (low < high) {
            int middle = (low + high) >>> 1;
            List<Operation> cut = until(all, ends[middle]);
            boolean violated = isPlain
                    ? StaleValueChecker.check(key, ObservedWrites.cut(cut)) != null
                    : Linearizability.decide(key, cut, budget).kind() == Verdict.Kind.VIOLATED;
            if (violated) {
                window = cut;
                high = middle;
            } else {
                low = middle + 1;
            }
        }
    }

    /**
     * Truncates the window to start at the latest invocation from which it is still non-linearizable. Short windows are
     * tried first, because they are quick to check.
     */
    private void cutBeginning() {
        List<Operation> all = window;
        long[] starts =
                all.stream().mapToLong(Operation::startNs).sorted().distinct().toArray();
        int low = starts.length;
        int high;
        do {
            high = low;
            low = Math.max(0, low - 1 - (starts.length - low) / 2);
        } while (low > 0 && violatedFrom(all, starts, low) == null);
        while (high - low > 1) {
            int middle = (low + high) >>> 1;
            if (violatedFrom(all, starts, middle) != null) {
                low = middle;
            } else {
                high = middle;
            }
        }
        List<Operation> cut = violatedFrom(all, starts, low);
        if (cut != null) {
            window = cut;
            first = Register.ANYTHING;
        }
    }

    /**
     * Returns the operations from time {@code starts[i]} onward if they are non-linearizable from any initial state, in
     * simplified form where that preserves the violation. Otherwise returns null.
     */
    private List<Operation> violatedFrom(List<Operation> all, long[] starts, int i) {
        List<Operation> cut = from(all, starts[i]);
        List<Operation> simple = simple(cut);
        if (isViolated(simple, Register.ANYTHING)) {
            return simple;
        }
        return isViolated(cut, Register.ANYTHING) ? cut : null;
    }

    /**
     * Removes operations that do not change the register, in chunks of decreasing size, as long as the violation
     * remains.
     */
    private void dropReaders() {
        int readers = (int) window.stream().filter(Shrink::changesNothing).count();
        for (int size = Math.max(1, readers / 2); size >= 1; size /= 2) {
            int kept = 0;
            while (true) {
                List<Operation> fewer = without(window, kept, size);
                if (fewer.size() == window.size()) {
                    break;
                }
                if (isViolated(fewer, first)) {
                    window = fewer;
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
    private static List<Operation> without(List<Operation> operations, int skip, int count) {
        List<Operation> fewer = new ArrayList<>();
        int found = 0;
        for (Operation op : operations) {
            if (changesNothing(op)) {
                found++;
                if (found > skip && found <= skip + count) {
                    continue;
                }
            }
            fewer.add(op);
        }
        return fewer;
    }

    private static boolean changesNothing(Operation op) {
        return op.done() && !op.effective();
    }

    /**
     * Removes indeterminate writes whose values were never read, because each can double the search space. Conditional
     * operations might depend on the removed writes, so a failed CAS is removed too, and any other CAS or effective
     * delete becomes unconditional.
     */
    List<Operation> simple(List<Operation> operations) {
        List<Operation> kept = new ArrayList<>();
        for (Operation op : operations) {
            boolean unseen = !op.ends()
                    && op.argument() != null
                    && operations.stream()
                            .noneMatch(other ->
                                    other.value() != null && other.value().contains(op.argument()));
            boolean idle = op.kind() == Operation.Kind.CAS && op.done() && !op.effective();
            if (!unseen && !idle) {
                Operation always = always(op);
                recorded.put(always.call(), recorded.get(op.call()));
                kept.add(always);
            }
        }
        return kept;
    }

    private static Operation always(Operation op) {
        if (op.kind() == Operation.Kind.CAS) {
            Call put = Call.put(op.process(), op.key(), op.argument(), op.startNs());
            return op.done() ? put.written(op.endNs(), op.version()) : put.unknownUntil(op.endNs());
        }
        boolean deletes = op.kind() == Operation.Kind.DELETE && op.effective();
        return deletes ? op.call().unknownUntil(op.endNs()) : op;
    }

    private boolean isViolated(List<Operation> operations, Register start) {
        return new Search(key, operations, budget).run(start).kind() == Verdict.Kind.VIOLATED;
    }

    /**
     * Returns the history as it was known at {@code timeNs}: writes still in flight become indeterminate, and reads in
     * flight are dropped.
     */
    static List<Operation> until(List<Operation> operations, long timeNs) {
        List<Operation> cut = new ArrayList<>();
        for (Operation op : operations) {
            if (op.startNs() > timeNs) {
                continue;
            }
            if (!op.ends() || op.endNs() <= timeNs) {
                cut.add(op);
            } else if (op.write()) {
                cut.add(op.call().unknown());
            }
        }
        return cut;
    }

    /**
     * Returns the history from {@code timeNs} onward. An operation in flight at that time may be ordered before one
     * that was removed, so its response no longer constrains anything: a write becomes indeterminate, and any other
     * operation is dropped.
     */
    static List<Operation> from(List<Operation> operations, long timeNs) {
        List<Operation> cut = new ArrayList<>();
        for (Operation op : operations) {
            if (op.startNs() >= timeNs || !op.ends()) {
                cut.add(op);
            } else if (op.endNs() >= timeNs && (op.effective() || !op.done())) {
                cut.add(op.call().unknown());
            }
        }
        return cut;
    }
}
