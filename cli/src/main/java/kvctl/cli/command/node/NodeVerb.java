package kvctl.cli.command.node;

import java.util.ArrayList;
import java.util.List;
import kvctl.cluster.local.NodeRun;

/** What can be done to a node's process. */
enum NodeVerb {
    /** SIGKILL. */
    KILL("Kill nodes at once (SIGKILL), as a power cut would.", "killed"),
    /** SIGTERM, then SIGKILL. */
    STOP("Stop nodes cleanly; after 10 seconds they are killed.", "stopped"),
    /** A new process on the same data and port. */
    START("Start nodes that are not running, with their data.", "started"),
    /** Stop if it runs, then start. */
    RESTART("Restart nodes cleanly, one after the other.", "restarted"),
    /** SIGSTOP. */
    PAUSE("Pause nodes (SIGSTOP): they stay connected but do not respond.", "paused"),
    /** SIGCONT. */
    RESUME("Resume paused nodes (SIGCONT).", "resumed");

    private final String header;
    private final String done;

    NodeVerb(String header, String done) {
        this.header = header;
        this.done = done;
    }

    String word() {
        return name().toLowerCase(java.util.Locale.ROOT);
    }

    String header() {
        return header;
    }

    /** The word that says it has been done. */
    String done() {
        return done;
    }

    /** It changes something about a node in that state. */
    boolean suits(NodeRun.State state) {
        return switch (this) {
            case KILL, STOP -> state.alive();
            case START -> !state.alive();
            case RESTART -> true;
            case PAUSE -> state == NodeRun.State.RUNNING;
            case RESUME -> state == NodeRun.State.PAUSED;
        };
    }

    /** A node in that state is as it would be afterwards. */
    boolean isDone(NodeRun.State state) {
        return switch (this) {
            case KILL, STOP -> !state.alive();
            case START, RESUME -> state == NodeRun.State.RUNNING;
            case PAUSE -> state == NodeRun.State.PAUSED;
            case RESTART -> false;
        };
    }

    /** It takes a node that works away, for good or for a moment. */
    boolean interrupts() {
        return this == KILL || this == STOP || this == PAUSE || this == RESTART;
    }

    /** How to undo it, or null. */
    NodeVerb undo() {
        return switch (this) {
            case KILL, STOP -> START;
            case PAUSE -> RESUME;
            case START, RESTART, RESUME -> null;
        };
    }

    List<String> examples() {
        String does = header.substring(0, header.indexOf(' '));
        List<String> lines = new ArrayList<>(List.of("  " + does + " one node:", "    kvctl " + word() + " n2"));
        if (interrupts()) {
            lines.addAll(List.of(
                    "  " + does + " the leader of a group:",
                    "    kvctl " + word() + " leader:g1",
                    "  " + does + " the leader of the group that stores a key:",
                    "    kvctl " + word() + " leader-of:city"));
        }
        lines.addAll(List.of("  " + does + " all nodes:", "    kvctl " + word() + " all"));
        return lines;
    }
}
