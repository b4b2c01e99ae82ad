package kvctl.cli.core.syntax;

import java.util.Collection;
import kvctl.text.Bytes;

/**
 * Text utilities for the CLI: quotes arguments so that the tokenizer reads them back unchanged, and suggests
 * corrections for typos.
 */
public final class Words {
    private static final int NODES_MOST = 10;

    private static final int MAX_LENGTH_DIFFERENCE = 1000;

    private Words() {}

    /** Quotes and escapes an argument, if necessary, so that it can be typed on a kvctl command line. */
    public static String quoted(String word) {
        if (word.chars().allMatch(Words::isPlain) && Tokenizer.isBare(word) && !hasBytes(word)) {
            return word;
        }
        if (word.indexOf('\'') < 0 && word.chars().noneMatch(Character::isISOControl) && !hasBytes(word)) {
            return "'" + word + "'";
        }
        StringBuilder out = new StringBuilder("\"");
        for (int i = 0; i < word.length(); i++) {
            char c = word.charAt(i);
            switch (c) {
                case '"', '\\' -> out.append('\\').append(c);
                case '\n' -> out.append("\\n");
                case '\t' -> out.append("\\t");
                case '\r' -> out.append("\\r");
                default -> {
                    if (isByte(word, i)) {
                        Bytes.appendHexEscape(out, (byte) (c - 0xdc00));
                    } else if (Character.isISOControl(c)) {
                        out.append("\\u00")
                                .append(Bytes.HEX_DIGITS.charAt(c >> 4))
                                .append(Bytes.HEX_DIGITS.charAt(c & 15));
                    } else {
                        out.append(c);
                    }
                }
            }
        }
        return out.append('"').toString();
    }

    /**
     * Returns whether the character at the index is an unpaired surrogate with which the tokenizer represents a byte
     * that is not valid UTF-8.
     */
    public static boolean isByte(String word, int at) {
        char c = word.charAt(at);
        return c >= 0xdc80 && c <= 0xdcff && (at == 0 || !Character.isHighSurrogate(word.charAt(at - 1)));
    }

    private static boolean hasBytes(String word) {
        for (int i = 0; i < word.length(); i++) {
            if (isByte(word, i)) {
                return true;
            }
        }
        return false;
    }

    private static boolean isPlain(int c) {
        return !Character.isWhitespace(c) && !Character.isISOControl(c) && c != '\'' && c != '"' && c != '\\';
    }

    /** Formats a count with a singular or plural noun, such as {@code 1 group} or {@code 2 groups}. */
    public static String count(int number, String what) {
        return number + " " + what + (number == 1 ? "" : "s");
    }

    /** Returns the error message for an unknown node name, with a suggestion if a similar name exists. */
    public static String noNode(String typed, Collection<String> nodes) {
        return "There is no node '" + typed + "'." + didYouMean(typed, nodes);
    }

    /** Formats a list of at most ten node names, such as {@code nodes: n1, n2, n3}. */
    public static String nodes(Collection<String> names) {
        return "nodes: " + String.join(", ", names.stream().limit(NODES_MOST).toList())
                + (names.size() > NODES_MOST ? " and " + (names.size() - NODES_MOST) + " more" : "");
    }

    /**
     * Returns {@code " Did you mean 'x'?"}, or an empty string if no known name is similar. Names that differ only in
     * their digits are never suggested: n4 is not a typo for n2, and the user might kill the wrong node.
     */
    public static String didYouMean(String typed, Collection<String> known) {
        String near = nearest(typed, known);
        return near == null || near.replaceAll("[0-9]", "").equals(typed.replaceAll("[0-9]", ""))
                ? ""
                : " Did you mean '" + near + "'?";
    }

    /**
     * Returns the known name with the smallest edit distance to the input, or null if none is close enough to be a
     * likely typo.
     */
    public static String nearest(String typed, Collection<String> known) {
        String best = null;
        int bestDistance = Math.max(1, typed.length() / 3) + 1;
        for (String word : known) {
            int distance = distance(typed, word);
            if (distance < bestDistance) {
                best = word;
                bestDistance = distance;
            }
        }
        return best;
    }

    /**
     * Returns the edit distance between two strings, counting insertions, deletions, substitutions and transpositions
     * of adjacent characters (optimal string alignment). If their lengths are very different, returns an upper bound
     * without building the table.
     */
    public static int distance(String a, String b) {
        if (Math.abs(a.length() - b.length()) > MAX_LENGTH_DIFFERENCE) {
            return Math.max(a.length(), b.length());
        }
        int[][] d = new int[a.length() + 1][b.length() + 1];
        for (int i = 0; i <= a.length(); i++) {
            for (int j = 0; j <= b.length(); j++) {
                if (i == 0 || j == 0) {
                    d[i][j] = i + j;
                    continue;
                }
                int replace = d[i - 1][j - 1] + (a.charAt(i - 1) == b.charAt(j - 1) ? 0 : 1);
                d[i][j] = Math.min(replace, Math.min(d[i - 1][j], d[i][j - 1]) + 1);
                if (i > 1 && j > 1 && a.charAt(i - 1) == b.charAt(j - 2) && a.charAt(i - 2) == b.charAt(j - 1)) {
                    d[i][j] = Math.min(d[i][j], d[i - 2][j - 2] + 1);
                }
            }
        }
        return d[a.length()][b.length()];
    }
}
