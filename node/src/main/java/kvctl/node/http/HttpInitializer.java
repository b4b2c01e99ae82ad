package kvctl.node.http;

import io.netty.channel.ChannelPipeline;
import io.netty.handler.codec.http.HttpDecoderConfig;
import io.netty.handler.codec.http.HttpRequestDecoder;
import io.netty.handler.codec.http.HttpResponseEncoder;
import kvctl.node.net.Gateway;

/** Sets up the Netty pipeline of an HTTP/1.1 connection. */
public final class HttpInitializer {
    /** The limit on the request line. It is large because the line may contain a URL-encoded value. */
    private static final int FIRST_LINE_MAX_BYTES = 64 << 10;

    private static final int HEADERS_MAX_BYTES = 16 << 10;

    private static final int PIECE_BYTES = 64 << 10;

    private HttpInitializer() {}

    /** Appends the HTTP codec and the request handler to a connection's pipeline. */
    public static void open(ChannelPipeline pipeline, Gateway node) {
        HttpDecoderConfig bounds = new HttpDecoderConfig()
                .setMaxInitialLineLength(FIRST_LINE_MAX_BYTES)
                .setMaxHeaderSize(HEADERS_MAX_BYTES)
                .setMaxChunkSize(PIECE_BYTES);
        pipeline.addLast(new HttpRequestDecoder(bounds), new HttpResponseEncoder(), new HttpConnectionHandler(node));
    }
}
