package kvctl.cli.verify.bench;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Format;
import kvctl.cli.core.output.PageText;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Consistency;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.verify.bench.Workload.Op;
import kvctl.client.Reads;
import kvctl.protocol.Ack;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.ShardMap;
import kvctl.text.UserException;

/**
 * Prints benchmark results, either as human-readable tables or, in all other output formats, as one flat row with every
 * metric and setting.
 */
final class Report {
    private static final String KIND = "bench";

    private final Shell shell;
    private final String read;
    private final String ack;
    private final List<Column> columns = new ArrayList<>();
    private final List<Object> cells = new ArrayList<>();

    /**
     * Creates the writer. It validates the output format now, so that an error is reported before the benchmark runs.
     *
     * @param reads the read consistency level, or null for the topology's default
     * @param ack when writes are acknowledged, or null for the topology's default
     * @throws UserException a usage error, if the results cannot be written in the selected output format
     */
    Report(Shell shell, Reads reads, Ack ack) {
        this.shell = shell;
        this.read = Consistency.word(reads);
        this.ack = Consistency.word(ack);
        if (shell.settings().format() == Format.RAW) {
            throw UserException.usage(
                    "'" + KIND + "' cannot be written as raw.", "choose table, json, ndjson, csv or tsv");
        }
    }

    /**
     * Prints the results of a benchmark run in the selected output format.
     *
     * @param map the cluster's shard map
     * @param node the status of any one node, or null if no node responded
     */
    void write(Plan plan, BenchResult figures, ShardMap map, NodeStatus node) {
        if (shell.writesTable()) {
            latencies(figures);
            shell.console().line("");
            rest(plan, figures);
        } else {
            measured(figures);
            settings(plan);
            more(plan, figures);
            number("nodes", map.nodes().size());
            number("groups", map.dataGroups().size());
            add(Column.text("storage"), node == null ? null : node.store().lasts() ? "disk" : "memory");
            add(Column.text("version"), Report.class.getPackage().getImplementationVersion());
        }
        try (Rows rows = shell.row(KIND, columns.toArray(Column[]::new))) {
            rows.row(cells.toArray());
        }
    }

    /** Returns short descriptions of the workload and the cluster for the HTML report. */
    List<String> words(Plan plan, ShardMap map, NodeStatus node) {
        Plan.Data data = plan.data();
        Workload sent = plan.workload();
        List<String> words = new ArrayList<>();
        if (plan.fill()) {
            words.add("every key stored once");
        } else if (sent.ycsb() != null) {
            words.add("YCSB " + sent.ycsb());
        } else {
            words.add(sent.reads() + " % reads, " + (100 - sent.reads()) + " % writes");
        }
        words.add(
                plan.isOpen()
                        ? PageText.count(plan.rate(), "request") + " per second, measured from the planned moment"
                        : PageText.count(plan.clients(), "client"));
        words.add(keys(plan) + " keys that begin with " + data.prefix() + ", values of "
                + PageText.count(data.valueBytes(), "byte"));
        if (read != null) {
            words.add("reads: " + read);
        }
        if (ack != null) {
            words.add("writes acknowledged by the " + ack);
        }
        words.add(PageText.count(map.nodes().size(), "node") + ", "
                + PageText.count(map.dataGroups().size(), "group"));
        if (node != null) {
            words.add(node.store().lasts() ? "data on disk" : "data in memory");
        }
        return words;
    }

    private void latencies(BenchResult figures) {
        try (Rows rows = shell.rows(
                KIND,
                Column.text("op"),
                Column.number("ops"),
                Column.number("ops_per_s").as("OPS/S"),
                Column.number("p50_us"),
                Column.number("p90_us"),
                Column.number("p99_us"),
                Column.number("p999_us").as("P99.9 US"),
                Column.number("max_us"))) {
            figures.ops().forEach((op, latency) -> latency(rows, op.word() + "s", figures, latency));
            latency(rows, "all", figures, figures.all());
        }
    }

