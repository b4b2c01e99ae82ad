package kvctl.node.server;

import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * A thread that only accepts connections and passes them to the network thread. Linux names the owner of a closed
 * connection for about 40 ms at most, and the network thread can be busy for longer than that.
 */
final class AcceptorThread extends ChannelInboundHandlerAdapter implements AutoCloseable {
    private final EventLoopGroup eventLoop;
    private final Consumer<Channel> onAccepted;

    /** Bounds the connections that hold a file descriptor before the network thread has counted them (HAZARDS D23). */
    private final Semaphore handOvers;

    /**
     * Creates the thread.
     *
     * @param maxWaiting the number of connections that may wait for the network thread. Further ones stay in the
     *     kernel's backlog
     * @param onAccepted receives each connection on this thread, before the network thread does
     */
    AcceptorThread(String nodeName, int maxWaiting, Consumer<Channel> onAccepted) {
        this.eventLoop = new MultiThreadIoEventLoopGroup(
                1, new DefaultThreadFactory(nodeName + "-accept", true), NioIoHandler.newFactory());
        this.onAccepted = onAccepted;
        this.handOvers = new Semaphore(maxWaiting);
    }

    /** Returns a bootstrap whose connections are accepted by this thread, and served by the given event loops. */
    ServerBootstrap createBootstrap(EventLoopGroup networkThreads) {
        return new ServerBootstrap().group(eventLoop, networkThreads).handler(this);
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object message) {
        Channel accepted = (Channel) message;
        onAccepted.accept(accepted);
        ctx.fireChannelRead(accepted);
        accepted.eventLoop().execute(handOvers::release);
        handOvers.acquireUninterruptibly();
    }

    @Override
    public void close() {
        var unused = eventLoop.shutdownGracefully(0, 0, TimeUnit.MILLISECONDS);
    }
}
