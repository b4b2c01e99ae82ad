package kvctl.client;

import java.util.Map;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import kvctl.protocol.RefusalFact;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether and when a call is tried again after a rejection, a lost connection or a change of the shard map. It
 * is confined to the transport's event loop.
 */
final class RetryPolicy {
    /** The action that the dispatcher takes for a call. */
    enum Action {
        /** Leaves the call as it is. */
        NONE,
        /** Fails the call with the rejection or the connection's problem. */
        FAIL,
        /** Sends no further attempt, and fails the write once the pending ones have shown its outcome. */
        GIVE_UP,
        RETRY_NOW,
        BACK_OFF,
        /** Forgets that the node leads the group, and backs off. */
        FORGET_LEADER,
        FOLLOW_LEADER_HINT,
        /** Tries the other group of the shard's migration: the first time immediately, and then after short delays. */
        SWITCH_GROUP,
        /** Sends a read to the next replica immediately, or to the leader once all replicas were too stale. */
        TRY_NEXT_REPLICA,
        /** Starts another round through the replicas after a backoff. */
        RESTART_READ,
        RENEW_SESSION,
        FOLLOW_NEW_OWNER,
        FOLLOW_NEW_TARGET
    }

    /**
     * After this many backoffs, a call also asks the nodes outside its group for the leader. During a replica move, the
     * map lists the desired members, which may not know the present ones.
     */
    static final int MAX_BACKOFFS_WITHOUT_REFRESH = 6;

    private static final int MAX_IMMEDIATE_RETRIES = 3;

    /**
     * The minimum interval between resending a group's waiting calls because of a new leader hint. Without it, two
     * nodes with conflicting hints would cause a retry storm.
     */
    private static final long MIN_LEADER_RETRY_INTERVAL_MS = 20;

    private final ClientConfig config;
    private final ConnectionManager connections;
    private final CallRouter router;
    private final Map<Integer, Long> lastLeaderRetryMs = new TreeMap<>();

    RetryPolicy(ClientConfig config, ConnectionManager connections, CallRouter router) {
        this.config = config;
        this.connections = connections;
        this.router = router;
    }

    Action afterRejection(Call.Attempt attempt, Response.Refused refused, long nowMs) {
        Call call = attempt.call;
        Response.Code code = refused.code();
        if (call.hasGivenUp) {
            return Action.GIVE_UP;
        }
        if (attempt.groupId != call.groupId && code != Response.Code.SESSION_EXPIRED) {
            return Action.NONE; // The call has been rerouted to another group and awaits that group's response.
        }
        if (call.isPinnedToNode() && call.isExtended && code == Response.Code.EXPIRED) {
            return Action.BACK_OFF;
        }
        if (call.isPinnedToNode()) {
            boolean isTransient =
                    code == Response.Code.TOO_OLD || code == Response.Code.NOT_LEADER || code == Response.Code.BUSY;
            return call.reads != null && isTransient && !call.isReadProbe ? Action.BACK_OFF : Action.FAIL;
        }
        return switch (code) {
            case BAD_REQUEST, FORBIDDEN, CONFLICT -> Action.FAIL;
            case NOT_LEADER ->
                namesMigrationTarget(call, refused.leaderId()) ? Action.SWITCH_GROUP : Action.FOLLOW_LEADER_HINT;
            case SESSION_EXPIRED -> Action.RENEW_SESSION;
            case WRONG_GROUP -> Action.SWITCH_GROUP;
            case TOO_OLD ->
                call.allowsAnyReplica() && !router.areAllReplicasTooStale(call)
                        ? Action.TRY_NEXT_REPLICA
                        : Action.RESTART_READ;
            case LOST_LEADERSHIP -> call.targetsExternalProgram ? Action.FAIL : Action.FORGET_LEADER;
            case STOPPING -> Action.FORGET_LEADER;
            case BUSY, EXPIRED -> {
                long durationMs = nowMs - attempt.sentMs;
                boolean isCostlyToRepeat =
                        call.largeBytes > 0 || call.isWrite && durationMs >= config.failoverTimeoutMs();
                // The wait at a leader that names its successor does not predict that of the next attempt.
                boolean isOverloaded = refused.leaderId() == 0 || refused.states(RefusalFact.QUEUE_FULL);
                if (isCostlyToRepeat && isOverloaded && FlowController.isTooLateToSend(call, durationMs, nowMs)) {
                    yield Action.GIVE_UP;
                }
                // A node whose loop is stalled does not notice that it has been replaced (HAZARDS M17).
                boolean mayBeStalled = attempt.node.queueFullSinceMs <= nowMs - config.failoverTimeoutMs();
                yield mayBeStalled ? Action.FORGET_LEADER : Action.BACK_OFF;
            }
        };
    }

