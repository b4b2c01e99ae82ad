package kvctl.e2e;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.File;
import java.io.IOException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import kvctl.cluster.local.ClusterDir;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the alert rules and the dashboard in {@code examples/monitoring} with a real Prometheus server that scrapes a
 * real cluster.
 */
@Tag("soak")
@Timeout(value = 20, unit = TimeUnit.MINUTES)
final class AlertsIT {
    private static final Path EXAMPLES =
            Path.of("../examples/monitoring").toAbsolutePath().normalize();
    private static final Pattern ALERT = Pattern.compile("\"alertname\":\"Kvctl(\\w+)\"");
    private static final Pattern PANEL_QUERY = Pattern.compile("(?m)\"expr\": \"(.*)\",?$");
    private static final HttpClient HTTP = HttpClient.newHttpClient();

    @TempDir
    Path temp;

    private KvctlRunner kvctl;
    private Process prometheus;
    private String address;

    @BeforeEach
    void assumePrometheusInstalled() {
        for (String program : List.of("prometheus", "promtool")) {
            boolean isInstalled = Stream.of(System.getenv("PATH").split(File.pathSeparator, -1))
                    .anyMatch(directory -> Files.isExecutable(Path.of(directory, program)));
            assumeTrue(isInstalled, program + " is not installed");
        }
    }

    @AfterEach
    void tearDown() throws Exception {
        if (prometheus != null) {
            prometheus.destroyForcibly().waitFor();
        }
        if (kvctl != null) {
            kvctl.cleanUp();
        }
    }

    @Test
    void alertRulesPassPromtoolTests() throws Exception {
        assertThat(runPromtool(
                        "", "test", "rules", EXAMPLES.resolve("alerts-test.yml").toString()))
                .contains("SUCCESS");
    }

    @Test
    void alertsFireOnFullDiskLeaderLossAndDataLoss() throws Exception {
        kvctl = new KvctlRunner(temp.resolve("home"));
        kvctl.startCluster("--name", "demo", "--groups", "1");
        startPrometheus();
        awaitAlertsFiring("BackupIsOld");
        kvctl.run("-e", "put city Delhi", "-e", "get city", "-e", "backup " + temp.resolve("demo.backup"))
                .assertSuccess();
        awaitAlertsResolved();
        assertThat(runPromtool(httpGet("127.0.0.1:" + kvctl.basePort(), "/metrics"), "check", "metrics"))
                .isEmpty();
        assertEveryPanelHasData();

        kvctl.run("disk", "n1", "full").assertSuccess();
        awaitAlertsFiring("NodeIsFull", "FaultIsActive");
        assertThat(kvctl.run("doctor").assertExitCode(10).out()).contains("n1 is full");
        kvctl.run("heal").assertSuccess();
        awaitAlertsResolved();

        kvctl.run("-e", "transfer g1 n1", "-e", "kill n1").assertSuccess();
        awaitAlertsFiring("NodeIsDown", "PeerIsOutOfReach", "GroupCannotLoseANode");
        kvctl.run("kill", "n2").assertSuccess();
        awaitAlertsFiring("GroupHasNoLeader", "GroupHasNoMajority");

        for (String node : List.of("n1", "n2")) {
            Path data = kvctl.clusterDir("demo").dataDir(node);
            ClusterDir.deleteTree(data);
            Files.delete(data.resolveSibling("origin"));
            Files.delete(data.resolveSibling("origin.copy"));
        }
        kvctl.run("start", "n1", "n2", "--wait", "0").assertSuccess();
        assertEventually(() -> assertThat(firingAlerts())
                .contains("DiskIsLost", "GroupHasNoMajority")
                .doesNotContain("NodeIsDown"));
        assertEventually(
                () -> assertThat(kvctl.run("doctor").assertExitCode(10).out()).contains("lost most of their disks"));

        kvctl.run("kill", "all").assertSuccess();
        awaitAlertsFiring("GroupIsSilent");
    }

