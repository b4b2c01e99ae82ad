package kvctl.client;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiFunction;
import kvctl.protocol.LatencyEstimate;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import org.jspecify.annotations.Nullable;

/**
 * Drives each call to completion: it routes the request, sends it, retries it and times it out. The dispatcher runs on
 * the transport's event loop and has no threads, clock or random source of its own, so the simulator can run it
 * unmodified.
 *
 * <p>A call is in one {@link Call.State} at a time, but it may have several attempts pending at different nodes, all
 * with the same request id. The first successful response wins. An attempt is in doubt until it is definitely rejected,
 * and a write that fails while an attempt is in doubt has an unknown outcome (HAZARDS E10, E11). Every call has a time
 * at which it is next checked, and a single timer serves all calls.
 */
final class CallDispatcher implements ConnectionManager.ConnectionListener {
    /**
     * The minimum interval between resending a group's waiting calls because of a new leader hint. Without it, two
     * nodes with conflicting hints would cause a retry storm.
     */
    private static final long MIN_LEADER_RETRY_INTERVAL_MS = 20;

    private final Transport transport;
    private final ClientConfig config;
    private final ConnectionManager connections;
    private final CallRouter router;
    private final Runnable onCallFinished;
    private final List<Call> active = new ArrayList<>();
    private final ArrayDeque<Call> queued = new ArrayDeque<>();
    private final Map<Integer, DeduplicationSession> sessions = new TreeMap<>();
    private final Map<Integer, Long> lastLeaderRetryMs = new TreeMap<>();

    /** The groups whose leader is being looked up for large writes. */
    private final Set<Integer> leaderLookups = new HashSet<>();

    private long nextTimerMs = Long.MAX_VALUE;
    private int nextRoundRobinIndex;
    private long lastMapRefreshMs = Long.MIN_VALUE / 2;
    private boolean refreshingMap;
    private boolean admitting;
    private boolean isSendingLargeWrites;
    private boolean closed;

    /**
     * Creates a dispatcher on the given transport.
     *
     * @param onCallFinished runs whenever one of the user's calls finishes
     */
    CallDispatcher(Transport transport, ClientConfig config, Runnable onCallFinished) {
        this.transport = transport;
        this.config = config;
        this.onCallFinished = onCallFinished;
        this.connections = new ConnectionManager(transport, config, this);
        this.router = new CallRouter(connections);
        this.nextRoundRobinIndex = transport.random().nextInt(1 << 16);
    }

    @Nullable
    ShardMap shardMap() {
        return connections.shardMap();
    }

    void submit(Call call) {
        long nowMs = transport.nowMs();
        call.startedMs = nowMs;
        call.deadlineMs = Math.min(nowMs + call.timeoutMs, call.sharedDeadline.deadlineMs());
        call.nextCheckMs = call.deadlineMs;
        call.roundRobinIndex = nextRoundRobinIndex++ & 0xffff;
        if (closed) {
            finishCall(call, null, ClientErrors.clientClosedError(call));
        } else if (active.size() >= config.maxInFlight()) {
            queued.add(call);
            scheduleTimerNoLaterThan(call.deadlineMs);
        } else {
            activateCall(call);
        }
    }

    private void activateCall(Call call) {
        call.activeIndex = active.size();
        active.add(call);
        route(call);
    }

    /** Chooses the next destination of a call and sends the call there, or makes it wait if no node is available. */
    private void route(Call call) {
        long nowMs = transport.nowMs();
        if (call.pinnedAddress != null) {
            sendWhenConnected(call, connections.linkByAddress(call.pinnedAddress), nowMs);
        } else if (connections.shardMap() == null) {
            transitionToWaitState(call, Call.State.AWAITING_MAP, call.deadlineMs);
            connections.connectToNextEndpoint(nowMs);
            scheduleTimerNoLaterThan(nowMs + config.endpointStaggerDelayMs());
        } else {
            String routingError = router.resolveShardAndGroup(call);
            NodeLink target =
                    routingError != null || call.groupId == Call.NO_OWNER ? null : router.chooseNode(call, nowMs);
            if (routingError != null) {
                finishCall(call, null, ClientErrors.createCallError(call, KvException.Code.BAD_REQUEST, routingError));
            } else if (target != null) {
                sendWhenConnected(call, target, nowMs);
            } else {
                refreshMapIfCallTargetsShard(call, nowMs);
                backOff(call, nowMs);
            }
        }
    }

