package kvctl.node.auth;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetSocketAddress;
import kvctl.node.topology.Topology;
import kvctl.protocol.Feature;
import kvctl.protocol.Hello;
import kvctl.protocol.HelloReply;
import kvctl.protocol.Placement;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests that a cluster with {@code placement: ring} refuses older nodes and clients, and a balanced one does not. */
final class RingHandshakeTest {
    private static final Topology BALANCED = Topology.defaults("demo", 3, 2, 7101);
    private static final Topology RING = BALANCED.withPlacement(new Placement(8));
    private static final int OLD_VERSION = Feature.RING_PLACEMENT.version() - 1;

    private static NodeIdentity node(Topology topology, int id) {
        return new NodeIdentity("demo", topology, topology.node(id), 5, new KnownPeers(), AccessPolicy.OPEN, null);
    }

    private static Hello helloFromN2(Topology topology) {
        return node(topology, 2)
                .createHello(new InetSocketAddress("127.0.0.1", topology.node(1).port()));
    }

    @ParameterizedTest
    @EnumSource(Hello.Role.class)
    void olderReleaseIsRefusedOnlyByRing(Hello.Role role) {
        Hello old = new Hello(role, "demo", 2, "n2", 5, Hello.OLDEST_VERSION, OLD_VERSION, 0, "");
        assertThat(node(BALANCED, 1).validateHello(old, true)).isNull();
        assertThat(node(RING, 1).validateHello(old, true))
                .isEqualTo(
                        new HelloReply.Refused(
                                HelloReply.Code.WRONG_VERSION,
                                "cluster 'demo' uses 'placement: ring', which needs a newer kvctl (protocol version 7, not 6)"));
    }

    @Test
    void ringNodeDoesNotConnectToOlderNode() {
        assertThat(helloFromN2(RING).minVersion()).isGreaterThan(OLD_VERSION);
        HelloReply old = new HelloReply.Accepted(OLD_VERSION, "demo", 1, "n1", 5, null);
        assertThat(node(RING, 2).validateHelloReply(old, RING.node(1))).contains("protocol version 6");
        assertThat(node(BALANCED, 2).validateHelloReply(old, BALANCED.node(1))).isNull();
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
