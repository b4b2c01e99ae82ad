package kvctl.cluster.platform;

import java.io.IOException;
import java.util.Set;
import java.util.function.LongPredicate;

/**
 * A user's command and its descendants, which share kvctl's terminal. The tree must be created just before the command starts, which is assumed to receive all later
 * group signals.
 */
public interface CommandTree extends AutoCloseable {
    /** The role of a command, which determines the processes that belong to its tree. */
    enum Kind {
        /** A program that must not outlive kvctl. It and all its descendants are killed however this JVM exits. */
        SUPERVISED,
        /**
         * A line of the system shell, such as an editor. A descendant that leaves kvctl's session is a daemon or has its
         * own window, and does not belong to the tree. Nothing is killed when this JVM exits.
         */
        SHELL_LINE
    }

    /** Starts the command, whose environment must have the variable that the tree was created with. */
    Process start(ProcessBuilder builder) throws IOException;

    /** Returns whether the command or one of its descendants is still running. */
    boolean isAlive();

    /** Records the current descendants, so that they are still known as orphans that have cleared their environment. */
    void recordDescendants();

    /** Makes {@link #isAlive} and {@link #terminate} disregard the descendants with the given pids. */
    void spare(LongPredicate pids);

    /** Sends a signal such as {@code TERM} to the command alone, except that SIGINT reaches all of a shell line. */
    void signalCommand(String name);

    /** Sends a signal to the process group that the command leads, and returns false if it leads none. */
    boolean signalCommandGroup(String name);

    /** Returns the signals that kvctl's process group has received since the previous call. Not thread-safe. */
    Set<String> takeGroupSignals();

    /** Sends SIGTERM to the command and its descendants. */
    void terminate();

    /** Sends SIGKILL to the command and its descendants. */
    void kill() throws InterruptedException;

    /** Lets the remaining descendants outlive kvctl. */
    void detach();

    /** Kills the supervised processes that are still running unless they have been detached. */
    @Override
    void close();
}
