package kvctl.cli.command.shard;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import kvctl.cli.command.status.ShardsView;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Shell;
import kvctl.protocol.Change;
import kvctl.protocol.Configuration;
import kvctl.protocol.Response;
import kvctl.protocol.ShardStatus;
import kvctl.text.Durations;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/**
 * The {@code explain join} command, which adds a group and reports which shards migrate, when each migration starts and
 * when the new group begins to serve the shard.
 */
@Command(
        header = "Add a group as 'join' does, and show which shards move there, and when.",
        footer = {"  Add a group:", "    kvctl explain join g3 n1 n2 n3"})
final class ExplainJoin implements Callable<Integer> {
    private static final long LOOK_MS = 10;

    /** How long to wait before reporting what the migrations are waiting for. Most joins finish sooner. */
    private static final long PATIENCE_MS = 2_000;

    private final Shell shell;
    private final Map<Integer, Travel> travels = new HashMap<>();

    @Parameters(arity = "1..*", paramLabel = "GROUP NODE", description = "The new group's name and its nodes.")
    private List<String> words;

    private long startNs;
    private String said = "";

    /**
     * The size and timing of one shard's migration. Times are in milliseconds since the join was requested, and are
     * null until the migration reaches that point.
     */
    private static final class Travel {
        private Long keys;
        private Long bytes;
        private Long leftMs;
        private Long servedMs;
    }

    ExplainJoin(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() {
        travels.clear();
        Change.Join join = new Join(shell).groups(words);
        QuorumPrecheck.require(shell, join, 0);
        startNs = shell.time().nowNs();
        Response.Reconfigured change = shell.connection().reconfigure("join " + String.join(" ", words), join, 0);
        long decidedMs = sinceMs();
        List<Configuration.Move> moves = change.before().movesTo(change.after());
        watch(moves);
        show(change, moves, decidedMs);
        return 0;
    }

    private long sinceMs() {
        return (shell.time().nowNs() - startNs) / 1_000_000;
    }

    private void watch(List<Configuration.Move> moves) {
        moves.forEach(move -> travels.put(move.shardId(), new Travel()));
        MoveProgress.await(shell, LOOK_MS, () -> {
            ShardsView view = shell.connection().ask(ShardsView::ask);
            moves.forEach(move -> look(view, move, travels.get(move.shardId())));
            tellWhatItWaitsFor(view);
            return travels.values().stream().noneMatch(travel -> travel.servedMs == null);
        });
    }

    private void tellWhatItWaitsFor(ShardsView view) {
        if (sinceMs() < PATIENCE_MS) {
            return;
        }
        String reason = travels.entrySet().stream()
                .filter(travel -> travel.getValue().servedMs == null)
                .map(travel -> view.waitsFor(travel.getKey()))
                .filter(Objects::nonNull)
                .findFirst()
                .orElse(said);
        if (!reason.equals(said)) {
            shell.note("The shards are waiting: " + reason);
            said = reason;
        }
    }

    private void look(ShardsView view, Configuration.Move move, Travel travel) {
        ShardStatus owner = view.status(move.shardId(), move.fromGroupId());
        if (owner != null && travel.servedMs == null) {
            travel.keys = owner.keys();
            travel.bytes = owner.bytes();
        }
        ShardStatus taker = view.status(move.shardId(), move.toGroupId());
        boolean leaves = owner != null && !owner.state().equals("serving") || taker != null;
        travel.leftMs = travel.leftMs == null && leaves ? Long.valueOf(sinceMs()) : travel.leftMs;
        if (travel.servedMs == null && taker != null && taker.state().equals("serving")) {
            travel.servedMs = sinceMs();
            travel.keys = taker.keys();
            travel.bytes = taker.bytes();
        }
    }

    private void show(Response.Reconfigured change, List<Configuration.Move> moves, long decidedMs) {
        long number = change.after().number();
        boolean table = shell.writesTable();
        if (table) {
            shell.console().line("controller -> configuration " + number + ", decided after " + decidedMs + " ms");
        }
        try (Rows rows = shell.rows(
                "explain",
                Column.number("shard"),
                Column.text("from"),
                Column.text("to"),
                Column.number("keys"),
                Column.size("data_bytes", "BYTES"),
                Column.number("left_ms").as("LEFT AFTER"),
                Column.number("served_ms").as("SERVED AFTER"))) {
            for (Configuration.Move move : moves) {
                Travel travel = travels.get(move.shardId());
                rows.row(
                        move.shardId(),
                        name(change, move.fromGroupId()),
                        name(change, move.toGroupId()),
                        travel.keys,
                        travel.bytes,
                        travel.leftMs,
                        travel.servedMs);
            }
            rows.after("configuration", number);
            rows.after("decided_ms", decidedMs);
        }
        if (table) {
            int stay = change.after().shardGroups().length - moves.size();
            List<String> lines = List.of(
                    Changes.shards(moves.size()) + " moved in " + Durations.format(sinceMs()) + ", " + stay
                            + " stayed.",
                    "The old group serves a shard until the new one has copied it. From then on it answers \"moved\",",
                    "and clients go to the new group.");
            lines.forEach(shell.console()::line);
            shell.console().flush();
        }
    }

    private static String name(Response.Reconfigured change, int groupId) {
        Configuration.Group group = change.after().group(groupId);
        return group == null ? null : group.name();
    }
}
