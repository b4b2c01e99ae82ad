package kvctl.cli.command.certs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.LocalDateTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import kvctl.cli.TestConsole;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.StoredTopology;
import kvctl.node.auth.HandshakeCheck;
import kvctl.node.certs.CertificateGenerator;
import kvctl.node.topology.Topology;
import kvctl.ops.certs.NodeSecurityCheck;
import kvctl.protocol.Tls;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests the files that {@code cluster certs} writes. {@code OperationsGuideIT} takes a running cluster through the same
 * steps.
 */
@Tag("ci")
final class CertsCommandTest {
    private final TestConsole kv = new TestConsole();

    @TempDir
    Path temp;

    private Path certsDir;

    @BeforeEach
    void writeTopology() throws IOException {
        Files.writeString(temp.resolve("t.yaml"), "cluster: t\nnodes: {n1: {}}\ngroups: {g1: [n1]}\n");
        certsDir = Files.createDirectory(temp.resolve("certs"));
        kv.env.put("KVCTL_HOME", temp.resolve("home").toString());
    }

    @ParameterizedTest
    @ValueSource(strings = {"ca-key.pem", "n1-key.pem", "client-key.pem"})
    void newAuthorityReplacesNoPrivateKey(String name) throws IOException {
        Path key = Files.writeString(certsDir.resolve(name), "the only copy");
        runCerts(7);
        assertThat(key).hasContent("the only copy");
        assertThat(certsDir.resolve("ca.pem")).doesNotExist();
    }

    private void runCerts(int expectedExitCode, String... args) {
        List<String> all = new ArrayList<>(
                List.of("cluster", "certs", "-f", temp.resolve("t.yaml").toString()));
        all.addAll(List.of(args));
        assertThat(kv.run(all.toArray(String[]::new))).as(kv.err()).isEqualTo(expectedExitCode);
    }

    private static void assertExpiresInDays(long days, long expiryMs) {
        assertThat(Duration.ofMillis(expiryMs - System.currentTimeMillis()).toHours())
                .isCloseTo(days * 24, within(4L));
    }

    private List<String> readLines(String name) throws IOException {
        return Files.readAllLines(certsDir.resolve(name));
    }

    @Test
    void tokenRotationStepsCanBeRepeatedButNotSkipped() throws IOException {
        runCerts(8, "--new-tokens", "add");
        Files.writeString(certsDir.resolve("admin.token"), "old admin\n");
        Files.writeString(certsDir.resolve("data.token"), "old\n");
        runCerts(2, "--new-tokens", "now");
        runCerts(7, "--new-tokens", "switch");
        runCerts(0, "--new-tokens", "add");
        String added = readLines("data.token").get(1);
        runCerts(0, "--new-tokens", "add");
        assertThat(readLines("data.token")).containsExactly("old", added);
        runCerts(7, "--new-tokens", "drop");
        assertThat(kv.err()).contains("The step drop comes after switch", "--new-tokens switch");
        runCerts(0, "--new-tokens", "switch");
        runCerts(0, "--new-tokens", "switch");
        assertThat(readLines("data.token")).containsExactly(added, "old");
        runCerts(0, "--new-tokens", "drop");
        assertThat(readLines("data.token")).containsExactly(added);
        assertThat(readLines("admin.token")).hasSize(1).doesNotContain("old admin", added);
        assertThat(certsDir.resolve("read.token")).doesNotExist();
    }

    @Test
    void readTokenThatIsEmptyOrWasCreatedDuringARotationIsLeftAlone() throws IOException {
        Files.writeString(certsDir.resolve("admin.token"), "old admin\n");
        Files.writeString(certsDir.resolve("read.token"), "# none\n");
        runCerts(0, "--new-tokens", "add");
        Files.writeString(certsDir.resolve("read.token"), "late\n");
        runCerts(0, "--new-tokens", "switch");
        runCerts(0, "--new-tokens", "drop");
        assertThat(readLines("read.token")).containsExactly("late");
        assertThat(readLines("admin.token")).hasSize(1).doesNotContain("old admin");
    }

    @Test
    void readTokenIsRotatedWithTheOthers() throws IOException {
        Files.writeString(certsDir.resolve("admin.token"), "old admin\n");
        Files.writeString(certsDir.resolve("read.token"), "old\n");
        runCerts(0, "--new-tokens", "add");
        String added = readLines("read.token").get(1);
        runCerts(0, "--new-tokens", "switch");
        assertThat(readLines("read.token")).containsExactly(added, "old");
        runCerts(0, "--new-tokens", "drop");
        assertThat(readLines("read.token")).containsExactly(added);
    }

