package kvctl.node.net;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.netty.handler.ssl.SslHandler;
import java.util.List;
import java.util.function.Consumer;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.FrameCodec;
import kvctl.protocol.HelloReply;
import kvctl.protocol.Tls;

/**
 * Enforces TLS on the port of a node that has certificates, ahead of all protocol handlers. A connection that starts
 * with a TLS handshake may use any protocol inside it. Any other connection gets an error in its own protocol saying
 * that TLS is required.
 */
public final class TlsEnforcer extends ByteToMessageDecoder {
    private static final byte HANDSHAKE_RECORD_TYPE = 0x16;

    /** A connection that has sent more than this starts its handshake without waiting, so that waiting stays cheap. */
    private static final int MAX_WAITING_BYTES = 4 << 10;

    private final Tls tls;
    private final TlsHandshakeQueue handshakes;
    private final UnauthenticatedConnections unauthenticated;
    private final String nodeName;
    private final Consumer<String> rejectionListener;

    /**
     * Creates the handler for one connection.
     *
     * @param nodeName the name of this node, for error messages
     * @param rejectionListener receives the reason whenever a connection is rejected
     */
    public TlsEnforcer(
            Tls tls,
            TlsHandshakeQueue handshakes,
            UnauthenticatedConnections unauthenticated,
            String nodeName,
            Consumer<String> rejectionListener) {
        this.tls = tls;
        this.handshakes = handshakes;
        this.unauthenticated = unauthenticated;
        this.nodeName = nodeName;
        this.rejectionListener = rejectionListener;
    }

    /**
     * Closes a connection without sending a TLS close_notify alert, which would wait until the remote side reads it.
     */
    public static void closeImmediately(Channel channel) {
        ChannelHandlerContext outermost = channel.pipeline().firstContext();
        if (outermost != null) {
            outermost.close();
        }
    }

    @Override
    protected void decode(ChannelHandlerContext ctx, ByteBuf in, List<Object> out) {
        byte firstByte = in.getByte(in.readerIndex());
        if (firstByte == HANDSHAKE_RECORD_TYPE) {
            if (handshakes.isBusy() && in.readableBytes() <= MAX_WAITING_BYTES) {
                handshakes.enqueue(ctx.channel(), () -> startHandshake(ctx));
            } else {
                startHandshake(ctx);
            }
            return;
        }
        in.skipBytes(in.readableBytes());
        String message = nodeName + " accepts only connections with TLS";
        rejectionListener.accept(message);
        ctx.writeAndFlush(Unpooled.wrappedBuffer(encodeRejectionMessage(firstByte, message)))
                .addListener(ChannelFutureListener.CLOSE);
    }

    private void startHandshake(ChannelHandlerContext ctx) {
        Channel channel = ctx.channel();
        if (!channel.isActive()) {
            return;
        }
        unauthenticated.markStarted(channel);
        SslHandler ssl = new RecordAlignedSslHandler(
                tls.accepting(), handshakes.executorFor(channel), ConnectionAccount.of(channel));
        ssl.handshakeFuture().addListener(done -> {
            if (done.isSuccess()) {
                ConnectionAccount.of(channel).onHandshakeCompleted(ssl.engine().getSession());
            } else {
                rejectionListener.accept("a client " + Tls.problem(done.cause()));
            }
        });
        ctx.pipeline().replace(this, null, ssl);
    }

    @Override
    protected void handlerRemoved0(ChannelHandlerContext ctx) {
        handshakes.remove(ctx.channel());
    }

    private static byte[] encodeRejectionMessage(byte firstByte, String message) {
        if (firstByte == 0 || firstByte == 1) {
            BytesWriter frame = new BytesWriter();
            FrameCodec.write(frame, new HelloReply.Refused(HelloReply.Code.FORBIDDEN, message));
            return frame.toBytes();
        }
        if (!Character.isLetter(firstByte)) {
            return ("-ERR " + message + "\r\n").getBytes(US_ASCII);
        }
        String body = message + ": https://\n";
        return "HTTP/1.1 400 Bad Request\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s"
                .formatted(body.length(), body)
                .getBytes(US_ASCII);
    }
}
