package kvctl.client;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;

/**
 * Decides whether, when and where a call is tried again after a rejection, a lost connection, a silent node or a change
 * of the shard map. It is confined to the transport's event loop.
 */
final class RetryPolicy {
    /**
     * The minimum interval between resending a group's waiting calls because of a new leader hint. Without it, two
     * nodes with conflicting hints would cause a retry storm.
     */
    private static final long MIN_LEADER_RETRY_INTERVAL_MS = 20;

    private final CallDispatcher dispatcher;
    private final Transport transport;
    private final ClientConfig config;
    private final ConnectionManager connections;
    private final CallRouter router;
    private final SessionManager sessions;
    private final MetadataRefresher metadata;
    private final Map<Integer, Long> lastLeaderRetryMs = new TreeMap<>();

    RetryPolicy(
            CallDispatcher dispatcher,
            Transport transport,
            ClientConfig config,
            ConnectionManager connections,
            SessionManager sessions,
            MetadataRefresher metadata) {
        this.dispatcher = dispatcher;
        this.transport = transport;
        this.config = config;
        this.connections = connections;
        this.router = new CallRouter(connections);
        this.sessions = sessions;
        this.metadata = metadata;
    }

    void backOff(Call call, long nowMs) {
        int doublings = Math.min(call.backoffs++ / 2, 10);
        long waitMs = Math.min(ClientConfig.MAX_BACKOFF_MS, ClientConfig.INITIAL_BACKOFF_MS << doublings);
        if (call.wrongGroupCount > 0) {
            router.switchToOtherMigrationGroup(call);
        }
        // Wait 0.5 to 1.5 times the delay, so that calls that failed together do not retry together (HAZARDS A4).
        scheduleRetry(call, nowMs + waitMs / 2 + transport.random().nextLong(waitMs + 1));
    }

    private void scheduleRetry(Call call, long untilMs) {
        call.immediateRetries = 0;
        dispatcher.transitionToWaitState(call, Call.State.BACKOFF, untilMs);
    }

    void onRejected(Call.Attempt attempt, Response.Refused refused) {
        Call call = attempt.call;
        NodeLink node = attempt.node;
        long nowMs = transport.nowMs();
        call.outcome.onAttemptRejected(refused.code());
        if (call.hasGivenUp) {
            giveUp(call, nowMs);
            return;
        }
        if (attempt.groupId != call.groupId && !refused.code().equals(Response.Code.SESSION_EXPIRED)) {
            return; // The call has been rerouted to another group and awaits that group's response.
        }
        call.lastRejectionCode = refused.code();
        call.lastRejection = node.name + ": " + refused.message();
        if (call.isPinnedToNode()) {
            if (call.reads != null && CallRouter.isTransientRejection(refused.code())) {
                backOff(call, nowMs);
            } else {
                dispatcher.finishCall(call, null, ClientErrors.rejectionError(call, node, refused));
            }
            return;
        }
        if (refused.code() == Response.Code.LOST_LEADERSHIP && call.targetsExternalProgram) {
            dispatcher.finishCall(call, null, ClientErrors.rejectionError(call, node, refused));
            return;
        }
        switch (refused.code()) {
            case BAD_REQUEST, FORBIDDEN, CONFLICT ->
                dispatcher.finishCall(call, null, ClientErrors.rejectionError(call, node, refused));
            case NOT_LEADER -> onNotLeader(call, node, refused.leaderId(), nowMs);
            case SESSION_EXPIRED -> onSessionExpired(call, refused.rememberedFromMs());
            case WRONG_GROUP -> onWrongGroup(call, node, nowMs);
            case TOO_OLD -> onReplicaTooStale(call, node, nowMs);
            case LOST_LEADERSHIP, STOPPING -> {
                connections.invalidateCachedLeader(call.groupId, node);
                backOff(call, nowMs);
            }
            default -> {
                long durationMs = nowMs - attempt.sentMs;
                boolean isCostlyToRepeat =
                        call.largeBytes > 0 || call.isWrite && durationMs >= config.failoverTimeoutMs();
                if (isCostlyToRepeat && FlowController.isTooLateToSend(call, durationMs, nowMs)) {
                    giveUp(call, nowMs);
                } else {
                    backOff(call, nowMs);
                }
            }
        }
    }

    /** Fails a write without another attempt. It first waits for the pending attempts, so that the outcome is known. */
    private void giveUp(Call call, long nowMs) {
        call.hasGivenUp = true;
        if (call.pendingAttempts.isEmpty()) {
            dispatcher.finishCall(call, null, ClientErrors.timeoutOrUnavailableError(call, connections, nowMs));
        } else {
            dispatcher.transitionToWaitState(call, Call.State.SENT, call.deadlineMs);
        }
    }

