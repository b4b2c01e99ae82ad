package kvctl.cli.core.syntax;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import kvctl.cli.core.syntax.Tokenizer.State;
import kvctl.text.Bytes;
import org.junit.jupiter.api.Test;

/** Tests the command-line grammar: quoting, escapes, comments, continuation lines, pipes and pasted text. */
final class TokenizerTest {
    @Test
    void bareWordsAreLiteral() {
        assertThat(words("put k C:\\dir\\file!!$HOME|x")).containsExactly("put", "k", "C:\\dir\\file!!$HOME|x");
        assertThat(words("put k it's")).containsExactly("put", "k", "it's");
        assertThat(words("put k a\"b\"")).containsExactly("put", "k", "a\"b\"");
    }

    @Test
    void singleQuotesKeepEverything() {
        assertThat(words("put k 'a \\n \"b\" # c'")).containsExactly("put", "k", "a \\n \"b\" # c");
        assertThat(words("put k ''")).containsExactly("put", "k", "");
    }

    @Test
    void doubleQuotesKnowEscapes() {
        assertThat(words("\"a\\n\\t\\r\\0\\\\\\\"\\x41\\u00e9\"")).containsExactly("a\n\t\r\0\\\"Aé");
        assertThat(Bytes.of(words("\"\\xff\\xc3\\xa9\"").get(0))).containsExactly(0xff, 0xc3, 0xa9);
        assertThat(words("\"\\ud83d\\ude00\"")).containsExactly("😀");
    }

    @Test
    void badEscapesAreNamedWithTheirPlace() {
        assertBad("put k \"a\\q\"", 8, "unknown escape \\q");
        assertBad("put k \"\\xg1\"", 7, "\\x needs 2 hex digits");
        assertBad("put k \"\\u12\"", 7, "\\u needs 4 hex digits");
        assertBad("put k \"\\ud83d\"", 7, "half a character");
        assertBad("put k \"\\ude00\"", 7, "half a character");
        assertBad("put k 'a'b", 9, "a space is missing after the closing quote");
    }

    @Test
    void quotesMayFollowAnOption() {
        assertThat(words("scan --from='a b' --limit=\"3\"")).containsExactly("scan", "--from=a b", "--limit=3");
        assertThat(words("put k x='a")).containsExactly("put", "k", "x='a");
    }

    @Test
    void commentsBeginOnlyWhereAWordBegins() {
        assertThat(words("get a # b")).containsExactly("get", "a");
        assertThat(words("get a#b")).containsExactly("get", "a#b");
        assertThat(words("# all")).isEmpty();
        assertThat(Tokenizer.split("get a # b").comment()).isEqualTo(6);
    }

    @Test
    void openQuotesAndBackslashesContinue() {
        assertThat(Tokenizer.split("put k 'a").state()).isEqualTo(State.OPEN_QUOTE);
        assertThat(Tokenizer.split("put k \"a\\").state()).isEqualTo(State.OPEN_QUOTE);
        assertThat(Tokenizer.split("put k \\").state()).isEqualTo(State.CONTINUED);
        assertThat(words("put k 'a\nb'")).containsExactly("put", "k", "a\nb");
        assertThat(words("put k \\\n v")).containsExactly("put", "k", "v");
        assertThat(words("put k v\\\nw")).containsExactly("put", "k", "vw");
    }

    @Test
    void pipeLeavesTheRestToTheShell() {
        Tokenizer.Line line = Tokenizer.split("scan a \\| grep 'x' | wc -l");
        assertThat(line.words()).containsExactly("scan", "a");
        assertThat(line.pipe()).isEqualTo("grep 'x' | wc -l");
        assertThat(words("put k a|b")).containsExactly("put", "k", "a|b");
        assertThat(words("put k '\\|'")).containsExactly("put", "k", "\\|");
        assertThat(Tokenizer.split("scan \\|").problem()).contains("missing");
    }

    @Test
    void tokensKnowTheirPlaces() {
        List<Tokenizer.Token> tokens = Tokenizer.split("put  'a b'  c").tokens();
        assertThat(tokens).extracting(Tokenizer.Token::start).containsExactly(0, 5, 12);
        assertThat(tokens).extracting(Tokenizer.Token::end).containsExactly(3, 10, 13);
    }

    /** Checks that random arguments are unchanged after they are quoted, joined and tokenized. */
    @Test
    void quotedWordsComeBack() {
        for (long seed = 0; seed < 2_000; seed++) {
            SplittableRandom random = new SplittableRandom(seed);
            List<String> words = new ArrayList<>();
            int count = random.nextInt(1, 5);
            for (int i = 0; i < count; i++) {
                byte[] bytes = new byte[random.nextInt(0, 8)];
                String alphabet = "ab '\"\\#|\n\tx-=$!{}é€😀\u0000\u00ff";
                if (random.nextBoolean()) {
                    random.nextBytes(bytes);
                    words.add(Bytes.toText(bytes));
                } else {
                    StringBuilder word = new StringBuilder();
                    for (int c = 0; c < bytes.length; c++) {
                        int[] points = alphabet.codePoints().toArray();
                        word.appendCodePoint(points[random.nextInt(points.length)]);
                    }
                    words.add(word.toString());
                }
            }
            String line = String.join(" ", words.stream().map(Words::quoted).toList());
            assertThat(words(line)).as("seed %d: %s", seed, line).isEqualTo(words);
        }
    }

