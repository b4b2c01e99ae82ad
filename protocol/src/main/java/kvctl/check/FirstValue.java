package kvctl.check;

import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;

/**
 * Infers the initial value of the registers in a history from another tool. Many tests start their registers at 0
 * rather than as missing keys, and their histories do not record that. Such a history may be non-linearizable when keys
 * start out missing, but linearizable with the right initial value. This class is thread-safe.
 */
public final class FirstValue {
    /**
     * The values that registers commonly start with. They are tried as the initial value of a history even if an
     * operation in it also writes them.
     */
    private static final Set<String> COMMON_INITIAL_VALUES = Set.of("0", "");

    private static final int MAX_CANDIDATES = 3;

    private FirstValue() {}

    /**
     * Returns an initial value for all keys that removes the violation from a history. The result is empty if no such
     * value is found, or if the initial state is known because the history has an initial value or versions. A value
     * that some operation tried to write is assumed to come from that write and is not tried, unless it is {@code "0"}
     * or the empty string.
     *
     * @param violated the result of checking {@code history}; the result is empty unless it is a violation
     * @param budget the limits for checking the history again with each of up to three candidate values
     */
    public static Optional<String> explaining(History history, Verdict violated, Budget budget) {
        List<Operation> all = history.operations();
        boolean isInitialStateKnown =
                history.first() != null || all.stream().anyMatch(op -> op.version() != Operation.NOT_TOLD);
        if (isInitialStateKnown || violated.kind() != Verdict.Kind.VIOLATED) {
            return Optional.empty();
        }
        return history.of(violated.key()).stream()
                .filter(Operation::hasCompletedWithResult)
                .sorted(Comparator.comparingLong(Operation::endNs))
                .map(op -> op.isWrite() ? op.call().expectedValue() : op.value())
                .filter(Objects::nonNull)
                .distinct()
                .filter(value -> COMMON_INITIAL_VALUES.contains(value)
                        || all.stream().noneMatch(op -> value.equals(op.argument())))
                .limit(MAX_CANDIDATES)
                .filter(value -> !Linearizability.hasViolation(history.from(value), budget))
                .findFirst();
    }
}
