package kvctl.node.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.http.DefaultHttpContent;
import io.netty.handler.codec.http.DefaultHttpResponse;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaderValues;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpVersion;
import kvctl.node.gateway.ChunkedContent;
import org.jspecify.annotations.Nullable;

/** Writes responses in the server-sent events (SSE) format. */
final class ServerSentEvents {
    static final String MEDIA_TYPE = "text/event-stream";

    private static final String CONTENT_TYPE = MEDIA_TYPE + "; charset=utf-8";
    private static final int RETRY_MS = 1000;
    private static final byte[] END_OF_EVENT = {'\n'};

    private ServerSentEvents() {}

    /**
     * Sends the response headers that start an event stream. The connection cannot be used for other requests
     * afterwards.
     */
    static void startStream(ChannelHandlerContext ctx) {
        DefaultHttpResponse head = new DefaultHttpResponse(HttpVersion.HTTP_1_1, HttpResponseStatus.OK);
        HttpReply.addStandardHeaders(head.headers())
                .set(HttpHeaderNames.CONTENT_TYPE, CONTENT_TYPE)
                // Without this header, an nginx reverse proxy holds events back until its buffer is full.
                .set("X-Accel-Buffering", "no")
                .set(HttpHeaderNames.CONNECTION, HttpHeaderValues.CLOSE);
        ctx.writeAndFlush(head);
    }

    /**
     * Converts a 503 response to an empty event stream that carries the error message as an SSE comment. A browser's
     * EventSource reconnects when a stream ends, but stops permanently after any status other than 200.
     */
    static HttpReply toReconnectResponse(HttpReply unavailable) {
        String reason = new String(unavailable.body(), UTF_8).strip().replaceAll("[\r\n]+", " ");
        String stream = "retry: " + RETRY_MS + "\n: " + reason + "\n";
        return HttpReply.of(HttpResponseStatus.OK, CONTENT_TYPE, stream.getBytes(UTF_8));
    }

    /**
     * Sends an event whose data is encoded as JSON.
     *
     * @param id the event's id, or null if it has none
     */
    static ChannelFuture sendEvent(ChannelHandlerContext ctx, String kind, @Nullable String id, Object data) {
        return send(ctx, encodeEvent(kind, id, data), null);
    }

    /**
     * Sends encoded events.
     *
     * @param largeData the data of the last event, of which {@code text} has only the prefix; or null
     */
    static ChannelFuture send(ChannelHandlerContext ctx, byte[] text, @Nullable StreamedJsonDocument largeData) {
        return ctx.writeAndFlush(
                largeData == null
                        ? new DefaultHttpContent(Unpooled.wrappedBuffer(text))
                        : largeData.appendTo(new ChunkedContent().add(text)).add(END_OF_EVENT));
    }

    static byte[] encodeEvent(String kind, @Nullable String id, Object data) {
        return ByteBufUtil.getBytes(
                Unpooled.wrappedBuffer(encodeEventPrefix(kind, id), Json.encode(data), END_OF_EVENT));
    }

    /** Encodes the part of an event that precedes its data. */
    static byte[] encodeEventPrefix(String kind, @Nullable String id) {
        return ("event: " + kind + (id == null ? "" : "\nid: " + id) + "\ndata: ").getBytes(UTF_8);
    }

    /**
     * Encodes an id without an event. A browser dispatches nothing for it, but still remembers it as the last event id.
     */
    static byte[] encodeId(String id) {
        return ("id: " + id + "\n\n").getBytes(UTF_8);
    }
}
