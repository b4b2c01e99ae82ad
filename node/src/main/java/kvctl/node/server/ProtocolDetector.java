package kvctl.node.server;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.netty.util.concurrent.ScheduledFuture;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import kvctl.node.net.TlsEnforcer;
import org.jspecify.annotations.Nullable;

/**
 * Detects the protocol of a new connection from its first bytes, installs that protocol's handlers, passes the bytes on
 * and removes itself from the pipeline. A first byte of 0 or 1 starts a native frame, and an asterisk starts RESP. A
 * letter starts either HTTP or an inline Redis command; only HTTP continues with a method and a path.
 *
 * <p>A client that starts a line must finish it within the timeout. A client that sends nothing may be a person at a
 * terminal and has no timeout, but the number of such connections is limited by {@code UnauthenticatedConnections}.
 */
final class ProtocolDetector extends ByteToMessageDecoder {
    /** The number of bytes needed to see whether a path follows the longest HTTP method. */
    private static final int LOOKAHEAD_BYTES = 24;

    private static final Pattern HTTP_REQUEST_LINE = Pattern.compile("[A-Z]{3,10} (/|\\*|https?://).*", Pattern.DOTALL);

    private final Server server;
    private final long timeoutMs;
    private @Nullable ScheduledFuture<?> timer;

    ProtocolDetector(Server server, long timeoutMs) {
        this.server = server;
        this.timeoutMs = timeoutMs;
    }

    @Override
    protected void handlerRemoved0(ChannelHandlerContext ctx) {
        if (timer != null) {
            timer.cancel(false);
        }
    }

    /**
     * Closes the connection without a response. The exception is either a TLS failure, which has already been reported,
     * or a broken connection.
     */
    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
        ctx.close();
    }

    @Override
    protected void decode(ChannelHandlerContext ctx, ByteBuf in, List<Object> out) {
        server.unauthenticatedConnections().markStarted(ctx.channel());
        byte first = in.getByte(in.readerIndex());
        if (first == '\r' || first == '\n') {
            in.skipBytes(1); // Both HTTP and RESP ignore empty lines before the first request.
            return;
        }
        if (first == 0 || first == 1) {
            server.addNativeHandlers(ctx.pipeline());
        } else if (first == '*') {
            server.addRespHandlers(ctx.pipeline());
        } else if (!Character.isLetter(first)) {
            in.skipBytes(in.readableBytes());
            ctx.close();
            return;
        } else if (in.readableBytes() < LOOKAHEAD_BYTES
                && in.indexOf(in.readerIndex(), in.writerIndex(), (byte) '\n') < 0) {
            if (timer == null) {
                timer = ctx.executor()
                        .schedule(() -> TlsEnforcer.closeImmediately(ctx.channel()), timeoutMs, TimeUnit.MILLISECONDS);
            }
            return;
        } else if (isHttp(in)) {
            server.addHttpHandlers(ctx.pipeline());
        } else {
            server.addRespHandlers(ctx.pipeline());
        }
        ctx.pipeline().remove(this);
    }

    private static boolean isHttp(ByteBuf in) {
        int end = in.indexOf(in.readerIndex(), in.writerIndex(), (byte) '\n');
        int length = end < 0 ? Math.min(LOOKAHEAD_BYTES, in.readableBytes()) : end - in.readerIndex();
        String line = in.toString(in.readerIndex(), length, ISO_8859_1);
        // A complete line without an HTTP version is an inline command such as KEYS * or SET /a 1.
        return HTTP_REQUEST_LINE.matcher(line).matches() && (end < 0 || line.contains(" HTTP/"));
    }
}
