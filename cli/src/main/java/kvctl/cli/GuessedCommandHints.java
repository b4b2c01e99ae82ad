package kvctl.cli;

import java.util.List;
import java.util.Locale;
import kvctl.cli.core.syntax.CliText;
import kvctl.cli.core.syntax.CommandTable;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/**
 * Explains command lines that users guess or know from other tools, where the name of a kvctl command alone would
 * mislead: {@code add node n6} is not a {@code put}, and {@code decr k} is not {@code incr k}.
 */
final class GuessedCommandHints {
    private static final List<String> ADD_VERBS = List.of("add", "create", "new");
    private static final List<String> REMOVE_VERBS = List.of("remove", "rm", "del");
    private static final List<String> REDIS_OPTIONS_WITH_TIME = List.of("EX", "PX", "EXAT", "PXAT", "TTL");
    private static final List<String> REDIS_FLAGS = List.of("NX", "XX", "GET", "KEEPTTL");

    private GuessedCommandHints() {}

    /**
     * Returns the error for an unknown top-level command, or null if the general suggestions apply.
     *
     * @param args the unknown command and its arguments
     * @param prefix the command line before the unknown command, which may select a cluster
     */
    static @Nullable UserException explainUnknownCommand(List<String> args, String prefix) {
        String message = "Unknown command '" + args.get(0) + "'.";
        String name = args.get(0).toLowerCase(Locale.ROOT);
        List<String> rest = args.subList(1, args.size());
        if (name.equals("elect") || name.equals("election")) {
            return UserException.usage(
                    message,
                    "to elect one of your own processes, in a system shell: " + prefix + " lock NAME -- COMMAND"
                            + "\nto change the leader of a group: " + prefix + " transfer GROUP NODE");
        }
        if (rest.isEmpty()) {
            return null;
        }
        String second = rest.get(0).toLowerCase(Locale.ROOT);
        String command = findCommand(name, second);
        command = command == null ? findCommand(second, name) : command;
        if (command != null) {
            return UserException.usage(
                    message + " Did you mean '" + command + "'?",
                    (prefix + " " + command + " " + CliText.joinForHint(rest.subList(1, rest.size()))).strip());
        }
        String hint = suggestAlternatives(name, rest, prefix);
        return hint == null ? null : UserException.usage(message, hint);
    }

    /** Returns the command that applies the verb to the noun, or null if there is none. */
    private static @Nullable String findCommand(String verb, String noun) {
        String action = ADD_VERBS.contains(verb) ? "add" : REMOVE_VERBS.contains(verb) ? "remove" : verb;
        String singular = noun.replaceFirst("s$", "").replace("member", "node");
        if (singular.equals("group")) {
            return action.equals("add") ? "join" : action.equals("remove") ? "leave" : null;
        }
        CommandTable.CommandInfo row = CommandTable.lookup(singular, action);
        return row != null && row.name().equals(singular + " " + action) ? row.name() : null;
    }

    private static @Nullable String suggestAlternatives(String name, List<String> args, String prefix) {
        String first = CliText.quoteForHint(args.get(0));
        String all = CliText.joinForHint(args);
        boolean hasNumber = args.size() > 1 && args.get(1).matches("[0-9]+");
        return switch (name) {
            case "add" ->
                "for a node: " + prefix + " node add " + first + "\nfor a group: " + prefix + " join " + first
                        + " NODE...\nfor a key: " + prefix + " put " + first + " VALUE";
            case "remove" ->
                "for a group: " + prefix + " leave " + all + "\nfor a node: " + prefix + " node remove " + all
                        + "\nfor a key: " + prefix + " delete " + all;
            case "decr" -> prefix + " incr " + first + " -1";
            case "decrby" -> prefix + " incr " + first + " -" + (hasNumber ? args.get(1) : "N");
            case "setnx" -> prefix + " put " + all + " --if-version 0";
            case "setex", "psetex" ->
                hasNumber && args.size() == 3
                        ? prefix + " put " + first + " " + CliText.quoteForHint(args.get(2)) + " --ttl " + args.get(1)
                                + (name.equals("setex") ? "s" : "ms")
                        : prefix + " put KEY VALUE --ttl TIME";
            case "mset" -> "run one 'put' for each key; for keys of one shard, see also: kvctl help txn";
            default -> null;
        };
    }

    /**
     * Translates the options of the Redis command {@code SET}, such as {@code NX EX 10}, to those of {@code put}.
     *
     * @param args the arguments after the value
     * @return the options with a leading space; an empty string if {@code put} has no equivalent for one of them; or
     *     null if the arguments are not such options
     */
    static @Nullable String translateSetOptions(List<String> args) {
        StringBuilder options = new StringBuilder();
        boolean hasEquivalent = true;
        for (int i = 0; i < args.size(); i++) {
            String option = args.get(i).toUpperCase(Locale.ROOT);
            if (REDIS_FLAGS.contains(option)) {
                options.append(" --if-version 0");
                hasEquivalent &= option.equals("NX");
            } else if (REDIS_OPTIONS_WITH_TIME.contains(option)
                    && i + 1 < args.size()
                    && args.get(i + 1).matches("[0-9]+(ms|s|m|h)?")) {
                String time = args.get(++i);
                String unit = !time.matches("[0-9]+") ? "" : option.equals("PX") ? "ms" : "s";
                options.append(" --ttl ").append(time).append(unit);
                hasEquivalent &= !option.endsWith("AT");
            } else {
                return null;
            }
        }
        return args.isEmpty() ? null : hasEquivalent ? options.toString() : "";
    }
}
