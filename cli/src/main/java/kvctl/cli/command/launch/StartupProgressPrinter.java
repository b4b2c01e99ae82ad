package kvctl.cli.command.launch;

import java.util.LinkedHashMap;
import java.util.Map;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.process.NodeStartupCoordinator;
import kvctl.text.Durations;

/**
 * Reports the progress of node startup on standard error, with one line for each node and each group. On a terminal the
 * lines are redrawn in place; otherwise each step is printed as a plain line. A repeated step is printed only once.
 */
public final class StartupProgressPrinter implements NodeStartupCoordinator.ProgressListener {
    private final Console console;
    private final boolean redrawInPlace;
    private final boolean quiet;
    private final long startNs = System.nanoTime();
    private final Map<String, String> lastSteps = new LinkedHashMap<>();
    private final Map<String, String> lines = new LinkedHashMap<>();
    private int drawnLineCount;

    public StartupProgressPrinter(Shell shell) {
        this.console = shell.console();
        this.redrawInPlace =
                console.isStderrTty() && !"dumb".equals(console.env().get("TERM"));
        this.quiet = shell.settings().isQuiet();
    }

    @Override
    public long elapsedMs() {
        return (System.nanoTime() - startNs) / 1_000_000;
    }

    @Override
    public void onStartupStep(String subject, String step) {
        if (step.equals(lastSteps.put(subject, step)) || quiet) {
            return;
        }
        String line = formatLine(subject, step);
        if (!redrawInPlace) {
            console.printErr(line);
            return;
        }
        lines.put(subject, line);
        if (lines.size() >= console.height() && console.height() > 0) {
            console.printErr(line); // Lines cannot be redrawn in place once they exceed the terminal's height.
            return;
        }
        StringBuilder text = new StringBuilder();
        if (drawnLineCount > 0) {
            text.append("\u001b[").append(drawnLineCount).append('A');
        }
        lines.values().forEach(each -> text.append("\u001b[2K").append(each).append('\n'));
        drawnLineCount = lines.size();
        text.setLength(text.length() - 1);
        console.printErr(text.toString());
    }

    @Override
    public void onMessage(String text) {
        console.printErr(text);
        drawnLineCount = 0;
    }

    private String formatLine(String subject, String step) {
        return String.format("%-10s %-40s %s", subject, step, Durations.format(elapsedMs()));
    }
}
