package kvctl.cluster.process;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.view.Poll;

/**
 * Processes that are stopped where they stand until it is closed. A small shell of its own stops them and lets them go on: it does
 * that as soon as the pipe from here is closed, which the system does however this process ends.
 */
public final class ProcessFreezer implements AutoCloseable {
    private static final String GUARD =
            "trap '' PIPE; kill -s STOP -- \"$@\" 2>/dev/null; echo; read -r end; kill -s CONT -- \"$@\" 2>/dev/null";

    private static final long STEP_MS = 1;

    /** A thread that waits longer than that for the disk has nothing acknowledged that depends on it. */
    private static final long STILL_MS = 2_000;

    private final long startNs = System.nanoTime();
    private final Process guard;

    /** They do nothing any more on return. */
    public ProcessFreezer(List<ProcessRef> processes) throws IOException {
        this(processes, false);
    }

    /** @param areGroups each leads a group of processes, which are all stopped */
    public ProcessFreezer(List<ProcessRef> processes, boolean areGroups) throws IOException {
        if (processes.isEmpty()) {
            guard = null;
            return;
        }
        List<String> words =
                new ArrayList<>(List.of("/bin/sh", "-c", NodeLauncher.SESSION, "sh", "/bin/sh", "-c", GUARD, "sh"));
        processes.forEach(process -> words.add((areGroups ? "-" : "") + process.pid()));
        guard = new ProcessBuilder(words).start();
        try {
            if (guard.getInputStream().read() < 0) {
                throw new IOException("the nodes could not be paused: /bin/sh failed");
            }
            Poll.until(STILL_MS, STEP_MS, () -> processes.stream().allMatch(ProcessRef::isStill));
        } catch (IOException | RuntimeException e) {
            close();
            throw e;
        }
    }

    /** Since they were stopped. */
    public long ms() {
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
