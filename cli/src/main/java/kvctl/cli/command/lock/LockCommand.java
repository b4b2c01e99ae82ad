package kvctl.cli.command.lock;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import kvctl.cli.core.child.ChildProcess;
import kvctl.cli.core.child.SignalForwarder;
import kvctl.cli.core.options.DurationConverter;
import kvctl.cli.core.options.TtlOption;
import kvctl.cli.core.shell.ProgramLauncher;
import kvctl.cli.core.shell.Shell;
import kvctl.client.KvClient;
import kvctl.client.KvLock;
import kvctl.cluster.platform.CommandTree;
import kvctl.cluster.view.Time;
import kvctl.ops.ClusterConnection;
import kvctl.ops.output.KeyTextCodec;
import kvctl.protocol.DurationFormat;
import kvctl.protocol.ErrorHint;
import kvctl.text.ExitCode;
import kvctl.text.Suggestion;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/**
 * Implements {@code kvctl lock}, which runs a program while it holds a {@link KvLock}. Because it runs any program, and
 * takes over the standard streams and signals, it is accepted only as the command line of the kvctl process itself.
 */
@Command(
        header = "Run a program while holding a lock (a mutex, like flock), so that only one runs at a time.",
        customSynopsis = "kvctl lock [OPTIONS] NAME -- COMMAND...",
        description = "%nWaits for the lock, runs COMMAND, renews the lock until COMMAND exits, releases it, and"
                + " returns the exit code of COMMAND. COMMAND receives the fencing token in KVCTL_LOCK_TOKEN, and the"
                + " value of the lock's key in KVCTL_LOCK_HOLDER. If the lock cannot be renewed, COMMAND is terminated"
                + " before the lock expires, and the exit code is 6. Run 'lock' from a system shell: it is not"
                + " available in the interactive shell or in kvctl scripts.",
        footer = {
            "  Run a job on one machine at a time:",
            "    kvctl lock report -- ./report.sh",
            "  Skip the job if it is already running somewhere:",
            "    kvctl lock report --wait 0 -- ./report.sh",
            "  Print the fencing token:",
            "    kvctl lock report --ttl 10s -- printenv KVCTL_LOCK_TOKEN"
        })
public final class LockCommand implements Callable<Integer> {
    private static final Suggestion USAGE_HINT = Suggestion.of("lock NAME -- COMMAND");
    private static final String MAY_HAVE_RUN_UNLOCKED = " The command has exited, but may have run without the lock.";
    private static final String HOLDER_VARIABLE = "KVCTL_LOCK_HOLDER";
    private static final long WAITING_NOTE_DELAY_MS = 1_000;

    /** How long before the lock can expire SIGKILL is sent, because sending it takes time too. */
    private static final long KILL_MARGIN_MS = 100;

    private static final int MAX_SIGNAL_NUMBER = 64;

    private final Shell shell;

    @Spec
    private CommandSpec spec;

    @Parameters(index = "0", paramLabel = "NAME", description = "The name of the lock, which is a key.")
    private String name;

    @Parameters(
            index = "1..*",
            paramLabel = "COMMAND",
            description = "The program and its arguments, after --. For a pipeline, use sh -c '...'.")
    private @Nullable List<String> command;

    @Option(
            names = "--ttl",
            paramLabel = "TIME",
            defaultValue = "30s",
            description = "Expire the lock after this time if it is not renewed (default 30s, at least 2s).")
    private String ttl;

    @Option(
            names = "--wait",
            paramLabel = "TIME",
            converter = DurationConverter.class,
            description = "How long to wait for the lock before failing with exit code 7; 0 does not wait. By"
                    + " default, there is no limit.")
    private @Nullable Long waitMs;

    public LockCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    @SuppressWarnings("try") // The lock is closed early, so that the command can report the result of the release.
    public Integer call() throws InterruptedException {
        ProgramLauncher.requireSystemShell(shell, "lock", USAGE_HINT);
        byte[] key = KeyTextCodec.parse(name);
        Duration lockTtl = parseTtl();
        Duration maxWait = Duration.ofMillis(waitMs == null ? Long.MAX_VALUE : waitMs);
        ProgramLauncher launcher = new ProgramLauncher(parseCommand());
        ClusterConnection connection = shell.keyValueConnection();
        try (SignalForwarder signals = new SignalForwarder();
                KvLock lock = connection.client().requestLock(key, lockTtl, maxWait)) {
            // Obtaining this future keeps close() from throwing, so that the command reports a loss in its own words.
            CompletableFuture<Boolean> released = lock.released();
            awaitLockOrSignal(key, lock, signals);
            if (signals.firstExitCode().isDone()) {
                return signals.firstExitCode().join();
            }
            if (isSkippedQuietly(lock)) {
                return ExitCode.CONFLICT.code();
            }
            connection.await(lock.acquired());
            int exitCode = runWhileHeld(key, lock, launcher, signals);
            lock.close();
            checkRelease(key, released);
            return exitCode;
        } catch (IOException e) {
            throw launcher.startError(e);
        }
    }

