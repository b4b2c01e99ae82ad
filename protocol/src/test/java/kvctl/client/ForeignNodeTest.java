package kvctl.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.IntStream;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests which cluster a client chooses when some nodes have the data of an earlier cluster with the same name. */
class ForeignNodeTest {
    private static final long EARLIER = 1_000_000_001L;
    private static final long CURRENT = 1_000_000_002L;

    @Test
    void newClientWritesToMajorityWhicheverNodesAreLeftOver() {
        for (int seed = 0; seed < 250; seed++) {
            List<Integer> leftovers = List.of(1 + seed % 5, 1 + seed / 5 % 5);
            VirtualTransport net = createNetwork(seed, leftovers);
            KvClient client = connect(net, 5);

            net.awaitResult(client.putAsync("k", "v"));

            assertThat(net.cluster.appliedWrites).as("seed %d", seed).isEqualTo(1);
            assertThat(net.awaitFailure(client.admin().statusAsync(leftovers.get(0))))
                    .hasMessageContaining("belongs to another cluster");
            net.awaitResult(client.getAsync("k"));
        }
    }

    @Test
    void nodesBeforeRelease12AreRefusedWithTheUpgradeStep() {
        VirtualTransport net = createNetwork(1, List.of());
        net.nodes.values().forEach(node -> node.protocolVersion = 15);

        KvException failure = net.awaitFailure(connect(net, 5).putAsync("k", "v"));

        assertThat(failure.code()).isEqualTo(KvException.Code.WRONG_CLUSTER);
        assertThat(failure).hasMessageContaining("release 12").hasMessageContaining("all nodes");
        assertThat(net.sentRequests).isZero();

        net.nodes.values().forEach(node -> node.protocolVersion = 16);
        assertThat(net.awaitResult(connect(net, 5).putAsync("k", "v")).done()).isTrue();
    }

    @Test
    void clientWithOneEndpointStaysWithThatNode() {
        VirtualTransport net = createNetwork(1, List.of(1));

        assertThat(net.awaitFailure(connect(net, 1).putAsync("k", "v"))).hasMessageContaining("another cluster");
        assertThat(net.cluster.appliedWrites).isZero();
    }

    @Test
    void clientThatWasServedStaysWithTheLastNodeOfItsCluster() {
        VirtualTransport net = createNetwork(1, List.of());
        KvClient client = connect(net, 5);
        net.awaitResult(client.putAsync("k", "v"));
        for (int nodeId = 2; nodeId <= 5; nodeId++) {
            net.nodeState(nodeId).lifetimeId = EARLIER;
            net.dropConnections(net.nodeState(nodeId));
        }
        net.cluster.leaderId = 2;

        assertThat(net.awaitFailure(client.putAsync("k", "w"))).hasMessageContaining("another cluster");
        assertThat(net.cluster.appliedWrites).isEqualTo(1);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void clientAdoptsAnotherClusterOnlyThroughItsEndpoint(boolean isTunnelUp) {
        VirtualTransport net = createNetwork(1, List.of());
        net.nodes.put("localhost:9000", net.nodeState(2));
        KvClient client = KvClient.builder().endpoints("localhost:9000").build(net);
        net.awaitResult(client.putAsync("k", "v"));
        if (!isTunnelUp) {
            net.nodes.remove("localhost:9000");
        }
        net.nodes.values().forEach(node -> {
            node.lifetimeId = EARLIER;
            net.dropConnections(node);
        });
        net.runUntil(client.getAsync("k")::isDone, 60_000);

        net.runUntil(client.putAsync("k", "w")::isDone, 60_000);

        assertThat(client.admin().lifetimeId()).isEqualTo(isTunnelUp ? EARLIER : CURRENT);
        assertThat(net.cluster.appliedWrites).isEqualTo(isTunnelUp ? 2 : 1);
    }

    /** The outcome of the last contact between a client and a running node of its cluster. */
    private enum LastContact {
        CONNECTED,
        CONNECTED_BEFORE_BOOTSTRAP,
        CONNECTION_LOST,
        CONNECTION_REFUSED
    }

    @ParameterizedTest
    @EnumSource
    void clientStaysWithRunningNodesWhateverItLastSawOfThem(LastContact contact) {
        for (int seed = 0; seed < 20; seed++) {
            VirtualTransport net = createNetwork(seed, List.of());
            KvClient client = connectAndReplaceFirstNode(net, contact);

            assertThat(net.awaitFailure(client.putAsync("k", "w"))).hasMessageContaining("has no leader");
            assertThat(client.admin().lifetimeId()).isEqualTo(CURRENT);
            assertThat(net.cluster.appliedWrites).isEqualTo(1);
        }
    }

    @ParameterizedTest
    @EnumSource
    void clientMovesWithinOneCallOnceItsNodesAreGone(LastContact contact) {
        for (int seed = 0; seed < 20; seed++) {
            VirtualTransport net = createNetwork(seed, List.of());
            KvClient client = connectAndReplaceFirstNode(net, contact);
            for (int nodeId = 2; nodeId <= 5; nodeId++) {
                net.killNode(net.nodeState(nodeId));
                net.nodeState(nodeId).down = net.random.nextBoolean();
                net.nodeState(nodeId).lifetimeId = EARLIER;
            }

            net.awaitResult(client.getAsync("k"));

            assertThat(client.admin().lifetimeId()).isEqualTo(EARLIER);
        }
    }

    /** Returns a client that has written a key, and has then reached another cluster at the address of n1. */
    private static KvClient connectAndReplaceFirstNode(VirtualTransport net, LastContact contact) {
        KvClient client = connect(net, 1);
        net.awaitResult(client.putAsync("k", "v"));
        for (int nodeId = 2; nodeId <= 5; nodeId++) {
            VirtualTransport.NodeNetworkState node = net.nodeState(nodeId);
            node.lifetimeId = contact == LastContact.CONNECTED_BEFORE_BOOTSTRAP ? 0 : CURRENT;
            node.down = contact == LastContact.CONNECTION_REFUSED;
            net.runUntil(client.admin().statusAsync(nodeId)::isDone, 60_000);
            assertThat(node.links).hasSize(node.down ? 0 : 1);
            node.lifetimeId = CURRENT;
            node.down = false;
            if (contact == LastContact.CONNECTION_LOST) {
                net.dropConnections(node);
            }
        }
        net.nodeState(1).lifetimeId = EARLIER;
        net.dropConnections(net.nodeState(1));
        net.runUntil(() -> false, 2 * ClientConfig.RECONNECT_DELAY_MS);
        net.runUntil(client.admin().statusAsync(1)::isDone, 60_000);
        return client;
    }

    private static VirtualTransport createNetwork(long seed, List<Integer> leftovers) {
        FakeCluster cluster = new FakeCluster(1, 1, 2, 3, 4, 5);
        cluster.leaderId = IntStream.rangeClosed(1, 5)
                .filter(id -> !leftovers.contains(id))
                .findFirst()
                .orElseThrow();
        cluster.interceptor = (nodeId, request) -> leftovers.contains(nodeId) && !(request instanceof Request.GetMap)
                ? new Response.Refused(Response.Code.NOT_LEADER, "No leader is known.", 0)
                : null;
        VirtualTransport net = new VirtualTransport(cluster, seed);
        net.nodes.values().forEach(node -> node.lifetimeId = leftovers.contains(node.nodeId) ? EARLIER : CURRENT);
        return net;
    }

    private static KvClient connect(VirtualTransport net, int endpointCount) {
        return KvClient.builder()
                .endpoints(List.copyOf(net.nodes.keySet()).subList(0, endpointCount))
                .build(net);
    }
}
