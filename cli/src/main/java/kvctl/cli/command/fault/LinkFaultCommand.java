package kvctl.cli.command.fault;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.function.BiFunction;
import kvctl.cli.core.options.LiveClusterInfo;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.syntax.CommandTable;
import kvctl.cluster.FaultSpec;
import kvctl.protocol.Fault;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/**
 * Implements the {@code cut}, {@code clog}, {@code drop} and {@code duplicate} commands, each of which applies one
 * {@link LinkFaultType} to a set of links.
 */
@Command
final class LinkFaultCommand implements Callable<Integer> {
    private final Shell shell;
    private final LinkFaultType faultType;

    @Parameters(
            arity = "1..*",
            paramLabel = "LINK",
            description = "The links: 'A>B' one way, A-B both ways, or all. A and B are nodes, separated by commas: "
                    + "names, leader:GROUP, leader-of:KEY, random or all. For drop and duplicate, a percentage "
                    + "follows, such as 10%%.")
    private List<String> args;

    @Mixin
    private final FaultOptions options = new FaultOptions();

    LinkFaultCommand(Shell shell, CommandTable.CommandInfo row) {
        this.shell = shell;
        this.faultType = LinkFaultType.valueOf(row.name().toUpperCase(Locale.ROOT));
    }

    @Spec
    void configureHelp(CommandSpec spec) {
        spec.usageMessage()
                .header(faultType.helpSummary())
                .footer(faultType.helpExamples().toArray(String[]::new));
    }

    @Override
    public Integer call() {
        LiveClusterInfo resolver = new LiveClusterInfo(shell);
        String amount =
                faultType.takesProbability() ? requireFaultMagnitudeArgument(faultType.commandName(), args, "10%") : "";
        int probability = faultType.takesProbability() ? parsePercentage(amount) : 0;
        List<String> links = faultType.takesProbability() ? args.subList(0, args.size() - 1) : args;
        return new FaultInjector(shell, resolver, options)
                .inject(selector -> createLinkFault(
                        faultType.commandName(),
                        selector,
                        links,
                        amount,
                        (from, to) -> faultType.createRule(resolver.nodeId(from), resolver.nodeId(to), probability)));
    }

    /**
     * Returns the last argument of a fault command, which is the percentage, rate or duration that follows the network
     * links.
     */
    static String requireFaultMagnitudeArgument(String commandName, List<String> args, String example) {
        String last = args.get(args.size() - 1);
        if (args.size() < 2 || last.isEmpty() || !Character.isDigit(last.charAt(0))) {
            String expected = example.endsWith("%") ? "a percentage." : example.endsWith("/s") ? "a rate." : "a time.";
            throw UserException.usage(
                    "'" + commandName + "' needs links, followed by " + expected,
                    "kvctl " + commandName + " n1-n2 " + example);
        }
        return last;
    }

    /** Parses a percentage such as {@code 0.5%} into hundredths of a percent. */
    static int parsePercentage(String text) {
        if (text.matches("[0-9]{1,3}(\\.[0-9]{1,2})?%")) {
            double percent = Double.parseDouble(text.substring(0, text.length() - 1));
            if (percent > 0 && percent <= 100) {
                return (int) Math.round(percent * Fault.CERTAIN / 100);
            }
        }
        throw UserException.usage("'" + text + "' is not a percentage.", "write for example 10% or 0.5%; at most 100%");
    }

    /**
     * Creates a fault with one rule per selected link, along with the command that reproduces it. In that command,
     * roles such as {@code leader:g1} are replaced by node names.
     */
    static FaultSpec createLinkFault(
            String commandName,
            LinkSelector selector,
            List<String> args,
            String amount,
            BiFunction<String, String, Fault> ruleFactory) {
        List<Fault> rules = new ArrayList<>();
        Set<LinkSelector.Link> links = selector.parse(args);
        links.forEach(link -> rules.add(ruleFactory.apply(link.from(), link.to())));
        return new FaultSpec((commandName + " " + selector.format(links) + " " + amount).trim(), rules);
    }
}
