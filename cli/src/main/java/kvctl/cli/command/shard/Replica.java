package kvctl.cli.command.shard;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import kvctl.cli.core.options.NodeSelector;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.syntax.Words;
import kvctl.protocol.Change;
import kvctl.protocol.QuorumHealth;
import kvctl.protocol.ShardMap;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code replica} command, whose subcommands add, remove and move the replicas of a group. */
@Command(
        name = "replica",
        header = "Add, remove or move the replicas of a group.",
        description =
                "%nA new replica votes only after it has copied everything; the group keeps serving meanwhile. The "
                        + "controller is a group, too.",
        footer = {
            "  Add replicas of g1 on two more nodes:",
            "    kvctl replica add g1 n4 n5",
            "  Remove the replica on n1:",
            "    kvctl replica remove g1 n1",
            "  Move the replica from n1 to n4:",
            "    kvctl replica move g1 n1 n4"
        })
public final class Replica {
    /**
     * Returns the group with the given name, which may be the controller group.
     *
     * @throws UserException if there is no such group
     */
    static ShardMap.Group group(ShardMap map, String name) {
        ShardMap.Group group = map.group(name);
        if (group == null) {
            List<String> known = map.groups().stream().map(ShardMap.Group::name).toList();
            throw UserException.usage(
                    "There is no group '" + name + "'." + Words.didYouMean(name, known),
                    "groups: " + String.join(", ", known));
        }
        return group;
    }

    static int node(ShardMap map, String name) {
        return NodeSelector.named(map, name).nodeId();
    }

    /**
     * Base class of {@code replica add}, {@code replica remove} and {@code replica move}, which differ only in how they
     * compute the group's new nodes.
     */
    private abstract static class Placing implements Callable<Integer> {
        final Shell shell;

        @Parameters(index = "0", paramLabel = "GROUP", description = "The name of the group.")
        private String name;

        @Mixin
        private final Changes changes = new Changes();

        Placing(Shell shell) {
            this.shell = shell;
        }

        /** Returns the ids of the nodes that should host the group's replicas after the change. */
        abstract List<Integer> place(ShardMap map, ShardMap.Group group);

        abstract String verb();

        @Override
        public Integer call() {
            return changes.run(
                    shell,
                    "replica " + verb(),
                    name,
                    map -> new Change.Place(List.of(new Change.Placed(name, place(map, group(map, name))))));
        }

        boolean isPlan() {
            return changes.isPlan();
        }
    }

    @Command(
            name = "add",
            header = "Add replicas of a group on more nodes.",
            footer = {"  Add replicas on n4 and n5:", "    kvctl replica add g1 n4 n5"})
    static final class Add extends Placing {
        @Parameters(index = "1..*", arity = "1..*", paramLabel = "NODE", description = "The nodes that get a replica.")
        private List<String> nodes;

        Add(Shell shell) {
            super(shell);
        }

        @Override
        String verb() {
            return "add";
        }

        @Override
        List<Integer> place(ShardMap map, ShardMap.Group group) {
            List<Integer> next = new ArrayList<>(group.nodeIds());
            for (String node : nodes) {
                int nodeId = node(map, node);
                if (!next.contains(nodeId)) {
                    next.add(nodeId);
                }
            }
            return next;
        }
    }

    @Command(
            name = "remove",
            header = "Remove replicas of a group from nodes.",
            description = "%nThe data there is deleted as soon as the group works without it.",
            footer = {"  Remove the replica on n1:", "    kvctl replica remove g1 n1"})
    static final class Remove extends Placing {

        @Parameters(
                index = "1..*",
                arity = "1..*",
                paramLabel = "NODE",
                description = "The nodes whose replica is " + "removed.")
        private List<String> nodes;

        @Option(
                names = {"-y", "--yes"},
                description = "Remove it even if fewer than three replicas remain: then the loss of one node stops "
                        + "the group.")
        private boolean yes;

        Remove(Shell shell) {
            super(shell);
        }

        @Override
        String verb() {
            return "remove";
        }

        @Override
        List<Integer> place(ShardMap map, ShardMap.Group group) {
            List<Integer> next = new ArrayList<>(group.nodeIds());
            for (String node : nodes) {
                next.remove((Integer) node(map, node));
            }
            if (!yes
                    && !isPlan()
                    && next.size()
                            < Math.min(
                                    QuorumHealth.MIN_FAULT_TOLERANT_SIZE,
                                    group.nodeIds().size())) {
                throw new UserException(
                        ExitCode.UNSAFE,
                        group.name() + " would be left with " + Words.count(next.size(), "replica")
                                + ": the loss of one more would stop it.",
                        "to move the replica instead: kvctl replica move " + group.name() + " " + nodes.get(0)
                                + " NODE; --yes removes it anyway");
            }
            return next;
        }
    }

    @Command(
            name = "move",
            header = "Move a replica of a group from one node to another.",
            footer = {"  Move the replica from n1 to n4:", "    kvctl replica move g1 n1 n4"})
    static final class Move extends Placing {
        @Parameters(index = "1", paramLabel = "FROM", description = "The node that has the replica.")
        private String from;

        @Parameters(index = "2", paramLabel = "TO", description = "The node that gets it.")
        private String to;

        Move(Shell shell) {
            super(shell);
        }

        @Override
        String verb() {
            return "move";
        }

        @Override
        List<Integer> place(ShardMap map, ShardMap.Group group) {
            List<Integer> next = new ArrayList<>(group.nodeIds());
            int toId = node(map, to);
            boolean hadOne = next.remove((Integer) node(map, from));
            if (hadOne == next.contains(toId)) {
                // Reject if both nodes or neither have a replica: the move is then neither possible nor already done.
                throw new UserException(
                        ExitCode.CONFLICT,
                        (hadOne ? to : from) + " has " + (hadOne ? "a" : "no") + " replica of " + group.name()
                                + (hadOne ? " already." : "."),
                        "kvctl status");
            }
            if (hadOne) {
                next.add(toId);
            }
            return next;
        }
    }
}
