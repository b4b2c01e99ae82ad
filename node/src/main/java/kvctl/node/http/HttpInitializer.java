package kvctl.node.http;

import io.netty.channel.ChannelPipeline;
import io.netty.handler.codec.http.HttpDecoderConfig;
import io.netty.handler.codec.http.HttpRequestDecoder;
import io.netty.handler.codec.http.HttpResponseEncoder;
import kvctl.node.net.Gateway;

/** Sets up the Netty pipeline of an HTTP/1.1 connection. */
public final class HttpInitializer {
    /** The limit on the request line. It is large because the line may contain a URL-encoded value. */
    private static final int MAX_REQUEST_LINE_BYTES = 64 << 10;

    private static final int MAX_HEADER_BYTES = 16 << 10;

    private static final int MAX_CHUNK_BYTES = 64 << 10;

    private HttpInitializer() {}

    /** Appends the HTTP codec and the request handler to a connection's pipeline. */
    public static void addHandlers(ChannelPipeline pipeline, Gateway gateway) {
        HttpDecoderConfig limits = new HttpDecoderConfig()
                .setMaxInitialLineLength(MAX_REQUEST_LINE_BYTES)
                .setMaxHeaderSize(MAX_HEADER_BYTES)
                .setMaxChunkSize(MAX_CHUNK_BYTES);
        pipeline.addLast(new HttpRequestDecoder(limits), new HttpResponseEncoder(), new HttpConnectionHandler(gateway));
    }
}
