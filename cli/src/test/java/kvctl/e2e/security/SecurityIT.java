package kvctl.e2e.security;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import kvctl.client.Credentials;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.process.DiscoveredNodeProcess;
import kvctl.cluster.process.NodeProcessManager;
import kvctl.e2e.AccessProbe;
import kvctl.e2e.KvctlRunner;
import kvctl.e2e.SharedCluster;
import kvctl.protocol.Tls;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests authentication and TLS. The user who started a cluster needs no manual credential setup, and other users can
 * only do what their credentials allow.
 */
final class SecurityIT {
    @TempDir
    Path temp;

    private KvctlRunner kvctl;
    private KvctlRunner otherUser;
    private String address;

    @BeforeEach
    void setUp() throws IOException {
        kvctl = new KvctlRunner(temp.resolve("home"));
        otherUser = new KvctlRunner(temp.resolve("home of another"));
        address = "127.0.0.1:" + kvctl.basePort();
    }

    @AfterEach
    void tearDown() throws Exception {
        kvctl.cleanUp();
    }

    @Test
    void clientWithoutTokenCanReadAndWriteButNotAdminister() throws Exception {
        KvctlRunner shared = SharedCluster.acquire();
        String address = "127.0.0.1:" + shared.basePort();
        Path file = shared.clusterDir("demo").tokensDir().resolve("admin.token");
        String token = Files.readString(file).strip();
        otherUser
                .run(
                        "-c",
                        address,
                        "-e",
                        "put k v",
                        "-e",
                        "expect get k v",
                        "-e",
                        "faults",
                        "-e",
                        "expect-error 9 heal")
                .assertSuccess();
        for (String line : List.of("isolate n1", "migrate pause", "leave g1")) {
            assertThat(otherUser
                            .run("-c", address, "-e", line)
                            .assertExitCode(9)
                            .err())
                    .contains("Only the administrator's token allows this on n", "hint: ", "--token-file FILE");
        }
        Path guess = Files.writeString(temp.resolve("guess"), "a guess");
        assertThat(otherUser
                        .run("-c", address, "--token-file", guess.toString(), "get", "k")
                        .assertExitCode(9)
                        .err())
                .contains("n1 does not know this token");
        otherUser
                .run("-c", address, "--token-file", file.toString(), "migrate", "pause")
                .assertSuccess();
        shared.run("-c", address, "-e", "migrate resume", "-e", "isolate n1 --for 1s")
                .assertSuccess();
        assertTokenNotLeaked(token, shared.clusterDir("demo"));
        SharedCluster.release();
    }

    private static void assertTokenNotLeaked(String token, ClusterDir demo) throws IOException {
        for (String node : List.of("n1", "n2", "n3")) {
            Path process = Path.of("/proc", Long.toString(new NodeProcessManager(demo).pid(node)));
            assertThat(Files.readString(process.resolve("cmdline")))
                    .contains("--tokens")
                    .doesNotContain(token);
            assertThat(Files.readString(process.resolve("environ"))).doesNotContain(token);
            try (Stream<Path> logs = Files.list(demo.logDir(node))) {
                assertThat(logs).allSatisfy(log -> assertThat(log).content().doesNotContain(token));
            }
        }
    }

    @Test
    @Tag("soak")
    void followingTheSecurityPageProtectsRunningCluster() throws Exception {
        Path topology = Files.writeString(
                temp.resolve("cities.yaml"),
                "cluster: demo\nbase_port: " + kvctl.basePort()
                        + "\nnodes: {n1: {}, n2: {}, n3: {}}\ngroups: {g1: [n1, n2, n3]}\nnames: [kv.example.org]\n");
        kvctl.startCluster("-f", topology.toString());
        kvctl.run("put", "k", "v").assertSuccess();
        turnOnTlsAndTokens(topology);
        assertOnlyRequestsWithTlsAndTokenAreServed();
        assertEveryCommandUsesTheCertificates();
        assertRestartWithWrongKeyStopsNoNode();
        assertFailedNodeAddLeavesNothingBehind();
        assertNodeAddIssuesCertificate(topology);
    }

