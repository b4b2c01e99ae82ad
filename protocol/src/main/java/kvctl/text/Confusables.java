package kvctl.text;

import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * Detects confusable Unicode characters, such as curly quotes, dashes, ligatures and invisible characters, which other
 * programs insert into copied text or substitute for what the user typed. Describes them in error messages and maps
 * them to their ASCII equivalents. Stateless.
 */
public final class Confusables {
    private static final String DOUBLE_QUOTES = "\u201c\u201d\u201e\u201f\u00ab\u00bb\u2033";
    private static final String SINGLE_QUOTES = "\u2018\u2019\u201a\u201b\u2039\u203a\u2032";
    private static final String DASHES = "\u2010\u2011\u2012\u2013\u2015\u2212";

    /**
     * The letters that the ligatures U+FB00 to U+FB06 represent. Ligatures are preserved when text is copied from a
     * PDF.
     */
    private static final String[] LIGATURES = {"ff", "fi", "fl", "ffi", "ffl", "st", "st"};

    private Confusables() {}

    /**
     * Formats a character followed by its code point in U+XXXX notation, or only the code point if the character is
     * invisible.
     */
    public static String formatCodePoint(int character) {
        String codePoint = String.format(Locale.ROOT, "U+%04X", character);
        boolean isVisible = !Character.isSpaceChar(character)
                && !Character.isISOControl(character)
                && !Character.isIdentifierIgnorable(character);
        return isVisible ? String.valueOf(Character.toChars(character)) + " (" + codePoint + ")" : codePoint;
    }

    /**
     * Returns the first non-ASCII character of the text in the format of {@link #formatCodePoint}, or null if there is
     * none.
     */
    public static @Nullable String describeFirstNonAscii(String text) {
        return text.codePoints()
                .filter(character -> character > 0x7e)
                .mapToObj(Confusables::formatCodePoint)
                .findFirst()
                .orElse(null);
    }

    /** Returns the index of the first confusable character in the text, or -1 if there is none. */
    public static int indexOfConfusable(String text) {
        for (int i = 0; i < text.length(); i++) {
            if (isConfusableAt(text, i)) {
                return i;
            }
        }
        return -1;
    }

    /**
     * Returns whether the character at {@code index} is probably a substitute for what the user meant to type. A
     * zero-width joiner or non-joiner between non-ASCII characters does not count, because emojis and some languages
     * need them.
     */
    public static boolean isConfusableAt(String text, int index) {
        char c = text.charAt(index);
        boolean isJoiner = c == '\u200c' || c == '\u200d';
        boolean isNeededJoiner = isJoiner
                && index > 0
                && index + 1 < text.length()
                && text.charAt(index - 1) > 0x7e
                && text.charAt(index + 1) > 0x7e;
        return !isNeededJoiner && asciiReplacement(c) != null;
    }

    /**
     * Returns the ASCII text that a confusable character replaces, an empty string for an invisible character, or null
     * if the character is not confusable.
     */
    public static @Nullable String asciiReplacement(int c) {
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
        boolean isFullwidthPunctuation = c >= 0xff01 && c <= 0xff5e && !Character.isLetterOrDigit(c);
        return isFullwidthPunctuation ? String.valueOf((char) (c - 0xfee0)) : c == 0x2026 ? "..." : null;
    }

    /**
     * Returns a clause for an error message that describes an unexpected character and advises the user to delete or
     * replace it.
     */
    public static String formatCorrectionHint(int character) {
        String replacement = asciiReplacement(character);
        String replacementName =
                " ".equals(replacement) ? "a space" : "\n".equals(replacement) ? "a line break" : replacement;
        return describeCharacter(character) + " has no meaning here: "
                + (replacement == null || replacement.isEmpty() ? "delete it" : "type " + replacementName + " instead");
    }

    /** Formats a character like {@link #formatCodePoint}, and adds its Unicode name if it is invisible. */
    public static String describeCharacter(int character) {
        String formatted = formatCodePoint(character);
        String name = formatted.startsWith("U+") ? Character.getName(character) : null;
        return name == null ? formatted : formatted + " (" + name.toLowerCase(Locale.ROOT) + ")";
    }
}
