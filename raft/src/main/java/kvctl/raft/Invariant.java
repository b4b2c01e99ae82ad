package kvctl.raft;

/** Assertions that stay enabled in production. A violated invariant stops the node (HAZARDS R18). */
public final class Invariant {
    private Invariant() {}

    /**
     * Checks that an invariant holds.
     *
     * @throws IllegalStateException if {@code condition} is false
     */
    public static void check(boolean condition, String message) {
        if (!condition) {
            throw new IllegalStateException("invariant broken: " + message);
        }
    }

    /**
     * Checks an invariant like {@link #check(boolean, String)} and appends two numbers to the message. They are
     * formatted only if the check fails.
     */
    public static void check(boolean condition, String message, long a, long b) {
        if (!condition) {
            throw new IllegalStateException("invariant broken: " + message + " (" + a + ", " + b + ")");
        }
    }
}
