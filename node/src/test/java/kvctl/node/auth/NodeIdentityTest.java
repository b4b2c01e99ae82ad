package kvctl.node.auth;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.Map;
import kvctl.node.topology.Topology;
import kvctl.protocol.Hello;
import kvctl.protocol.HelloReply;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests whom n1 accepts in a handshake. Each case differs from an acceptable one in a single field. */
final class NodeIdentityTest {
    private static final Topology TOPOLOGY = Topology.parse("c.yaml", "nodes: 3");
    private static final long INCARNATION = 7;

    private final KnownPeers peers = new KnownPeers();
    private final NodeIdentity self;

    NodeIdentityTest() throws IOException {
        self = new NodeIdentity(
                "c", TOPOLOGY, TOPOLOGY.node(1), 5, peers, AccessPolicy.fromTokens("admin", "data", "read"), null);
        peers.verifyOrRecordIncarnation(2, INCARNATION);
    }

    @ParameterizedTest
    @CsvSource({
        "c, 2, n2, 7, admin,",
        "c, 2, n2, 7, data, FORBIDDEN",
        "c, 2, n2, 7, read, FORBIDDEN",
        "c, 2, n2, 8, admin, WRONG_IDENTITY",
        "c, 2, n3, 7, admin, WRONG_CLUSTER",
        "c, 1, n1, 7, admin, WRONG_CLUSTER",
        "c, 4, n4, 7, admin, WRONG_CLUSTER",
        "d, 2, n2, 7, admin, WRONG_CLUSTER",
        "'', 2, n2, 7, admin, WRONG_CLUSTER"
    })
    void R19_peerMustProveEveryPartOfItsIdentity(
            String cluster, int id, String name, long incarnation, String token, HelloReply.@Nullable Code expected) {
        Hello hello = Hello.ofPeer(cluster, id, name, incarnation).withToken(token);
        HelloReply.Refused refusal = self.validateHello(hello, true);

        assertThat(refusal == null ? null : refusal.code()).isEqualTo(expected);
        if (refusal != null) {
            assertThat(self.canPeerRejoinAfterDiskLoss(hello, refusal)).isFalse();
            assertThat(self.canPeerRejoinAfterDiskLoss(hello.fromLate(), refusal))
                    .isEqualTo(expected == HelloReply.Code.WRONG_IDENTITY);
        }
    }

    @Test
    void R19_peerNeedsACertificate() {
        Hello hello = Hello.ofPeer("c", 2, "n2", INCARNATION).withToken("admin");
        HelloReply.Refused refusal = self.validateHello(hello, false);

        assertThat(refusal.code()).isEqualTo(HelloReply.Code.FORBIDDEN);
        assertThat(self.canPeerRejoinAfterDiskLoss(hello, refusal)).isFalse();
        assertThat(self.canPeerRejoinAfterDiskLoss(hello.fromLate(), refusal)).isFalse();
    }

    @ParameterizedTest
    @CsvSource({
        "c, read,",
        "'', data,",
        "c, '', n1 requires a token",
        "d, wrong, n1 does not know this token",
        "'a\nb', data, 'n1 belongs to cluster ''c'', not ''?'''"
    })
    void clientNeedsAKnownToken(String cluster, String token, @Nullable String expected) {
        HelloReply.Refused refusal =
                self.validateHello(Hello.ofClient(cluster, "test").withToken(token), false);
        assertThat(refusal == null ? null : refusal.message()).isEqualTo(expected);
    }

    @ParameterizedTest
    @ValueSource(ints = {Hello.OLDEST_VERSION - 1, Hello.VERSION + 1})
    void clientWithoutACommonVersionIsRefused(int version) {
        Hello hello = new Hello(Hello.Role.CLIENT, "c", 0, "test", 0, version, version, 0, "data", "", 0);
        assertThat(self.validateHello(hello, true).code()).isEqualTo(HelloReply.Code.WRONG_VERSION);
    }

    @Test
    void removedNodeIsRefusedAlthoughTheTopologyListsIt() {
        peers.updateMembership(Map.of(1, "n1", 3, "n3"), Map.of(), false, false);
        assertThat(self.validateHello(Hello.ofPeer("c", 2, "n2", INCARNATION).withToken("admin"), true))
                .isNotNull();
    }

    @ParameterizedTest
    @CsvSource({
        "0, c, 2, n2, 7, true",
        "1, c, 2, n2, 7, false",
        "0, d, 2, n2, 7, false",
        "0, c, 3, n2, 7, false",
        "0, c, 2, n3, 7, false",
        "0, c, 2, n2, 8, false"
    })
    void R19_onlyTheReplyOfTheDialedPeerIsTrusted(
            int versionsAhead, String cluster, int id, String name, long incarnation, boolean isTrusted) {
        HelloReply reply =
                new HelloReply.Accepted(Hello.VERSION + versionsAhead, cluster, id, name, incarnation, null, 42);

        assertThat(self.validateHelloReply(reply, TOPOLOGY.node(2)) == null).isEqualTo(isTrusted);
        assertThat(peers.lifetimeId()).isEqualTo(isTrusted ? 42 : 0);
    }

    @Test
    void refusalOfAPeerIsReportedWithItsReason() {
        HelloReply reply = new HelloReply.Refused(HelloReply.Code.FORBIDDEN, "n2 requires a token");
        assertThat(self.validateHelloReply(reply, TOPOLOGY.node(2))).endsWith("n2 requires a token");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void D19_mapGoesToReadmittedPeersAndToClientsOfAnAdmittedNode(boolean isAdmitted) {
        peers.updateMembership(Map.of(), Map.of(3, 9L), !isAdmitted, false);

        assertThat(getsMap(Hello.ofClient("c", "test"))).isEqualTo(isAdmitted);
        assertThat(getsMap(Hello.ofPeer("c", 2, "n2", INCARNATION))).isFalse();
        assertThat(getsMap(Hello.ofPeer("c", 3, "n3", 9))).isTrue();
    }

    private boolean getsMap(Hello hello) {
        return self.createHelloReply(hello, TOPOLOGY.shardMap()).map() != null;
    }
}
