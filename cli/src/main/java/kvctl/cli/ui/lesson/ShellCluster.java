package kvctl.cli.ui.lesson;

import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import kvctl.cli.core.monitor.ClusterSnapshot;
import kvctl.cli.core.monitor.EntryTexts;
import kvctl.cli.core.monitor.NodePollResult;
import kvctl.cli.core.options.NodeResolver;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.shell.Connection;
import kvctl.cli.core.shell.Position;
import kvctl.cli.core.shell.Runner;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.syntax.Tokenizer;
import kvctl.client.KvException;
import kvctl.client.Replicas;
import kvctl.cluster.view.ClusterView;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.ShardMap;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import org.jline.utils.Signals;

/** A {@link LessonCluster} of real nodes, which it controls by running CLI commands in a shell. */
public final class ShellCluster implements LessonCluster {
    private static final long STEP_MS = 100;

    private final Shell shell;
    private final Runner commands;
    private boolean isTidying;

    /**
     * Wraps a shell, which is closed when this object is closed.
     *
     * @param commands runs commands in that shell
     */
    public ShellCluster(Shell shell, Runner commands) {
        this.shell = shell;
        this.commands = commands;
        shell.apply(shell.settings()
                .withTimeout(Math.max(PATIENCE_MS, shell.settings().requestMs())));
    }

    @Override
    public Ran run(String command, Manner manner) {
        if (manner == Manner.QUIET) {
            shell.errors().mute(true);
            try {
                return into(shell, commands, command);
            } finally {
                shell.errors().mute(false);
            }
        }
        boolean hearsSignals = !shell.isRepl() && shell.console().isProcess(); // The REPL handles Ctrl-C itself.
        Object before = hearsSignals ? Signals.register("INT", shell::cancel) : null;
        try (Shell other = manner == Manner.BY_OTHER ? new Shell(shell.console(), shell.settings()) : null) {
            Ran ran = other == null ? into(shell, commands, command) : into(other, commands.on(other), command);
            if (ran.code() == ExitCode.INTERRUPTED.code()) {
                shell.cancel(); // Some commands handle SIGINT themselves, so propagate the cancellation to the shell.
            }
            return ran;
        } finally {
            if (before != null) {
                Signals.unregister("INT", before);
            }
        }
    }

    private static Ran into(Shell shell, Runner runner, String command) {
        Console console = shell.console();
        ByteArrayOutputStream printed = new ByteArrayOutputStream();
        Console.Target before = console.redirect(new Console.Target(printed, console.outIsTty()));
        Position line = shell.position();
        shell.at(null); // Do not attribute the errors of a lesson's commands to a line of the calling script.
        try {
            List<String> words = new ArrayList<>(List.of("-q"));
            words.addAll(List.of(Tokenizer.split(command).words()));
            shell.errors().takeLast();
            int code = runner.runInside(words.toArray(String[]::new));
            console.flush();
            return new Ran(
                    code,
                    printed.toString(StandardCharsets.UTF_8).stripTrailing(),
                    shell.errors().takeLast());
        } finally {
            shell.at(line);
            console.restore(before);
        }
    }

    @Override
    public ShardMap map() {
        try {
            return shell.connection().newestMap();
        } catch (KvException e) {
            return null;
        }
    }

    @Override
    public ClusterSnapshot look() {
        Connection connection = shell.connection();
        ShardMap map = connection.newestMap();
        Map<Integer, ClusterSnapshot.Seen> seen = new HashMap<>();
        NodePollResult.all(connection, map, id -> map.isOfPrograms() ? 0 : Long.MAX_VALUE, ClusterView.NODE_MS)
                .forEach((place, look) -> {
                    int id = place.nodeId();
                    seen.put(
                            id,
                            look.sight() == null
                                    ? new ClusterSnapshot.Seen("down", null, List.of())
                                    : new ClusterSnapshot.Seen(
                                            "up",
                                            look.sight(),
                                            List.of(),
                                            List.of(),
                                            connection.ask(
                                                    client -> EntryTexts.ask(client, id, LessonAssertion.ENTRIES))));
                });
        return new ClusterSnapshot(connection.target().name(), map, seen, List.of());
    }

    @Override
    public List<FaultStatus> faults() {
        return map() == null ? List.of() : new NodeResolver(shell).faults().inForce();
    }

    @Override
    public String unhealthy() {
        try {
            return shell.connection().view(null).unhealthy();
        } catch (KvException e) {
            return e.getMessage().replaceFirst("\\.$", "");
        }
    }

    @Override
    public boolean await(BooleanSupplier isSo) {
        return shell.poll(shell.settings().requestMs(), STEP_MS, isSo::getAsBoolean);
    }

    @Override
    public synchronized void cancel() {
        if (!isTidying) {
            shell.cancel();
        }
    }

    private synchronized void tidying(boolean is) {
        isTidying = is;
    }

    @Override
    public void requireRelease(List<Integer> nodeIds) {
        try {
            NodePollResult.ofEach(
                    shell.connection(), nodeIds, (client, id) -> Replicas.entryTexts(client, id, 1, PATIENCE_MS));
        } catch (KvException e) {
            throw e.code() == KvException.Code.CONFLICT
                    ? new UserException(ExitCode.CONFLICT, e.getMessage(), "kvctl cluster restart", e)
                    : e;
        }
    }

    @Override
    public void tidy(Runnable steps) {
        tidying(true);
        boolean isCancelled = shell.isCancelled();
        shell.uncancel();
        try {
            if (!shell.connection().target().isDown()) {
                steps.run();
            }
        } catch (KvException | UserException | Shell.Cancelled e) {
            // Ignored: the next lesson repairs whatever is left, and this error must not hide the reason why the lesson
            // ended.
        } finally {
            tidying(false);
            if (isCancelled) {
                shell.cancel();
            }
        }
    }

    @Override
    public void close() {
        shell.close();
    }
}
