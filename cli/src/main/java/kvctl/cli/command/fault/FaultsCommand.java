package kvctl.cli.command.fault;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import kvctl.cli.core.options.NodeResolver;
import kvctl.cli.core.output.Color;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.output.Rows;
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
            "  Save them as a script that makes them again:",
            "    kvctl faults --as-script > faults.kv"
        })
public final class FaultsCommand implements Callable<Integer> {
    private final Shell shell;

    @Option(names = "--as-script", description = "Print the commands that make the same faults again.")
    private boolean asScript;

    public FaultsCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() {
        NodeResolver cluster = new NodeResolver(shell);
        FaultList list = FaultList.of(cluster);
        Console console = shell.console();
        if (asScript) {
            list.items().forEach(item -> console.line(item.text()));
            console.flush();
        } else {
            show(cluster, list);
        }
        if (!list.paused().isEmpty()) {
            throw FaultList.incomplete(list.paused(), "kvctl faults");
        }
        return 0;
    }

    private void show(NodeResolver cluster, FaultList list) {
        Console console = shell.console();
        try (Rows rows = shell.rows(
                "faults",
                Column.text("id"),
                Column.text("fault"),
                Column.ms("age_ms", "AGE"),
                Column.ms("left_ms", "LEFT"),
                Column.number("hits"),
                Column.text("nodes"))) {
            for (FaultList.Item item : list.items()) {
                Long left = item.leftMs() == 0 ? null : item.leftMs();
                rows.row(item.id(), item.text(), item.ageMs(), left, item.hits(), String.join(" ", item.nodes()));
            }
        }
        if (list.items().isEmpty() && list.paused().isEmpty() && console.outIsTty()) {
            shell.note("There are no active faults.");
        }
        if (shell.writesTable()) {
            matrix(cluster, list, console);
        }
        for (String node : list.silent()) {
            if (!list.paused().contains(node)) {
                shell.note(node + " does not respond; it has no faults.");
            }
        }
    }

    private void matrix(NodeResolver cluster, FaultList list, Console console) {
        Map<String, Character> marks = new TreeMap<>();
        for (FaultList.Item item : list.items()) {
            for (Fault rule : item.rules()) {
                if (rule instanceof Fault.OfLink link) {
                    marks.merge(link.from() + ">" + link.to(), mark(link), FaultsCommand::worse);
                }
            }
        }
        if (marks.isEmpty()) {
            return;
        }
        List<String> nodes = cluster.nodes();
        int width = nodes.stream().mapToInt(String::length).max().orElse(1);
        StringBuilder head = new StringBuilder(" ".repeat(width + 1));
        nodes.forEach(node -> head.append(' ').append(pad(node, width)));
        console.line("");
        console.line(console.paint(Color.DIM, head.toString().stripTrailing()));
        for (String from : nodes) {
            StringBuilder line = new StringBuilder(pad(from, width)).append(' ');
            for (String to : nodes) {
                Character mark = marks.get(cluster.id(from) + ">" + cluster.id(to));
                String cell = pad(from.equals(to) ? "" : mark == null ? "." : mark.toString(), width);
                line.append(' ').append(mark == null ? console.paint(Color.DIM, cell) : console.paint(Color.RED, cell));
            }
            console.line(line.toString().stripTrailing());
        }
        console.flush();
    }

    private static char mark(Fault.OfLink rule) {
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

    private static char worse(char one, char other) {
        String order = "xo%~^2";
        return order.indexOf(one) <= order.indexOf(other) ? one : other;
    }

    private static String pad(String text, int width) {
        return text + " ".repeat(Math.max(0, width - text.length()));
    }
}
