package kvctl.client;

import java.util.function.Predicate;
import kvctl.client.Call.State;
import kvctl.client.RetryPolicy.Action;
import kvctl.protocol.Hello;
import kvctl.protocol.RefusalFact;
import kvctl.protocol.Response;

/**
 * Carries out the decisions of {@link RetryPolicy} for a call that was rejected, lost its connection or got no response in
 * time. It returns the call to its {@link CallDispatcher}, to be sent again, to wait or to fail.
 */
final class CallRetrier {
    private final CallDispatcher dispatcher;
    private final Transport transport;
    private final ClientConfig config;
    private final ConnectionManager connections;
    private final CallRouter router;
    private final SessionManager sessions;
    private final MetadataRefresher metadata;
    private final RetryPolicy retries;

    CallRetrier(
            CallDispatcher dispatcher,
            ConnectionManager connections,
            CallRouter router,
            SessionManager sessions,
            MetadataRefresher metadata,
            RetryPolicy retries) {
        this.dispatcher = dispatcher;
        this.transport = dispatcher.transport;
        this.config = dispatcher.config;
        this.connections = connections;
        this.router = router;
        this.sessions = sessions;
        this.metadata = metadata;
        this.retries = retries;
    }

    void retryAfterDisconnect(Call call) {
        switch (retries.afterDisconnect(call)) {
            case FAIL -> dispatcher.failAsUnavailable(call, transport.nowMs());
            case GIVE_UP -> giveUp(call, transport.nowMs());
            case RETRY_NOW -> {
                call.immediateRetries++;
                dispatcher.route(call);
            }
            default -> backOff(call, transport.nowMs());
        }
    }

    void onRejected(Call.Attempt attempt, Response.Refused refused) {
        Call call = attempt.call;
        NodeLink node = attempt.node;
        long nowMs = transport.nowMs();
        call.outcome.onAttemptRejected(refused.code());
        router.recordResponse(attempt, null, nowMs);
        Action action = retries.afterRejection(attempt, refused, nowMs);
        if (action != Action.NONE && !call.hasGivenUp) {
            call.lastRejectionCode = refused.code();
            call.lastRejection = node.name + ": " + refused.message();
            call.nodeBehindSession = refused.states(RefusalFact.BEHIND_SESSION) ? node.name : null;
        }
        switch (action) {
            case NONE -> {}
            case FAIL -> dispatcher.fail(call, ClientErrors.rejectionError(call, node, refused));
            case GIVE_UP -> giveUp(call, nowMs);
            case FOLLOW_LEADER_HINT -> followLeaderHint(call, node, refused.leaderId(), nowMs);
            case SWITCH_GROUP -> switchGroup(call, node, nowMs);
            case RENEW_SESSION -> renewSession(call, refused.rememberedFromMs());
            case TRY_NEXT_REPLICA -> {
                call.staleReplicaCount++;
                dispatcher.route(call);
            }
            case FORGET_LEADER, RESTART_READ -> {
                call.staleReplicaCount = action == Action.RESTART_READ ? 0 : call.staleReplicaCount;
                connections.invalidateCachedLeader(call.groupId, node);
                backOff(call, nowMs);
            }
            default -> backOff(call, nowMs);
        }
    }

    /**
     * Handles a call that a node would not understand. The call fails only if no other node can answer it, so an older
     * follower, or a leader that the client merely remembers, is no obstacle.
     *
     * @param isLeader whether another node has just named this one as the leader
     */
    void onNodeTooOld(Call call, NodeLink node, boolean isLeader, long nowMs) {
        Response.Refused refused = Hello.refuseOlderNode(node.name);
        boolean isOnlyChoice = call.isPinnedToNode()
                || isLeader && !call.allowsAnyReplica()
                || router.candidatesFor(call).stream().allMatch(each -> each != null && each.isTooOldFor(call.request));
        if (isOnlyChoice && call.pendingAttempts.isEmpty()) {
            dispatcher.fail(call, ClientErrors.conflictError(call, refused));
        } else {
            call.lastRejection = call.lastRejection == null ? refused.message() : call.lastRejection;
            connections.invalidateCachedLeader(call.groupId, node);
            backOff(call, nowMs);
        }
    }

