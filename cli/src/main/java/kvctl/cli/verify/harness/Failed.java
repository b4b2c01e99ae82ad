package kvctl.cli.verify.harness;

/** Thrown when an assertion of a test case fails. */
public final class Failed extends RuntimeException {
    private final String expected;
    private final String seen;
    private final String lookAt;
    private final boolean violated;

    /**
     * Creates an exception that describes a failed assertion.
     *
     * @param expected what the test suite requires
     * @param actual what was observed instead
     * @param diagnosticCommands commands that the user can run to investigate the failure
     * @param safetyViolation true if a guarantee about data was violated, as opposed to a missed time limit
     */
    public Failed(String expected, String seen, String lookAt, boolean violated) {
        super("expected " + expected + "; seen: " + seen);
        this.expected = expected;
        this.seen = seen;
        this.lookAt = lookAt;
        this.violated = violated;
    }

    public String expected() {
        return expected;
    }

    public String seen() {
        return seen;
    }

    public String lookAt() {
        return lookAt;
    }

    public boolean violated() {
        return violated;
    }
}
