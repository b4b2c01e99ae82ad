package kvctl.protocol;

import java.nio.charset.StandardCharsets;

/**
 * A strict UTF-8 encoder for the strings of callers. {@link String#getBytes} replaces an unpaired surrogate with
 * {@code ?}, which would store another value or name another key.
 */
@Internal
public final class Utf8 {
    private Utf8() {}

    /**
     * Encodes an argument as UTF-8.
     *
     * @param name what the message of an exception calls the argument
     * @throws IllegalArgumentException if the text has an unpaired surrogate
     */
    public static byte[] encode(String text, String name) {
        return requireEncodable(text, name).getBytes(StandardCharsets.UTF_8);
    }

    /** Returns an argument unchanged if {@link #encode} accepts it, and otherwise throws the same exception. */
    public static String requireEncodable(String text, String name) {
        if (text == null) {
            throw new NullPointerException("The " + name + " must not be null.");
        }
        for (int i = 0; i < text.length(); i++) {
            if (Character.isSurrogate(text.charAt(i)) && !isPaired(text, i)) {
                throw new IllegalArgumentException("The " + name + " has an unpaired surrogate at index " + i
                        + ", which UTF-8 cannot encode. Cut strings only between code points, and pass binary data"
                        + " as a byte array.");
            }
        }
        return text;
    }

    private static boolean isPaired(String text, int index) {
        return Character.isHighSurrogate(text.charAt(index))
                ? index + 1 < text.length() && Character.isLowSurrogate(text.charAt(index + 1))
                : index > 0 && Character.isHighSurrogate(text.charAt(index - 1));
    }
}
