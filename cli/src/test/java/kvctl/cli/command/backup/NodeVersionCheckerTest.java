package kvctl.cli.command.backup;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import kvctl.cli.FakeNode;
import kvctl.cli.TestConsole;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code backup} during a rolling upgrade, when some nodes run an older release than the CLI. */
final class NodeVersionCheckerTest {
    @TempDir
    Path temp;

    @Test
    void backupReportsOutdatedNodeAndWritesNoFile() throws Exception {
        TestConsole kv = new TestConsole();
        kv.env.put("KVCTL_HOME", temp.toString());
        Path file = temp.resolve("x.backup");
        try (FakeNode node = new FakeNode()) {
            node.setResponseMode(FakeNode.ResponseMode.OLD_RELEASE);
            kv.env.put("KVCTL_CLUSTER", node.address());
            assertThat(kv.run("backup", file.toString())).isEqualTo(7);
            assertThat(kv.err()).startsWith("solo runs an older release that does not support 'backup'.\nhint: ");
            assertThat(file).doesNotExist();
            assertThat(kv.run("status", "-o", "json")).isZero();
            assertThat(kv.out()).contains("\"version\":null");
        }
    }
}
