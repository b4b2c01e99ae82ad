package kvctl.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import kvctl.net.HostResolver;
import kvctl.net.IpAddresses;
import kvctl.protocol.NodeStatus;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests how the socket transport resolves host names. The lookup is a fake, so no DNS query is sent. */
@Timeout(120)
class HostResolutionTest {
    private final FakeCluster cluster = new FakeCluster(1, 1);
    private final CompletableFuture<Void> slowLookupsMayFinish = new CompletableFuture<>();
    private final List<Thread> lookupThreads = new CopyOnWriteArrayList<>();
    private final HostResolver resolver = new HostResolver(this::lookUp, () -> 0);
    private FakeSocketNode node;

    @BeforeEach
    void startNode() throws IOException {
        node = new FakeSocketNode(cluster, 1, 0);
        cluster.ports.put(1, node.port());
    }

    @AfterEach
    void stopNode() throws IOException {
        slowLookupsMayFinish.complete(null);
        node.close();
    }

    private List<InetAddress> lookUp(String host) throws UnknownHostException {
        lookupThreads.add(Thread.currentThread());
        if (host.equals("unknown.test")) {
            throw new UnknownHostException(host);
        }
        if (host.equals("slow.test")) {
            slowLookupsMayFinish.join();
        }
        return List.of(InetAddress.getLoopbackAddress());
    }

    private String address(String host) {
        return host + ":" + node.port();
    }

    private KvClient connect(String host) {
        return KvClient.builder()
                .endpoints(List.of(address(host)))
                .requestTimeout(Duration.ofMinutes(1))
                .credentials(new Credentials("secret", null))
                .giveUpWhenAllRefuse(true)
                .build(new SocketTransport(null, resolver));
    }

    private void awaitLookups(int count) {
        await().pollInterval(Duration.ofMillis(1))
                .atMost(Duration.ofMinutes(1))
                .until(() -> lookupThreads.size() >= count);
    }

    @Test
    void slowLookupDelaysOnlyItsOwnConnection() {
        try (KvClient client = connect("127.0.0.1")) {
            client.put("a", "1");
            assertThat(lookupThreads).as("an IP address needs no lookup").isEmpty();
            CompletableFuture<NodeStatus> slow = client.admin().statusAsync(address("slow.test"));
            awaitLookups(1);
            assertThat(client.get("a")).isEqualTo("1");
            assertThat(client.await(client.admin().statusAsync(address("fast.test")))
                            .name())
                    .isEqualTo("n1");
            assertThat(slow).isNotDone();
            slowLookupsMayFinish.complete(null);
            assertThat(client.await(slow).name()).isEqualTo("n1");
        }
    }

    @Test
    void timeoutDuringLookupIsNotBlamedOnTheNode() {
        try (KvClient client = connect("slow.test")) {
            client.setRequestTimeout(Duration.ofSeconds(1));
            assertThatThrownBy(() -> client.get("a")).hasMessageContaining("host name that was not resolved in time");
        }
    }

    @Test
    void clientsShareOneHangingLookupAndCanBeClosedDuringIt() {
        for (int i = 0; i < 5; i++) {
            KvClient client = connect("slow.test");
            CompletableFuture<Result> read = client.getAsync("a".getBytes(UTF_8));
            client.close();
            assertThatThrownBy(() -> client.await(read))
                    .isInstanceOfSatisfying(
                            KvException.class, e -> assertThat(e.code()).isEqualTo(KvException.Code.CLOSED));
        }
        awaitLookups(1);
        assertThat(lookupThreads).singleElement().matches(Thread::isDaemon);
        slowLookupsMayFinish.complete(null);
        try (KvClient client = connect("slow.test")) {
            assertThat(client.get("a")).isNull();
        }
    }

    /**
     * A token goes only to a loopback port that this user owns. The fake lookup maps {@code 127.2} to the node, whereas a
     * second lookup by the JDK would give 127.0.0.2, where nothing listens.
     */
    @Test
    void tokenCheckUsesTheConnectedAddressAndNoSecondLookup() {
        try (KvClient client = connect("127.2")) {
            client.get("a");
            assertThat(node.receivedToken).isEqualTo("secret");
        }
    }

    @Test
    void unknownHostIsReported() {
        try (KvClient client = connect("unknown.test")) {
            assertThatThrownBy(() -> client.get("a"))
                    .isInstanceOf(KvException.class)
                    .hasMessageContaining("has an unknown host name");
        }
    }

    @Test
    void onlyWellFormedIpAddressesSkipTheResolver() {
        assertThat(List.of("127.0.0.1", "0.0.0.0", "255.255.255.255", "::1", "[::1]", "fe80::1"))
                .allMatch(IpAddresses::isLiteral);
        assertThat(List.of(
                        "",
                        "localhost",
                        "cafe",
                        "256.0.0.1",
                        "1.2.3",
                        "1.2.3.",
                        "1..2.3",
                        "1.2.3.4.5",
                        "1.2.3.com",
                        "http://a"))
                .noneMatch(IpAddresses::isLiteral);
    }
}
