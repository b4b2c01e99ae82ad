package kvctl.cluster.process;

import java.io.IOException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.platform.Platform;
import kvctl.cluster.view.Poll;
import org.jspecify.annotations.Nullable;

/**
 * Keeps processes suspended (SIGSTOP) until it is closed. A helper process suspends them and resumes them as soon as its
 * pipe from this JVM is closed. The operating system closes that pipe however this JVM exits, so the processes are
 * never left suspended.
 */
public final class ProcessFreezer implements AutoCloseable {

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
        guard = Platform.CURRENT.startSuspender(
                processes.stream().map(ProcessRef::id).toList(), areGroups);
        try {
            if (guard.getInputStream().read() < 0) {
                throw new IOException("the nodes could not be paused: the helper process has exited");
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
