package kvctl.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Path;
import kvctl.node.auth.AccessPolicy;
import kvctl.node.topology.Topology;
import org.junit.jupiter.api.Test;

/** Tests how a node's command-line arguments override and extend its topology. */
class NodeArgumentsTest {
    private static final String TOPOLOGY_YAML =
            "{ cluster: c, nodes: { n1: { host: db1 }, n2: { host: db2 } }, groups: { g1: [n1, n2] } }";

    private static NodeArguments createArguments(String listen, String advertise, NodeArguments.Secrets secrets) {
        return new NodeArguments(TOPOLOGY_YAML, "n1", Path.of("data"), null, listen, advertise, secrets, null, false);
    }

    private static Node.StartupConfig createConfig(String listen, String advertise) {
        NodeArguments arguments = createArguments(listen, advertise, NodeArguments.Secrets.NONE);
        return arguments.toStartupConfig(arguments.loadTopology());
    }

    @Test
    void listenAddressCanDifferFromAdvertisedAddress() {
        assertThat(createConfig(null, null).bindNode().address()).isEqualTo("db1:7101");
        for (String[] each : new String[][] {
            {"0.0.0.0", "0.0.0.0:7101"}, {"0.0.0.0:80", "0.0.0.0:80"}, {"::", "[::]:7101"}, {"[::1]:80", "[::1]:80"}
        }) {
            Node.StartupConfig config = createConfig(each[0], null);
            assertThat(config.bindNode().address()).isEqualTo(each[1]);
            assertThat(config.node().address()).isEqualTo("db1:7101");
        }
        for (String invalid : new String[] {"", ":80", "host:", "host:0", "host:http"}) {
            assertThatThrownBy(() -> createConfig(invalid, null))
                    .isInstanceOf(NodeException.class)
                    .hasMessageStartingWith("'" + invalid + "' is not a valid address for n1");
        }
    }

    /**
     * If the topology's {@code added} flag were lost, the node would consider itself a founding member of the cluster,
     * with voting rights that it never had.
     */
    @Test
    void M11_advertisedAddressPreservesAddedFlagOfNode() {
        String text = TOPOLOGY_YAML.replace("host: db1", "host: db1, added: true");
        NodeArguments arguments = new NodeArguments(
                text, "n1", Path.of("data"), null, null, "db1.example", NodeArguments.Secrets.NONE, null, false);
        assertThat(arguments.loadTopology().node("n1").added()).isTrue();
    }

    @Test
    void advertisedAddressReplacesAddressInTopology() {
        Node.StartupConfig config = createConfig(null, "db1.example:80");
        assertThat(config.topology().nodes())
                .extracting(Topology.Node::address)
                .containsExactly("db1.example:80", "db2:7102");
    }

    @Test
    void secretsComeFromDirectoriesOrEnvironment() {
        Path secretsDir = Path.of("/run/secrets");
        Topology.Service service = createArguments(
                        null, null, new NodeArguments.Secrets(secretsDir, secretsDir, "", "", ""))
                .loadTopology()
                .service();
        assertThat(service.tokens()).isEqualTo("/run/secrets").isEqualTo(service.tls());

        NodeArguments.Secrets secrets = new NodeArguments.Secrets(null, null, "the admin's", "the readers'", "");
        NodeArguments arguments = createArguments(null, null, secrets);
        AccessPolicy access =
                arguments.toStartupConfig(arguments.loadTopology()).access();
        assertThat(access.roleOf("the admin's")).isEqualTo(AccessPolicy.Role.ADMIN);
        assertThat(access.roleOf("the readers'")).isEqualTo(AccessPolicy.Role.DATA);
        assertThat(access.roleOf("")).isEqualTo(AccessPolicy.Role.NOBODY);
        assertThat(arguments.toString()).doesNotContain("the admin's").doesNotContain("the readers'");
    }
}
