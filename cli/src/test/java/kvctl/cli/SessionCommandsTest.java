package kvctl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Checks the commands whose effect lasts only as long as their REPL session or script. */
final class SessionCommandsTest extends FakeNodeTestBase {
    @ParameterizedTest
    @CsvSource({
        "nemesis start --faults delay, kvctl nemesis run",
        "check start, kvctl check run",
        "client at solo, kvctl -e 'client at n1'",
        "expect-error 3 client at solo, works only in the REPL or in a script",
        "check status, kvctl check run",
        "check stop, kvctl check run",
        "nemesis stop, kvctl nemesis run",
        "record on, open the REPL"
    })
    void commandFailsInASystemShellAndNamesTheFormThatWorks(String line, String advice) {
        assertThat(kv.run(line.split(" "))).isNotZero();

        assertThat(kv.err()).contains(advice);
        assertThat(node.writtenKeys()).isEmpty();
    }
}
