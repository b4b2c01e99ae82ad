package kvctl.node;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import ch.qos.logback.core.joran.spi.JoranException;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import kvctl.client.KvClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests a node as an operating system process: its shutdown, its exit code, and the one-line error that it prints if it
 * cannot start. Startup failures are tested inside the test's own JVM.
 */
@Timeout(600)
@Tag("ci")
class NodeMainTest {
    @TempDir
    Path directory;

    private Path topology;
    private Path data;
    private int port;
    private NodeProcess node;

    @BeforeEach
    void createTopology() throws IOException {
        port = TestCluster.findFreePorts(1).get(0);
        topology = writeTopology("topology.yaml", port);
        data = directory.resolve("solo").resolve("data");
    }

    @AfterEach
    void killNodeProcess() throws InterruptedException {
        if (node != null) {
            node.kill();
        }
    }

    private Path writeTopology(String file, int port) throws IOException {
        String yaml = "cluster: test\nnodes:\n  solo: { port: %d }\ngroups: { g1: [solo] }\n".formatted(port);
        return Files.writeString(directory.resolve(file), yaml);
    }

    private KvClient createClient() {
        return KvClient.builder()
                .endpoints(List.of("127.0.0.1:" + port))
                .requestTimeout(Duration.ofSeconds(30))
                .build();
    }

    /** Runs a node that is expected to fail at startup, and returns the lines that it prints to standard error. */
    private List<String> runFailingStartup(Path file) throws JoranException {
        PrintStream originalErr = System.err;
        ByteArrayOutputStream stderr = new ByteArrayOutputStream();
        try {
            System.setErr(new PrintStream(stderr, true, UTF_8));
            int exit = NodeMain.run(new NodeArguments(
                    file.toString(), "solo", data, null, null, null, NodeArguments.Secrets.NONE, null, false));
            assertThat(exit).isEqualTo(NodeMain.EXIT_BAD_CONFIG);
        } finally {
            System.setErr(originalErr);
            NodeLoggingTest.resetLoggingConfiguration();
        }
        return stderr.toString(UTF_8).lines().toList();
    }

    @Test
    void D2_acknowledgedWritesSurviveKillAndGracefulShutdown() throws Exception {
        node = NodeProcess.start(topology, "solo", data);
        try (KvClient client = createClient()) {
            client.put("a", "1");
            node.kill();
            node = NodeProcess.start(topology, "solo", data);
            assertThat(client.get("a")).isEqualTo("1");
            client.put("a", "2");
            node.terminate();
            int exit = node.awaitExit();
            assertThat(exit)
                    .as("exit code 143 means that a slow disk exceeded the shutdown timeout")
                    .isIn(0, 143);
            assertThat(node.stdoutFile())
                    .content()
                    .contains("ready: solo is listening on 127.0.0.1:" + port)
                    .contains(exit == 0 ? "stopped" : "did not stop in time");
            node = NodeProcess.start(topology, "solo", data);
            assertThat(client.get("a")).isEqualTo("2");
        }
    }

    @Test
    void nodeWithoutANativeLinkerServesAndWarnsOfOtherUsers() throws Exception {
        node = NodeProcess.start(List.of("-Djdk.internal.foreign.CABI=UNSUPPORTED"), topology, "solo", data);
        await().until(() ->
                !node.isAlive() || Files.readString(node.stdoutFile()).contains("ready: solo"));
        assertThat(node.stdoutFile()).content().containsPattern("WARN.*other users of this machine can read and write");
        try (KvClient client = createClient()) {
            client.put("a", "1");
        }
    }

    @Test
    void nodeExitsWhenItsLauncherDies() throws Exception {
        Process launcher = new ProcessBuilder("sleep", "1000").start();
        long startMs = launcher.info().startInstant().orElseThrow().toEpochMilli();
        node = NodeProcess.start(topology, "solo", data, launcher.pid() + ":" + startMs);
        try (KvClient client = createClient()) {
            client.put("a", "1");
            assertThat(node.isAlive()).isTrue();
        }
        launcher.destroyForcibly().waitFor();
        assertThat(node.awaitExit()).isZero();
    }

    @Test
    void D11_nodeExitsWhenItsDataDirectoryIsMoved() throws Exception {
        node = NodeProcess.start(topology, "solo", data);
        try (KvClient client = createClient()) {
            client.put("a", "1");
        }
        Files.move(data, data.resolveSibling("away"));
        assertThat(node.awaitExit()).isEqualTo(NodeMain.EXIT_FAILED);
        assertThat(node.stderrLines())
                .containsExactly(
                        "node stopped: the files in " + data + " were deleted or moved while the node was running");
    }

    @Test
    void portInUseFailsWithOneLineErrorAndExitCode8() throws Exception {
        try (ServerSocket taken = new ServerSocket(port, 1, InetAddress.getByName("127.0.0.1"))) {
            assertThat(taken.isBound()).isTrue();
            assertThat(runFailingStartup(topology))
                    .singleElement()
                    .asString()
                    .contains("Port " + port + " for solo is in use");
        }
    }

    /** Simulates a host whose installer mapped the host name to the loopback address 127.0.1.1 in /etc/hosts. */
    @Test
    void unreachableAddressFailsWithOneLineErrorAndExitCode8() throws Exception {
        Files.writeString(topology, """
                cluster: test
                nodes: { solo: { host: localhost }, db2: { host: 198.51.100.2 } }
                groups: { g1: [solo] }
                """);
        assertThat(runFailingStartup(topology))
                .singleElement()
                .asString()
                .startsWith(
                        "The host name 'localhost' of solo resolves to 127.0.0.1 on this machine, so db2 can't reach the node");
    }

    @Test
    void D15_lockedDataDirectoryFailsWithOneLineErrorAndExitCode8() throws Exception {
        node = NodeProcess.start(topology, "solo", data);
        try (KvClient client = createClient()) {
            client.put("a", "1");
            Path otherPortTopology =
                    writeTopology("elsewhere.yaml", TestCluster.findFreePorts(1).get(0));
            assertThat(runFailingStartup(otherPortTopology))
                    .singleElement()
                    .asString()
                    .contains("is in use by process " + node.pid());
            assertThat(client.get("a")).isEqualTo("1");
        }
    }

    @Test
    void invalidTopologyFailsWithExitCode8() throws Exception {
        Files.writeString(topology, "cluster: test\nnodez: {}\n");
        assertThat(runFailingStartup(topology))
                .anySatisfy(line -> assertThat(line).contains("topology.yaml:2:1"));
    }

    @Test
    void launcherIsIdentifiedByPidAndStartTime() {
        ProcessHandle self = ProcessHandle.current();
        long startMs = self.info().startInstant().orElseThrow().toEpochMilli();
        assertThat(NodeMain.findLiveProcess(self.pid() + ":" + startMs)).isPresent();
        assertThat(NodeMain.findLiveProcess(self.pid() + ":0")).isPresent();
        assertThat(NodeMain.findLiveProcess(self.pid() + ":" + (startMs - 60_000)))
                .isEmpty();
        assertThat(NodeMain.findLiveProcess("999999999:0")).isEmpty();
    }
}
