package kvctl.cli.verify.harness;

/** A case did not go as it must. */
public final class Failed extends RuntimeException {
    private final String expected;
    private final String seen;
    private final String lookAt;
    private final boolean violated;

    /**
     * @param expected what the suite demands
     * @param seen what there was instead
     * @param lookAt commands that show more
     * @param violated a promise about data is broken, not only a time that was missed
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
