package kvctl.cli.verify.simulate;

import kvctl.cli.core.shell.Shell;

/**
 * Shows a progress line on standard error, at most once per second and only on a terminal. Each update overwrites the
 * previous one if the terminal supports it.
 */
final class Progress {
    private static final long TELL_NS = 1_000_000_000;

    private final Shell shell;
    private final boolean inPlace;
    private long toldNs = System.nanoTime();
    private boolean drawn;

    Progress(Shell shell) {
        this.shell = shell;
        this.inPlace = !"dumb".equals(shell.console().env().get("TERM"));
    }

    void tell(String text) {
        long nowNs = System.nanoTime();
        if (nowNs - toldNs > TELL_NS && shell.console().errIsTty()) {
            toldNs = nowNs;
            shell.note((drawn ? "\u001b[1A\u001b[2K" : "") + text);
            drawn = inPlace;
        }
    }

    /** Prints a message that later progress updates do not overwrite. */
    void say(String text) {
        shell.note(text);
        drawn = false;
    }
}
