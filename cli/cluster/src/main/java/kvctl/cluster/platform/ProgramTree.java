package kvctl.cluster.platform;

import java.io.IOException;

/** The processes of one run of an external program. They are killed however this JVM exits. Thread-safe. */
public interface ProgramTree {
    long EXIT_TIMEOUT_NS = 5_000_000_000L;
    long POLL_INTERVAL_NS = 1_000_000;

    Process root();

    /** Suspends the known processes and the process groups that they lead. */
    void pause() throws IOException;

    /** Resumes the known processes and the process groups that they lead. */
    void resume() throws IOException;

    /** Kills all processes, without waiting for them to exit. */
    void kill();

    /** Searches for new processes of the tree, and forgets those that no longer exist. */
    void refresh();

    /** Kills all processes, and waits for a limited time until they have exited. */
    void close() throws IOException, InterruptedException;
}
