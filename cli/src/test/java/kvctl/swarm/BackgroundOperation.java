package kvctl.swarm;

import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** The administrative commands and faults that can accompany a load. */
enum BackgroundOperation {
    NONE,
    BACKUP,
    VERIFY,
    EXPORT,
    JOIN,
    LEAVE,
    REPLACE,
    KILL,
    PARTITION,
    SLOW_DISK,
    RESTART_ALL;

    /** The nodes remove a fault themselves, so that it does not last longer if commands start slowly. */
    private static final String FAULT_DURATION = "2s";

    boolean isPossibleIn(Scenario.Layout layout) {
        return switch (this) {
            case REPLACE, KILL, PARTITION -> layout.nodes() >= 3;
            case SLOW_DISK, RESTART_ALL -> !layout.isInMemory();
            case LEAVE -> layout.groups() > 1;
            default -> true;
        };
    }

    /** Returns the nodes that are down for part of the operation. */
    List<String> restartedNodes(List<String> nodes, String target) {
        return this == RESTART_ALL ? nodes : this == REPLACE || this == KILL ? List.of(target) : List.of();
    }

    /** Returns whether the operation is a fault or a membership change, either of which may cause elections. */
    boolean isDisruptive() {
        return this != NONE && !isReadOnly();
    }

    /** Returns whether the fault remains active for some time after its command has returned. */
    boolean outlastsCommand() {
        return this == PARTITION || this == SLOW_DISK;
    }

    /** Returns whether the operation only reads, in which case it is repeated until the load ends. */
    boolean isReadOnly() {
        return this == BACKUP || this == VERIFY || this == EXPORT;
    }

    /**
     * Returns the kvctl commands of the operation, each as a list of arguments.
     *
     * @param target the node to restart
     * @param output the file for a backup or an export
     */
    List<List<String>> commands(List<String> nodes, String target, Path output) {
        return switch (this) {
            case NONE -> List.of();
            case BACKUP -> List.of(List.of("backup", output.toString()));
            case VERIFY -> List.of(List.of("cluster", "verify"));
            case EXPORT -> List.of(List.of("export", "--out", output.toString()));
            case JOIN ->
                List.of(Stream.concat(Stream.of("join", "--wait", "--yes", "joined"), nodes.stream())
                        .toList());
            case LEAVE -> List.of(List.of("leave", "--wait", "--yes", "g1"));
            case REPLACE -> List.of(List.of("node", "replace", target, "--yes", "--wait", "60s"));
            case KILL -> List.of(List.of("kill", target), List.of("start", target, "--wait", "60s"));
            case PARTITION -> List.of(List.of("isolate", "leader:g1", "--for", FAULT_DURATION));
            case SLOW_DISK -> List.of(List.of("disk", "all", "slow", "50ms", "--for", FAULT_DURATION));
            case RESTART_ALL -> List.of(List.of("kill", "all"), List.of("start", "all", "--wait", "60s"));
        };
    }
}
