package kvctl;

import java.util.Locale;

/**
 * The sets of tests, of which {@code -Dkvctl.tests} selects one. Each set includes the smaller ones. JUnit tags with
 * these names assign whole tests to a set, and a test uses this class to scale its work.
 */
public enum TestSet {
    SHORT,
    CI,
    SOAK;

    private static final TestSet SELECTED =
            valueOf(System.getProperty("kvctl.tests", "short").toUpperCase(Locale.ROOT));

    public static final boolean IS_SHORT = SELECTED == SHORT;
    public static final boolean IS_SOAK = SELECTED == SOAK;

    /** The default number of seeds for each scripted scenario on a simulated cluster. */
    public static final int SCENARIO_SEEDS = IS_SOAK ? 3 : 1;
}