    private void sendWhenConnected(Call call, NodeLink node, long nowMs) {
        if (node.state == NodeLink.State.OPEN) {
            send(call, node);
            return;
        }
        if (node.state == NodeLink.State.IDLE) {
            connections.connect(node, nowMs);
            scheduleTimerNoLaterThan(nowMs + config.requestTimeoutMs());
        }
        transitionToWaitState(
                call,
                Call.State.AWAITING_CONNECTION,
                call.isPinnedToNode() ? call.deadlineMs : nowMs + config.failoverTimeoutMs());
        node.unsentCalls.add(call);
        call.awaitedLink = node;
    }

    private void send(Call call, NodeLink node) {
        long nowMs = transport.nowMs();
        if (call.sharedDeadline.isExpiredOrCancelled(nowMs)) {
            finishCall(call, null, ClientErrors.sharedDeadlineError(call));
            return;
        }
        if (call.isWrite && call.tag == null && !tryAssignRequestId(call)) {
            return;
        }
        if (call.request == null) {
            call.buildProtocolRequest(connections.sessionWatermark(call.shardId));
        }
        if (call.request.leastVersion() > node.protocolVersion) {
            String message = node.name + " runs an older release of kvctl, which can't do this.";
            finishCall(call, null, ClientErrors.createCallError(call, KvException.Code.CONFLICT, message));
            return;
        }
        if (call.largeBytes == 0) {
            transmit(call, node, nowMs);
        } else if (node.waitingLargeWrites.isEmpty() && node.hasCapacityForLargeWrite()) {
            transmitLargeWrite(call, node, nowMs);
        } else {
            transitionToWaitState(call, Call.State.AWAITING_CAPACITY, nowMs + config.failoverTimeoutMs());
            node.waitingLargeWrites.add(call);
            call.awaitedLink = node;
        }
    }

    /** Sends the large writes that have waited for a node to answer earlier ones. */
    private void sendWaitingLargeWrites(NodeLink node) {
        if (isSendingLargeWrites) {
            return; // Avoid recursion when a write fails immediately; the outer loop continues.
        }
        isSendingLargeWrites = true;
        while (!closed && !node.waitingLargeWrites.isEmpty() && node.hasCapacityForLargeWrite()) {
            Call call = node.waitingLargeWrites.remove();
            call.awaitedLink = null;
            transmitLargeWrite(call, node, transport.nowMs());
        }
        isSendingLargeWrites = false;
    }

    private void transmitLargeWrite(Call call, NodeLink node, long nowMs) {
        if (call.sharedDeadline.isExpiredOrCancelled(nowMs)) {
            finishCall(call, null, ClientErrors.sharedDeadlineError(call));
        } else if (!isTooLateToSend(call, node.largeWriteLatency.latencyMs(), nowMs)) {
            transmit(call, node, nowMs);
        } else if (call.attempts == 0) {
            finishCall(call, null, ClientErrors.overloadError(call, node, nowMs));
        } else {
            finishCall(call, null, ClientErrors.timeoutOrUnavailableError(call, connections, nowMs));
        }
    }

    /**
     * Returns whether a write that has already waited would probably time out at the node. It would then use up
     * the node's time, and leave its caller with an unknown outcome.
     */
    private static boolean isTooLateToSend(Call call, long latencyMs, long nowMs) {
        return nowMs - call.startedMs > LatencyEstimate.maxWaitMs(call.deadlineMs - call.startedMs, latencyMs);
    }

    private void transmit(Call call, NodeLink node, long nowMs) {
        Call.Attempt attempt = connections.send(node, call, Math.max(0, call.deadlineMs - nowMs));
        if (attempt == null) {
            call.lastRejection = "too many requests are waiting for " + node.name;
            call.lastRejectionCode = Response.Code.BUSY;
            backOff(call, nowMs);
            return;
        }
        call.pendingAttempts.add(attempt);
        call.attempts++;
        call.inDoubtAttempts += call.isWrite || call.isConfigChange ? 1 : 0;
        transitionToWaitState(
                call, Call.State.SENT, call.isPinnedToNode() ? call.deadlineMs : nowMs + config.failoverTimeoutMs());
    }

