package kvctl.cluster.process;

import java.util.OptionalInt;
import java.util.concurrent.TimeUnit;

/** A handle to a node process that the current command started, either directly or through the program host. */
public interface Started {
    long pid();

    /**
     * Waits up to {@code waitMs} for the process to exit and returns its exit code, or empty if it is still running.
     */
    OptionalInt exitCode(long waitMs);

    /** A node process that is a direct child of this JVM. */
    record Child(Process process) implements Started {
        @Override
        public long pid() {
            return process.pid();
        }

        @Override
        public OptionalInt exitCode(long waitMs) {
            try {
                process.waitFor(waitMs, TimeUnit.MILLISECONDS);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
            return process.isAlive() ? OptionalInt.empty() : OptionalInt.of(process.exitValue());
        }
    }
}
