package kvctl.cli;

import java.util.ArrayList;
import java.util.List;

/**
 * A bash command line up to the cursor. Unlike zsh and fish, bash neither removes the quotes from the words that it
 * passes to a completion function nor quotes the candidates, so this class does both. Nothing is expanded.
 *
 * @param words the words without their quotes; the last one is under the cursor and may be empty
 * @param openQuote the quote that is open at the cursor, or 0 if there is none
 */
record BashLine(List<String> words, char openQuote) {
    private static final String ESCAPED_IN_DOUBLE_QUOTES = "\"\\$`";
    private static final String PLAIN_PUNCTUATION = "_@%+=:,./-";

    static BashLine parse(String line) {
        List<String> words = new ArrayList<>();
        StringBuilder word = new StringBuilder();
        boolean isInWord = false;
        char quote = 0;
        for (int i = 0; i < line.length(); i++) {
            char c = line.charAt(i);
            if (quote == 0 && (c == ' ' || c == '\t' || c == '\n')) {
                if (isInWord) {
                    words.add(word.toString());
                }
                word.setLength(0);
                isInWord = false;
                continue;
            }
            isInWord = true;
            boolean isLast = i + 1 == line.length();
            if (c == '\\'
                    && (quote == 0
                            || quote == '"' && (isLast || ESCAPED_IN_DOUBLE_QUOTES.indexOf(line.charAt(i + 1)) >= 0))) {
                if (!isLast) {
                    word.append(line.charAt(++i));
                }
            } else if (quote == 0 ? c == '\'' || c == '"' : c == quote) {
                quote = quote == 0 ? c : 0;
            } else {
                word.append(c);
            }
        }
        words.add(word.toString());
        return new BashLine(words, quote);
    }

    String lastWord() {
        return words.getLast();
    }

    /** Quotes text that is appended to this line, so that bash reads it literally. */
    String quoteContinuation(String text) {
        StringBuilder out = new StringBuilder();
        for (char c : text.toCharArray()) {
            if (openQuote == '\'') {
                out.append(c == '\'' ? "'\\''" : c);
            } else if (openQuote == '"') {
                // A backslash before "!" would prevent history expansion, but stay in the word.
                out.append(c == '!' ? "\"\\!\"" : ESCAPED_IN_DOUBLE_QUOTES.indexOf(c) >= 0 ? "\\" + c : c);
            } else {
                boolean isPlain = c > 0x7f || Character.isLetterOrDigit(c) || PLAIN_PUNCTUATION.indexOf(c) >= 0;
                out.append(isPlain ? "" : "\\").append(c);
            }
        }
        if (openQuote != 0 && !out.isEmpty()) {
            // Readline takes a leading quote for the opening one, and a trailing quote for the closing one.
            out.insert(0, out.charAt(0) == openQuote ? String.valueOf(openQuote) : "");
            out.append(out.charAt(out.length() - 1) == openQuote ? String.valueOf(openQuote) : "");
        }
        return out.toString();
    }
}
