package kvctl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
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
    /** Strings that look like a command but are never shown as one. */
    private static final Set<String> NOT_HINTS = Set.of(
            "kvctl cluster",
            "kvctl cluster ",
            "kvctl node add",
            "kvctl put",
            "kvctl restart",
            "kvctl start",
            "kvctl node logs for " + MessageTemplates.UNKNOWN + ":");

    /** Matches examples and synopses. {@link HelpExamplesTest} checks the examples, which may use any shell syntax. */
    private static final Pattern HELP_TEXT = Pattern.compile(" {4}\\S.*|.*\\[OPTIONS].*");

    private static final Pattern REGEX = Pattern.compile(".*\\(\\?[<:!].*");

    @Test
    void everySuggestedCommandIsValid() throws IOException {
        Map<String, String> templates =
                MessageTemplates.extract(ProductionSources.filesMatching(Pattern.compile("kvctl |ommandPrefix")));
        List<String> problems = new ArrayList<>();
        int commands = 0;
        for (Map.Entry<String, String> template : templates.entrySet()) {
            List<String> found = new ArrayList<>();
            for (String line : template.getKey().split("\n|%n", -1)) {
                if (!NOT_HINTS.contains(line)
                        && !HELP_TEXT.matcher(line).matches()
                        && !REGEX.matcher(line).matches()) {
                    commands += checkLine(fillIn(line), found);
                }
            }
            found.forEach(problem -> problems.add(template.getValue() + ": " + problem));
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

    /** Replaces the parts of a template that are computed at run time with placeholders. */
    private static String fillIn(String template) {
        String unknown = MessageTemplates.UNKNOWN;
        return template.replaceAll("%(\\d\\$)?[sd]|\\$\\$\\w+|(?<= )$", unknown)
                // A value that is attached to the front of an option is itself a list of options.
                .replaceAll("(?<= )" + unknown + "+(?=--?[a-z])", "")
                .replaceAll("(?<=[a-z])" + unknown + "+", "")
                .replaceAll(unknown + "+", SuggestedCommandValidator.ANY_TEXT);
    }
}
