package kvctl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import kvctl.protocol.Hello;
import org.junit.jupiter.api.Test;

/** Tests what a command does with a node whose release is older than the oldest supported one. */
final class OldNodeRefusalTest extends FakeNodeTestBase {
    @Test
    void commandNamesTheUpgradeStepAndSendsNoWrite() {
        node.setProtocolVersion(Hello.OLDEST_VERSION - 1);
        assertThat(kv.run("put", "city", "Delhi")).isNotZero();
        assertThat(kv.err()).contains("release 12", "all nodes");
        assertThat(node.writtenKeys()).isEmpty();

        node.setProtocolVersion(Hello.OLDEST_VERSION);
        assertThat(kv.run("put", "city", "Delhi")).isZero();
    }
}
