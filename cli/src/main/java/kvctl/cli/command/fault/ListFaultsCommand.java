package kvctl.cli.command.fault;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import kvctl.cli.core.options.LiveClusterInfo;
import kvctl.cli.core.output.Color;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.output.RowWriter;
import kvctl.cli.core.shell.Shell;
import kvctl.protocol.Fault;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The {@code faults} command, which lists the active faults and draws a matrix of the affected links. */
@Command(
        name = "faults",
        header = "List the active faults.",
        description =
                "%nHITS counts the messages and syncs that a fault has affected. On a terminal a matrix shows what "
                        + "each node (row) sends to each other node (column): x cut, o held back, %% some lost, ~ "
                        + "delayed, 2 some duplicated, ^ reordered.",
        footer = {
            "  List the faults:",
            "    kvctl faults",
            "  Save them as a script that recreates them:",
            "    kvctl faults --as-script > faults.kv"
        })
public final class ListFaultsCommand implements Callable<Integer> {
    private final Shell shell;

    @Option(names = "--as-script", description = "Print the commands that recreate the same faults.")
    private boolean asScript;

    public ListFaultsCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() {
        LiveClusterInfo resolver = new LiveClusterInfo(shell);
        ActiveFaults faults = ActiveFaults.fetch(resolver);
        Console console = shell.console();
        if (asScript) {
            faults.entries().forEach(entry -> console.println(entry.command()));
            console.flush();
        } else {
            printFaults(resolver, faults);
        }
        if (!faults.paused().isEmpty()) {
            throw ActiveFaults.nodesTimedOutError(faults.paused(), "kvctl faults");
        }
        return 0;
    }

    private void printFaults(LiveClusterInfo resolver, ActiveFaults faults) {
        Console console = shell.console();
        try (RowWriter rows = shell.openRowWriter(
                "faults",
                Column.ofText("id"),
                Column.ofText("fault"),
                Column.ofDurationMs("age_ms", "AGE"),
                Column.ofDurationMs("left_ms", "LEFT"),
                Column.ofInteger("hits"),
                Column.ofText("nodes"))) {
            for (ActiveFaults.Entry entry : faults.entries()) {
                Long remainingMs = entry.remainingMs() == 0 ? null : entry.remainingMs();
                rows.writeRow(
                        entry.id(),
                        entry.command(),
                        entry.ageMs(),
                        remainingMs,
                        entry.hits(),
                        String.join(" ", entry.nodes()));
            }
        }
        if (faults.entries().isEmpty() && faults.paused().isEmpty() && console.isStdoutTty()) {
            shell.printInfo("There are no active faults.");
        }
        if (shell.isTableOutput()) {
            printLinkMatrix(resolver, faults, console);
        }
        for (String node : faults.unresponsive()) {
            if (!faults.paused().contains(node)) {
                shell.printInfo(node + " does not respond; it has no faults.");
            }
        }
    }

    private void printLinkMatrix(LiveClusterInfo resolver, ActiveFaults faults, Console console) {
        Map<String, Character> symbols = new TreeMap<>();
        for (ActiveFaults.Entry entry : faults.entries()) {
            for (Fault rule : entry.rules()) {
                if (rule instanceof Fault.OfLink link) {
                    symbols.merge(
                            link.from() + ">" + link.to(),
                            linkMatrixSymbolFor(link),
                            ListFaultsCommand::moreSevereSymbol);
                }
            }
        }
        if (symbols.isEmpty()) {
            return;
        }
        List<String> nodes = resolver.nodeNames();
        int width = nodes.stream().mapToInt(String::length).max().orElse(1);
        StringBuilder header = new StringBuilder(" ".repeat(width + 1));
        nodes.forEach(node -> header.append(' ').append(padRight(node, width)));
        console.println("");
        console.println(console.colorize(Color.DIM, header.toString().stripTrailing()));
        for (String from : nodes) {
            StringBuilder line = new StringBuilder(padRight(from, width)).append(' ');
            for (String to : nodes) {
                Character symbol = symbols.get(resolver.nodeId(from) + ">" + resolver.nodeId(to));
                String cell = padRight(from.equals(to) ? "" : symbol == null ? "." : symbol.toString(), width);
                line.append(' ')
                        .append(symbol == null ? console.colorize(Color.DIM, cell) : console.colorize(Color.RED, cell));
            }
            console.println(line.toString().stripTrailing());
        }
        console.flush();
    }

    private static char linkMatrixSymbolFor(Fault.OfLink rule) {
        if (rule instanceof Fault.Cut) {
            return 'x';
        } else if (rule instanceof Fault.Clog) {
            return 'o';
        } else if (rule instanceof Fault.Drop) {
            return '%';
        } else if (rule instanceof Fault.Delay || rule instanceof Fault.Throttle) {
            return '~';
        }
        return rule instanceof Fault.Duplicate ? '2' : '^';
    }

    private static char moreSevereSymbol(char one, char other) {
        String order = "xo%~^2";
        return order.indexOf(one) <= order.indexOf(other) ? one : other;
    }

    private static String padRight(String text, int width) {
        return text + " ".repeat(Math.max(0, width - text.length()));
    }
}
