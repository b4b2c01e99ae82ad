package kvctl.cli.command.shard;

import java.util.concurrent.Callable;
import kvctl.cli.core.output.KeyTextCodec;
import kvctl.cli.core.shell.Shell;
import kvctl.protocol.Change;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** The {@code move} command, which migrates one shard to a given group. */
@Command(
        name = "move",
        header = "Move one shard to a group of your choice.",
        description = "%nIt stays there until the next 'join' or 'leave', which balances all shards again.",
        footer = {
            "  Find the shard of a key:",
            "    kvctl locate city",
            "  Move shard 3 to group g2:",
            "    kvctl move 3 g2",
            "  Only show what would move:",
            "    kvctl move 3 g2 --plan"
        })
public final class MoveShardCommand implements Callable<Integer> {
    private final Shell shell;

    @Parameters(index = "0", paramLabel = "SHARD", description = "The number of the shard.")
    private String shardArgument;

    @Parameters(index = "1", paramLabel = "GROUP", description = "The group that takes it over.")
    private String group;

    @Mixin
    private final SkipQuorumCheckOption skipQuorumCheck = new SkipQuorumCheckOption();

    @Mixin
    private final ReconfigurationRunner runner = new ReconfigurationRunner();

    public MoveShardCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() {
        ShardMap map = shell.connection().fetchShardMap();
        int shards = map.shardGroups().length;
        int shard = parseShard(map);
        if (shard < 0 || shard >= shards) {
            throw UserException.usage(
                    "There is no shard " + shard + "; shards are 0 to " + (shards - 1) + ".", "kvctl shards");
        }
        LeaveGroupCommand.requireDataGroup(map, group);
        return runner.submit(shell, "move", shard + " " + group, new Change.Move(shard, group), skipQuorumCheck.yes);
    }

    /** Parses the shard number. Any other argument is probably a key, so the error names the shard of that key. */
    private int parseShard(ShardMap map) {
        try {
            return Integer.parseInt(shardArgument);
        } catch (NumberFormatException e) {
            byte[] key = KeyTextCodec.parse(shardArgument);
            LeaveGroupCommand.requireDataGroup(map, group);
            int shard = Shards.forKey(key, map.shardGroups().length);
            throw new UserException(
                    ExitCode.USAGE,
                    "'move' takes a shard number. The key " + KeyTextCodec.formatForMessage(key) + " is in shard "
                            + shard + ".",
                    "to move that shard with all its keys: kvctl move " + shard + " " + group,
                    e);
        }
    }
}