    /** Retries a call whose backoff or failover timeout has passed. A large write moves only to a new leader. */
    void retryDueCall(Call call, long nowMs) {
        NodeLink holder = FlowController.findNodeHoldingLargeWrite(call);
        if (holder != null) {
            call.nextCheckMs = Math.min(call.deadlineMs, nowMs + Math.max(1, config.failoverTimeoutMs() / 2));
            if (holder.lastResponseMs + config.failoverTimeoutMs() <= nowMs) {
                int groupId = call.groupId;
                Predicate<Call> isHeld = each -> holder.equals(FlowController.findNodeHoldingLargeWrite(each));
                metadata.lookUpLeader(groupId, holder, () -> dispatcher.reroute(groupId, isHeld));
            }
            return;
        }
        router.recordSilence(call, nowMs);
        boolean unresponsive = call.state == State.AWAITING_CONNECTION;
        if (unresponsive) {
            connections.markUnresponsive(call.awaitedQueue.node, nowMs);
        }
        for (Call.Attempt attempt : call.pendingAttempts) {
            if (attempt.node.lastResponseMs + config.failoverTimeoutMs() <= nowMs) {
                connections.markUnresponsive(attempt.node, nowMs);
                unresponsive = true;
            }
        }
        if (unresponsive) {
            metadata.refreshMapIfGroupMayHaveChanged(call, nowMs);
        }
        if ((unresponsive || call.wrongGroupCount > 0) && call.state != State.BACKOFF) {
            // The call's group is unresponsive. If the shard is migrating, the other group may be serving it.
            call.useMigrationTarget ^= router.isShardMigrating(call);
        }
        dispatcher.route(call);
    }

    void backOff(Call call, long nowMs) {
        // The other group of a migration may serve the shard, unless this one has only been too busy.
        boolean isBusy =
                call.lastRejectionCode == Response.Code.BUSY || call.lastRejectionCode == Response.Code.EXPIRED;
        call.useMigrationTarget ^= (call.wrongGroupCount > 0 || !isBusy) && router.isShardMigrating(call);
        scheduleRetry(call, nowMs + RetryPolicy.backoffMs(call, transport.random()));
        call.backoffs++;
        if (!isBusy && call.backoffs > RetryPolicy.MAX_BACKOFFS_WITHOUT_REFRESH && !call.isPinnedToNode()) {
            metadata.refreshMapIfGroupMayHaveChanged(call, nowMs);
        }
    }

    void scheduleRetry(Call call, long untilMs) {
        call.immediateRetries = 0;
        dispatcher.await(call, State.BACKOFF, untilMs);
    }

    private void giveUp(Call call, long nowMs) {
        call.hasGivenUp = true;
        if (call.pendingAttempts.isEmpty()) {
            dispatcher.failAsUnavailable(call, nowMs);
        } else {
            dispatcher.await(call, State.SENT, call.deadlineMs);
        }
    }

    private void switchGroup(Call call, NodeLink node, long nowMs) {
        metadata.refreshShardMap(nowMs);
        if (call.lastRejectionCode == Response.Code.NOT_LEADER
                || !connections.isNodeInGroup(call.groupId, node.nodeId)) {
            connections.invalidateCachedLeader(call.groupId, node);
        }
        call.useMigrationTarget ^= router.isShardMigrating(call);
        if (call.wrongGroupCount++ == 0 && router.isShardMigrating(call)) {
            dispatcher.route(call);
        } else {
            scheduleRetry(call, nowMs + RetryPolicy.wrongGroupBackoffMs(call, transport.random()));
        }
    }

    private void followLeaderHint(Call call, NodeLink node, int hint, long nowMs) {
        int groupId = call.groupId;
        boolean leaderChanged = metadata.applyLeaderHint(groupId, node, hint, nowMs);
        NodeLink leader = connections.linkById(connections.cachedLeaderId(groupId));
        if (leader != null && call.request != null && leader.isTooOldFor(call.request)) {
            onNodeTooOld(call, leader, leader.nodeId == hint, nowMs);
        } else if (retries.afterLeaderHint(call, leader, nowMs) == Action.RETRY_NOW) {
            call.immediateRetries++;
            dispatcher.sendWhenConnected(call, leader, nowMs);
        } else {
            backOff(call, nowMs);
        }
        if (leaderChanged && retries.tryRetryOnNewLeader(groupId, nowMs)) {
            dispatcher.reroute(groupId, each -> each.state == State.BACKOFF);
        }
    }

    /**
     * Handles a write whose deduplication session the nodes have evicted. If no other attempt may have been applied,
     * the write is retried with a new request id. Otherwise its outcome is unknown (HAZARDS E4).
     */
    private void renewSession(Call call, long rememberedFromMs) {
        if (call.outcome.resolveExpiredAttempt() && call.future.requestId.trySet(null)) {
            if (sessions.tryReplaceExpiredSession(call, rememberedFromMs)) {
                dispatcher.resumeWaitingWrites(call.session);
            }
            call.session = null;
            call.tag = null;
            call.request = null;
            backOff(call, transport.nowMs());
        } else if (!call.pendingAttempts.isEmpty()) {
            backOff(call, transport.nowMs()); // The other attempts may still be rejected, or report their result.
        } else {
            dispatcher.fail(call, ClientErrors.sessionExpiredError(call));
        }
    }
}
