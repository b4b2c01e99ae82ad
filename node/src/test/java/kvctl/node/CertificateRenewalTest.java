package kvctl.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.LocalDateTime;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import javax.net.ssl.SSLSocket;
import kvctl.client.Credentials;
import kvctl.client.KvClient;
import kvctl.node.auth.NodeCertificate;
import kvctl.node.certs.CertificateGenerator;
import kvctl.node.topology.Topology;
import kvctl.protocol.Tls;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that a running node takes up a renewed certificate, and keeps the old one if the new files cannot be used. */
@Timeout(600)
@Tag("ci")
final class CertificateRenewalTest {
    private static final Map<String, List<String>> HOSTS =
            Map.of("n1", List.of("127.0.0.1"), "n2", List.of("127.0.0.1"));

    @TempDir
    static Path directory;

    private static Path original;
    private static Path renewed;

    @BeforeAll
    static void createCertificates() throws IOException {
        LocalDateTime now = LocalDateTime.now().minusMinutes(5);
        original = directory.resolve("original");
        new CertificateGenerator(original, now, 5).createMissingCertificates(HOSTS);
        renewed = copy(original, directory.resolve("renewed"));
        new CertificateGenerator(renewed, now, 50).renewCertificates(HOSTS);
    }

    private static Path copy(Path from, Path to) throws IOException {
        Files.createDirectories(to);
        try (Stream<Path> files = Files.list(from)) {
            for (Path file : files.toList()) {
                Files.copy(file, to.resolve(file.getFileName()), StandardCopyOption.REPLACE_EXISTING);
            }
        }
        return to;
    }

    private static long fetchExpiryMs(Topology.Node node) throws IOException {
        try (SSLSocket socket = (SSLSocket)
                Tls.ofClient(original).over(new Socket(node.host(), node.port()), node.host(), node.port())) {
            return ((X509Certificate) socket.getSession().getPeerCertificates()[0])
                    .getNotAfter()
                    .getTime();
        }
    }

    @Test
    void swappedDirectoryLinkRenewsTheCertificatesAndNoRequestFails(@TempDir Path temp) throws Exception {
        Path link = Files.createSymbolicLink(temp.resolve("certs"), original);
        AtomicBoolean isStopped = new AtomicBoolean();
        try (TestCluster cluster = new TestCluster(temp, 2, "{ g1: [n1, n2] }", "{ election: 2s }\ntls: " + link)
                .withClientCredentials(new Credentials("", original))
                .startAll()) {
            cluster.awaitLeader(1);
            CompletableFuture<Integer> load = CompletableFuture.supplyAsync(() -> writeUntil(isStopped, cluster));

            Files.move(Files.createSymbolicLink(temp.resolve("next"), renewed), link, StandardCopyOption.ATOMIC_MOVE);

            for (Topology.Node node : List.of(cluster.node(1), cluster.node(2))) {
                long expiryMs = Tls.expiry(renewed, node.name()).certificateMs();
                await().atMost(Duration.ofMinutes(1)).until(() -> fetchExpiryMs(node) == expiryMs);
            }
            isStopped.set(true);
            assertThat(load.join()).isPositive();
        } finally {
            isStopped.set(true);
        }
    }

    /** Each client opens new connections, so that handshakes also happen during the renewal. */
    private static int writeUntil(AtomicBoolean isStopped, TestCluster cluster) {
        int writes = 0;
        do {
            try (KvClient client = cluster.createClient(60_000)) {
                for (int i = 0; i < 20; i++) {
                    client.put("key", Integer.toString(++writes));
                }
            }
        } while (!isStopped.get());
        return writes;
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"missing key", "key of another node", "truncated", "other authorities", "expired", "other host"})
    void unusablePairIsIgnoredUntilItIsReplaced(String flaw, @TempDir Path certs) throws IOException {
        Topology.Node node = Topology.parse("test", "nodes: 2").node(1);
        NodeCertificate certificate = new NodeCertificate(copy(original, certs), node, true);
        Tls old = certificate.current();

        spoil(copy(renewed, certs), flaw);
        certificate.reloadIfChanged();
        certificate.reloadIfChanged();
        assertThat(certificate.current()).isSameAs(old);

        copy(renewed, certs);
        certificate.reloadIfChanged();
        assertThat(certificate.current()).as("while the files may still change").isSameAs(old);
        certificate.reloadIfChanged();
        assertThat(certificate.current().expiry()).isEqualTo(Tls.expiry(renewed, "n1"));
    }

    @Test
    @Tag("soak")
    void pairThatIsNotValidYetIsLoadedOnceItIs(@TempDir Path certs) throws IOException {
        Topology.Node node = Topology.parse("test", "nodes: 2").node(1);
        NodeCertificate certificate = new NodeCertificate(copy(original, certs), node, true);
        new CertificateGenerator(certs, LocalDateTime.now().plusSeconds(4), 50)
                .renewCertificates(Map.of("n1", HOSTS.get("n1")));

        await().atMost(Duration.ofSeconds(20)).untilAsserted(() -> {
            certificate.reloadIfChanged();
            assertThat(certificate.current().expiry()).isEqualTo(Tls.expiry(certs, "n1"));
        });

        Tls loaded = certificate.current();
        certificate.reloadIfChanged();
        assertThat(certificate.current()).isSameAs(loaded);
    }

    private static void spoil(Path certs, String flaw) throws IOException {
        Path key = certs.resolve("n1-key.pem");
        Path authorities = certs.resolve("ca.pem");
        LocalDateTime now = LocalDateTime.now().minusMinutes(5);
        switch (flaw) {
            case "missing key" -> Files.delete(key);
            case "key of another node" -> Files.writeString(key, Files.readString(certs.resolve("n2-key.pem")));
            case "truncated" -> Files.writeString(certs.resolve("n1.pem"), "-----BEGIN CERTIFICATE-----\nMII");
            case "other authorities" ->
                Files.writeString(
                        authorities, Files.readString(authorities) + Files.readString(certs.resolve("n2.pem")));
            case "expired" ->
                new CertificateGenerator(certs, now.minusDays(3), 1).renewCertificates(Map.of("n1", HOSTS.get("n1")));
            default -> new CertificateGenerator(certs, now, 5).renewCertificates(Map.of("n1", List.of("db9")));
        }
    }
}
