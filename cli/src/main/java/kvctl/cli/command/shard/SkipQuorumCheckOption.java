package kvctl.cli.command.shard;

import picocli.CommandLine.Option;

/**
 * The {@code --yes} option of the commands that migrate shards, which skips the check that the affected groups have a
 * quorum.
 */
final class SkipQuorumCheckOption {
    @Option(
            names = {"-y", "--yes"},
            description = "Make the change even if a source or target group has no quorum now. Its shards, and all"
                    + " later changes, then wait for that group.")
    boolean yes;
}
