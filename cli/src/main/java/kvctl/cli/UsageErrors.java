package kvctl.cli;

import java.io.File;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import kvctl.cli.core.output.Format;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.shell.Usage;
import kvctl.cli.core.syntax.CommandTable;
import kvctl.cli.core.syntax.InvisibleCharacters;
import kvctl.cli.core.syntax.PastePrefix;
import kvctl.cli.core.syntax.Tokenizer;
import kvctl.cli.core.syntax.Words;
import kvctl.text.Confusables;
import kvctl.text.UserException;
import picocli.CommandLine;
import picocli.CommandLine.MissingParameterException;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.ParseResult;
import picocli.CommandLine.UnmatchedArgumentException;

/**
 * Translates picocli's parse errors into kvctl error messages that name the offending argument and include a hint. It
 * also reports exceptions that commands throw.
 */
final class UsageErrors implements CommandLine.IParameterExceptionHandler, CommandLine.IExecutionExceptionHandler {
    private static final int LINE_MOST = 200;
    private static final String BEHIND_DASHES = "A key or value that begins with - goes after --";

    private final Shell shell;

    UsageErrors(Shell shell) {
        this.shell = shell;
    }

    @Override
    public int handleParseException(ParameterException error, String[] args) {
        CommandLine command = error.getCommandLine();
        Kvctl options = (Kvctl) command.getCommandSpec().root().userObject();
        // Apply the global options that were parsed before the error, so that -o json also applies to the error
        // message.
        shell.apply(options.over(shell.base()));
        if (options.wantsHelp()) {
            return Usage.show(shell, command.getCommandSpec());
        }
        return shell.errors().report(inWords(error, List.of(args)));
    }

    @Override
    public int handleExecutionException(Exception error, CommandLine command, ParseResult result) {
        return shell.errors()
                .report(error instanceof ParameterException bad ? inWords(bad, result.originalArgs()) : error);
    }

    /**
     * Converts a picocli parse error to a user-facing error. If an argument contains an invisible character, the hint
     * points it out.
     *
     * @param args the arguments of the command line
     */
    UserException inWords(ParameterException error, List<String> typed) {
        UserException known = known(error, typed);
        for (String word : typed) {
            String unseen = word.indexOf(' ') < 0 ? InvisibleCharacters.in(word) : null;
            if (unseen != null) {
                return new UserException(
                        known.code(), known.getMessage(), "look at '" + word.strip() + "': " + unseen, known);
            }
        }
        return known;
    }

    /**
     * Creates the usage error for a command-line argument that begins with a typographic dash (such as an em dash)
     * instead of a hyphen.
     *
     * @param problem the error message, which names the dash
     */
    UserException longDash(CommandLine command, String word, String problem, List<String> typed) {
        String literal = literal(command.getCommandSpec(), typed);
        return UserException.usage(
                problem + ": " + word,
                literal == null
                        ? "a name that begins like this goes after --: -- " + Words.quoted(word)
                        : "A key or value that begins like this goes after --: " + literal);
    }

    private UserException known(ParameterException error, List<String> typed) {
        CommandLine command = error.getCommandLine();
        String qualified = command.getCommandSpec().qualifiedName();
        String name = qualified.startsWith("kvctl ") ? qualified.substring(6) : qualified;
        String literal = literal(command.getCommandSpec(), typed);
        String help = literal == null || error instanceof UnmatchedArgumentException
                ? "kvctl help" + (name.equals("kvctl") ? "" : " " + name)
                : BEHIND_DASHES + ": " + literal;
        if (error instanceof UnmatchedArgumentException unmatched
                && !unmatched.getUnmatched().isEmpty()) {
            String word = unmatched.getUnmatched().get(0);
            if (shell.position() != null) {
                shell.at(shell.position().pointTo(word));
            }
            String behind = PastePrefix.isMark(word) ? behindMarks(command, typed, word) : null;
            return behind == null
                    ? unmatched(command, word, literal, help, typed)
                    : UserException.usage(
                            "'" + word + "' is not part of the command. Leave it out.", "kvctl " + behind);
        }
        if (error instanceof MissingParameterException missing
                && !missing.getMissing().isEmpty()) {
            List<String> names = new ArrayList<>();
            missing.getMissing().forEach(arg -> names.add(arg.paramLabel()));
            return UserException.usage("'" + name + "' needs " + String.join(" and ", names) + ".", help);
        }
        if (error.getCause() instanceof UserException cli) {
            return cli;
        }
        if (error.getArgSpec() != null && error.getValue() != null) {
            return badValue(error, help);
        }
        String message = error.getMessage();
        return UserException.usage(message.endsWith(".") || message.endsWith("?") ? message : message + ".", help);
    }

