package kvctl.cli;

import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.shell.Usage;
import kvctl.cli.core.syntax.CommandTable;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * The {@code help} command, which shows the overview, or help for a command, a command group, the exit codes or a
 * glossary term.
 */
@Command(
        name = "help",
        header = "Explain a command, or show what there is.",
        footer = {
            "  Explain one command:",
            "    kvctl help put",
            "  List the commands that break things:",
            "    kvctl help break",
            "  List all commands with what they do, and the options of all commands:",
            "    kvctl help --all",
            "  List the exit codes:",
            "    kvctl help exit-codes"
        })
final class Help implements Callable<Integer> {
    private static final int CODE_WIDTH = 23;

    private final Shell shell;

    @CommandLine.Spec
    private CommandSpec spec;

    @Parameters(
            paramLabel = "COMMAND",
            arity = "0..*",
            description = "A command, a group of commands, exit-codes, prompt, or a word such as shard or leader.")
    private List<String> words;

    @Option(names = "--all", description = "List all commands with what they do, and the options of all commands.")
    private boolean all;

    Help(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() {
        if (words != null && words.size() == 1 && words.get(0).equals("exit-codes")) {
            for (ExitCode code : ExitCode.values()) {
                shell.console()
                        .line(String.format("%4d  %-16s ", code.code(), code.name())
                                + Usage.wrapped(shell, code.meaning(), CODE_WIDTH));
            }
            return 0;
        }
        CommandSpec about = spec.root();
        if (words != null && words.size() == 1 && !CommandTable.has(words.get(0))) {
            for (CommandTable.Group group : CommandTable.groups()) {
                if (group.name().equals(words.get(0))) {
                    return Usage.showGroup(shell, about, group);
                }
            }
            if (Topic.show(shell, words.get(0))) {
                return 0;
            }
        }
        for (String word : words == null ? List.<String>of() : words) {
            CommandLine next =
                    about.subcommands().getOrDefault(word, about.subcommands().get(word.toLowerCase(Locale.ROOT)));
            if (next == null) {
                throw UserException.usage(
                        "Unknown command '" + word + "'." + Suggestions.command(shell, about, word), "kvctl help");
            }
            about = next.getCommandSpec();
        }
        return all ? Usage.showAll(shell, about) : Usage.show(shell, about);
    }
}
