package kvctl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that the hint for an unknown option never leads to a write that the user did not intend. */
final class HintSafetyTest extends FakeNodeTestBase {
    @ParameterizedTest
    @ValueSource(
            strings = {
                "delete keep --dry-run",
                "delete keep -n",
                "delete keep -1",
                "delete --prefix k --dry-run",
                "delete keep --preview",
                "delete keep \u2014prefix",
                "put keep --stdin",
                "put keep -i",
                "append keep --dry-run",
                "cas keep me --dry-run",
                "persist keep --dry-run",
                "explain put keep --dry-run",
                "txn delete keep --dry-run",
                "--dry-run delete keep",
                "cluster down --pretend"
            })
    void hintForUnknownOptionNeverSuggestsAWrite(String line) {
        kv.run("put", "keep", "me");
        assertThat(kv.run(line.split(" "))).isEqualTo(2);
        assertThat(kv.err()).doesNotContainPattern("kvctl (?!help).* -- ").doesNotContain("Did you mean");
        assertOutput(0, "me", "get", "keep");
    }

    @ParameterizedTest
    @CsvSource({"-c other put k -5, kvctl -c other put k -- -5", "explain put k -5, kvctl explain put k -- -5"})
    void suggestionKeepsArgumentsThatPrecedeCommandName(String line, String suggested) {
        assertThat(kv.run(line.split(" "))).isEqualTo(2);
        assertThat(kv.err()).contains(suggested + "\n");
    }
}
