package kvctl.node.net;

import io.netty.bootstrap.Bootstrap;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOption;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.EventLoop;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;
import kvctl.net.ConnectionRace;
import kvctl.net.HostResolver;

/**
 * Opens one TCP connection to another node, by a {@link ConnectionRace} among the addresses of its host. Only the
 * winner gets the protocol's handlers, so the node receives a single hello. It is confined to the event loop.
 */
public final class NodeConnector implements ConnectionRace.Connector {
    private static final int CONNECT_TIMEOUT_MS = 2000;

    private final Bootstrap bootstrap;
    private final EventLoop eventLoop;
    private final Consumer<ChannelPipeline> addHandlers;
    private final Consumer<Throwable> onFailure;
    private ConnectionRace race;
    private String host;
    private int port;

    /**
     * Creates a connector for one connection.
     *
     * @param bootstrap has the type of the channel and any options beyond those that all connections use
     * @param addHandlers fills the pipeline once the connection is established, before its {@code channelActive} event
     * @param onFailure receives the last failure if no address works, or an {@link UnknownHostException}
     */
    public NodeConnector(
            Bootstrap bootstrap,
            EventLoop eventLoop,
            Consumer<ChannelPipeline> addHandlers,
            Consumer<Throwable> onFailure) {
        this.bootstrap = bootstrap
                .group(eventLoop)
                .option(ChannelOption.ALLOCATOR, NettyBuffers.ALLOCATOR)
                .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, CONNECT_TIMEOUT_MS)
                .option(ChannelOption.TCP_NODELAY, true);
        this.eventLoop = eventLoop;
        this.addHandlers = addHandlers;
        this.onFailure = onFailure;
    }

    /** Starts connecting. No callback runs before this method has returned. */
    public void start(HostResolver resolver, String nodeHost, int nodePort) {
        host = nodeHost;
        port = nodePort;
        race = new ConnectionRace(resolver, host, this::execute, this);
        race.start();
    }

    private void execute(Runnable task) {
        try {
            eventLoop.execute(task);
        } catch (RejectedExecutionException e) {
            // The node is shutting down.
        }
    }

    @Override
    public Runnable connect(InetAddress address) {
        ChannelFuture attempt =
                bootstrap.clone().handler(new AttemptHandler(address)).connect(address, port);
        attempt.addListener(done -> {
            if (!done.isSuccess()) {
                execute(() -> onAttemptFailed(address, done.cause()));
            }
        });
        return () -> {
            if (attempt.channel().isRegistered()) { // It is not if the process has run out of file descriptors.
                attempt.channel().close();
            }
        };
    }

    private void onAttemptFailed(InetAddress address, Throwable cause) {
        if (race.onFailed(address)) {
            onFailure.accept(cause);
        }
    }

    @Override
    public void onUnknownHost() {
        onFailure.accept(new UnknownHostException("host " + host + " is unknown"));
    }

    /** The only handler of an attempt, which the protocol's handlers replace if the attempt wins. */
    private final class AttemptHandler extends ChannelInboundHandlerAdapter {
        private final InetAddress address;

        AttemptHandler(InetAddress address) {
            this.address = address;
        }

        @Override
        public void channelActive(ChannelHandlerContext ctx) {
            if (!race.onConnected(address)) {
                return; // The race has closed this channel.
            }
            ctx.channel().closeFuture().addListener(closed -> race.close());
            TcpKeepAlive.enable(ctx.channel());
            try {
                addHandlers.accept(ctx.pipeline());
            } catch (RuntimeException | OutOfMemoryError e) {
                ctx.close();
                onFailure.accept(e);
                return;
            }
            ctx.fireChannelActive();
            ctx.pipeline().remove(this);
        }
    }
}
