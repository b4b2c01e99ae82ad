package kvctl.ops.output;

import kvctl.text.Bytes;
import org.jspecify.annotations.Nullable;

/** Recognizes stored values that are JSON objects or arrays, and indents them for a terminal. */
public final class JsonValues {
    private static final int MAX_INDENTED_VALUE_BYTES = 1 << 20;

    private JsonValues() {}

    /** Returns whether the value is exactly one JSON object or array in UTF-8. */
    public static boolean isDocument(byte[] value) {
        String text = decodeIfBeginsLikeDocument(value);
        return text != null && JsonText.isValid(text);
    }

    /** Returns the indented, colored and printable lines of a document, or null for any other or a very large value. */
    public static @Nullable String indent(Console console, byte[] value) {
        String text = value.length > MAX_INDENTED_VALUE_BYTES ? null : decodeIfBeginsLikeDocument(value);
        return text == null ? null : JsonText.indent(console, text);
    }

    /** Returns null for most other values, which therefore do not load Jackson. */
    private static @Nullable String decodeIfBeginsLikeDocument(byte[] value) {
        for (byte b : value) {
            if (" \t\r\n".indexOf(b) < 0) {
                return b == '{' || b == '[' ? Bytes.decodeUtf8OrNull(value) : null;
            }
        }
        return null;
    }
}
