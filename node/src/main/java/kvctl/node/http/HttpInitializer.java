package kvctl.node.http;

import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPipeline;
import io.netty.handler.codec.http.HttpDecoderConfig;
import io.netty.handler.codec.http.HttpRequestDecoder;
import io.netty.handler.codec.http.HttpResponseEncoder;
import io.netty.util.concurrent.EventExecutor;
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

    /** A request decoder that charges the connection for the incomplete line that it holds between reads. */
    private static final class RequestDecoder extends HttpRequestDecoder {
        private final ConnectionAccount account;
        private int chargedBytes;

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
