package kvctl;

/**
 * The thoroughness level of the test run, selected with {@code -Dkvctl.rounds}. Tests read these flags to scale their
 * work, while the JUnit tags {@code long} and {@code full} enable entire tests.
 */
public final class Rounds {
    /**
     * True if the build runs everything: many iterations, long workloads, and the tests that need Docker, Prometheus or
     * an older release.
     */
    public static final boolean FULL = "full".equals(System.getProperty("kvctl.rounds"));

    /** True if the build runs the long scenarios in addition to the default tests, as CI does. */
    public static final boolean LONG = FULL || "long".equals(System.getProperty("kvctl.rounds"));

    /** True if the build runs the short test set of {@code install.sh --test}, which {@code -Dquick} selects. */
    public static final boolean QUICK = System.getProperty("quick") != null;

    /** The default number of seeds for each scripted scenario on a simulated cluster. */
    public static final int SCENARIO_SEEDS = QUICK ? 1 : 3;

    private Rounds() {}
}
