package kvctl.e2e.check;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import kvctl.cli.BuildArtifacts;
import kvctl.e2e.KvctlRunner;
import kvctl.e2e.SharedCluster;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/**
 * Tests the parts of {@code kvctl bench} that need a real process or real time: signal handling, a fixed request rate,
 * and class loading.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
final class BenchIT {
    private static final ObjectMapper JSON = new ObjectMapper();

    private Path temp;
    private KvctlRunner kvctl;

    @BeforeAll
    void acquireCluster(@TempDir Path dir) throws Exception {
        temp = dir;
        kvctl = SharedCluster.acquire();
    }

    @AfterAll
    void releaseCluster() throws Exception {
        SharedCluster.release();
    }

    @Test
    void sigtermStopsBenchmarkAndPrintsPartialResults() throws Exception {
        KvctlRunner.RunningCommand bench = kvctl.startCommand(
                "bench", "--duration", "1h", "--warmup", "0", "--prefix", "end:", "-o", "json", "--mix", "0/100");
        await().atMost(60, SECONDS).until(() -> !scanKeys("end:").isEmpty());
        sendSigterm(bench);
        KvctlRunner.CommandResult result = bench.awaitExit().assertExitCode(143);
        JsonNode json = JSON.readTree(result.out());
        assertThat(json.get("writes").asLong())
                .isPositive()
                .isEqualTo(json.get("ops").asLong());
        assertThat(json.get("duration_ms").asLong()).isPositive();
        assertThat(json.get("read_p50_us").isNull()).isTrue();
    }

    @Test
    @Tag("soak")
    void sigtermStopsBenchmarkWhileQuorumIsLost() throws Exception {
        KvctlRunner.RunningCommand bench = kvctl.startCommand(
                "bench", "--duration", "1h", "--warmup", "0", "--prefix", "gap:", "--timeout", "3s", "--clients", "1");
        await().atMost(60, SECONDS).until(() -> !scanKeys("gap:").isEmpty());
        kvctl.run("pause", "n1", "n2").assertSuccess();
        try {
            sendSigterm(bench);

            assertThat(bench.awaitExit().assertExitCode(143).err()).contains("failed: ");
        } finally {
            kvctl.run("-e", "resume all", "-e", "wait healthy").assertSuccess();
        }
    }

    /**
     * Guards against coordinated omission. At least 100 requests become due while the cluster is paused, whereas
     * clients that wait for each response would have sent only 16.
     */
    @Test
    @Tag("soak")
    void fixedRateLatencyIncludesAllRequestsDelayedByPause() throws Exception {
        Path report = temp.resolve("bench.html");
        KvctlRunner.RunningCommand bench = kvctl.startCommand(
                "bench",
                "--rate",
                "100",
                "--duration",
                "1h",
                "--warmup",
                "0",
                "--prefix",
                "due:",
                "--timeout",
                "60s",
                "--report",
                report.toString(),
                "-o",
                "json");
        await().atMost(60, SECONDS).until(() -> !scanKeys("due:").isEmpty());
        kvctl.run("pause", "all").assertSuccess();
        // Keep the nodes paused until the status polling for the benchmark report has timed out on them.
        assertThat(kvctl.run("get", "due:x", "--timeout", "3s").code()).isNotZero();
        kvctl.run("resume", "all").assertSuccess();

        sendSigterm(bench);
        JsonNode json = JSON.readTree(bench.awaitExit().assertExitCode(143).out());

        assertThat(json.get("rate").asLong()).isEqualTo(100);
        assertThat(json.get("errors").asLong() + json.get("unknown").asLong()).isZero();
        assertThat(json.get("max_us").asLong()).isGreaterThan(1_000_000);
        assertThat(json.get("p90_us").asLong()).as("%s", json).isGreaterThan(500_000);
        String reportBody = Files.readString(report).replaceAll("(?s).*<body>|<script.*", "");
        assertThat(reportBody).contains("<td>pause n1<td>", "100 requests per second");
    }

    @Test
    void dataCommandsDoNotLoadBenchmarkClasses() throws Exception {
        KvctlRunner.CommandResult result =
                kvctl.run("bench", "--ops", "1", "--warmup", "0", "--prefix", "one:", "--timeout", "30s");
        assertThat(result.assertSuccess().out().lines()).hasSize(2);
        for (List<String> args : List.of(List.of("put", "k", "v"), List.of("get", "k"), List.of("get", "k", "-q"))) {
            Process process = new ProcessBuilder(Stream.concat(
                                    Stream.of(
                                            Path.of(System.getProperty("java.home"), "bin", "java")
                                                    .toString(),
                                            "-Xlog:class+load:file=" + temp.resolve("loaded"),
                                            "-jar",
                                            BuildArtifacts.JAR.toString(),
                                            "-c",
                                            "127.0.0.1:" + kvctl.basePort()),
                                    args.stream())
                            .toList())
                    .start();
            assertThat(process.waitFor(60, SECONDS)).isTrue();
            assertThat(temp.resolve("loaded"))
                    .content()
                    .contains("kvctl.client.KvClient")
                    .doesNotContain("org.HdrHistogram", "kvctl.lab.bench");
        }
    }

    private List<String> scanKeys(String prefix) throws Exception {
        return kvctl.run("scan", prefix, "--keys-only", "--no-header", "--timeout", "20s")
                .assertSuccess()
                .out()
                .lines()
                .map(line -> line.substring(0, line.indexOf('\t')))
                .toList();
    }

    private static void sendSigterm(KvctlRunner.RunningCommand running) throws Exception {
        Process kill = new ProcessBuilder(
                        "kill", "-TERM", Long.toString(running.process().pid()))
                .start();
        assertThat(kill.waitFor(10, SECONDS)).isTrue();
    }
}
