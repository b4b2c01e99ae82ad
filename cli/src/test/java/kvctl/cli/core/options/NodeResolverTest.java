package kvctl.cli.core.options;

import static org.assertj.core.api.Assertions.assertThat;

import kvctl.cli.FakeNode;
import kvctl.cli.FakeShards;
import kvctl.cli.TestConsole;
import kvctl.cli.core.shell.Settings;
import kvctl.cli.core.shell.Shell;
import org.junit.jupiter.api.Test;

/** Tests that {@link NodeResolver} uses the current shard map of the cluster. */
final class NodeResolverTest {
    @Test
    void anOpenPromptKnowsNodesThatOthersHaveAdded() throws Exception {
        TestConsole kv = new TestConsole();
        try (FakeNode node = new FakeNode()) {
            kv.env.put("KVCTL_CLUSTER", node.address());
            FakeShards shards = node.withShards();
            try (Shell shell = new Shell(kv.console(), Settings.of(kv.env))) {
                assertThat(new NodeResolver(shell).nodes()).containsExactly("solo", "n2");
                shards.secondName = "n3";
                shards.number++;
                assertThat(new NodeResolver(shell).nodes()).containsExactly("solo", "n3");
            }
        }
    }
}
