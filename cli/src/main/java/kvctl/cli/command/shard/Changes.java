package kvctl.cli.command.shard;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import kvctl.cli.command.status.ShardsView;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Format;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Connection;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.syntax.Words;
import kvctl.cluster.view.Time;
import kvctl.protocol.Change;
import kvctl.protocol.Configuration;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.protocol.ShardStatus;
import kvctl.protocol.SizeText;
import kvctl.text.Durations;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import picocli.CommandLine.Option;

/**
 * Runs a cluster reconfiguration for commands such as {@code join}, {@code leave} and {@code move}: it plans or submits
 * the change, prints the result and follows the migrations. As a picocli mixin it also provides the options that these
 * commands share.
 */
final class Changes {
    @Option(names = "--plan", description = "Only show what would move.")
    private boolean plan;

    @Option(
            names = "--expect",
            paramLabel = "NUMBER",
            description = "Make the change only if this is the number of the newest configuration; otherwise exit "
                    + "with 7.")
    private Long expect;

    @Option(names = "--wait", description = "Wait until everything has moved, even if the output is piped.")
    private boolean wait;

    @Option(names = "--no-wait", description = "Return as soon as the change is decided, even on a terminal.")
    private boolean noWait;

    boolean isPlan() {
        return plan;
    }

    /**
     * Submits a change that is relative to the current configuration, such as adding a group, to the controller and
     * prints the result.
     *
     * @param commandName the name of the command
     * @param args the arguments that describe the change
     * @param skipQuorumCheck whether to proceed even if the source or target group of a migration has lost its quorum
     */
    int run(Shell shell, String verb, String what, Change change, boolean anyway) {
        checkOptions();
        long number = expect == null ? 0 : expect;
        if (!anyway && !plan) {
            QuorumPrecheck.require(shell, change, number);
        }
        return tell(shell, verb, decided(shell, verb + " " + what, change, number), isOfReplicas(change));
    }

    /**
     * Submits a change that lists all replicas of a group, and prints the result. The change is computed from a shard
     * map and would undo anything committed since then, so it is conditional on that map's configuration number. If a
     * concurrent change wins, the change is recomputed from the new map and retried, unless the user passed
     * {@code --expect}.
     */
    int run(Shell shell, String verb, String what, Function<ShardMap, Change> change) {
        checkOptions();
        long limitMs = shell.settings().requestMs();
        ShardMap map = shell.connection().decidedMap(limitMs);
        Response.Reconfigured decided = null;
        while (decided == null) {
            long number = expect == null ? map.number() : expect;
            try {
                decided = decided(shell, verb + " " + what, change.apply(map), number);
            } catch (UserException e) {
                ShardMap next = e.code() == ExitCode.CONFLICT && expect == null
                        ? shell.connection().decidedMap(limitMs)
                        : map;
                if (next.number() == map.number()) {
                    throw e;
                }
                map = next;
            }
        }
        return tell(shell, verb, decided, true);
    }

    /**
     * Reports that the requested change is already part of the configuration. Nothing is submitted, but the command can
     * still wait for replica changes that are in progress.
     */
    int already(Shell shell, String verb, Configuration now) {
        checkOptions();
        return tell(shell, verb, new Response.Reconfigured(now, now, "Already done; nothing changed."), true);
    }

    /**
     * Returns whether the user passed {@code --expect}, in which case the change must start from that configuration and
     * it is not enough that the desired result already holds.
     */
    boolean isExpecting() {
        return expect != null;
    }

    private void checkOptions() {
        if (expect != null && expect < 1) {
            throw UserException.usage("Configurations are numbered from 1, not " + expect + ".", "kvctl query");
        }
        if (wait && (noWait || plan)) {
            throw UserException.usage("--wait and --" + (plan ? "plan" : "no-wait") + " exclude each other.", null);
        }
    }

    private Response.Reconfigured decided(Shell shell, String words, Change change, long number) {
        Connection connection = shell.connection();
        return plan ? connection.plan(change, number) : connection.reconfigure(words, change, number);
    }

    private int tell(Shell shell, String verb, Response.Reconfigured decided, boolean ofReplicas) {
        if (plan) {
            return ofReplicas ? showReplicas(shell, decided) : showPlan(shell, decided);
        }
        show(shell, verb, decided, ofReplicas);
        boolean terminal = shell.console().outIsTty() && shell.console().errIsTty();
        if (wait || terminal && !noWait) {
            if (ofReplicas) {
                awaitReplicas(shell);
            } else {
                new MoveProgress(shell, decided).follow();
            }
        }
        return 0;
    }

    private static boolean isOfReplicas(Change change) {
        return change instanceof Change.Place || change instanceof Change.Spread;
    }

