package kvctl.check;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.Reader;
import java.io.StringReader;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests reading histories produced by other tools. The sample files are in directories named after the expected result.
 */
class ThirdPartyHistoriesTest {
    private static Stream<Path> listSampleFiles(String directory) throws IOException, URISyntaxException {
        List<Path> files;
        try (Stream<Path> all = Files.list(Path.of(ThirdPartyHistoriesTest.class
                .getResource("histories/" + directory)
                .toURI()))) {
            files = all.sorted().toList();
        }
        assertThat(files).isNotEmpty();
        return files.stream();
    }

    static Stream<Path> linearizableSamples() throws IOException, URISyntaxException {
        return listSampleFiles("ok");
    }

    static Stream<Path> violatingSamples() throws IOException, URISyntaxException {
        return listSampleFiles("violated");
    }

    static Stream<Path> rejectedSamples() throws IOException, URISyntaxException {
        return listSampleFiles("refused");
    }

    private static History readHistory(Path file) throws IOException {
        try (Reader in = Files.newBufferedReader(file)) {
            return HistoryFormat.read(in);
        }
    }

    private static History readHistory(String text) throws IOException {
        return HistoryFormat.read(new StringReader(text));
    }

    @ParameterizedTest
    @MethodSource("linearizableSamples")
    void linearizableSampleHistoriesPass(Path file) throws IOException {
        History history = readHistory(file);
        assertThat(history.operations()).hasSizeGreaterThan(1);
        assertThat(Linearizability.check(history)).hasToString("OK");
    }

    @ParameterizedTest
    @MethodSource("violatingSamples")
    void violationsInSampleHistoriesAreDetected(Path file) throws IOException {
        History history = readHistory(file);
        Verdict verdict = Linearizability.check(history);
        assertThat(verdict.kind()).isEqualTo(Verdict.Kind.VIOLATED);
        assertThat(FirstValue.explaining(history, verdict, Budget.USUAL)).isEmpty();
    }

    @ParameterizedTest
    @MethodSource("rejectedSamples")
    void nonRegisterHistoryIsRejectedWithOffendingEvent(Path file) {
        assertThatThrownBy(() -> readHistory(file))
                .isInstanceOf(HistoryFormatException.class)
                .hasMessageMatching(
                        "line [1-9]+, column 1: :f :\\w+ (is not one of :read, :write, :cas, :append, :delete|with .* is "
                                + "not supported: a history can have only registers that hold a number, a word or a "
                                + "string)");
    }

    /**
     * A history does not record the register's initial value, so the checker can only suggest one. In each test case,
     * the second column is the initial value that would make the history linearizable, or {@code -} if none should be
     * suggested.
     */
    @ParameterizedTest
    @CsvSource(delimiter = '|', nullValues = "-", textBlock = """
            read 0; cas [0 3]; read 3                | 0
            read 0; read nil                         | -
            read ''; write 1                         | ''
            read 9; write 1; read 1                  | 9
            read 9; write 9                          | -
            cas [5 6]; read 6                        | 5
            write 1; read 0                          | -
            write 0; write 1; read 0                 | -
            """)
    void unwrittenValueIsSuggestedAsInitialValue(String steps, String initialValue) throws IOException {
        StringBuilder text = new StringBuilder();
        for (String step : steps.replace("''", "\"\"").split("; ")) {
            String[] tokens = step.split(" ", 2);
            String invokedValue = tokens[0].equals("read") ? "nil" : tokens[1];
            text.append("0\tinvoke\t").append(tokens[0]).append('\t').append(invokedValue);
            text.append("\n0\tok\t")
                    .append(tokens[0])
                    .append('\t')
                    .append(tokens[1])
                    .append('\n');
        }
        History history = readHistory(text.toString());
        Verdict verdict = Linearizability.check(history);
        assertThat(verdict.kind()).isEqualTo(Verdict.Kind.VIOLATED);
        assertThat(FirstValue.explaining(history, verdict, Budget.USUAL).orElse(null))
                .isEqualTo(initialValue);
        if (initialValue != null) {
            assertThat(Linearizability.check(history.from(initialValue))).hasToString("OK");
        }
    }

    @Test
    void violationReportShowsInitialValue() throws IOException {
        History history =
                readHistory("0\tinvoke\tread\tnil\n0\tok\tread\tnil\n").from("0");
        assertThat(Linearizability.check(history).toString()).contains("{initially put register \"0\" -> done");
    }