    private static void latency(Rows rows, String op, BenchResult figures, BenchResult.Latency latency) {
        if (latency.count() > 0) {
            rows.row(
                    op,
                    latency.count(),
                    figures.perSecond(latency.count()),
                    latency.p50Us(),
                    latency.p90Us(),
                    latency.p99Us(),
                    latency.p999Us(),
                    latency.maxUs());
        }
    }

    /** Adds the columns of the summary table that is printed below the latency table. */
    private void rest(Plan plan, BenchResult figures) {
        number("errors", figures.errors());
        number("unknown", figures.unknown());
        number("not_found", figures.notFound());
        if (plan.isOpen()) {
            number("unsent", figures.unsent());
        }
        add(Column.ms("longest_gap_ms", "LONGEST GAP"), figures.longestGapMs());
        add(Column.ms("duration_ms", "DURATION"), figures.durationNs() / 1_000_000);
        if (plan.isOpen()) {
            number("rate", plan.rate());
        }
        number("clients", plan.clients());
        number("connections", plan.connections());
        add(Column.number("keys"), keys(plan));
    }

    private static Object keys(Plan plan) {
        return plan.data().keys() == Plan.Data.RANDOM
                ? "random"
                : (Object) plan.data().keys();
    }

    private void measured(BenchResult figures) {
        number("ops", figures.all().count());
        number("ops_per_s", figures.perSecond(figures.all().count()));
        number("reads", figures.ops().get(Op.READ).count());
        number("writes", figures.ops().get(Op.WRITE).count());
        number("not_found", figures.notFound());
        number("errors", figures.errors());
        number("unknown", figures.unknown());
        latency("", figures.all());
        latency("read_", figures.ops().get(Op.READ));
        latency("write_", figures.ops().get(Op.WRITE));
        number("longest_gap_ms", figures.longestGapMs());
        number("duration_ms", figures.durationNs() / 1_000_000);
    }

    private void settings(Plan plan) {
        Plan.Data data = plan.data();
        number("warmup_ms", plan.warmupMs());
        number("clients", plan.clients());
        number("connections", plan.connections());
        number("read_percent", plan.workload().reads());
        add(Column.number("keys"), keys(plan));
        number("key_bytes", data.keyBytes());
        number("value_bytes", data.valueBytes());
        number("seed", data.seed());
        add(Column.text("prefix"), data.prefix());
        String shards = data.shards().stream().map(String::valueOf).collect(Collectors.joining(","));
        add(Column.text("shards"), shards.isEmpty() ? null : shards);
        add(Column.flag("fill"), plan.fill());
        add(Column.text("read"), read);
        add(Column.text("ack"), ack);
    }

    /**
     * Adds the columns that were introduced in later releases. They follow the original columns, so that scripts can
     * rely on the positions of those.
     */
    private void more(Plan plan, BenchResult figures) {
        for (Op op : List.of(Op.SCAN, Op.RMW)) {
            number(op.word() + "s", figures.ops().get(op).count());
            latency(op.word() + "_", figures.ops().get(op));
        }
        number("unsent", figures.unsent());
        number("rate", plan.isOpen() ? plan.rate() : null);
        add(Column.text("ycsb"), plan.workload().ycsb());
        add(Column.text("dist"), plan.fill() ? null : plan.workload().choice().word());
    }

    private void latency(String prefix, BenchResult.Latency latency) {
        number(prefix + "p50_us", latency.p50Us());
        number(prefix + "p90_us", latency.p90Us());
        number(prefix + "p99_us", latency.p99Us());
        number(prefix + "p999_us", latency.p999Us());
        number(prefix + "max_us", latency.maxUs());
    }

    private void number(String name, Number value) {
        add(Column.number(name), value);
    }

    private void add(Column column, Object cell) {
        columns.add(column);
        cells.add(cell);
    }
}
