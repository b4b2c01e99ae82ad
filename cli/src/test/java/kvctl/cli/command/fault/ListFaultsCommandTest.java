package kvctl.cli.command.fault;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import kvctl.cli.FakeNode;
import kvctl.cli.TestConsole;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the {@code faults} and {@code heal} commands against a fake node. */
final class ListFaultsCommandTest {
    @Test
    void waitsFullRequestTimeoutForSlowNode(@TempDir Path home) throws Exception {
        try (FakeNode node = new FakeNode()) {
            TestConsole kv = new TestConsole();
            kv.env.put("KVCTL_CLUSTER", node.address());
            kv.env.put("KVCTL_HOME", home.toString());
            node.setFaultResponseDelay(1_500);
            assertThat(kv.run("faults", "--no-header", "--timeout", "60s"))
                    .as(kv.err())
                    .isZero();
            assertThat(kv.out()).isEmpty();
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"faults", "heal"})
    void worksWhileEveryDiskStalls(String command, @TempDir Path home) throws Exception {
        try (FakeNode node = new FakeNode()) {
            TestConsole kv = new TestConsole();
            kv.env.put("KVCTL_CLUSTER", node.address());
            kv.env.put("KVCTL_HOME", home.toString());
            node.setFaultResponseDelay(0);
            node.setResponseMode(FakeNode.ResponseMode.STALLED);
            assertThat(kv.run(command, "-o", "json", "--timeout", "10s"))
                    .as(kv.err())
                    .isZero();
            assertThat(kv.err()).isEmpty();
        }
    }
}
