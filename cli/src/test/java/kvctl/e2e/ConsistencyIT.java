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
    private static Kvctl kvctl;

    @BeforeAll
    static void take() throws Exception {
        kvctl = SharedCluster.take();
        kvctl.run("put", "demo:city", "mine").succeeds();
    }

    @AfterAll
    static void giveBack() throws Exception {
        SharedCluster.giveBack();
    }

    /**
     * Asserts that the cluster is healthy, that no fault is active and that the existing key is unchanged. The demos
     * use a separate key.
     */
    private static void assertAsItWas() throws Exception {
        Kvctl.Ran seen = kvctl.run(
                "-e", "wait healthy --timeout 60s", "-e", "scan demo: --no-header", "-e", "faults --no-header");
        assertThat(seen.succeeds().out()).matches("demo:city\t\\d+\tmine\n");
    }

    @ParameterizedTest
    @CsvSource({
        "stale, --read stale --from n\\d +Delhi \\(up to .+ old\\)",
        "lost-write, --ack leader +ok \\(only on n\\d\\)",
        "lease, --read lease --from n\\d +Delhi \\(wrong: it is old\\)"
    })
    void C10_aDemoShowsWhatItSaysAndLeavesNothing(String name, String step) throws Exception {
        Kvctl.Ran ran = kvctl.run("demo", name).succeeds();
        assertThat(ran.out()).matches("name\tshown\tms\treason\n" + name + "\ttrue\t\\d+\t\n");
        assertThat(ran.err()).containsPattern(step).contains("heal: isolate n");
        assertAsItWas();
    }

    @Test
    void whateverEndsADemoTheClusterIsAsItWas() throws Exception {
        Kvctl.Ran ran = interruptedDemo();
        while (ran.out().contains("\ttrue\t")) { // Retry if the demo finished before the signal arrived.
            ran = interruptedDemo();
        }
        assertThat(ran.fails(143).out()).contains("lost-write\tfalse\t").contains("interrupted");
        assertAsItWas();
    }

    /** Starts a demo, sends it SIGTERM as soon as it has isolated a node, and returns its result. */
    private static Kvctl.Ran interruptedDemo() throws Exception {
        Kvctl.Running running = kvctl.start("demo", "lost-write");
        await().atMost(Duration.ofSeconds(60)).until(() -> running.said().contains("  isolate n"));
        running.process().destroy();
        return running.end();
    }

    @Test
    void C10_staleReadsOfAllReplicasKeepTheirPromiseWhileLinksBreak() throws Exception {
        Kvctl.Ran ran = kvctl.run(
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
                .succeeds();
        assertThat(ran.out()).contains("\nok\t");
    }

    @Test
    void followersAnswerLinearizableReads() throws Exception {
        Kvctl.Ran ran = kvctl.run(
                        "check", "run", "--for", "3s", "--read", "linearizable", "--from", "each", "--min-ops", "20")
                .succeeds();
        assertThat(ran.out()).contains("\nok\t");
    }
}
