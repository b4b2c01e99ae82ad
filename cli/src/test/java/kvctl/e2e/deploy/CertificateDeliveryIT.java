package kvctl.e2e.deploy;

import static kvctl.e2e.deploy.OperatorMachine.fromManual;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLSocket;
import kvctl.cli.BuildArtifacts;
import kvctl.e2e.KvctlRunner;
import kvctl.node.auth.NodeCertificate;
import kvctl.node.topology.Topology;
import kvctl.protocol.Tls;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;
import tools.jackson.dataformat.yaml.YAMLFactory;

/**
 * Tests that the steps which {@code cluster certs --days} prints deliver the new certificate to a running node of each
 * export. The tests run the commands in the exported files, and imitate how each platform provides files.
 */
@EnabledOnOs(OS.LINUX)
@Timeout(value = 5, unit = TimeUnit.MINUTES)
final class CertificateDeliveryIT {
    private static final ObjectMapper YAML = new ObjectMapper(new YAMLFactory());
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    @TempDir
    Path temp;

    private KvctlRunner kvctl;
    private Path export;
    private Path certs;

    @BeforeEach
    void createRunner() throws IOException {
        kvctl = new KvctlRunner(temp.resolve("home"));
        export = temp.resolve("export");
        certs = export.resolve("certs");
    }

    private void export(String format, int nodeCount, Path out) throws Exception {
        Path file = Files.writeString(
                temp.resolve("team.yaml"), "{ base_port: " + kvctl.basePort() + ", nodes: " + nodeCount + " }");
        kvctl.run("topology", "export", "-f", file.toString(), "--format", format, "--out", out.toString())
                .assertSuccess();
    }

    /** Exports a cluster and creates its certificates. Returns its first node. */
    private Topology.Node deploy(String format, int nodeCount) throws Exception {
        export(format, nodeCount, export);
        issueCertificates(10);
        return Topology.read(export.resolve("topology.yaml")).node(1);
    }

    /** Returns the steps that the command prints. */
    private String issueCertificates(int days) throws Exception {
        return kvctl.run("cluster", "certs", "-f", export + "/topology.yaml", "--days", Integer.toString(days))
                .assertSuccess()
                .err();
    }

    private void awaitRenewal(NodeCertificate certificate, Topology.Node node) {
        await().atMost(TIMEOUT).untilAsserted(() -> {
            certificate.reloadIfChanged();
            assertThat(certificate.current().expiry()).isEqualTo(Tls.expiry(certs, node.name()));
        });
    }

    /** Compose mounts each secret as a single file. Like a hard link, such a mount does not follow a rename. */
    @Test
    @Tag("soak")
    void composeContainerSeesTheRenewalInItsMountedFiles() throws Exception {
        Topology.Node node = deploy("compose", 1);
        JsonNode compose = YAML.readTree(export.resolve("compose.yaml"));
        Path secrets = Files.createDirectory(temp.resolve("secrets"));
        for (JsonNode name : compose.at("/services/n1/secrets")) {
            String source = compose.at("/secrets/" + name.asString() + "/file").asString();
            Files.createLink(secrets.resolve(name.asString()), export.resolve(source));
        }
        NodeCertificate certificate = new NodeCertificate(secrets, node, true);

        assertThat(issueCertificates(100)).contains("Compose needs no further step");

        awaitRenewal(certificate, node);
    }

    @Test
    @Tag("soak")
    void sidecarPassesOnlyTheFilesOfItsPodFromTheUpdatedSecret() throws Exception {
        Topology.Node node = deploy("k8s", 2);
        Path all = Files.createDirectory(temp.resolve("all"));
        Path own = Files.createDirectory(temp.resolve("own"));
        updateSecretVolume(all);
        JsonNode sidecar = YAML.readerFor(JsonNode.class)
                .<JsonNode>readValues(Files.readString(export.resolve("kvctl.yaml")))
                .readAll()
                .getLast()
                .at("/spec/template/spec/initContainers/0");
        ProcessBuilder builder = newSidecarCommand(sidecar.path("command"), all, own);
        builder.environment().put("KVCTL_NODE", node.name());
        Process process = builder.start();
        try {
            ProcessBuilder probe = newSidecarCommand(sidecar.at("/startupProbe/exec/command"), all, own);
            await().atMost(TIMEOUT).until(() -> probe.start().waitFor() == 0);
            NodeCertificate certificate = new NodeCertificate(own, node, true);
            assertThat(own.toFile().list((dir, name) -> !name.startsWith(".")))
                    .containsExactlyInAnyOrder(
                            "ca.pem", "team-0.pem", "team-0-key.pem", "admin.token", "data.token", "read.token");

            assertThat(issueCertificates(100)).contains("kubectl apply -k " + export);
            updateSecretVolume(all);
            awaitRenewal(certificate, node);

            Files.delete(all.resolve("read.token"));
            await().atMost(TIMEOUT).until(() -> Files.notExists(own.resolve("read.token")));
            process.destroy();
            assertThat(process.waitFor()).as("the exit code after SIGTERM").isZero();
        } finally {
            process.destroyForcibly().waitFor();
        }
    }

