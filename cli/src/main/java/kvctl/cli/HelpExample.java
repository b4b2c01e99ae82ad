package kvctl.cli;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.PositionalParamSpec;

/**
 * An example from the help of a command. Users paste hints, so an example that serves as a hint must not act on another
 * node, group, key or cluster than the one in the rejected command line.
 *
 * @param line the command line, without the program name
 */
record HelpExample(CommandSpec command, String caption, String line) {
    private static final Set<String> TARGET_LABELS = Set.of("KEY", "PREFIX", "SHARD", "NAME", "CHECKPOINT");

    /**
     * Returns this example with the user's targets, or with placeholders where it is unclear which argument is meant.
     *
     * @param arguments the user's arguments after the name of the command
     */
    HelpExample withTargetsOf(List<String> arguments) {
        String typed = String.join(" ", arguments);
        boolean hasOperand = !arguments.isEmpty() && !arguments.get(0).startsWith("-");
        if (!hasOperand && findNames("[ngf]", typed).isEmpty()) {
            return this;
        }
        return replaceNames("n", "NODE", typed)
                .replaceNames("g", "GROUP", typed)
                .replaceNames("f", "FAULT", typed)
                .replaceOperands(arguments);
    }

    /** Replaces default names such as n1 and g2. */
    private HelpExample replaceNames(String letter, String label, String typed) {
        List<String> own = findNames(letter, line + " " + caption);
        List<String> given = findNames(letter, typed);
        Function<MatchResult, String> replacement = match -> {
            int index = own.indexOf(match.group());
            return own.size() == given.size() ? given.get(index) : label + (own.size() == 1 ? "" : index + 1);
        };
        Pattern name = namePattern(letter);
        return new HelpExample(
                command,
                name.matcher(caption).replaceAll(replacement),
                name.matcher(line).replaceAll(replacement));
    }

    private HelpExample replaceOperands(List<String> arguments) {
        List<PositionalParamSpec> parameters = command.positionalParameters();
        if (parameters.isEmpty() || !TARGET_LABELS.contains(parameters.get(0).paramLabel())) {
            return this;
        }
        PositionalParamSpec target = parameters.get(0);
        String[] words = line.split(" ", -1);
        int first = command.qualifiedName().split(" ", -1).length - 1;
        if (words.length == first) {
            // Without an argument, the example would act on the default target, such as the current cluster.
            return new HelpExample(command, caption.replace("the current", "a"), line + " " + target.paramLabel());
        }
        for (int i = first; i < words.length && target.index().contains(i - first) && !words[i].startsWith("-"); i++) {
            words[i] = arguments.contains(words[i]) ? words[i] : target.paramLabel();
        }
        return new HelpExample(
                command, caption, String.join(" ", words).replaceFirst("--prefix [^- ]\\S*", "--prefix PREFIX"));
    }

    private static List<String> findNames(String letter, String text) {
        List<String> names = new ArrayList<>();
        for (Matcher matcher = namePattern(letter).matcher(text); matcher.find(); ) {
            names.add(matcher.group());
        }
        return names.stream().distinct().toList();
    }

    private static Pattern namePattern(String letter) {
        return Pattern.compile("\\b" + letter + "[0-9]+\\b");
    }
}
