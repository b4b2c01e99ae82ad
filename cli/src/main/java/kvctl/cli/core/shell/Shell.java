package kvctl.cli.core.shell;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.function.Function;
import java.util.function.Predicate;
import kvctl.cli.core.diagnosis.Diagnosis;
import kvctl.cli.core.diagnosis.DiagnosisText;
import kvctl.cli.core.output.Color;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.output.LargeValues;
import kvctl.cli.core.output.MessageWrapper;
import kvctl.cli.core.output.OutputFormat;
import kvctl.cli.core.output.RowWriter;
import kvctl.cli.core.syntax.CliText;
import kvctl.cli.core.syntax.InterruptPolicy;
import kvctl.client.KvClient;
import kvctl.client.Result;
import kvctl.cluster.Cluster;
import kvctl.cluster.local.ProgramHostDir;
import kvctl.cluster.view.Poll;
import kvctl.cluster.view.Time;
import kvctl.text.Bytes;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/**
 * The state that the commands of one invocation, script or REPL session share: the streams, the settings and the
 * cluster connection. Not thread-safe, except that any thread may call {@link #cancel}, {@link #interruptPolicy} and {@link #inFlightWrite}.
 */
public final class Shell implements AutoCloseable {
    private final Console console;
    private final @Nullable Cluster injectedCluster;
    private final ErrorReporter errors = new ErrorReporter(this);
    private final ClusterSelection selection = new ClusterSelection(this);
    private GlobalSettings baseSettings;
    private GlobalSettings settings;
    private @Nullable ScriptPosition position;
    private boolean isStdinReserved;
    private boolean isRepl;
    private boolean isConfinedToCluster;
    private boolean isProcessCommandLine;
    private boolean outputClosed;
    private boolean isApplyingTopology;
    private @Nullable ResultWithLatency lastResult;
    private @Nullable ReplListener replListener;
    private @Nullable Long waitDeadlineMs;

    private volatile @Nullable CompletableFuture<?> currentWait;
    private volatile boolean cancelled;
    private volatile InterruptPolicy interruptPolicy = InterruptPolicy.QUICK;
    private volatile @Nullable String inFlightWrite;

    /** The result and latency of a request, for the timing line that the REPL prints. */
    public record ResultWithLatency(Result result, double latencyMs) {}

    /**
     * Creates a shell that uses real network clients and the system clock.
     *
     * @param baseSettings the settings that apply unless a command line overrides them
     */
    public Shell(Console console, GlobalSettings baseSettings) {
        this(console, baseSettings, null);
    }

    /**
     * Creates a shell.
     *
     * @param injectedCluster the cluster that provides the commands' clients and clock; null to use this machine's
     *     network and clock
     */
    public Shell(Console console, GlobalSettings baseSettings, @Nullable Cluster injectedCluster) {
        this.injectedCluster = injectedCluster;
        this.console = console;
        this.baseSettings = baseSettings;
        this.settings = baseSettings;
        console.setColorMode(baseSettings.output().color());
    }

    public Console console() {
        return console;
    }

    public @Nullable Cluster injectedCluster() {
        return injectedCluster;
    }

    /** Returns the time on the {@link #clock} at which the running command's {@code --max-wait} ends, or null. */
    public @Nullable Long waitDeadlineMs() {
        return waitDeadlineMs;
    }

    public void setWaitDeadlineMs(@Nullable Long deadlineMs) {
        waitDeadlineMs = deadlineMs;
    }

    /** Returns the clock that commands must use to wait and to measure time. */
    public Time clock() {
        return injectedCluster == null ? Time.REAL : injectedCluster;
    }

    /**
     * Creates a client, which the caller must close.
     *
     * @param nodeId the node whose network faults also apply to the client, or 0 for none
     */
    public KvClient createClient(Target target, long timeoutMs, int nodeId) {
        return injectedCluster == null
                ? target.connect(timeoutMs, nodeId)
                : injectedCluster.client(
                        nodeId == 0 ? null : injectedCluster.map().nodeName(nodeId), timeoutMs);
    }

