package kvctl.cli.verify.check;

import java.io.IOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.Supplier;
import kvctl.check.History;
import kvctl.check.HistoryFormat;
import kvctl.check.MinimumLoad;
import kvctl.check.Operation;
import kvctl.check.TxnCheck;
import kvctl.check.Verdict;
import kvctl.cli.core.options.ResultFile;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Consistency;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.shell.StopSignal;
import kvctl.cli.core.syntax.Words;
import kvctl.cli.verify.workload.CheckLoad;
import kvctl.cli.verify.workload.HistoryChecker;
import kvctl.cli.verify.workload.SystemUnderTest;
import kvctl.cli.verify.workload.Timeline;
import kvctl.client.Reads;
import kvctl.node.external.ProgramDiagnostic;
import kvctl.protocol.Ack;
import kvctl.text.Bytes;
import kvctl.text.Durations;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Implements {@code kvctl check}, which checks a history for linearizability. The history is read from files or, with
 * the subcommands, recorded from a workload that runs against the cluster.
 */
@Command(
        name = "check",
        header = "Check that the cluster is linearizable: run a load, record what clients see, and judge it.",
        description =
                "%nWith FILE it judges a recorded history instead. These formats are accepted: one event per line, as "
                        + "in the example above; Jepsen's events in EDN or JSON, and its log; Porcupine's "
                        + "operations; and what --history writes. With --read stale, reads are judged by the weaker "
                        + "promise: each value existed, no client sees an older value after a newer one, and no "
                        + "value is older than the limit. Exit codes: 0 linearizable, 11 violated, 12 not decided "
                        + "(the search was given up, or there was too little load). If a violation happened during "
                        + "faults, a script that repeats the load with only the faults around it is written beside "
                        + "the report, or as check-SEED.kv.",
        footer = {
            "  Run a load for a minute and judge it:",
            "    kvctl check run --for 60s",
            "  Break the cluster meanwhile, and write a page about it:",
            "    kvctl check run --nemesis kill,pause,partition --report check.html",
            "  Check what stale reads promise:",
            "    kvctl check run --read stale:500ms --nemesis partition",
            "  Read from all replicas:",
            "    kvctl check run --read linearizable --from each",
            "  A recorded history, one event per line: process, event, operation, value:",
            "    0 invoke write 1",
            "    0 ok write 1",
            "    1 invoke read",
            "    1 ok read 1",
            "  Judge it, if it is in history.txt:",
            "    kvctl check history.txt --report check.html",
            "  The same, if the value was 0 at the beginning:",
            "    kvctl check history.txt --initial 0",
            "  Judge the files of several clients as one history, sorted by time:",
            "    kvctl check client-1.jsonl client-2.jsonl",
            "  Run a load beside other commands, at the prompt or in a script:",
            "    check start --nemesis kill",
            "    check stop"
        })
public final class CheckCommand implements Callable<Integer> {
    private static final long STEP_MS = 500;
    private static final long TELL_MS = 5_000;
    private static final long LOOKS_UNTIL_MS = 60_000;
    private static final long FOREVER_MS = 3_600_000;
    private static final long SHORT_FAULT_NS = 1_000_000_000;
    private static final String NO_VALUE = "nil";

    private final Shell shell;
    private final Supplier<SystemUnderTest> subject;
    private Check running;
    private Wanted runningWanted;

    @Parameters(
            arity = "0..*",
            paramLabel = "FILE",
            description =
                    "The recorded history; - is standard input. Several files, such as one per client, are judged as "
                            + "one history.")
    private List<Path> files;

    @Option(names = "--report", paramLabel = "FILE", description = "Write a page for the browser with the result.")
    private Path report;

    @Option(
            names = "--read",
            paramLabel = "LEVEL",
            description = "What the reads in FILE promise: linearizable (default), stale, or stale:500ms.")
    private String level;

    @Option(
            names = "--initial",
            paramLabel = "VALUE",
            description =
                    "The value of every key in FILE before the first operation; nil: the key did not exist (default).")
    private String initial;

