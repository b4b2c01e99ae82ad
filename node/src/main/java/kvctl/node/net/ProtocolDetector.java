package kvctl.node.net;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.netty.util.concurrent.ScheduledFuture;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;

/**
 * Tells the protocols of the port apart by the first byte: 0 or 1 begins a frame, an asterisk RESP. A letter begins HTTP
 * or a command that somebody types to a Redis server; only HTTP goes on with a method and a path. Installs the handlers of
 * that protocol, passes the bytes on and leaves. Who begins a line has to end it in time; who is silent may be a person, and
 * there are only so many of them ({@link UnauthenticatedConnections}).
 */
final class ProtocolDetector extends ByteToMessageDecoder {
    /** Enough to see whether a path comes behind the longest method. */
    private static final int TELLING_BYTES = 24;

    private static final Pattern HTTP = Pattern.compile("[A-Z]{3,10} (/|\\*|https?://).*", Pattern.DOTALL);

    private final Server server;
    private final long timeoutMs;
    private ScheduledFuture<?> timer;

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

    /** Of TLS, which has told already, or of a connection that broke: there is no one left to answer. */
    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
        ctx.close();
    }

    @Override
    protected void decode(ChannelHandlerContext ctx, ByteBuf in, List<Object> out) {
        byte first = in.getByte(in.readerIndex());
        if (first == '\r' || first == '\n') {
            in.skipBytes(1); // An empty line before the first one means nothing, in HTTP and in RESP.
            return;
        }
        if (first == 0 || first == 1) {
            server.speakFrames(ctx.pipeline());
        } else if (first == '*') {
            server.speakResp(ctx.pipeline());
        } else if (!Character.isLetter(first)) {
            in.skipBytes(in.readableBytes());
            ctx.close();
            return;
        } else if (in.readableBytes() < TELLING_BYTES
                && in.indexOf(in.readerIndex(), in.writerIndex(), (byte) '\n') < 0) {
            if (timer == null) {
                timer = ctx.executor()
                        .schedule(() -> TlsOnly.closeAtOnce(ctx.channel()), timeoutMs, TimeUnit.MILLISECONDS);
            }
            return;
        } else if (isHttp(in)) {
            server.speakHttp(ctx.pipeline());
        } else {
            server.speakResp(ctx.pipeline());
        }
        ctx.pipeline().remove(this);
    }

    private static boolean isHttp(ByteBuf in) {
        int end = in.indexOf(in.readerIndex(), in.writerIndex(), (byte) '\n');
        int length = end < 0 ? Math.min(TELLING_BYTES, in.readableBytes()) : end - in.readerIndex();
        String line = in.toString(in.readerIndex(), length, ISO_8859_1);
        return HTTP.matcher(line).matches() && (end < 0 || line.contains(" HTTP/")); // Else it is KEYS *, or SET /a 1.
    }
}
