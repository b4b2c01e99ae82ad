package kvctl.text;

import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;

/** Converts keys and values, which are arbitrary bytes, to and from text. */
public final class Bytes {
    public static final String HEX = "0123456789abcdef";

    private Bytes() {}

    /**
     * Encodes text as UTF-8. A lone surrogate U+DC80..U+DCFF is an escape for the raw byte 0x80..0xFF, as in
     * command-line arguments.
     */
    public static byte[] of(String text) {
        boolean plain = true;
        for (int i = 0; i < text.length() && plain; i++) {
            plain = !Character.isSurrogate(text.charAt(i));
        }
        if (plain) {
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
     * Decodes UTF-8 losslessly, as the inverse of {@link #of}. Each byte that is not valid UTF-8 becomes a lone
     * surrogate.
     */
    public static String text(byte[] bytes) {
        String utf8 = utf8OrNull(bytes);
        if (utf8 != null) {
            return utf8;
        }
        StringBuilder out = new StringBuilder(bytes.length);
        for (int at = 0; at < bytes.length; ) {
            int length = characterLength(bytes, at);
            if (length == 0) {
                out.append((char) (0xdc00 + (bytes[at] & 0xff)));
                at++;
            } else {
                out.append(new String(bytes, at, length, StandardCharsets.UTF_8));
                at += length;
            }
        }
        return out.toString();
    }

    /** Decodes the bytes as UTF-8, or returns null if they are not valid UTF-8. */
    public static String utf8OrNull(byte[] bytes) {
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
    public static String shown(byte[] bytes, boolean lines) {
        StringBuilder out = new StringBuilder(bytes.length);
        ByteBuffer rest = ByteBuffer.wrap(bytes);
        while (rest.hasRemaining()) {
            int at = rest.position();
            int length = characterLength(bytes, at);
            int c = length == 0 ? -1 : new String(bytes, at, length, StandardCharsets.UTF_8).codePointAt(0);
            boolean plain =
                    c >= 0 && (!Character.isISOControl(c) || lines && (c == '\n' || c == '\t')) && !invisible(c);
            int taken = Math.max(1, length);
            if (plain) {
                out.appendCodePoint(c);
            } else {
                for (int i = 0; i < taken; i++) {
                    escape(out, bytes[at + i]);
                }
            }
            rest.position(at + taken);
        }
        return out.toString();
    }

    /**
     * Returns whether the code point is a bidirectional control, a Unicode line or paragraph separator, or a byte order
     * mark. These are escaped so that a stored value cannot change how a terminal displays the surrounding text.
     */
    private static boolean invisible(int c) {
        return c == 0x2028 || c == 0x2029 || c >= 0x202a && c <= 0x202e || c >= 0x2066 && c <= 0x2069 || c == 0xfeff;
    }

    public static void escape(StringBuilder out, byte b) {
        out.append("\\x").append(HEX.charAt((b >> 4) & 15)).append(HEX.charAt(b & 15));
    }

    /** Returns the length in bytes of the UTF-8 sequence at {@code offset}, or 0 if there is no valid sequence. */
    private static int characterLength(byte[] bytes, int at) {
        int b = bytes[at] & 0xff;
        int length =
                b < 0x80 ? 1 : b >= 0xc2 && b < 0xe0 ? 2 : b >= 0xe0 && b < 0xf0 ? 3 : b >= 0xf0 && b < 0xf5 ? 4 : 0;
        if (length < 2) {
            return length;
        }
        if (at + length > bytes.length) {
            return 0;
        }
        for (int i = 1; i < length; i++) {
            if ((bytes[at + i] & 0xc0) != 0x80) {
                return 0;
            }
        }
        // The range of the second byte excludes overlong forms, surrogates and code points above U+10FFFF (RFC 3629).
        int second = bytes[at + 1] & 0xff;
        int min = b == 0xe0 ? 0xa0 : b == 0xf0 ? 0x90 : 0x80;
        int max = b == 0xed ? 0x9f : b == 0xf4 ? 0x8f : 0xbf;
        return second >= min && second <= max ? length : 0;
    }
}
