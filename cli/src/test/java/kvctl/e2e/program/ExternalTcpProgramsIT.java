package kvctl.e2e.program;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import kvctl.cluster.process.ExternalProgramCommand;
import kvctl.e2e.BackgroundCheck;
import kvctl.e2e.KvctlRunner;
import kvctl.text.ExitCode;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests external programs that listen on their own TCP port: the Redis example, an HTTP store, and programs that do not
 * listen correctly.
 */
@Timeout(value = 10, unit = TimeUnit.MINUTES)
final class ExternalTcpProgramsIT {
    private static final Path EXAMPLES =
            Path.of("../examples/programs").toAbsolutePath().normalize();
    private static final Path HTTP_STORE =
            Path.of("src/test/resources/kvctl/e2e/http_store.py").toAbsolutePath();

    @TempDir
    Path temp;

    private KvctlRunner kvctl;

    @BeforeEach
    void setUp() throws IOException {
        kvctl = new KvctlRunner(temp.resolve("home"));
    }

    @AfterEach
    void tearDown() throws Exception {
        kvctl.cleanUp();
    }

    @Test
    @Tag("soak")
    void checkerDetectsWriteLostInRedisFailover() throws Exception {
        Path failoverFlag = temp.resolve("allow-failover");
        startRedis(failoverFlag);

        runKvctlExpectingSuccess("put", "city", "Del");
        runKvctlExpectingSuccess("append", "city", "hi");
        assertThat(runKvctlExpectingSuccess("get", "city")).isEqualTo("Delhi");
        runKvctlExpectingSuccess("delete", "city");
        kvctl.run("get", "city").assertExitCode(ExitCode.NOT_FOUND.code());
        assertThat(kvctl.run("cas", "city", "a", "b").err()).contains("RESP does not support 'cas'");
        assertThat(kvctl.run("drop", "all", "5%").err()).contains("'drop' needs messages");
        assertThat(runKvctlExpectingSuccess("nemesis", "run", "--faults", "all", "--for", "2m", "--plan"))
                .contains("clog", "leader(g1)")
                .doesNotContain("drop", "duplicate", "reorder");
        try (BackgroundCheck check = new BackgroundCheck(kvctl, "redis")) {
            check.start("");
            assertThat(check.stop().assertSuccess().out()).contains("\nok\t");

            check.start("");
            check.run("partition n1");
            Files.createFile(failoverFlag);
            awaitLogContains("n2", "n2 becomes the master");
            Files.delete(failoverFlag);
            check.awaitOperations(200);
            check.run("heal");
            await().atMost(Duration.ofMinutes(1))
                    .until(() -> (readNodeLog("n1") + readNodeLog("n2")).contains("becomes a replica"));
            check.awaitOperations(200);
            assertThat(check.stop().assertExitCode(ExitCode.VIOLATED.code()).out())
                    .contains("\nviolated\t", "fit in no order");
        }

        runKvctlExpectingSuccess("wait", "healthy");
        assertThat(kvctl.run("kill", "leader:g1").assertSuccess().err()).doesNotContain("majority");
        Files.createFile(failoverFlag);
        runKvctlExpectingSuccess("put", "city", "Agra");
        assertThat(runKvctlExpectingSuccess("get", "city")).isEqualTo("Agra");
        assertThat(runKvctlExpectingSuccess("status", "-o", "json"))
                .as("a master needs no majority")
                .contains("\"can_lose\":0");
    }

    /**
     * Starts the Redis example, changed so that a replica replaces an unresponsive master only while the given file
     * exists. On a busy machine, the replica would otherwise mistake a slow master for a dead one.
     */
    private void startRedis(Path failoverFlag) throws Exception {
        String script = Files.readString(EXAMPLES.resolve("redis.sh"));
        String condition = "[ $misses -ge 3 ]";
        assertThat(script).contains(condition);
        Path copy = Files.copy(EXAMPLES.resolve("redis.sh"), temp.resolve("redis.sh"));
        Files.writeString(copy, script.replace(condition, "[ -e '" + failoverFlag + "' ] && " + condition));
        String example = Files.readString(EXAMPLES.resolve("redis.yaml")).replace("7921", "" + kvctl.basePort());
        kvctl.startCluster(
                "-f", Files.writeString(temp.resolve("redis.yaml"), example).toString());
    }