    private static ProcessBuilder newSidecarCommand(JsonNode command, Path all, Path own) {
        List<String> args = new ArrayList<>();
        command.forEach(arg -> args.add(arg.asString()
                .replace("/run/all-secrets", "'" + all + "'")
                .replace("/run/secrets", "'" + own + "'")
                .replace("sleep 5", "sleep 0.1")));
        return new ProcessBuilder(args);
    }

    /** Writes the Secret's files to a new directory, and swaps the link {@code ..data}, as the kubelet does. */
    private void updateSecretVolume(Path volume) throws IOException {
        Path version = Files.createTempDirectory(volume, "..");
        for (JsonNode file : YAML.readTree(export.resolve("kustomization.yaml")).at("/secretGenerator/0/files")) {
            Path name = Path.of(file.asString()).getFileName();
            Files.copy(export.resolve(file.asString()), version.resolve(name));
            if (!Files.isSymbolicLink(volume.resolve(name))) {
                Files.createSymbolicLink(volume.resolve(name), Path.of("..data").resolve(name));
            }
        }
        Path link = Files.createSymbolicLink(volume.resolve("..next"), version.getFileName());
        Files.move(link, volume.resolve("..data"), StandardCopyOption.ATOMIC_MOVE);
    }

    /** The health check of Compose needs a node with TLS and tokens too, so it shares this one. */
    @Test
    void reloadedUnitServesTheRenewalAndPassesTheHealthCheckOfCompose() throws Exception {
        Topology.Node node = deploy("systemd", 1);
        export("compose", 1, temp.resolve("compose"));
        assertThat(passesHealthCheck(node)).isFalse();
        SystemdHost machine = new SystemdHost(temp.resolve("db1"), List.of());
        try {
            machine.install(BuildArtifacts.COMMAND, "/usr/local/bin");
            machine.install(export.resolve("kvctl@.service"), "/etc/kvctl");
            machine.install(export.resolve("topology.yaml"), "/etc/kvctl");
            for (String file : List.of("ca.pem", "n1.pem", "n1-key.pem", "admin.token", "data.token")) {
                machine.install(certs.resolve(file), "/etc/kvctl/certs");
            }
            machine.run("systemctl link /etc/kvctl/kvctl@.service");
            machine.run("systemctl start kvctl@n1");
            machine.awaitStarted();

            String reload = fromManual("credentials.md", "systemctl reload kvctl@n1");
            assertThat(issueCertificates(100)).contains("n1.pem and n1-key.pem to /etc/kvctl/certs", reload);
            machine.install(certs.resolve("n1.pem"), "/etc/kvctl/certs");
            machine.install(certs.resolve("n1-key.pem"), "/etc/kvctl/certs");
            machine.run(reload);

            long expiryMs = Tls.expiry(certs, "n1").certificateMs();
            await().atMost(TIMEOUT).until(() -> fetchExpiryMs(node) == expiryMs);
            await().atMost(TIMEOUT).until(() -> passesHealthCheck(node));
        } finally {
            machine.destroy();
        }
    }

    private long fetchExpiryMs(Topology.Node node) throws IOException {
        try (SSLSocket socket =
                (SSLSocket) Tls.ofClient(certs).over(new Socket(node.host(), node.port()), node.host(), node.port())) {
            return ((X509Certificate) socket.getSession().getPeerCertificates()[0])
                    .getNotAfter()
                    .getTime();
        }
    }

    /** Runs the health check with the programs of the default image, which has no curl, and without Java. */
    private boolean passesHealthCheck(Topology.Node node) throws Exception {
        Path bin = Files.createDirectories(temp.resolve("bin"));
        String check = YAML.readTree(temp.resolve("compose/compose.yaml"))
                .at("/x-node/healthcheck/test")
                .asString()
                .replace("$$", "$")
                .replace("/run/secrets", "'" + certs + "'");
        String setup = "for name in openssl timeout grep; do cp -f \"$(command -v $name)\" .; done; PATH=$PWD; ";
        ProcessBuilder builder = new ProcessBuilder("sh", "-c", setup + check).directory(bin.toFile());
        builder.environment().put("KVCTL_CLUSTER", "localhost:" + node.port());
        return builder.start().waitFor() == 0;
    }
}