    /** Runs a command that the security page contains, for the topology file of this test. */
    private KvctlRunner.CommandResult runDocumented(String line) throws Exception {
        assertThat(Path.of("docs/security.md")).content().contains("kvctl " + line + "\n");
        return kvctl.run(Stream.of((line + (line.contains(" up ") ? " --wait 120s" : "")).split(" "))
                        .map(argument -> argument.endsWith(".yaml")
                                ? temp.resolve(argument).toString()
                                : argument)
                        .toArray(String[]::new))
                .assertSuccess();
    }

    private void turnOnTlsAndTokens(Path topology) throws Exception {
        KvctlRunner.CommandResult generated = runDocumented("cluster certs -f cities.yaml");
        assertThat(generated.out())
                .contains("ca\t", "n3\t", "client\t", "admin.token\t", "data.token\t", "read.token\t");
        assertThat(generated.err()).contains("tls: certs", "tokens: certs", topology + " --apply");
        Files.writeString(topology, "tls: certs\ntokens: certs\n", StandardOpenOption.APPEND);
        assertThat(kvctl.run("-q", "restart", "n3").assertExitCode(8).err())
                .contains("not in effect: tls, tokens.", topology + " --apply");
        runDocumented("cluster up -f cities.yaml --apply");
    }

    private Credentials dataCredentials() {
        return new Credentials(ClusterDir.token(temp.resolve("certs"), false), temp.resolve("certs"));
    }

    private void assertOnlyRequestsWithTlsAndTokenAreServed() throws IOException {
        Credentials valid = dataCredentials();
        String oldAdminToken = ClusterDir.token(kvctl.clusterDir("demo").tokensDir(), true);
        for (int i = 0; i < 3; i++) {
            int port = kvctl.basePort() + i;
            assertThat(AccessProbe.put(port, Credentials.NONE)).isEqualTo(400);
            assertThat(AccessProbe.put(port, new Credentials("", valid.folder())))
                    .isEqualTo(401);
            assertThat(AccessProbe.put(port, new Credentials(oldAdminToken, valid.folder())))
                    .isEqualTo(401);
            await().atMost(Duration.ofMinutes(1)).until(() -> AccessProbe.put(port, valid) / 100 == 2);
            assertThat(AccessProbe.fetchCertificate(port, valid, "kv.example.org"))
                    .isNotNull();
        }
    }

    private List<Long> nodePids() {
        return Stream.of("n1", "n2", "n3")
                .map(new NodeProcessManager(kvctl.clusterDir("demo"))::pid)
                .toList();
    }

    private void assertRestartWithWrongKeyStopsNoNode() throws Exception {
        Path key = temp.resolve("certs/n2-key.pem");
        byte[] original = Files.readAllBytes(key);
        List<Long> pids = nodePids();
        Files.write(key, Files.readAllBytes(key.resolveSibling("n1-key.pem")));
        for (String line : List.of("cluster restart", "cluster restart --at-once", "node replace n2 --yes")) {
            assertThat(kvctl.run(line.split(" ")).assertExitCode(8).err())
                    .contains("n2-key.pem does not match", "n2.pem");
            assertThat(nodePids()).as(line).isEqualTo(pids);
        }
        Files.write(key, original);
    }

    private void assertFailedNodeAddLeavesNothingBehind() throws Exception {
        Path caKey = temp.resolve("certs/ca-key.pem");
        Path away = Files.move(caKey, temp.resolve("away"));
        assertThat(kvctl.run("node", "add", "n4").assertExitCode(8).err()).contains("ca-key.pem is not in");
        Files.move(away, caKey);
        // No process can start within this time.
        assertThat(kvctl.run("node", "add", "n4", "--wait", "1ms").err()).contains("No node was added.");
        assertThat(kvctl.run("status").assertSuccess().out()).doesNotContain("n4");
        ClusterDir dir = kvctl.clusterDir("demo");
        assertThat(dir.endpoints().node("n4")).isNull();
        assertThat(DiscoveredNodeProcess.findAll())
                .noneMatch(process -> process.dataDir().equals(dir.dataDir("n4")));
        assertThat(List.of(dir.dataDir("n4"), temp.resolve("certs/n4.pem"), temp.resolve("certs/n4-key.pem")))
                .noneMatch(Files::exists);
    }

