package kvctl.check;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests how events are ordered when history files are concatenated or timestamps are slightly out of order. */
class EventOrderTest {
    private static final String SORTED_WARNING_SUFFIX = ": the events were sorted by time.";

    private static HistoryFormat.Reading parseHistoryFiles(String... files) throws IOException {
        return HistoryFormat.readAll(Arrays.stream(files)
                .map(file -> new ByteArrayInputStream(file.getBytes(StandardCharsets.UTF_8)))
                .toList());
    }

    private static Verdict.Kind checkAndGetVerdictKind(HistoryFormat.Reading reading) {
        return Linearizability.check(reading.history()).kind();
    }

    /**
     * Returns the JSON invocation and completion events of one operation. Each time ends in the placeholder {@code MS},
     * which tests replace with a suffix that sets the unit.
     */
    private static String formatOperationEvents(int process, String f, String value, int from, int to) {
        String event = "{\"process\": %d, \"f\": \"%s\", \"type\": \"%s\", \"value\": %s, \"time\": %dMS}\n";
        return event.formatted(process, f, "invoke", f.equals("read") ? "null" : value, from)
                + event.formatted(process, f, "ok", value, to);
    }

    private static final String WRITER_EVENTS =
            formatOperationEvents(1, "write", "5", 10, 20) + formatOperationEvents(1, "write", "6", 50, 60);

    @ParameterizedTest
    @ValueSource(strings = {"000000", "", "000", ".25", "e-3"})
    void concatenatedClientFilesAreSortedByTimeInAnyUnit(String unitSuffix) throws IOException {
        String correct = formatOperationEvents(2, "read", "5", 30, 40) + formatOperationEvents(2, "read", "6", 70, 80);
        String stale = formatOperationEvents(2, "read", "5", 30, 40) + formatOperationEvents(2, "read", "5", 70, 80);
        for (String[] files : List.of(new String[] {correct, WRITER_EVENTS}, new String[] {WRITER_EVENTS, correct})) {
            HistoryFormat.Reading reading =
                    parseHistoryFiles(String.join("", files).replace("MS", unitSuffix));
            assertThat(reading.remark()).isEqualTo("The time goes back in line 5" + SORTED_WARNING_SUFFIX);
            assertThat(checkAndGetVerdictKind(reading)).isEqualTo(Verdict.Kind.OK);
        }
        assertThat(checkAndGetVerdictKind(parseHistoryFiles((stale + WRITER_EVENTS).replace("MS", unitSuffix))))
                .isEqualTo(Verdict.Kind.VIOLATED);
        assertThat(checkAndGetVerdictKind(parseHistoryFiles((WRITER_EVENTS + stale).replace("MS", unitSuffix))))
                .isEqualTo(Verdict.Kind.VIOLATED);
    }

    @Test
    void isoDatesAreAcceptedAsTimestamps() throws IOException {
        String text = "process,type,f,value,time\n"
                + "b,invoke,read,nil,2026-02-08T11:17:58Z\nb,ok,read,1,2026-02-08T11:17:59.5Z\n"
                + "a,invoke,write,1,2026-02-08T12:17:56+01:00\na,ok,write,1,2026-02-08T12:17:57.25+01:00\n";
        assertThat(checkAndGetVerdictKind(parseHistoryFiles(text))).isEqualTo(Verdict.Kind.OK);
        String python = text.replace("12:17", "11:17").replaceAll("Z|[+]01:00", "");
        assertThat(checkAndGetVerdictKind(parseHistoryFiles(python)))
                .as("without a zone")
                .isEqualTo(Verdict.Kind.OK);
    }

    /**
     * Line order must be kept when an event is logged slightly late. Ordered by timestamp, this test's read would be
     * concurrent with the write, which would hide the violation.
     */
    @Test
    void lineOrderIsKeptWhenEventIsLoggedMicrosecondsLate() throws IOException {
        String late = formatOperationEvents(1, "write", "5", 10, 20_000)
                + formatOperationEvents(2, "read", "null", 19_995, 30_000);
        HistoryFormat.Reading reading = parseHistoryFiles(late.replace("MS", ""));
        assertThat(checkAndGetVerdictKind(reading)).isEqualTo(Verdict.Kind.VIOLATED);
        assertThat(reading.remark())
                .isEqualTo("Line 3 has a slightly earlier time than the line before; the order of the lines was kept.");
        String readEvents = formatOperationEvents(2, "read", "5", 5, 19_990);
        String[] lines = (formatOperationEvents(1, "write", "5", 10, 20_000)
                        + formatOperationEvents(1, "write", "6", 20_001, 30_000))
                .split("(?<=\n)");
        String overtaken = readEvents.replaceFirst("(?s)\n.*", "\n") + lines[0] + lines[1] + lines[2];
        reading =
                parseHistoryFiles((overtaken + readEvents.replaceFirst("(?s).*?\n", "") + lines[3]).replace("MS", ""));
        assertThat(reading.remark())
                .as("a response and the next invocation are close together")
                .contains("slightly");
        assertThat(parseHistoryFiles(WRITER_EVENTS.replace("MS", "")).remark()).isNull();
    }

