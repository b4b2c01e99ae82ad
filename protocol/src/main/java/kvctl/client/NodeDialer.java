package kvctl.client;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.function.Supplier;
import kvctl.protocol.Feature;
import kvctl.protocol.Hello;
import kvctl.protocol.HelloReply;
import kvctl.protocol.Response;
import org.jspecify.annotations.Nullable;

/**
 * Opens connections to one address of a node, either directly or through the other nodes that the client is connected
 * to. It is confined to the transport's event loop.
 */
final class NodeDialer implements ForwardableLink.Dialer {
    /** The pause after a failure to forward. A node that is down would otherwise double the connection attempts. */
    private static final long FORWARD_RETRY_DELAY_MS = 1_000;

    private final Transport transport;
    private final ClientConfig config;
    private final ConnectionManager connections;
    private final NodeLink node;
    private final String address;
    private int lastForwarderId;

    NodeDialer(Transport transport, ClientConfig config, ConnectionManager connections, NodeLink node) {
        this.transport = transport;
        this.config = config;
        this.connections = connections;
        this.node = node;
        this.address = node.dialedAddress;
    }

    @Override
    public int nodeId() {
        return node.nodeId;
    }

    @Override
    public Transport.Link connectDirectly(Transport.Listener listener) {
        Handshake handshake = new Handshake(address, 0, listener);
        return transport.connect(address, handshake, handshake);
    }

    @Override
    public int countForwarders() {
        return findForwarders().size();
    }

    @Override
    public Transport.Link connectThrough(int index, Transport.Listener listener) {
        return connectThrough(findForwarders().get(index), listener);
    }

    @Override
    public Transport.Link connectThroughNext(Transport.Listener listener) {
        Comparator<NodeLink> roundRobin = Comparator.comparing((NodeLink other) -> other.nodeId <= lastForwarderId)
                .thenComparingInt(other -> other.nodeId);
        return connectThrough(Collections.min(findForwarders(), roundRobin), listener);
    }

    private Transport.Link connectThrough(NodeLink forwarder, Transport.Listener listener) {
        lastForwarderId = forwarder.nodeId;
        Handshake handshake = new Handshake(forwarder.dialedAddress, node.nodeId, listener);
        return transport.connect(handshake.dialedAddress, handshake, handshake);
    }

    @Override
    public long handshakeMs() {
        return findForwarders().stream()
                .mapToLong(other -> other.handshakeMs)
                .max()
                .orElse(0);
    }

    @Override
    public void onForwardingFailed() {
        node.nextForwardMs = transport.nowMs() + FORWARD_RETRY_DELAY_MS;
    }

    /** Returns the nodes that can forward. The rotation keeps nodes without a link to the target from hiding others. */
    private List<NodeLink> findForwarders() {
        List<NodeLink> forwarders = new ArrayList<>();
        long nowMs = transport.nowMs();
        if (nowMs < node.nextForwardMs || !connections.canBeForwardedTo(node, address)) {
            return forwarders;
        }
        for (NodeLink other : connections.allLinks()) {
            if (other.state == NodeLink.State.OPEN
                    && Feature.FORWARDING.isSupportedBy(other.protocolVersion)
                    && other.nodeId != node.nodeId
                    && other.nodeId != config.colocatedNodeId()
                    && !other.link.isForwarded()
                    && !other.wasRecentlyUnresponsive(nowMs)) {
                forwarders.add(other);
            }
        }
        Collections.rotate(forwarders, (int) (nowMs / FORWARD_RETRY_DELAY_MS));
        return forwarders;
    }

    /** Creates the hello of one connection, whose token depends on the IP address that the transport has resolved. */
    private final class Handshake implements Supplier<Hello>, Transport.Listener {
        private final String dialedAddress;
        private final int forwardTo;
        private final Transport.Listener listener;
        private @Nullable String resolvedIp;

        Handshake(String dialedAddress, int forwardTo, Transport.Listener listener) {
            this.dialedAddress = dialedAddress;
            this.forwardTo = forwardTo;
            this.listener = listener;
        }

        @Override
        public Hello get() {
            int colon = dialedAddress.lastIndexOf(':');
            String host = resolvedIp == null ? dialedAddress.substring(0, colon) : resolvedIp;
            return Hello.ofClient(connections.clusterId(), config.name())
                    .placedAt(config.colocatedNodeId())
                    .withForwardTo(forwardTo)
                    .withToken(
                            config.credentials().tokenFor(host, Integer.parseInt(dialedAddress.substring(colon + 1))));
        }

        @Override
        public void resolved(String ipAddress) {
            resolvedIp = ipAddress;
        }

        @Override
        public void opened(HelloReply.Accepted hello) {
            listener.opened(hello);
        }

        @Override
        public void answered(long correlationId, Response response) {
            listener.answered(correlationId, response);
        }

        @Override
        public void closed(Transport.Closed kind, String reason) {
            listener.closed(kind, reason);
        }
    }
}