    /** Waits until every group has its assigned replicas and all of them are voters. */
    private static void awaitReplicas(Shell shell) {
        long startNs = shell.time().nowNs();
        int left = -1;
        while (left != 0) {
            int before = left;
            left = shell.connection().awaitReplicas(Time.FOREVER_MS, now -> now != before);
            if (left > 0) {
                shell.note(Words.count(left, "group") + (left == 1 ? " still copies" : " still copy")
                        + " data to other nodes");
            }
        }
        shell.note("All replicas are in place after "
                + Durations.format((shell.time().nowNs() - startNs) / 1_000_000));
    }

    /**
     * Prints the plan for a replica change, with one row for each data group whose nodes change. Changes to the
     * controller group appear only in the explanation below the rows.
     */
    private static int showReplicas(Shell shell, Response.Reconfigured plan) {
        List<ShardMap.Node> nodes = shell.connection().freshMap().nodes();
        try (Rows rows = shell.rows("plan", Column.text("group"), Column.text("from"), Column.text("to"))) {
            for (Configuration.Group after : plan.after().groups()) {
                Configuration.Group before = plan.before().group(after.groupId());
                if (!before.nodeIds().equals(after.nodeIds())) {
                    rows.row(after.name(), names(nodes, before.nodeIds()), names(nodes, after.nodeIds()));
                }
            }
            rows.after("configuration", plan.after().number());
            rows.after("why", plan.why());
        }
        if (shell.settings().format() != Format.JSON) {
            shell.note(plan.why());
        }
        return 0;
    }

    private static List<String> names(List<ShardMap.Node> nodes, List<Integer> nodeIds) {
        return nodes.stream()
                .filter(node -> nodeIds.contains(node.nodeId()))
                .map(ShardMap.Node::name)
                .toList();
    }

    private static void show(Shell shell, String verb, Response.Reconfigured done, boolean ofReplicas) {
        long number = done.after().number();
        int moves = done.before().movesTo(done.after()).size();
        if (shell.settings().format() == Format.AUTO) {
            String what = ofReplicas
                    ? done.why()
                    : moves == 0 ? "nothing moves" : shards(moves) + (moves == 1 ? " moves" : " move");
            shell.console().line("configuration " + number + ": " + what);
            shell.console().flush();
            return;
        }
        try (Rows rows = shell.row(verb, Column.number("configuration"), Column.number("moves"))) {
            rows.row(number, moves);
        }
    }

    /** Prints the plan for a shard change, with one row per migration followed by the totals. */
    private static int showPlan(Shell shell, Response.Reconfigured plan) {
        List<Configuration.Move> moves = plan.before().movesTo(plan.after());
        ShardsView view = moves.isEmpty() ? null : shell.connection().ask(ShardsView::ask);
        List<ShardStatus> known = new ArrayList<>();
        try (Rows rows = shell.rows(
                "plan",
                Column.number("shard"),
                Column.text("from"),
                Column.text("to"),
                Column.number("keys"),
                Column.size("data_bytes", "BYTES"))) {
            for (Configuration.Move move : moves) {
                ShardStatus status = view.status(move.shardId(), move.fromGroupId());
                if (status != null) {
                    known.add(status);
                }
                rows.row(
                        move.shardId(),
                        name(plan, move.fromGroupId()),
                        name(plan, move.toGroupId()),
                        status == null ? null : (Object) status.keys(),
                        status == null ? null : (Object) status.bytes());
            }
            rows.after("configuration", plan.after().number());
            rows.after("moves", moves.size());
            rows.after("keys", known.stream().mapToLong(ShardStatus::keys).sum());
            rows.after(
                    "total_bytes", known.stream().mapToLong(ShardStatus::bytes).sum());
            rows.after("why", plan.why());
        }
        total(shell, plan, moves.size(), known);
        return 0;
    }

    /**
     * Prints the totals and the explanation of a plan after its rows. JSON output is skipped because it already has
     * them as fields.
     */
    private static void total(Shell shell, Response.Reconfigured plan, int moves, List<ShardStatus> known) {
        if (shell.settings().format() == Format.JSON) {
            return;
        }
        boolean table = shell.writesTable();
        String total = moves == 0
                ? "nothing would move"
                : shards(moves) + " would move, "
                        + known.stream().mapToLong(ShardStatus::keys).sum() + " keys, "
                        + SizeText.format(
                                known.stream().mapToLong(ShardStatus::bytes).sum());
        List<String> lines = new ArrayList<>();
        lines.add("configuration " + plan.after().number() + ": " + total);
        if (!plan.why().isEmpty()) {
            lines.add(plan.why());
        }
        for (String line : lines) {
            if (table) {
                shell.console().line(line);
            } else {
                shell.note(line);
            }
        }
    }

    private static String name(Response.Reconfigured plan, int groupId) {
        Configuration.Group group = plan.after().group(groupId);
        group = group == null ? plan.before().group(groupId) : group;
        return group == null ? null : group.name();
    }

    /** Formats a number of shards, for example {@code 1 shard} or {@code 6 shards}. */
    static String shards(int count) {
        return Words.count(count, "shard");
    }
}
