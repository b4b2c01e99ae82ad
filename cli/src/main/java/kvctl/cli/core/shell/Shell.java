package kvctl.cli.core.shell;

import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.function.Function;
import java.util.function.Predicate;
import kvctl.cli.core.output.Color;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.output.Format;
import kvctl.cli.core.output.LargeText;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.syntax.Words;
import kvctl.client.KvClient;
import kvctl.client.Result;
import kvctl.cluster.Cluster;
import kvctl.cluster.local.ProgramHostDir;
import kvctl.cluster.view.Poll;
import kvctl.cluster.view.Time;
import kvctl.text.Bytes;
import kvctl.text.UserException;

/**
 * The state that the commands of one invocation, script or REPL session share: the streams, the settings and the
 * cluster connection. Not thread-safe, except that any thread may call {@link #cancel} and {@link #inFlightWrite}.
 */
public final class Shell implements AutoCloseable {
    private final Console console;
    private final Cluster given;
    private final Errors errors = new Errors(this);
    private Settings base;
    private Settings settings;
    private Position position;
    private Connection connection;
    private Connection placed;
    private boolean inputIsTaken;
    private boolean isRepl;
    private boolean outputClosed;
    private Answer lastAnswer;
    private TypedLines typedLines;
    private int place;

    private volatile CompletableFuture<?> running;
    private volatile boolean cancelled;
    private volatile String underWay;

    /** The result and latency of a request, for the timing line that the REPL prints. */
    public record Answer(Result result, double ms) {}

    /**
     * Creates a shell that uses real network clients and the system clock.
     *
     * @param baseSettings the settings that apply unless a command line overrides them
     */
    public Shell(Console console, Settings base) {
        this(console, base, null);
    }

    /**
     * Creates a shell.
     *
     * @param injectedCluster the cluster that provides the commands' clients and clock; null to use this machine's
     *     network and clock
     */
    public Shell(Console console, Settings base, Cluster given) {
        this.given = given;
        this.console = console;
        this.base = base;
        this.settings = base;
        console.color(base.output().color());
    }

    public Console console() {
        return console;
    }

    /** Returns the clock that commands must use to wait and to measure time. */
    public Time time() {
        return given == null ? Time.REAL : given;
    }

    /**
     * Creates a client, which the caller must close.
     *
     * @param nodeId the node whose network faults also apply to the client, or 0 for none
     */
    public KvClient connect(Target target, long timeoutMs, int nodeId) {
        return given == null
                ? target.connect(timeoutMs, nodeId)
                : given.client(nodeId == 0 ? null : given.map().nodeName(nodeId), timeoutMs);
    }

    /** Returns the settings of the running command. */
    public Settings settings() {
        return settings;
    }

    /**
     * Returns whether results are printed as a table, either because the user requested one or because the format is
     * automatic and the output is a terminal.
     */
    public boolean writesTable() {
        Format format = settings.format();
        return format == Format.TABLE || format == Format.AUTO && console.outIsTty();
    }

    /** Returns the settings that apply unless a command line overrides them. */
    public Settings base() {
        return base;
    }

    /** Replaces the base settings for subsequent commands. */
    public void base(Settings newBase) {
        base = newBase;
        settings = newBase;
        console.color(newBase.output().color());
    }

    /** Returns whether standard input supplies the commands, in which case no command may read data from it. */
    public boolean inputIsTaken() {
        return inputIsTaken;
    }

    public void takeInput() {
        inputIsTaken = true;
    }

    /** Returns whether the commands come from the REPL, so that the process keeps running after each one. */
    public boolean isRepl() {
        return isRepl;
    }

    public void enterRepl() {
        isRepl = true;
        inputIsTaken = true;
    }

    public void leaveRepl() {
        isRepl = false;
    }

    /** Returns the listener for the lines entered in the REPL, or null if there is none. */
    public TypedLines typedLines() {
        return typedLines;
    }

    public void typedLines(TypedLines listener) {
        typedLines = listener;
    }

    /** Returns the position of the running command in its script, or null outside a script. */
    public Position position() {
        return position;
    }

    public void at(Position newPosition) {
        position = newPosition;
    }

