package kvctl.node.http;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPipeline;
import io.netty.handler.codec.http.HttpDecoderConfig;
import io.netty.handler.codec.http.HttpRequestDecoder;
import io.netty.handler.codec.http.HttpResponseEncoder;
import io.netty.util.AsciiString;
import io.netty.util.concurrent.EventExecutor;
import java.util.List;
import kvctl.node.gateway.Gateway;
import kvctl.node.net.ConnectionAccount;

/** Sets up the Netty pipeline of an HTTP/1.1 connection. */
public final class HttpInitializer {
    /** The limit on the request line. It is large because the line may contain a URL-encoded value. */
    private static final int MAX_REQUEST_LINE_BYTES = 64 << 10;

    private static final int MAX_HEADER_BYTES = 16 << 10;

    private static final int MAX_CHUNK_BYTES = 64 << 10;

    private final Gateway gateway;
    private final WatchStreams watches;

    /** Creates the initializer for all HTTP connections of a node, which run on {@code eventLoop}. */
    public HttpInitializer(Gateway gateway, EventExecutor eventLoop) {
        this.gateway = gateway;
        this.watches = new WatchStreams(gateway, eventLoop);
    }

    /** A request decoder that charges the connection for the incomplete line and headers that it holds between reads. */
    private static final class RequestDecoder extends HttpRequestDecoder {
        private final ConnectionAccount account;
        private int chargedBytes;
        private int chargedHeadBytes;
        private int headBytes;

        RequestDecoder(ConnectionAccount account) {
            super(new HttpDecoderConfig()
                    .setMaxInitialLineLength(MAX_REQUEST_LINE_BYTES)
                    .setMaxHeaderSize(MAX_HEADER_BYTES)
                    .setMaxChunkSize(MAX_CHUNK_BYTES));
            this.account = account;
        }

        @Override
        public void channelRead(ChannelHandlerContext ctx, Object message) throws Exception {
            super.channelRead(ctx, message);
            chargedBytes = account.updateReadBuffer(chargedBytes, ConnectionAccount.allocatedBytes(internalBuffer()));
            chargedHeadBytes = account.updateParsedInput(chargedHeadBytes, headBytes);
        }

        @Override
        protected void decode(ChannelHandlerContext ctx, ByteBuf in, List<Object> out) throws Exception {
            int start = in.readerIndex();
            super.decode(ctx, in, out);
            // The decoder's line buffer may double the bytes.
            headBytes = out.isEmpty() ? headBytes + 2 * (in.readerIndex() - start) : 0;
        }

        @Override
        protected AsciiString splitHeaderName(byte[] line, int start, int length) {
            headBytes += HttpConnectionHandler.OBJECT_BYTES;
            return super.splitHeaderName(line, start, length);
        }
    }

    /** Appends the HTTP codec and the request handler to a connection's pipeline. */
    public void addHandlers(ChannelPipeline pipeline) {
        ConnectionAccount account = ConnectionAccount.of(pipeline.channel());
        pipeline.addLast(
                new RequestDecoder(account),
                new HttpResponseEncoder(),
                new HttpConnectionHandler(gateway, watches, account));
    }
}
