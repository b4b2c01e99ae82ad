package kvctl;

import java.util.List;
import java.util.Locale;
import java.util.stream.IntStream;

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

    /** Returns all cases in the soak set, and otherwise a fixed sample: the first of every {@code step} cases. */
    public static <T> List<T> sample(List<T> cases, int step) {
        return IntStream.range(0, cases.size())
                .filter(index -> IS_SOAK || index % step == 0)
                .mapToObj(cases::get)
                .toList();
    }
}
