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
 * The port at which one program reaches another. It is closed while the other one does not listen, so that a connection is refused as
 * it would be without a proxy. For the stage's thread.
 */
final class LinkProxy {
    /** With {@link ProxyStream#WINDOW_BYTES} it bounds the memory of a link; more connections wait until they are accepted. */
    private static final int CONNECTIONS = 256;

    private final EventLoop loop;
    private final InetSocketAddress address;
    private final LinkShaper forth;
    private final LinkShaper back;
    private final Consumer<Throwable> cannotListen;
    private final Set<ProxyStream> flows = new HashSet<>();

    /** Connections that were opened during a cut. The system has accepted them, but the other program never hears of them. */
    private final Set<SocketChannel> stranded = new HashSet<>();

    private InetSocketAddress target;
    private Channel listener;

    /**
     * @param forth from the program that connects
     * @param cannotListen is told when the port can't be opened; the next {@link #lead} tries again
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

    /** @param newTarget where the other program listens; null: it does not */
    void lead(InetSocketAddress newTarget) {
        target = newTarget;
        boolean isWanted = target != null || isCut(); // A refusal would not pass a cut.
        if (isWanted && (listener == null || !listener.isOpen())) {
            listen();
        } else if (!isWanted && listener != null) {
            listener.close();
            listener = null;
        }
    }

    /** Its directions have been refreshed. */
    void obey() {
        List.copyOf(flows).forEach(ProxyStream::obey);
        if (!isCut()) {
            List.copyOf(stranded).forEach(LinkProxy::reset);
        }
        lead(target);
    }

    /** A handshake needs both directions. */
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
