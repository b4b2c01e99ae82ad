package kvctl.e2e.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import kvctl.e2e.KvctlRunner;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests which differences between two releases count as breaking changes. */
final class OutputShapeTest {
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            {"a":1}         | {"a":2,"b":3}    | 0 | true
            {"a":[{"b":1}]} | {"a":[]}         | 0 | true
            {"a":{"b":1}}   | {"a":null}       | 0 | true
            a\tb            | a\tb\tc          | 0 | true
            {"a":1}         | {"a":1}          | 9 | false
            {"a":1}         | {"a":"1"}        | 0 | false
            {"a":[1]}       | {"a":[null,"1"]} | 0 | false
            {"ab":null}     | {"a":null}       | 0 | false
            {"schema":"1"}  | {"schema":"2"}   | 0 | false
            a\tb            | a\tc\tb          | 0 | false
            """)
    void onlyAdditionsAndOtherValuesAreCompatible(String before, String after, int exitCode, boolean isCompatible)
            throws IOException {
        OutputShape previous = new OutputShape(new KvctlRunner.CommandResult(0, before, ""));
        OutputShape current = new OutputShape(new KvctlRunner.CommandResult(exitCode, after, ""));
        assertThat(current.findBreakingChanges(previous).isEmpty()).isEqualTo(isCompatible);
    }
}