    /**
     * The order in which history files are given must not affect the verdict. Here one file has a read that runs
     * entirely during the other file's write, so it may or may not observe the write.
     */
    @ParameterizedTest
    @ValueSource(strings = {"000000", ".0"})
    void fileOrderDoesNotAffectVerdict(String unitSuffix) throws IOException {
        String writer = formatOperationEvents(1, "write", "5", 1_000, 4_000).replace("MS", unitSuffix);
        String reader = formatOperationEvents(2, "read", "null", 2_000, 3_000).replace("MS", unitSuffix);
        assertThat(checkAndGetVerdictKind(parseHistoryFiles(writer, reader))).isEqualTo(Verdict.Kind.OK);
        assertThat(checkAndGetVerdictKind(parseHistoryFiles(reader, writer))).isEqualTo(Verdict.Kind.OK);
        assertThat(checkAndGetVerdictKind(parseHistoryFiles(writer + reader)))
                .as("concatenated")
                .isEqualTo(Verdict.Kind.OK);
        String before = formatOperationEvents(1, "write", "5", 1_000, 2_000).replace("MS", unitSuffix);
        assertThat(checkAndGetVerdictKind(parseHistoryFiles(before, reader)))
                .as("at the same time")
                .isEqualTo(Verdict.Kind.OK);
        assertThat(checkAndGetVerdictKind(parseHistoryFiles(reader, before))).isEqualTo(Verdict.Kind.OK);
    }

    @Test
    void parseErrorIdentifiesItsFile() {
        for (String invalid : List.of("0 invoke read a b\n", "process\u00a0type f\n", "0\tinvoke\tread\t\u201c1\n")) {
            assertThatThrownBy(() -> parseHistoryFiles(
                            invalid, invalid.charAt(1) == ' ' ? "0 ok read a b\n" : "0\tinvoke\tread\tnil\n"))
                    .isInstanceOfSatisfying(
                            HistoryFormatException.class,
                            e -> assertThat(e.source()).as(invalid).isZero());
        }
    }

    @Test
    void timestampsAreIgnoredWhenClockWasSetBack() throws IOException {
        String text = WRITER_EVENTS
                + formatOperationEvents(1, "write", "7", 15, 16)
                + formatOperationEvents(2, "read", "7", 30, 40);
        HistoryFormat.Reading reading = parseHistoryFiles(text.replace("MS", ""));
        assertThat(checkAndGetVerdictKind(reading)).isEqualTo(Verdict.Kind.OK);
        assertThat(reading.remark())
                .contains("have two calls at once, so the order of the lines was kept")
                .contains("FILE FILE");
    }

    @Test
    void multipleFilesAreMergedIntoOneHistory() throws IOException {
        String correct = formatOperationEvents(1, "read", "5", 30, 40) + formatOperationEvents(1, "read", "6", 70, 80);
        String stale = formatOperationEvents(1, "read", "5", 30, 40) + formatOperationEvents(1, "read", "5", 70, 80);
        for (String unitSuffix : List.of("", "000000")) {
            HistoryFormat.Reading reading =
                    parseHistoryFiles(correct.replace("MS", unitSuffix), WRITER_EVENTS.replace("MS", unitSuffix));
            assertThat(reading.remark()).isEqualTo("The events were sorted by time.");
            assertThat(checkAndGetVerdictKind(reading)).isEqualTo(Verdict.Kind.OK);
            assertThat(checkAndGetVerdictKind(parseHistoryFiles(
                            WRITER_EVENTS.replace("MS", unitSuffix), stale.replace("MS", unitSuffix))))
                    .isEqualTo(Verdict.Kind.VIOLATED);
        }
        assertThatThrownBy(() -> parseHistoryFiles(
                        correct.replace("MS", ""),
                        WRITER_EVENTS.replace("\"time\"", "\"when\"").replace("MS", "")))
                .hasMessageEndingWith("several files can be checked together only if each event has a time");
        assertThatThrownBy(() -> parseHistoryFiles(correct.replace("MS", ""), "{\"process\": x}"))
                .isInstanceOfSatisfying(
                        HistoryFormatException.class,
                        e -> assertThat(e.source()).isOne())
                .hasMessageStartingWith("line 1, column 13: ");
    }

    /**
     * In concatenated history files, the events after the first array or after a second header line must also be read.
     */
    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            [{"process":0,"type":"invoke","f":"write","value":1},{"process":0,"type":"ok","f":"write"}] | [{"process":1,"type":"invoke","f":"read"},{"process":1,"type":"ok","f":"read","value":2}]
            [{:process 0 :type :invoke :f :write :value 1} {:process 0 :type :ok :f :write}]            | [{:process 1 :type :invoke :f :read} {:process 1 :type :ok :f :read :value 2}]
            process,type,f,value;0,invoke,write,1;0,ok,write,1                                          | process,type,f,value;1,invoke,read,;1,ok,read,2
            process,type,f,value;0,invoke,write,1;0,ok,write,1                                          | Value,F,Type,Process;,read,invoke,1;2,read,ok,1
            """)
    void eventsOfSecondConcatenatedFileAreNotSkipped(String first, String second) throws IOException {
        String lines = (first + "\n" + second + "\n").replace(';', '\n');
        assertThat(parseHistoryFiles(lines).history().operations()).hasSize(2);
        assertThat(checkAndGetVerdictKind(parseHistoryFiles(lines))).isEqualTo(Verdict.Kind.VIOLATED);
    }
}
