package kvctl.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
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
        KvctlRunner.CommandResult result = runAndInterruptDemo();
        while (result.out().contains("\ttrue\t")) { // Retry if the demo finished before the signal arrived.
            result = runAndInterruptDemo();
        }
        assertThat(result.assertExitCode(143).out())
                .contains("lost-write\tfalse\t")
                .contains("interrupted");
        assertClusterUnchanged();
    }

    /** Starts a demo, sends it SIGTERM as soon as it has isolated a node, and returns its result. */
    private static KvctlRunner.CommandResult runAndInterruptDemo() throws Exception {
        KvctlRunner.RunningCommand running = kvctl.startCommand("demo", "lost-write");
        await().atMost(Duration.ofSeconds(60)).until(() -> running.readStderr().contains(" isolate n"));
        running.process().destroy();
        return running.awaitExit();
    }

    @Test
    void C10_staleReadsRespectStalenessBoundUnderNetworkFaults() throws Exception {
        KvctlRunner.CommandResult result = kvctl.run(
                        "check",
                        "run",
                        "--for",
                        "6s",
                        "--read",
                        "stale:1s",
                        "--nemesis",
                        "partition,delay",
                        "--every",
                        "3s",
                        "--seed",
                        "3",
                        "--min-ops",
                        "20")
                .assertSuccess();
        assertThat(result.out()).contains("\nok\t");
    }

    @Test
    void followersServeLinearizableReads() throws Exception {
        KvctlRunner.CommandResult result = kvctl.run(
                        "check", "run", "--for", "3s", "--read", "linearizable", "--from", "each", "--min-ops", "20")
                .assertSuccess();
        assertThat(result.out()).contains("\nok\t");
    }
}
