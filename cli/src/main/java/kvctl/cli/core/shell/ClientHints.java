package kvctl.cli.core.shell;

import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import kvctl.cli.core.syntax.CliText;

/**
 * Adapts the hints of the Java client to the command that failed. The client knows neither the options of that command
 * nor the quoting rules of a command line.
 */
public final class ClientHints {
    private static final Pattern READ_KEY_COMMAND = Pattern.compile("(?<=^|check: )kvctl get ([^\n]+)");

    private ClientHints() {}

    /**
     * Returns the hint with its key quoted, and without advice that needs an option that the command does not have.
     *
     * @param hasOption tests whether the command has the option with the given name
     */
    public static String adapt(String hint, Predicate<String> hasOption) {
        String adapted = READ_KEY_COMMAND
                .matcher(hint)
                .replaceFirst(match -> Matcher.quoteReplacement(formatReadCommand(match.group(1))))
                .replace("cluster certs --days", "cluster certs -f FILE --days");
        if (!hasOption.test("--request-id")) {
            adapted = adapted.replaceFirst("^repeat with --request-id .*?, or (?=check: )", "");
        }
        String diagnosis = "kvctl status shows the state of the replicas";
        if (!hasOption.test("--read")) {
            adapted = adapted.replaceFirst("^allow older data with --read .*", diagnosis);
        }
        // For scan, --from is the first key. Every command that reads from a chosen node accepts --from-node.
        return adapted.replaceFirst(
                "(?m)\\A(.*leave out )--from$", hasOption.test("--from-node") ? "$1--from-node" : diagnosis);
    }

    /** Returns the command that reads a key, or has a placeholder if the client has truncated or escaped the key. */
    private static String formatReadCommand(String displayedKey) {
        boolean isExact = !displayedKey.endsWith("...") && !displayedKey.contains("\\x");
        return CliText.commandForHint("get", isExact ? displayedKey : "KEY", "");
    }
}
