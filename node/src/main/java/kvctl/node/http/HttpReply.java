package kvctl.node.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.handler.codec.DateFormatter;
import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaderValues;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.time.Instant;
import java.util.Date;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The status, headers and body of an HTTP response.
 *
 * @param largeBody if not null, it is sent instead of {@code body}, which is then empty
 */
record HttpReply(
        HttpResponseStatus status,
        HttpHeaders headers,
        byte[] body,
        @Nullable StreamedJsonDocument largeBody) {
    static final String TEXT_CONTENT_TYPE = "text/plain; charset=utf-8";
    static final String JSON_CONTENT_TYPE = "application/json";

    /** The value of the Date header, which is formatted once and shared by all responses in the same second. */
    private record CachedDate(long second, String text) {}

    private static volatile CachedDate cachedDate = new CachedDate(0, "");

    static HttpReply of(HttpResponseStatus status, String contentType, byte[] body) {
        HttpHeaders headers = new DefaultHttpHeaders().set(HttpHeaderNames.CONTENT_TYPE, contentType);
        return new HttpReply(status, headers, body, null);
    }

    /** Returns a response with a JSON object whose field {@code value} may be large. */
    static HttpReply json(HttpResponseStatus status, Map<String, Object> fields) {
        StreamedJsonDocument large = Json.toStreamedJsonIfLarge(fields);
        return large == null ? of(status, JSON_CONTENT_TYPE, Json.encode(fields)) : json(status, large);
    }

    static HttpReply json(HttpResponseStatus status, StreamedJsonDocument document) {
        HttpHeaders headers = new DefaultHttpHeaders().set(HttpHeaderNames.CONTENT_TYPE, JSON_CONTENT_TYPE);
        return new HttpReply(status, headers, new byte[0], document);
    }

    int contentLength() {
        return largeBody == null ? body.length : largeBody.length();
    }

    /**
     * Adds the Date header and the headers that disable caching, content sniffing and cross-origin use of the response.
     */
    static HttpHeaders addStandardHeaders(HttpHeaders headers) {
        long second = System.currentTimeMillis() / 1000;
        CachedDate last = cachedDate;
        if (last.second() != second) {
            last = new CachedDate(second, DateFormatter.format(Date.from(Instant.ofEpochSecond(second))));
            cachedDate = last;
        }
        return headers.set(HttpHeaderNames.DATE, last.text())
                .set(HttpHeaderNames.CACHE_CONTROL, HttpHeaderValues.NO_STORE)
                .set("X-Content-Type-Options", "nosniff")
                .set("Cross-Origin-Resource-Policy", "same-origin");
    }

    /** Returns a plain-text response that consists of one line. */
    static HttpReply textLine(HttpResponseStatus status, String line) {
        return of(status, TEXT_CONTENT_TYPE, (line + "\n").getBytes(UTF_8));
    }

    /**
     * Returns a response with a value's raw bytes. The content type lets a browser display UTF-8 text, but never
     * interpret the value as anything else.
     */
    static HttpReply rawValue(byte[] value) {
        boolean isText = ByteBufUtil.isText(Unpooled.wrappedBuffer(value), UTF_8);
        return of(HttpResponseStatus.OK, isText ? TEXT_CONTENT_TYPE : "application/octet-stream", value);
    }

    HttpReply withHeader(CharSequence name, Object value) {
        headers.set(name, value);
        return this;
    }
}
