package kvctl.cli.core.options;

import java.util.Arrays;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.local.Home;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/**
 * Expands {@code ~} and {@code ~/x} in file and directory arguments to the user's home directory. A system shell does
 * this before kvctl starts, but in the REPL and in scripts kvctl has to do it. Keys and values are never expanded.
 * Stateless.
 */
public final class HomeFolder {
    private HomeFolder() {}

    /** Expands a leading tilde in a file name, as a system shell would. */
    public static String named(Shell shell, String file) {
        return file.equals("~") || file.startsWith("~/")
                ? Home.user(shell.console().env()) + file.substring(1)
                : file;
    }

    /**
     * Returns the arguments with the tilde expanded in those that name a file or directory.
     *
     * @param root the root of the command tree that will parse the arguments
     */
    public static String[] inWords(Shell shell, CommandSpec root, String... words) {
        if (Arrays.stream(words).noneMatch(word -> word.startsWith("~") || word.contains("=~"))) {
            return words;
        }
        String[] named = words.clone();
        CommandSpec command = root;
        OptionSpec open = null;
        int place = 0;
        boolean isLiteral = false;
        for (int i = 0; i < words.length; i++) {
            String word = words[i];
            int equals = word.indexOf('=');
            if (open != null) {
                named[i] = isFile(open) ? named(shell, word) : word;
                open = null;
            } else if (!isLiteral && word.equals("--")) {
                isLiteral = true;
            } else if (!isLiteral && word.startsWith("-") && word.length() > 1) {
                OptionSpec option = command.optionsMap().get(equals < 0 ? word : word.substring(0, equals));
                open = equals < 0 && option != null && option.arity().max() > 0 ? option : null;
                if (equals > 0 && option != null && isFile(option)) {
                    named[i] = word.substring(0, equals + 1) + named(shell, word.substring(equals + 1));
                }
            } else if (place == 0 && command.subcommands().containsKey(word)) {
                command = command.subcommands().get(word).getCommandSpec();
            } else if (command.parser().stopAtPositional()) {
                return named; // The remaining arguments form a nested command, which is expanded when it runs.
            } else {
                int at = place++;
                boolean isFile = command.positionalParameters().stream()
                        .anyMatch(each -> each.index().contains(at) && isFile(each));
                named[i] = isFile ? named(shell, word) : word;
            }
        }
        return named;
    }

    private static boolean isFile(ArgSpec argument) {
        return argument.paramLabel().equals("FILE") || argument.paramLabel().equals("DIR");
    }
}
