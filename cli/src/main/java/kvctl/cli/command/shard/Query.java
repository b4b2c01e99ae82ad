package kvctl.cli.command.shard;

import java.util.List;
import java.util.concurrent.Callable;
import kvctl.cli.command.status.Locate;
import kvctl.cli.command.status.ShardRanges;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Connection;
import kvctl.cli.core.shell.Shell;
import kvctl.protocol.Configuration;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/**
 * The {@code query} command, which prints the groups, nodes and shard assignment of the current or an earlier
 * configuration.
 */
@Command(
        name = "query",
        header = "Show a configuration: the groups, their nodes and their shards.",
        description =
                "%nA configuration assigns each shard to a group. Every change makes a new one with the next number, "
                        + "and the old ones can still be read. 'kvctl migrations' shows the shards that are still "
                        + "moving into the newest one.",
        footer = {
            "  Show the newest configuration:",
            "    kvctl query",
            "  Show the first one:",
            "    kvctl query 1",
            "  As JSON:",
            "    kvctl query -o json"
        })
public final class Query implements Callable<Integer> {
    private final Shell shell;

    @Parameters(
            arity = "0..1",
            paramLabel = "N",
            description = "The number of a configuration; the newest one if " + "missing.")
    private Long number;

    public Query(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() {
        if (number != null && number < 1) {
            throw UserException.usage("Configurations are numbered from 1, not " + number + ".", "kvctl query");
        }
        Connection connection = shell.connection();
        Response.ConfigurationReply reply = connection.configuration(number == null ? 0 : number);
        Configuration configuration = reply.configuration();
        ShardMap map = connection.newestMap();
        if (shell.console().errIsTty()) {
            String left = reply.movesLeft() == 0 ? "" : ", " + Changes.shards(reply.movesLeft()) + " still moving";
            shell.note("configuration " + configuration.number() + left);
        }
        try (Rows rows = shell.rows(
                "query",
                Column.text("group"),
                Column.number("weight"),
                Column.text("nodes"),
                Column.number("shard_count").as("COUNT"),
                Column.text("shards"))) {
            for (Configuration.Group group : configuration.groups()) {
                rows.row(
                        group.name(),
                        group.weight(),
                        Locate.names(map, group.nodeIds()),
                        ShardRanges.count(configuration.shardGroups(), group.groupId()),
                        ShardRanges.of(configuration.shardGroups(), group.groupId()));
            }
            long unowned = ShardRanges.count(configuration.shardGroups(), ShardMap.NO_GROUP);
            if (unowned > 0) {
                List<String> shards = ShardRanges.of(configuration.shardGroups(), ShardMap.NO_GROUP);
                rows.row(List.of(), null, null, List.of(), unowned, shards);
            }
            rows.after("configuration", configuration.number());
            rows.after("moves_left", reply.movesLeft());
        }
        return 0;
    }
}
