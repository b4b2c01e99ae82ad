package kvctl.text;

import java.util.Locale;

/**
 * Characters that look like another one, or like nothing: programs put them into texts that people copy, or in the place
 * of what people type. Names them in messages, and knows what was typed. Stateless.
 */
public final class Confusables {
    private static final String DOUBLE_QUOTES = "\u201c\u201d\u201e\u201f\u00ab\u00bb\u2033";
    private static final String SINGLE_QUOTES = "\u2018\u2019\u201a\u201b\u2039\u203a\u2032";
    private static final String DASHES = "\u2010\u2011\u2012\u2013\u2015\u2212";

    /** Some fonts have one character for such letters, which stays when text is copied from a PDF. */
    private static final String[] LIGATURES = {"ff", "fi", "fl", "ffi", "ffl", "st", "st"};

    private Confusables() {}

    /** The character and its number; the number alone if it can't be seen. */
    public static String named(int character) {
        String number = String.format(Locale.ROOT, "U+%04X", character);
        boolean isSeen = !Character.isSpaceChar(character)
                && !Character.isISOControl(character)
                && !Character.isIdentifierIgnorable(character);
        return isSeen ? String.valueOf(Character.toChars(character)) + " (" + number + ")" : number;
    }

    /** The first one in the text that is not ASCII, as above; null if there is none. */
    public static String firstIn(String text) {
        return text.codePoints()
                .filter(character -> character > 0x7e)
                .mapToObj(Confusables::named)
                .findFirst()
                .orElse(null);
    }

    /** Where the first character stands that is odd there; -1 if there is none. */
    public static int indexIn(String text) {
        for (int i = 0; i < text.length(); i++) {
            if (isOdd(text, i)) {
                return i;
            }
        }
        return -1;
    }

    /** Whether people type something else for what stands there. Emojis and words of some languages need joiners. */
    public static boolean isOdd(String text, int at) {
        char c = text.charAt(at);
        boolean isJoiner = c == '\u200c' || c == '\u200d';
        boolean joins = isJoiner
                && at > 0
                && at + 1 < text.length()
                && text.charAt(at - 1) > 0x7e
                && text.charAt(at + 1) > 0x7e;
        return !joins && typed(c) != null;
    }

    /** What people type for it, nothing if it can't be seen; null if they mean the character itself. */
    public static String typed(int c) {
        if (c >= ' ' && c < 0x7f || c == '\t' || c == '\n' || c == '\r') {
            return null;
        } else if (c == 0x0b || c == 0x0c || c == 0x85 || c == 0x2028 || c == 0x2029) {
            return "\n";
        } else if (Character.isSpaceChar(c)) {
            return " ";
        } else if (Character.isISOControl(c) || c == 0xad || c == 0x61c || c == 0x180e || c == 0xfeff) {
            return "";
        } else if (c >= 0x200b && c <= 0x200f || c >= 0x202a && c <= 0x202e || c >= 0x2060 && c <= 0x206f) {
            return "";
        } else if (DOUBLE_QUOTES.indexOf(c) >= 0) {
            return "\"";
        } else if (SINGLE_QUOTES.indexOf(c) >= 0) {
            return "'";
        } else if (c == 0x2014 || DASHES.indexOf(c) >= 0) {
            return c == 0x2014 ? "--" : "-";
        } else if (c >= 0xfb00 && c <= 0xfb06) {
            return LIGATURES[c - 0xfb00];
        }
        boolean isWide = c >= 0xff01 && c <= 0xff5e && !Character.isLetterOrDigit(c);
        return isWide ? String.valueOf((char) (c - 0xfee0)) : c == 0x2026 ? "..." : null;
    }

    /** A clause that names an odd character, and says what to do where it has no meaning. */
    public static String advice(int character) {
        String typed = typed(character);
        String instead = " ".equals(typed) ? "a blank" : "\n".equals(typed) ? "a line end" : typed;
        return called(character) + " has no meaning here: "
                + (typed == null || typed.isEmpty() ? "delete it" : "type " + instead + " instead");
    }

    /** As {@link #named}, and what it is called if it can't be seen. */
    public static String called(int character) {
        String named = named(character);
        String name = named.startsWith("U+") ? Character.getName(character) : null;
        return name == null ? named : named + " (" + name.toLowerCase(Locale.ROOT) + ")";
    }
}
