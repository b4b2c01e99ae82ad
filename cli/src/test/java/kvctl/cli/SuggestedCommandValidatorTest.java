package kvctl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Objects;
import kvctl.cli.SuggestedCommandValidator.Place;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that the check of hints rejects wrong commands and tolerates prose. */
final class SuggestedCommandValidatorTest {
    private static final SuggestedCommandValidator VALIDATOR = new SuggestedCommandValidator();

    @ParameterizedTest
    @ValueSource(
            strings = {
                "goes after --: kvctl scan -- --prefix id:",
                "kvctl backup FILE --read stale saves older data",
                "run 'kvctl cluster certs --days 365' first",
                "hint: kvctl cluster repaint n1 shows it",
                "hint: kvctl scna",
                "hint: kvctl get",
                "hint: kvctl get -k -o json",
                "hint: kvctl ttl k 1s extra",
                "hint: kvctl get $HOME",
                "hint: kvctl keys a*",
                "hint: kvctl get it's",
                "hint: kvctl get \"a\\nb\""
            })
    void wrongCommandIsRejected(String line) {
        assertThat(findProblems(line, Place.SHELL)).hasSize(1);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "kvctl cannot do that",
                "n1 is not a kvctl node: it runs /usr/bin/kvctl get",
                "'kvctl cluster certs' creates them, and kvctl faults lists them (kvctl mend).",
                "kvctl node add n4 --port PORT; then kvctl join GROUP NODE...",
                "kvctl put 'it'\\''s; a' $'a\\'\\n' --ttl TIME",
                "kvctl bench -o json > FILE saves a result"
            })
    void proseAndPlaceholdersAreAccepted(String line) {
        assertThat(findProblems(line, Place.SHELL)).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"kvctl get $'a\\n'", "kvctl status > FILE"})
    void shellSyntaxIsRejectedInRepl(String line) {
        assertThat(findProblems(line, Place.REPL)).hasSize(1);
    }

    private static List<String> findProblems(String line, Place place) {
        return SuggestedCommand.findAll(line).stream()
                .map(command -> VALIDATOR.findProblem(command, place))
                .filter(Objects::nonNull)
                .toList();
    }
}
