package kvctl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import kvctl.cli.SuggestedCommandValidator.Place;
import kvctl.cli.core.syntax.ReplHints;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Checks the commands that the strings in the production sources suggest, for the shell and for the REPL. This covers
 * the errors that no test provokes.
 */
@Tag("ci")
final class HintsInSourcesTest {
    @Test
    void everySuggestedCommandIsValid() throws IOException {
        List<String> problems = new ArrayList<>();
        int commands = 0;
        for (Map.Entry<String, String> line : Suggestions.findLinesInSources().entrySet()) {
            List<String> found = new ArrayList<>();
            commands += checkLine(line.getKey(), found);
            found.forEach(problem -> problems.add(line.getValue() + ": " + problem));
        }
        assertThat(problems).isEmpty();
        assertThat(commands).isGreaterThan(250);
    }

    /** Checks the commands in a line for the shell and as the REPL rewrites them, and returns their number. */
    private static int checkLine(String line, List<String> problems) {
        List<SuggestedCommand> commands = SuggestedCommand.findAll(line);
        for (SuggestedCommand command : commands) {
            HintChecker.check(command, Place.SHELL, problems);
            String replText = ReplHints.omitProgramName(line.substring(line.indexOf(command.toString())));
            if (!command.isQuoted() && !replText.startsWith("kvctl ")) {
                HintChecker.check(SuggestedCommand.parse(replText.split("\n", -1)[0]), Place.REPL, problems);
            }
        }
        return commands.size();
    }
}