    /**
     * Creates the command.
     *
     * @param clusterFactory connects to the cluster to check
     */
    public CheckCommand(Shell shell, Supplier<SystemUnderTest> subject) {
        this.shell = shell;
        this.subject = subject;
    }

    @Override
    public Integer call() throws IOException {
        if (files == null) {
            throw UserException.usage("'check' needs run, start, status, stop or a FILE.", "kvctl check run --for 30s");
        }
        Reads reads = level == null ? null : Consistency.reads(level);
        ResultFile.tryOut(report);
        HistoryFiles read = new HistoryFiles(shell, files);
        History history = read.history();
        if (history.operations().isEmpty()) {
            throw new UserException(
                    ExitCode.UNDECIDED,
                    HistoryFiles.source(files.get(0)) + " contains no operations, so there is nothing to judge.",
                    null);
        }
        if (read.txns() != null && (initial != null || reads != null)) {
            throw UserException.usage("A history of transactions takes neither --read nor --initial.", null);
        }
        if (initial != null) {
            history = history.from(initial.equals(NO_VALUE) ? null : initial);
        }
        long fromNs = System.nanoTime();
        TxnCheck.Finding found = read.txns() == null ? null : TxnJudge.finding(read.txns(), MinimumLoad.ANY);
        Verdict verdict = found == null ? HistoryChecker.verdict(history, MinimumLoad.ANY, reads) : found.verdict();
        verdict = initial == null && found == null ? HistoryChecker.unlessItBegan(history, verdict) : verdict;
        show(verdict, found, history, null, 0, (System.nanoTime() - fromNs) / 1_000_000);
        return code(verdict, writePage(report, verdict, history, null, read.title()));
    }

    // --- Running a workload ---

    private Check begin(CheckOptions options, Wanted wanted, NemesisOptions nemesis, String kinds, long forMs) {
        CheckLoad.Options load = options.load(wanted.findings());
        ResultFile.tryOut(wanted.history());
        ResultFile.tryOut(wanted.report());
        SystemUnderTest cluster = subject.get();
        if (cluster.map().isOfPrograms() && wanted.findings() == null) {
            cluster.close();
            throw UserException.usage(
                    "The check of a program reads files of its cluster, so -c needs the cluster's name, not an address.",
                    "kvctl -c " + cluster.map().clusterId() + " check run");
        }
        Schedule schedule = kinds == null ? null : nemesis.draw(kinds, cluster, wanted.seed(), forMs);
        if (schedule != null) {
            shell.note(NemesisOptions.shown(schedule, wanted.seed()));
        }
        // Transactions are always checked against the strongest consistency levels, whatever the topology's defaults
        // are.
        Reads reads = options.txn && wanted.reads() == null ? Reads.LINEARIZABLE : wanted.reads();
        Ack ack = options.txn ? Ack.QUORUM : wanted.ack();
        return new Check(
                cluster, load, options.txn, client -> client.with(reads).with(ack), schedule, shell::note);
    }

    /**
     * The settings needed to check the history after the workload has finished. They are copied from the command-line
     * options, which are parsed again for every command.
     */
    private record Wanted(
            Path report,
            Path history,
            int minOps,
            long seed,
            String words,
            Reads reads,
            Ack ack,
            ProgramFindings findings) {
        /** Returns the external program's first violation of a Raft invariant, or null if there is none. */
        ProgramDiagnostic broken() {
            return findings == null ? null : findings.broken();
        }
    }

    private Wanted wanted(CheckOptions options) {
        boolean isOfPrograms = shell.isOfPrograms();
        options.aimAt(isOfPrograms);
        Reads reads = options.read.of(shell);
        options.refuseWithTxn(isOfPrograms, reads, options.ack.of(shell));
        return new Wanted(
                options.report,
                options.history,
                options.minOps,
                options.seed(),
                options.words(),
                reads == null && isOfPrograms
                        ? Reads.LINEARIZABLE.from(Reads.EACH)
                        : reads, // Read from every node, because each one must return correct values.
                options.ack.of(shell),
                isOfPrograms ? new ProgramFindings(shell) : null);
    }