    /** Returns whether {@code -q --wait 0} has found the lock held, which is routine under cron. */
    private boolean isSkippedQuietly(KvLock lock) {
        Throwable failure = lock.acquired().handle((ignored, thrown) -> thrown).join();
        return failure != null
                && KvClient.failure(failure).structuredHint().kind() == ErrorHint.Kind.WAIT_FOR_HOLDER
                && waitMs != null
                && waitMs == 0
                && shell.settings().isQuiet()
                && !shell.settings().outputFormat().isJson();
    }

    /** Fails if the release has found the lock lost. A failed release does not change the exit code. */
    private void checkRelease(byte[] key, CompletableFuture<Boolean> released) {
        String subject = "The lock " + KeyTextCodec.formatForMessage(key);
        try {
            if (!released.join()) {
                throw new UserException(
                        ExitCode.UNKNOWN_OUTCOME,
                        subject + " has expired, or was deleted or overwritten." + MAY_HAVE_RUN_UNLOCKED,
                        null);
            }
        } catch (CompletionException e) {
            shell.console()
                    .printErr(subject + " could not be released, and may remain held until its TTL has elapsed. "
                            + KvClient.failure(e).getMessage());
        }
    }

    /** Parses the TTL. Zero is left for the lock to reject, because its minimum is higher than that of other keys. */
    private Duration parseTtl() {
        boolean isZero = DurationFormat.parseMsDefaultingToSeconds(ttl.trim()) == 0;
        return isZero ? Duration.ZERO : Duration.ofMillis(TtlOption.parseMs(ttl));
    }

    private List<String> parseCommand() {
        if (command == null || !ProgramLauncher.followsSeparator(spec, command)) {
            throw UserException.usage("'lock' needs one NAME, then --, then the COMMAND to run.", USAGE_HINT);
        }
        return command;
    }

    private void awaitLockOrSignal(byte[] key, KvLock lock, SignalForwarder signals) throws InterruptedException {
        CompletableFuture<?> either = CompletableFuture.anyOf(lock.acquired(), signals.firstExitCode());
        if (!shell.clock().await(either, WAITING_NOTE_DELAY_MS)
                && shell.console().isStderrTty()) {
            shell.output()
                    .printInfo(
                            "Waiting for the lock " + KeyTextCodec.formatForMessage(key) + "; Ctrl-C stops waiting.");
        }
        shell.clock().await(either, Time.FOREVER_MS);
    }

    private int runWhileHeld(byte[] key, KvLock lock, ProgramLauncher launcher, SignalForwarder signals)
            throws InterruptedException, IOException {
        ProcessBuilder command = launcher.newProcessBuilder();
        command.environment().put("KVCTL_LOCK_TOKEN", Long.toString(lock.token()));
        try (ChildProcess child =
                new ChildProcess(signals, CommandTree.Kind.SUPERVISED, HOLDER_VARIABLE, lock.holder())) {
            if (isLost(lock)) {
                throw new UserException(
                        ExitCode.CONFLICT, describeLoss(key, lock) + " The command was not started.", null);
            }
            if (signals.firstExitCode().isDone()) {
                return signals.firstExitCode().join();
            }
            Process process = child.start(command);
            // The timeout also covers a stalled I/O thread, which would report the loss too late.
            child.waitFor(lock.lost(), () -> millisUntilKill(lock));
            boolean wasRunning = process.isAlive();
            if (wasRunning || millisUntilKill(lock) <= 0) {
                child.terminate(() -> millisUntilKill(lock) <= 0);
                String consequence = wasRunning
                        ? " The command was terminated, and its work may be incomplete."
                        : MAY_HAVE_RUN_UNLOCKED;
                throw new UserException(ExitCode.UNKNOWN_OUTCOME, describeLoss(key, lock) + consequence, null);
            }
            finishDescendants(child, process.exitValue(), lock);
            return process.exitValue();
        }
    }

    /** Ends the descendants of a command that a signal has stopped. Any other command may leave a daemon behind. */
    private static void finishDescendants(ChildProcess child, int exitCode, KvLock lock) throws InterruptedException {
        int signalNumber = exitCode - 128;
        if (!child.wasAskedToStop() && (signalNumber < 1 || signalNumber > MAX_SIGNAL_NUMBER)) {
            child.detach();
            return;
        }
        child.awaitSignalledProcesses(() -> isLost(lock));
        child.terminate(() -> millisUntilKill(lock) <= 0);
    }

    private static long millisUntilKill(KvLock lock) {
        return lock.remainingTime().toMillis() - KILL_MARGIN_MS;
    }

    private static boolean isLost(KvLock lock) {
        return lock.lost().isDone() || millisUntilKill(lock) <= 0;
    }

    private static String describeLoss(byte[] key, KvLock lock) {
        return lock.lost().isDone()
                ? lock.lost().join().getMessage()
                : "The lock " + KeyTextCodec.formatForMessage(key) + " could not be renewed in time.";
    }
}
