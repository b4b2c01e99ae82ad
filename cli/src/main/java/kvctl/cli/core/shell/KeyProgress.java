package kvctl.cli.core.shell;

import java.util.Locale;
import kvctl.cli.core.output.Console;

/**
 * Reports the progress of a command that processes many keys on standard error. On a terminal one line is redrawn
 * in place; otherwise a new line is printed every few seconds.
 */
public final class KeyProgress implements AutoCloseable {
    public static final long UNKNOWN_TOTAL = -1;

    private static final String CURSOR_UP = "\u001b[1A";
    private static final String ERASE_PREVIOUS_LINE = CURSOR_UP + "\u001b[2K";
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
    public KeyProgress(Shell shell, String verb) {
        this.shell = shell;
        this.console = shell.console();
        this.verb = verb;
        this.redrawsInPlace =
                console.isStderrTty() && !"dumb".equals(console.env().get("TERM"));
    }

    /** Prints the progress, unless quiet mode is on or the previous update was too recent. */
    public void update(long keys, long totalKeys) {
        long nowNs = System.nanoTime();
        if (shell.settings().isQuiet()
                || nowNs - lastUpdateNs < (redrawsInPlace ? REDRAW_INTERVAL_NS : LOG_INTERVAL_NS)) {
            return;
        }
        lastUpdateNs = nowNs;
        String line = totalKeys == UNKNOWN_TOTAL
                ? verb + " " + keys + " keys"
                : String.format(
                        Locale.ROOT,
                        "%3d %%  %s %d of %d keys",
                        totalKeys == 0 ? 100 : Math.min(100, 100 * keys / totalKeys),
                        verb,
                        keys,
                        totalKeys);
        console.printErr((hasLineToErase ? ERASE_PREVIOUS_LINE : "") + line);
        hasLineToErase = redrawsInPlace;
    }

    /**
     * Prints the progress like {@link #update}, but only on a terminal.
     *
     * @param totalKeys the expected number of keys, or {@link #UNKNOWN_TOTAL}
     */
    public void updateOnTerminal(long keys, long totalKeys) {
        if (redrawsInPlace) {
            update(keys, totalKeys);
        }
    }

    /** Erases the line, so that the command's result replaces it. */
    @Override
    public void close() {
        if (hasLineToErase) {
            console.printErr(ERASE_PREVIOUS_LINE + CURSOR_UP); // The line break moves the cursor down again.
            hasLineToErase = false;
        }
    }
}