    @Test
    void tokenRotationIsRejectedIfNewTokenCannotBeIdentified() throws IOException {
        Files.writeString(certsDir.resolve("admin.token"), "leaked\nby hand\n");
        runCerts(7, "--new-tokens", "switch");
        runCerts(7, "--new-tokens", "drop");
        assertThat(kv.err()).contains("Can't tell which token in admin.token is the new one");
        assertThat(readLines("admin.token")).containsExactly("leaked", "by hand");

        Files.writeString(certsDir.resolve("admin.token"), "#alone\n");
        runCerts(8, "--new-tokens", "add");
        assertThat(kv.err()).contains("admin.token contains only comments");
        assertThat(readLines("admin.token")).containsExactly("#alone");
    }

    @Test
    @Tag("soak")
    void renewalUsesTopologyDirectoriesAndAddsNoDataToken() throws IOException {
        Path secrets = temp.resolve("secrets");
        runCerts(0, "--days", "10", "--out", secrets.toString());
        Path admin = Files.move(
                secrets.resolve("admin.token"),
                Files.createDirectory(temp.resolve("tokens")).resolve("admin.token"));
        Files.delete(secrets.resolve("data.token"));
        Files.writeString(temp.resolve("t.yaml"), "tls: secrets\ntokens: tokens\n", StandardOpenOption.APPEND);

        runCerts(0, "--days", "100");
        assertExpiresInDays(100, Tls.expiry(secrets, "n1").certificateMs());
        assertThat(certsDir).isEmptyDirectory();
        assertThat(admin.resolveSibling("data.token")).doesNotExist();
        runCerts(0, "--new-tokens", "add");
        assertThat(Files.readAllLines(admin)).hasSize(2);
    }

    @Test
    @DisabledOnOs(OS.WINDOWS)
    void renewalInPlaceLeavesNothingOfALongerFileAndMakesTheKeyPrivate() throws IOException {
        CertificateGenerator generator = new CertificateGenerator(certsDir, LocalDateTime.now(), 5);
        Path key = Files.writeString(certsDir.resolve("n1-key.pem"), "old key\n".repeat(1000));
        Files.setPosixFilePermissions(key, PosixFilePermissions.fromString("r--r--r--"));
        generator.renewCertificates(Map.of("n1", List.of("127.0.0.1")));
        assertThat(key).content().endsWith("-----END PRIVATE KEY-----\n");
        assertThat(Files.getPosixFilePermissions(key)).isEqualTo(PosixFilePermissions.fromString("rw-------"));
    }

    @Test
    void tokensAreCreatedWithoutTheKeyOfTheCa() throws IOException {
        new CertificateGenerator(certsDir, LocalDateTime.now(), 5)
                .renewCertificates(Map.of("n1", List.of("127.0.0.1")));
        Files.delete(certsDir.resolve("ca-key.pem"));
        Path moved = Files.move(certsDir.resolve("n1.pem"), temp.resolve("away"));
        runCerts(8);
        assertThat(kv.err()).contains("Can't issue n1.pem without");
        Files.move(moved, certsDir.resolve("n1.pem"));
        runCerts(0);
        assertThat(readLines("admin.token")).hasSize(1).isNotEqualTo(readLines("data.token"));
        assertThat(certsDir.resolve("client.pem")).doesNotExist();
    }

