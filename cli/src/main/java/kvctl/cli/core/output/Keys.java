package kvctl.cli.core.output;

import kvctl.cli.core.syntax.InvisibleCharacters;
import kvctl.cli.core.syntax.Words;
import kvctl.protocol.Limits;
import kvctl.text.Bytes;
import kvctl.text.UserException;

/** Converts between keys and their text form in commands and messages. */
public final class Keys {
    private Keys() {}

    /**
     * Converts a command-line argument to the bytes of a key.
     *
     * @throws UserException if the argument is not a valid key
     */
    public static byte[] of(String word) {
        byte[] key = Bytes.of(word);
        String problem = Limits.validateKey(key);
        if (problem != null) {
            throw UserException.usage(problem, null);
        }
        return key;
    }

    /** Formats a key for a message: quoted, escaped for the terminal, and truncated if it is long. */
    public static String name(byte[] key) {
        String shown = Bytes.toPrintable(LargeText.firstSlice(key), false);
        return "'" + (shown.length() > 60 ? shown.substring(0, 57) + "..." : shown) + "'";
    }

    /** Quotes a key for a suggested command that the user can paste into a system shell or the REPL. */
    public static String word(byte[] key) {
        String text = Bytes.toText(key);
        String quoted = Words.quoted(text);
        return quoted.equals(text) && !text.matches("[\\w@%+=:,./-]+") ? "'" + text + "'" : quoted;
    }

    /**
     * Returns a hint about why a key may not have been found: it contains an invisible character, or it looks like a
     * glob pattern. Returns null if the key looks normal.
     */
    public static String oddity(byte[] key) {
        String text = Bytes.toText(key);
        String unseen = InvisibleCharacters.in(text);
        if (unseen != null) {
            return unseen;
        }
        String plain = beforePattern(text);
        if (plain == null) {
            return null;
        }
        byte[] prefix = Bytes.of(plain);
        return "keys are found by prefix, not by pattern: kvctl keys "
                + (plain.isEmpty() ? "lists all" : word(prefix) + " lists all that begin with " + name(prefix));
    }

    /** Returns the text before the first {@code *} or {@code ?}, or null if the key contains neither. */
    public static String beforePattern(String key) {
        for (int i = 0; i < key.length(); i++) {
            if (key.charAt(i) == '*' || key.charAt(i) == '?') {
                return key.substring(0, i);
            }
        }
        return null;
    }
}