    /**
     * Assigns a write the next request id of its shard's deduplication session. Returns false if the session has too
     * many writes in flight, in which case the call is queued on the session.
     */
    private boolean tryAssignRequestId(Call call) {
        DeduplicationSession session = sessions.get(call.shardId);
        if (session == null || session.isRetired()) {
            session = new DeduplicationSession(
                    transport.epochMs(), transport.random().nextLong());
            sessions.put(call.shardId, session);
        }
        if (!session.hasWindowCapacity()) {
            session.waitingWrites.add(call);
            transitionToWaitState(call, Call.State.AWAITING_WINDOW, call.deadlineMs);
            return false;
        }
        call.session = session;
        call.tag = session.allocateRequestId();
        return true;
    }

    /**
     * Puts a call into a waiting state until {@code untilMs} at the latest, and stops it waiting for a connection.
     * Every state transition except the one to DONE goes through this method.
     */
    private void transitionToWaitState(Call call, Call.State state, long untilMs) {
        call.stopAwaitingConnection();
        call.state = state;
        call.nextCheckMs = Math.min(untilMs, call.deadlineMs);
        scheduleTimerNoLaterThan(call.nextCheckMs);
    }

    private void backOff(Call call, long nowMs) {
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
        transitionToWaitState(call, Call.State.BACKOFF, untilMs);
    }

    @Override
    public void onResponse(Call.Attempt attempt, Response response) {
        handleResponse(attempt, response);
        sendWaitingLargeWrites(attempt.node);
    }

    private void handleResponse(Call.Attempt attempt, Response response) {
        Call call = attempt.call;
        call.pendingAttempts.remove(attempt);
        if (response instanceof Response.Refused refused) {
            onRejected(attempt, refused);
            return;
        }
        NodeLink node = attempt.node;
        Result result = Result.fromResponse(response, call, node);
        if (result.isStale() && call.watermark.isWatermarkNewerThanRead(result)) {
            onRejected(
                    attempt,
                    new Response.Refused(
                            Response.Code.TOO_OLD,
                            "Its data is older than what this client has " + "already seen.",
                            0));
            return;
        }
        connections.advanceSessionWatermark(call.request, result);
        int groupId = result.groupId() == Result.NO_GROUP ? attempt.groupId : result.groupId();
        if (response instanceof Response.MapReply reply) {
            result = Result.fromResponse(connections.updateShardMap(reply), call, node);
        } else if (groupId != Call.NO_GROUP && !result.isStale() && !call.allowsAnyReplica()) {
            connections.updateCachedLeader(groupId, node.nodeId);
        }
        finishCall(call, result, null);
    }

