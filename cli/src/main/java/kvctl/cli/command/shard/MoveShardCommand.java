package kvctl.cli.command.shard;

import java.util.List;
import java.util.Stack;
import java.util.concurrent.Callable;
import kvctl.cli.core.shell.Shell;
import kvctl.ops.shard.ReconfigurationPrinter;
import kvctl.ops.shard.ShardOperations;
import kvctl.text.Suggestion;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.IParameterConsumer;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.UnmatchedArgumentException;

/** The {@code move} command, which migrates shards to a given group. */
@Command(
        header = "Move shards to a group of your choice.",
        customSynopsis = "kvctl move [OPTIONS] SHARD... [GROUP]",
        description =
                "%nSeveral shards move one after another. A shard stays there until the next 'join' or 'leave', which balances all shards again. With"
                        + " 'placement: ring', the shard is pinned instead: it stays while other groups join and leave.",
        footer = {
            "  Find the shard of a key:",
            "    kvctl locate city",
            "  Move shard 3 to group g2:",
            "    kvctl move 3 g2",
            "  Move the shards 0 to 3 and 8, written as query prints them:",
            "    kvctl move 0-3 8 g2",
            "  Only show what would move:",
            "    kvctl move 3 g2 --plan",
            "  Return a pinned shard to its group on the ring:",
            "    kvctl move 3 --unpin"
        })
public final class MoveShardCommand implements Callable<Integer> {
    private final Shell shell;

    @Parameters(index = "0", paramLabel = "SHARD", description = "The shards: numbers or ranges, such as 3 or 0-3,8.")
    private String shardRanges;

    @Parameters(
            index = "1..*",
            arity = "0..1",
            paramLabel = "GROUP",
            parameterConsumer = GroupConsumer.class,
            description = "The group that takes them over.")
    private @Nullable String group;

    @Option(names = "--unpin", description = "Instead of naming a group, move the shard to its group on the ring.")
    private boolean unpin;

    @Mixin
    private final SkipQuorumCheckOption skipQuorumCheck = new SkipQuorumCheckOption();

    @Mixin
    private final ReconfigurationOptions options = new ReconfigurationOptions();

    public MoveShardCommand(Shell shell) {
        this.shell = shell;
    }

    /** Takes the operands after the first one. Spaces may separate the ranges, so only the last one is the group. */
    static final class GroupConsumer implements IParameterConsumer {
        @Override
        public void consumeParameters(Stack<String> args, ArgSpec parameter, CommandSpec command) {
            MoveShardCommand move = (MoveShardCommand) command.userObject();
            move.takeGroupAsRanges();
            if (move.group != null) { // The synonym 'move 3 to g2' applies only if the parser rejects the line.
                throw new UnmatchedArgumentException(command.commandLine(), List.of(args.peek()));
            }
            move.group = args.pop();
        }
    }

    /** Adds the operand that was taken for the group to the shards, if both are ranges. */
    private void takeGroupAsRanges() {
        if (group != null && (shardRanges + group).matches("[-0-9, ]+")) {
            shardRanges += " " + group;
            group = null;
        }
    }

    @Override
    public Integer call() {
        if (unpin) {
            takeGroupAsRanges();
        }
        if (unpin == (group != null)) {
            throw UserException.usage(
                    unpin ? "Give either GROUP or --unpin, not both." : "'move' needs GROUP.",
                    Suggestion.of("help move"));
        }
        ReconfigurationPrinter printer = new ReconfigurationPrinter(shell, shell.output(), "move");
        ShardOperations shards = new ShardOperations(shell, options.toChangeOptions(skipQuorumCheck.yes), printer);
        printer.print(ReconfigurationOptions.recordEarlyReturn(shell, shards.move(shardRanges, group)));
        return 0;
    }
}
