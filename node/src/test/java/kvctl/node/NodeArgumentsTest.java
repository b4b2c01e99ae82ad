package kvctl.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Path;
import kvctl.node.auth.Access;
import kvctl.node.topology.Topology;
import org.junit.jupiter.api.Test;

/** Tests how a node's command-line arguments override and extend its topology. */
class NodeArgumentsTest {
    private static final String TEXT =
            "{ cluster: c, nodes: { n1: { host: db1 }, n2: { host: db2 } }, groups: { g1: [n1, n2] } }";

    private static NodeArguments orders(String listen, String advertise, NodeArguments.Secrets secrets) {
        return new NodeArguments(TEXT, "n1", Path.of("data"), null, listen, advertise, secrets, null, false);
    }

    private static Node.Site site(String listen, String advertise) {
        NodeArguments orders = orders(listen, advertise, NodeArguments.Secrets.NONE);
        return orders.site(orders.read());
    }

    @Test
    void aPortIsOpenedElsewhereThanOthersLookForIt() {
        assertThat(site(null, null).door().address()).isEqualTo("db1:7101");
        for (String[] each : new String[][] {
            {"0.0.0.0", "0.0.0.0:7101"}, {"0.0.0.0:80", "0.0.0.0:80"}, {"::", "[::]:7101"}, {"[::1]:80", "[::1]:80"}
        }) {
            Node.Site site = site(each[0], null);
            assertThat(site.door().address()).isEqualTo(each[1]);
            assertThat(site.node().address()).isEqualTo("db1:7101");
        }
        for (String wrong : new String[] {"", ":80", "host:", "host:0", "host:http"}) {
            assertThatThrownBy(() -> site(wrong, null))
                    .isInstanceOf(NodeException.class)
                    .hasMessageStartingWith("'" + wrong + "' is not a valid address for n1");
        }
    }

    /**
     * If the flag were lost, the node would consider itself a founding member of the cluster, with voting rights that
     * it never had.
     */
    @Test
    void M11_aNodeThatCameLaterIsThatAtAnyAddress() {
        String text = TEXT.replace("host: db1", "host: db1, added: true");
        NodeArguments orders = new NodeArguments(
                text, "n1", Path.of("data"), null, null, "db1.example", NodeArguments.Secrets.NONE, null, false);
        assertThat(orders.read().node("n1").added()).isTrue();
    }

    @Test
    void clientsAreToldWhatTheNodeSaysOfItself() {
        Node.Site site = site(null, "db1.example:80");
        assertThat(site.topology().nodes())
                .extracting(Topology.Node::address)
                .containsExactly("db1.example:80", "db2:7102");
    }

    @Test
    void secretsComeByFoldersOrByTheEnvironment() {
        Path folder = Path.of("/run/secrets");
        Topology.Service service = orders(null, null, new NodeArguments.Secrets(folder, folder, "", ""))
                .read()
                .service();
        assertThat(service.tokens()).isEqualTo("/run/secrets").isEqualTo(service.tls());

        NodeArguments.Secrets secrets = new NodeArguments.Secrets(null, null, "the admin's", "the readers'");
        NodeArguments orders = orders(null, null, secrets);
        Access access = orders.site(orders.read()).access();
        assertThat(access.roleOf("the admin's")).isEqualTo(Access.Role.ADMIN);
        assertThat(access.roleOf("the readers'")).isEqualTo(Access.Role.DATA);
        assertThat(access.roleOf("")).isEqualTo(Access.Role.NOBODY);
        assertThat(orders.toString()).doesNotContain("the admin's").doesNotContain("the readers'");
    }
}
