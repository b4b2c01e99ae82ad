package kvctl.fuzz;

import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.stream.Collectors;
import kvctl.cli.core.syntax.Tokenizer;
import kvctl.cli.core.syntax.Words;

/**
 * Fuzz target for the command-line tokenizer. Every input must either be tokenized or be rejected with a valid error
 * position, and quoting followed by tokenizing must return the original tokens.
 */
public final class TokenizerTarget {
    private TokenizerTarget() {}

    /**
     * Tokenizes the input as a command line, and also checks that it survives being quoted as a single token.
     *
     * @param input a command line in UTF-8
     */
    public static void fuzzerTestOneInput(byte[] input) {
        String text = new String(input, StandardCharsets.UTF_8);
        Bound.check(256 << 10, input.length, () -> {
            Tokenizer.Line line = Tokenizer.split(text);
            checkPlaces(line, text.length());
            if (line.state() == Tokenizer.State.COMPLETE) {
                List<String> words = List.of(line.words());
                Bound.same(words, words(words.stream().map(Words::quoted).collect(Collectors.joining(" "))));
            }
            Bound.same(List.of(text), words(Words.quoted(text)));
        });
    }

    private static void checkPlaces(Tokenizer.Line line, int length) {
        int end = 0;
        for (Tokenizer.Token token : line.tokens()) {
            if (token.start() < end || token.end() < token.start() || token.end() > length) {
                throw new AssertionError(token + " is not behind " + end + " in a line of " + length);
            }
            end = token.end();
        }
        boolean bad = line.state() == Tokenizer.State.BAD;
        if (bad != (line.problem() != null) || bad && (line.problemAt() < 0 || line.problemAt() > length)) {
            throw new AssertionError(line + " has no place for its problem");
        }
    }

    private static List<String> words(String text) {
        Tokenizer.Line line = Tokenizer.split(text);
        if (line.state() != Tokenizer.State.COMPLETE || line.pipe() != null) {
            throw new AssertionError(text + " is " + line);
        }
        return List.of(line.words());
    }
}
