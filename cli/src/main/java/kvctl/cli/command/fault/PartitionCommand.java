package kvctl.cli.command.fault;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import kvctl.cli.core.options.NodeResolver;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.FaultSpec;
import kvctl.protocol.Fault;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * The {@code partition} command, which creates a network partition between named sets of nodes or in a random shape.
 */
@Command(
        name = "partition",
        header = "Split the cluster: cut all links between groups of nodes.",
        description =
                "%nThe sides are separated by |, in quotes in a shell; all nodes that are not named form one more "
                        + "side. A shape is drawn at random: halves (two sides), bridge (two halves that share one "
                        + "node), ring (each node reaches a majority, but each a different one). Clients still "
                        + "reach every node.",
        footer = {
            "  Separate n1 and n2 from the rest:",
            "    kvctl partition n1,n2",
            "  Name both sides:",
            "    kvctl partition 'n1,n2 | n3,n4'",
            "  Let the leader hear the others, but not answer them:",
            "    kvctl partition leader:g1 --one-way --for 30s",
            "  Choose a shape:",
            "    kvctl partition ring --seed 7"
        })
public final class PartitionCommand implements Callable<Integer> {
    private final Shell shell;

    @Parameters(
            arity = "1..*",
            paramLabel = "SIDE",
            description = "The nodes of a side, separated by commas: names, leader:GROUP, leader-of:KEY or random. Or "
                    + "a shape: halves, bridge or ring.")
    private List<String> words;

    @Option(names = "--one-way", description = "Cut only what the first side sends; it still receives from the others.")
    private boolean oneWay;

    @Mixin
    private final FaultOptions options = new FaultOptions();

    public PartitionCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() {
        NodeResolver cluster = new NodeResolver(shell);
        return new Injection(shell, cluster, options).run(links -> bound(links, cluster));
    }

    private FaultSpec bound(Links links, NodeResolver cluster) {
        String text = String.join(",", words).trim();
        boolean isShape = text.equals("bridge") || text.equals("ring") || text.equals("halves");
        if (isShape && oneWay) {
            throw UserException.usage("--one-way needs named sides, but '" + text + "' is drawn at random.", null);
        }
        if (text.equals("bridge")) {
            return cut("partition bridge", links.bridge(options.seed()), cluster);
        } else if (text.equals("ring")) {
            return cut("partition ring", links.ring(options.seed()), cluster);
        }
        List<List<String>> sides = new ArrayList<>();
        if (text.equals("halves")) {
            sides.addAll(links.halves(options.seed()));
        } else {
            for (String side : text.split("\\|", -1)) {
                sides.add(links.side(side));
            }
        }
        String shown = sides.stream().map(side -> String.join(",", side)).collect(Collectors.joining(" | "));
        String made = "partition '" + shown + "'" + (oneWay ? " --one-way" : "");
        return cut(made, links.apart(sides, oneWay), cluster);
    }

    static FaultSpec cut(String words, Set<Links.Link> links, NodeResolver cluster) {
        List<Fault> rules = new ArrayList<>();
        links.forEach(link -> rules.add(new Fault.Cut(cluster.id(link.from()), cluster.id(link.to()))));
        return new FaultSpec(words, rules);
    }
}