    /**
     * With a millisecond clock, whether written in ms or ns, an invocation listed after a response with the same
     * timestamp is not concurrent with it.
     */
    @ParameterizedTest
    @ValueSource(strings = {"7", "7000000"})
    void coarseClockDoesNotHideViolations(String time) throws IOException {
        String read = "{:process 0 :type :invoke :f :read :time T}{:process 0 :type :ok :f :read :value nil :time T}"
                .replace("T", time);
        String write = "{:process 1 :type :invoke :f :write :value 1 :time T}{:process 1 :type :ok :f :write :time T}"
                .replace("T", time);
        assertThat(Linearizability.check(readHistory(write + read)).kind()).isEqualTo(Verdict.Kind.VIOLATED);
        assertThat(Linearizability.check(readHistory(read + write)).kind()).isEqualTo(Verdict.Kind.OK);
        assertThat(Linearizability.check(readHistory(write + read.replace(":process 0", ":process 1")))
                        .kind())
                .isEqualTo(Verdict.Kind.VIOLATED);
    }

    @Test
    void porcupineMissingKeyDiffersFromEmptyString() throws IOException {
        String get = "{\"ClientId\":0,\"Input\":{\"Op\":0,\"Key\":\"a\"},\"Call\":%d,\"Output\":%s,\"Return\":%d}\n";
        String put =
                "{\"ClientId\":1,\"Input\":{\"Op\":1,\"Key\":\"a\",\"Value\":\"\"},\"Call\":3,\"Output\":{},\"Return\":4}\n";
        String missing = get.formatted(1, "{\"Err\":\"ErrNoKey\"}", 2);
        String empty = get.formatted(5, "{\"Value\":\"\",\"Err\":\"OK\"}", 6);
        String open = get.formatted(7, "null", 0);
        History history = readHistory(missing + put + empty + open);
        assertThat(Linearizability.check(history).kind()).isEqualTo(Verdict.Kind.OK);
        assertThat(history.operations()).hasSize(4);
        assertThat(Linearizability.check(readHistory(missing + empty)).kind()).isEqualTo(Verdict.Kind.VIOLATED);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            {:process 0 :type :invoke :f :write :value ["a" 1]} {:process 1 :type :invoke :f :read :value nil} | line 1, column 53: its :value has no key, unlike those of other events: [key value]
            {:process 0 :type :invoke :f :read :value nil} {:process 1 :type :invoke :f :write :value [1 2 3]} | line 1, column 48: :f :write with [1 2 3] is not supported: a history can have only registers that hold a number, a word or a string
            {:type :invoke :f :read :value nil}                                                                | line 1, column 1: :process is missing
            0 invoke write x 1 0 y                                                                             | -
            """)
    void malformedOrInconsistentEventsAreRejected(String text, String message) throws IOException {
        if (message.equals("-")) {
            assertThat(readHistory(text).operations())
                    .containsExactly(Call.put(0, "register", "x 1 0 y", 0).unknown());
        } else {
            assertThatThrownBy(() -> readHistory(text)).hasMessage(message);
        }
    }

    @Test
    void tableWithFifthColumnRequiresHeaderLine() {
        assertThatThrownBy(() -> readHistory("0\tinvoke\twrite\tk\t1\n"))
                .hasMessage(
                        "line 1, column 1: there are more columns than process, type, operation and value: name them in a header line, such as 'process type f key value'");
    }

    /**
     * In a history table a value may contain spaces, so the column where it starts must be inferred from the invocation
     * rows. In a space-separated table it may contain commas too.
     */
    @Test
    void separatorSpacesAreDistinguishedFromSpacesInValues() throws IOException {
        String keyed = "0 invoke put k a, b, c\n0 ok put k a, b, c\n1 invoke get k\n1 ok get k a, b, c\n";
        assertThat(readHistory(keyed).of("k"))
                .containsExactly(
                        Call.put(0, "k", "a, b, c", 0).written(1, Operation.NOT_TOLD),
                        Call.get(1, "k", 2).read(3, "a, b, c", Operation.NOT_TOLD));
        assertThat(readHistory(keyed.replace("\n", "  \n"))).isEqualTo(readHistory(keyed));
        assertThat(readHistory(keyed.replace("get k\n", "get nil\n")).of("register"))
                .hasSize(2);
        assertThat(readHistory("process type f key value\n" + keyed.replace("get k\n", "get k 17\n")))
                .isEqualTo(readHistory(keyed));
        assertThatThrownBy(() -> readHistory(keyed + "2 invoke get\n"))
                .hasMessage(
                        "line 5, column 1: it is unclear where the key ends if the columns are separated only by spaces: put tabs between them, or name them in a header line, such as 'process type f key value'");
        assertThatThrownBy(() -> readHistory(keyed.replace("get k\n", "get k nil 17\n")))
                .hasMessageStartingWith("line 3, column 1: it is unclear where the key ends");
    }

    /**
     * Tests that the Porcupine history reader rejects ambiguous printed Go structs, and JSON with unexpected fields or
     * with no fields because the Go fields were unexported.
     */
    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            [{0 {1 x a b} 100 {} 200}]                                                            | line 1, column 2: this Go output does not show where a key ends
            []porcupine.Operation{porcupine.Operation{ClientId:0, Input:models.KvInput{Op:0x1}}}  | line 1, column 3: this Go output does not show where a key ends
            [{"ClientId":0,"Input":{},"Call":1,"Output":{},"Return":2}]                           | line 1, column 2: its input can't be read: expected Input {Op, Key
            [{"ClientId":0,"Input":{"Op":0,"Arg1":1},"Call":1,"Output":{},"Return":2}]            | line 1, column 2: its input can't be read: expected Input {Op, Key
            [{"ClientId":0,"Input":{"Op":7,"Key":"x"},"Call":1,"Output":{},"Return":2}]           | line 1, column 2: the Op of its Input must be 0 or get, 1 or put, 2 or append, not 7
            [{"ClientId":0,"Input":{"Op":0,"Key":"x"},"Call":3,"Output":{},"Return":2}]           | line 1, column 2: the operation returns before it is called
            """)
    void ambiguousOrInvalidPorcupineOperationsAreRejected(String text, String message) {
        assertThatThrownBy(() -> readHistory(text))
                .isInstanceOf(HistoryFormatException.class)
                .hasMessageStartingWith(message);
    }