    private void assertNodeAddIssuesCertificate(Path topology) throws Exception {
        kvctl.run("node", "add", "n4", "--empty").assertSuccess();
        assertThat(AccessProbe.fetchCertificate(kvctl.basePort() + 3, dataCredentials(), "kv.example.org"))
                .isNotNull();
        Files.writeString(topology, "read: stale\n", StandardOpenOption.APPEND);
        assertThat(kvctl.run("cluster", "up", "-d", "-f", topology.toString())
                        .assertExitCode(8)
                        .err())
                .as("the hint says that --apply would remove the node")
                .contains("not in effect: read.", "node remove n4", "to keep the current nodes and groups");
        assertThat(kvctl.run("node", "remove", "n4").assertSuccess().err())
                .contains("Removed node 'n4'", "deleted its data", "n1, n2, n3");
    }

    private void assertEveryCommandUsesTheCertificates() throws Exception {
        String expiryDate =
                Tls.Expiry.day(Tls.expiry(temp.resolve("certs"), "n1").certificateMs());
        await().atMost(Duration.ofMinutes(1))
                .untilAsserted(() -> assertThat(kvctl.run("status").err()).contains("valid until " + expiryDate));
        kvctl.run("-e", "expect get k v", "-e", "isolate n1 --for 1s", "-e", "restart n2", "-e", "wait healthy")
                .assertSuccess();

        assertThat(otherUser.run("-c", address, "get", "k").assertExitCode(9).err())
                .contains("n1 accepts only connections with TLS");
        await().untilAsserted(() -> {
            otherUser.run("-c", address, "get", "k").assertExitCode(9);
            assertThat(kvctl.run("cluster", "logs", "n1").out()).contains("with TLS; remote address 127.0.0.1");
        });
        String certs = temp.resolve("certs").toString();
        String data = certs + "/data.token";
        String isolate = "expect-error 9 isolate n1";
        otherUser
                .run("-c", address, "--tls", certs, "--token-file", data, "-e", "expect get k v", "-e", isolate)
                .assertSuccess();
        String read = certs + "/read.token";
        otherUser
                .run(
                        "-c",
                        address,
                        "--tls",
                        certs,
                        "--token-file",
                        read,
                        "-e",
                        "expect get k v",
                        "-e",
                        "scan",
                        "-e",
                        "status")
                .assertSuccess();
        assertThat(otherUser
                        .run("-c", address, "--tls", certs, "--token-file", read, "put", "k", "w")
                        .assertExitCode(9)
                        .err())
                .contains("The token is read-only", "--token-file FILE");
    }

    @Test
    @Tag("soak")
    void containersOfAnExistingClusterNeedTheReadTokenOnlyIfItHasOne() throws Exception {
        Files.writeString(temp.resolve("t.yaml"), "cluster: x\nnodes: { a: { host: db1 } }");
        assertThat(exportExistingForCompose("without")).content().doesNotContain("read.token");

        Files.writeString(Files.createDirectory(temp.resolve("certs")).resolve("read.token"), "read");
        assertThat(exportExistingForCompose("with")).content().contains("certs/read.token");
    }

    private Path exportExistingForCompose(String directory) throws Exception {
        Path out = temp.resolve(directory);
        String topology = temp.resolve("t.yaml").toString();
        otherUser
                .run("topology", "export", "-f", topology, "--existing", "--format", "compose", "--out", out.toString())
                .assertSuccess();
        return out.resolve("compose.yaml");
    }

    @Test
    void unprotectedPublicAddressRequiresInsecureOption() throws Exception {
        Path topology = temp.resolve("open.yaml");
        Files.writeString(
                topology,
                "cluster: demo\nnodes: {n1: {host: 0.0.0.0, port: " + kvctl.basePort() + "}}\ngroups: {g1: [n1]}\n");
        String expectedError =
                "n1 would be open to other machines on 0.0.0.0:" + kvctl.basePort() + ", without TLS and two tokens";
        assertThat(kvctl.run("cluster", "up", "-d", "-f", topology.toString())
                        .assertExitCode(8)
                        .err())
                .startsWith(expectedError);
        String data = temp.resolve("data").toString();
        KvctlRunner.CommandResult standalone =
                kvctl.runInSubprocess("node", "run", "--topology", topology.toString(), "--node", "n1", "--data", data);
        assertThat(standalone.assertExitCode(8).err()).startsWith(expectedError).hasLineCount(1);
        kvctl.startCluster("-f", topology.toString(), "--insecure");
        kvctl.run("restart", "n1").assertSuccess();
        kvctl.run("put", "k", "v").assertSuccess();
    }
}