    /**
     * Handles a WRONG_GROUP rejection, which means that the shard has migrated or is migrating. The other group is
     * tried immediately, and after that the two groups are tried alternately with backoff.
     */
    private void onWrongGroup(Call call, NodeLink node, long nowMs) {
        metadata.refreshShardMap(nowMs);
        if (!connections.isNodeInGroup(call.groupId, node.nodeId)) {
            connections.invalidateCachedLeader(call.groupId, node);
        }
        boolean first = call.wrongGroupCount++ == 0;
        if (router.switchToOtherMigrationGroup(call) && first) {
            dispatcher.route(call);
            return;
        }
        long waitMs = Math.min(
                ClientConfig.MAX_WRONG_GROUP_BACKOFF_MS,
                ClientConfig.INITIAL_WRONG_GROUP_BACKOFF_MS << Math.min(call.wrongGroupCount - 1, 10));
        scheduleRetry(call, nowMs + waitMs / 2 + transport.random().nextLong(waitMs / 2 + 1));
    }

    /**
     * Handles a replica whose data is too stale for a read. The other replicas are tried immediately, then the leader,
     * which has the latest data. If all of them fail, the round starts again after a backoff.
     */
    private void onReplicaTooStale(Call call, NodeLink node, long nowMs) {
        if (call.allowsAnyReplica() && !router.areAllReplicasTooStale(call)) {
            call.staleReplicaCount++;
            dispatcher.route(call);
        } else {
            call.staleReplicaCount = 0;
            connections.invalidateCachedLeader(call.groupId, node);
            backOff(call, nowMs);
        }
    }

    private void onNotLeader(Call call, NodeLink node, int hint, long nowMs) {
        connections.invalidateCachedLeader(call.groupId, node);
        // The leader hint may name a node of a different group, which the responding node believes to own the shard.
        boolean hintIsMember = call.groupId == Call.NO_GROUP || connections.isNodeInGroup(call.groupId, hint);
        if (hint != 0 && !hintIsMember) {
            ShardMap.Group target =
                    call.shardId < 0 ? null : connections.shardMap().taker(call.shardId);
            if (target != null && target.nodeIds().contains(hint)) {
                // The node has replicas of both groups and knows that the migration's target already serves the shard.
                onWrongGroup(call, node, nowMs);
                return;
            }
            metadata.refreshShardMap(nowMs);
        }
        NodeLink hinted = hint == node.nodeId || !hintIsMember ? null : connections.linkById(hint);
        boolean hintIsHealthy = CallRouter.isNodeHealthy(hinted, nowMs);
        boolean leaderIsHealthy =
                CallRouter.isNodeHealthy(connections.linkById(connections.cachedLeaderId(call.groupId)), nowMs);
        // Ignore the hint while the cached leader is healthy. That leader is kept until it reports that it no longer
        // leads.
        boolean leaderChanged = hintIsHealthy && !leaderIsHealthy && connections.updateCachedLeader(call.groupId, hint);
        NodeLink leader = connections.linkById(connections.cachedLeaderId(call.groupId));
        if ((hintIsHealthy || leaderIsHealthy)
                && call.immediateRetries < 3
                && CallRouter.canSendTo(call, leader, nowMs)) {
            call.immediateRetries++;
            dispatcher.sendWhenConnected(call, leader, nowMs);
        } else {
            backOff(call, nowMs);
        }
        if (leaderChanged) {
            retryCallsOnNewLeader(call.groupId, nowMs);
        }
    }

    /** Immediately resends a group's calls that are backing off, because the group has a new leader. */
    private void retryCallsOnNewLeader(int groupId, long nowMs) {
        lastLeaderRetryMs.values().removeIf(lastMs -> nowMs >= lastMs + MIN_LEADER_RETRY_INTERVAL_MS);
        if (lastLeaderRetryMs.putIfAbsent(groupId, nowMs) != null) {
            return;
        }
        for (Call call : dispatcher.activeCalls()) {
            if (call.state == Call.State.BACKOFF && call.groupId == groupId) {
                dispatcher.route(call);
            }
        }
    }

    /**
     * Handles a write whose deduplication session the nodes have evicted. If no other attempt may have been applied,
     * the write is retried with a new request id. Otherwise its outcome is unknown (HAZARDS E4).
     */
    private void onSessionExpired(Call call, long rememberedFromMs) {
        if (call.outcome.resolveExpiredAttempt()) {
            sessions.replaceExpiredSession(call, rememberedFromMs);
            backOff(call, transport.nowMs());
        } else if (!call.pendingAttempts.isEmpty()) {
            backOff(call, transport.nowMs()); // The other attempts may still be rejected, or report their result.
        } else {
            dispatcher.finishCall(call, null, ClientErrors.sessionExpiredError(call));
        }
    }

