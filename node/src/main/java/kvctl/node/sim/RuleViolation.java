package kvctl.node.sim;

/** A rule that does not hold: which one, when and how. Ends the run. */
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

    /** Throws unless the condition holds. */
    static void unless(boolean condition, Rule rule, String format, Object... args) {
        if (!condition) {
            throw new RuleViolation(rule, format.formatted(args));
        }
    }
}
