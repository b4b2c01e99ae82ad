package kvctl.ops;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntPredicate;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import kvctl.client.AdminClient;
import kvctl.client.KvException;
import kvctl.cluster.view.ClusterState;
import kvctl.cluster.view.Poll;
import kvctl.protocol.Change;
import kvctl.protocol.Configuration;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.text.ExitCode;
import kvctl.text.Suggestion;
import kvctl.text.Text;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/** Changes a cluster's configuration and leaders, and waits until such changes have taken effect. */
public final class ClusterAdmin {
    private static final long POLL_INTERVAL_MS = 20;

    /**
     * How long to wait before retrying a leadership transfer. A transfer takes a few milliseconds, so after this time
     * the target node was either not ready or lost the election.
     */
    private static final long TRANSFER_RETRY_MS = 1_000;

    private final OperationContext context;
    private final ClusterConnection connection;

    ClusterAdmin(OperationContext context, ClusterConnection connection) {
        this.context = context;
        this.connection = connection;
    }

    /**
     * Returns the nodes that must get no replicas in a rebalance: the given ones, and those that do not respond and
     * have none now. Reports the names of the latter.
     */
    public List<Integer> addEmptyUnresponsiveNodes(List<Integer> excludedNodeIds) {
        ShardMap current = connection.fetchShardMap();
        List<Integer> emptyIds = current.nodes().stream()
                .map(ShardMap.Node::nodeId)
                .filter(id -> !excludedNodeIds.contains(id)
                        && current.groups().stream()
                                .noneMatch(group -> group.nodeIds().contains(id)))
                .toList();
        List<Integer> nodeIds = new ArrayList<>(excludedNodeIds);
        if (!emptyIds.isEmpty()) {
            for (ClusterState.Node node :
                    connection.fetchClusterStateWithFullTimeout().nodes()) {
                if (!node.isUp() && emptyIds.contains(node.info().nodeId())) {
                    nodeIds.add(node.info().nodeId());
                    context.listener().note(node.info().name() + " does not respond, so it gets no replicas.");
                }
            }
        }
        return nodeIds;
    }

    /**
     * Makes one attempt to transfer the leadership of a group to a node. Writes block during a
     * transfer, so none is requested while the target node does not respond.
     *
     * @param probeTimeoutMs how long each node has to report its status
     * @return false if the node is not the leader when the timeout expires
     */
    public boolean tryTransferLeadership(ShardMap.Group group, int nodeId, long timeoutMs, long probeTimeoutMs) {
        ClusterState view = connection.fetchClusterState(connection.shardMap(), probeTimeoutMs);
        if (view.leaderId(group.groupId()) == nodeId || !view.node(nodeId).isUp()) {
            return view.leaderId(group.groupId()) == nodeId;
        }
        try {
            connection.sendAndAwait(client -> client.admin().transferLeadershipAsync(group.groupId(), nodeId));
        } catch (KvException e) {
            if (!e.code().retryable()) {
                throw e;
            }
        }
        long retryAfterMs = Math.min(timeoutMs, TRANSFER_RETRY_MS);
        return awaitLeader(connection.shardMap(), group.groupId(), id -> id == nodeId, retryAfterMs) != null;
    }

    /** Waits until a node accepted by {@code isWanted} leads the group, and returns that node, or null on timeout. */
    public ClusterState.@Nullable Node awaitLeader(ShardMap known, int groupId, IntPredicate isWanted, long timeoutMs) {
        LongSupplier probeTimeoutMs = Poll.probeTimeouts(context.clock(), ClusterState.NODE_TIMEOUT_MS, timeoutMs);
        return context.cancellation()
                .pollUntil(
                        context.deadlineIn(timeoutMs),
                        POLL_INTERVAL_MS,
                        () -> {
                            ClusterState.Node leader = connection
                                    .fetchClusterState(known, probeTimeoutMs.getAsLong())
                                    .leader(groupId);
                            return leader != null && isWanted.test(leader.info().nodeId()) ? leader : null;
                        },
                        Objects::nonNull);
    }

    /**
     * Fetches the configuration with the given number from the controller, or the latest configuration if the number is
     * 0.
     */
    public Response.ConfigurationReply fetchShardConfiguration(long number) {
        return awaitController(admin().configurationAsync(number));
    }

