package kvctl.cli.verify.bench;

import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import kvctl.cli.core.options.AckOption;
import kvctl.cli.core.options.ReadOptions;
import kvctl.cli.core.options.ResultFile;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.shell.StopSignal;
import kvctl.cli.verify.workload.ClusterMonitor;
import kvctl.cli.verify.workload.SystemUnderTest;
import kvctl.cli.verify.workload.Timeline;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.ShardMap;
import kvctl.text.Durations;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** Implements {@code kvctl bench}, which measures the cluster's throughput and latency under load. */
@Command(
        name = "bench",
        header = "Measure throughput, latency and the longest pause under load.",
        description = {
            "%nEach of N clients sends its next request as soon as the last one is answered, or at a fixed pace with "
                    + "--rate. Reads are linearizable and writes acknowledged by a majority, unless --read and "
                    + "--ack relax that. Writes are puts, and the keys stay in the cluster. Latencies are in "
                    + "microseconds, as the client sees them. LONGEST GAP is the longest time without any "
                    + "successful request. Ctrl-C ends the run early and shows the results so far. The exit code is 0 "
                    + "also if requests failed: see ERRORS and UNKNOWN."
        },
        footer = {
            "  Run for 10 seconds:",
            "    kvctl bench",
            "  Use 64 clients and 95 percent reads:",
            "    kvctl bench --clients 64 --mix 95/5 --duration 30s",
            "  Send 1000 requests to random keys:",
            "    kvctl bench --ops 1000 --keys random",
            "  Draw throughput and latency in a page; break something meanwhile to see the effect:",
            "    kvctl bench --rate 500 --report bench.html",
            "  Run workload B of YCSB:",
            "    kvctl bench --ycsb B --keys 100000",
            "  Only fill the cluster with keys:",
            "    kvctl bench --fill --keys 50000 --prefix load:",
            "  Read from all replicas:",
            "    kvctl bench --mix 100/0 --read stale",
            "  Use only keys of shard 3, and print the longest gap:",
            "    kvctl bench --shards 3 --ops 10000 -o json | jq .longest_gap_ms",
            "  Compare two results that were saved with -o json:",
            "    kvctl bench compare before.json after.json"
        })
public final class BenchCommand implements Callable<Integer> {
    private static final long STEP_MS = 100;
    private static final long STATUS_MS = 500;
    private static final long SECOND_NS = TimeUnit.SECONDS.toNanos(1);

    /**
     * Extra time to wait for in-flight requests after the load stops. Requests time out on their own before it has
     * passed.
     */
    private static final long GRACE_MS = 5_000;

    private final Shell shell;
    private final Supplier<SystemUnderTest> subject;

    @Mixin
    private final BenchOptions options = new BenchOptions();

    @Mixin
    private final ReadOptions read = new ReadOptions();

    @Mixin
    private final AckOption ack = new AckOption();

    /**
     * Creates the command.
     *
     * @param clusterFactory connects to the cluster to measure
     */
    public BenchCommand(Shell shell, Supplier<SystemUnderTest> subject) {
        this.shell = shell;
        this.subject = subject;
    }

    @Override
    public Integer call() throws InterruptedException {
        Plan plan = options.plan();
        ResultFile.tryOut(options.report);
        return bench(plan, new Report(shell, read.of(shell), ack.of(shell)));
    }

    private int bench(Plan plan, Report report) throws InterruptedException {
        List<KvClient> open = new ArrayList<>();
        try (StopSignal stop = new StopSignal(shell);
                SystemUnderTest cluster = subject.get()) {
            KeySpace keys = KeySpace.of(plan.data(), cluster.map().shardGroups().length);
            for (int i = 0; i < plan.connections(); i++) {
                open.add(cluster.connect().with(read.of(shell)).with(ack.of(shell)));
            }
            warmUp(plan, keys, open, stop);
            TimeSeries course =
                    options.report == null ? null : new TimeSeries(shell.time().nowNs());
            try (ClusterMonitor lookout = course == null ? null : new ClusterMonitor(cluster)) {
                Load load = Load.start(plan, keys, open, shell.time(), course);
                // In an open-loop run, requests scheduled just before the end may still be waiting for a free client.
                long waitMs = plan.isOpen() && plan.durationMs() > 0 ? GRACE_MS : 0;
                run(load, plan.durationMs() + waitMs, stop, true);
                BenchResult figures = load.statistics().figures(shell.time().nowNs());
                NodeStatus node = node(open.get(0), cluster.map());
                report.write(plan, figures, cluster.map(), node);
                boolean written = course == null
                        || writePage(
                                report.words(plan, cluster.map(), node),
                                figures,
                                course,
                                lookout.end(course.beginNs()));
                int code = end(plan, load.statistics(), figures, stop);
                return code == 0 && !written ? ExitCode.OUTPUT.code() : code;
            }
        } finally {
            open.forEach(KvClient::close);
        }
    }

