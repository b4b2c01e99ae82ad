package kvctl.cli.command.cluster;

import java.util.LinkedHashMap;
import java.util.Map;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.process.Boot;
import kvctl.text.Durations;

/**
 * Reports the progress of node startup on standard error, with one line for each node and each group. On a terminal the
 * lines are redrawn in place; otherwise each step is printed as a plain line. A repeated step is printed only once.
 */
public final class BootProgress implements Boot.Progress {
    private final Console console;
    private final boolean inPlace;
    private final boolean quiet;
    private final long startNs = System.nanoTime();
    private final Map<String, String> steps = new LinkedHashMap<>();
    private final Map<String, String> lines = new LinkedHashMap<>();
    private int drawn;

    public BootProgress(Shell shell) {
        this.console = shell.console();
        this.inPlace = console.errIsTty() && !"dumb".equals(console.env().get("TERM"));
        this.quiet = shell.settings().quiet();
    }

    @Override
    public long elapsedMs() {
        return (System.nanoTime() - startNs) / 1_000_000;
    }

    @Override
    public void say(String who, String step) {
        if (step.equals(steps.put(who, step)) || quiet) {
            return;
        }
        String line = line(who, step);
        if (!inPlace) {
            console.note(line);
            return;
        }
        lines.put(who, line);
        if (lines.size() >= console.height() && console.height() > 0) {
            console.note(line); // Lines cannot be redrawn in place once they exceed the terminal's height.
            return;
        }
        StringBuilder text = new StringBuilder();
        if (drawn > 0) {
            text.append("\u001b[").append(drawn).append('A');
        }
        lines.values().forEach(each -> text.append("\u001b[2K").append(each).append('\n'));
        drawn = lines.size();
        text.setLength(text.length() - 1);
        console.note(text.toString());
    }

    @Override
    public void tell(String text) {
        console.note(text);
        drawn = 0;
    }

    private String line(String who, String step) {
        return String.format("%-10s %-40s %s", who, step, Durations.format(elapsedMs()));
    }
}