    /** Returns the settings of the running command. */
    public GlobalSettings settings() {
        return settings;
    }

    /**
     * Returns whether results are printed as a table, either because the user requested one or because the format is
     * automatic and the output is a terminal.
     */
    public boolean isTableOutput() {
        OutputFormat format = settings.outputFormat();
        return format == OutputFormat.TABLE || format == OutputFormat.AUTO && console.isStdoutTty();
    }

    /** Returns the settings that apply unless a command line overrides them. */
    public GlobalSettings baseSettings() {
        return baseSettings;
    }

    /** Replaces the base settings for subsequent commands. */
    public void setBaseSettings(GlobalSettings newBase) {
        baseSettings = newBase;
        settings = newBase;
        console.setColorMode(newBase.output().color());
    }

    /** Returns whether standard input supplies the commands, in which case no command may read data from it. */
    public boolean isStdinReservedForCommands() {
        return isStdinReserved;
    }

    public void reserveStdinForCommands() {
        isStdinReserved = true;
    }

    /**
     * Returns whether the running command comes from an untrusted source, such as a lesson file. It then uses the
     * cluster and the credentials of the base settings whatever its options say, and must not leave files behind.
     */
    public boolean isConfinedToCluster() {
        return isConfinedToCluster;
    }

    public void setConfinedToCluster(boolean confined) {
        isConfinedToCluster = confined;
    }

    /**
     * Returns whether the running command is the command line of this process, and not a command from a script, the
     * REPL, a lesson, the web UI or another command.
     */
    public boolean isProcessCommandLine() {
        return isProcessCommandLine && console.ownsProcessStreams();
    }

    public void setProcessCommandLine(boolean value) {
        isProcessCommandLine = value;
    }

    /** Returns whether the commands come from the REPL, so that the process keeps running after each one. */
    public boolean isRepl() {
        return isRepl;
    }

    public void enterReplMode() {
        isRepl = true;
        isStdinReserved = true;
    }

    public void leaveReplMode() {
        isRepl = false;
    }

    /** Returns the listener for the lines entered in the REPL, or null if there is none. */
    public @Nullable ReplListener replListener() {
        return replListener;
    }

    public void setReplListener(@Nullable ReplListener listener) {
        replListener = listener;
    }

    /** Returns the position of the running command in its script, or null outside a script. */
    public @Nullable ScriptPosition scriptPosition() {
        return position;
    }

    public void setScriptPosition(@Nullable ScriptPosition newPosition) {
        position = newPosition;
    }

    /** Returns whether the reader of the output has exited, in which case the remaining commands need not run. */
    public boolean isOutputClosed() {
        return outputClosed;
    }

    void setOutputClosed(boolean closed) {
        outputClosed = closed;
    }

    /** Returns whether the command is a step of {@code cluster up --apply}, so that later steps may outdate its advice. */
    public boolean isApplyingTopology() {
        return isApplyingTopology;
    }

    public void setApplyingTopology(boolean isApplying) {
        isApplyingTopology = isApplying;
    }

    public ErrorReporter errorReporter() {
        return errors;
    }

    /** Prints an informational line to standard error, unless {@code --quiet} is set. */
    public void printInfo(String text) {
        if (!settings.isQuiet()) {
            console.printErr(formatInfo(text));
        }
    }

    /** Prints a warning about data to standard error, which {@code --quiet} does not suppress. */
    public void printWarning(String text) {
        console.printErr(formatInfo(text));
    }

    /** Returns the text wrapped and colored as {@link #printInfo} prints it. */
    public String formatInfo(String text) {
        return console.colorizeForStderr(Color.DIM, formatHint(text, 0));
    }

    /** Returns the text with its suggested commands as the user would type them. See {@link HintRenderer}. */
    public String formatHint(String text) {
        HintRenderer renderer = hintRenderer();
        return renderer.spell(renderer.addClusterOptions(text));
    }

