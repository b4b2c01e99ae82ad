package kvctl.cluster.local;

import java.util.ArrayList;
import java.util.List;
import java.util.Properties;

/**
 * The record in a node's run file: the node's most recent process and the state changes that commands requested for it.
 *
 * @param process the node's most recent process
 * @param state the state that the last command requested: running, paused, stopped or killed
 * @param sinceMs the time of that request, in milliseconds since the epoch
 * @param before the earlier state changes, oldest first
 */
public record NodeRun(ProcessRef process, State state, long sinceMs, List<Change> before) {
    private static final int MAX_HISTORY_SIZE = 20;

    /** A state change that a command requested, with its time in milliseconds since the epoch. */
    public record Change(State state, long atMs) {}

    public NodeRun(ProcessRef process, State state, long sinceMs) {
        this(process, state, sinceMs, List.of());
    }

    /** The state of a node's process, as shown to users. */
    public enum State {
        RUNNING,
        PAUSED,
        /** The node was shut down gracefully by a kvctl command. */
        STOPPED,
        /** A command killed the node with SIGKILL. */
        KILLED,
        /** The node's process exited although no command requested it. */
        DIED,
        /** The node has never been started. */
        NEW;

        /** Returns the name of the state in lower case, as it is displayed and stored. */
        public String text() {
            return name().toLowerCase(java.util.Locale.ROOT);
        }

        /** Returns true if the node has a process in this state, that is, if it is running or paused. */
        public boolean alive() {
            return this == RUNNING || this == PAUSED;
        }
    }

    /**
     * Returns the node's current state, which is the recorded state reconciled with the actual state of the process.
     */
    public State now() {
        return switch (process.life()) {
            case RUNNING -> State.RUNNING;
            case PAUSED -> State.PAUSED;
            case GONE -> state.alive() ? State.DIED : state;
        };
    }

    public NodeRun with(State newState, long nowMs) {
        return with(process, newState, nowMs);
    }

    /**
     * Returns a copy with a new process and state. The previous state is appended to the history, whose length is
     * limited.
     */
    public NodeRun with(ProcessRef newProcess, State newState, long nowMs) {
        List<Change> history = changes();
        return new NodeRun(
                newProcess,
                newState,
                nowMs,
                history.subList(Math.max(0, history.size() - MAX_HISTORY_SIZE), history.size()));
    }

    /** Returns the state changes that commands requested, oldest first, including the latest one. */
    public List<Change> changes() {
        List<Change> history = new ArrayList<>(before);
        history.add(new Change(state, sinceMs));
        return history;
    }

    Properties toProperties() {
        Properties properties = ClusterDir.processToProperties(process);
        properties.setProperty("state", state.text());
        properties.setProperty("since_ms", Long.toString(sinceMs));
        for (int i = 0; i < before.size(); i++) {
            properties.setProperty("before." + i, before.get(i).state.text() + " " + before.get(i).atMs);
        }
        return properties;
    }

    /**
     * Parses the properties of a node's run file.
     *
     * @throws RuntimeException if a field is missing or malformed
     */
    static NodeRun fromProperties(Properties properties) {
        List<Change> before = new ArrayList<>();
        for (String each; (each = properties.getProperty("before." + before.size())) != null; ) {
            int space = each.indexOf(' ');
            before.add(new Change(parseState(each.substring(0, space)), Long.parseLong(each.substring(space + 1))));
        }
        return new NodeRun(
                ClusterDir.processFromProperties(properties),
                parseState(properties.getProperty("state")),
                Long.parseLong(properties.getProperty("since_ms")),
                before);
    }

    private static State parseState(String text) {
        return State.valueOf(text.toUpperCase(java.util.Locale.ROOT));
    }
}
