package kvctl.cli.command.shard;

import picocli.CommandLine.Option;

/**
 * The {@code --yes} option of the commands that migrate shards, which skips the check that the affected groups have a
 * quorum.
 */
final class SkipQuorumCheckOption {
    @Option(
            names = {"-y", "--yes"},
            description = "Make the change even if a group that gives or takes shards has no quorum now. These "
                    + "shards, and all later changes, then wait for that group.")
    boolean yes;
}