    private void onRejected(Call.Attempt attempt, Response.Refused refused) {
        Call call = attempt.call;
        NodeLink node = attempt.node;
        long nowMs = transport.nowMs();
        if ((call.isWrite || call.isConfigChange) && refused.code().definite()) {
            call.inDoubtAttempts--;
        }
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
                finishCall(call, null, ClientErrors.rejectionError(call, node, refused));
            }
            return;
        }
        if (refused.code() == Response.Code.LOST_LEADERSHIP && call.targetsExternalProgram) {
            finishCall(call, null, ClientErrors.rejectionError(call, node, refused));
            return;
        }
        switch (refused.code()) {
            case BAD_REQUEST, FORBIDDEN, CONFLICT ->
                finishCall(call, null, ClientErrors.rejectionError(call, node, refused));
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
                if (isCostlyToRepeat && isTooLateToSend(call, durationMs, nowMs)) {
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
            finishCall(call, null, ClientErrors.timeoutOrUnavailableError(call, connections, nowMs));
        } else {
            transitionToWaitState(call, Call.State.SENT, call.deadlineMs);
        }
    }

    /**
     * Handles a WRONG_GROUP rejection, which means that the shard has migrated or is migrating. The other group is
     * tried immediately, and after that the two groups are tried alternately with backoff.
     */
    private void onWrongGroup(Call call, NodeLink node, long nowMs) {
        refreshShardMap(nowMs);
        if (!connections.isNodeInGroup(call.groupId, node.nodeId)) {
            connections.invalidateCachedLeader(call.groupId, node);
        }
        boolean first = call.wrongGroupCount++ == 0;
        if (router.switchToOtherMigrationGroup(call) && first) {
            route(call);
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
            route(call);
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
            refreshShardMap(nowMs);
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
            sendWhenConnected(call, leader, nowMs);
        } else {
            backOff(call, nowMs);
        }
        if (leaderChanged) {
            retryCallsOnNewLeader(call.groupId, nowMs);
        }
    }

    /** Immediately resends a group's calls that are backing off, because the group has a new leader. */
    private void retryCallsOnNewLeader(int groupId, long nowMs) {
        Long lastMs = lastLeaderRetryMs.get(groupId);
        if (lastMs != null && nowMs < lastMs + MIN_LEADER_RETRY_INTERVAL_MS) {
            return;
        }
        lastLeaderRetryMs.put(groupId, nowMs);
        for (Call call : List.copyOf(active)) {
            if (call.state == Call.State.BACKOFF && call.groupId == groupId) {
                route(call);
            }
        }
    }

    /**
     * Handles a write whose deduplication session the nodes have evicted. If no other attempt may have been applied,
     * the write is retried with a new request id. Otherwise its outcome is unknown (HAZARDS E4).
     */
    private void onSessionExpired(Call call, long rememberedFromMs) {
        call.inDoubtAttempts--;
        if (call.inDoubtAttempts > 0) {
            call.inDoubtAttempts++;
            finishCall(call, null, ClientErrors.sessionExpiredError(call));
            return;
        }
        DeduplicationSession old = call.session;
        if (!old.isRetired()) {
            old.retire();
            sessions.put(
                    call.shardId,
                    old.createReplacement(transport.epochMs(), rememberedFromMs, call.backoffs, transport.random()));
            resumeWaitingWrites(old);
        }
        call.session = null;
        call.tag = null;
        call.request = null;
        backOff(call, transport.nowMs());
    }

    /**
     * Refreshes the shard map when a shard's group cannot be reached. The group may have been removed, and its shards
     * moved, since the cached map was received.
     */
    private void refreshMapIfCallTargetsShard(Call call, long nowMs) {
        if (call.shardId >= 0) {
            refreshShardMap(nowMs);
        }
    }

    /**
     * Requests the shard map from the nodes in round-robin order. Refreshes are rate-limited, and only one is in flight
     * at a time, however many calls need it.
     */
    private void refreshShardMap(long nowMs) {
        if (refreshingMap || nowMs < lastMapRefreshMs + ClientConfig.MIN_MAP_REFRESH_INTERVAL_MS) {
            return;
        }
        refreshingMap = true;
        lastMapRefreshMs = nowMs;
        Call refresh = createMapRequest(0, nowMs);
        refresh.future.whenComplete((result, failure) -> refreshingMap = false);
        activateCall(refresh);
    }

    /** Creates an internal request for the shard map, to the node with the given id or with 0 to any node. */
    private Call createMapRequest(int nodeId, long nowMs) {
        Call.Builder builder = new Call.Builder("map", tag -> new Request.GetMap());
        builder.timeoutMs = 2 * config.failoverTimeoutMs();
        builder.nodeId = nodeId;
        Call request = new Call(this, builder);
        request.internal = true;
        request.startedMs = nowMs;
        request.deadlineMs = nowMs + request.timeoutMs;
        request.roundRobinIndex = nextRoundRobinIndex++ & 0xffff;
        return request;
    }

    /** Returns the node that a large write is waiting for, or null if the call is in another state. */
    private static @Nullable NodeLink findNodeHoldingLargeWrite(Call call) {
        if (call.state == Call.State.AWAITING_CAPACITY) {
            return call.awaitedLink;
        }
        if (call.largeBytes == 0 || call.state != Call.State.SENT || call.pendingAttempts.isEmpty()) {
            return null;
        }
        Call.Attempt latest = call.pendingAttempts.get(call.pendingAttempts.size() - 1);
        return latest.groupId == call.groupId ? latest.node : null;
    }

    /**
     * Asks another replica who leads a group whose presumed leader is silent, and redirects the large writes if it
     * names another node. Sending the writes themselves, as for small requests, would add to the overload that may be
     * the cause.
     */
    private void lookUpLeader(int groupId, NodeLink silent, long nowMs) {
        ShardMap.Group group = connections.group(groupId);
        List<Integer> others = group == null
                ? List.of()
                : group.nodeIds().stream().filter(id -> id != silent.nodeId).toList();
        if (others.isEmpty() || !leaderLookups.add(groupId)) {
            return;
        }
        Call lookup = createMapRequest(others.get((nextRoundRobinIndex & 0xffff) % others.size()), nowMs);
        lookup.future.whenComplete((result, failure) -> {
            leaderLookups.remove(groupId);
            ShardMap.Group reported = result == null
                    ? null
                    : ((Response.MapReply) result.response()).map().group(groupId);
            if (!closed && reported != null && reported.leaderId() != 0 && reported.leaderId() != silent.nodeId) {
                connections.updateCachedLeader(groupId, reported.leaderId());
                List.copyOf(active).stream()
                        .filter(call -> call.groupId == groupId && silent.equals(findNodeHoldingLargeWrite(call)))
                        .forEach(this::route);
            }
        });
        activateCall(lookup);
    }

    @Override
    public void onShardMapChanged(@Nullable ShardMap previous) {
        for (Call call : List.copyOf(active)) {
            if (call.state == Call.State.AWAITING_MAP) {
                route(call);
            } else if (call.shardId >= 0 && previous != null) {
                rerouteAfterMapChange(call, previous);
            }
        }
    }

    /** Reroutes a waiting call to its shard's new owner, or to the target group of the shard's migration. */
    private void rerouteAfterMapChange(Call call, ShardMap previous) {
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
            route(call);
        }
    }

    @Override
    public void onConnected(NodeLink node) {
        while (node.state == NodeLink.State.OPEN && !node.unsentCalls.isEmpty()) {
            Call call = node.unsentCalls.poll();
            call.awaitedLink = null;
            send(call, node);
        }
    }

    @Override
    public void onDisconnected(NodeLink node, List<Call> unsentCalls, List<Call.Attempt> pendingAttempts) {
        connections.invalidateCachedLeader(node);
        for (Call call : unsentCalls) {
            call.awaitedLink = null;
            retryAfterDisconnect(call);
        }
        for (Call.Attempt attempt : pendingAttempts) {
            Call call = attempt.call;
            call.pendingAttempts.remove(attempt);
            if (call.state == Call.State.SENT) {
                retryAfterDisconnect(call);
            }
        }
        if (connections.shardMap() == null) {
            failCallsIfBootstrapFailed();
            connections.connectToNextEndpoint(transport.nowMs());
        }
    }

    private void retryAfterDisconnect(Call call) {
        long nowMs = transport.nowMs();
        if (call.isPinnedToNode()) {
            finishCall(call, null, ClientErrors.timeoutOrUnavailableError(call, connections, nowMs));
        } else if (call.hasGivenUp) {
            giveUp(call, nowMs);
        } else if (call.immediateRetries < 3) {
            call.immediateRetries++;
            route(call);
        } else {
            backOff(call, nowMs);
        }
    }

    /**
     * Fails the calls that are waiting for the first shard map if every endpoint has failed with an error that retrying
     * will not fix.
     */
    private void failCallsIfBootstrapFailed() {
        for (Call call : List.copyOf(active)) {
            if (call.state == Call.State.AWAITING_MAP && connections.allEndpointsFailedPermanently(call.startedMs)) {
                finishCall(call, null, ClientErrors.timeoutOrUnavailableError(call, connections, transport.nowMs()));
            }
        }
    }

    private void scheduleTimerNoLaterThan(long atMs) {
        if (atMs < nextTimerMs) {
            nextTimerMs = atMs;
            transport.wakeAt(atMs);
        }
    }

    /** Processes all retries, call deadlines and connection timeouts that are due, and schedules the next timer. */
    void onTimer() {
        long nowMs = transport.nowMs();
        nextTimerMs = Long.MAX_VALUE;
        for (Call call : List.copyOf(active)) {
            if (call.state != Call.State.DONE && call.nextCheckMs <= nowMs) {
                processDueCall(call, nowMs);
            }
        }
        for (Iterator<Call> i = queued.iterator(); i.hasNext(); ) {
            Call call = i.next();
            if (call.deadlineMs <= nowMs) {
                i.remove();
                finishCall(call, null, ClientErrors.queueTimeoutError(call));
            }
        }
        for (NodeLink node : List.copyOf(connections.allLinks())) {
            sendWaitingLargeWrites(node);
            connections.checkProbe(node, nowMs);
            if (node.state == NodeLink.State.CONNECTING) {
                long untilMs = node.connectStartedMs + config.requestTimeoutMs();
                if (untilMs <= nowMs) {
                    connections.closeUnresponsiveConnection(
                            node, node.describeSilence("did not respond to the handshake"));
                } else {
                    scheduleTimerNoLaterThan(untilMs);
                }
            }
        }
        if (connections.shardMap() == null && !active.isEmpty()) {
            connections.connectToNextEndpoint(nowMs);
            scheduleTimerNoLaterThan(nowMs + config.endpointStaggerDelayMs());
        }
        active.forEach(call -> scheduleTimerNoLaterThan(call.nextCheckMs));
        queued.forEach(call -> scheduleTimerNoLaterThan(call.deadlineMs));
    }

    private void processDueCall(Call call, long nowMs) {
        if (call.deadlineMs <= nowMs) {
            List<Call.Attempt> pendingAttempts = List.copyOf(call.pendingAttempts);
            finishCall(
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
        NodeLink holder = findNodeHoldingLargeWrite(call);
        if (holder != null) {
            call.nextCheckMs = Math.min(call.deadlineMs, nowMs + Math.max(1, config.failoverTimeoutMs() / 2));
            if (holder.lastResponseMs + config.failoverTimeoutMs() <= nowMs) {
                lookUpLeader(call.groupId, holder, nowMs);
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
            refreshMapIfCallTargetsShard(call, nowMs);
        }
        if (call.wrongGroupCount > 0 && call.state != Call.State.BACKOFF) {
            // The call's current group is unresponsive. If the shard is migrating, the other group involved may be
            // serving it.
            router.switchToOtherMigrationGroup(call);
        }
        route(call);
    }

    private void markNodeUnresponsive(NodeLink node, long nowMs) {
        node.suspectUntilMs = nowMs + 2 * config.failoverTimeoutMs();
        connections.startProbe(node, nowMs, this::scheduleTimerNoLaterThan);
    }

    /** Completes a call and releases its resources. Exactly one of {@code result} and {@code failure} is non-null. */
    private void finishCall(Call call, @Nullable Result result, @Nullable KvException failure) {
        call.stopAwaitingConnection();
        call.state = Call.State.DONE;
        for (Call.Attempt attempt : call.pendingAttempts) {
            attempt.node.removeAttempt(attempt.correlationId);
            if (call.largeBytes > 0) {
                scheduleTimerNoLaterThan(transport.nowMs());
            }
        }
        call.pendingAttempts.clear();
        if (call.activeIndex >= 0) {
            Call last = active.remove(active.size() - 1);
            if (last != call) {
                active.set(call.activeIndex, last);
                last.activeIndex = call.activeIndex;
            }
        }
        if (call.session != null) {
            releaseSequenceNumber(call, failure);
        }
        if (!call.internal) {
            onCallFinished.run();
        }
        if (failure == null) {
            call.future.complete(result);
        } else {
            call.future.completeExceptionally(failure);
        }
        activateQueuedCalls();
    }

    private void activateQueuedCalls() {
        if (admitting) {
            return; // Avoid recursion when a dequeued call finishes immediately; the outer loop continues.
        }
        admitting = true;
        while (!closed && !queued.isEmpty() && active.size() < config.maxInFlight()) {
            activateCall(queued.poll());
        }
        admitting = false;
    }

    /**
     * Releases a finished write's sequence number. If the outcome is unknown, the session is retired instead, because
     * the write may still be retried with its request id.
     */
    private void releaseSequenceNumber(Call call, @Nullable KvException failure) {
        if (failure != null && failure.outcome() == KvException.Outcome.UNKNOWN) {
            call.session.retire();
        } else {
            call.session.markCompleted(call.tag.seq());
        }
        resumeWaitingWrites(call.session);
    }

    private void resumeWaitingWrites(DeduplicationSession session) {
        while (!session.waitingWrites.isEmpty() && (session.isRetired() || session.hasWindowCapacity())) {
            Call call = session.waitingWrites.poll();
            if (call.state == Call.State.AWAITING_WINDOW) {
                route(call);
            }
        }
    }

    /**
     * Fails all unfinished calls and rejects new ones. {@code failureMapper} receives each call with its default
     * "client closed" exception, and returns the exception to fail it with.
     */
    void close(BiFunction<Call, KvException, KvException> failureMapper) {
        closed = true;
        List<Call> unfinished = new ArrayList<>(active);
        unfinished.addAll(queued);
        queued.clear();
        for (Call call : unfinished) {
            if (call.state != Call.State.DONE) {
                finishCall(call, null, failureMapper.apply(call, ClientErrors.clientClosedError(call)));
            }
        }
    }

    void onTransportFailure(Throwable cause) {
        close((call, failure) -> ClientErrors.internalError(
                cause, failure.outcome(), failure.requestId().orElse(null)));
    }
}