    @Test
    void httpStoreServesRequestsAndIsAffectedByLinkFaults() throws Exception {
        String command =
                "python3 " + ExternalProgramCommand.shellQuote(HTTP_STORE.toString()) + " {name} {port} {peers}";
        List<String> up = List.of("--program", command, "--speaks", "http", "--nodes", "2");
        kvctl.startCluster(up.toArray(String[]::new));
        runKvctlExpectingSuccess("put", "a b/ü", "1");
        assertThat(runKvctlExpectingSuccess("get", "a b/ü")).isEqualTo("1");
        awaitLogContains("n2", "n2 COPY /kv/a%20b%2F%C3%BC");
        runKvctlExpectingSuccess("delete", "a b/ü");
        kvctl.run("get", "a b/ü").assertExitCode(ExitCode.NOT_FOUND.code());
        assertThat(kvctl.run("append", "a", "1").err())
                .contains("HTTP does not support 'append': only get, put, delete.");

        kvctl.run("put", "fails", "1").assertExitCode(ExitCode.UNKNOWN_OUTCOME.code());
        kvctl.run("put", "hangs-up", "1").assertExitCode(ExitCode.UNKNOWN_OUTCOME.code());
        runKvctlExpectingSuccess("put", "marker", "1");
        awaitLogContains("n1", "n1 PUT /kv/marker");
        assertThat(readNodeLog("n1").lines())
                .as("an unknown write is not repeated")
                .containsOnlyOnce("n1 PUT /kv/fails");
        runKvctlExpectingSuccess("clog", "n1>n2");
        // On a busy machine, the put can time out before it reaches n1.
        await().atMost(Duration.ofMinutes(2)).pollInSameThread().untilAsserted(() -> {
            assertPutOutcomeUnknown("clogged");
            runKvctlExpectingSuccess("get", "clogged");
        });
        assertThat(readNodeLog("n2")).doesNotContain("COPY /kv/clogged");
        runKvctlExpectingSuccess("heal");
        awaitLogContains("n2", "COPY /kv/clogged");

        runKvctlExpectingSuccess("throttle", "n1-n2", "16KiB/s");
        long startNs = System.nanoTime();
        runKvctlExpectingSuccess("put", "large", "x".repeat(8192));
        assertThat(Duration.ofNanos(System.nanoTime() - startNs)).isGreaterThan(Duration.ofMillis(490));

        runKvctlExpectingSuccess("cluster", "down", "program");
        kvctl.startCluster(up.toArray(String[]::new));
        await().atMost(Duration.ofMinutes(1))
                .untilAsserted(() -> assertThat(readNodeLog("n1")
                                .lines()
                                .filter(line -> line.contains("listens on"))
                                .toList())
                        .as("the same ports after a restart")
                        .hasSize(2)
                        .satisfies(both -> assertThat(both.get(1)).isEqualTo(both.get(0))));
    }