    /** Tests reading history tables in the layouts that spreadsheets and old editors save. */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "0\tinvoke\twrite\t[\r1\tinvoke\tread\t\r1\tok\tread\t[\r",
                "Run 5\n\nprocess\ttype\tf\tvalue\terror\t\n0\tinvoke\twrite\t[\t\t\n1\tinvoke\tread\t\t\t\n1\tok\tread\t[\t\t\n",
                "value\tprocess\ttype\top\n[\t0\tinvoke\twrite\n\t1\tinvoke\tread\n[\t1\tok\tread\n",
                "\"process\";\"type\";\"f\";\"value\"\n\"0\";\"invoke\";\"write\";\"[\"\n\"1\";\"invoke\";\"read\";\"\"\n\"1\";\"ok\";\"read\";\"[\"\n"
            })
    void alternativeTableLayoutsAreAccepted(String text) throws IOException {
        assertThat(readHistory(text).operations())
                .containsExactlyInAnyOrder(
                        Call.put(0, "register", "[", 0).unknown(),
                        Call.get(1, "register", 1).read(2, "[", Operation.NOT_TOLD));
    }

    private static final String EDN = """
            {:process 0, :type :invoke, :f :write, :value ["k" "1"]}
            {:process 0, :type :ok, :f :write, :value ["k" "1"]}
            {:process 1, :type :invoke, :f :read, :value ["k" nil]}
            {:process 1, :type :ok, :f :read, :value ["k" "1"]}
            """;

    private static final String JSON = """
            {"process": 0, "type": "invoke", "f": "write", "key": "k", "value": "1"}
            {"process": 0, "type": "ok", "f": "write", "key": "k", "value": "1"}
            {"process": 1, "type": "invoke", "f": "read", "key": "k", "value": null}
            {"process": 1, "type": "ok", "f": "read", "key": "k", "value": "1"}
            """;

    private static final String TABS = """
            process\ttype\tf\tkey\tvalue
            0\tinvoke\twrite\tk\t1
            0\tok\twrite\tk\t1
            1\tinvoke\tread\tk\tnil
            1\tok\tread\tk\t1
            """;

    /**
     * Text copied from slides, PDFs and email can contain invisible or look-alike characters. Unless they are reported,
     * they affect the verdict or make the error message appear wrong.
     */
    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            EDN  | ["k" nil] | [\u201ck\u201d nil]          | line 3, column 47: \u201c (U+201C) has no meaning here: type " instead
            EDN  | "1"]}$    | \u201c1\u201d]}              | line 4, column 47: \u201c (U+201C) has no meaning
            EDN  | "         | \u201c                       | line 1, column 48: \u201c (U+201C) has no meaning
            EDN  | ,         | ,\u00a0                      | line 1, column 13: U+00A0 (no-break space) has no meaning here: type a space instead
            EDN  | "1"]}$    | 1\u200b]}                    | line 4, column 48: U+200B (zero width space) has no meaning here: delete it
            EDN  | "1"]}$    | \u22121]}                    | line 4, column 47: \u2212 (U+2212) has no meaning here: type - instead
            EDN  | ["k" nil] | ["k\u201d nil]               | line 3, column 49: \u201d (U+201D) does not end a string: type " instead
            JSON | "process" | \u201cprocess\u201d          | line 1, column 2: \u201c (U+201C) has no meaning
            JSON | "f"       | \u201cf\u201d                | line 1, column 34: \u201c (U+201C) has no meaning
            JSON | "invoke"  | "invoke\u201d                | line 1, column 31: \u201d (U+201D) does not end a string
            JSON | "key"     | "key\u00a0"                  | line 1, column 52: U+00A0 (no-break space) has no meaning
            JSON | "ok"      | "ok\u200b"                   | line 2, column 1: :type :ok\u200b is not one of :invoke, :ok, :fail, :info; it contains U+200B (zero width space)
            TABS | 1$        | 1\u00a0                      | line 5, column 14: U+00A0 (no-break space) has no meaning
            TABS | 1$        | 1\u200b                      | line 5, column 14: U+200B (zero width space) has no meaning
            TABS | 1$        | \u201c1\u201d                | line 5, column 13: \u201c (U+201C) has no meaning
            TABS | key       | key\u00a0                    | line 1, column 19: U+00A0 (no-break space) has no meaning
            TABS | `\\t`     | \u00a0                       | line 1, column 8: U+00A0 (no-break space) has no meaning
            """)
    void confusableCharactersInCopiedTextAreReported(String form, String from, String to, String message) {
        String good = form.equals("EDN") ? EDN : form.equals("JSON") ? JSON : TABS;
        boolean last = from.endsWith("$");
        String text = last ? good.replaceFirst(from.replaceAll("([\\[{])", "\\\\$1") + "\n?\\z", to + "\n") : null;
        String copied = last ? text : good.replace(from.equals("\\t") ? "\t" : from, to);
        assertThat(copied).isNotEqualTo(good);
        assertThatThrownBy(() -> readHistory(copied))
                .isInstanceOf(HistoryFormatException.class)
                .message()
                .startsWith(message);
    }

    @Test
    void confusableCharactersInQuotesArePartOfValue() throws IOException {
        for (String value : List.of("\u201c1\u201d", "1\u00a0", "\u200b1", "5\u2033, \u2013 \ufb01")) {
            for (String good : List.of(EDN, JSON, TABS.replaceAll("1(?=\n)", "\"1\""))) {
                String all = good.replace("\"1\"", '"' + value + '"');
                assertThat(Linearizability.check(readHistory(all))).as(all).hasToString("OK");
                String one = good.replaceFirst("\"1\"", '"' + value + '"');
                assertThat(Linearizability.check(readHistory(one)).kind())
                        .as(one)
                        .isEqualTo(Verdict.Kind.VIOLATED);
            }
        }
    }

    @Test
    void typographicApostropheInsideWordIsAccepted() throws IOException {
        String all = TABS.replaceAll("1(?=\n)", "O\u2019Brien");
        assertThat(Linearizability.check(readHistory(all))).as(all).hasToString("OK");
    }

    @Test
    void textAfterSemicolonInTableCellIsPartOfValue() throws IOException {
        String all = "0\tinvoke\twrite\t1;2\n0\tok\twrite\t1;2\n1\tinvoke\tread\tnil\n1\tok\tread\t1;2\n";
        assertThat(Linearizability.check(readHistory(all))).as(all).hasToString("OK");
        assertThat(Linearizability.check(readHistory(all.replaceFirst("2\n$", "3\n")))
                        .kind())
                .isEqualTo(Verdict.Kind.VIOLATED);
    }

    /**
     * Tests that Markdown code fences around a history are ignored, and that Jepsen log lines are read even if an
     * editor replaced their hyphen with a typographic dash.
     */
    @Test
    void markdownCodeFencesAreIgnored() throws IOException {
        String log = TABS.lines()
                .skip(1)
                .map(line -> "INFO jepsen.util \u2013 " + line + "\n")
                .reduce("", String::concat);
        for (String good : List.of(EDN, JSON, TABS, log.replace("\tk\t", "\t"))) {
            History history = readHistory("```edn\n" + good + "```\n");
            assertThat(history.operations()).as(good).hasSize(2);
            assertThat(Linearizability.check(history)).hasToString("OK");
        }
    }
}
