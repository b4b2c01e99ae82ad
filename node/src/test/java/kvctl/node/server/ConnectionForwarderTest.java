package kvctl.node.server;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import kvctl.node.auth.AccessPolicy;
import kvctl.node.auth.KnownPeers;
import kvctl.node.auth.NodeIdentity;
import kvctl.node.topology.Topology;
import kvctl.protocol.Hello;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

/** Tests to which local ports a node sends tokens when TLS is disabled. */
@EnabledOnOs(OS.LINUX)
final class ConnectionForwarderTest {
    @Test
    void A13_tokensAreSentOnlyToAPortOnWhichThisUserListens() throws IOException {
        Topology topology = Topology.parse("t", "nodes: 2");
        NodeIdentity self = new NodeIdentity(
                "c",
                topology,
                topology.node(1),
                5,
                new KnownPeers(),
                AccessPolicy.fromTokens("admin", "data", ""),
                null);
        Hello hello = Hello.ofClient("c", "test").withForwardTo(2).withToken("data");
        try (ServerSocket own = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
                Socket notListening = new Socket()) {
            notListening.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
            InetSocketAddress trusted = (InetSocketAddress) own.getLocalSocketAddress();
            InetSocketAddress untrusted = (InetSocketAddress) notListening.getLocalSocketAddress();
            assertThat(ConnectionForwarder.createUpstreamHello(self, hello, trusted)
                            .token())
                    .isEqualTo("data");
            assertThat(ConnectionForwarder.createUpstreamHello(self, hello, untrusted)
                            .token())
                    .isEmpty();
            assertThat(self.createHello(trusted).token()).isEqualTo("admin");
            assertThat(self.createHello(untrusted).token()).isEmpty();
        }
    }
}
