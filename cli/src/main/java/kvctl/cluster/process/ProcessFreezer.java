package kvctl.cluster.process;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.view.Poll;
import org.jspecify.annotations.Nullable;

/**
 * Keeps processes suspended (SIGSTOP) until it is closed. A helper shell suspends them and resumes them as soon as its
 * pipe from this JVM is closed. The operating system closes that pipe however this JVM exits, so the processes are
 * never left suspended.
 */
public final class ProcessFreezer implements AutoCloseable {
    /** The guard's script. Its first argument is a hyphen to signal process groups, and the others are processes. */
    private static final String GUARD_SCRIPT = ProcessRef.IS_REUSED_FUNCTION + """
            trap '' PIPE
            prefix=$1
            shift
            processes=$*
            send() {
                targets=
                for process in $processes; do is_reused "$process" || targets="$targets $prefix${process%:*}"; done
                kill -s "$1" -- $targets 2>/dev/null
            }
            send STOP
            echo
            read -r end
            send CONT
            """;

    private static final long POLL_INTERVAL_MS = 1;

    /**
     * How long to wait for all threads to stop. It is safe to continue without a thread that is blocked on disk I/O for
     * longer, because nothing that depends on that I/O has been acknowledged.
     */
    private static final long SUSPEND_TIMEOUT_MS = 2_000;

    private final long startNs = System.nanoTime();
    private final @Nullable Process guard;

    /** Suspends the processes and waits until their threads have stopped. */
    public ProcessFreezer(List<ProcessRef> processes) throws IOException {
        this(processes, false);
    }

    /**
     * Suspends the processes or process groups and waits until the given processes have stopped.
     *
     * @param areGroups true if each process leads a process group, all of whose members are to be suspended
     */
    public ProcessFreezer(List<ProcessRef> processes, boolean areGroups) throws IOException {
        if (processes.isEmpty()) {
            guard = null;
            return;
        }
        List<String> args = new ArrayList<>(
                List.of("/bin/sh", "-c", NodeLauncher.NEW_SESSION_SCRIPT, "sh", "/bin/sh", "-c", GUARD_SCRIPT, "sh"));
        args.add(areGroups ? "-" : "");
        processes.forEach(process -> args.add(process.toShellArgument()));
        guard = new ProcessBuilder(args).start();
        try {
            if (guard.getInputStream().read() < 0) {
                throw new IOException("the nodes could not be paused: /bin/sh failed");
            }
            Poll.until(
                    SUSPEND_TIMEOUT_MS,
                    POLL_INTERVAL_MS,
                    () -> processes.stream().allMatch(ProcessRef::isStill));
        } catch (IOException | RuntimeException e) {
            close();
            throw e;
        }
    }

    /** Returns the time since the processes were suspended, in milliseconds. */
    public long frozenDurationMs() {
        return TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNs);
    }

    @Override
    public void close() throws IOException {
        if (guard == null) {
            return;
        }
        guard.getOutputStream().close();
        try {
            guard.waitFor();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
