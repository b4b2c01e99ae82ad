package kvctl.ops;

import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import kvctl.client.KvException;
import kvctl.cluster.view.ClusterState;
import kvctl.ops.diagnosis.Cause;
import kvctl.ops.diagnosis.Diagnosis;
import kvctl.ops.diagnosis.DiagnosisText;
import kvctl.ops.diagnosis.ObstacleFinder;
import kvctl.ops.diagnosis.SevereFaults;
import kvctl.protocol.ShardMap;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import kvctl.text.Words;
import org.jspecify.annotations.Nullable;

/** Waits until a cluster is in a named state, such as {@code healthy} or {@code leader:g1}. */
public final class StateWait {
    private static final String WRITABLE = "writable";
    public static final String HEALTHY = "healthy";
    private static final String MIGRATED = "migrated";
    private static final String READY_PREFIX = "ready:";
    public static final long DEFAULT_TIMEOUT_MS = 30_000;

    private final OperationContext context;
    private final String state;
    private final Consumer<ClusterState> lossCheck;

    /** The shard map from the latest poll, or null before the first poll. */
    private @Nullable ShardMap knownMap;

    /**
     * Creates a wait.
     *
     * @param lossCheck throws if a permanent loss of data rules the state out, which only the nodes' files show
     */
    public StateWait(OperationContext context, String state, Consumer<ClusterState> lossCheck) {
        validateStateArgument(state);
        this.context = context;
        this.state = state;
        this.lossCheck = lossCheck;
    }

    /** Returns once the state is reached, and otherwise fails with {@link ExitCode#EXPECTATION}. */
    public void await(long timeoutMs) {
        ClusterWait wait = new ClusterWait(context, "'" + state + "'", this::findObstacles).limitedTo(timeoutMs);
        String reason = wait.until(() -> findUnmetCondition(wait), Objects::isNull);
        if (reason != null) {
            String period = reason.endsWith(".") ? "" : ".";
            throw wait.failure(
                    ExitCode.EXPECTATION,
                    "Waited " + wait.formatDuration() + " for '" + state + "': " + reason + period);
        }
    }

    /**
     * Polls the cluster once. Returns the reason why the requested state has not been reached yet, or null if it has
     * been reached.
     *
     * @throws UserException if further waiting cannot help
     */
    private @Nullable String findUnmetCondition(ClusterWait wait) {
        long timeoutMs = context.requestTimeoutMs();
        if (context.holdsPrompt()) { // A single request must not keep the prompt for the whole time.
            timeoutMs = Math.min(timeoutMs, Math.max(ClusterState.NODE_TIMEOUT_MS, wait.elapsedMs()));
        }
        try {
            return context.connection().withRequestTimeout(timeoutMs, () -> poll(wait.probeTimeoutMs()));
        } catch (KvException | UserException e) {
            if (e instanceof UserException cli
                    && (cli.code() == ExitCode.USAGE || cli.code() == ExitCode.EXPECTATION)) {
                throw e;
            }
            return e.getMessage();
        }
    }

    private @Nullable String poll(long probeTimeoutMs) {
        if (state.equals(MIGRATED)) {
            return describePendingMigrations();
        } else if (state.equals(WRITABLE)) {
            return describeFailingWrites(context.connection().diagnose(probeTimeoutMs));
        } else if (state.startsWith(READY_PREFIX)) {
            return findNodeNotReadyReason(state.substring(READY_PREFIX.length()));
        }
        ClusterState view = context.connection().fetchClusterState(knownMap, probeTimeoutMs);
        knownMap = view.map();
        String reason = state.equals(HEALTHY) ? view.unhealthyReason() : describeMissingLeader(view, state);
        if (reason != null) {
            lossCheck.accept(view);
        } else if (state.equals(HEALTHY)) {
            return describeFailingRequests(context.connection().diagnose(view));
        }
        return reason;
    }

    private @Nullable String describeFailingWrites(Diagnosis diagnosis) {
        return diagnosis.isWritable() ? null : context.describe(diagnosis).availability();
    }

    private @Nullable String describeFailingRequests(Diagnosis diagnosis) {
        if (diagnosis.servesRequests()) {
            return null;
        }
        List<String> faults = SevereFaults.find(diagnosis).stream()
                .map(DiagnosisText::faultName)
                .toList();
        return faults.isEmpty()
                ? context.describe(diagnosis).availability()
                : "requests may fail because of " + DiagnosisText.list(faults, "and");
    }

    /**
     * Returns the reason why the named node is not ready, or null if it is ready. Queries only that node, because the
     * others may be down.
     */
    private @Nullable String findNodeNotReadyReason(String name) {
        ShardMap map = context.connection().fetchShardMap();
        int nodeId = NodeSelector.requireNode(map, name).nodeId();
        return ClusterState.nodeNotReadyReason(
                context.connection().sendAndAwait(client -> client.admin().statusAsync(nodeId)), map);
    }

    private List<Cause> findObstacles(ObstacleFinder obstacles) {
        ShardMap map = obstacles.diagnosis().servingMap();
        return switch (state) {
            case WRITABLE -> obstacles.ofAcknowledgements();
            case HEALTHY -> {
                List<Cause> causes = obstacles.ofNodes(id -> true);
                yield causes.isEmpty() ? obstacles.ofRequests() : causes;
            }
            case MIGRATED -> obstacles.ofMoves();
            default ->
                state.startsWith(READY_PREFIX)
                        ? obstacles.ofNodes(id -> state.equals(READY_PREFIX + map.nodeName(id)))
                        : obstacles.ofLeader(
                                NodeSelector.resolveGroupOfSelector(map, state).groupId());
        };
    }

    /**
     * Describes the unfinished migrations, or returns null if there are none. Queries the controller directly, because
     * a node's shard map may not include the latest change yet.
     */
    private @Nullable String describePendingMigrations() {
        var response = context.connection().admin().fetchShardConfiguration(0);
        int remaining = response.movesLeft();
        if (remaining == 0) {
            return null;
        }
        return Words.formatCount(remaining, "move") + " of configuration "
                + response.configuration().number() + Words.inflect(remaining, " is", " are") + " not finished";
    }

    private @Nullable String describeMissingLeader(ClusterState view, String leader) {
        ShardMap map = context.connection().fetchServingMap(view);
        ShardMap.Group group = NodeSelector.resolveGroupOfSelector(map, leader);
        return view.leader(group.groupId()) == null ? group.name() + " has no leader" : null;
    }

    private static void validateStateArgument(String state) {
        boolean leader = state.startsWith("leader") && NodeSelector.isRoleSelector(state);
        if (!leader && !List.of(WRITABLE, HEALTHY, MIGRATED).contains(state) && !state.startsWith(READY_PREFIX)) {
            throw UserException.usage(
                    "'" + state + "' is not a state to wait for.",
                    "wait writable, wait healthy, wait migrated or wait leader:g1");
        }
    }
}
