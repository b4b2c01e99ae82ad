package kvctl.cli.command.node;

import java.util.ArrayList;
import java.util.List;
import kvctl.cluster.local.NodeRun;
import org.jspecify.annotations.Nullable;

/**
 * An action that a command can perform on a node's process, such as kill, start or pause. Each constant's name in lower
 * case is the name of its command.
 */
enum ProcessAction {
    /**
     * Sends SIGKILL. This simulates a process crash, not a power failure: writes that have not been synced survive in
     * the operating system's page cache.
     */
    KILL("Kill nodes at once (SIGKILL), as in a process crash.", "killed"),
    /** Sends SIGTERM, followed by SIGKILL if the process does not exit in time. */
    STOP("Stop nodes cleanly; after 10 seconds they are killed.", "stopped"),
    /** Starts a new process with the node's existing data directory and port. */
    START("Start nodes that are not running, keeping their data.", "started"),
    /** Stops the process if it is running, and then starts a new one. */
    RESTART("Restart nodes cleanly, one after the other.", "restarted"),
    /** Suspends the process with SIGSTOP. */
    PAUSE("Pause nodes (SIGSTOP): they stay connected but do not respond.", "paused"),
    /** Resumes a suspended process with SIGCONT. */
    RESUME("Resume paused nodes (SIGCONT).", "resumed");

    private final String header;
    private final String pastTense;

    ProcessAction(String header, String pastTense) {
        this.header = header;
        this.pastTense = pastTense;
    }

    String commandName() {
        return name().toLowerCase(java.util.Locale.ROOT);
    }

    String helpSummary() {
        return header;
    }

    /** Returns the past tense of the action, such as "killed", for the command's output. */
    String pastTense() {
        return pastTense;
    }

    boolean wouldChangeState(NodeRun.State state) {
        return switch (this) {
            case KILL, STOP -> state.alive();
            case START -> !state.alive();
            case RESTART -> true;
            case PAUSE -> state == NodeRun.State.RUNNING;
            case RESUME -> state == NodeRun.State.PAUSED;
        };
    }

    /** Returns whether a node in the given state is already in the state that this action produces. */
    boolean isTargetState(NodeRun.State state) {
        return switch (this) {
            case KILL, STOP -> !state.alive();
            case START, RESUME -> state == NodeRun.State.RUNNING;
            case PAUSE -> state == NodeRun.State.PAUSED;
            case RESTART -> false;
        };
    }

    /**
     * Returns whether this action takes a working node out of service, either temporarily or until the action is
     * undone.
     */
    boolean isDisruptive() {
        return this == KILL || this == STOP || this == PAUSE || this == RESTART;
    }

    /** Returns the action that undoes this one, or null if there is none. */
    @Nullable
    ProcessAction inverse() {
        return switch (this) {
            case KILL, STOP -> START;
            case PAUSE -> RESUME;
            case START, RESTART, RESUME -> null;
        };
    }

    List<String> helpExamples() {
        String verb = header.substring(0, header.indexOf(' '));
        List<String> lines = new ArrayList<>(List.of("  " + verb + " one node:", "    kvctl " + commandName() + " n2"));
        if (isDisruptive()) {
            lines.addAll(List.of(
                    "  " + verb + " the leader of a group:",
                    "    kvctl " + commandName() + " leader:g1",
                    "  " + verb + " the leader of the group that stores a key:",
                    "    kvctl " + commandName() + " leader-of:city"));
        }
        lines.addAll(List.of("  " + verb + " all nodes:", "    kvctl " + commandName() + " all"));
        return lines;
    }
}
