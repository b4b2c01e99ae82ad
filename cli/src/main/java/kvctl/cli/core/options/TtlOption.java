package kvctl.cli.core.options;

import kvctl.cli.core.shell.Shell;
import kvctl.protocol.DurationText;
import kvctl.protocol.Limits;
import kvctl.text.UserException;
import picocli.CommandLine.Option;

/** The option that gives a key an end. */
public final class TtlOption {
    @Option(
            names = "--ttl",
            paramLabel = "TIME",
            description =
                    "Let the key end after this time, such as 500ms, 30s, 2h or 7d. Without it, the key has no end.")
    private String text;

    /** The time to live in ms; 0: the key has no end. */
    public long ms(Shell shell) {
        if (text == null) {
            return 0;
        }
        shell.requireStore("--ttl");
        return parseMs(text);
    }

    /**
     * Reads a time to live, which may be far longer than any wait of a command.
     *
     * @throws UserException (usage) if no key can live for that time
     */
    public static long parseMs(String text) {
        long ms = DurationText.parseSecondsMs(text.trim());
        if (ms < 1 || Limits.ttlProblem(ms) != null) {
            throw UserException.usage(
                    "'" + text + "' is not a time to live.",
                    ms == 0
                            ? "a key lives for at least 1ms; delete ends it now, and persist takes its end away"
                            : "write for example 500ms, 30s, 2h or 7d");
        }
        return ms;
    }
}
