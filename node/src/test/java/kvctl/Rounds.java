package kvctl;

/** How much the tests with real processes repeat. */
public final class Rounds {
    /** With {@code -Dkvctl.rounds=full}: more rounds, longer loads, and every variant of what other builds run once. */
    public static final boolean FULL = "full".equals(System.getProperty("kvctl.rounds"));

    private Rounds() {}
}
