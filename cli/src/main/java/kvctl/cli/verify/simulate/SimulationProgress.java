package kvctl.cli.verify.simulate;

import kvctl.cli.core.shell.Shell;

/**
 * Shows a progress line on standard error, at most once per second and only on a terminal. Each update overwrites the
 * previous one if the terminal supports it.
 */
final class SimulationProgress {
    private static final long UPDATE_INTERVAL_NS = 1_000_000_000;

    private final Shell shell;
    private final boolean canOverwrite;
    private long lastUpdateNs = System.nanoTime();
    private boolean overwriteLastLine;

    SimulationProgress(Shell shell) {
        this.shell = shell;
        this.canOverwrite = !"dumb".equals(shell.console().env().get("TERM"));
    }

    void update(String text) {
        long nowNs = System.nanoTime();
        if (nowNs - lastUpdateNs > UPDATE_INTERVAL_NS && shell.console().isStderrTty()) {
            lastUpdateNs = nowNs;
            shell.printInfo((overwriteLastLine ? "\u001b[1A\u001b[2K" : "") + text);
            overwriteLastLine = canOverwrite;
        }
    }

    /** Prints a message that later progress updates do not overwrite. */
    void printMessage(String text) {
        shell.printInfo(text);
        overwriteLastLine = false;
    }
}
