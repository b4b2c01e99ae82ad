package kvctl.check;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.StringReader;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import kvctl.check.HistoryGenerator.ResponseMetadata;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests the checker's cost in search steps and in CPU time, neither of which depends on other load. The history
 * corresponds to one minute at 2,000 operations per second on 200 keys, with about three concurrent operations per key.
 */
@Tag("ci")
class CheckerPerformanceTest {
    private static final int KEYS = 200;
    private static final int OPERATIONS_PER_KEY = 600;
    private static final long MAX_TOTAL_STEPS = 5_000_000;

    /** The search polls the time limit of its budget once in this many steps. */
    private static final int STEPS_PER_POLL = 1024;

    private long steps;
    private final Budget countingBudget = new Budget(Budget.USUAL.stepsMax(), Budget.USUAL.bytesMax(), () -> {
        steps += STEPS_PER_POLL;
        return false;
    });

    private static History generateHistory(int valueCount, ResponseMetadata form, int unknownPercent) {
        List<Operation> all = new ArrayList<>();
        for (int key = 0; key < KEYS; key++) {
            all.addAll(new HistoryGenerator(key, valueCount, form)
                    .generateLinearizable("k" + key, OPERATIONS_PER_KEY, 300, unknownPercent));
        }
        return new History(all);
    }

    @Test
    void historyWithVersionsNeedsNoSearchSteps() {
        History history = generateHistory(0, ResponseMetadata.VERSIONS, 0);

        Verdict verdict = Linearizability.check(history, 0);

        assertThat(verdict.kind()).as(verdict.toString()).isEqualTo(Verdict.Kind.OK);
        assertThat(verdict.counts().byVersions()).isEqualTo(KEYS);
    }

    @Test
    void searchOfOneMinuteHistoryStaysWithinStepBudget() {
        for (ResponseMetadata form :
                List.of(ResponseMetadata.VERSIONS, ResponseMetadata.PLAIN, ResponseMetadata.FOREIGN)) {
            for (int valueCount : new int[] {0, 5}) {
                Map<String, List<Operation>> keys =
                        generateHistory(valueCount, form, 1).prepareOperationsByKey();
                steps = 0;
                keys.forEach((key, operations) -> {
                    Verdict verdict = Linearizability.checkBySearch(key, operations, countingBudget);
                    assertThat(verdict)
                            .as("%s, %s, %d values", key, form, valueCount)
                            .isEqualTo(Verdict.OK);
                });
                System.out.println("check: " + form + ", " + valueCount + " values: " + steps + " search steps");
                assertThat(steps).isLessThan(MAX_TOTAL_STEPS);
            }
        }
    }

    @Test
    void historyWithUnknownOutcomesStaysWithinStepBudget() {
        History history = generateHistory(0, ResponseMetadata.ALL, 1);

        Verdict verdict = Linearizability.check(history, countingBudget, MinimumLoad.ANY);

        assertThat(verdict.kind()).as(verdict.toString()).isEqualTo(Verdict.Kind.OK);
        assertThat(steps).isPositive().isLessThan(MAX_TOTAL_STEPS);
    }

    @Test
    void readsTableOf300000OperationsWithinSixSeconds() throws IOException {
        StringBuilder table = new StringBuilder("process\ttype\tf\tkey\tvalue\n");
        for (int i = 0; i < 300_000; i++) {
            String put = "\tput\tk" + i % KEYS + "\tv" + i + '\n';
            table.append(i % 10)
                    .append("\tinvoke")
                    .append(put)
                    .append(i % 10)
                    .append("\tok")
                    .append(put);
        }
        // Measure thread CPU time, which is not affected by other load on the machine.
        ThreadMXBean thread = ManagementFactory.getThreadMXBean();
        long startNs = thread.getCurrentThreadCpuTime();
        History history = HistoryFormat.read(new StringReader(table.toString()));
        Duration elapsed = Duration.ofNanos(thread.getCurrentThreadCpuTime() - startNs);
        System.out.println("check: reading, 300,000 operations: " + elapsed.toMillis() + " ms of CPU");
        assertThat(history.operations()).hasSize(300_000);
        assertThat(elapsed).isLessThan(Duration.ofSeconds(6));
    }
}
