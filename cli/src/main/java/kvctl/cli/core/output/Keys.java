package kvctl.cli.core.output;

import kvctl.cli.core.syntax.InvisibleCharacters;
import kvctl.cli.core.syntax.Words;
import kvctl.protocol.Limits;
import kvctl.text.Bytes;
import kvctl.text.UserException;

/** Keys as users type them. */
public final class Keys {
    private Keys() {}

    /** The key's bytes. @throws UserException if no key may look like that */
    public static byte[] of(String word) {
        byte[] key = Bytes.of(word);
        String problem = Limits.keyProblem(key);
        if (problem != null) {
            throw UserException.usage(problem, null);
        }
        return key;
    }

    /** A key for messages: quoted, safe on a terminal, not endless. */
    public static String name(byte[] key) {
        String shown = Bytes.shown(LargeText.firstSlice(key), false);
        return "'" + (shown.length() > 60 ? shown.substring(0, 57) + "..." : shown) + "'";
    }

    /** A key for a command that the user may copy, into a shell or a prompt. */
    public static String word(byte[] key) {
        String text = Bytes.text(key);
        String quoted = Words.quoted(text);
        return quoted.equals(text) && !text.matches("[\\w@%+=:,./-]+") ? "'" + text + "'" : quoted;
    }

    /**
     * What may be wrong with a key that is not there: something unseen is in it, or it is taken for a pattern. Null if
     * nothing seems to be.
     */
    public static String oddity(byte[] key) {
        String text = Bytes.text(key);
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

    /** What stands before the first {@code *} or {@code ?}; null if there is none. */
    public static String beforePattern(String key) {
        for (int i = 0; i < key.length(); i++) {
            if (key.charAt(i) == '*' || key.charAt(i) == '?') {
                return key.substring(0, i);
            }
        }
        return null;
    }
}