    /** Returns whether a leader hint comes from a node that knows that the migration's target already serves the shard. */
    private boolean namesMigrationTarget(Call call, int hint) {
        ShardMap.Group target = call.shardId < 0 ? null : connections.shardMap().taker(call.shardId);
        return target != null && target.nodeIds().contains(hint) && !connections.isNodeInGroup(call.groupId, hint);
    }

    Action afterLeaderHint(Call call, @Nullable NodeLink leader, long nowMs) {
        boolean isUsable = CallRouter.isNodeHealthy(leader, nowMs) && !call.hasPendingAttemptOnNode(leader);
        return isUsable && call.immediateRetries < MAX_IMMEDIATE_RETRIES ? Action.RETRY_NOW : Action.BACK_OFF;
    }

    Action afterDisconnect(Call call) {
        if (call.isPinnedToNode() || call.hasGivenUp) {
            return call.isPinnedToNode() ? Action.FAIL : Action.GIVE_UP;
        }
        return call.immediateRetries < MAX_IMMEDIATE_RETRIES ? Action.RETRY_NOW : Action.BACK_OFF;
    }

    Action afterMapChange(Call call, ShardMap previous) {
        ShardMap map = connections.shardMap();
        if (map.shardGroups()[call.shardId] != previous.shardGroups()[call.shardId]) {
            return Action.FOLLOW_NEW_OWNER;
        }
        boolean seeksGroup =
                call.state == Call.State.BACKOFF && (call.wrongGroupCount > 0 || call.groupId == Call.NO_OWNER);
        return seeksGroup && map.movingTo()[call.shardId] != previous.movingTo()[call.shardId]
                ? Action.FOLLOW_NEW_TARGET
                : Action.NONE;
    }

    /** Returns whether a group's calls may stop backing off now because of a new leader, and records it if so. */
    boolean tryRetryOnNewLeader(int groupId, long nowMs) {
        lastLeaderRetryMs.values().removeIf(lastMs -> nowMs >= lastMs + MIN_LEADER_RETRY_INTERVAL_MS);
        return lastLeaderRetryMs.putIfAbsent(groupId, nowMs) == null;
    }

    static long backoffMs(Call call, RandomGenerator random) {
        int doublings = Math.min(call.backoffs / 2, 10);
        long waitMs = Math.min(ClientConfig.MAX_BACKOFF_MS, ClientConfig.INITIAL_BACKOFF_MS << doublings);
        // Wait 0.5 to 1.5 times the delay, so that calls that failed together do not retry together (HAZARDS A4).
        return waitMs / 2 + random.nextLong(waitMs + 1);
    }

    static long wrongGroupBackoffMs(Call call, RandomGenerator random) {
        long waitMs = Math.min(
                ClientConfig.MAX_WRONG_GROUP_BACKOFF_MS,
                ClientConfig.INITIAL_WRONG_GROUP_BACKOFF_MS << Math.min(call.wrongGroupCount - 1, 10));
        return waitMs / 2 + random.nextLong(waitMs / 2 + 1);
    }
}
