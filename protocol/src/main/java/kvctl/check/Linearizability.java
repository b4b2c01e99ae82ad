package kvctl.check;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * The linearizability checker (Herlihy and Wing). It decides whether a history is consistent with one register per key,
 * where each operation takes effect atomically at some point between its invocation and its response.
 *
 * <p>Keys are independent, so each is checked separately: by Raft log order or by version order where these are
 * conclusive, and otherwise by search. The store gives no guarantees across keys, and none are checked. The class is
 * stateless and uses no threads, clocks or randomness, so equal histories get equal verdicts.
 */
public final class Linearizability {
    private Linearizability() {}

    /**
     * Checks a history for linearizability with the default budget and no minimum load.
     *
     * @see #check(History, Budget, MinimumLoad)
     */
    public static Verdict check(History history) {
        return check(history, Budget.USUAL, MinimumLoad.ANY);
    }

    /**
     * Checks a history for linearizability with a step limit and no minimum load.
     *
     * @param stepsMax the maximum number of search steps per key
     * @see #check(History, Budget, MinimumLoad)
     */
    public static Verdict check(History history, long stepsMax) {
        return check(history, Budget.steps(stepsMax), MinimumLoad.ANY);
    }

    /**
     * Checks a history for linearizability. If any key is not linearizable, the verdict is {@code VIOLATED} and
     * describes the violating key with the fewest operations, shrunk to the smallest counterexample found. Otherwise
     * the verdict is {@code UNKNOWN} if a search exhausted its budget or the history does not meet the minimum load,
     * and {@code OK} in all other cases.
     */
    public static Verdict check(History history, Budget budget, MinimumLoad load) {
        Tally tally = new Tally(history);
        Map<String, List<Operation>> keys = history.byKey();
        keys.forEach((key, operations) -> tally.add(operations, decide(key, operations, budget, tally)));
        Verdict verdict = tally.verdict;
        if (verdict.kind() == Verdict.Kind.VIOLATED) {
            verdict = Shrink.shrink(verdict, keys.get(verdict.key()), budget);
        } else if (verdict.kind() == Verdict.Kind.OK) {
            verdict = load.missing(history)
                    .map(missing -> Verdict.unknown(null, missing))
                    .orElse(verdict);
        }
        return verdict.with(tally.counts());
    }

    /** Returns whether the history has a linearizability violation, without shrinking it to a counterexample. */
    static boolean isViolated(History history, Budget budget) {
        return history.byKey().entrySet().stream()
                .anyMatch(key -> decide(key.getKey(), key.getValue(), budget).kind() == Verdict.Kind.VIOLATED);
    }

    /** Checks the operations of one key with the cheapest algorithm that is conclusive. */
    static Verdict decide(String key, List<Operation> operations, Budget budget) {
        return decide(key, operations, budget, new Tally(new History(operations)));
    }

    private static Verdict decide(String key, List<Operation> operations, Budget budget, Tally tally) {
        if (LogOrderChecker.explains(operations)) {
            tally.byWitness++;
            return Verdict.OK;
        }
        Verdict quick = VersionOrderChecker.check(key, operations);
        if (quick != null) {
            tally.byVersions++;
            return quick;
        }
        tally.bySearch++;
        return search(key, operations, budget);
    }

    /**
     * Checks one key by search. It first looks for responses that are impossible in any order, then searches for a
     * linearization without the unobserved indeterminate writes, and includes those writes only if that fails.
     */
    static Verdict search(String key, List<Operation> operations, Budget budget) {
        List<Operation> cut = ObservedWrites.cut(operations);
        Verdict impossible = StaleValueChecker.check(key, cut);
        if (impossible != null) {
            return impossible;
        }
        List<Operation> seen = withoutUnseen(cut);
        Verdict verdict = new Search(key, seen, budget).run(Register.INITIAL);
        if (verdict.kind() == Verdict.Kind.OK || seen.size() == cut.size()) {
            return verdict;
        }
        return new Search(key, cut, budget).run(Register.INITIAL);
    }

    /**
     * Drops writes with an unknown outcome whose value no read returned. They need not have taken effect, and each one
     * dropped halves the search space. A linearization without them is also valid for the full history. The converse
     * does not hold, because a version or a missing key can reveal such a write.
     */
    private static List<Operation> withoutUnseen(List<Operation> operations) {
        List<Operation> seen = new ArrayList<>();
        for (Operation op : operations) {
            boolean droppable = !op.ends() && op.argument() != null;
            if (!droppable || isSeen(op, operations)) {
                seen.add(op);
            }
        }
        return seen;
    }

    private static boolean isSeen(Operation write, List<Operation> operations) {
        for (Operation op : operations) {
            if (op.value() != null && op.value().contains(write.argument())) {
                return true;
            }
        }
        return false;
    }

    /** Accumulates the per-key verdicts into an overall verdict and statistics. */
    private static final class Tally {
        private final History history;
        private Verdict verdict = Verdict.OK;
        private int smallest;
        private int keys;
        private int byWitness;
        private int byVersions;
        private int bySearch;
        private int violated;
        private int undecided;

        Tally(History history) {
            this.history = history;
        }

        void add(List<Operation> operations, Verdict one) {
            keys++;
            if (one.kind() == Verdict.Kind.VIOLATED) {
                violated++;
                if (violated == 1 || operations.size() < smallest) {
                    smallest = operations.size();
                    verdict = one;
                }
            } else if (one.kind() == Verdict.Kind.UNKNOWN) {
                undecided++;
                if (verdict.kind() == Verdict.Kind.OK) {
                    verdict = one;
                }
            }
        }

        Verdict.Counts counts() {
            List<Operation> all = history.operations();
            long unknown = all.stream()
                    .filter(operation -> operation.outcome() == Operation.Outcome.UNKNOWN)
                    .count();
            return new Verdict.Counts(keys, all.size(), unknown, byWitness, byVersions, bySearch, violated, undecided);
        }
    }
}
