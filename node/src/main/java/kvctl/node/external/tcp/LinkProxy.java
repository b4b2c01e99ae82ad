package kvctl.node.external.tcp;

import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.EventLoop;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.socket.SocketChannel;
import io.netty.channel.socket.SocketProtocolFamily;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import java.net.InetSocketAddress;
import java.nio.channels.spi.SelectorProvider;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;

/**
 * A TCP proxy through which one external program connects to another. The proxy's port is closed while the target is
 * not listening, so that connections are refused as they would be without a proxy. Confined to the program host's
 * thread.
 */
final class LinkProxy {
    /**
     * Together with {@link ProxyStream#WINDOW_BYTES}, this limit bounds the memory use of a link. Further connections
     * wait in the accept backlog.
     */
    private static final int CONNECTIONS = 256;

    private final EventLoop loop;
    private final InetSocketAddress address;
    private final LinkShaper forth;
    private final LinkShaper back;
    private final Consumer<Throwable> cannotListen;
    private final Set<ProxyStream> flows = new HashSet<>();

    /**
     * Connections that were opened while the link was cut. The operating system has accepted them, but they are never
     * forwarded to the target program.
     */
    private final Set<SocketChannel> stranded = new HashSet<>();

    private InetSocketAddress target;
    private Channel listener;

    /**
     * Creates a proxy that is not listening yet.
     *
     * @param outbound the shaper for bytes sent by the connecting program
     * @param onBindFailure called if the port cannot be bound; the next call to {@link #lead} tries again
     */
    LinkProxy(
            EventLoop loop,
            InetSocketAddress address,
            LinkShaper forth,
            LinkShaper back,
            Consumer<Throwable> cannotListen) {
        this.loop = loop;
        this.address = address;
        this.forth = forth;
        this.back = back;
        this.cannotListen = cannotListen;
    }

    /**
     * Sets the address that connections are forwarded to, and opens or closes the proxy's port accordingly.
     *
     * @param newTarget the address of the target program, or null if it is not listening
     */
    void lead(InetSocketAddress newTarget) {
        target = newTarget;
        // Keep listening while the link is cut, because a connection refusal could not cross a partition.
        boolean isWanted = target != null || isCut();
        if (isWanted && (listener == null || !listener.isOpen())) {
            listen();
        } else if (!isWanted && listener != null) {
            listener.close();
            listener = null;
        }
    }

    /** Applies changed faults to the proxy's connections. Both {@link LinkShaper}s must have been refreshed first. */
    void obey() {
        List.copyOf(flows).forEach(ProxyStream::obey);
        if (!isCut()) {
            List.copyOf(stranded).forEach(LinkProxy::reset);
        }
        lead(target);
    }

    /** Returns true if either direction of the link is cut, because a TCP handshake needs both. */
    private boolean isCut() {
        return forth.isCut() || back.isCut();
    }

    private void listen() {
        ChannelFuture bound = new ServerBootstrap()
                .group(loop)
                .channelFactory(
                        () -> new NioServerSocketChannel(SelectorProvider.provider(), SocketProtocolFamily.INET))
                .childHandler(new ChannelInitializer<SocketChannel>() {
                    @Override
                    protected void initChannel(SocketChannel caller) {
                        accept(caller);
                    }
                })
                .bind(address);
        listener = bound.channel();
        bound.addListener(done -> {
            if (!done.isSuccess() && bound.channel().equals(listener)) {
                cannotListen.accept(done.cause());
            }
        });
    }

    private void accept(SocketChannel caller) {
        if (isCut()) {
            strand(caller);
        } else if (target == null) {
            reset(caller);
        } else {
            connect(caller);
        }
        makeRoom();
    }

    private void connect(SocketChannel caller) {
        SocketChannel callee = new NioSocketChannel();
        ProxyStream requests = new ProxyStream(forth);
        ProxyStream replies = new ProxyStream(back);
        loop.register(callee);
        requests.join(caller, replies);
        replies.join(callee, requests);
        flows.addAll(List.of(requests, replies));
        caller.closeFuture()
                .addListener(first -> callee.closeFuture().addListener(second -> {
                    flows.removeAll(Set.of(requests, replies));
                    makeRoom();
                }));
        callee.connect(target).addListener(done -> {
            if (done.isSuccess()) {
                requests.pump();
            } else {
                requests.reset();
            }
        });
    }

    private void strand(SocketChannel caller) {
        (forth.isCut() ? forth : back).hitCut();
        stranded.add(caller);
        caller.closeFuture().addListener(closed -> {
            stranded.remove(caller);
            makeRoom();
        });
        caller.pipeline().addLast(new SimpleChannelInboundHandler<Object>() {
            @Override
            protected void channelRead0(ChannelHandlerContext context, Object lost) {}

            @Override
            public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
                context.close();
            }
        });
    }

    private void makeRoom() {
        if (listener != null && listener.isActive()) {
            listener.config().setAutoRead(flows.size() / 2 + stranded.size() < CONNECTIONS);
        }
    }

    static void reset(SocketChannel channel) {
        if (channel.isOpen()) {
            channel.config().setSoLinger(0);
            channel.close();
        }
    }
}