    /** Creates the usage error for an option or positional parameter that has an invalid value. */
    private UserException badValue(ParameterException error, String help) {
        String what = error.getArgSpec() instanceof OptionSpec option
                ? option.longestName()
                : error.getArgSpec().paramLabel();
        if (error.getArgSpec() instanceof OptionSpec flag && flag.arity().max() == 0) {
            return UserException.usage(
                    what + " takes no value: leave out '=" + error.getValue() + "', or put a space in place of '='.",
                    help);
        }
        Class<?> type = error.getArgSpec().typeInfo().isMultiValue()
                ? error.getArgSpec().auxiliaryTypes()[0]
                : error.getArgSpec().type();
        if (type == Path.class) {
            try {
                Path unused = Path.of(error.getValue());
            } catch (InvalidPathException e) {
                return shell.errors().known(e);
            }
        }
        String wanted = type == Format.class
                ? "auto, table, json, ndjson, csv, tsv or raw"
                : type == long.class || type == Long.class || type == int.class || type == Integer.class
                        ? "a number"
                        : null;
        if (error.getArgSpec().converters().length > 0 || wanted == null) {
            String message = error.getMessage();
            // Strip the prefix that picocli adds to the converter's message, such as "Invalid value for option
            // '--timeout'".
            int own = message.indexOf(": '");
            String text = own < 0 ? message : message.substring(own + 2);
            int hint = text.indexOf(" hint: ");
            return hint < 0
                    ? UserException.usage(text, help)
                    : UserException.usage(text.substring(0, hint), text.substring(hint + 7));
        }
        return UserException.usage(
                "'" + error.getValue() + "' is not right for " + what + ": it takes " + wanted + ".", help);
    }

    /**
     * Returns the command line without the leading prompt signs, list numbers and bullets that were pasted with it, or
     * null if no known command follows them.
     */
    private static String behindMarks(CommandLine command, List<String> typed, String mark) {
        int first = typed.indexOf(mark);
        while (first < typed.size() && PastePrefix.isMark(typed.get(first))) {
            first++;
        }
        return first < typed.size() && command.getSubcommands().containsKey(typed.get(first))
                ? String.join(
                        " ",
                        typed.subList(first, typed.size()).stream()
                                .map(Words::quoted)
                                .toList())
                : null;
    }

    private UserException unmatched(CommandLine command, String word, String literal, String help, List<String> typed) {
        String name = command.getCommandName();
        if (word.startsWith("-") && word.length() > 1) {
            List<String> known = new ArrayList<>();
            command.getCommandSpec().options().forEach(option -> known.addAll(List.of(option.names())));
            String meant = word.startsWith("--") ? Suggestions.option(word, known) : "";
            if (!meant.isEmpty()) {
                return UserException.usage("Unknown option '" + word + "'" + odd(word) + "." + meant, help);
            }
            String value = literal == null ? "" : " " + BEHIND_DASHES + ": " + literal;
            if (literal == null && takesKeysOrValues(command.getCommandSpec()) && !word.startsWith("--")) {
                value = " " + BEHIND_DASHES + ".";
            }
            return UserException.usage("Unknown option '" + word + "'." + value, help);
        }
        if (!command.getSubcommands().isEmpty()) {
            String meant = Suggestions.command(shell, command.getCommandSpec(), word);
            return UserException.usage(
                    "Unknown command '" + word + "'" + odd(word) + "." + meant, meant.isEmpty() ? help : null);
        }
        return UserException.usage(
                "Too many words for '" + name + "': '" + word + "'.",
                isPutThereByShell(command, typed)
                        ? "a shell puts the names of files in place of *; keys are found by prefix: kvctl keys user:"
                        : quoted(command.getCommandSpec(), typed, help));
    }

    /**
     * Returns whether the extra arguments look like the result of shell globbing, as when the shell expands
     * {@code keys *} to the files in the current directory.
     */
    private boolean isPutThereByShell(CommandLine command, List<String> typed) {
        List<String> words = typed.subList(typed.indexOf(command.getCommandName()) + 1, typed.size());
        return shell.position() == null
                && !shell.isRepl()
                && takes(command.getCommandSpec(), "PREFIX")
                && words.stream().allMatch(each -> new File(each).exists());
    }