    @Test
    @Tag("soak")
    void checkNamesMissingSettingsAndLinkFaultsNeedProxiedTraffic() throws Exception {
        String topology = """
                cluster: program
                base_port: %d
                nodes: 2
                program:
                  run: python3 json_store.py {name} {port} {peer_port} {peers} {data}
                  folder: %s
                  speaks: http
                  put: POST /set
                  put_body: '{"key": "{key}", "value": "{value}"}'
                  refusal_statuses: [503]
                """.formatted(kvctl.basePort(), HTTP_STORE.getParent());
        Path file = Files.writeString(temp.resolve("json.yaml"), topology);
        kvctl.startCluster("-f", file.toString());
        assertThat(kvctl.run("cut", "n1-n2").assertExitCode(2).err())
                .contains("No traffic has passed through kvctl's proxies", "{peer_port}");
        assertThat(kvctl.run("nemesis", "run", "--faults", "kill,partition")
                        .assertExitCode(2)
                        .err())
                .contains("No traffic has passed through kvctl's proxies");
        List<String> settings = List.of("value_path: $.item.value", "missing_value: '{\"item\": null}'");
        assertThat(kvctl.run("check", "run").assertExitCode(2).err()).contains(settings);

        runKvctlExpectingSuccess("cluster", "down", "program");
        Files.writeString(file, topology + "  " + String.join("\n  ", settings) + "\n");
        kvctl.startCluster("-f", file.toString());
        assertThat(runKvctlExpectingSuccess("check", "run", "--for", "1s", "--min-ops", "8"))
                .contains("\nok\t");
        runKvctlExpectingSuccess("put", "a", "\"{key}\"\t");
        assertThat(runKvctlExpectingSuccess("get", "a")).isEqualTo("\"{key}\"\t");
        runKvctlExpectingSuccess("checkpoint", "save", "with-socket-file");
        assertThat(runKvctlExpectingSuccess("cut", "n1-n2")).contains("verified");
        assertPutOutcomeUnknown("cut-off");
    }

    @Test
    void errorNamesExpectedPortIfProgramDoesNotListen() throws Exception {
        assertThat(startClusterExpectingFailure("exec sleep 600 # {port}", "300ms"))
                .contains("n1 is not accepting connections after 300 ms. It must listen on 127.0.0.1, port ");
        assertThat(startClusterExpectingFailure("exec sleep 600 # {port} {peer_port}", "300ms"))
                .contains("which is passed to its command as {peer_port}.");
        assertThat(kvctl.run("cluster", "up", "--program", "a {port}")
                        .assertExitCode(2)
                        .err())
                .isEqualTo("{port} needs a program that listens on a port: add '--speaks resp' or '--speaks http'.\n");
    }

    /** The test program never accepts a connection, so its open port exposes nothing while it runs. */
    @Test
    @EnabledOnOs(OS.LINUX)
    void programListeningOnAllInterfacesIsTerminated() throws Exception {
        String program = "python3 -c 'import socket, time; s = socket.create_server((\"\", 0)); time.sleep(600)'";
        assertThat(startClusterExpectingFailure(program + " {port}", "60s"))
                .containsPattern(
                        "n1 was stopped, because other machines could reach its port \\d+. It must bind to 127.0.0.1.");
    }

    private String startClusterExpectingFailure(String command, String wait) throws Exception {
        String port = "--base-port=" + kvctl.basePort();
        return kvctl.run(
                        "cluster", "up", "-d", "--nodes=1", port, "--speaks=http", "--wait", wait, "--program", command)
                .assertExitCode(ExitCode.CONFIG.code())
                .err();
    }

    /**
     * Asserts that a write to the key has an unknown outcome. Retries, because on a busy machine the client may time
     * out before it has sent the write.
     */
    private void assertPutOutcomeUnknown(String key) {
        await().atMost(Duration.ofMinutes(1))
                .until(() ->
                        kvctl.run("put", key, "1", "--timeout", "500ms").code() == ExitCode.UNKNOWN_OUTCOME.code());
    }

    private String runKvctlExpectingSuccess(String... args) throws Exception {
        return kvctl.run(args).assertSuccess().out();
    }

    private String readNodeLog(String node) throws Exception {
        return runKvctlExpectingSuccess("cluster", "logs", node);
    }

    private void awaitLogContains(String node, String text) {
        await().atMost(Duration.ofMinutes(1)).until(() -> readNodeLog(node).contains(text));
    }
}