    /** Checks that random input never causes an exception and that all token offsets lie within the text. */
    @Test
    void anyTextIsSplitOrRefused() {
        String alphabet = "ab '\"\\#|\nxu0f=-";
        for (long seed = 0; seed < 20_000; seed++) {
            SplittableRandom random = new SplittableRandom(seed);
            StringBuilder text = new StringBuilder();
            int length = random.nextInt(0, 16);
            for (int i = 0; i < length; i++) {
                text.append(alphabet.charAt(random.nextInt(alphabet.length())));
            }
            Tokenizer.Line line = Tokenizer.split(text.toString());
            int end = 0;
            for (Tokenizer.Token token : line.tokens()) {
                assertThat(token.start()).as("seed %d", seed).isGreaterThanOrEqualTo(end);
                end = token.end();
                assertThat(end).as("seed %d", seed).isLessThanOrEqualTo(text.length());
            }
            assertThat(line.state() == State.BAD).as("seed %d", seed).isEqualTo(line.problem() != null);
        }
    }

    @Test
    void bytesSurviveText() {
        for (long seed = 0; seed < 2_000; seed++) {
            SplittableRandom random = new SplittableRandom(seed);
            byte[] bytes = new byte[random.nextInt(0, 12)];
            random.nextBytes(bytes);
            assertThat(Bytes.of(Bytes.toText(bytes))).as("seed %d", seed).isEqualTo(bytes);
        }
    }

    private static List<String> words(String text) {
        Tokenizer.Line line = Tokenizer.split(text);
        assertThat(line.state()).as("%s: %s", text, line.problem()).isEqualTo(State.COMPLETE);
        return List.of(line.words());
    }

    private static void assertBad(String text, int at, String problem) {
        Tokenizer.Line line = Tokenizer.split(text);
        assertThat(line.state()).isEqualTo(State.BAD);
        assertThat(line.problemAt()).isEqualTo(at);
        assertThat(line.problem()).contains(problem);
    }

    /**
     * Covers the forms in which shells and their tools quote {@code it's here}, since they cannot escape a quote inside
     * single quotes.
     */
    @Test
    void quotesMayFollowEachOtherAsInAShell() {
        assertThat(words("put k 'it'\\''s here' x")).containsExactly("put", "k", "it's here", "x");
        assertThat(words("put k 'it'\"'\"'s here'")).containsExactly("put", "k", "it's here");
        assertThat(words("put k \"it\"\\''s'")).containsExactly("put", "k", "it's");
        assertThat(words("put k ''\\''x'")).containsExactly("put", "k", "'x");
        assertBad("put k 'it''s'", 10, "a space is missing after the closing quote");
    }

    /** Covers the Unicode spaces that occur in text pasted from slides, emails and web pages. */
    @Test
    void blanksOfAllKindsAreBlanks() {
        assertThat(words("put\u00a0city\u3000Delhi\u2009")).containsExactly("put", "city", "Delhi");
        assertThat(words("\ufeffput city \u200bDelhi")).containsExactly("put", "city", "Delhi");
        assertThat(words("put city 'New\u00a0Delhi'")).containsExactly("put", "city", "New\u00a0Delhi");
        assertThat(words(Words.quoted("New\u00a0Delhi"))).containsExactly("New\u00a0Delhi");
    }

    @Test
    void whatLooksLikeAnotherCharacterIsNamed() {
        assertBad("put city \u201cNew Delhi\u201d", 9, "\u201c (U+201C) is not a quote here: write ' or \"");
        assertBad("put city \u2018Delhi\u2019", 9, "(U+2018)");
        assertBad("scan --from=\u201ea b\u201c", 12, "(U+201E)");
        assertBad("scan \u2014limit 5", 5, "\u2014 (U+2014) does not begin an option: write - or --");
        assertBad("scan -\u2013limit 5", 6, "(U+2013)");
        assertBad("put city Del\u200bhi", 12, "an invisible U+200B is here");
        assertBad("put path \u202aC:\\data", 9, "U+202A");
    }

    @Test
    void typographyInsideAWordOrQuotesIsText() {
        assertThat(words("put k don\u2019t")).containsExactly("put", "k", "don\u2019t");
        assertThat(words("put k '\u201cHello\u201d \u2014 she said'"))
                .containsExactly("put", "k", "\u201cHello\u201d \u2014 she said");
        assertThat(words("put k 1914\u20131918 \u2013 \u20135"))
                .containsExactly("put", "k", "1914\u20131918", "\u2013", "\u20135");
        String family = "\ud83d\udc68\u200d\ud83d\udc69";
        assertThat(words("put k " + family)).containsExactly("put", "k", family);
        for (String word : List.of("\u201cHello\u201d", "\u2014x", "a\u200bb", "```")) {
            assertThat(words(Words.quoted(word))).containsExactly(word);
        }
    }

    @Test
    void fencesAroundPastedLinesAreNoCommands() {
        assertThat(words("```")).isEmpty();
        assertThat(words("  ```sh ")).isEmpty();
        assertThat(words("put k ```")).containsExactly("put", "k", "```");
    }
}
