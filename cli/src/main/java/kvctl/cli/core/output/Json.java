package kvctl.cli.core.output;

import java.nio.charset.StandardCharsets;
import kvctl.text.Bytes;

/**
 * A minimal JSON writer. It exists so that a one-shot {@code get} does not have to load a JSON library to print one
 * line.
 */
public final class Json {
    /**
     * The largest integer that jq, JavaScript and spreadsheets read exactly. They use doubles and round larger values.
     */
    private static final long EXACT_MOST = 1L << 53;

    private final StringBuilder text = new StringBuilder();
    private boolean comma;

    /** The name of the field whose value is written next, or null inside an array. */
    private String field;

    /**
     * The console to which the buffered text is flushed when a long string makes it large, or null to keep all text in
     * memory.
     */
    private final Console overflow;

    public Json() {
        this(null);
    }

    Json(Console overflow) {
        this.overflow = overflow;
    }

    /** Starts an object or an array. */
    public Json open(char bracket) {
        separate();
        text.append(bracket);
        comma = false;
        field = null;
        return this;
    }

    public Json close(char bracket) {
        text.append(bracket);
        comma = true;
        return this;
    }

    public Json name(String name) {
        text(name);
        text.append(':');
        comma = false;
        field = name;
        return this;
    }

    /** Writes a string value, or {@code null}. */
    public Json text(String value) {
        separate();
        if (value == null) {
            text.append("null");
        } else {
            quote(value);
        }
        comma = true;
        return this;
    }

    /**
     * Writes an integer. If it is large enough for readers to round it, it is also written as a string in the field
     * {@code NAME_text}.
     */
    public Json number(long value) {
        return value > EXACT_MOST || value < -EXACT_MOST ? id(value) : literal(Long.toString(value));
    }

    /**
     * Writes a numeric identifier. It is also written as a string in the field {@code NAME_text} regardless of its
     * size, so that readers can rely on that field.
     */
    public Json id(long value) {
        literal(Long.toString(value));
        return field == null ? this : name(field + "_text").text(Long.toString(value));
    }

    /** Writes a number rounded to three decimal places. */
    public Json number(double value) {
        return literal(Double.isFinite(value) ? Double.toString(Math.round(value * 1000) / 1000.0) : "null");
    }

    public Json bool(boolean value) {
        return literal(value ? "true" : "false");
    }

    /**
     * Writes a byte array as {@code "name":"text"} if it is valid UTF-8, and as {@code "name_base64":"..."} otherwise.
     */
    public Json bytes(String name, byte[] value) {
        String utf8 = Bytes.decodeUtf8OrNull(value);
        if (utf8 != null) {
            return name(name).text(utf8);
        }
        return name(name + "_base64")
                .text(new String(java.util.Base64.getEncoder().encode(value), StandardCharsets.US_ASCII));
    }

    private Json literal(String value) {
        separate();
        text.append(value);
        comma = true;
        return this;
    }

    private void separate() {
        if (comma) {
            text.append(',');
        }
    }

    private void quote(String value) {
        text.append('"');
        for (int i = 0; i < value.length(); i++) {
            char c = value.charAt(i);
            switch (c) {
                case '"', '\\' -> text.append('\\').append(c);
                case '\n' -> text.append("\\n");
                case '\r' -> text.append("\\r");
                case '\t' -> text.append("\\t");
                default -> {
                    if (c < 0x20 || c == 0x7f) {
                        text.append("\\u00")
                                .append(Bytes.HEX_DIGITS.charAt(c >> 4))
                                .append(Bytes.HEX_DIGITS.charAt(c & 15));
                    } else {
                        text.append(c);
                    }
                }
            }
            if (overflow != null && text.length() > LargeText.SLICE_BYTES && !Character.isHighSurrogate(c)) {
                overflow.print(take());
            }
        }
        text.append('"');
    }

    /** Returns and clears the buffered text. Subsequent calls continue the same JSON value. */
    String take() {
        String taken = text.toString();
        text.setLength(0);
        return taken;
    }

    /** Starts a new top-level value, which is not preceded by a comma. */
    void restart() {
        comma = false;
    }

    @Override
    public String toString() {
        return text.toString();
    }
}
