package kvctl.e2e.check;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import kvctl.e2e.BackgroundCheck;
import kvctl.e2e.Debugger;
import kvctl.e2e.KvctlRunner;
import kvctl.e2e.SharedCluster;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests the weaker consistency levels on real processes: the demos show their anomalies, and stale reads respect their
 * staleness bound.
 */
@Timeout(value = 20, unit = TimeUnit.MINUTES)
final class ConsistencyIT {
    private static KvctlRunner kvctl;

    @BeforeAll
    static void acquireCluster() throws Exception {
        kvctl = SharedCluster.acquire();
        kvctl.run("put", "demo:city", "mine").assertSuccess();
    }

    @AfterAll
    static void releaseCluster() throws Exception {
        SharedCluster.release();
    }

    /**
     * Asserts that the cluster is healthy, that no fault is active and that the existing key is unchanged. The demos
     * use a separate key.
     */
    private static void assertClusterUnchanged() throws Exception {
        KvctlRunner.CommandResult state = kvctl.run(
                "-e", "wait healthy --timeout 60s", "-e", "scan demo: --no-header", "-e", "faults --no-header");
        assertThat(state.assertSuccess().out()).matches("demo:city\t\\d+\tmine\n");
    }

    @ParameterizedTest
    @CsvSource({
        "stale, --read stale --from n\\d +Delhi \\(up to .+ old\\)",
        "lost-write, --ack leader +ok \\(only on n\\d\\)",
        "lease, --read lease --from n\\d +Delhi \\(wrong: it is old\\)"
    })
    void C10_consistencyDemoShowsItsAnomalyAndCleansUp(String name, String step) throws Exception {
        KvctlRunner.CommandResult result = kvctl.run("demo", name).assertSuccess();
        assertThat(result.out()).matches("name\tshown\tms\treason\n" + name + "\ttrue\t\\d+\t\n");
        assertThat(result.err()).containsPattern(step).contains("  heal\n");
        assertClusterUnchanged();
    }

    @Test
    void interruptedDemoLeavesClusterUnchanged() throws Exception {
        try (Debugger demo = Debugger.launch(kvctl, "demo", "lost-write")) {
            demo.runTo("ConsistencyDemos", "returnToFirstClient");
            assertThat(kvctl.run("faults").assertSuccess().out()).contains("\tcut ");
            demo.requestStop();

            assertThat(demo.resumeAndAwaitExit().assertExitCode(143).out())
                    .contains("lost-write\tfalse\t", "interrupted");
        }
        assertClusterUnchanged();
    }

    @Test
    void C10_staleReadsRespectStalenessBoundUnderNetworkFaults() throws Exception {
        try (BackgroundCheck check = new BackgroundCheck(kvctl, "demo")) {
            check.start("--read stale:1s --from each --keys 20 --ops-per-s 300");
            check.replaceLeader("partition NODE");
            check.awaitOperations(600); // At this rate, the partition lasts for twice the staleness bound.
            check.run("heal");
            check.run("delay all 30ms --jitter 5ms --seed 1");
            check.awaitOperations(100);
            check.run("heal");

            assertThat(check.stop().assertSuccess().out()).contains("\nok\t");
        }
        assertClusterUnchanged();
    }

    @Test
    void followersServeLinearizableReads() {
        try (BackgroundCheck check = new BackgroundCheck(kvctl, "demo")) {
            check.start("--read linearizable --from each --keys 20");
            check.awaitOperations(1_000);

            assertThat(check.stop().assertSuccess().out()).contains("\nok\t");
        }
    }
}
