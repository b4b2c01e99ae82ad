package kvctl.cli.command.backup;

import java.util.Locale;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.shell.Shell;

/** How far a long command is, on standard error: a line that is redrawn on a terminal, elsewhere one now and then. */
final class BackupProgress {
    private static final long REDRAW_NS = 200_000_000;
    private static final long REPEAT_NS = 5_000_000_000L;

    private final Shell shell;
    private final Console console;
    private final String what;
    private final boolean inPlace;
    private long toldNs = System.nanoTime();
    private boolean drawn;

    /** @param what is being done: {@code read} */
    BackupProgress(Shell shell, String what) {
        this.shell = shell;
        this.console = shell.console();
        this.what = what;
        this.inPlace = console.errIsTty() && !"dumb".equals(console.env().get("TERM"));
    }

    /** Says so, unless it has just said something. */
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
