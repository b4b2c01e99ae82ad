package kvctl.check;

import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The result of checking a history, with a counterexample if it is not linearizable.
 *
 * <p>Nothing modifies a verdict after a checker has returned it, so it can be shared between threads.
 *
 * @param kind the overall result
 * @param key the key that the verdict refers to; null if the verdict is {@code OK} or the load was insufficient
 * @param reason a one-line explanation; null if the verdict is {@code OK}
 * @param operations for a violation, a partial linearization of the window, followed by the operation whose response is
 *     impossible
 * @param window for a violation, the smallest set of the key's operations found that has no linearization, together
 *     with the writes that its reads saw, sorted by invocation time. The responses of operations that cross the edges
 *     of the window are not needed for the violation, and {@code operations} shows their outcome as unknown
 * @param anyStart true if the window has no linearization from any initial state; false if the window starts at the
 *     beginning of the history
 * @param counts statistics about the check
 * @param stale whether reads were checked as stale reads (see {@link Staleness}); if so, the last of {@code operations}
 *     is the one that violated a guarantee
 */
public record Verdict(
        Kind kind,
        @Nullable String key,
        @Nullable String reason,
        List<Operation> operations,
        List<Operation> window,
        boolean anyStart,
        Counts counts,
        boolean stale) {
    static final Verdict OK = new Verdict(Kind.OK, null, null, List.of(), List.of(), false, Counts.NONE, false);

    /** The possible results of a check. */
    public enum Kind {
        /** The history is consistent with the model: no violation exists. */
        OK,
        /** No valid order of the operations is consistent with the observed responses. */
        VIOLATED,
        /**
         * The check was inconclusive: the search exhausted its budget, or the history had too few operations to be
         * meaningful.
         */
        UNKNOWN
    }

    /**
     * Statistics about a check: how much was checked, and which algorithm decided each key.
     *
     * @param keys the number of keys that were checked, or of hash tags for a transaction history
     * @param operations the number of operations in the history
     * @param unknown the number of operations with an unknown outcome
     * @param byWitness the number of keys decided by Raft log order
     * @param byVersions the number of keys decided by version order
     * @param bySearch the number of keys decided by their values or by search, or left undecided
     * @param violated the number of keys with a violation
     * @param undecided the number of keys whose search exhausted its budget
     */
    public record Counts(
            int keys,
            long operations,
            long unknown,
            int byWitness,
            int byVersions,
            int bySearch,
            int violated,
            int undecided) {
        static final Counts NONE = new Counts(0, 0, 0, 0, 0, 0, 0, 0);
    }

    static Verdict violated(String key, String reason, List<Operation> operations) {
        return new Verdict(Kind.VIOLATED, key, reason, operations, operations, false, Counts.NONE, false);
    }

    static Verdict unknown(@Nullable String key, String reason) {
        return new Verdict(Kind.UNKNOWN, key, reason, List.of(), List.of(), false, Counts.NONE, false);
    }

    Verdict withCounts(Counts newCounts) {
        return new Verdict(kind, key, reason, operations, window, anyStart, newCounts, stale);
    }

    Verdict withStaleReadsFlag() {
        return new Verdict(kind, key, reason, operations, window, anyStart, counts, true);
    }

    /** Formats the result, the reason and the counterexample. */
    @Override
    public String toString() {
        StringBuilder out = new StringBuilder(kind.name());
        if (reason != null) {
            out.append(": ").append(reason);
        }
        if (stale && !window.isEmpty()) {
            out.append("; ").append(window);
        } else if (!window.isEmpty()) {
            out.append("; ")
                    .append(anyStart ? "whatever the initial value, " : "")
                    .append("no order explains {");
            out.append(window.stream().map(Operation::toString).collect(Collectors.joining("; ")));
            out.append('}');
        }
        return out.toString();
    }
}