    @Test
    @Tag("soak")
    void certificatesCoverTheNamesInTheTopologyAndTheNodesAddedSince() throws IOException {
        Path file = temp.resolve("t.yaml");
        Path secrets = temp.resolve("secrets");
        String yaml = Files.readString(file) + "tls: secrets\ntokens: secrets\n";
        Files.writeString(file, yaml + "names: [kv.example.org, my_service, 10.1.2.3]\n");
        runCerts(0);
        assertThat(kv.err()).contains("'my_service' is left out").doesNotContain("add these lines");
        assertThat(HandshakeCheck.findProblem(Tls.ofNode(secrets, "n1"), "kv.example.org"))
                .isNull();
        assertThat(HandshakeCheck.findProblem(Tls.ofNode(secrets, "n1"), "10.1.2.3"))
                .isNull();

        Files.writeString(file, yaml + "names: [new.example.org]\n");
        Path movedKey = Files.move(secrets.resolve("ca-key.pem"), temp.resolve("away"));
        runCerts(8);
        assertThat(kv.err()).contains("n1.pem is not valid for new.example.org", "cluster certs -f " + file);
        Files.move(movedKey, secrets.resolve("ca-key.pem"));
        Topology running = Topology.read(file).adding(2, "n2", "127.0.0.1", 7102);
        ClusterDir dir = ClusterDir.of(temp.resolve("home"), "t");
        StoredTopology.write(dir, running);
        dir.write(StoredTopology.toEndpoints(running, 1));
        runCerts(0);
        for (String node : List.of("n1", "n2")) {
            assertThat(HandshakeCheck.findProblem(Tls.ofNode(secrets, node), "new.example.org"))
                    .isNull();
        }
        runCerts(0);
        assertThat(kv.err()).contains("kept  n1.pem", "kept  n2.pem");

        new CertificateGenerator(secrets, LocalDateTime.now().minusDays(9), 5)
                .renewCertificates(Map.of("n2", List.of("127.0.0.1")));
        assertThatThrownBy(() -> NodeSecurityCheck.run(dir, running, running.present()))
                .hasMessageContaining("n2.pem has a certificate that has expired");
    }

    @Test
    void certificatesCanBeRenewedAndCaRotated() throws IOException {
        runCerts(0, "--days", "10");
        Tls.Expiry first = Tls.expiry(certsDir, "n1");
        assertExpiresInDays(10, first.certificateMs());
        assertExpiresInDays(3660, first.authorityMs());
        assertThat(first.isSoon(System.currentTimeMillis())).isTrue();
        assertThat(kv.out())
                .contains(
                        "localhost\t" + Tls.Expiry.day(first.certificateMs()),
                        "ca\t\t" + Tls.Expiry.day(first.authorityMs()));

        runCerts(7, "--days", "4000");
        assertThat(kv.err()).contains("can't last 4000 days", "--new-authority add");
        runCerts(0, "--days", "100");
        assertExpiresInDays(100, Tls.ofNode(certsDir, "n1").expiry().certificateMs());
        assertThat(Tls.expiry(certsDir, "n1").authorityMs()).isEqualTo(first.authorityMs());

        Path movedKey = Files.move(certsDir.resolve("ca-key.pem"), temp.resolve("away"));
        runCerts(0);
        assertThat(kv.err()).contains("kept  ca.pem, valid until " + Tls.Expiry.day(first.authorityMs()));
        runCerts(8, "--days", "100");
        assertThat(kv.err()).contains("on the machine that has ca-key.pem");
        Files.move(movedKey, certsDir.resolve("ca-key.pem"));
        verifyCaRotation();
    }

    private void verifyCaRotation() throws IOException {
        List<String> old = readLines("ca.pem");
        Files.copy(certsDir.resolve("n1.pem"), certsDir.resolve("n9.pem"));
        Files.copy(certsDir.resolve("n1-key.pem"), certsDir.resolve("n9-key.pem"));
        runCerts(7, "--new-authority", "switch");
        runCerts(0, "--new-authority", "add");
        List<String> both = readLines("ca.pem");
        runCerts(0, "--new-authority", "add");
        assertThat(readLines("ca.pem")).isEqualTo(both).containsSequence(old);
        assertExpiresInDays(3660, Tls.expiry(certsDir, "n1").authorityMs());
        runCerts(7, "--new-authority", "drop");
        runCerts(0, "--new-authority", "switch");
        assertExpiresInDays(4015, Tls.expiry(certsDir, "n1").authorityMs());
        runCerts(7, "--new-authority", "drop");
        assertThat(kv.err()).contains("still needed for n9.");
        Files.delete(certsDir.resolve("n9.pem"));
        runCerts(0, "--new-authority", "drop");
        assertThat(readLines("ca.pem")).isEqualTo(both.subList(old.size(), both.size()));
    }

    @Test
    void hostThatNoCertificateCanContainIsRejectedByName() throws IOException {
        CertificateGenerator generator = new CertificateGenerator(certsDir, LocalDateTime.now(), 5);
        for (String host : List.of("my_db", "db.example.org.", "-db", "db..org", "10.0.0.256")) {
            assertThatThrownBy(() -> generator.renewCertificates(Map.of("n1", List.of("localhost", host))))
                    .hasMessageStartingWith("'" + host + "', the host of n1, is not valid in a certificate");
        }
        assertThat(certsDir.resolve("ca.pem")).doesNotExist();
    }
}
