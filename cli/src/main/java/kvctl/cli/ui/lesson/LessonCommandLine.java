package kvctl.cli.ui.lesson;

import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import kvctl.cli.core.syntax.Tokenizer;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/**
 * A command of a lesson, with what the lesson expects of it. A lesson file may come from anyone, so its commands can
 * act only on the cluster: they cannot read or write files, start programs or select another cluster.
 *
 * @param savedFields space-separated pairs of the form {@code VARIABLE=FIELD}, or null
 * @param expectedOutput the output that the command must print, or null if it may print anything
 */
record LessonCommandLine(
        String command,
        boolean isOtherClient,
        int expectedExitCode,
        @Nullable String savedFields,
        @Nullable String expectedOutput) {
    private static final Pattern PATTERN =
            Pattern.compile("(other client: )?(.*?)(?: => (?:exit (\\d{1,3})|save (.*)|(.*)))?");

    private static final Set<String> KEY_COMMANDS = Set.of("put", "get", "append", "delete", "cas", "incr", "txn");

    private static final Set<String> OTHER_COMMANDS = Set.of(
            ("ttl persist scan keys send watch status log timeline shards locate query migrations faults wait bench"
                            + " check kill stop start restart pause resume partition isolate cut delay drop clog"
                            + " duplicate reorder throttle disk clock campaign heal mend slow replica rebalance"
                            + " transfer join leave move migrate")
                    .split(" "));

    private static final Set<String> OPTIONS = Set.of(
            ("-n --ack --at --clients --count --duration --fill --for --from --key-size --keys --keys-only --limit"
                            + " --messages --min-ops --mix --no-wait --node --ops --ops-per-s --plan --prefix --read"
                            + " --request-id --shard --shards --timeout --ttl --type --value-size --vnodes --wait --yes")
                    .split(" "));

    static LessonCommandLine parse(String line) {
        Matcher parts = PATTERN.matcher(line.replace('\n', ' '));
        parts.matches();
        return new LessonCommandLine(
                parts.group(2),
                parts.group(1) != null,
                parts.group(3) == null ? 0 : Integer.parseInt(parts.group(3)),
                parts.group(4),
                parts.group(5));
    }

    /**
     * Parses a line whose variables have been expanded. The check of the lesson file is not enough, because a variable
     * can be empty or hold text from the cluster.
     *
     * @throws UserException if a lesson must not run the command
     */
    static LessonCommandLine parseAndValidate(String line) {
        LessonCommandLine parsed = parse(line);
        String problem = parsed.findProblem();
        if (problem != null) {
            throw UserException.usage(problem, null);
        }
        return parsed;
    }

    /** Returns whether the command sends one request for a key, which the web UI draws. */
    boolean isKeyRequest() {
        return KEY_COMMANDS.contains(command.split(" ")[0]);
    }

    /** Returns a sentence that says why a lesson must not run the command, or null if it may. */
    @Nullable
    String findProblem() {
        Tokenizer.TokenizedLine line = Tokenizer.tokenize(command);
        if (line.state() != Tokenizer.LineState.COMPLETE || line.args().length == 0) {
            return line.error() == null ? "The command is not complete." : line.error();
        }
        List<String> args = List.of(line.args());
        String name = args.get(0);
        boolean isAllowed = KEY_COMMANDS.contains(name)
                || OTHER_COMMANDS.contains(name)
                        && (!name.equals("check")
                                || args.size() > 1 && args.get(1).matches("start|stop"))
                        && !(name.equals("bench") && args.contains("compare"));
        if (!isAllowed || line.pipe() != null) {
            return "A lesson runs only commands that act on the cluster, and '" + (isAllowed ? "\\|" : name)
                    + "' is not one of them.";
        }
        for (String arg : args) {
            if (arg.startsWith("-") && !arg.matches("-\\d+") && !OPTIONS.contains(arg.split("=")[0])) {
                return "A lesson can't use the option '" + arg + "'.";
            }
        }
        return savedFields == null || savedFields.matches("\\w+=\\w+( \\w+=\\w+)*")
                ? null
                : "'save' needs pairs such as owner=group.";
    }
}
