package kvctl.cli.command.backup;

import java.util.Locale;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.shell.Shell;

/**
 * Reports the progress of a backup, restore or replica comparison on standard error. On a terminal one line is redrawn
 * in place; otherwise a new line is printed every few seconds.
 */
final class BackupProgress {
    private static final long REDRAW_INTERVAL_NS = 200_000_000;
    private static final long LOG_INTERVAL_NS = 5_000_000_000L;

    private final Shell shell;
    private final Console console;
    private final String verb;
    private final boolean redrawsInPlace;
    private long lastUpdateNs = System.nanoTime();
    private boolean hasLineToErase;

    /**
     * Creates a progress reporter.
     *
     * @param verb the past participle that describes the work in each line, such as {@code saved}
     */
    BackupProgress(Shell shell, String verb) {
        this.shell = shell;
        this.console = shell.console();
        this.verb = verb;
        this.redrawsInPlace =
                console.isStderrTty() && !"dumb".equals(console.env().get("TERM"));
    }

    /** Prints the progress, unless quiet mode is on or the previous update was too recent. */
    void update(long keys, long totalKeys) {
        long nowNs = System.nanoTime();
        if (shell.settings().isQuiet()
                || nowNs - lastUpdateNs < (redrawsInPlace ? REDRAW_INTERVAL_NS : LOG_INTERVAL_NS)) {
            return;
        }
        lastUpdateNs = nowNs;
        String line = String.format(
                Locale.ROOT,
                "%3d %%  %s %d of %d keys",
                totalKeys == 0 ? 100 : Math.min(100, 100 * keys / totalKeys),
                verb,
                keys,
                totalKeys);
        console.printErr((hasLineToErase ? "\u001b[1A\u001b[2K" : "") + line);
        hasLineToErase = redrawsInPlace;
    }
}
