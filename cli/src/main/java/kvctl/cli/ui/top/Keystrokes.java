package kvctl.cli.ui.top;

import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.shell.Runner;
import kvctl.cli.core.shell.Settings;
import kvctl.cli.core.shell.Shell;
import kvctl.text.UserException;

/**
 * Runs the commands triggered by key presses in {@code top}. They run one at a time on a background thread, so that the
 * screen keeps updating.
 */
final class Keystrokes implements AutoCloseable {
    private static final long MOMENT_MS = 300;
    private static final int REMEMBERED = 10;

    private final Shell outer;
    private final Runner commands;
    private final Settings settings;
    private final String kvctl;
    private final ExecutorService thread = Executors.newSingleThreadExecutor(Keystrokes::thread);
    private final List<Deed> deeds = new ArrayList<>();
    private volatile Shell running;

    /**
     * The status of a command that was triggered by a key press.
     *
     * @param command the command as it would be typed in a shell
     * @param error the error message, or null if the command has not failed
     */
    record Deed(String command, boolean isDone, String problem) {}

    /**
     * Creates a runner for the commands of one cluster.
     *
     * @param parentShell the shell in which {@code top} is running
     * @param settings the settings that select the cluster
     * @param commandPrefix the start of a shell command that addresses this cluster, such as {@code kvctl -c demo}
     */
    Keystrokes(Shell outer, Runner commands, Settings settings, String kvctl) {
        this.outer = outer;
        this.commands = commands;
        this.settings = settings;
        this.kvctl = kvctl;
    }

    private static Thread thread(Runnable body) {
        Thread thread = new Thread(body, "kvctl-keys");
        thread.setDaemon(true);
        return thread;
    }

    synchronized List<Deed> deeds() {
        return List.copyOf(deeds);
    }

    void run(String... words) {
        String command = kvctl + " " + String.join(" ", words);
        Deed begun = new Deed(command, false, null);
        begin(begun);
        thread.execute(() -> end(begun, new Deed(command, true, problem(words))));
    }

    private synchronized void begin(Deed deed) {
        deeds.add(deed);
        if (deeds.size() > REMEMBERED) {
            deeds.remove(0);
        }
    }

    private synchronized void end(Deed begun, Deed done) {
        // If there are several identical commands, the first one has finished, because they run in order.
        int at = deeds.indexOf(begun);
        if (at >= 0) {
            deeds.set(at, done);
        }
    }

    private String problem(String... words) {
        ByteArrayOutputStream nobody = new ByteArrayOutputStream();
        Console console = Console.caught(nobody, nobody, outer.console().env());
        try (Shell shell = new Shell(console, settings)) {
            running = shell;
            shell.takeInput();
            int code = commands.on(shell).run(words);
            UserException error = shell.errors().takeLast();
            String why = error == null ? "exit code " + code : error.getMessage();
            String hint = error == null || error.hint() == null ? "" : " hint: " + error.hint();
            return code == 0 ? null : why + hint;
        } finally {
            running = null;
        }
    }

    /**
     * Waits for all submitted commands to finish. If the user cancels the wait with Ctrl-C, cancels the commands too.
     */
    @Override
    public void close() {
        thread.shutdown();
        try {
            if (!thread.awaitTermination(MOMENT_MS, TimeUnit.MILLISECONDS)) {
                deeds().stream().filter(deed -> !deed.isDone()).forEach(deed -> outer.note(deed.command() + " ..."));
            }
            while (!thread.isTerminated()) {
                outer.pause(MOMENT_MS / 10);
            }
        } catch (InterruptedException | Shell.Cancelled e) {
            thread.shutdownNow();
            Shell inner = running;
            if (inner != null) {
                inner.cancel();
            }
        }
    }
}
