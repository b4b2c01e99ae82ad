package kvctl.cli.core.syntax;

/**
 * Detects the prompt, list number or bullet that precedes a command pasted from a terminal, a slide or a list.
 * Stateless.
 */
public final class PastePrefix {
    /** The characters with which shell prompts end. */
    private static final String SIGNS = "$%>#\u276f\u00bb";

    private static final String BULLETS = "*-\u2013\u2022\u00b7\u25cf\u25aa\u2023\u25e6\u27a4\u279c";

    /** The maximum number of tokens in a pasted prompt, as in {@code 1. [anna@host ~]$}. */
    private static final int MOST = 3;

    private PastePrefix() {}

    /**
     * Returns the number of leading tokens that are certainly not part of the command: kvctl's own REPL prompt, the
     * word {@code kvctl}, and a shell prompt, number or bullet before that word. At least one token always remains.
     */
    public static int before(String... words) {
        int first = ownPrompt(words);
        for (int i = first; i < words.length - 1 && i <= first + MOST; i++) {
            if (words[i].equals("kvctl")) {
                return i == first || isMark(words[i - 1]) && !isName(words[first]) ? i + 1 : first;
            }
        }
        return first;
    }

    /** Returns whether the token could be a shell prompt, a list number or a bullet. */
    public static boolean isMark(String word) {
        if (word.isEmpty()) {
            return false;
        }
        char last = word.charAt(word.length() - 1);
        int digits = word.length() - (".):".indexOf(last) >= 0 ? 1 : 0);
        return SIGNS.indexOf(last) >= 0
                || word.length() == 1 && BULLETS.indexOf(last) >= 0
                || digits > 0 && word.chars().limit(digits).allMatch(c -> c >= '0' && c <= '9');
    }

    /** Returns whether the token looks like a command or option name. */
    private static boolean isName(String word) {
        return word.length() > 1 && word.chars().allMatch(c -> c >= 'a' && c <= 'z' || c == '-');
    }

    /**
     * Returns the number of leading tokens that form a kvctl REPL prompt: {@code demo 3/3 s16/16 !1> },
     * {@code demo (not connected)> }, {@code ...> } or {@code kvctl> }.
     */
    private static int ownPrompt(String... words) {
        boolean isOurs = words.length > 3 && isRatio(words[1], 0) && words[2].startsWith("s") && isRatio(words[2], 1);
        for (int i = 0; i < words.length - 1 && i < 6; i++) {
            boolean isUnconnected = i > 0 && i < 3 && words[i].equals("connected)>") && words[i - 1].equals("(not");
            boolean isPlain = i == 0 && (words[i].equals("kvctl>") || words[i].equals("...>"));
            if (isUnconnected || isPlain || isOurs && i > 1 && words[i].endsWith(">")) {
                return i + 1;
            }
        }
        return 0;
    }

    /** Returns whether the token, starting at index {@code from}, has the form {@code 3/3} or {@code 3/3>}. */
    private static boolean isRatio(String word, int from) {
        int slash = word.indexOf('/');
        int end = word.endsWith(">") ? word.length() - 1 : word.length();
        return slash > from
                && slash < end - 1
                && word.chars().limit(end).skip(from).allMatch(c -> c == '/' || c >= '0' && c <= '9');
    }
}
