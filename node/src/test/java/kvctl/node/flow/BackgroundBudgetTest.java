package kvctl.node.flow;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs a model of the event loop, in which each slice and each client request takes one millisecond. */
class BackgroundBudgetTest {
    private static final long NS_PER_MS = 1_000_000;
    private static final long RUN_MS = 10_000;

    private long requests;
    private final BackgroundBudget budget = new BackgroundBudget(() -> requests);
    private long nowMs;

    /** Returns the names of the jobs in the order of their slices. */
    private String run(int clientPercent, List<String> jobs) {
        StringBuilder slices = new StringBuilder();
        long startMs = nowMs;
        long served = 0;
        for (long idleMs = 0; nowMs < startMs + RUN_MS; nowMs += idleMs) {
            budget.beginIteration(idleMs * NS_PER_MS, nowMs);
            long busyMs = 0;
            if (100 * served < clientPercent * (nowMs - startMs)) {
                served++;
                requests++;
                busyMs++;
            }
            for (String job : jobs) {
                if (budget.tryStartSlice(job)) {
                    slices.append(job);
                    busyMs++;
                }
            }
            budget.endIteration(busyMs * NS_PER_MS);
            nowMs += busyMs;
            idleMs = busyMs == 0 ? 1 : 0;
        }
        return slices.toString();
    }

    @ParameterizedTest
    @CsvSource({"0, 100, 100", "5, 45, 60", "30, 20, 35", "100, 10, 20"})
    void A15_shareOfBackgroundWorkShrinksWithTheLoadOfClientsDownToAFloor(int clientPercent, long min, long max) {
        assertThat(100L * run(clientPercent, List.of("a", "b")).length() / RUN_MS)
                .isBetween(min, max);
    }

    @Test
    void jobsTakeTurnsAndOneThatHasEndedLosesItsPlace() {
        run(5, List.of("a", "ended", "b"));

        assertThat(run(5, List.of("a", "b"))).hasSizeGreaterThan(4_500).doesNotContain("aa", "bb");
    }

    @Test
    void fullSpeedReturnsOnceTheClientsHaveLeft() {
        run(100, List.of("a"));

        assertThat(run(0, List.of("a"))).hasSizeGreaterThan(9_000);
        assertThat(budget.nextDeadlineMs()).isEqualTo(Long.MAX_VALUE);
    }
}
