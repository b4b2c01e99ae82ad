package kvctl.node.server;

import io.netty.bootstrap.Bootstrap;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.AdaptiveRecvByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOption;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.timeout.WriteTimeoutHandler;
import java.net.InetSocketAddress;
import java.util.concurrent.TimeUnit;
import java.util.function.IntPredicate;
import java.util.function.Supplier;
import kvctl.net.HostResolver;
import kvctl.node.auth.NodeIdentity;
import kvctl.node.memory.MemoryBudget;
import kvctl.node.net.ConnectionAccount;
import kvctl.node.net.FrameDecoder;
import kvctl.node.net.FrameEncoder;
import kvctl.node.net.NodeConnector;
import kvctl.node.net.TlsEnforcer;
import kvctl.protocol.Hello;
import kvctl.protocol.HelloReply;
import kvctl.protocol.ShardMap;

/**
 * Forwards the connection of a client that cannot reach a node to that node (HAZARDS A13). It passes the client's hello
 * on and then copies bytes, so the target itself checks the client's token, applies its limits and recognizes repeated
 * writes. If either connection fails, the other one is closed, which the client treats like any lost connection.
 *
 * <p>The connection to the target counts toward the node's limit on connections. This class is confined to the event
 * loop for clients.
 */
final class ConnectionForwarder {
    private final NodeIdentity self;
    private final Server server;
    private final Supplier<ShardMap> shardMap;
    private final IntPredicate isPeerReachable;

    ConnectionForwarder(NodeIdentity self, Server server, Supplier<ShardMap> shardMap, IntPredicate isPeerReachable) {
        this.self = self;
        this.server = server;
        this.shardMap = shardMap;
        this.isPeerReachable = isPeerReachable;
    }

    /** Forwards a connection whose hello this node has accepted, or rejects it if the target is not a reachable peer. */
    void forward(Channel client, Hello hello) {
        ShardMap.Node target = shardMap.get().nodes().stream()
                .filter(node -> node.nodeId() == hello.forwardTo() && isPeerReachable.test(node.nodeId()))
                .findFirst()
                .orElse(null);
        if (target == null || isBlockedByFault(hello)) {
            reject(client, "has no link to node " + hello.forwardTo());
            return;
        }
        Bootstrap bootstrap = new Bootstrap()
                .channel(NioSocketChannel.class)
                .option(
                        ChannelOption.RECVBUF_ALLOCATOR,
                        new AdaptiveRecvByteBufAllocator(64, 2048, MemoryBudget.MAX_SMALL_BYTES));
        new NodeConnector(
                        bootstrap,
                        client.eventLoop(),
                        pipeline -> onConnected(client, hello, target, pipeline),
                        cause -> reject(client, "cannot connect to " + target.name()))
                .start(HostResolver.SYSTEM, target.host(), target.port());
    }

    private boolean isBlockedByFault(Hello hello) {
        return hello.at() != 0
                && (server.faults().hasLinkFaultsWith(hello.at())
                        || server.faults().isLinkCutTo(hello.forwardTo())
                        || server.faults().isLinkCutFrom(hello.forwardTo()));
    }

    private void onConnected(Channel client, Hello hello, ShardMap.Node target, ChannelPipeline pipeline) {
        Channel upstream = pipeline.channel();
        if (!client.isActive() || !server.tryAdmitOutbound(upstream)) {
            upstream.close();
            reject(client, "has too many connections");
            return;
        }
        if (self.tls() != null) {
            pipeline.addLast(new SslHandler(self.tls().dialling(target.host(), target.port())));
        }
        pipeline.addLast(createWriteTimeout(), new Pipe(client), new FrameEncoder());
        String decoder = client.pipeline().context(FrameDecoder.class).name();
        client.pipeline().addBefore(decoder, null, createWriteTimeout()).addBefore(decoder, null, new Pipe(upstream));
        upstream.writeAndFlush(createUpstreamHello(self, hello, (InetSocketAddress) upstream.remoteAddress()));
    }

    /** Returns the hello for the second hop. It omits the token if another user may be listening at the target. */
    static Hello createUpstreamHello(NodeIdentity self, Hello hello, InetSocketAddress target) {
        // Injected faults apply to the second hop only for a co-located client, so that others can heal them.
        int colocatedNodeId = hello.at() == 0 ? 0 : self.nodeId();
        return hello.withForwardTo(0)
                .placedAt(colocatedNodeId)
                .withToken(self.maySendTokenTo(target) ? hello.token() : "");
    }

    private WriteTimeoutHandler createWriteTimeout() {
        return new WriteTimeoutHandler(server.idleTimeoutMs(), TimeUnit.MILLISECONDS);
    }

    private void reject(Channel client, String reason) {
        client.writeAndFlush(new HelloReply.Refused(HelloReply.Code.BUSY, server.nodeName() + " " + reason + "."))
                .addListener(ChannelFutureListener.CLOSE);
    }

    /**
     * Copies the input of one connection to another. It stops reading while a write is pending, so it holds only one
     * read, and the backpressure of the target and of the client reaches the other side (HAZARDS A1, A2).
     */
    private static final class Pipe extends ChannelInboundHandlerAdapter {
        private final Channel destination;
        private int pendingBytes;

        Pipe(Channel destination) {
            this.destination = destination;
        }

        @Override
        public void channelRead(ChannelHandlerContext ctx, Object message) {
            Channel source = ctx.channel();
            int bytes = ConnectionAccount.allocatedBytes((ByteBuf) message);
            ChannelFuture write =
                    destination.writeAndFlush(message).addListener(ChannelFutureListener.CLOSE_ON_FAILURE);
            if (!write.isDone()) {
                adjustPendingBytes(source, bytes);
                write.addListener(done -> adjustPendingBytes(source, -bytes));
            }
        }

        private void adjustPendingBytes(Channel source, int deltaBytes) {
            pendingBytes = ConnectionAccount.of(source).updateReadBuffer(pendingBytes, pendingBytes + deltaBytes);
            source.config().setAutoRead(pendingBytes == 0);
        }

        @Override
        public void channelWritabilityChanged(ChannelHandlerContext ctx) {
            // The event is consumed, because the frame decoder would resume reading.
        }

        @Override
        public void channelInactive(ChannelHandlerContext ctx) {
            destination.writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(ChannelFutureListener.CLOSE);
            ctx.fireChannelInactive();
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
            TlsEnforcer.closeImmediately(ctx.channel());
        }
    }
}
