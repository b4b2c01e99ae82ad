package kvctl.cli.core.syntax;

/** What stands in front of a command that was copied from a terminal, a slide or a list, and is none of its words. Stateless. */
public final class PastePrefix {
    /** What the prompts of shells end with. */
    private static final String SIGNS = "$%>#\u276f\u00bb";

    private static final String BULLETS = "*-\u2013\u2022\u00b7\u25cf\u25aa\u2023\u25e6\u27a4\u279c";

    /** So many words at most may be a prompt: {@code 1. [anna@host ~]$}. */
    private static final int MOST = 3;

    private PastePrefix() {}

    /**
     * How many words are certainly not the command's: a prompt of our own, {@code kvctl}, and a sign, a number or a bullet
     * before that. At least one word is left.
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

    /** It may be a prompt, a number or a bullet in front of a command. */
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

    /** As those of commands and options are. */
    private static boolean isName(String word) {
        return word.length() > 1 && word.chars().allMatch(c -> c >= 'a' && c <= 'z' || c == '-');
    }

    /** How many words are {@code demo 3/3 s16/16 !1> }, {@code demo (not connected)> }, {@code ...> } or {@code kvctl> }. */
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

    /** From there on it is {@code 3/3}, or {@code 3/3>}. */
    private static boolean isRatio(String word, int from) {
        int slash = word.indexOf('/');
        int end = word.endsWith(">") ? word.length() - 1 : word.length();
        return slash > from
                && slash < end - 1
                && word.chars().limit(end).skip(from).allMatch(c -> c == '/' || c >= '0' && c <= '9');
    }
}
