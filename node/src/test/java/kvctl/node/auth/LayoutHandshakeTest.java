package kvctl.node.auth;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetSocketAddress;
import java.util.List;
import java.util.stream.IntStream;
import kvctl.node.topology.Topology;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.FrameCodec;
import kvctl.protocol.Hello;
import kvctl.protocol.HelloReply;
import kvctl.protocol.Limits;
import kvctl.protocol.Placement;
import kvctl.protocol.ProtocolException;
import org.junit.jupiter.api.Test;

/** Tests that peers compare their initial layouts in the handshake (HAZARDS M15). */
final class LayoutHandshakeTest {
    private static final Topology PLAIN = parse("groups: 5", "");

    /** Returns a topology with five nodes, and one letter of {@code zones} as the zone of each. */
    private static Topology parse(String groups, String zones) {
        StringBuilder yaml = new StringBuilder("cluster: c\n" + groups + "\nnodes:\n");
        for (int id = 1; id <= 5; id++) {
            String zone = zones.isEmpty() ? "" : ", zone: " + zones.charAt(id - 1);
            yaml.append("  n" + id + ": {port: " + (7100 + id) + zone + "}\n");
        }
        return Topology.parse("c.yaml", yaml.toString());
    }

    private static NodeIdentity node(Topology topology, int id) {
        return new NodeIdentity("c", topology, topology.node(id), 5, new KnownPeers(), AccessPolicy.OPEN, null);
    }

    /** Returns the hello of a node as a peer decodes it. */
    private static Hello hello(Topology topology, int id) throws ProtocolException {
        BytesWriter out = new BytesWriter();
        FrameCodec.write(out, node(topology, id).createHello(new InetSocketAddress("127.0.0.1", 7101)));
        int length = FrameCodec.readBodyLength(out.array(), 0, Limits.MAX_HELLO_FRAME_BYTES);
        return (Hello) FrameCodec.read(out.array(), FrameCodec.HEADER_BYTES, length);
    }

    @Test
    void M15_zonesThatChangeDerivedGroupsAreRefusedInBothDirections() throws ProtocolException {
        Topology zoned = parse("groups: 5", "abcab");
        assertThat(node(PLAIN, 3).validateHello(hello(zoned, 1), true).message())
                .containsPattern("n3 has 'group (\\d) g\\1 \\[.*]', but n1 has 'group \\1 g\\1 \\[.*]'");
        assertThat(node(zoned, 1).validateHello(hello(PLAIN, 3), true).message())
                .containsPattern("n1 has 'group .*', but n3 has 'group .*'");
    }

    @Test
    void refusalNamesPartThatOnlyOneNodeHas() throws ProtocolException {
        Topology larger = parse("groups: 6", "");
        assertThat(node(PLAIN, 3).validateHello(hello(larger, 1), true).message())
                .contains("only n1 has 'group 6 g6 [");
        assertThat(node(larger, 1).validateHello(hello(PLAIN, 3), true).message())
                .contains("only n1 has 'group 6 g6 [");
    }

    @Test
    void refusedNodeIsNeitherRememberedNorReadmitted() throws ProtocolException {
        Hello late = hello(parse("groups: 4", ""), 1).fromLate();
        NodeIdentity peer = node(PLAIN, 3);
        peer.validateHello(late, true);
        assertThat(peer.knownPeers().verifyOrRecordIncarnation(1, 99)).isTrue();
        assertThat(peer.canPeerRejoinAfterDiskLoss(late, peer.validateHello(late, true)))
                .isFalse();
    }

    @Test
    void laterChangesOfNodesAndZonesAreAccepted() throws ProtocolException {
        String groups = "groups: {g1: [n1, n2, n4], g2: [n2, n3, n5]}\ncontroller: [n1, n2, n3]";
        Topology original = parse(groups, "");
        Topology reusedName = original.removing(5).adding(6, "n5", "127.0.0.9", 7200, "z");
        for (Topology changed :
                List.of(parse(groups, "abcab"), reusedName, Topology.parse("c.yaml", reusedName.toYaml()))) {
            assertThat(node(original, 3).validateHello(hello(changed, 1), true)).isNull();
            assertThat(node(changed, 1).validateHello(hello(original, 3), true)).isNull();
        }
    }

    @Test
    void orderOfMembersIsIgnoredButSentAsListed() throws ProtocolException {
        Topology sorted = parse("groups: {g1: [n1, n2, n4]}\ncontroller: [n1, n2, n3]", "");
        Topology rotated = parse("groups: {g1: [n4, n1, n2]}\ncontroller: [n2, n3, n1]", "");
        assertThat(node(sorted, 3).validateHello(hello(rotated, 1), true)).isNull();
        assertThat(node(rotated, 1).validateHello(hello(sorted, 3), true)).isNull();
        assertThat(hello(rotated, 1).layout())
                .as("the text that release e324afd5 expects from a node with the same file")
                .endsWith("node 5 n5\ngroup 1 g1 [4, 1, 2]\ncontroller [2, 3, 1]\n");

        Topology other = parse("groups: {g1: [n4, n1, n2]}\ncontroller: [n1]", "");
        assertThat(node(sorted, 3).validateHello(hello(other, 1), true).message())
                .contains("but n1 has 'controller [1]'", "Keep the data");
    }

    @Test
    void olderReleaseWithoutLayoutIsAccepted() {
        assertThat(node(PLAIN, 3).validateHello(Hello.ofPeer("c", 1, "n1", 5), true))
                .isNull();
    }

    @Test
    void malformedLayoutCannotForgeLogLines() {
        Hello hello = Hello.ofPeer("c", 1, "n1", 5).withLayout("shards \r\u001b" + "x".repeat(9000));
        HelloReply.Refused refusal = node(PLAIN, 3).validateHello(hello, true);
        assertThat(refusal.message()).matches("[ -~]{1,400}");
    }

    @Test
    void largestLayoutFitsInHello() throws ProtocolException {
        List<Topology.Node> nodes = IntStream.rangeClosed(1, Topology.MAX_NODES)
                .mapToObj(id -> new Topology.Node(id, "%063d".formatted(id), "h", id, Topology.Settings.DEFAULT))
                .toList();
        List<Integer> members = IntStream.range(0, Topology.MAX_REPLICAS)
                .mapToObj(index -> Topology.MAX_NODES - index)
                .toList();
        List<Topology.Group> groups = IntStream.rangeClosed(1, Topology.MAX_GROUPS)
                .mapToObj(id -> new Topology.Group(id, "%063d".formatted(id), members))
                .toList();
        Topology largest = new Topology(
                "c", Topology.MAX_SHARDS, nodes, members, groups, Topology.Service.DEFAULT, new Placement(8));
        Hello hello = hello(largest, 1);
        assertThat(hello.layout().length()).isLessThan(41 << 10);
        assertThat(node(largest, 2).validateHello(hello, true)).isNull();
    }
}
