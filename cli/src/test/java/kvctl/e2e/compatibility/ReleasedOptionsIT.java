package kvctl.e2e.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import kvctl.e2e.KvctlRunner;
import kvctl.e2e.SharedCluster;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/**
 * Checks that released command-line options keep working. Complements {@code ReleasedOptionsTest} with the options that
 * need real processes or real time.
 */
final class ReleasedOptionsIT {
    private static KvctlRunner kvctl;

    @BeforeAll
    static void acquireCluster() throws Exception {
        kvctl = SharedCluster.acquire();
    }

    @AfterAll
    static void releaseCluster() throws Exception {
        SharedCluster.release();
    }

    private static String runKvctlExpectingSuccess(String line) throws Exception {
        return kvctl.run(line.split(" ")).assertSuccess().out();
    }

    @Test
    void planAndListOptionsPrintTheirOutput() throws Exception {
        assertThat(runKvctlExpectingSuccess("nemesis run --faults kill --every 5s --for 20s --seed 42 --plan")
                        .lines())
                .filteredOn(line -> line.startsWith("kill "))
                .hasSize(4);
        assertThat(runKvctlExpectingSuccess("verify --list")).contains("ReElection");
    }

    @Test
    void backgroundCheckReadsFromEveryNode() throws Exception {
        String start = "check start --from each --ops-per-s 200 --min-ops 1";
        assertThat(kvctl.run("-e", start, "-e", "sleep 3s", "-e", "check stop")
                        .assertSuccess()
                        .out())
                .contains("\nok\t");
    }

    @Test
    void nodeAddAndRestartAcceptWaitOption() throws Exception {
        runKvctlExpectingSuccess("node add n4 --empty --wait 120s");
        assertThat(runKvctlExpectingSuccess("restart n4 --wait 120s")).contains("n4\t");
        assertThat(runKvctlExpectingSuccess("node remove n4 --yes")).isEqualTo("node\nn4\n");
    }
}