    public Configuration fetchLatestConfiguration() {
        return fetchShardConfiguration(0).configuration();
    }

    /**
     * Counts the moves of replicas, and of the shards that the latest change has reassigned. Returns 1 while the
     * controller is unavailable, because its own replicas may be migrating.
     */
    public int countPendingMigrations() {
        try {
            Response.ConfigurationReply latest = fetchShardConfiguration(0);
            long number = latest.configuration().number();
            // An earlier configuration reports only its shards, for which a later change of replicas need not wait.
            return latest.movesLeft() == 0 || number == 1
                    ? latest.movesLeft()
                    : latest.movesLeft() - fetchShardConfiguration(number - 1).movesLeft();
        } catch (KvException e) {
            if (e.code().retryable()) {
                return 1;
            }
            throw e;
        }
    }

    /** Performs a dry run of a change to the cluster's configuration and returns what the change would do. */
    public Response.Reconfigured planReconfiguration(Change change, long expectedNumber) {
        return callWithConflictAsUserError(
                () -> awaitController(admin().reconfigureAsync(change, expectedNumber, true)));
    }

    /** Applies a change to the cluster's configuration of nodes, groups and shards. */
    public Response.Reconfigured reconfigure(String description, Change change, long expectedNumber) {
        // Invalidate the cached shard map, because the configuration change may add or remove nodes and groups.
        connection.invalidateShardMap();
        Response.Reconfigured result = callWithConflictAsUserError(() -> runTrackingInFlightWrite(
                description,
                Suggestion.of("query"),
                () -> awaitController(admin().reconfigureAsync(change, expectedNumber, false))));
        context.listener().changeCommitted();
        return result;
    }

    private Response.Reconfigured callWithConflictAsUserError(Supplier<Response.Reconfigured> change) {
        try {
            return change.get();
        } catch (KvException e) {
            if (e.code() == KvException.Code.CONFLICT) {
                throw new UserException(
                        ExitCode.CONFLICT,
                        e.explanation(),
                        Text.of(Suggestion.of("query"), "; ", Suggestion.of("migrations")),
                        e);
            }
            throw e;
        }
    }

    /** Starts to cancel the migrations that are in progress in the configuration with the given number. */
    public void cancelMigrations(long number) {
        connection.invalidateShardMap();
        runTrackingInFlightWrite(
                "migrate cancel",
                Suggestion.of("migrations"),
                () -> awaitController(admin().cancelMigrationsAsync(number)));
        context.listener().changeCommitted();
    }

    /** Changes the migration settings in the controller. */
    public void updateMigrationSettings(String description, Request.SetMigrationSettings settings) {
        runTrackingInFlightWrite(
                description,
                Suggestion.of("migrations"),
                () -> awaitController(admin().updateMigrationSettingsAsync(settings)));
    }

    /**
     * Waits for a shard map that reflects the controller's latest configuration, which reaches the other nodes with a
     * short delay.
     *
     * @param timeoutMs the time after which the latest map that the nodes have is returned instead
     */
    public ShardMap awaitLatestShardMap(long timeoutMs) {
        return awaitShardMap(fetchLatestConfiguration().number(), timeoutMs);
    }

    ShardMap awaitShardMap(long number, long timeoutMs) {
        Predicate<ShardMap> isCurrent = map -> map.number() >= number;
        return context.cancellation()
                .pollUntil(
                        context.deadlineIn(timeoutMs),
                        POLL_INTERVAL_MS,
                        () -> connection.fetchShardMap(isCurrent),
                        isCurrent);
    }

    private AdminClient admin() {
        return connection.client().admin();
    }

    private <T> T awaitController(CompletableFuture<T> future) {
        return connection.await(future, FailedRequest.CONTROLLER);
    }

    private <T> T runTrackingInFlightWrite(String description, CharSequence hint, Supplier<T> operation) {
        context.cancellation().setInFlightWrite(description);
        try {
            return operation.get();
        } catch (CancelledException e) {
            throw context.cancellation().cancelledWriteError(description, hint, e);
        } finally {
            context.cancellation().setInFlightWrite(null);
        }
    }
}
