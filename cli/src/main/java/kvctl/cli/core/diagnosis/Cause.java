package kvctl.cli.core.diagnosis;

/**
 * One cause of a problem, in the parts that the views lay out differently.
 *
 * @param fact a sentence that says what is wrong
 * @param advice sentences that say what to check, or an empty string
 * @param remedy the command that removes the cause, after {@code undo:} or {@code hint:}, or an empty string
 */
public record Cause(String fact, String advice, String remedy) {
    static Cause of(String fact) {
        return new Cause(fact, "", "");
    }

    Cause withAdvice(String newAdvice) {
        return new Cause(fact, newAdvice, remedy);
    }

    Cause withUndo(String command) {
        return new Cause(fact, advice, "undo: " + command);
    }

    Cause withHint(String command) {
        return new Cause(fact, advice, "hint: " + command);
    }

    /** Returns all parts, with the given separator before the remedy. */
    public String format(String separator) {
        return fact + (advice.isEmpty() ? "" : " " + advice) + (remedy.isEmpty() ? "" : separator + remedy);
    }
}
