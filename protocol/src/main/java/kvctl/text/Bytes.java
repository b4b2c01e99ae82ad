package kvctl.text;

import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/** Converts keys and values, which are arbitrary bytes, to and from text. */
public final class Bytes {
    public static final String HEX_DIGITS = "0123456789abcdef";

    private Bytes() {}

    /**
     * Encodes text as UTF-8. A lone surrogate U+DC80..U+DCFF is an escape for the raw byte 0x80..0xFF, as in
     * command-line arguments.
     */
    public static byte[] fromText(String text) {
        boolean hasNoSurrogates = true;
        for (int i = 0; i < text.length() && hasNoSurrogates; i++) {
            hasNoSurrogates = !Character.isSurrogate(text.charAt(i));
        }
        if (hasNoSurrogates) {
            return text.getBytes(StandardCharsets.UTF_8);
        }
        ByteArrayOutputStream out = new ByteArrayOutputStream(text.length() * 2);
        for (int i = 0; i < text.length(); i++) {
            char c = text.charAt(i);
            if (c >= 0xdc80 && c <= 0xdcff) {
                out.write(c - 0xdc00);
            } else {
                int end = i + Character.charCount(text.codePointAt(i));
                byte[] character = text.substring(i, end).getBytes(StandardCharsets.UTF_8);
                out.write(character, 0, character.length);
                i = end - 1;
            }
        }
        return out.toByteArray();
    }

    /**
     * Decodes UTF-8 losslessly, as the inverse of {@link #fromText}. Each byte that is not valid UTF-8 becomes a lone
     * surrogate.
     */
    public static String toText(byte[] bytes) {
        String utf8 = decodeUtf8OrNull(bytes);
        if (utf8 != null) {
            return utf8;
        }
        StringBuilder out = new StringBuilder(bytes.length);
        for (int offset = 0; offset < bytes.length; ) {
            int length = utf8SequenceLength(bytes, offset);
            if (length == 0) {
                out.append((char) (0xdc00 + (bytes[offset] & 0xff)));
                offset++;
            } else {
                out.append(new String(bytes, offset, length, StandardCharsets.UTF_8));
                offset += length;
            }
        }
        return out.toString();
    }

    /** Decodes the bytes as UTF-8, or returns null if they are not valid UTF-8. */
    public static @Nullable String decodeUtf8OrNull(byte[] bytes) {
        try {
            return StandardCharsets.UTF_8
                    .newDecoder()
                    .decode(ByteBuffer.wrap(bytes))
                    .toString();
        } catch (CharacterCodingException e) {
            return null;
        }
    }

    /**
     * Converts bytes to text that is safe to print on a terminal. Control characters and bytes that are not valid UTF-8
     * are escaped as {@code \xHH}.
     *
     * @param multiline whether line feeds and tabs are left unescaped
     */
    public static String toPrintable(byte[] bytes, boolean multiline) {
        StringBuilder out = new StringBuilder(bytes.length);
        for (int offset = 0; offset < bytes.length; ) {
            int end = offset;
            while (end < bytes.length && bytes[end] >= ' ' && bytes[end] <= '~') {
                end++;
            }
            if (end > offset) {
                out.append(new String(bytes, offset, end - offset, StandardCharsets.UTF_8));
                offset = end;
            } else {
                offset += appendPrintableCharacter(out, bytes, offset, multiline);
            }
        }
        return out.toString();
    }

    /** Appends the character at {@code offset} or its escape, and returns the number of bytes consumed. */
    private static int appendPrintableCharacter(StringBuilder out, byte[] bytes, int offset, boolean multiline) {
        int length = utf8SequenceLength(bytes, offset);
        int c = length == 0 ? -1 : new String(bytes, offset, length, StandardCharsets.UTF_8).codePointAt(0);
        boolean isPrintable = c >= 0
                && (!Character.isISOControl(c) || multiline && (c == '\n' || c == '\t'))
                && !isBidiOrLayoutControl(c);
        int consumed = Math.max(1, length);
        if (isPrintable) {
            out.appendCodePoint(c);
        } else {
            for (int i = 0; i < consumed; i++) {
                appendHexEscape(out, bytes[offset + i]);
            }
        }
        return consumed;
    }

    /**
     * Returns whether the code point is a bidirectional control, a Unicode line or paragraph separator, or a byte order
     * mark. These are escaped so that a stored value cannot change how a terminal displays the surrounding text.
     */
    private static boolean isBidiOrLayoutControl(int c) {
        return c == 0x2028 || c == 0x2029 || c >= 0x202a && c <= 0x202e || c >= 0x2066 && c <= 0x2069 || c == 0xfeff;
    }

    public static void appendHexEscape(StringBuilder out, byte b) {
        out.append("\\x").append(HEX_DIGITS.charAt((b >> 4) & 15)).append(HEX_DIGITS.charAt(b & 15));
    }

    /** Returns the length in bytes of the UTF-8 sequence at {@code offset}, or 0 if there is no valid sequence. */
    private static int utf8SequenceLength(byte[] bytes, int offset) {
        int b = bytes[offset] & 0xff;
        int length =
                b < 0x80 ? 1 : b >= 0xc2 && b < 0xe0 ? 2 : b >= 0xe0 && b < 0xf0 ? 3 : b >= 0xf0 && b < 0xf5 ? 4 : 0;
        if (length < 2) {
            return length;
        }
        if (offset + length > bytes.length) {
            return 0;
        }
        for (int i = 1; i < length; i++) {
            if ((bytes[offset + i] & 0xc0) != 0x80) {
                return 0;
            }
        }
        // Restrict the second byte of the UTF-8 sequence to exclude overlong forms, surrogates and code points above
        // U+10FFFF (RFC 3629).
        int second = bytes[offset + 1] & 0xff;
        int min = b == 0xe0 ? 0xa0 : b == 0xf0 ? 0x90 : 0x80;
        int max = b == 0xed ? 0x9f : b == 0xf4 ? 0x8f : 0xbf;
        return second >= min && second <= max ? length : 0;
    }
}
