package kvctl.cli.core.shell;

import java.util.ArrayList;
import java.util.List;
import kvctl.cli.core.output.Color;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.syntax.CommandTable;

/**
 * Prints the top-level help, which fits on an 80x24 screen: the commands for getting started, then the names of all
 * other commands by group.
 */
public final class HelpOverview {
    private static final int WIDTH = 80;

    public static final String TAGLINE =
            "kvctl runs a replicated key-value cluster and breaks it, to show what survives.";

    private HelpOverview() {}

    static void print(Shell shell) {
        Console console = shell.console();
        boolean isRepl = shell.isRepl();
        if (!isRepl) {
            console.println(TAGLINE + "\n");
        }
        List<CommandTable.BeginnerCommand> starters = CommandTable.beginnerCommands();
        starters.forEach(each -> printEntry(console, each.commandLine(), 20, each.description()));
        console.println("All other commands, by purpose:");
        printGroups(
                console,
                starters.stream().map(CommandTable.BeginnerCommand::commandLine).toList());
        if (isRepl) {
            printEntry(console, "prompt", 9, "TAB completes, Ctrl-R searches, \\? lists the backslash commands");
        }
        String kvctl = isRepl ? "" : "kvctl ";
        console.println(
                "For more, type '" + kvctl + "help COMMAND', '" + kvctl + "help GROUP' or '" + kvctl + "help --all'.");
        console.flush();
    }

    /** Prints the command names by group, one group per line, omitting the commands in {@code excluded}. */
    public static void printGroups(Console console, List<String> excluded) {
        List<String> excludedNames = excluded.stream()
                // Keep the "cluster" command in the help even if one of its subcommands is excluded, because it has
                // many others.
                .filter(each -> !each.startsWith("cluster "))
                .map(each -> each.split(" ")[0])
                .toList();
        for (CommandTable.HelpGroup group : CommandTable.helpGroups()) {
            List<String> lines = new ArrayList<>(List.of(""));
            for (String name : group.commands()) {
                String line = lines.get(lines.size() - 1);
                if (excludedNames.contains(name)) {
                    continue;
                }
                if (line.length() + name.length() + 12 > WIDTH) {
                    lines.add(name);
                } else {
                    lines.set(lines.size() - 1, line.isEmpty() ? name : line + " " + name);
                }
            }
            for (int i = 0; i < lines.size(); i++) {
                printEntry(console, i == 0 ? group.name() : "", 9, lines.get(i));
            }
        }
    }

    private static void printEntry(Console console, String left, int width, String right) {
        console.println("  " + console.colorize(Color.BOLD, left) + " ".repeat(width - left.length()) + right);
    }
}
