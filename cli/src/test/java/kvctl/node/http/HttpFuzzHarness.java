package kvctl.node.http;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.http.DefaultHttpRequest;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpObject;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpRequestDecoder;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.LastHttpContent;
import java.io.ByteArrayOutputStream;
import java.util.Arrays;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/**
 * Runs raw connection bytes through the HTTP request parser without executing any request. The fuzz tests in
 * {@code kvctl.fuzz} use this class, which is in this package to reach the package-private parser.
 */
public final class HttpFuzzHarness {
    private HttpFuzzHarness() {}

    /**
     * Parses all requests in the input, and checks that each parsed key and value survives being encoded in a URL and
     * parsed again.
     */
    public static void parseAndCheckRoundTrip(byte[] input) {
        EmbeddedChannel channel = new EmbeddedChannel(new HttpRequestDecoder());
        channel.writeInbound(Unpooled.copiedBuffer(input));
        HttpRequest head = null;
        ByteArrayOutputStream body = new ByteArrayOutputStream();
        for (HttpObject part = channel.readInbound(); part != null; part = channel.readInbound()) {
            head = part instanceof HttpRequest next ? next : head;
            if (part instanceof HttpContent content) {
                body.writeBytes(ByteBufUtil.getBytes(content.content()));
                content.release();
            }
            if (part instanceof LastHttpContent && part.decoderResult().isSuccess()) {
                checkRequestRoundTrip(head, body.toByteArray());
                body.reset();
            }
        }
        channel.finishAndReleaseAll();
    }

    private static void checkRequestRoundTrip(HttpRequest request, byte[] body) {
        try {
            KeyRequest keyRequest = parseKeyRequest(request);
            CsrfGuard.check(request, false, host -> false, keyRequest != null && keyRequest.isWrite());
            if (keyRequest != null) {
                KeyRequest merged = keyRequest.withBody(body, true);
                byte[] value = merged.value() == null ? new byte[0] : merged.value();
                assertRoundTrip(
                        merged.key(),
                        value,
                        "/set?value=" + percentEncode(value) + "&key=" + percentEncode(merged.key()));
                assertRoundTrip(merged.key(), value, "/v1/kv/" + percentEncode(merged.key()));
            }
        } catch (HttpException error) {
            error.toReply(true);
            error.toReply(false);
        }
    }

    private static void assertRoundTrip(byte[] key, byte[] value, String uri) throws HttpException {
        HttpRequest request = new DefaultHttpRequest(HttpVersion.HTTP_1_1, HttpMethod.GET, uri);
        KeyRequest reparsed = parseKeyRequest(request);
        boolean sameValue = reparsed.value() == null || Arrays.equals(value, reparsed.value());
        if (!sameValue || !Arrays.equals(key, reparsed.key())) {
            throw new AssertionError(uri + " was parsed as " + new String(reparsed.key(), ISO_8859_1));
        }
    }

    private static String percentEncode(byte[] bytes) {
        return HexFormat.of().withPrefix("%").formatHex(bytes);
    }

    private static @Nullable KeyRequest parseKeyRequest(HttpRequest request) throws HttpException {
        Route route = Route.of(request);
        if (route == null) {
            return null;
        }
        route.checkMethod(request.method());
        return KeyRequest.parse(request, route);
    }
}