    /**
     * Starts Prometheus with the example files, changing only the ports and the wait times. The original wait times are
     * covered by {@code alerts-test.yml}, which runs on a simulated clock.
     */
    private void startPrometheus() throws IOException {
        String config = Files.readString(EXAMPLES.resolve("prometheus.yml")).replace("15s", "2s");
        for (int i = 0; i < 3; i++) {
            config = config.replace(":" + (7101 + i) + "\"", ":" + (kvctl.basePort() + i) + "\"");
        }
        Files.writeString(temp.resolve("prometheus.yml"), config);
        String rules = Files.readString(EXAMPLES.resolve("alerts.yml"));
        Files.writeString(temp.resolve("alerts.yml"), rules.replaceAll("for: \\w+", "for: 2s"));
        address = "127.0.0.1:" + (kvctl.basePort() + 3);
        prometheus = new ProcessBuilder(
                        "prometheus",
                        "--config.file=prometheus.yml",
                        "--storage.tsdb.path=series",
                        "--web.listen-address=" + address)
                .directory(temp.toFile())
                .redirectErrorStream(true)
                .redirectOutput(temp.resolve("prometheus.log").toFile())
                .start();
    }

    /**
     * Asserts that every dashboard query returns data. Certificate queries only have to succeed, because this cluster
     * has no certificates.
     */
    private void assertEveryPanelHasData() throws IOException {
        List<String> queries = PANEL_QUERY
                .matcher(Files.readString(EXAMPLES.resolve("dashboard.json")))
                .results()
                .map(match -> match.group(1)
                        .replace("\\\"", "\"")
                        .replace("$job", "kvctl")
                        .replace("$__rate_interval", "1m"))
                .toList();
        assertThat(queries).hasSizeGreaterThan(15);
        for (String query : queries) {
            assertEventually(() -> assertThat(queryPrometheus(query))
                    .as(query)
                    .contains(query.contains("certificate") ? "\"success\"" : "\"value\""));
        }
    }

    private static void assertEventually(ThrowingRunnable assertion) {
        await().atMost(Duration.ofMinutes(2))
                .pollInterval(Duration.ofMillis(300))
                .ignoreExceptionsInstanceOf(IOException.class)
                .untilAsserted(assertion);
    }

    private void awaitAlertsFiring(String... alerts) {
        assertEventually(() -> assertThat(firingAlerts()).contains(alerts));
    }

    /**
     * Waits until no alert is firing, except those for process pauses, leader changes and the free disk space trend.
     * These depend on the machine that runs the test and stay active for minutes.
     */
    private void awaitAlertsResolved() {
        assertEventually(
                () -> assertThat(firingAlerts()).isSubsetOf("NodePauses", "LeadersKeepChanging", "NodeHasLittleRoom"));
    }

    private List<String> firingAlerts() throws IOException, InterruptedException {
        return ALERT.matcher(queryPrometheus("ALERTS{alertstate=\"firing\"}"))
                .results()
                .map(match -> match.group(1))
                .toList();
    }

    private String queryPrometheus(String query) throws IOException, InterruptedException {
        return httpGet(address, "/api/v1/query?query=" + URLEncoder.encode(query, UTF_8));
    }

    private static String httpGet(String hostAndPort, String path) throws IOException, InterruptedException {
        HttpRequest request = HttpRequest.newBuilder(URI.create("http://" + hostAndPort + path))
                .build();
        return HTTP.send(request, HttpResponse.BodyHandlers.ofString()).body();
    }

    /** Runs {@code promtool}, asserts that it succeeds and returns its output. */
    private String runPromtool(String input, String... args) throws IOException, InterruptedException {
        Process process = new ProcessBuilder(
                        Stream.concat(Stream.of("promtool"), Stream.of(args)).toList())
                .redirectInput(Files.writeString(temp.resolve("input"), input).toFile())
                .redirectErrorStream(true)
                .start();
        String output = new String(process.getInputStream().readAllBytes(), UTF_8);
        assertThat(process.waitFor()).as(output).isZero();
        return output;
    }
}
