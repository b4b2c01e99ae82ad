package kvctl.cli.lesson;

import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import kvctl.cli.options.Places;
import kvctl.cli.print.Console;
import kvctl.cli.shell.Position;
import kvctl.cli.shell.Runner;
import kvctl.cli.shell.Shell;
import kvctl.cli.words.Tokenizer;
import kvctl.cli.words.Words;
import kvctl.client.KvException;
import kvctl.cluster.SlowMotion;
import kvctl.cluster.view.ClusterView;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import org.jline.utils.Signals;

/** The cluster during a lesson: its commands, its speed, and the way back to a sound state. */
final class Stage {
    /** Slow enough to follow an election, and quick enough to wait for one. */
    static final int WATCHING = 10;

    /** Several elections in slow motion fit into it. */
    private static final long PATIENCE_MS = 45_000;

    private static final long STEP_MS = 100;

    private final Shell shell;
    private final Runner commands;

    /** The slow motion that the teacher has chosen, before the lesson or by a click during it. */
    private int chosen = 1;

    /** The slow motion that was last set or seen. */
    private int known = 1;

    /** @param error null if the command had none */
    record Ran(int code, String printed, UserException error) {
        /** The first line of its error; null if it had none. */
        String problem() {
            return error == null ? null : error.getMessage().lines().findFirst().orElse("");
        }
    }

    Stage(Shell shell, Runner commands) {
        this.shell = shell;
        this.commands = commands;
        shell.apply(shell.settings()
                .withTimeout(Math.max(PATIENCE_MS, shell.settings().requestMs())));
    }

    /** The first thing that is broken, in a few words; null if nothing is. Slow motion breaks nothing. */
    String broken() {
        try {
            ClusterView view = shell.connection().view(null);
            notice(SlowMotion.factor(view.inForce()));
            int faults = (int) view.faults().stream()
                    .filter(id -> !id.equals(SlowMotion.ID))
                    .count();
            return view.isHealthy() && faults > 0 ? Words.count(faults, "fault") + " in force" : view.unhealthy();
        } catch (KvException e) {
            return e.getMessage().replaceFirst("\\.$", "");
        }
    }

    /** False also if no node tells: that is asked again when the cluster is sound. */
    boolean areMovesPaused() {
        try {
            return shell.connection().freshMap().steering().paused();
        } catch (KvException e) {
            return false;
        }
    }

    /** Sets all right, and keeps the teacher's slow motion. */
    void mend() {
        require("mend");
        known = 1;
        slow(chosen);
    }

    /** The teacher's speed, as far as a lesson can wait for it. */
    int usual() {
        notice(SlowMotion.factor(new Places(shell).faults().inForce()));
        return Math.min(chosen, WATCHING);
    }

    void slow(int factor) {
        usual();
        if (factor != known) {
            SlowMotion.set(new Places(shell).faults(), factor);
            known = factor;
        }
    }

    private void notice(int factor) {
        chosen = factor == known ? chosen : factor;
        known = factor;
    }

    /** Waits until the nodes confirm a {@link Claim}. @return false if they don't in time, or the lesson is stopped */
    boolean confirms(String claim, int groupId, BooleanSupplier isStopped) {
        return shell.poll(
                shell.settings().requestMs(),
                STEP_MS,
                () -> isStopped.getAsBoolean() || Claim.isTrue(claim, shell.connection(), groupId));
    }

    /**
     * Runs a command of the lesson. Ctrl-C ends it, as it may wait for long, and the lesson with it; at the prompt it cancels
     * the command in any case.
     *
     * @param isOther it is run by a client that does not know what this one has seen
     */
    Ran run(String command, boolean isOther) {
        boolean hearsSignals = !shell.isRepl() && shell.console().isProcess();
        Object before = hearsSignals ? Signals.register("INT", shell::cancel) : null;
        try (Shell other = isOther ? new Shell(shell.console(), shell.settings()) : null) {
            Ran ran = isOther ? into(other, commands.on(other), command) : into(shell, commands, command);
            if (ran.code() == ExitCode.INTERRUPTED.code()) {
                shell.cancel(); // Some commands listen to the signal themselves.
            }
            return ran;
        } finally {
            if (before != null) {
                Signals.unregister("INT", before);
            }
        }
    }

    /** Runs a command that nobody sees. @throws UserException if it fails */
    void require(String command) {
        Ran ran = quietly(command);
        if (ran.error() != null) {
            throw ran.error();
        }
    }

    /** Undoes the lesson, also after Ctrl-C; a cluster that was shut down meanwhile stays down. */
    void tidy(List<String> undo) {
        boolean isCancelled = shell.isCancelled();
        shell.uncancel();
        try {
            if (!shell.connection().target().isDown()) {
                usual();
                quietly("mend");
                known = 1;
                undo.forEach(this::quietly);
                slow(chosen);
            }
        } catch (KvException | UserException | Shell.Cancelled e) {
            // The next lesson sets right what is left, and the reason why this one ended matters more.
        } finally {
            if (isCancelled) {
                shell.cancel();
            }
        }
    }

    private Ran quietly(String command) {
        shell.errors().mute(true);
        try {
            return into(shell, commands, command);
        } finally {
            shell.errors().mute(false);
        }
    }

    private static Ran into(Shell shell, Runner runner, String command) {
        Console console = shell.console();
        ByteArrayOutputStream printed = new ByteArrayOutputStream();
        Console.Target before = console.redirect(new Console.Target(printed, console.outIsTty()));
        Position line = shell.position();
        shell.at(null); // Errors that a lesson shows are not those of its script.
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
}
