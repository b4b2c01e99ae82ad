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
 * What the commands of one invocation, one script or one REPL share: streams, settings and the connection.
 * One thread at a time; only {@link #cancel} and {@link #underWay} may be called from others.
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

    /** What a request was answered with, for the timing line of the REPL. */
    public record Answer(Result result, double ms) {}

    /** @param base what holds where a command line says nothing else */
    public Shell(Console console, Settings base) {
        this(console, base, null);
    }

    /** @param given the commands get their clients and their time from this cluster; null: from this machine */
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

    /** The time by which commands wait and measure. */
    public Time time() {
        return given == null ? Time.REAL : given;
    }

    /** A new client, which the caller closes. @param nodeId beside which it counts as being; 0: none */
    public KvClient connect(Target target, long timeoutMs, int nodeId) {
        return given == null
                ? target.connect(timeoutMs, nodeId)
                : given.client(nodeId == 0 ? null : given.map().nodeName(nodeId), timeoutMs);
    }

    /** The settings of the command that runs. */
    public Settings settings() {
        return settings;
    }

    /** What the command prints is a table for people: it was asked for, or nothing was and a terminal shows it. */
    public boolean writesTable() {
        Format format = settings.format();
        return format == Format.TABLE || format == Format.AUTO && console.outIsTty();
    }

    /** What holds where a command line says nothing else. */
    public Settings base() {
        return base;
    }

    /** From the next command on. */
    public void base(Settings newBase) {
        base = newBase;
        settings = newBase;
        console.color(newBase.output().color());
    }

    /** Standard input holds commands, so no command may read it. */
    public boolean inputIsTaken() {
        return inputIsTaken;
    }

    public void takeInput() {
        inputIsTaken = true;
    }

    /** Commands come from the REPL, which goes on after them. */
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

    /** Who is told of the lines of the REPL; null: nobody. */
    public TypedLines typedLines() {
        return typedLines;
    }

    public void typedLines(TypedLines listener) {
        typedLines = listener;
    }

    /** Where the running command stands in its script; null outside scripts. */
    public Position position() {
        return position;
    }

    public void at(Position newPosition) {
        position = newPosition;
    }

    /** The results have no reader any more: what follows need not run. */
    public boolean isOutputClosed() {
        return outputClosed;
    }

    void outputClosed(boolean closed) {
        outputClosed = closed;
    }

    public Errors errors() {
        return errors;
    }

    /** A line beside the result, for humans; {@code --quiet} drops it. */
    public void note(String text) {
        if (!settings.quiet()) {
            console.note(console.paintErr(Color.DIM, text));
        }
    }

    /** Shows a command before it runs. */
    public void echo(String command) {
        console.note(console.paintErr(
                Color.DIM,
                "> " + Bytes.shown(Bytes.of(LargeText.abbreviate(command).strip()), true)));
    }

    /** A result of rows and columns, in the format that was chosen. @param kind names it, see {@link Rows#many} */
    public Rows rows(String kind, Column... columns) {
        return Rows.many(console, settings.output(), kind, columns);
    }

    /** A result of exactly one row, see {@link Rows#one}. */
    public Rows row(String kind, Column... columns) {
        return Rows.one(console, settings.output(), kind, columns);
    }

    /** A row that only says what was done: {@code --quiet} drops it, unless a format was asked for. */
    public Rows done(String kind, Column... columns) {
        boolean isTold = !settings.quiet() || settings.format() != Format.AUTO;
        return isTold ? row(kind, columns) : Rows.nowhere();
    }

    /** What is done has no raw form, and when it is done it is too late to refuse that. @param kind as of its rows */
    public void refuseRaw(String kind) {
        rows(kind); // Writes nothing.
    }

    /** Called once the words of a command are understood, before it runs. */
    public void apply(Settings ofCommand) {
        settings = ofCommand;
        console.color(ofCommand.output().color());
    }

    /** The commands go to a cluster of this machine that runs somebody's own program. */
    public boolean isOfPrograms() {
        try {
            return ProgramHostDir.isIn(Target.find(console().env(), settings()).dir());
        } catch (UserException e) {
            return false; // Who needs the cluster says that there is none.
        }
    }

    /** Refuses a command or an option that no program has. */
    public void requireStore(String name) {
        if (isOfPrograms()) {
            throw UserException.usage(
                    "'" + name + "' needs kvctl's own nodes, and this cluster runs a program.",
                    "kvctl cluster list shows the other clusters; -c NAME chooses one");
        }
    }

    /**
     * The connection to the cluster that the settings name; opened at the first use, kept while the name stays. It is
     * for what concerns the cluster as a whole, and reaches every node wherever the client was put.
     */
    public Connection connection() {
        connection = current(connection, 0);
        return connection;
    }

    /** The connection for reading and writing keys: beside the node where the client was put, if it was. */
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

    /** The next command looks for its cluster anew, and its client is beside no node. */
    public void disconnect() {
        placeAt(0);
        if (connection != null) {
            connection.close();
            connection = null;
        }
    }

    /** How a command begins that is to go to this shell's cluster. */
    public String kvctl() {
        return base.cluster() == null ? "kvctl" : "kvctl -c " + Words.quoted(base.cluster());
    }

    /** Puts the client that reads and writes keys beside a node; 0: beside none. */
    public void placeAt(int nodeId) {
        place = nodeId;
        if (placed != null) {
            placed.close();
            placed = null;
        }
    }

    /** Waits until it completes or {@link #cancel} is called. */
    <T> T await(CompletableFuture<T> future) {
        CompletableFuture<T> mine = future.copy(); // So that a cancelled wait does not touch the request itself.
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

    /** Sleeps, or until {@link #cancel} is called. */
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

    /** As {@link Poll#until}, unless {@link #cancel} is called meanwhile. */
    public <T, E extends Exception> T poll(
            long limitMs, long everyMs, Poll.Look<T, E> look, Predicate<? super T> isEnough) throws E {
        return Poll.until(time(), limitMs, everyMs, look, isEnough, ms -> {
            pause(ms);
            return true;
        });
    }

    /** As above, until that is so. @return false if it was not in time */
    public <E extends Exception> boolean poll(long limitMs, long everyMs, Poll.Look<Boolean, E> isSo) throws E {
        return poll(limitMs, everyMs, isSo, is -> is);
    }

    /**
     * Tries every so often until it succeeds. Throws what it failed with when that does not pass, or the time is over.
     *
     * @param attempt is given the last failure; null at first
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

    /** Ends the running command soon; any thread. */
    public void cancel() {
        cancelled = true;
        CompletableFuture<?> future = running;
        if (future != null) {
            future.cancel(false);
        }
    }

    /** Forgets a {@link #cancel}: what the user types next has not been cancelled. */
    public void uncancel() {
        cancelled = false;
    }

    /** A new line begins: the options of the last one do not hold any more. */
    public void begin() {
        settings = base;
        console.color(base.output().color());
    }

    public boolean isCancelled() {
        return cancelled;
    }

    /** Thrown where a command waits when it is cancelled. */
    public static final class Cancelled extends RuntimeException {
        Cancelled() {
            super("Cancelled.", null, false, false);
        }
    }

    /** Names the write that is sent and not answered, for a process that ends now; null if there is none. */
    public String underWay() {
        return underWay;
    }

    public void underWay(String what) {
        underWay = what;
    }

    /** The last answer since the last call; null if there was none. */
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
