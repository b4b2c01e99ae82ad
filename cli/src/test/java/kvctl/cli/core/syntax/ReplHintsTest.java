package kvctl.cli.core.syntax;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests which occurrences of the program name are removed from a hint in the REPL. */
final class ReplHintsTest {
    @Test
    void programNameIsRemovedFromEveryCommand() {
        assertThat(ReplHints.omitProgramName("'kvctl faults' lists it, 'kvctl heal' removes it"))
                .isEqualTo("'faults' lists it, 'heal' removes it");
        assertThat(ReplHints.omitProgramName("kvctl mend, or kvctl replica add g1 NODE"))
                .isEqualTo("mend, or replica add g1 NODE");
        assertThat(ReplHints.omitProgramName("kvctl put a 'x; kvctl get $1'")).isEqualTo("put a 'x; kvctl get $1'");
    }

    @Test
    void commandSequenceIsSplitIntoLines() {
        assertThat(ReplHints.omitProgramName("kvctl faults; kvctl heal f1")).isEqualTo("faults\nheal f1");
        assertThat(ReplHints.omitProgramName("kvctl mend && kvctl restore a")).isEqualTo("mend\nrestore a");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "without --port, kvctl finds a free one",
                "kvctl -f crash.kv",
                "kvctl node run --node n1",
                "kvctl bench -o json > FILE",
                "kvctl lock NAME -- COMMAND",
                "zcat a.gz | kvctl restore -",
                "/usr/bin/kvctl status"
            })
    void proseAndSystemShellCommandsAreUnchanged(String hint) {
        assertThat(ReplHints.omitProgramName(hint)).isEqualTo(hint);
    }
}
