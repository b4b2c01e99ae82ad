package kvctl.node.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.netty.buffer.ByteBuf;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import kvctl.node.gateway.ChunkedContent;
import tools.jackson.core.io.JsonStringEncoder;

/**
 * A JSON document whose keys and values are escaped only while it is written, because escaping can make them six times
 * as large. It refers to their arrays without copying them, and encodes them as {@link Json} does.
 */
final class StreamedJsonDocument {
    /** The escape sequence of each byte value, or null if the byte is written unchanged. */
    private static final byte[][] ESCAPES = IntStream.range(0, 256)
            .mapToObj(c -> c < ' ' || c == '"' || c == '\\'
                    ? JsonStringEncoder.getInstance().quoteAsUTF8(Character.toString(c))
                    : null)
            .toArray(byte[][]::new);

    /** The estimated heap use of the objects that describe one string, here and in a {@link ChunkedContent}. */
    private static final int PART_OVERHEAD_BYTES = 160;

    /**
     * A string of the document, and the text between the previous string and this one.
     *
     * @param isText whether the string is UTF-8; otherwise it is written as Base64
     */
    private record Part(byte[] prefix, byte[] string, boolean isText) {}

    private final List<Part> parts = new ArrayList<>();

    /** The text after the last part. */
    private final StringBuilder suffix = new StringBuilder();

    /** Appends JSON syntax, which is written unchanged. */
    StreamedJsonDocument addSyntax(String json) {
        suffix.append(json);
        return this;
    }

    /** Appends an object whose fields are byte arrays, strings, numbers, booleans or null. */
    StreamedJsonDocument addObject(Map<String, Object> fields) {
        suffix.append('{');
        String separator = "";
        for (Map.Entry<String, Object> field : fields.entrySet()) {
            suffix.append(separator).append('"').append(field.getKey());
            separator = ",";
            Object value = field.getValue() instanceof String text ? text.getBytes(UTF_8) : field.getValue();
            if (value instanceof byte[] bytes) {
                boolean isText = Json.isUtf8(bytes);
                suffix.append(isText ? "" : Json.BASE64_SUFFIX).append("\":\"");
                parts.add(new Part(suffix.toString().getBytes(UTF_8), bytes, isText));
                suffix.setLength(0);
                suffix.append('"');
            } else {
                suffix.append("\":").append(value);
            }
        }
        return addSyntax("}");
    }

    /** Returns the size of the encoded document in bytes. */
    int length() {
        int length = suffix.toString().getBytes(UTF_8).length;
        for (Part part : parts) {
            length +=
                    part.prefix.length + (part.isText ? escapedLength(part.string) : (part.string.length + 2) / 3 * 4);
        }
        return length;
    }

    private static int escapedLength(byte[] text) {
        int length = 0;
        for (byte each : text) {
            byte[] escape = ESCAPES[each & 0xff];
            length += escape == null ? 1 : escape.length;
        }
        return length;
    }

    /** Returns the heap that the document occupies until it has been written. */
    int retainedBytes() {
        return suffix.length()
                + parts.stream()
                        .mapToInt(part -> PART_OVERHEAD_BYTES + part.prefix.length + part.string.length)
                        .sum();
    }

    ChunkedContent appendTo(ChunkedContent content) {
        for (Part part : parts) {
            content.add(part.prefix)
                    .add(
                            part.string,
                            part.isText ? StreamedJsonDocument::writeEscaped : StreamedJsonDocument::writeBase64);
        }
        return content.add(suffix.toString().getBytes(UTF_8));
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
