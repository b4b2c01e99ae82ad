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
import kvctl.check.Histories.Form;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests the checker's performance on one core and prints the timings. The history corresponds to one minute at 2,000
 * operations per second on 200 keys, with about three concurrent operations per key.
 */
@Tag("long")
class ScaleTest {
    private static final int KEYS = 200;
    private static final int PER_KEY = 600;

    private static History history(int valueCount, Form form, int unknownPercent) {
        List<Operation> all = new ArrayList<>();
        for (int key = 0; key < KEYS; key++) {
            all.addAll(new Histories(key, valueCount, form).good("k" + key, PER_KEY, 300, unknownPercent));
        }
        return new History(all);
    }

    @Test
    void aMinutesLoadIsCheckedByItsVersionsInTenSeconds() {
        Map<String, List<Operation>> keys = history(0, Form.VERSIONS, 0).byKey();
        long startNs = System.nanoTime();
        for (Map.Entry<String, List<Operation>> entry : keys.entrySet()) {
            Verdict verdict = VersionOrderChecker.check(entry.getKey(), entry.getValue());
            assertThat(verdict).as(entry.getKey()).isEqualTo(Verdict.OK);
        }
        report("versions, 120,000 operations", startNs, Duration.ofSeconds(10));
    }

    @Test
    void aMinutesLoadIsCheckedBySearchInAMinute() {
        for (Form form : List.of(Form.VERSIONS, Form.PLAIN, Form.FOREIGN)) {
            for (int valueCount : new int[] {0, 5}) {
                Map<String, List<Operation>> keys = history(valueCount, form, 1).byKey();
                long startNs = System.nanoTime();
                keys.forEach((key, operations) -> {
                    Verdict verdict = Linearizability.search(key, operations, Budget.USUAL);
                    assertThat(verdict).as(key).isEqualTo(Verdict.OK);
                });
                String what = "search, 120,000 operations, 1 %% unknown, %s, %s"
                        .formatted(form, valueCount == 0 ? "every value once" : valueCount + " values");
                report(what, startNs, Duration.ofSeconds(60));
            }
        }
    }

    @Test
    void aMinutesLoadWithUnknownOutcomesIsCheckedInTenSeconds() {
        History history = history(0, Form.ALL, 1);
        long startNs = System.nanoTime();
        Verdict verdict = Linearizability.check(history);
        assertThat(verdict.kind()).as(verdict.toString()).isEqualTo(Verdict.Kind.OK);
        report("all engines, 120,000 operations, 1 % unknown, " + verdict.counts(), startNs, Duration.ofSeconds(10));
    }

    @Test
    void aTableOf300000OperationsIsReadInSixSeconds() throws IOException {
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
        Duration took = Duration.ofNanos(thread.getCurrentThreadCpuTime() - startNs);
        System.out.println("check: reading, 300,000 operations: " + took.toMillis() + " ms of CPU");
        assertThat(history.operations()).hasSize(300_000);
        assertThat(took).isLessThan(Duration.ofSeconds(6));
    }

    private static void report(String what, long startNs, Duration most) {
        Duration took = Duration.ofNanos(System.nanoTime() - startNs);
        System.out.println("check: " + what + ": " + took.toMillis() + " ms");
        assertThat(took).isLessThan(most);
    }
}
