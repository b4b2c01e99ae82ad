package kvctl.cli.command.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import kvctl.cli.TestConsole;
import kvctl.protocol.Tls;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the files that {@code cluster certs} writes. {@code RunningItIT} takes a running cluster through the same
 * steps.
 */
final class CertsCommandTest {
    private final TestConsole kv = new TestConsole();

    @TempDir
    Path temp;

    private Path folder;

    @BeforeEach
    void describeACluster() throws IOException {
        Files.writeString(temp.resolve("t.yaml"), "cluster: t\nnodes: {n1: {}}\ngroups: {g1: [n1]}\n");
        folder = Files.createDirectory(temp.resolve("certs"));
    }

    private void certs(int code, String... words) {
        List<String> all = new ArrayList<>(
                List.of("cluster", "certs", "-f", temp.resolve("t.yaml").toString()));
        all.addAll(List.of(words));
        assertThat(kv.run(all.toArray(String[]::new))).as(kv.err()).isEqualTo(code);
    }

    private static void assertEndsIn(long days, long endMs) {
        assertThat(Duration.ofMillis(endMs - System.currentTimeMillis()).toHours())
                .isCloseTo(days * 24, within(4L));
    }

    private List<String> lines(String name) throws IOException {
        return Files.readAllLines(folder.resolve(name));
    }

    @Test
    void tokensChangeInThreeStepsThatMayBeRepeatedButNotLeftOut() throws IOException {
        certs(8, "--new-tokens", "add");
        Files.writeString(folder.resolve("admin.token"), "old admin\n");
        Files.writeString(folder.resolve("data.token"), "old\n");
        certs(2, "--new-tokens", "now");
        certs(7, "--new-tokens", "switch");
        certs(0, "--new-tokens", "add");
        String added = lines("data.token").get(1);
        certs(0, "--new-tokens", "add");
        assertThat(lines("data.token")).containsExactly("old", added);
        certs(7, "--new-tokens", "drop");
        assertThat(kv.err()).contains("The step drop comes after switch", "--new-tokens switch");
        certs(0, "--new-tokens", "switch");
        certs(0, "--new-tokens", "switch");
        assertThat(lines("data.token")).containsExactly(added, "old");
        certs(0, "--new-tokens", "drop");
        assertThat(lines("data.token")).containsExactly(added);
        assertThat(lines("admin.token")).hasSize(1).doesNotContain("old admin", added);
    }

    @Test
    void noTokenIsDroppedUnlessItIsKnownToBeTheOldOne() throws IOException {
        Files.writeString(folder.resolve("admin.token"), "leaked\nby hand\n");
        certs(7, "--new-tokens", "switch");
        certs(7, "--new-tokens", "drop");
        assertThat(kv.err()).contains("Which token in admin.token is the new one is not known");
        assertThat(lines("admin.token")).containsExactly("leaked", "by hand");

        Files.writeString(folder.resolve("admin.token"), "#alone\n");
        certs(7, "--new-tokens", "add");
        assertThat(lines("admin.token")).containsExactly("#alone");
    }

    @Test
    void theFoldersOfTheTopologyAreRenewedAndOpenDataStaysOpen() throws IOException {
        Path secrets = temp.resolve("secrets");
        certs(0, "--days", "10", "--out", secrets.toString());
        Path admin = Files.move(
                secrets.resolve("admin.token"),
                Files.createDirectory(temp.resolve("tokens")).resolve("admin.token"));
        Files.delete(secrets.resolve("data.token"));
        Files.writeString(temp.resolve("t.yaml"), "tls: secrets\ntokens: tokens\n", StandardOpenOption.APPEND);

        certs(0, "--days", "100");
        assertEndsIn(100, Tls.ends(secrets, "n1").certificateMs());
        assertThat(folder).isEmptyDirectory();
        assertThat(admin.resolveSibling("data.token")).doesNotExist();
        certs(0, "--new-tokens", "add");
        assertThat(Files.readAllLines(admin)).hasSize(2);
    }

    @Test
    void certificatesAreRenewedAndGetANewAuthority() throws IOException {
        certs(0, "--days", "10");
        Tls.Ends first = Tls.ends(folder, "n1");
        assertEndsIn(10, first.certificateMs());
        assertEndsIn(3660, first.authorityMs());
        assertThat(first.isSoon(System.currentTimeMillis())).isTrue();
        assertThat(kv.out())
                .contains(
                        "localhost\t" + Tls.Ends.day(first.certificateMs()),
                        "ca\t\t" + Tls.Ends.day(first.authorityMs()));

        certs(7, "--days", "4000");
        assertThat(kv.err()).contains("can't last 4000 days", "--new-authority add");
        certs(0, "--days", "100");
        assertEndsIn(100, Tls.ofNode(folder, "n1").ends().certificateMs());
        assertThat(Tls.ends(folder, "n1").authorityMs()).isEqualTo(first.authorityMs());

        Path away = Files.move(folder.resolve("ca-key.pem"), temp.resolve("away"));
        certs(0);
        assertThat(kv.err()).contains("kept  ca.pem, valid until " + Tls.Ends.day(first.authorityMs()));
        certs(8, "--days", "100");
        assertThat(kv.err()).contains("on the machine that has ca-key.pem");
        Files.move(away, folder.resolve("ca-key.pem"));
        changeTheAuthority();
    }

    private void changeTheAuthority() throws IOException {
        List<String> old = lines("ca.pem");
        Files.copy(folder.resolve("n1.pem"), folder.resolve("n9.pem"));
        Files.copy(folder.resolve("n1-key.pem"), folder.resolve("n9-key.pem"));
        certs(7, "--new-authority", "switch");
        certs(0, "--new-authority", "add");
        List<String> both = lines("ca.pem");
        certs(0, "--new-authority", "add");
        assertThat(lines("ca.pem")).isEqualTo(both).containsSequence(old);
        assertEndsIn(3660, Tls.ends(folder, "n1").authorityMs());
        certs(7, "--new-authority", "drop");
        certs(0, "--new-authority", "switch");
        assertEndsIn(4015, Tls.ends(folder, "n1").authorityMs());
        certs(7, "--new-authority", "drop");
        assertThat(kv.err()).contains("still needed for n9.");
        Files.delete(folder.resolve("n9.pem"));
        certs(0, "--new-authority", "drop");
        assertThat(lines("ca.pem")).isEqualTo(both.subList(old.size(), both.size()));
    }
}