    private int judge(Check.Outcome outcome, Wanted wanted) {
        boolean written = ResultFile.write(shell, "The history", wanted.history(), file -> {
            try (Writer out = Files.newBufferedWriter(file)) {
                if (outcome.txns() != null) {
                    outcome.txns().write(out);
                } else {
                    (file.toString().endsWith(".edn") ? HistoryFormat.EDN : HistoryFormat.JSON)
                            .write(outcome.history(), out);
                }
            }
        });
        long fromNs = System.nanoTime();
        MinimumLoad least = least(outcome, wanted);
        TxnCheck.Finding found = outcome.txns() == null ? null : TxnJudge.finding(outcome.txns(), least);
        Verdict verdict =
                found == null ? HistoryChecker.verdict(outcome.history(), least, wanted.reads()) : found.verdict();
        ProgramDiagnostic broken = wanted.broken();
        verdict = wanted.findings() == null ? verdict : wanted.findings().over(verdict, broken);
        show(verdict, found, outcome.history(), outcome, wanted.seed(), (System.nanoTime() - fromNs) / 1_000_000);
        if (found != null && verdict.kind() == Verdict.Kind.UNKNOWN && outcome.lastFailure() != null) {
            shell.note("The last request that failed: " + outcome.lastFailure());
        }
        if (wanted.findings() == null) {
            shell.note("The keys of the load stay in the cluster: kvctl keys check:");
        } else {
            wanted.findings().tell(verdict, broken, outcome);
        }
        written &= writePage(
                wanted.report(), verdict, outcome.history(), outcome.timeline(), "check, seed " + wanted.seed());
        if (verdict.kind() == Verdict.Kind.VIOLATED
                && wanted.findings() == null) { // A script cannot reproduce an external program's elections.
            writeScenario(found == null ? verdict : TxnJudge.withWindow(found, outcome.txns()), outcome, wanted);
        }
        return code(verdict, written);
    }

    private static MinimumLoad least(Check.Outcome outcome, Wanted wanted) {
        // A verdict requires some operations during each fault, with these exceptions. A fault injected by another
        // process may start before the workload or end after it, and so barely overlap it. A short fault may pass while
        // all clients are idle, and clients may be blocked for the whole of a longer one. An external program need not
        // be available during any fault.
        List<MinimumLoad.Span> spans = outcome.timeline().faults().stream()
                .filter(fault -> wanted.findings() == null
                        && fault.fromNs() > outcome.timeline().startNs()
                        && fault.toNs() < outcome.timeline().endNs()
                        && fault.toNs() - fault.fromNs() >= SHORT_FAULT_NS)
                .map(fault -> new MinimumLoad.Span(fault.fromNs(), fault.toNs()))
                .filter(span -> outcome.history().operations().stream()
                        .noneMatch(operation -> operation.startNs() <= span.fromNs()
                                && operation.endNs() != Operation.OPEN
                                && operation.endNs() >= span.toNs()))
                .toList();
        // With --ack leader, it is unknown whether an acknowledged write took effect, so only CAS operations count as
        // writes.
        int writes = wanted.minOps() / (wanted.ack() == Ack.LEADER ? 20 : 4);
        return new MinimumLoad(wanted.minOps() / 4, writes, 0, spans, 1);
    }

    private void writeScenario(Verdict verdict, Check.Outcome outcome, Wanted wanted) {
        Path script = ReproScript.file(wanted.report(), wanted.seed());
        // With --keep-going, the script continues even if one of its faults cannot be injected again.
        String command = shell.kvctl() + " -f " + Words.quoted(script.toString()) + " --keep-going";
        ReproScript scenario = ReproScript.of(verdict, outcome.timeline(), wanted.words(), command);
        if (scenario == null) {
            return;
        }
        try {
            scenario.write(script);
            shell.note("A script with %d of the %d faults repeats the violation: %s. To run it: %s"
                    .formatted(scenario.made(), scenario.of(), script, command));
        } catch (IOException e) {
            shell.note(
                    "The script that repeats the violation could not be written to " + script + ": " + e.getMessage());
        }
    }

