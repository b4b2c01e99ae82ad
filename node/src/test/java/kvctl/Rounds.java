package kvctl;

/** How much a build tests, by {@code -Dkvctl.rounds}; the tags of the same names say it for whole tests. */
public final class Rounds {
    /** Everything: many rounds, long loads, and the tests that need Docker, Prometheus or an older release. */
    public static final boolean FULL = "full".equals(System.getProperty("kvctl.rounds"));

    /** The usual tests, and the long situations, which CI runs too. */
    public static final boolean LONG = FULL || "long".equals(System.getProperty("kvctl.rounds"));

    private Rounds() {}
}
