package kvctl.cli.command.shard;

import java.util.concurrent.Callable;
import kvctl.cli.core.output.KeyTextCodec;
import kvctl.cli.core.shell.Shell;
import kvctl.protocol.Change;
import kvctl.protocol.Configuration;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code move} command, which migrates one shard to a given group. */
@Command(
        name = "move",
        header = "Move one shard to a group of your choice.",
        description = "%nIt stays there until the next 'join' or 'leave', which balances all shards again. With"
                + " 'placement: ring', the shard is pinned instead: it stays while other groups join and leave.",
        footer = {
            "  Find the shard of a key:",
            "    kvctl locate city",
            "  Move shard 3 to group g2:",
            "    kvctl move 3 g2",
            "  Only show what would move:",
            "    kvctl move 3 g2 --plan",
            "  Return a pinned shard to its group on the ring:",
            "    kvctl move 3 --unpin"
        })
public final class MoveShardCommand implements Callable<Integer> {
    private final Shell shell;

    @Parameters(index = "0", paramLabel = "SHARD", description = "The number of the shard.")
    private String shardArgument;

    @Parameters(index = "1", arity = "0..1", paramLabel = "GROUP", description = "The group that takes it over.")
    private @Nullable String group;

    @Option(names = "--unpin", description = "Instead of naming a group, move the shard to its group on the ring.")
    private boolean unpin;

    @Mixin
    private final SkipQuorumCheckOption skipQuorumCheck = new SkipQuorumCheckOption();

    @Mixin
    private final ReconfigurationRunner runner = new ReconfigurationRunner();

    public MoveShardCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() {
        if (unpin == (group != null)) {
            throw UserException.usage(
                    unpin ? "Give either GROUP or --unpin, not both." : "'move' needs GROUP.", "kvctl help move");
        }
        ShardMap map = shell.connection().fetchShardMap();
        int shards = map.shardGroups().length;
        int shard = parseShard(map);
        if (shard < 0 || shard >= shards) {
            throw UserException.usage(
                    "There is no shard " + shard + "; shards are 0 to " + (shards - 1) + ".", "kvctl shards");
        }
        if (unpin) {
            return moveToRingOwner(map, shard);
        }
        LeaveGroupCommand.requireDataGroup(map, group);
        return runner.submit(shell, "move", shard + " " + group, new Change.Move(shard, group), skipQuorumCheck.yes);
    }

    private int moveToRingOwner(ShardMap map, int shard) {
        if (!map.placement().isRing()) {
            throw UserException.usage(
                    "Only a cluster with 'placement: ring' has pinned shards.", "kvctl move " + shard + " GROUP");
        }
        Configuration latest = shell.connection().fetchShardConfiguration(0).configuration();
        String owner = latest.group(latest.ring().owners(latest.shardGroups().length)[shard])
                .name();
        return runner.submit(
                shell,
                "move",
                shard + " " + owner,
                new Change.Move(shard, owner),
                skipQuorumCheck.yes,
                latest.number());
    }

    /** Parses the shard number. Any other argument is probably a key, so the error names the shard of that key. */
    private int parseShard(ShardMap map) {
        try {
            return Integer.parseInt(shardArgument);
        } catch (NumberFormatException e) {
            byte[] key = KeyTextCodec.parse(shardArgument);
            if (!unpin) {
                LeaveGroupCommand.requireDataGroup(map, group);
            }
            int shard = Shards.forKey(key, map.shardGroups().length);
            throw new UserException(
                    ExitCode.USAGE,
                    "'move' takes a shard number. The key " + KeyTextCodec.formatForMessage(key) + " is in shard "
                            + shard + ".",
                    "to move that shard with all its keys: kvctl move " + shard + " " + (unpin ? "--unpin" : group),
                    e);
        }
    }
}
