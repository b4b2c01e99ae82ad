package kvctl.swarm;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.netty.bootstrap.Bootstrap;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.Unpooled;
import io.netty.buffer.UnpooledByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOption;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.handler.ssl.SslHandler;
import java.net.InetSocketAddress;
import kvctl.protocol.Tls;
import org.jspecify.annotations.Nullable;

/**
 * A client of a fleet that has a non-blocking socket of its own. Input and output are strings with one character for
 * each byte.
 */
abstract class SocketClient extends FleetClient {
    /** Has no leak detector, because the tests' setting records a stack trace for every use of a buffer. */
    private static final ByteBufAllocator ALLOCATOR = new UnpooledByteBufAllocator(false, true);

    /** The input that has not been consumed yet. */
    final StringBuilder input = new StringBuilder(0);

    private final int nodeIndex;
    private @Nullable Channel channel;

    SocketClient(FleetContext context, String type, int nodeIndex) {
        super(context, type);
        this.nodeIndex = nodeIndex;
    }

    /** Resets the parser for a new connection, and returns the first request. */
    abstract String beginConnection();

    /** Consumes as much of {@link #input} as possible. */
    abstract void parseInput();

    /** Reports that the node has closed an established connection. */
    abstract void onDisconnected(String reason);

    @Override
    final void connect() {
        input.setLength(0);
        ChannelFuture connected = new Bootstrap()
                .group(context.eventLoop())
                .channel(NioSocketChannel.class)
                .option(ChannelOption.ALLOCATOR, ALLOCATOR)
                .handler(new Handler())
                .connect(address());
        Channel attempt = connected.channel();
        channel = attempt;
        connected.addListener(done -> {
            if (done.isSuccess()) {
                send(beginConnection());
            } else {
                onClosed(attempt, done.cause().toString());
            }
        });
    }

    private InetSocketAddress address() {
        return context.run().cluster().address(nodeIndex);
    }

    /** Sends text, unless the connection is closed. */
    final void send(String text) {
        if (channel != null) {
            channel.writeAndFlush(Unpooled.wrappedBuffer(text.getBytes(ISO_8859_1)));
        }
    }

    /** Removes the first line from the input and returns it, or returns null if the input has no complete line. */
    final @Nullable String pollLine() {
        int end = input.indexOf("\n");
        if (end < 0) {
            return null;
        }
        String line = input.substring(0, end).strip();
        input.delete(0, end + 1);
        return line;
    }

    /** Closes the connection and discards its input. */
    final void disconnect() {
        Channel closed = channel;
        channel = null;
        input.setLength(0);
        if (closed != null) {
            closed.close();
        }
    }

    final void reject(String reason) {
        disconnect();
        onRejected(reason);
    }

    private void onClosed(Channel closed, String reason) {
        if (closed != channel) {
            return;
        }
        if (isConnecting()) {
            reject(reason);
        } else {
            disconnect();
            onDisconnected(reason);
        }
    }

    private final class Handler extends ChannelInboundHandlerAdapter {
        @Override
        public void handlerAdded(ChannelHandlerContext ctx) {
            Tls tls = context.run().cluster().tls();
            if (tls != null) {
                SslHandler handler = new SslHandler(
                        tls.dialling(address().getHostString(), address().getPort()));
                handler.setHandshakeTimeoutMillis(0);
                ctx.pipeline().addFirst(handler);
            }
        }

        @Override
        public void channelRead(ChannelHandlerContext ctx, Object message) {
            ByteBuf bytes = (ByteBuf) message;
            String text = bytes.toString(ISO_8859_1);
            bytes.release();
            try {
                if (ctx.channel() == channel) {
                    input.append(text);
                    parseInput();
                }
            } catch (RuntimeException e) {
                context.run().violations().addException(e);
            }
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
            onClosed(ctx.channel(), cause.toString());
        }

        @Override
        public void channelInactive(ChannelHandlerContext ctx) {
            onClosed(ctx.channel(), "The node closed the connection.");
        }
    }
}
