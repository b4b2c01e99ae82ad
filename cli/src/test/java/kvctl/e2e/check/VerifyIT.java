package kvctl.e2e.check;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import kvctl.e2e.Debugger;
import kvctl.e2e.KvctlRunner;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs {@code verify} on real processes, with passing cases, a case that cannot pass, and interruptions. Every run must
 * leave the cluster unchanged.
 */
@Timeout(value = 20, unit = TimeUnit.MINUTES)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
final class VerifyIT {
    private KvctlRunner kvctl;
    private String initialState;

    @BeforeAll
    void startCluster(@TempDir Path temp) throws Exception {
        kvctl = new KvctlRunner(temp.resolve("home"));
        Path topology = temp.resolve("topology.yaml");
        StringBuilder nodes = new StringBuilder();
        for (int i = 1; i <= 3; i++) {
            nodes.append("  n%d: { port: %d }%n".formatted(i, kvctl.basePort() + i));
        }
        Files.writeString(topology, """
                cluster: lab
                shards: 12
                nodes:
                %sgroups: { g1: [n1, n2, n3] }
                node: { heap: 64m, snapshot: { entries: 1000 }, election: 1s, faults: true }
                """.formatted(nodes));
        kvctl.startCluster("-f", topology.toString());
        kvctl.run("put", "mine", "kept").assertSuccess();
        initialState = captureClusterState();
    }

    @AfterAll
    void stopCluster() throws Exception {
        kvctl.cleanUp();
    }

    /** Returns the user-visible state of the cluster, excluding terms, log indexes and the configuration number. */
    private String captureClusterState() throws IOException, InterruptedException {
        return kvctl.run("-e", "wait healthy --timeout 90s", "-e", "scan", "-e", "faults", "-e", "query")
                .assertSuccess()
                .out();
    }

    /**
     * Runs a sample of the {@code kvctl verify} test cases: one that cuts links, one that kills nodes and migrates
     * shards, and two workloads. {@code SimulatedCasesTest} runs all of them.
     */
    @Test
    void verifyCasesPassAndLeaveClusterUnchanged() throws Exception {
        KvctlRunner.CommandResult result = kvctl.run(
                        "verify",
                        "ReElection",
                        "rsm/Concurrent",
                        "StaticShards",
                        "lock/OneClientReliable",
                        "--seed",
                        "11",
                        "--patience",
                        "4",
                        "-o",
                        "ndjson")
                .assertSuccess();
        assertThat(result.out().lines().filter(line -> line.contains("\"verdict\":\"pass\"")))
                .hasSize(4);
        assertThat(result.out().lines().findFirst().orElseThrow())
                .startsWith(
                        "{\"schema\":\"kvctl/verify/1\",\"name\":\"ReElection\",\"suite\":\"raft\",\"verdict\":\"pass\",\"ms\":")
                .contains("\"figures\":{\"leader_ms\":")
                .contains("\"bounds\":{\"leader_ms\":20000}")
                .contains("isolate n");
        assertThat(result.err()).contains("4 passed, 0 failed, 0 skipped").contains("seed 11");
        assertThat(captureClusterState()).isEqualTo(initialState);
    }

    @Test
    void skippedCaseLeavesTheVerdictUnknown() throws Exception {
        assertThat(kvctl.run("verify", "lock/OneClientReliable", "Count", "--patience", "4")
                        .assertExitCode(12)
                        .err())
                .contains("1 passed, 0 failed, 1 skipped", "skipped, simulated: raft/Count");

        // With only an address, kvctl cannot kill nodes.
        String address = "127.0.0.1:" + (kvctl.basePort() + 1);
        assertThat(kvctl.run("-c", address, "verify", "lock/OneClientReliable", "Persist1", "--patience", "4")
                        .assertExitCode(12)
                        .err())
                .contains("1 passed, 0 failed, 1 skipped", "name the cases that apply");
    }

    @Test
    @Tag("soak")
    void verifyCaseFailsOnTimeoutAndStillHealsItsFaults() throws Exception {
        KvctlRunner.CommandResult result;
        try (Debugger verify = Debugger.launch(kvctl, "verify", "ReElection", "--seed", "5", "--patience", "0.6")) {
            // The leader has been isolated. Suspend the case until its time limit for the election has expired.
            verify.runTo("FaultHandle", "injectedAtNs");
            long deadlineNs = System.nanoTime() + Duration.ofMillis(3_100).toNanos();
            await().until(() -> System.nanoTime() - deadlineNs > 0);
            result = verify.resumeAndAwaitExit().assertExitCode(10);
        }

        assertThat(result.out().lines()).hasSize(2);
        assertThat(result.out())
                .as("piped output is tab-separated")
                .startsWith("name\tsuite\tverdict\t")
                .contains("\nReElection\traft\tfail\t")
                // The output says "leader within" instead of "one leader among" if the leader was elected between two
                // polls.
                .containsPattern("one leader among |leader within ");
        assertThat(result.err()).contains("isolate n", "rerun the failed cases: kvctl verify raft/ReElection");
        assertThat(captureClusterState()).isEqualTo(initialState);
    }

    @Test
    @Tag("soak")
    void sigtermAbortsVerifyCaseAndHealsItsFaults() throws Exception {
        KvctlRunner.CommandResult result;
        try (Debugger verify =
                Debugger.launch(kvctl, "verify", "FailAgree", "Persist3", "Persist1", "--patience", "4")) {
            verify.runTo("FaultFixture", "startNodes");
            verify.requestStop();
            result = verify.resumeAndAwaitExit().assertExitCode(143);
        }

        assertThat(result.err()).contains("kill -9 ");
        assertThat(result.out())
                .contains("FailAgree\traft\tpass")
                .contains("Persist3\traft\tskip")
                .contains("interrupted");
        assertThat(result.out()).doesNotContain("Persist1");
        assertThat(captureClusterState()).isEqualTo(initialState);
    }

    @Test
    @Tag("soak")
    void closedOutputPipeStopsRunAndHealsFaults(@TempDir Path temp) throws Exception {
        Path script = temp.resolve("head.sh");
        Files.writeString(
                script, "\"$KVCTL\" verify raft/LeaderFailure FollowerFailure ReElection --patience 4 | head -1\n");
        KvctlRunner.CommandResult result = kvctl.runScript(script).assertSuccess();
        assertThat(result.out().lines()).hasSize(1);
        assertThat(result.err())
                // The output pipe is found closed when the FollowerFailure test case finishes, with all followers still
                // isolated.
                .contains("raft/FollowerFailure  ")
                .doesNotContain("raft/ReElection  ");
        assertThat(captureClusterState()).isEqualTo(initialState);
    }

    @Test
    void concurrentVerifyRunIsRejected() throws Exception {
        kvctl.run("put", "verify:running", "another").assertSuccess();
        assertThat(kvctl.run("verify", "Count").assertExitCode(7).err()).contains("kvctl delete verify:running");
        kvctl.run("delete", "verify:running").assertSuccess();
    }
}
