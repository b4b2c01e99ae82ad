package kvctl.cli.core.syntax;

import kvctl.text.Confusables;

/** Characters in a word that nobody sees, and that make another word of it. Stateless. */
public final class InvisibleCharacters {
    private InvisibleCharacters() {}

    /** What is unseen in the word, said as the end of a sentence about it; null: nothing is. */
    public static String in(String word) {
        if (word.endsWith("\r")) {
            return "it ends with a carriage return (U+000D), as in a script with Windows line ends"
                    + " (tr -d '\\r' removes them)";
        }
        for (int i = 0; i < word.length(); i++) {
            char c = word.charAt(i);
            if (isInvisible(c) || c != ' ' && Character.isSpaceChar(c)) {
                return "it contains an invisible " + Confusables.named(c);
            }
        }
        return null;
    }

    /** Joiners are none: emojis and words of some languages need them. */
    static boolean isInvisible(char c) {
        return c == 0xad
                || c == 0x200b
                || c == 0x200e
                || c == 0x200f
                || c >= 0x202a && c <= 0x202e
                || c >= 0x2060 && c <= 0x206f
                || c == 0xfeff;
    }
}
