package kvctl.node.http;

import io.netty.channel.ChannelPipeline;
import io.netty.handler.codec.http.HttpDecoderConfig;
import io.netty.handler.codec.http.HttpRequestDecoder;
import io.netty.handler.codec.http.HttpResponseEncoder;
import kvctl.node.net.Gateway;

/** Lets a connection speak HTTP/1.1. */
public final class HttpInitializer {
    /** A value may stand in the first line, encoded. */
    private static final int FIRST_LINE_MAX_BYTES = 64 << 10;

    private static final int HEADERS_MAX_BYTES = 16 << 10;

    private static final int PIECE_BYTES = 64 << 10;

    private HttpInitializer() {}

    /** Adds the handlers at the end. */
    public static void open(ChannelPipeline pipeline, Gateway node) {
        HttpDecoderConfig bounds = new HttpDecoderConfig()
                .setMaxInitialLineLength(FIRST_LINE_MAX_BYTES)
                .setMaxHeaderSize(HEADERS_MAX_BYTES)
                .setMaxChunkSize(PIECE_BYTES);
        pipeline.addLast(new HttpRequestDecoder(bounds), new HttpResponseEncoder(), new HttpConnectionHandler(node));
    }
}
