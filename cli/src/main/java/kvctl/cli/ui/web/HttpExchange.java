package kvctl.cli.ui.web;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * A complete HTTP request and the connection for its response, which is closed afterwards. Writes block, and
 * interrupting the writing thread closes the connection.
 */
final class HttpExchange {
    /** Limits the direct buffer that the JDK keeps for each writing thread. */
    private static final int MAX_WRITE_BYTES = 16 << 10;

    private final SocketChannel channel;
    private final HttpRequestHead head;
    private final byte[] body;
    private final Map<String, String> responseHeaders = new LinkedHashMap<>();

    HttpExchange(SocketChannel channel, HttpRequestHead head, byte[] body) {
        this.channel = channel;
        this.head = head;
        this.body = body;
    }

    HttpRequestHead head() {
        return head;
    }

    /** Returns the request's body. A body that is shorter than the content length was truncated to the limit. */
    byte[] body() {
        return body;
    }

    void setResponseHeader(String name, String value) {
        responseHeaders.put(name, value);
    }

    void respond(int status, String type, byte[] content) throws IOException {
        setResponseHeader("Content-Length", Integer.toString(content.length));
        beginResponse(status, type);
        if (!head.method().equals("HEAD")) {
            write(content);
        }
    }

    void respondWithText(int status, String text) throws IOException {
        respond(status, "text/plain", text.getBytes(UTF_8));
    }

    /** Sends the status and headers of a response whose content ends when the connection is closed. */
    void beginResponse(int status, String type) throws IOException {
        write(formatResponseHead(status, type, responseHeaders).getBytes(ISO_8859_1));
    }

    static String formatResponseHead(int status, String type, Map<String, String> headers) {
        // The reason phrase after the status code is optional, but the space before it is not.
        StringBuilder text = new StringBuilder("HTTP/1.1 " + status + " \r\nConnection: close\r\n");
        headers.forEach((name, value) -> text.append(name + ": " + value + "\r\n"));
        return text + "Content-Type: " + type + "; charset=utf-8\r\n\r\n";
    }

    void write(byte[] bytes) throws IOException {
        for (int offset = 0; offset < bytes.length; ) {
            offset += channel.write(ByteBuffer.wrap(bytes, offset, Math.min(MAX_WRITE_BYTES, bytes.length - offset)));
        }
    }
}