    /** Acts like {@link #formatHint(String)}, and wraps the text for a caller that indents it by {@code indent} columns. */
    public String formatHint(String text, int indent) {
        HintRenderer renderer = hintRenderer();
        // The wrapper recognizes a command by the program name, which the REPL omits.
        return renderer.spell(MessageWrapper.wrap(console, renderer.addClusterOptions(text), indent));
    }

    private HintRenderer hintRenderer() {
        return new HintRenderer(
                settings, isRepl ? baseSettings : null, console.env().get("KVCTL_CLUSTER"));
    }

    /** Echoes a command to standard error before it runs. */
    public void echoCommand(String command) {
        console.printErr(console.colorizeForStderr(
                Color.DIM,
                "> "
                        + Bytes.toPrintable(
                                Bytes.fromText(LargeValues.abbreviate(command).strip()), true)));
    }

    /**
     * Opens a writer for a tabular result in the selected output format.
     *
     * @param kind the name of the result; see {@link RowWriter#forRows}
     */
    public RowWriter openRowWriter(String kind, Column... columns) {
        return RowWriter.forRows(console, settings.output(), kind, columns);
    }

    /** Opens a writer for a result with exactly one row; see {@link RowWriter#forSingleRow}. */
    public RowWriter openSingleRowWriter(String kind, Column... columns) {
        return RowWriter.forSingleRow(console, settings.output(), kind, columns);
    }

    /**
     * Opens a writer for a row that only confirms what a command did. {@code --quiet} discards the row unless an output
     * format was requested.
     */
    public RowWriter openConfirmationRowWriter(String kind, Column... columns) {
        boolean isPrinted = !settings.isQuiet() || settings.outputFormat() != OutputFormat.AUTO;
        return isPrinted ? openSingleRowWriter(kind, columns) : RowWriter.nullWriter();
    }

    /**
     * Fails if the output format is {@code raw}, which cannot represent a result that only confirms a change. Call this
     * before making the change, because afterwards it is too late to reject the command.
     *
     * @param kind the name of the command's result
     */
    public void rejectRawFormat(String kind) {
        openRowWriter(kind); // Creating a row writer validates the output format and writes nothing.
    }

    /** Applies a command's settings. Called after its arguments are parsed and before it runs. */
    public void applySettings(GlobalSettings commandSettings) {
        settings = commandSettings;
        console.setColorMode(commandSettings.output().color());
    }

    /**
     * Returns whether the selected cluster is a local one that runs a user's external program instead of kvctl's own
     * nodes.
     */
    public boolean targetsExternalProgram() {
        try {
            return ProgramHostDir.existsIn(selection.target().dir());
        } catch (UserException e) {
            return false; // The cluster does not exist. A command that needs it reports that error itself.
        }
    }

    /**
     * Rejects the named command or option if the cluster runs a user's external program, because only kvctl's own store
     * supports it.
     */
    public void requireBuiltInStore(String name) {
        if (targetsExternalProgram()) {
            throw UserException.usage(
                    "'" + name + "' needs kvctl's own nodes, but this cluster runs an external program.",
                    "kvctl cluster list shows the other clusters; -c NAME chooses one");
        }
    }

    public ClusterSelection selection() {
        return selection;
    }

    /**
     * Returns the connection to the selected cluster, which is opened on first use. It serves cluster-wide operations
     * and reaches every node, even if the data client is co-located with a partitioned node.
     */
    public ClusterConnection connection() {
        return selection.connection();
    }

    /**
     * Returns the connection for reading and writing keys. It is subject to a node's network faults if
     * {@link #subjectClientToNodeFaults} selected a node.
     */
    public ClusterConnection keyValueConnection() {
        return selection.keyValueConnection();
    }

