package kvctl.node.kv.command;

/**
 * Whether a log entry changed anything, and why not. Nodes report it as a mark at the end of the entry's summary, which
 * {@link LogCommandFormatter#outcomeOf} and the web UI read. A mark is longer than an abbreviated value, or follows a
 * request id that is, so no value can be mistaken for one.
 */
public enum EntryOutcome {
    CONDITION_FAILED(" (refused: condition failed)"),
    /** An append that was not applied, because an earlier entry had the same request id. */
    DUPLICATE_APPEND(" (duplicate: skipped)"),
    DUPLICATE(" (changed nothing: duplicate)"),
    NO_SUCH_KEY(" (changed nothing: no such key)"),
    REFUSED(" (changed nothing: refused)"),
    /** The entry has changed something, or its outcome is unknown. */
    CHANGED("");

    private final String mark;

    EntryOutcome(String mark) {
        this.mark = mark;
    }

    public String mark() {
        return mark;
    }

    /** Removes the mark from a summary that has this outcome. */
    public String removeMark(String summary) {
        return summary.substring(0, summary.length() - mark.length());
    }
}