    private boolean writePage(Path page, Verdict verdict, History history, Timeline timeline, String title) {
        return ResultFile.write(
                shell, "The report", page, file -> ReportPage.write(file, verdict, history, timeline, title));
    }

    /**
     * Returns the exit code for a verdict.
     *
     * @param written whether all requested output files were written
     */
    private static int code(Verdict verdict, boolean written) {
        return switch (verdict.kind()) {
            case OK -> (written ? ExitCode.OK : ExitCode.OUTPUT).code();
            case VIOLATED -> ExitCode.VIOLATED.code();
            case UNKNOWN -> ExitCode.UNDECIDED.code();
        };
    }

    /**
     * Prints the verdict as a result row, followed by the operations that demonstrate a violation, if any.
     *
     * @param txnFinding the result of the transaction check, or null if the history has no transactions
     */
    private void show(
            Verdict verdict, TxnCheck.Finding found, History history, Check.Outcome outcome, long seed, long judgedMs) {
        long failed = history.operations().stream()
                .filter(operation -> operation.outcome() == Operation.Outcome.FAILED)
                .count();
        ReportSpan span = ReportSpan.of(history, outcome == null ? null : outcome.timeline());
        String reason = verdict.reason() == null ? null : span.told(verdict.reason());
        boolean isBelow = reason != null && shell.writesTable(); // The reason is too long to fit in a table column.
        try (Rows rows = shell.row(
                "check",
                Column.text("verdict"),
                Column.number("operations"),
                Column.number("failed"),
                Column.number("unknown"),
                Column.number("keys"),
                Column.number("faults"),
                Column.number("moves").onlyIfRoom(),
                Column.number("seed"),
                Column.ms("judged_ms", "JUDGED IN").onlyIfRoom(),
                Column.text("key"),
                Column.text("reason"))) {
            rows.row(
                    verdict.kind().name().toLowerCase(java.util.Locale.ROOT),
                    verdict.counts().operations(),
                    failed,
                    verdict.counts().unknown(),
                    verdict.counts().keys(),
                    outcome == null
                            ? null
                            : (Object) outcome.timeline().faults().size(),
                    outcome == null ? null : (Object) outcome.timeline().moves().size(),
                    outcome == null ? null : (Object) seed,
                    judgedMs,
                    verdict.key(),
                    isBelow ? null : reason);
        }
        if (isBelow) {
            shell.console().line(Bytes.toPrintable(Bytes.of(reason), false));
        }
        List<?> seen = found == null ? verdict.window() : found.seen();
        seen.forEach(operation -> shell.note("  " + span.told(operation.toString())));
    }

    /** Implements {@code check run}, which runs the workload until the time is up or the user presses Ctrl-C. */
    @Command(
            name = "run",
            header = "Run a load for a while and judge it.",
            description =
                    "%nThe keys of the load begin with check: and stay in the cluster. Your own program gets numbers as keys "
                            + "and values, is held against the rules of Raft if it tells its state, and the load ends at a violation.",
            footer = {
                "  Run a load for a minute:",
                "    kvctl check run --for 60s",
                "  Kill nodes meanwhile:",
                "    kvctl check run --for 60s --nemesis kill",
                "  Check transactions and keys that end:",
                "    kvctl check run --txn --nemesis kill,move"
            })
    final class Run implements Callable<Integer> {
        @Option(
                names = "--for",
                paramLabel = "TIME",
                defaultValue = "30s",
                description = "How long to run (default " + "30s).")
        private String time;

