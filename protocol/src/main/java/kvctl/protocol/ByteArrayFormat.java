package kvctl.protocol;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/** Formats a key or value for the {@code toString} of a record, as one line of limited length. */
final class ByteArrayFormat {
    private static final int MAX_DISPLAYED_BYTES = 64;

    private ByteArrayFormat() {}

    /**
     * Returns the bytes as quoted UTF-8 text. Control characters are escaped as {@code \xHH}, and so are all non-ASCII
     * bytes of binary data. A long array is truncated and followed by its size.
     */
    static String format(byte[] bytes) {
        int length = Math.min(bytes.length, MAX_DISPLAYED_BYTES);
        // Do not split a UTF-8 sequence, which has up to three continuation bytes.
        while (length < bytes.length && length > MAX_DISPLAYED_BYTES - 3 && (bytes[length] & 0xc0) == 0x80) {
            length--;
        }
        byte[] displayed = Arrays.copyOf(bytes, length);
        String text = new String(displayed, StandardCharsets.UTF_8);
        boolean isUtf8 = Arrays.equals(text.getBytes(StandardCharsets.UTF_8), displayed);
        StringBuilder out = new StringBuilder("\"");
        for (int i = 0; i < (isUtf8 ? text.length() : length); i++) {
            char c = isUtf8 ? text.charAt(i) : (char) (displayed[i] & 0xff);
            if (Character.isISOControl(c) || !isUtf8 && c > 0x7f) {
                out.append(c < 0x10 ? "\\x0" : "\\x").append(Integer.toHexString(c));
            } else {
                out.append(c == '"' || c == '\\' ? "\\" : "").append(c);
            }
        }
        return out + (length < bytes.length ? "\"... (" + bytes.length + " bytes)" : "\"");
    }
}
