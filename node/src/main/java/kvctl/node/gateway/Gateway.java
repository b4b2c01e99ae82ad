package kvctl.node.gateway;

import io.netty.channel.ChannelPipeline;
import io.netty.channel.EventLoop;
import java.util.Set;
import java.util.function.IntPredicate;
import kvctl.node.auth.NodeIdentity;
import kvctl.node.core.NodeCore;
import kvctl.node.memory.MemoryBudget.Share;
import kvctl.node.server.GatewayService;
import kvctl.node.server.Server;

/**
 * The components that a node's HTTP and RESP connections share. All of these connections run on one Netty event loop,
 * the gateway's event loop, so the components need no locks.
 */
public record Gateway(
        ClusterView cluster,
        EmbeddedClients clients,
        LeaderLocator leaders,
        GatewayMemoryLimiter memory,
        ConnectionRegistry connections,
        NodeStatusProvider monitor)
        implements GatewayService {
    /**
     * Creates the gateway of a node.
     *
     * @param core provides the latest shard map, including the leaders known to this node
     * @param isPeerConnected tests whether this node has a connection to the node with the given id
     */
    public static Gateway create(
            NodeIdentity self, Server server, NodeCore core, IntPredicate isPeerConnected, EventLoop eventLoop) {
        ClusterView cluster = new ClusterView(self, core, server.metrics(), isPeerConnected);
        EmbeddedClients clients = new EmbeddedClients(self, server, eventLoop);
        int responseTimeoutMs = self.topology().service().answerMs();
        return new Gateway(
                cluster,
                clients,
                new LeaderLocator(cluster, clients),
                new GatewayMemoryLimiter(eventLoop, server.memoryBudget(), responseTimeoutMs, server.idleTimeoutMs()),
                new ConnectionRegistry(
                        eventLoop,
                        server.unauthenticatedConnections(),
                        server.memoryBudget().limitBytes(Share.GATEWAY_REQUESTS)),
                new NodeStatusProvider(server, eventLoop));
    }

    @Override
    public void addSharedHandlers(ChannelPipeline pipeline) {
        pipeline.addLast(new GatewayConnection(connections, memory), new ChunkedWriter());
    }

    @Override
    public Set<? extends Connection> openConnections() {
        return connections.connections();
    }

    @Override
    public void drain(long timeoutMs) {
        connections.drain(timeoutMs);
    }

    @Override
    public void close() {
        clients.close();
        connections.close();
    }
}