    private void warmUp(Plan plan, KeySpace keys, List<KvClient> open, StopSignal stop) throws InterruptedException {
        if (plan.workload().ycsb() != null) {
            if (shell.console().errIsTty()) {
                shell.note("Storing " + plan.data().keys() + " keys first.");
            }
            Load load = Load.start(plan.filling(), keys, open, shell.time(), null);
            run(load, 0, stop, true);
            if (load.statistics().lastFailure() != null && !stop.isAsked()) {
                tellFailures("while storing the keys: ", load.statistics());
                throw load.statistics().lastFailure();
            }
        }
        if (plan.warmupMs() > 0 && !stop.isAsked()) {
            Load load = Load.start(plan.warmingUp(), keys, open, shell.time(), null);
            run(load, plan.warmupMs(), stop, false);
            tellFailures("during warm-up: ", load.statistics());
        }
        if (stop.isAsked()) {
            ExitCode code = stop.code() == ExitCode.TERMINATED.code() ? ExitCode.TERMINATED : ExitCode.INTERRUPTED;
            throw new UserException(code, "Interrupted before the measurement began.", null);
        }
    }

    /**
     * Writes the HTML report.
     *
     * @return false if the file could not be written
     */
    private boolean writePage(List<String> settings, BenchResult figures, TimeSeries course, Timeline timeline) {
        course.close();
        List<Incident> incidents = Incident.of(timeline, course);
        course.smooth();
        BenchPage page = new BenchPage(settings, figures, course, incidents);
        return ResultFile.write(shell, "The report", options.report, file -> Files.writeString(file, page.text()));
    }

    /** Returns the status of the first node that responds, or null if none does. */
    private NodeStatus node(KvClient client, ShardMap map) {
        for (ShardMap.Node node : map.nodes()) {
            try {
                CompletableFuture<NodeStatus> asked = client.statusAsync(node.nodeId(), STATUS_MS);
                shell.time().join(asked);
                return client.await(asked);
            } catch (KvException e) {
                // Try the next node.
            }
        }
        return null;
    }

    /**
     * Lets the load generator run, optionally printing progress every second, then stops it and waits for in-flight
     * requests.
     *
     * @param durationMs how long to run, or 0 to run until all requests have completed
     */
    private void run(Load load, long ms, StopSignal stop, boolean tell) throws InterruptedException {
        long beginNs = shell.time().nowNs();
        long seconds = 0;
        BenchResult before = null;
        long waitMs = ms == 0 ? STEP_MS : Math.min(ms, STEP_MS);
        while (waitMs > 0 && !stop.isAsked() && !load.await(waitMs)) {
            long nowNs = shell.time().nowNs();
            if (tell && nowNs - beginNs >= (seconds + 1) * SECOND_NS) {
                BenchResult now = load.statistics().figures(nowNs);
                seconds = (nowNs - beginNs) / SECOND_NS;
                tell(seconds, before, now);
                before = now;
            }
            long leftMs = ms - (nowNs - beginNs) / 1_000_000;
            waitMs = ms == 0 ? STEP_MS : Math.min(leftMs, STEP_MS);
        }
        load.stop();
        load.await(shell.settings().requestMs() + GRACE_MS);
    }

    private void tell(long second, BenchResult before, BenchResult now) {
        if (!shell.console().errIsTty()) {
            return;
        }
        long count = now.all().count() - (before == null ? 0 : before.all().count());
        long sinceNs = now.durationNs() - (before == null ? 0 : before.durationNs());
        shell.note(String.format(
                java.util.Locale.ROOT,
                "%4d s  %8d ops/s  errors %d  unknown %d  longest gap %s",
                second,
                Math.round(count * 1e9 / Math.max(1, sinceNs)),
                now.errors(),
                now.unknown(),
                Durations.format(now.longestGapMs())));
    }

    private void tellFailures(String when, Statistics statistics) {
        String failures = statistics.failures();
        if (failures != null) {
            shell.note(when + failures);
        }
    }

    private int end(Plan plan, Statistics statistics, BenchResult figures, StopSignal stop) {
        if (figures.unsent() > 0 && !stop.isAsked()) {
            shell.note(figures.unsent() + " requests were never sent: the cluster is slower than --rate.");
        }
        boolean failed = plan.fill()
                ? figures.errors() + figures.unknown() > 0
                : figures.all().count() == 0;
        boolean ends = failed && !stop.isAsked() && statistics.lastFailure() != null;
        if (plan.fill() || !ends) {
            // If nothing succeeded, the exception thrown below is enough. A fill may have failed for only some
            // keys, so it always prints the counts.
            tellFailures("failed: ", statistics);
        }
        if (ends) {
            throw statistics.lastFailure();
        }
        return stop.code();
    }
}
