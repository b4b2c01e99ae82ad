package kvctl.e2e.deploy;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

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
import kvctl.e2e.KvctlRunner;
import kvctl.node.health.GroupDiagnosis;
import kvctl.protocol.MigrationPhase;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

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
    private static final String FIRING_CRITICAL = "ALERTS{alertstate='firing',severity='critical'}";
    private static final HttpClient HTTP = HttpClient.newHttpClient();

    @TempDir
    Path temp;

    private KvctlRunner kvctl;
    private Process prometheus;
    private String address;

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
        startPrometheus("2s");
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
        awaitAlertsFiring("ClusterIsDown");
    }

    /** Covers each state of a group that needs a repair, and a migration that is paused in each of its phases. */
    @Test
    void criticalAlertFiresExactlyWhileAShardIsUnavailableOrReadOnly() throws Exception {
        startMonitoredCluster("2s");
        for (GroupDiagnosis.State state : GroupDiagnosis.State.values()) {
            List<String> causes = switch (state) {
                case AVAILABLE -> List.of("isolate n1");
                case FULL -> List.of("disk n1 full; disk n2 full");
                case NO_MAJORITY -> List.of("kill n1 n2", "pause n1 n2", "isolate n1; isolate n2");
                case ELECTING, UNKNOWN -> List.of(); // The diagnosis makes no statement about these shards.
            };
            for (String commands : causes) {
                assertVerdictAndAlert(commands, state != GroupDiagnosis.State.AVAILABLE);
                assertVerdictAndAlert("mend", false);
            }
        }
        runCommands("join g2 n3 --wait --yes");
        assertVerdictAndAlert("kill n3", true);
        awaitAlertsFiring("GroupIsSilent");
        assertVerdictAndAlert("mend", false);
        for (MigrationPhase phase : MigrationPhase.values()) {
            runCommands("move 0 g1 --wait; migrate pause --at " + phase.word() + "; move 0 g2 --no-wait");
            assertEventually(
                    () -> assertThat(kvctl.run("migrations", "--phases").out()).contains("\t" + phase.word() + "\t"));
            assertVerdictAndAlert("query", phase == MigrationPhase.FREEZE);
            assertVerdictAndAlert("migrate resume; wait migrated", false);
        }
    }

    /** The rules wait only a third of their shortest real time here, which makes a false alert more likely. */
    @Test
    void routineChangesRaiseNoCriticalAlert() throws Exception {
        startMonitoredCluster("10s");
        for (String commands : List.of(
                "bench --fill --keys 5000 --value-size 1000",
                "join g2 n1 n2 n3 --wait",
                "migrate pause --at copy; join g3 n1 n2 n3 --no-wait",
                "migrate cancel; migrate resume; wait migrated",
                "leave g2 --wait --yes",
                "cluster restart",
                "stop n3")) {
            runCommands(commands);
            awaitNoPendingCriticalAlert();
        }
        awaitAlertsFiring("NodeIsDown");
        assertThat(queryAlerts("max_over_time(" + FIRING_CRITICAL + "[1h])")).isEmpty();
    }

    @Test
    void slowNodeAndFailingRequestsRaiseAlerts() throws Exception {
        startMonitoredCluster("2s");
        runCommands("delay n3 150ms");
        awaitAlertsFiring("NodeIsSlow");
        runCommands("heal; disk n1 full; disk n2 full; disk n3 full");
        assertEventually(() -> {
            assertThat(kvctl.run("put", "city", "Delhi", "--timeout", "1s").code())
                    .isNotZero();
            assertThat(firingAlerts()).contains("RequestsFail");
        });
    }

    private void startMonitoredCluster(String waitTime) throws Exception {
        kvctl = new KvctlRunner(temp.resolve("home"));
        kvctl.startCluster("--name", "demo", "--groups", "1");
        startPrometheus(waitTime);
        awaitAlertsFiring("BackupIsOld");
    }

    private void runCommands(String commands) throws Exception {
        for (String command : commands.split("; ")) {
            kvctl.run(command.split(" ")).assertSuccess();
        }
    }

    private void assertVerdictAndAlert(String commands, boolean isImpaired) throws Exception {
        runCommands(commands);
        assertEventually(() -> {
            JsonNode shards = new ObjectMapper()
                    .readTree(
                            kvctl.run("status", "-o", "json", "--timeout", "5s").out())
                    .path("impaired_shards");
            assertThat(shards.isObject()).isTrue();
            assertThat(shards.path("unavailable").size()
                                    + shards.path("reads_only").size()
                            > 0)
                    .as("%s: %s", commands, shards)
                    .isEqualTo(isImpaired);
        });
        if (isImpaired) {
            assertEventually(
                    () -> assertThat(queryAlerts(FIRING_CRITICAL)).as(commands).isNotEmpty());
        } else {
            awaitNoPendingCriticalAlert();
        }
    }

    /** Waits until no critical alert is pending or firing for the time of one scrape and one evaluation. */
    private void awaitNoPendingCriticalAlert() {
        await().during(Duration.ofSeconds(4))
                .atMost(Duration.ofMinutes(1))
                .untilAsserted(() ->
                        assertThat(queryAlerts("ALERTS{severity='critical'}")).isEmpty());
    }

    /**
     * Starts Prometheus with the example files, changing only the ports and the wait times. The original wait times are
     * covered by {@code alerts-test.yml}, which runs on a simulated clock.
     */
    private void startPrometheus(String waitTime) throws IOException {
        String config = Files.readString(EXAMPLES.resolve("prometheus.yml")).replace("15s", "1500ms");
        for (int i = 0; i < 3; i++) {
            config = config.replace(":" + (7101 + i) + "\"", ":" + (kvctl.basePort() + i) + "\"");
        }
        Files.writeString(temp.resolve("prometheus.yml"), config);
        String rules = Files.readString(EXAMPLES.resolve("alerts.yml"));
        Files.writeString(temp.resolve("alerts.yml"), rules.replaceAll("for: \\w+", "for: " + waitTime));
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
        return queryAlerts("ALERTS{alertstate='firing'}");
    }

    private List<String> queryAlerts(String query) throws IOException, InterruptedException {
        String response = queryPrometheus(query);
        assertThat(response).contains("\"success\"");
        return ALERT.matcher(response).results().map(match -> match.group(1)).toList();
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
