package kvctl.cli.command.fault;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.function.BiFunction;
import kvctl.cli.core.options.NodeResolver;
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
final class LinkCommand implements Callable<Integer> {
    private final Shell shell;
    private final LinkVerb verb;

    @Parameters(
            arity = "1..*",
            paramLabel = "LINK",
            description = "The links: 'A>B' one way, A-B both ways, or all. A and B are nodes, separated by commas: "
                    + "names, leader:GROUP, leader-of:KEY, random or all. For drop and duplicate, a percentage "
                    + "follows, such as 10%%.")
    private List<String> words;

    @Mixin
    private final FaultOptions options = new FaultOptions();

    LinkCommand(Shell shell, CommandTable.Row row) {
        this.shell = shell;
        this.verb = LinkVerb.valueOf(row.name().toUpperCase(Locale.ROOT));
    }

    @Spec
    void describe(CommandSpec spec) {
        spec.usageMessage().header(verb.header()).footer(verb.examples().toArray(String[]::new));
    }

    @Override
    public Integer call() {
        NodeResolver cluster = new NodeResolver(shell);
        String amount = verb.takesChance() ? amount(verb.word(), words, "10%") : "";
        int chance = verb.takesChance() ? chance(amount) : 0;
        List<String> links = verb.takesChance() ? words.subList(0, words.size() - 1) : words;
        return new Injection(shell, cluster, options)
                .run(all -> bound(
                        verb.word(),
                        all,
                        links,
                        amount,
                        (from, to) -> verb.rule(cluster.id(from), cluster.id(to), chance)));
    }

    /** Returns the last argument, which is the percentage, rate or duration that follows the links. */
    static String amount(String verb, List<String> words, String example) {
        String last = words.get(words.size() - 1);
        if (words.size() < 2 || !Character.isDigit(last.charAt(0))) {
            String what = example.endsWith("%") ? "a percentage." : example.endsWith("/s") ? "a rate." : "a time.";
            throw UserException.usage(
                    "'" + verb + "' needs links, followed by " + what, "kvctl " + verb + " n1-n2 " + example);
        }
        return last;
    }

    /** Parses a percentage such as {@code 0.5%} into hundredths of a percent. */
    static int chance(String text) {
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
    static FaultSpec bound(
            String verb, Links all, List<String> words, String amount, BiFunction<String, String, Fault> rule) {
        List<Fault> rules = new ArrayList<>();
        Set<Links.Link> links = all.of(words);
        links.forEach(link -> rules.add(rule.apply(link.from(), link.to())));
        return new FaultSpec((verb + " " + all.text(links) + " " + amount).trim(), rules);
    }
}