    /** Returns the source of diagnoses for a cluster. */
    public ClusterDiagnoser diagnoser(Target target) {
        return injectedCluster instanceof ClusterDiagnoser.Processes processes
                ? new ClusterDiagnoser(processes)
                : ClusterDiagnoser.of(target.dir());
    }

    /** Returns the text of a diagnosis, with commands as the user would type them here. */
    public DiagnosisText describe(Diagnosis diagnosis) {
        return new DiagnosisText(
                diagnosis, isRepl ? "" : settings.commandPrefix(), selection().colocatedNodeId());
    }

    /**
     * Returns the start of a command line that addresses this shell's cluster: {@code kvctl} or {@code kvctl -c NAME}.
     */
    public String suggestedCommandPrefix() {
        return baseSettings.cluster() == null ? "kvctl" : "kvctl -c " + CliText.quoteForHint(baseSettings.cluster());
    }

    /**
     * Co-locates the client that reads and writes keys with a node, so that the node's network faults also apply to it.
     * A node id of 0 ends the co-location.
     */
    public void subjectClientToNodeFaults(int nodeId) {
        selection.colocateWith(nodeId);
    }

    /** Waits until the future completes or {@link #cancel} is called. */
    public <T> T await(CompletableFuture<T> future) {
        // Wait on a copy, so that cancelling the wait does not cancel the request.
        CompletableFuture<T> copy = future.copy();
        currentWait = copy;
        try {
            throwIfCancelled();
            clock().await(copy, Time.FOREVER_MS);
            return copy.get();
        } catch (CancellationException e) {
            throw new CancelledException();
        } catch (ExecutionException e) {
            Throwable cause = e.getCause() instanceof CompletionException inner ? inner.getCause() : e.getCause();
            if (cause instanceof RuntimeException unchecked) {
                throw unchecked;
            }
            throw new IllegalStateException(cause);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new CancelledException();
        } finally {
            currentWait = null;
        }
    }

