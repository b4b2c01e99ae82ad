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
    private static final String SORTED = ": the events were sorted by time.";

    private static HistoryFormat.Reading read(String... files) throws IOException {
        return HistoryFormat.readAll(Arrays.stream(files)
                .map(file -> new ByteArrayInputStream(file.getBytes(StandardCharsets.UTF_8)))
                .toList());
    }

    private static Verdict.Kind kind(HistoryFormat.Reading reading) {
        return Linearizability.check(reading.history()).kind();
    }

    /**
     * Returns the JSON invocation and completion events of one operation. Each time ends in the placeholder {@code MS},
     * which tests replace with a suffix that sets the unit.
     */
    private static String op(int process, String f, String value, int from, int to) {
        String event = "{\"process\": %d, \"f\": \"%s\", \"type\": \"%s\", \"value\": %s, \"time\": %dMS}\n";
        return event.formatted(process, f, "invoke", f.equals("read") ? "null" : value, from)
                + event.formatted(process, f, "ok", value, to);
    }

    private static final String WRITER = op(1, "write", "5", 10, 20) + op(1, "write", "6", 50, 60);

    @ParameterizedTest
    @ValueSource(strings = {"000000", "", "000", ".25", "e-3"})
    void aFileForEachClientIsSortedByTimeWhateverItsUnit(String ms) throws IOException {
        String right = op(2, "read", "5", 30, 40) + op(2, "read", "6", 70, 80);
        String stale = op(2, "read", "5", 30, 40) + op(2, "read", "5", 70, 80);
        for (String[] files : List.of(new String[] {right, WRITER}, new String[] {WRITER, right})) {
            HistoryFormat.Reading reading = read(String.join("", files).replace("MS", ms));
            assertThat(reading.remark()).isEqualTo("The time goes back in line 5" + SORTED);
            assertThat(kind(reading)).isEqualTo(Verdict.Kind.OK);
        }
        assertThat(kind(read((stale + WRITER).replace("MS", ms)))).isEqualTo(Verdict.Kind.VIOLATED);
        assertThat(kind(read((WRITER + stale).replace("MS", ms)))).isEqualTo(Verdict.Kind.VIOLATED);
    }

    @Test
    void datesAreTimes() throws IOException {
        String text = "process,type,f,value,time\n"
                + "b,invoke,read,nil,2026-02-08T11:17:58Z\nb,ok,read,1,2026-02-08T11:17:59.5Z\n"
                + "a,invoke,write,1,2026-02-08T12:17:56+01:00\na,ok,write,1,2026-02-08T12:17:57.25+01:00\n";
        assertThat(kind(read(text))).isEqualTo(Verdict.Kind.OK);
        String python = text.replace("12:17", "11:17").replaceAll("Z|[+]01:00", "");
        assertThat(kind(read(python))).as("without a zone").isEqualTo(Verdict.Kind.OK);
    }

    /** Ordered by timestamp, the read would be concurrent with the write, which would hide the violation. */
    @Test
    void anEventThatIsLateByMicrosecondsKeepsItsLine() throws IOException {
        String late = op(1, "write", "5", 10, 20_000) + op(2, "read", "null", 19_995, 30_000);
        HistoryFormat.Reading reading = read(late.replace("MS", ""));
        assertThat(kind(reading)).isEqualTo(Verdict.Kind.VIOLATED);
        assertThat(reading.remark())
                .isEqualTo("Line 3 has a slightly earlier time than the line before; the order of the lines was kept.");
        String answer = op(2, "read", "5", 5, 19_990);
        String[] lines = (op(1, "write", "5", 10, 20_000) + op(1, "write", "6", 20_001, 30_000)).split("(?<=\n)");
        String overtaken = answer.replaceFirst("(?s)\n.*", "\n") + lines[0] + lines[1] + lines[2];
        reading = read((overtaken + answer.replaceFirst("(?s).*?\n", "") + lines[3]).replace("MS", ""));
        assertThat(reading.remark())
                .as("an answer and the next call are close together")
                .contains("slightly");
        assertThat(read(WRITER.replace("MS", "")).remark()).isNull();
    }

    /** The read starts and ends while the write is in flight, so it may or may not observe the write. */
    @ParameterizedTest
    @ValueSource(strings = {"000000", ".0"})
    void theOrderOfTheFilesChangesNoVerdict(String ms) throws IOException {
        String writer = op(1, "write", "5", 1_000, 4_000).replace("MS", ms);
        String reader = op(2, "read", "null", 2_000, 3_000).replace("MS", ms);
        assertThat(kind(read(writer, reader))).isEqualTo(Verdict.Kind.OK);
        assertThat(kind(read(reader, writer))).isEqualTo(Verdict.Kind.OK);
        assertThat(kind(read(writer + reader))).as("one behind the other").isEqualTo(Verdict.Kind.OK);
        String before = op(1, "write", "5", 1_000, 2_000).replace("MS", ms);
        assertThat(kind(read(before, reader))).as("at the same time").isEqualTo(Verdict.Kind.OK);
        assertThat(kind(read(reader, before))).isEqualTo(Verdict.Kind.OK);
    }

    @Test
    void anErrorNamesItsFile() {
        for (String wrong : List.of("0 invoke read a b\n", "process\u00a0type f\n", "0\tinvoke\tread\t\u201c1\n")) {
            assertThatThrownBy(() -> read(wrong, wrong.charAt(1) == ' ' ? "0 ok read a b\n" : "0\tinvoke\tread\tnil\n"))
                    .isInstanceOfSatisfying(
                            HistoryFormatException.class,
                            e -> assertThat(e.source()).as(wrong).isZero());
        }
    }

    @Test
    void aClockThatWasSetBackIsNotUsed() throws IOException {
        String text = WRITER + op(1, "write", "7", 15, 16) + op(2, "read", "7", 30, 40);
        HistoryFormat.Reading reading = read(text.replace("MS", ""));
        assertThat(kind(reading)).isEqualTo(Verdict.Kind.OK);
        assertThat(reading.remark())
                .contains("have two calls at once, so the order of the lines was kept")
                .contains("FILE FILE");
    }

    @Test
    void severalFilesAreOneHistory() throws IOException {
        String right = op(1, "read", "5", 30, 40) + op(1, "read", "6", 70, 80);
        String stale = op(1, "read", "5", 30, 40) + op(1, "read", "5", 70, 80);
        for (String ms : List.of("", "000000")) {
            HistoryFormat.Reading reading = read(right.replace("MS", ms), WRITER.replace("MS", ms));
            assertThat(reading.remark()).isEqualTo("The events were sorted by time.");
            assertThat(kind(reading)).isEqualTo(Verdict.Kind.OK);
            assertThat(kind(read(WRITER.replace("MS", ms), stale.replace("MS", ms))))
                    .isEqualTo(Verdict.Kind.VIOLATED);
        }
        assertThatThrownBy(() -> read(
                        right.replace("MS", ""),
                        WRITER.replace("\"time\"", "\"when\"").replace("MS", "")))
                .hasMessageEndingWith("several files can be judged together only if each event has a time");
        assertThatThrownBy(() -> read(right.replace("MS", ""), "{\"process\": x}"))
                .isInstanceOfSatisfying(
                        HistoryFormatException.class,
                        e -> assertThat(e.source()).isOne())
                .hasMessageStartingWith("line 1, column 13: ");
    }

    /** Events after the first array, or after a second header line, are part of the history. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            [{"process":0,"type":"invoke","f":"write","value":1},{"process":0,"type":"ok","f":"write"}] | [{"process":1,"type":"invoke","f":"read"},{"process":1,"type":"ok","f":"read","value":2}]
            [{:process 0 :type :invoke :f :write :value 1} {:process 0 :type :ok :f :write}]            | [{:process 1 :type :invoke :f :read} {:process 1 :type :ok :f :read :value 2}]
            process,type,f,value;0,invoke,write,1;0,ok,write,1                                          | process,type,f,value;1,invoke,read,;1,ok,read,2
            process,type,f,value;0,invoke,write,1;0,ok,write,1                                          | Value,F,Type,Process;,read,invoke,1;2,read,ok,1
            """)
    void nothingOfALaterFileIsPassedOver(String first, String second) throws IOException {
        String lines = (first + "\n" + second + "\n").replace(';', '\n');
        assertThat(read(lines).history().operations()).hasSize(2);
        assertThat(kind(read(lines))).isEqualTo(Verdict.Kind.VIOLATED);
    }
}
