package kvctl.cli.ui.timeline;

import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import kvctl.cli.core.monitor.NodePollResult;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Keys;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Connection;
import kvctl.cli.core.shell.Consistency;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.syntax.CommandTable;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.Result;
import kvctl.client.Ways;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;
import kvctl.protocol.Way;
import kvctl.text.Bytes;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** The {@code explain} command, which sends one traced request and shows how long each step of its processing took. */
@Command(
        name = "explain",
        header = "Run a put, append, get or join, and show each step with its time.",
        description =
                "%nShows the key's shard, group and leader, the entry in the log, and how long each step took. The steps add up to "
                        + "the time that this command waited for the answer. If a write gets no answer, it shows which nodes have the "
                        + "entry. For a join, it shows which shards move.",
        footer = {
            "  Write a value, and see where the time goes:",
            "    kvctl explain put city delhi",
            "  Read it:",
            "    kvctl explain get city",
            "  Add a group, and see which shards move there:",
            "    kvctl explain join g3 n1 n2 n3"
        })
public final class ExplainCommand {
    /**
     * How long to wait for the remaining followers to appear in the trace. The response waits only for a majority, but
     * the other followers usually acknowledge the entry right afterwards.
     */
    private static final long COPIES_MS = 400;

    private static final long LOOK_MS = 20;

    /**
     * How long to wait for each node when diagnosing a failed request. The timeout is generous because a slow node may
     * be the only one that knows about the entry.
     */
    private static final long LATE_MS = 5_000;

    private static final long WARM_MS = 100;

    private final Shell shell;
    private String verb;
    private String keyWord;

    /** The value argument as typed, or null for a read. */
    private String valueWord;

    public ExplainCommand(Shell shell) {
        this.shell = shell;
    }

    @Command(header = "Write a value, and show each step with its time.")
    final class Write implements Callable<Integer> {
        private final CommandTable.Row row;

        @Parameters(index = "0", paramLabel = "KEY", description = "The key, 1 to 1024 bytes.")
        private String key;

        @Parameters(index = "1", paramLabel = "VALUE", description = "The value, or the text to add.")
        private String value;

        Write(CommandTable.Row row) {
            this.row = row;
        }

        @Spec
        void describe(CommandSpec spec) {
            spec.usageMessage().footer("  See where the time goes:", "    kvctl " + row.name() + " city Delhi");
        }

        @Override
        public Integer call() {
            if (value.equals("-")) {
                throw UserException.usage("'explain' does not read standard input.", "kvctl " + row.word() + " does");
            }
            return explain(row.word(), key, value);
        }
    }

    @Command(
            header = "Read a key, and show each step with its time.",
            footer = {"  See where the time goes:", "    kvctl explain get city"})
    final class Read implements Callable<Integer> {
        @Parameters(paramLabel = "KEY", description = "The key, 1 to 1024 bytes.")
        private String key;

        @Override
        public Integer call() {
            return explain("get", key, null);
        }
    }

    private int explain(String does, String keyTyped, String valueTyped) {
        verb = does;
        keyWord = keyTyped;
        valueWord = valueTyped;
        shell.refuseRaw("explain");
        byte[] key = Keys.of(keyWord);
        byte[] value = valueWord == null ? null : Bytes.of(valueWord);
        ShardMap map = shell.connection().freshMap();
        ShardMap.Group group = map.group(map.shardGroups()[Shards.forKey(key, map.shardGroups().length)]);
        int followers = tellers(map, group) - 1;

        long wayId = ThreadLocalRandom.current().nextLong() | 1;
        AtomicLong endNs = new AtomicLong();
        Connection connection = shell.client();
        warm(connection, key);
        long startNs = System.nanoTime();
        CompletableFuture<Result> answer =
                connection.ask(client -> CompletableFuture.completedFuture(Ways.send(client, wayId, verb, key, value)
                        .whenComplete((result, error) -> endNs.set(System.nanoTime()))));
        Result result;
        try {
            result = value == null ? connection.await(answer) : connection.answer(verb, key, answer);
        } catch (KvException e) {
            throw unfinished(e, wayId, map, group);
        }
        Way way = way(result.nodeId(), wayId, followers);
        show(key, map, result, way, TraceRenderer.spans(way, result.nodeId(), (endNs.get() - startNs) / 1_000));
        if (value == null && !result.done()) {
            throw connection.notFound(key, result);
        }
        return 0;
    }

    /** Performs one untraced read first, so that JVM class loading is not included in the measured time. */
    private static void warm(Connection connection, byte[] key) {
        connection.ask(client -> Ways.send(client, 0, "get", key, null)
                .handle((result, error) -> true)
                .completeOnTimeout(true, WARM_MS, TimeUnit.MILLISECONDS));
    }

