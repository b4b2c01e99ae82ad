package kvctl.node.sim;

import org.jspecify.annotations.Nullable;

/**
 * Thrown when a simulation violates a {@link ClusterRule}, which ends the run. The message names the rule and describes
 * the violation.
 */
public final class RuleViolationException extends RuntimeException {
    private final ClusterRule rule;

    RuleViolationException(ClusterRule rule, String details) {
        this(rule, details, null);
    }

    RuleViolationException(ClusterRule rule, String details, @Nullable Throwable cause) {
        super(rule + " (" + rule.description() + "): " + details, cause);
        this.rule = rule;
    }

    public ClusterRule rule() {
        return rule;
    }

    /** Throws a violation of {@code rule} with the formatted message if {@code condition} is false. */
    static void throwUnless(boolean condition, ClusterRule rule, String format, Object... args) {
        if (!condition) {
            throw new RuleViolationException(rule, format.formatted(args));
        }
    }
}
