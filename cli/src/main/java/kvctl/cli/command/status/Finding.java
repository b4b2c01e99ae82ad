package kvctl.cli.command.status;

import java.util.Locale;

/**
 * One result of {@code doctor}.
 *
 * @param check what was looked at
 * @param node null if the finding is not about one node
 * @param advice what to do; null if nothing
 */
record Finding(Level level, String check, String node, String text, String advice) {
    enum Level {
        OK,
        /** The cluster serves, and somebody should see to it. */
        WARNING,
        /** Something has failed, or is about to. */
        PROBLEM;

        String word() {
            return name().toLowerCase(Locale.ROOT);
        }
    }
}
