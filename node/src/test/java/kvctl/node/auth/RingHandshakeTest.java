package kvctl.node.auth;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetSocketAddress;
import kvctl.node.topology.Topology;
import kvctl.protocol.Hello;
import kvctl.protocol.HelloReply;
import kvctl.protocol.Placement;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests the protocol versions in the handshake, whose minimum also signals {@code placement: ring}. */
final class RingHandshakeTest {
    private static final Topology BALANCED = Topology.defaults("demo", 3, 2, 7101);
    private static final Topology RING = BALANCED.withPlacement(new Placement(8));
    private static final int OLD_VERSION = Hello.OLDEST_VERSION - 1;

    private static NodeIdentity node(Topology topology, int id) {
        return new NodeIdentity("demo", topology, topology.node(id), 5, new KnownPeers(), AccessPolicy.OPEN, null);
    }

    private static Hello helloFromN2(Topology topology) {
        return node(topology, 2)
                .createHello(new InetSocketAddress("127.0.0.1", topology.node(1).port()));
    }

    @ParameterizedTest
    @EnumSource(Hello.Role.class)
    void releaseBefore12IsRefusedWithTheUpgradeStep(Hello.Role role) {
        Hello old = new Hello(role, "demo", 2, "n2", 5, 1, OLD_VERSION, 0, "", "", 0);
        assertThat(node(BALANCED, 1).validateHello(old, true).message())
                .contains("before release 12", "stopping all nodes");
    }

    @Test
    void helloStatesTheMinimumVersionsThatReleasedNodesExpect() {
        assertThat(helloFromN2(BALANCED).minVersion()).isEqualTo(1);
        assertThat(helloFromN2(RING).minVersion()).isEqualTo(7);
    }

    @Test
    void oldestReleaseIsRefusedAsAPeerOnceTheDataNeedsALaterVersion() {
        NodeIdentity n1 = node(BALANCED, 1);
        Hello peer = new Hello(
                Hello.Role.PEER,
                "demo",
                2,
                "n2",
                5,
                1,
                Hello.OLDEST_VERSION,
                0,
                "",
                helloFromN2(BALANCED).layout(),
                0);
        HelloReply reply = new HelloReply.Accepted(Hello.OLDEST_VERSION, "demo", 2, "n2", 5, null, 0);
        assertThat(n1.validateHello(peer, true)).isNull();
        assertThat(n1.validateHelloReply(reply, BALANCED.node(2))).isNull();

        n1.knownPeers().requireVersion(Hello.OLDEST_VERSION + 1);

        assertThat(n1.validateHello(peer, true).message()).contains("start it with the newer release");
        assertThat(n1.validateHelloReply(reply, BALANCED.node(2))).contains("start it with the newer release");
        assertThat(n1.validateHello(
                        new Hello(Hello.Role.CLIENT, "", 0, "c", 0, 1, Hello.OLDEST_VERSION, 0, "", "", 0), true))
                .isNull();
    }

    @Test
    void nodeDoesNotConnectToAReleaseBefore12() {
        HelloReply old = new HelloReply.Accepted(OLD_VERSION, "demo", 1, "n1", 5, null, 0);
        assertThat(node(BALANCED, 2).validateHelloReply(old, BALANCED.node(1)))
                .isEqualTo(Hello.describeTooOld("n1", OLD_VERSION));
    }

    @Test
    void nodesWithDifferentPlacementsRefuseEachOther() {
        assertThat(node(RING, 1).validateHello(helloFromN2(RING), true)).isNull();
        assertThat(node(RING, 1).validateHello(Hello.ofClient("", "client"), true))
                .isNull();
        assertThat(node(RING, 1).validateHello(helloFromN2(BALANCED), true).message())
                .isEqualTo("the topology of n1 has 'placement: ring', but that of n2 does not");
        assertThat(node(BALANCED, 1).validateHello(helloFromN2(RING), true).message())
                .isEqualTo("the topology of n1 has 'placement: balanced', but that of n2 does not");
    }
}