    /** Returns whether the reader of the output has exited, in which case the remaining commands need not run. */
    public boolean isOutputClosed() {
        return outputClosed;
    }

    void outputClosed(boolean closed) {
        outputClosed = closed;
    }

    public Errors errors() {
        return errors;
    }

    /** Prints an informational line to standard error, unless {@code --quiet} is set. */
    public void note(String text) {
        if (!settings.quiet()) {
            console.note(console.paintErr(Color.DIM, text));
        }
    }

    /** Echoes a command to standard error before it runs. */
    public void echo(String command) {
        console.note(console.paintErr(
                Color.DIM,
                "> " + Bytes.toPrintable(Bytes.of(LargeText.abbreviate(command).strip()), true)));
    }

    /**
     * Opens a writer for a tabular result in the selected output format.
     *
     * @param kind the name of the result; see {@link RowWriter#forRows}
     */
    public Rows rows(String kind, Column... columns) {
        return Rows.many(console, settings.output(), kind, columns);
    }

    /** Opens a writer for a result with exactly one row; see {@link RowWriter#forSingleRow}. */
    public Rows row(String kind, Column... columns) {
        return Rows.one(console, settings.output(), kind, columns);
    }

    /**
     * Opens a writer for a row that only confirms what a command did. {@code --quiet} discards the row unless an output
     * format was requested.
     */
    public Rows done(String kind, Column... columns) {
        boolean isTold = !settings.quiet() || settings.format() != Format.AUTO;
        return isTold ? row(kind, columns) : Rows.nowhere();
    }

    /**
     * Fails if the output format is {@code raw}, which a confirmation row does not support. Call this before making a
     * change, because afterwards it is too late to reject the command.
     *
     * @param kind the name of the command's result
     */
    public void refuseRaw(String kind) {
        rows(kind); // Creating the writer validates the format and writes nothing.
    }

    /** Applies a command's settings. Called after its arguments are parsed and before it runs. */
    public void apply(Settings ofCommand) {
        settings = ofCommand;
        console.color(ofCommand.output().color());
    }

    /**
     * Returns whether the selected cluster is a local one that runs an external program instead of kvctl's own nodes.
     */
    public boolean isOfPrograms() {
        try {
            return ProgramHostDir.isIn(Target.find(console().env(), settings()).dir());
        } catch (UserException e) {
            return false; // A command that needs the cluster reports the missing cluster itself.
        }
    }

    /**
     * Rejects the named command or option if the cluster runs an external program, because only kvctl's own store
     * supports it.
     */
    public void requireStore(String name) {
        if (isOfPrograms()) {
            throw UserException.usage(
                    "'" + name + "' needs kvctl's own nodes, and this cluster runs a program.",
                    "kvctl cluster list shows the other clusters; -c NAME chooses one");
        }
    }

    /**
     * Returns the connection to the cluster that the settings name. It is opened on first use and reused while the
     * cluster name is unchanged. It serves cluster-wide operations and reaches every node, even if the data client is
     * co-located with a partitioned node.
     */
    public Connection connection() {
        connection = current(connection, 0);
        return connection;
    }

    /**
     * Returns the connection for reading and writing keys. It is co-located with a node if {@link #colocateClient}
     * selected one.
     */
    public Connection client() {
        if (place == 0) {
            return connection();
        }
        placed = current(placed, place);
        return placed;
    }

    private Connection current(Connection open, int nodeId) {
        if (open != null && open.isFor(settings.cluster())) {
            return open;
        }
        Connection next = Connection.open(this, nodeId);
        if (open != null) {
            open.close();
        }
        return next;
    }

    /** Closes the connections and clears the co-located node. The next command looks up its cluster again. */
    public void disconnect() {
        placeAt(0);
        if (connection != null) {
            connection.close();
            connection = null;
        }
    }

    /**
     * Returns the start of a command line that addresses this shell's cluster: {@code kvctl} or {@code kvctl -c NAME}.
     */
    public String kvctl() {
        return base.cluster() == null ? "kvctl" : "kvctl -c " + Words.quoted(base.cluster());
    }

    /**
     * Co-locates the client that reads and writes keys with a node, so that the node's network faults also apply to it.
     * A node id of 0 ends the co-location.
     */
    public void placeAt(int nodeId) {
        place = nodeId;
        if (placed != null) {
            placed.close();
            placed = null;
        }
    }

