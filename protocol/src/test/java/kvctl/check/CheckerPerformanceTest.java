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
 * Tests the checker's performance on one core and prints the timings. The history corresponds to one minute at 2,000
 * operations per second on 200 keys, with about three concurrent operations per key.
 */
@Tag("ci")
class CheckerPerformanceTest {
    private static final int KEYS = 200;
    private static final int OPERATIONS_PER_KEY = 600;

    private static History generateHistory(int valueCount, ResponseMetadata form, int unknownPercent) {
        List<Operation> all = new ArrayList<>();
        for (int key = 0; key < KEYS; key++) {
            all.addAll(new HistoryGenerator(key, valueCount, form)
                    .generateLinearizable("k" + key, OPERATIONS_PER_KEY, 300, unknownPercent));
        }
        return new History(all);
    }

    @Test
    void versionOrderCheckOfOneMinuteHistoryTakesUnderTenSeconds() {
        Map<String, List<Operation>> keys =
                generateHistory(0, ResponseMetadata.VERSIONS, 0).prepareOperationsByKey();
        long startNs = System.nanoTime();
        for (Map.Entry<String, List<Operation>> entry : keys.entrySet()) {
            Verdict verdict = VersionOrderChecker.check(entry.getKey(), entry.getValue());
            assertThat(verdict).as(entry.getKey()).isEqualTo(Verdict.OK);
        }
        printAndAssertDuration("versions, 120,000 operations", startNs, Duration.ofSeconds(10));
    }

    @Test
    void searchOfOneMinuteHistoryTakesUnderOneMinute() {
        for (ResponseMetadata form :
                List.of(ResponseMetadata.VERSIONS, ResponseMetadata.PLAIN, ResponseMetadata.FOREIGN)) {
            for (int valueCount : new int[] {0, 5}) {
                Map<String, List<Operation>> keys =
                        generateHistory(valueCount, form, 1).prepareOperationsByKey();
                long startNs = System.nanoTime();
                keys.forEach((key, operations) -> {
                    Verdict verdict = Linearizability.checkBySearch(key, operations, Budget.USUAL);
                    assertThat(verdict).as(key).isEqualTo(Verdict.OK);
                });
                String description = "search, 120,000 operations, 1 %% unknown, %s, %s"
                        .formatted(form, valueCount == 0 ? "every value once" : valueCount + " values");
                printAndAssertDuration(description, startNs, Duration.ofSeconds(60));
            }
        }
    }

    @Test
    void oneMinuteHistoryWithUnknownOutcomesIsCheckedInTenSeconds() {
        History history = generateHistory(0, ResponseMetadata.ALL, 1);
        long startNs = System.nanoTime();
        Verdict verdict = Linearizability.check(history);
        assertThat(verdict.kind()).as(verdict.toString()).isEqualTo(Verdict.Kind.OK);
        printAndAssertDuration(
                "all engines, 120,000 operations, 1 % unknown, " + verdict.counts(), startNs, Duration.ofSeconds(10));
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

    private static void printAndAssertDuration(String description, long startNs, Duration limit) {
        Duration elapsed = Duration.ofNanos(System.nanoTime() - startNs);
        System.out.println("check: " + description + ": " + elapsed.toMillis() + " ms");
        assertThat(elapsed).isLessThan(limit);
    }
}
