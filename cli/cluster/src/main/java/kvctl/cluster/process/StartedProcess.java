package kvctl.cluster.process;

import java.util.OptionalInt;
import java.util.concurrent.TimeUnit;

/** A handle to a node process that the current command started, either directly or through the program host. */
public interface StartedProcess {
    long pid();

    /**
     * Waits up to {@code waitMs} for the process to exit and returns its exit code, or empty if it is still running.
     */
    OptionalInt awaitExitCode(long waitMs);

    /** A node whose exit code is that of a child process of this JVM. */
    record ChildProcess(long pid, Process process) implements StartedProcess {

        @Override
        public OptionalInt awaitExitCode(long waitMs) {
            try {
                process.waitFor(waitMs, TimeUnit.MILLISECONDS);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
            return process.isAlive() ? OptionalInt.empty() : OptionalInt.of(process.exitValue());
        }
    }
}