        @Option(
                names = "--nemesis",
                paramLabel = "FAULTS",
                completionCandidates = Schedule.Names.class,
                description =
                        "What to break, separated by commas: kill, pause, partition, isolate, one-way, delay, drop, "
                                + "duplicate, reorder, clog, disk, clock, move; cut means partition, isolate and "
                                + "one-way; or all.")
        private String kinds;

        @Mixin
        private final CheckOptions options = new CheckOptions();

        @Mixin
        private final NemesisOptions nemesis = new NemesisOptions();

        @Override
        public Integer call() throws Exception {
            long forMs = Durations.parseMs(time);
            Wanted wanted = wanted(options);
            try (StopSignal stop = new StopSignal(shell);
                    Check check = begin(options, wanted, nemesis, kinds, forMs)) {
                long passedMs = 0;
                while (passedMs < forMs
                        && !isConvicted(check, wanted, passedMs)
                        && !stop.await(Math.min(STEP_MS, forMs - passedMs))) {
                    passedMs = Math.min(passedMs + STEP_MS, forMs);
                    if (shell.console().errIsTty() && (passedMs % TELL_MS == 0 || passedMs == forMs)) {
                        shell.note(Durations.format(passedMs) + "  " + check.progress());
                    }
                }
                Check.Outcome outcome = check.end();
                int code = judge(outcome, wanted);
                return stop.isAsked() && code == 0 ? stop.code() : code;
            }
        }
    }

    /**
     * Implements {@code check start}, which runs the workload in the background of the current REPL session or script.
     */
    @Command(
            name = "start",
            header = "Run a load beside the commands that follow.",
            footer = {"  Start it (at the prompt or in a script):", "    check start --clients 8"})
    final class Start implements Callable<Integer> {
        @Option(
                names = "--nemesis",
                paramLabel = "FAULTS",
                completionCandidates = Schedule.Names.class,
                description = "What to break, as for 'check run'.")
        private String kinds;

        @Mixin
        private final CheckOptions options = new CheckOptions();

        @Mixin
        private final NemesisOptions nemesis = new NemesisOptions();

        @Override
        public Integer call() {
            if (running != null) {
                throw new UserException(ExitCode.CONFLICT, "A check is already running.", "check stop ends it");
            }
            Wanted next = wanted(options);
            running = begin(options, next, nemesis, kinds, FOREVER_MS);
            runningWanted = next;
            return 0;
        }
    }

    /** Implements {@code check status}, which shows the progress of the background workload. */
    @Command(
            name = "status",
            header = "Show the progress of the load that 'check start' started.",
            footer = {"  Show the progress:", "    check status"})
    final class Status implements Callable<Integer> {
        @Override
        public Integer call() {
            shell.console().line(started().progress());
            return 0;
        }
    }

    /** Implements {@code check stop}, which stops the background workload and checks its history. */
    @Command(
            name = "stop",
            header = "End the load that 'check start' started, and judge it.",
            footer = {"  End the load and judge it:", "    check stop"})
    final class End implements Callable<Integer> {
        @Override
        public Integer call() throws Exception {
            Check check = started();
            running = null;
            try (check) {
                return judge(check.end(), runningWanted);
            }
        }
    }

    /**
     * Returns true if an external program has already shown a violation, so that the run can stop early. The program's
     * author is waiting for the first bug, which usually appears soon. The history is checked only during the first
     * minute, because later checks would take too long.
     */
    private static boolean isConvicted(Check check, Wanted wanted, long passedMs) {
        boolean isTime = passedMs > 0 && passedMs <= LOOKS_UNTIL_MS && passedMs % TELL_MS == 0;
        return wanted.broken() != null || wanted.findings() != null && isTime && check.isViolated();
    }

    private Check started() {
        if (running == null) {
            throw new UserException(
                    ExitCode.CONFLICT,
                    "No check was started at this prompt or in this script.",
                    shell.isRepl() ? "check start" : "kvctl check run");
        }
        return running;
    }
}
