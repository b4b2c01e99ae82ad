package kvctl.cli.command.backup;

import java.util.Locale;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.shell.Shell;

/**
 * Reports the progress of a backup, restore or replica comparison on standard error. On a terminal one line is redrawn
 * in place; otherwise a new line is printed every few seconds.
 */
final class BackupProgress {
    private static final long REDRAW_NS = 200_000_000;
    private static final long REPEAT_NS = 5_000_000_000L;

    private final Shell shell;
    private final Console console;
    private final String what;
    private final boolean inPlace;
    private long toldNs = System.nanoTime();
    private boolean drawn;

    /**
     * Creates a progress reporter.
     *
     * @param verb the past participle that describes the work in each line, such as {@code saved}
     */
    BackupProgress(Shell shell, String what) {
        this.shell = shell;
        this.console = shell.console();
        this.what = what;
        this.inPlace = console.errIsTty() && !"dumb".equals(console.env().get("TERM"));
    }

    /** Prints the progress, unless quiet mode is on or the previous update was too recent. */
    void at(long keys, long allKeys) {
        long nowNs = System.nanoTime();
        if (shell.settings().quiet() || nowNs - toldNs < (inPlace ? REDRAW_NS : REPEAT_NS)) {
            return;
        }
        toldNs = nowNs;
        String line = String.format(
                Locale.ROOT,
                "%3d %%  %s %d of %d keys",
                allKeys == 0 ? 100 : Math.min(100, 100 * keys / allKeys),
                what,
                keys,
                allKeys);
        console.note((drawn ? "\u001b[1A\u001b[2K" : "") + line);
        drawn = inPlace;
    }
}
