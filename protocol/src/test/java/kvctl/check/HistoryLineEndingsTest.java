package kvctl.check;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.StringReader;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that errors in a history have the same position with LF, CRLF and CR line endings. */
final class HistoryLineEndingsTest {
    private static final String INVOKE = "{:process 0, :type :invoke, :f :write, :value 1}";

    @ParameterizedTest
    @ValueSource(strings = {"\n", "\r\n", "\r"})
    void ednErrorReportsItsLine(String lineEnd) {
        assertErrorOnThirdLine(String.join(lineEnd, INVOKE, "", "{:value \"open"));
    }

    @ParameterizedTest
    @ValueSource(strings = {"\n", "\r\n", "\r"})
    void tableErrorReportsItsLine(String lineEnd) {
        assertErrorOnThirdLine(String.join(lineEnd, "0 invoke write 1", "0 ok write 1", "0 invoke write \ufffd"));
    }

    @ParameterizedTest
    @ValueSource(strings = {"\n", "\r\n", "\r"})
    void commentEndsWithItsLine(String lineEnd) {
        assertErrorOnThirdLine(String.join(lineEnd, INVOKE, "; a comment", "{:value \"open"));
    }

    private static void assertErrorOnThirdLine(String history) {
        assertThatThrownBy(() -> HistoryFormat.read(new StringReader(history)))
                .isInstanceOf(HistoryFormatException.class)
                .hasMessageStartingWith("line 3,");
    }
}
