package kvctl.cli.verify.simulate;

import kvctl.cli.core.shell.Shell;

/** A line on standard error that tells people each second how far it is; a terminal shows the newest one only. */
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

    /** Something that stays. */
    void say(String text) {
        shell.note(text);
        drawn = false;
    }
}
