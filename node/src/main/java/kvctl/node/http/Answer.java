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

/**
 * The status, headers and body of an HTTP response.
 *
 * @param largeBody if not null, it is sent instead of {@code body}, which is then empty
 */
record Answer(HttpResponseStatus status, HttpHeaders headers, byte[] body, LargeJson largeBody) {
    static final String TEXT = "text/plain; charset=utf-8";
    static final String JSON = "application/json";

    /** The value of the Date header, which is formatted once and shared by all responses in the same second. */
    private record Dated(long second, String text) {}

    private static volatile Dated dated = new Dated(0, "");

    static Answer of(HttpResponseStatus status, String contentType, byte[] body) {
        HttpHeaders headers = new DefaultHttpHeaders().set(HttpHeaderNames.CONTENT_TYPE, contentType);
        return new Answer(status, headers, body, null);
    }

    /** Returns a response with a JSON object whose field {@code value} may be large. */
    static Answer json(HttpResponseStatus status, Map<String, Object> fields) {
        LargeJson large = Json.ifLarge(fields);
        HttpHeaders headers = new DefaultHttpHeaders().set(HttpHeaderNames.CONTENT_TYPE, JSON);
        return new Answer(status, headers, large == null ? Json.of(fields) : new byte[0], large);
    }

    int contentLength() {
        return largeBody == null ? body.length : largeBody.length();
    }

    /**
     * Adds the Date header and the headers that disable caching, content sniffing and cross-origin use of the response.
     */
    static HttpHeaders guard(HttpHeaders headers) {
        long second = System.currentTimeMillis() / 1000;
        Dated last = dated;
        if (last.second() != second) {
            last = new Dated(second, DateFormatter.format(Date.from(Instant.ofEpochSecond(second))));
            dated = last;
        }
        return headers.set(HttpHeaderNames.DATE, last.text())
                .set(HttpHeaderNames.CACHE_CONTROL, HttpHeaderValues.NO_STORE)
                .set("X-Content-Type-Options", "nosniff")
                .set("Cross-Origin-Resource-Policy", "same-origin");
    }

    /** Returns a plain-text response that consists of one line. */
    static Answer line(HttpResponseStatus status, String line) {
        return of(status, TEXT, (line + "\n").getBytes(UTF_8));
    }

    /**
     * Returns a response with a value's raw bytes. The content type lets a browser display UTF-8 text, but never
     * interpret the value as anything else.
     */
    static Answer raw(byte[] value) {
        boolean text = ByteBufUtil.isText(Unpooled.wrappedBuffer(value), UTF_8);
        return of(HttpResponseStatus.OK, text ? TEXT : "application/octet-stream", value);
    }

    Answer with(CharSequence name, Object value) {
        headers.set(name, value);
        return this;
    }
}
