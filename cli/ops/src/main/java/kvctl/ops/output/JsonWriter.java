package kvctl.ops.output;

import java.nio.charset.StandardCharsets;
import kvctl.text.Bytes;
import org.jspecify.annotations.Nullable;

/**
 * A minimal JSON writer. It exists so that a one-shot {@code get} does not have to load a JSON library to print one
 * line.
 */
public final class JsonWriter {
    /**
     * The largest integer that jq, JavaScript and spreadsheets read exactly. They use doubles and round larger values.
     */
    private static final long MAX_EXACT_INTEGER = 1L << 53;

    private final StringBuilder buffer = new StringBuilder();
    private boolean needsComma;

    /** The name of the JSON field whose value is written next, or null inside an array. */
    private @Nullable String currentField;

    /**
     * The console to which the buffered JSON is flushed when a long string makes it large, or null to keep all of it in
     * memory.
     */
    private final @Nullable Console overflow;

    public JsonWriter() {
        this(null);
    }

    JsonWriter(@Nullable Console overflow) {
        this.overflow = overflow;
    }

    /** Starts a JSON object or array. */
    public JsonWriter beginContainer(char bracket) {
        appendSeparator();
        buffer.append(bracket);
        needsComma = false;
        currentField = null;
        return this;
    }

    public JsonWriter endContainer(char bracket) {
        buffer.append(bracket);
        needsComma = true;
        return this;
    }

    public JsonWriter writeFieldName(String name) {
        writeString(name);
        buffer.append(':');
        needsComma = false;
        currentField = name;
        return this;
    }

    /** Starts a JSON object or array as the value of a field. */
    public JsonWriter beginContainer(String name, char bracket) {
        return writeFieldName(name).beginContainer(bracket);
    }

    public JsonWriter writeField(String name, @Nullable String value) {
        return writeFieldName(name).writeString(value);
    }

    public JsonWriter writeField(String name, long value) {
        return writeFieldName(name).writeNumber(value);
    }

    public JsonWriter writeField(String name, double value) {
        return writeFieldName(name).writeNumber(value);
    }

    public JsonWriter writeField(String name, boolean value) {
        return writeFieldName(name).writeBoolean(value);
    }

    public JsonWriter writeIdField(String name, long value) {
        return writeFieldName(name).writeNumericId(value);
    }

    public JsonWriter writeStringsField(String name, Iterable<String> values) {
        beginContainer(name, '[');
        values.forEach(this::writeString);
        return endContainer(']');
    }

    /** Writes a string value, or {@code null}. */
    public JsonWriter writeString(@Nullable String value) {
        appendSeparator();
        if (value == null) {
            buffer.append("null");
        } else {
            appendQuoted(value);
        }
        needsComma = true;
        return this;
    }

    /**
     * Writes an integer. If it is large enough for readers to round it, it is also written as a string in the field
     * {@code NAME_text}.
     */
    public JsonWriter writeNumber(long value) {
        return value > MAX_EXACT_INTEGER || value < -MAX_EXACT_INTEGER
                ? writeNumericId(value)
                : appendLiteral(Long.toString(value));
    }

    /**
     * Writes a numeric identifier. It is also written as a string in the field {@code NAME_text} regardless of its
     * size, so that readers can rely on that field.
     */
    public JsonWriter writeNumericId(long value) {
        appendLiteral(Long.toString(value));
        return currentField == null ? this : writeField(currentField + "_text", Long.toString(value));
    }

    /** Writes a number rounded to three decimal places. */
    public JsonWriter writeNumber(double value) {
        return appendLiteral(Double.isFinite(value) ? Double.toString(Math.round(value * 1000) / 1000.0) : "null");
    }

    public JsonWriter writeBoolean(boolean value) {
        return appendLiteral(value ? "true" : "false");
    }

    /**
     * Writes a byte array as {@code "name":"text"} if it is valid UTF-8, and as {@code "name_base64":"..."} otherwise.
     */
    public JsonWriter writeBytesField(String name, byte[] value) {
        String utf8 = Bytes.decodeUtf8OrNull(value);
        if (utf8 != null) {
            return writeField(name, utf8);
        }
        return writeField(
                name + "_base64", new String(java.util.Base64.getEncoder().encode(value), StandardCharsets.US_ASCII));
    }

    private JsonWriter appendLiteral(String value) {
        appendSeparator();
        buffer.append(value);
        needsComma = true;
        return this;
    }

    private void appendSeparator() {
        if (needsComma) {
            buffer.append(',');
        }
    }

    private void appendQuoted(String value) {
        buffer.append('"');
        for (int start = 0; start < value.length(); ) {
            int limit = Math.min(value.length(), start + LargeValues.SLICE_BYTES);
            if (limit < value.length() && Character.isLowSurrogate(value.charAt(limit))) {
                limit++;
            }
            int end = start;
            while (end < limit && !needsEscape(value.charAt(end))) {
                end++;
            }
            buffer.append(value.substring(start, end));
            if (end < limit) {
                appendEscape(value.charAt(end++));
            }
            start = end;
            if (overflow != null && buffer.length() > LargeValues.SLICE_BYTES) {
                overflow.print(takeBufferedText());
            }
        }
        buffer.append('"');
    }

    private static boolean needsEscape(char c) {
        return c < 0x20 || c == '"' || c == '\\' || c == 0x7f;
    }

    private void appendEscape(char c) {
        switch (c) {
            case '"', '\\' -> buffer.append('\\').append(c);
            case '\n' -> buffer.append("\\n");
            case '\r' -> buffer.append("\\r");
            case '\t' -> buffer.append("\\t");
            default ->
                buffer.append("\\u00").append(Bytes.HEX_DIGITS.charAt(c >> 4)).append(Bytes.HEX_DIGITS.charAt(c & 15));
        }
    }

    /** Returns and clears the buffered text. Subsequent calls continue the same JSON value. */
    String takeBufferedText() {
        String taken = buffer.toString();
        buffer.setLength(0);
        return taken;
    }

    /** Starts a new top-level JSON value, which is not preceded by a comma. */
    void startNewDocument() {
        needsComma = false;
    }

    @Override
    public String toString() {
        return buffer.toString();
    }
}
