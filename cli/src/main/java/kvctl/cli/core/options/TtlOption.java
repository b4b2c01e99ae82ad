package kvctl.cli.core.options;

import kvctl.cli.core.shell.Shell;
import kvctl.protocol.DurationFormat;
import kvctl.protocol.Limits;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The {@code --ttl} option, which sets a key's time to live. */
public final class TtlOption {
    @Option(
            names = "--ttl",
            paramLabel = "TIME",
            description = "Expire the key after this time, such as 500ms, 30s, 2h or 7d. By default, the key"
                    + " never expires.")
    private @Nullable String text;

    /** Returns the TTL in milliseconds, or 0 if the key should not expire. */
    public long ttlMs(Shell shell) {
        if (text == null) {
            return 0;
        }
        shell.requireBuiltInStore("--ttl");
        return parseMs(text);
    }

    /**
     * Parses a TTL, which may be much longer than the limit for a command's timeouts.
     *
     * @throws UserException with the usage exit code, if the text is not a valid TTL
     */
    public static long parseMs(String text) {
        if (text.trim().matches("\\d{10}.*")) {
            throw UserException.usage(
                    "'" + text + "' is too long for a time to live: the number can have at most 9 digits.",
                    "use a larger unit, such as h or d; the longest TTL is 999999999d");
        }
        long ms = DurationFormat.parseMsDefaultingToSeconds(text.trim());
        if (ms < 1 || Limits.validateTtl(ms) != null) {
            throw UserException.usage(
                    "'" + text + "' is not a time to live.",
                    ms == 0
                            ? "a TTL must be at least 1ms; delete removes a key now, and persist removes" + " its TTL"
                            : "write for example 500ms, 30s, 2h or 7d");
        }
        return ms;
    }
}
