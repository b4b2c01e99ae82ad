package kvctl.node.http;

import com.fasterxml.jackson.core.io.JsonStringEncoder;
import io.netty.buffer.ByteBuf;
import java.nio.ByteBuffer;
import java.util.Base64;
import java.util.stream.IntStream;
import kvctl.node.gateway.ChunkedContent;

/**
 * A JSON document with one large string, which is escaped only while it is written, because escaping can make it six times as large.
 *
 * @param prefix the document up to and including the string's opening quote
 * @param isText whether the value is UTF-8; otherwise it is written as Base64
 * @param suffix the document from the string's closing quote on
 */
record StreamedJsonDocument(byte[] prefix, byte[] value, boolean isText, byte[] suffix) {
    /** The escape sequence of each byte value, or null if the byte is written unchanged. */
    private static final byte[][] ESCAPES = IntStream.range(0, 256)
            .mapToObj(c -> c < ' ' || c == '"' || c == '\\'
                    ? JsonStringEncoder.getInstance().quoteAsUTF8(Character.toString(c))
                    : null)
            .toArray(byte[][]::new);

    /** Returns the size of the encoded document in bytes. */
    int length() {
        return prefix.length + (isText ? escapedLength() : (value.length + 2) / 3 * 4) + suffix.length;
    }

    private int escapedLength() {
        int length = 0;
        for (byte each : value) {
            byte[] escape = ESCAPES[each & 0xff];
            length += escape == null ? 1 : escape.length;
        }
        return length;
    }

    ChunkedContent appendTo(ChunkedContent content) {
        return content.add(prefix)
                .add(value, isText ? StreamedJsonDocument::writeEscaped : StreamedJsonDocument::writeBase64)
                .add(suffix);
    }

    private static void writeEscaped(byte[] source, int offset, int length, ByteBuf out) {
        byte[] escaped = new byte[ESCAPES[0].length * length];
        int size = 0;
        for (int i = offset; i < offset + length; i++) {
            byte[] escape = ESCAPES[source[i] & 0xff];
            if (escape == null) {
                escaped[size++] = source[i];
            } else {
                System.arraycopy(escape, 0, escaped, size, escape.length);
                size += escape.length;
            }
        }
        out.writeBytes(escaped, 0, size);
    }

    private static void writeBase64(byte[] source, int offset, int length, ByteBuf out) {
        out.writeBytes(Base64.getEncoder().encode(ByteBuffer.wrap(source, offset, length)));
    }
}
