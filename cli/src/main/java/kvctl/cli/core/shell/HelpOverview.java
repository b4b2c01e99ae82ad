package kvctl.cli.core.shell;

import java.util.ArrayList;
import java.util.List;
import kvctl.ops.output.Color;
import kvctl.ops.output.Console;
import kvctl.ops.syntax.CommandTable;
import kvctl.ops.syntax.HelpGroup;

/**
 * Prints the top-level help, which fits on an 80x24 screen: the commands for getting started, then the names of the
 * other commands by group.
 */
public final class HelpOverview {
    private static final int WIDTH = 80;

    public static final String TAGLINE =
            "kvctl runs a replicated key-value cluster and breaks it, to show what survives.";

    private static final int TOPIC_WIDTH = 12;
    private static final int COMMAND_WIDTH = 24;

    private static final String CENTRAL_COMMANDS = """
            cluster up [-d] [FILE]  Start three nodes, or those of a YAML topology.
                                    A shell opens; -d runs them in the background.
            cluster down            Stop the nodes. They keep their data without --purge.
            put, get, append        Write and read keys: 'put city Delhi', 'get city'.
            status, ui              Show nodes and leaders, here or in a browser.
            join, leave, move       Add or remove a group, or move a shard.
            kill, partition, delay  Break nodes and links. 'mend' undoes everything.
            lesson                  Learn Raft and sharding on this cluster.
            """;

    /** The commands that would not fit on the screen, and that only {@code help TOPIC} and {@code help --all} list. */
    private static final List<String> OMITTED_COMMANDS = List.of("edit");

    private HelpOverview() {}

    static void print(Shell shell) {
        Console console = shell.console();
        boolean isRepl = shell.session().isRepl();
        if (!isRepl) {
            console.println(TAGLINE + "\n");
        }
        List<String> excluded = new ArrayList<>(OMITTED_COMMANDS);
        for (String line : CENTRAL_COMMANDS.split("\n")) {
            String commands = line.substring(0, COMMAND_WIDTH).strip();
            printEntry(console, commands, COMMAND_WIDTH, line.substring(COMMAND_WIDTH));
            excluded.addAll(List.of(commands.split(", ")));
        }
        String help = isRepl ? "'help" : "'kvctl help";
        console.println("\nMore commands: " + help + " TOPIC' or " + help + " --all'");
        printGroups(console, excluded);
        if (isRepl) {
            printEntry(
                    console, "prompt", TOPIC_WIDTH, "TAB completes, Ctrl-R searches, \\? lists the backslash commands");
        }
        console.println(help + " COMMAND' shows examples, and " + help + " topology' a YAML file.");
        console.flush();
    }

    /** Prints the command names by group, one group per line, omitting the commands in {@code excluded}. */
    public static void printGroups(Console console, List<String> excluded) {
        for (HelpGroup group : CommandTable.helpGroups()) {
            List<String> lines = new ArrayList<>(List.of(""));
            for (String name : group.commands()) {
                String line = lines.getLast();
                if (excluded.contains(name)) {
                    continue;
                }
                if (line.length() + name.length() + TOPIC_WIDTH + 3 > WIDTH) {
                    lines.add(name);
                } else {
                    lines.set(lines.size() - 1, line.isEmpty() ? name : line + " " + name);
                }
            }
            for (int i = 0; i < lines.size(); i++) {
                printEntry(console, i == 0 ? group.topic() : "", TOPIC_WIDTH, lines.get(i));
            }
        }
    }

    private static void printEntry(Console console, String left, int width, String right) {
        console.println("  " + console.colorize(Color.BOLD, left) + " ".repeat(width - left.length()) + right);
    }
}
