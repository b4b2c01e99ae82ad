package kvctl.node.sim;

/**
 * Thrown when a simulation violates a {@link ClusterRule}, which ends the run. The message names the rule and describes
 * the violation.
 */
public final class RuleViolation extends RuntimeException {
    private final Rule rule;

    RuleViolation(Rule rule, String what) {
        this(rule, what, null);
    }

    RuleViolation(Rule rule, String what, Throwable cause) {
        super(rule + " (" + rule.meaning() + "): " + what, cause);
        this.rule = rule;
    }

    public Rule rule() {
        return rule;
    }

    /** Throws a violation of {@code rule} with the formatted message if {@code condition} is false. */
    static void unless(boolean condition, Rule rule, String format, Object... args) {
        if (!condition) {
            throw new RuleViolation(rule, format.formatted(args));
        }
    }
}