    /**
     * Runs a blocking or lengthy task on another thread, and waits for its result or until {@link #cancel} is called. A
     * cancelled task is abandoned, so it must not have effects that need cleaning up.
     */
    public <T> T callCancellably(Poll.CheckedSupplier<T, IOException> task) throws IOException {
        if (!console.ownsProcessStreams()) {
            return task.get(); // No signal reaches this shell, and its clock may be simulated.
        }
        CompletableFuture<T> result = CompletableFuture.supplyAsync(
                () -> {
                    try {
                        return task.get();
                    } catch (IOException e) {
                        throw new UncheckedIOException(e);
                    }
                },
                runnable -> new Thread(runnable, "kvctl-task").start());
        try {
            return await(result);
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    /**
     * Runs a task on this thread, which {@link #cancel} interrupts in the meantime. Use this for code that responds to
     * thread interrupts and does not know the shell. The failure of a cancelled task is reported as the cancellation.
     */
    public <T> T callInterruptibly(Poll.CheckedSupplier<T, IOException> task) throws IOException {
        CompletableFuture<Void> finished = new CompletableFuture<>();
        Thread thread = Thread.currentThread();
        CompletableFuture<Void> interruptSent = finished.exceptionally(cancellation -> {
            thread.interrupt();
            return null;
        });
        currentWait = finished;
        try {
            throwIfCancelled();
            return task.get();
        } catch (IOException | RuntimeException e) {
            throwIfCancelled();
            throw e;
        } finally {
            currentWait = null;
            if (!finished.complete(null)) {
                interruptSent.join();
                Thread.interrupted(); // The interrupt must not affect the caller's cleanup.
            }
        }
    }

    /** Runs cleanup steps that must wait for the cluster even after a cancellation. A second Ctrl-C cancels them. */
    public <T, E extends Exception> T callIgnoringCancellation(Poll.CheckedSupplier<T, E> cleanup) throws E {
        boolean wasCancelled = cancelled;
        cancelled = false;
        try {
            return cleanup.get();
        } finally {
            if (wasCancelled) {
                cancelled = true;
            }
        }
    }

    /** Sleeps for the given time, or until {@link #cancel} is called. */
    public void sleep(long ms) {
        CompletableFuture<Void> never = new CompletableFuture<>();
        currentWait = never;
        try {
            throwIfCancelled();
            if (clock().await(never, ms)) {
                throw new CancelledException();
            }
        } catch (CancellationException e) {
            throw new CancelledException();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new CancelledException();
        } finally {
            currentWait = null;
        }
    }

    /** Polls like {@link Poll#until}, but aborts if {@link #cancel} is called. */
    public <T, E extends Exception> T pollUntil(
            long timeoutMs, long intervalMs, Poll.CheckedSupplier<T, E> probe, Predicate<? super T> isDone) throws E {
        return Poll.until(clock(), timeoutMs, intervalMs, probe, isDone, ms -> {
            sleep(ms);
            return true;
        });
    }

    /**
     * Polls until the condition is true, and aborts if {@link #cancel} is called.
     *
     * @return false if the timeout expired first
     */
    public <E extends Exception> boolean pollUntil(
            long timeoutMs, long intervalMs, Poll.CheckedSupplier<Boolean, E> condition) throws E {
        return pollUntil(timeoutMs, intervalMs, condition, isMet -> isMet);
    }

    /**
     * Retries an operation at a fixed interval until it succeeds. Rethrows the last failure if it is not retryable or
     * the timeout has expired.
     *
     * @param attempt the operation, which receives the previous failure, or null on the first attempt
     */
    public <T> T retry(
            long timeoutMs,
            long intervalMs,
            Predicate<RuntimeException> isRetryable,
            Function<RuntimeException, T> attempt) {
        long startNs = clock().nowNs();
        RuntimeException last = null;
        while (true) {
            try {
                return attempt.apply(last);
            } catch (RuntimeException e) {
                if (!isRetryable.test(e) || (clock().nowNs() - startNs) / 1_000_000 >= timeoutMs) {
                    throw e;
                }
                last = e;
            }
            sleep(intervalMs);
        }
    }

    /** Requests cancellation of the running command. May be called from any thread. */
    public void cancel() {
        cancelled = true;
        CompletableFuture<?> future = currentWait;
        if (future != null) {
            future.cancel(false);
        }
    }

    /** Clears the flag set by {@link #cancel}, so that it does not affect the user's next command. */
    public void clearCancellation() {
        cancelled = false;
    }

    /** Restores the base settings at the start of a command line, discarding the options of the previous line. */
    public void resetSettings() {
        settings = baseSettings;
        console.setColorMode(baseSettings.output().color());
    }

    public boolean isCancelled() {
        return cancelled;
    }

    /** Throws {@link CancelledException} if the running command has been cancelled. */
    public void throwIfCancelled() {
        if (cancelled) {
            throw new CancelledException();
        }
    }

    public InterruptPolicy interruptPolicy() {
        return interruptPolicy;
    }

    public void setInterruptPolicy(InterruptPolicy policy) {
        interruptPolicy = policy;
    }

    /** Thrown from a blocking call when the running command is cancelled. */
    public static final class CancelledException extends RuntimeException {
        CancelledException() {
            super("Cancelled.", null, false, false);
        }
    }

    /**
     * Returns a description of the write that is in flight, or null if there is none. A terminating process uses it to
     * report that the outcome is unknown.
     */
    public @Nullable String inFlightWrite() {
        return inFlightWrite;
    }

    public void setInFlightWrite(@Nullable String description) {
        inFlightWrite = description;
    }

    /** Returns and clears the result of the last request, or returns null if there was none since the previous call. */
    public @Nullable ResultWithLatency takeLastResult() {
        ResultWithLatency taken = lastResult;
        lastResult = null;
        return taken;
    }

    public void recordRequestResult(Result result, double latencyMs) {
        lastResult = new ResultWithLatency(result, latencyMs);
    }

    @Override
    public void close() {
        selection.disconnect();
        console.flush();
    }
}