    /**
     * Returns a hint that repeats the command line with its value in quotes, if the extra arguments look like a value
     * that contains spaces. Otherwise returns {@code helpHint}.
     */
    private static String quoted(CommandSpec command, List<String> typed, String help) {
        int value = command.positionalParameters().size() - 1;
        int first = typed.indexOf(command.name()) + 1;
        boolean isPlain = typed.stream().noneMatch(each -> each.startsWith("-"));
        if (value < 0 || !takes(command, "VALUE") || !isPlain || first + value >= typed.size()) {
            return help;
        }
        List<String> words = new ArrayList<>(typed.subList(first, first + value));
        words.add(String.join(" ", typed.subList(first + value, typed.size())));
        String line = commandPrefix(command, typed) + " "
                + String.join(" ", words.stream().map(Words::quoted).toList());
        return line.length() < LINE_MOST ? "a value with spaces goes in quotes: " + line : help;
    }

    private static boolean takes(CommandSpec command, String label) {
        return command.positionalParameters().stream()
                .anyMatch(each -> each.paramLabel().equals(label));
    }

    private static String odd(String word) {
        String odd = Confusables.describeFirstNonAscii(word);
        return odd == null ? "" : " with " + odd;
    }

    /**
     * Returns the command line up to and including the command's name. This prefix may contain a parent command or an
     * option that selects the cluster.
     */
    private static String commandPrefix(CommandSpec command, List<String> typed) {
        int end = typed.indexOf(command.name()) + 1;
        return end == 0
                ? command.qualifiedName()
                : "kvctl "
                        + String.join(
                                " ",
                                typed.subList(0, end).stream()
                                        .map(Words::quoted)
                                        .toList());
    }

    private static boolean takesKeysOrValues(CommandSpec command) {
        return takes(command, "KEY") || takes(command, "VALUE") || takes(command, "PREFIX");
    }

    private static boolean looksLikeOption(String word) {
        return word.startsWith("-") && word.length() > 1 || Tokenizer.oddOption(word) != null;
    }

    /**
     * Returns whether a hint may suggest passing an option-like argument as a key or value. If the argument was meant
     * as an option, such as {@code --dry-run}, following that hint would perform an unintended write. For a command
     * that writes, the hint is therefore allowed only if the argument is a negative number and the command stores a
     * value.
     */
    private static boolean isSafeAsData(CommandSpec command, String word) {
        String[] names = command.qualifiedName().split(" ");
        CommandTable.Row row = CommandTable.of(Arrays.copyOfRange(names, 1, names.length));
        return row != null && row.effect() == CommandTable.Effect.READS
                || takes(command, "VALUE") && word.matches("-[.]?[0-9].*");
    }

    /**
     * Returns the command line with {@code --} inserted before the first argument that begins with a dash but is not a
     * known option.
     *
     * @return null if there is no such argument, if the command takes neither keys nor values, or if the command line
     *     is not safe to suggest
     */
    private static String literal(CommandSpec command, List<String> typed) {
        if (!takesKeysOrValues(command)) {
            return null;
        }
        int first = typed.indexOf(command.name()) + 1;
        String start = commandPrefix(command, typed);
        StringBuilder before = new StringBuilder(start);
        StringBuilder behind = new StringBuilder();
        for (int i = first; i < typed.size(); i++) {
            String word = typed.get(i);
            OptionSpec option = command.optionsMap().get(word.replaceFirst("(?s)=.*", ""));
            if (option != null) {
                boolean hasNext = option.arity().max() > 0 && word.indexOf('=') < 0 && i + 1 < typed.size();
                before.append(' ').append(Words.quoted(word)).append(hasNext ? " " + Words.quoted(typed.get(++i)) : "");
            } else if (looksLikeOption(word) && !isSafeAsData(command, word)) {
                return null;
            } else if (!behind.isEmpty() || looksLikeOption(word)) {
                behind.append(' ').append(Words.quoted(word));
            } else {
                before.append(' ').append(Words.quoted(word));
            }
        }
        if (behind.isEmpty() || typed.contains("--")) {
            return null;
        }
        return before.length() + behind.length() < LINE_MOST
                ? before + " --" + behind
                : start + " -- "
                        + String.join(
                                " ",
                                command.positionalParameters().stream()
                                        .map(ArgSpec::paramLabel)
                                        .toList());
    }
}
