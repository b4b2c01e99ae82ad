package kvctl.e2e.compatibility;

import java.util.Arrays;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import kvctl.cli.CommandDispatcher;
import kvctl.cli.TestConsole;
import kvctl.cli.core.shell.Shell;
import kvctl.ops.GlobalSettings;
import picocli.CommandLine;

/** A command line from the examples in a help text, classified by what a test needs in order to run it. */
record HelpExample(String line) {
    /** An example belongs to the first kind whose pattern it contains. */
    enum Kind {
        /** Not run, because it uses hosts, ports, clusters or files that do not belong to the test. */
        EXTERNAL(
                "kvctl (-c|setup|cluster (up|use|down|clean|run)|node run|ui)\\b|--(hosts?|port|program)\\b|~/|\\| less"),
        /** Not run, because it needs a user or runs until it is interrupted. */
        INTERACTIVE("kvctl (repl|top|watch|lesson|record|edit)\\b|--follow"),
        /** Not run, because it generates load for up to several minutes. The {@code ReleasedJson*} tests pin its output. */
        WORKLOAD("kvctl (bench|check|nemesis|simulate|verify|demo)\\b"),
        /** Needs a shell or a working directory. */
        SHELL("kvctl (-f|backup|restore|import|export|lock|topology|cluster certs|completion)\\b|--(from-file|backup)"
                + "| [|<>] (?!n\\d)|\\|\\||\\$|^(?!kvctl )"),
        MEMBERSHIP("kvctl (node|replica|rebalance)\\b"),
        SHARDS("kvctl (join|leave|move|migrate|explain join)\\b"),
        PROCESSES(
                "kvctl (kill|stop|start|restart|pause|resume|disk|slow|campaign|snapshot|checkpoint|cluster (restart|repair|recover))\\b"
                        + "|client at"),
        FAULTS("kvctl (partition|isolate|cut|delay|drop|clog|duplicate|reorder|throttle|clock|heal|mend|transfer)\\b"),
        KEYS_AND_VIEWS(
                "kvctl (-e|put|get|append|delete|cas|incr|ttl|persist|txn|scan|keys|send|status|doctor|log|timeline"
                        + "|explain|shards|locate|query|faults|migrations|wait|expect|sleep|echo|help|version"
                        + "|cluster (status|list|logs|verify))\\b");

        private final Pattern pattern;

        Kind(String regex) {
            pattern = Pattern.compile(regex);
        }
    }

    /**
     * Returns the examples of all commands.
     *
     * @param runCommand runs a command line with the release whose help is read, and returns its output
     */
    static List<HelpExample> listAll(UnaryOperator<String> runCommand) {
        Shell shell = new Shell(new TestConsole().console(), GlobalSettings.fromEnvironment(Map.of()));
        Set<String> commands = new LinkedHashSet<>();
        collectNames(new CommandDispatcher(shell).commandTree(), commands);
        return commands.stream()
                .flatMap(command -> runCommand.apply(command + " --help").lines())
                .filter(text -> text.matches(" {4}(\\S.*)?kvctl .*"))
                .map(text -> new HelpExample(text.strip()))
                .distinct()
                .toList();
    }

    private static void collectNames(CommandLine command, Collection<String> names) {
        names.add(command.getCommandSpec().qualifiedName());
        command.getSubcommands().values().forEach(each -> collectNames(each, names));
    }

    Kind kind() {
        return Arrays.stream(Kind.values())
                .filter(kind -> kind.pattern.matcher(line).find())
                .findFirst()
                .orElseThrow(() -> new AssertionError("Add this example to a HelpExample.Kind: " + line));
    }
}