    /** Reroutes a waiting call to its shard's new owner, or to the target group of the shard's migration. */
    void rerouteAfterMapChange(Call call, ShardMap previous) {
        ShardMap map = connections.shardMap();
        boolean isWaiting = call.state == Call.State.BACKOFF
                || call.state == Call.State.AWAITING_CONNECTION
                || call.state == Call.State.AWAITING_CAPACITY
                || call.state == Call.State.SENT;
        if (map.shardGroups()[call.shardId] != previous.shardGroups()[call.shardId]) {
            call.useMigrationTarget = false;
            call.wrongGroupCount = 0;
        } else if (call.state == Call.State.BACKOFF
                && (call.wrongGroupCount > 0 || call.groupId == Call.NO_OWNER)
                && map.movingTo()[call.shardId] != previous.movingTo()[call.shardId]) {
            call.useMigrationTarget = true;
        } else {
            return;
        }
        if (isWaiting) {
            // An attempt may still be pending at the shard's old owner. The retry has the same request id, so it is
            // safe if both arrive.
            dispatcher.route(call);
        }
    }

    void retryAfterDisconnect(Call call) {
        long nowMs = transport.nowMs();
        if (call.isPinnedToNode()) {
            dispatcher.finishCall(call, null, ClientErrors.timeoutOrUnavailableError(call, connections, nowMs));
        } else if (call.hasGivenUp) {
            giveUp(call, nowMs);
        } else if (call.immediateRetries < 3) {
            call.immediateRetries++;
            dispatcher.route(call);
        } else {
            backOff(call, nowMs);
        }
    }

    /** Fails a call that has reached its deadline, or retries one whose backoff or failover timeout has passed. */
    void processDueCall(Call call, long nowMs) {
        if (call.deadlineMs <= nowMs) {
            List<Call.Attempt> pendingAttempts = List.copyOf(call.pendingAttempts);
            dispatcher.finishCall(
                    call,
                    null,
                    call.state == Call.State.AWAITING_CAPACITY
                            ? ClientErrors.overloadError(call, call.awaitedLink, nowMs)
                            : ClientErrors.timeoutOrUnavailableError(call, connections, nowMs));
            for (Call.Attempt attempt : pendingAttempts) {
                NodeLink node = attempt.node;
                if (node.state == NodeLink.State.OPEN && node.lastResponseMs + config.requestTimeoutMs() <= nowMs) {
                    connections.closeUnresponsiveConnection(node, "did not respond");
                }
            }
            return;
        }
        NodeLink holder = FlowController.findNodeHoldingLargeWrite(call);
        if (holder != null) {
            call.nextCheckMs = Math.min(call.deadlineMs, nowMs + Math.max(1, config.failoverTimeoutMs() / 2));
            if (holder.lastResponseMs + config.failoverTimeoutMs() <= nowMs) {
                int groupId = call.groupId;
                metadata.lookUpLeader(groupId, holder, () -> redirectLargeWrites(groupId, holder));
            }
            return;
        }
        boolean unresponsive = call.state == Call.State.AWAITING_CONNECTION;
        if (unresponsive) {
            markNodeUnresponsive(call.awaitedLink, nowMs);
        }
        for (Call.Attempt attempt : call.pendingAttempts) {
            if (attempt.node.lastResponseMs + config.failoverTimeoutMs() <= nowMs) {
                markNodeUnresponsive(attempt.node, nowMs);
                unresponsive = true;
            }
        }
        if (unresponsive) {
            metadata.refreshMapIfGroupMayHaveChanged(call, nowMs);
        }
        if (call.wrongGroupCount > 0 && call.state != Call.State.BACKOFF) {
            // The call's current group is unresponsive. If the shard is migrating, the other group involved may be
            // serving it.
            router.switchToOtherMigrationGroup(call);
        }
        dispatcher.route(call);
    }

    private void markNodeUnresponsive(NodeLink node, long nowMs) {
        node.suspectUntilMs = nowMs + 2 * config.failoverTimeoutMs();
        connections.startProbe(node, nowMs, dispatcher::scheduleTimerNoLaterThan);
    }

    private void redirectLargeWrites(int groupId, NodeLink formerLeader) {
        dispatcher.activeCalls().stream()
                .filter(call ->
                        call.groupId == groupId && formerLeader.equals(FlowController.findNodeHoldingLargeWrite(call)))
                .forEach(dispatcher::route);
    }
}