    /**
     * Returns how many of the group's nodes respond to trace queries. This also opens the connections, which keeps
     * connection setup out of the measured time.
     *
     * @throws UserException if a node runs a release without tracing. That node would close the connection and leave
     *     the outcome of a write unknown, so the request must not be sent.
     */
    private int tellers(ShardMap map, ShardMap.Group group) {
        List<Integer> ids = group.nodeIds();
        List<KvException> problems = NodePollResult.ofEach(
                shell.connection(),
                ids,
                (client, id) -> Ways.of(client, id, 0, NodePollResult.QUICK_MS)
                        .handle((way, error) -> error == null ? null : KvClient.failure(error)));
        int tellers = 0;
        for (int i = 0; i < ids.size(); i++) {
            int id = ids.get(i);
            KvException problem = problems.get(i);
            tellers += problem == null ? 1 : 0;
            if (problem != null
                    && problem.code() != KvException.Code.TIMED_OUT
                    && shell.connection()
                            .ask(client -> NodePollResult.askOlder(client, id, NodePollResult.QUICK_MS))
                            .older()) {
                String message = map.nodeName(id) + " runs an older release, which can't explain a request.";
                throw new UserException(ExitCode.CONFLICT, message, "without the explanation: kvctl " + verb);
            }
        }
        return tellers;
    }

    private Way way(int nodeId, long wayId, int followers) {
        return shell.poll(
                COPIES_MS,
                LOOK_MS,
                () -> NodePollResult.ofEach(
                                shell.connection(),
                                List.of(nodeId),
                                (client, id) -> Ways.of(client, id, wayId, NodePollResult.QUICK_MS)
                                        .exceptionally(gone -> Way.UNKNOWN))
                        .get(0),
                way -> way.index() == 0
                        || way.steps().stream()
                                        .filter(step -> step.kind().equals("has"))
                                        .count()
                                >= followers);
    }

    private void show(byte[] key, ShardMap map, Result result, Way way, List<TraceRenderer.Span> spans) {
        String group = shell.connection().groupName(result.groupId());
        if (shell.writesTable()) {
            String end = way.index() != 0
                    ? "entry " + way.index() + " of term " + way.term()
                    : result.value() == null ? "nothing" : Keys.name(result.value());
            String leader = (result.relaxed() == null ? "leader " : "") + result.node();
            draw(key, List.of("shard " + result.shardId(), group, leader, end), map, spans);
            if (result.attempts() > 1) {
                shell.note("The request was sent " + result.attempts() + " times; '" + TraceRenderer.TRAVEL
                        + "' has the time of all attempts.");
            }
            Consistency.tell(shell, result);
            return;
        }
        try (Rows rows = shell.rows(
                "explain",
                Column.number("shard"),
                Column.text("group"),
                Column.number("index"),
                Column.number("term"),
                Column.text("step"),
                Column.text("node"),
                Column.ms("took_ms", "TOOK"),
                Column.ms("later_ms", "LATER"))) {
            for (TraceRenderer.Span span : spans) {
                rows.row(
                        result.shardId(),
                        group,
                        way.index() == 0 ? null : way.index(),
                        way.index() == 0 ? null : way.term(),
                        span.kind(),
                        map.nodeName(span.nodeId()),
                        span.late() ? null : span.ms(),
                        span.late() ? span.ms() : null);
            }
            if (valueWord == null) {
                rows.after("value", result.value());
            }
        }
    }

    private void draw(byte[] key, List<String> places, ShardMap map, List<TraceRenderer.Span> spans) {
        shell.console().line(Keys.name(key) + " -> " + String.join(" -> ", places));
        new TraceRenderer(shell.console(), map)
                .draw(spans, valueWord != null)
                .forEach(line -> shell.console().line(line));
        shell.console().flush();
    }

    /**
     * Builds the exception for a failed request. If a node appended a log entry for the request, adds that entry's
     * replication status to the message and, in table output, prints the partial trace.
     */
    private RuntimeException unfinished(KvException error, long wayId, ShardMap map, ShardMap.Group group) {
        List<Way> ways = NodePollResult.ofEach(
                shell.connection(),
                group.nodeIds(),
                (client, id) -> Ways.of(client, id, wayId, LATE_MS).exceptionally(gone -> Way.UNKNOWN));
        int newest = 0;
        for (int i = 1; i < ways.size(); i++) {
            newest = ways.get(i).term() > ways.get(newest).term() ? i : newest;
        }
        Way way = ways.get(newest);
        if (way.index() == 0) {
            return error;
        }
        if (shell.writesTable()) {
            int nodeId = group.nodeIds().get(newest);
            String entry = "entry " + way.index() + " of term " + way.term();
            List<TraceRenderer.Span> spans = TraceRenderer.spans(way, nodeId, -1);
            draw(Keys.of(keyWord), List.of(group.name(), map.nodeName(nodeId), entry), map, spans);
        }
        String stands = PendingEntryLocator.text(
                group, way, NodePollResult.all(shell.connection(), map, id -> Long.MAX_VALUE, LATE_MS));
        String hint = error.hint()
                .map(text -> text.replaceFirst("^repeat with", "repeat by '" + verb + "' with"))
                .orElse(null);
        return new UserException(ExitCode.of(error.code().exitCode()), error.getMessage() + " " + stands, hint, error);
    }
}
