package kvctl.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import kvctl.net.HostResolver;
import kvctl.protocol.NodeStatus;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

/**
 * Tests the client with a host name whose addresses are several, or change. The lookup is a fake. Only Linux has more
 * than one IPv4 loopback address by default.
 */
@Timeout(120)
@EnabledOnOs(OS.LINUX)
class MultipleAddressesTest {
    private final InetAddress nodeAddress = InetAddress.getLoopbackAddress();
    private final InetAddress otherAddress = InetAddress.getByName("127.0.0.2");
    private final FakeCluster cluster = new FakeCluster(1, 1, 2);
    private volatile List<InetAddress> addresses = List.of(otherAddress, nodeAddress);
    private FakeSocketNode n1;
    private FakeSocketNode n2;

    MultipleAddressesTest() throws UnknownHostException {}

    @BeforeEach
    void startNodes() throws IOException {
        n1 = new FakeSocketNode(cluster, 1, 0);
        n2 = new FakeSocketNode(cluster, 2, 0);
        cluster.ports.putAll(Map.of(1, n1.port(), 2, n2.port()));
    }

    @AfterEach
    void stopNodes() throws IOException {
        n1.close();
        n2.close();
    }

    private KvClient.Builder builder() {
        return KvClient.builder().endpoints("kv.test:" + n1.port()).requestTimeout(Duration.ofMinutes(1));
    }

    private KvClient connect(KvClient.Builder builder) {
        return builder.build(new SocketTransport(null, new HostResolver(host -> addresses, () -> 0)));
    }

    @Test
    void refusingAddressIsSkipped() {
        try (KvClient client = connect(builder().giveUpWhenAllRefuse(true))) {
            assertThat(client.get("a")).isNull();
        }
    }

    @Test
    void silentAddressIsSkippedAndItsConnectionClosed() throws IOException {
        try (ServerSocket silent = new ServerSocket(n1.port(), 10, otherAddress);
                KvClient client = connect(builder())) {
            assertThat(client.get("a")).isNull();
            try (Socket abandoned = silent.accept()) {
                abandoned.setSoTimeout(60_000);
                assertThat(abandoned.getInputStream().readAllBytes()).isNotEmpty();
            }
        }
    }

    @Test
    @Tag("ci")
    void silentAddressDoesNotHideRejectionAtTheOther() throws IOException {
        try (ServerSocket silent = new ServerSocket(n1.port(), 10, otherAddress);
                KvClient client = connect(builder().clusterId("other"))) {
            assertThat(silent.isBound()).isTrue();
            assertThatThrownBy(() -> client.get("a")).hasMessageContaining("this is cluster toy, not other");
        }
    }

    @Test
    @Tag("ci")
    void newAddressIsFoundWhileTheOldOneIsSilent() throws IOException {
        addresses = List.of(otherAddress);
        try (ServerSocket silent = new ServerSocket(n1.port(), 10, otherAddress);
                KvClient client = connect(builder())) {
            CompletableFuture<NodeStatus> status = client.admin().statusAsync(1);
            try (Socket waiting = silent.accept()) {
                assertThat(waiting.getInputStream().read()).isNotNegative();
                addresses = List.of(nodeAddress);
                assertThat(client.await(status).name()).isEqualTo("n1");
            }
        }
    }

    @Test
    void unknownNameIsLookedUpAgainUntilItResolves() {
        AtomicLong lookups = new AtomicLong();
        AtomicLong clockMs = new AtomicLong();
        HostResolver resolver = new HostResolver(
                host -> lookups.incrementAndGet() <= 2 ? List.of() : List.of(nodeAddress),
                () -> clockMs.addAndGet(1000));
        try (KvClient client = builder().build(new SocketTransport(null, resolver))) {
            assertThat(client.get("a")).isNull();
        }
    }

    @Test
    void endpointMayLeadToAnotherNodeAfterReconnecting() throws IOException {
        addresses = List.of(otherAddress);
        try (KvClient client = connect(builder())) {
            try (FakeSocketNode balancedToN1 = new FakeSocketNode(cluster, 1, otherAddress, n1.port())) {
                client.put("a", "1");
                assertThat(balancedToN1.server.isBound()).isTrue();
            }
            try (FakeSocketNode balancedToN2 = new FakeSocketNode(cluster, 2, otherAddress, n1.port())) {
                assertThat(client.get("a")).isEqualTo("1");
                assertThat(client.await(client.admin().statusAsync(1)).name()).isEqualTo("n1");
                assertThat(client.await(client.admin().statusAsync("kv.test:" + balancedToN2.port()))
                                .name())
                        .isEqualTo("n2");
            }
        }
    }

    @Test
    void addressInShardMapReplacesEndpointThatNoLongerWorks() throws IOException {
        addresses = List.of(otherAddress);
        try (KvClient client = connect(builder())) {
            try (FakeSocketNode formerAddress = new FakeSocketNode(cluster, 1, otherAddress, n1.port())) {
                client.put("a", "1");
                assertThat(formerAddress.server.isBound()).isTrue();
            }
            assertThat(client.get("a")).isEqualTo("1");
        }
    }
}