    /** Waits until the future completes or {@link #cancel} is called. */
    <T> T await(CompletableFuture<T> future) {
        // Wait on a copy, so that cancelling the wait does not cancel the request.
        CompletableFuture<T> mine = future.copy();
        running = mine;
        try {
            if (cancelled) {
                throw new Cancelled();
            }
            time().await(mine, Time.FOREVER_MS);
            return mine.get();
        } catch (CancellationException e) {
            throw new Cancelled();
        } catch (ExecutionException e) {
            Throwable cause = e.getCause() instanceof CompletionException inner ? inner.getCause() : e.getCause();
            if (cause instanceof RuntimeException known) {
                throw known;
            }
            throw new IllegalStateException(cause);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new Cancelled();
        } finally {
            running = null;
        }
    }

    /** Sleeps for the given time, or until {@link #cancel} is called. */
    public void pause(long ms) {
        CompletableFuture<Void> never = new CompletableFuture<>();
        running = never;
        try {
            if (cancelled) {
                throw new Cancelled();
            }
            if (time().await(never, ms)) {
                throw new Cancelled();
            }
        } catch (CancellationException e) {
            throw new Cancelled();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new Cancelled();
        } finally {
            running = null;
        }
    }

    /** Polls like {@link Poll#until}, but aborts if {@link #cancel} is called. */
    public <T, E extends Exception> T poll(
            long limitMs, long everyMs, Poll.Look<T, E> look, Predicate<? super T> isEnough) throws E {
        return Poll.until(time(), limitMs, everyMs, look, isEnough, ms -> {
            pause(ms);
            return true;
        });
    }

    /**
     * Polls until the condition is true, and aborts if {@link #cancel} is called.
     *
     * @return false if the timeout expired first
     */
    public <E extends Exception> boolean poll(long limitMs, long everyMs, Poll.Look<Boolean, E> isSo) throws E {
        return poll(limitMs, everyMs, isSo, is -> is);
    }

    /**
     * Retries an operation at a fixed interval until it succeeds. Rethrows the last failure if it is not retryable or
     * the timeout has expired.
     *
     * @param attempt the operation, which receives the previous failure, or null on the first attempt
     */
    public <T> T retry(
            long limitMs, long everyMs, Predicate<RuntimeException> mayPass, Function<RuntimeException, T> attempt) {
        long startNs = time().nowNs();
        RuntimeException last = null;
        while (true) {
            try {
                return attempt.apply(last);
            } catch (RuntimeException e) {
                if (!mayPass.test(e) || (time().nowNs() - startNs) / 1_000_000 >= limitMs) {
                    throw e;
                }
                last = e;
            }
            pause(everyMs);
        }
    }

    /** Requests cancellation of the running command. May be called from any thread. */
    public void cancel() {
        cancelled = true;
        CompletableFuture<?> future = running;
        if (future != null) {
            future.cancel(false);
        }
    }

    /** Clears the flag set by {@link #cancel}, so that it does not affect the user's next command. */
    public void uncancel() {
        cancelled = false;
    }

    /** Restores the base settings at the start of a command line, discarding the options of the previous line. */
    public void begin() {
        settings = base;
        console.color(base.output().color());
    }

    public boolean isCancelled() {
        return cancelled;
    }

    /** Thrown from a blocking call when the running command is cancelled. */
    public static final class Cancelled extends RuntimeException {
        Cancelled() {
            super("Cancelled.", null, false, false);
        }
    }

    /**
     * Returns a description of the write that is in flight, or null if there is none. A terminating process uses it to
     * report that the outcome is unknown.
     */
    public String underWay() {
        return underWay;
    }

    public void underWay(String what) {
        underWay = what;
    }

    /** Returns and clears the result of the last request, or returns null if there was none since the previous call. */
    public Answer takeAnswer() {
        Answer taken = lastAnswer;
        lastAnswer = null;
        return taken;
    }

    public void answered(Result result, double ms) {
        lastAnswer = new Answer(result, ms);
    }

    @Override
    public void close() {
        disconnect();
        console.flush();
    }
}
