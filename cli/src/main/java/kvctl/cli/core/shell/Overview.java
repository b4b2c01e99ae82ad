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
public final class Overview {
    private static final int WIDTH = 80;

    public static final String WHAT = "kvctl runs a replicated key-value cluster and breaks it, to show what survives.";

    private Overview() {}

    static void show(Shell shell) {
        Console console = shell.console();
        boolean isPrompt = shell.isRepl();
        if (!isPrompt) {
            console.line(WHAT + "\n");
        }
        List<CommandTable.First> first = CommandTable.first();
        first.forEach(each -> entry(console, each.typed(), 20, each.does()));
        console.line("All other commands, by what they are for:");
        groups(console, first.stream().map(CommandTable.First::typed).toList());
        if (isPrompt) {
            entry(console, "prompt", 9, "TAB completes, Ctrl-R searches, \\? lists the commands of the prompt");
        }
        String kvctl = isPrompt ? "" : "kvctl ";
        console.line("\nFor more, type '" + kvctl + "help COMMAND', '" + kvctl + "help GROUP' or '" + kvctl
                + "help --all'.");
        console.flush();
    }

    /** Prints the command names by group, one group per line, omitting the commands in {@code excluded}. */
    public static void groups(Console console, List<String> without) {
        List<String> left = without.stream()
                // Keep "cluster" in the list, because it has many other subcommands.
                .filter(each -> !each.startsWith("cluster "))
                .map(each -> each.split(" ")[0])
                .toList();
        for (CommandTable.Group group : CommandTable.groups()) {
            List<String> lines = new ArrayList<>(List.of(""));
            for (String name : group.commands()) {
                String line = lines.get(lines.size() - 1);
                if (left.contains(name)) {
                    continue;
                }
                if (line.length() + name.length() + 12 > WIDTH) {
                    lines.add(name);
                } else {
                    lines.set(lines.size() - 1, line.isEmpty() ? name : line + " " + name);
                }
            }
            for (int i = 0; i < lines.size(); i++) {
                entry(console, i == 0 ? group.name() : "", 9, lines.get(i));
            }
        }
    }

    private static void entry(Console console, String left, int width, String right) {
        console.line("  " + console.paint(Color.BOLD, left) + " ".repeat(width - left.length()) + right);
    }
}
