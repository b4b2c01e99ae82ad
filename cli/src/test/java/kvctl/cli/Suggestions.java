package kvctl.cli;

import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import kvctl.cli.core.syntax.CommandInfo;
import kvctl.cli.core.syntax.CommandTable;
import kvctl.cli.core.syntax.Tokenizer;

/** Finds the commands that kvctl suggests, in its sources and in its output. */
public final class Suggestions {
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

    /** Matches the first word of the prose that follows a command, which is usually a verb in the third person. */
    private static final Pattern PROSE = Pattern.compile("[a-z]+s|first|again|instead|and|or|then|to");

    private Suggestions() {}

    /** Returns the lines of all messages that may suggest a command, each mapped to the name of its source file. */
    static Map<String, String> findLinesInSources() throws IOException {
        Map<String, String> lines = new TreeMap<>();
        MessageTemplates.extract(ProductionSources.filesMatching(Pattern.compile("kvctl |ommandPrefix")))
                .forEach((template, file) -> Arrays.stream(template.split("\n|%n", -1))
                        .filter(line -> !NOT_HINTS.contains(line)
                                && !HELP_TEXT.matcher(line).matches()
                                && !REGEX.matcher(line).matches())
                        .forEach(line -> lines.put(fillIn(line), file)));
        return lines;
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

    /** Returns the names of all commands that a message in the sources suggests. */
    public static Set<String> findKindsInSources() throws IOException {
        Set<String> kinds = new TreeSet<>();
        for (String line : findLinesInSources().keySet()) {
            findInOutput(line).forEach(args -> kinds.add(kindOf(args)));
        }
        return kinds;
    }

    /** Returns the arguments of each command that a text suggests, without the prose that follows them. */
    public static List<List<String>> findInOutput(String output) {
        return output.lines()
                .flatMap(line -> SuggestedCommand.findAll(line).stream())
                .map(command -> withoutProse(List.of(
                        Tokenizer.tokenize(String.join(" ", command.words())).args())))
                .filter(args -> !kindOf(args).isEmpty())
                .distinct()
                .toList();
    }

    private static List<String> withoutProse(List<String> args) {
        int end = indexOfCommand(args) + kindOf(args).split(" ", -1).length;
        while (end < args.size() && !PROSE.matcher(args.get(end)).matches()) {
            end++;
        }
        return args.subList(0, Math.min(end, args.size()));
    }

    /** Returns the full name of the command, or an empty string if the arguments have only global options. */
    public static String kindOf(List<String> args) {
        CommandInfo command = CommandTable.lookup(
                args.subList(indexOfCommand(args), args.size()).toArray(String[]::new));
        return command == null ? "" : command.fullName();
    }

    private static int indexOfCommand(List<String> args) {
        return CommandTable.indexOfCommand(args.toArray(String[]::new));
    }
}
