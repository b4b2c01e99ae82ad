package kvctl.cli.core.output;

import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.Locale;

/** Words of a page: keys, values, times and counts as people can read them. Stateless. */
public final class PageText {
    private PageText() {}

    /**
     * A key or value: as UTF-8 if it is, without anything that could act instead of being seen (control characters,
     * marks that turn the direction of writing, broken surrogates), and without its middle if it is long.
     *
     * @param charsMax at least 40
     */
    public static String shown(String recorded, int charsMax) {
        String text = utf8(recorded);
        if (text.length() <= charsMax) {
            return visible(text);
        }
        int head = charsMax / 3;
        int tail = charsMax - head - 30; // The end tells more: that is where appends go.
        String left = String.format(Locale.ROOT, "…[%,d characters in all]…", text.length());
        return visible(text.substring(0, head)) + left + visible(text.substring(text.length() - tail));
    }

    /** Bytes are recorded as ISO-8859-1; foreign histories have texts. */
    private static String utf8(String recorded) {
        if (recorded.chars().anyMatch(c -> c > 0xff)) {
            return recorded;
        }
        try {
            byte[] bytes = recorded.getBytes(StandardCharsets.ISO_8859_1);
            return StandardCharsets.UTF_8
                    .newDecoder()
                    .decode(ByteBuffer.wrap(bytes))
                    .toString();
        } catch (CharacterCodingException e) {
            return recorded;
        }
    }

    private static String visible(String text) {
        StringBuilder out = new StringBuilder(text.length());
        text.codePoints().forEach(c -> {
            switch (Character.getType(c)) {
                case Character.CONTROL -> out.append(control(c));
                case Character.FORMAT,
                        Character.SURROGATE,
                        Character.PRIVATE_USE,
                        Character.UNASSIGNED,
                        Character.LINE_SEPARATOR,
                        Character.PARAGRAPH_SEPARATOR -> out.append(String.format("\\u{%x}", c));
                default -> out.appendCodePoint(c);
            }
        });
        return out.toString();
    }

    private static String control(int c) {
        return switch (c) {
            case '\n' -> "\\n";
            case '\r' -> "\\r";
            case '\t' -> "\\t";
            default -> String.format("\\x%02x", c);
        };
    }

    /** Safe between tags and in quoted attributes. */
    public static String html(String text) {
        StringBuilder out = new StringBuilder(text.length());
        for (int i = 0; i < text.length(); i++) {
            char c = text.charAt(i);
            switch (c) {
                case '&' -> out.append("&amp;");
                case '<' -> out.append("&lt;");
                case '>' -> out.append("&gt;");
                case '"' -> out.append("&quot;");
                case '\'' -> out.append("&#39;");
                default -> out.append(c);
            }
        }
        return out.toString();
    }

    /** JSON as pure ASCII, in which nothing can end the element that it stands in. */
    public static String data(Json json) {
        String text = json.toString();
        StringBuilder out = null;
        for (int i = 0; i < text.length(); i++) {
            char c = text.charAt(i);
            boolean plain = c < 0x7f && c != '<' && c != '>' && c != '&';
            if (!plain && out == null) {
                out = new StringBuilder(text.length() + 64).append(text, 0, i);
            }
            if (!plain) {
                out.append("\\u").append(HexFormat.of().toHexDigits(c));
            } else if (out != null) {
                out.append(c);
            }
        }
        return out == null ? text : out.toString();
    }

    /** A length of time in the unit that suits it. */
    public static String time(long ns) {
        double size = Math.abs((double) ns);
        if (size >= 1e9) {
            return String.format(Locale.ROOT, "%.3f s", ns / 1e9);
        }
        if (size >= 1e6) {
            return String.format(Locale.ROOT, "%.3f ms", ns / 1e6);
        }
        return size >= 1e3 ? String.format(Locale.ROOT, "%.1f µs", ns / 1e3) : ns + " ns";
    }

    /** {@code 1 operation}, {@code 2,000 operations}. */
    public static String count(long count, String one) {
        return String.format(Locale.ROOT, "%,d %s%s", count, one, count == 1 ? "" : "s");
    }
}
