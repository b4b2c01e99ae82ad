package kvctl.client;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.BiFunction;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import org.jspecify.annotations.Nullable;

/**
 * Drives each call to completion: it routes the request, sends it and completes the call. The dispatcher runs on the
 * transport's event loop and has no threads, clock or random source of its own, so the simulator can run it unmodified.
 * It delegates to {@link FlowController}, {@link SessionManager} and {@link RetryPolicy}.
 *
 * <p>A call is in one {@link Call.State} at a time, but it may have several attempts pending at different nodes, all
 * with the same request id. The first successful response wins, and {@link OutcomeTracker} decides whether a failed
 * write may have been applied. Every call has a time at which it is next checked, and a single timer serves all calls.
 */
final class CallDispatcher implements ConnectionManager.ConnectionListener {
    private final Transport transport;
    private final ClientConfig config;
    private final ConnectionManager connections;
    private final CallRouter router;
    private final Runnable onCallFinished;
    private final FlowController flow;
    private final SessionManager sessions;
    private final MetadataRefresher metadata;
    private final RetryPolicy retries;

    /** Null until the first watch, which keeps a short-lived CLI command from loading its classes. */
    private @Nullable WatchMultiplexer watches;

    private long nextTimerMs = Long.MAX_VALUE;
    private int nextRoundRobinIndex;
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
        this.flow = new FlowController(this, transport, config, connections);
        this.sessions = new SessionManager(this, transport);
        this.metadata = new MetadataRefresher(this, config, connections);
        this.retries = new RetryPolicy(this, transport, config, connections, sessions, metadata);
        this.nextRoundRobinIndex = transport.random().nextInt(1 << 16);
    }

    @Nullable
    ShardMap shardMap() {
        return connections.shardMap();
    }

    /** Creates the future of a call. May be called from any thread. */
    CompletableFuture<Result> createFuture() {
        return new ClientFuture<>(transport);
    }

    void refreshShardMap() {
        metadata.refreshShardMap(transport.nowMs());
    }

    WatchMultiplexer watches() {
        if (watches == null) {
            watches = new WatchMultiplexer(this, transport, config);
        }
        return watches;
    }

    /** Fails the watches whose view has been closed, or all of them if the client has been closed. */
    void failWatchesOfClosedViews() {
        if (watches != null) {
            watches.failWatchesOfClosedViews(ClientErrors.watchClientClosedError());
        }
    }

    List<Call> activeCalls() {
        return flow.activeCalls();
    }

    boolean isClosed() {
        return closed;
    }

    /** Returns a number that advances with every call, for spreading requests over nodes. */
    int roundRobinIndex() {
        return nextRoundRobinIndex & 0xffff;
    }

    /** Starts a call that the client issues itself. It is invisible to the user, and is never queued. */
    void submitInternal(Call.Builder builder, BiConsumer<Result, Throwable> onComplete) {
        Call call = new Call(this, builder);
        call.internal = true;
        call.future.whenComplete(onComplete);
        submit(call);
    }

    void submit(Call call) {
        long nowMs = transport.nowMs();
        call.startedMs = nowMs;
        call.deadlineMs = Math.min(nowMs + call.timeoutMs, call.sharedDeadline.deadlineMs());
        call.nextCheckMs = call.deadlineMs;
        call.roundRobinIndex = nextRoundRobinIndex++ & 0xffff;
        if (closed) {
            finishCall(call, null, ClientErrors.clientClosedError(call));
        } else {
            flow.admit(call);
        }
    }

    /** Chooses the next destination of a call and sends the call there, or makes it wait if no node is available. */
    void route(Call call) {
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
                // The node or group may be newer than the cached map, and nothing else would refresh that map.
                metadata.refreshShardMap(nowMs);
                finishCall(call, null, ClientErrors.createCallError(call, KvException.Code.BAD_REQUEST, routingError));
            } else if (target != null) {
                sendWhenConnected(call, target, nowMs);
            } else {
                metadata.refreshMapIfGroupMayHaveChanged(call, nowMs);
                retries.backOff(call, nowMs);
            }
        }
    }

    void sendWhenConnected(Call call, NodeLink node, long nowMs) {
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
        if (call.isWrite && call.tag == null && !sessions.tryAssignRequestId(call)) {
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
        } else {
            flow.sendLargeWrite(call, node, nowMs);
        }
    }

    void transmit(Call call, NodeLink node, long nowMs) {
        Call.Attempt attempt = connections.send(node, call, Math.max(0, call.deadlineMs - nowMs));
        if (attempt == null) {
            call.lastRejection = "too many requests are waiting for " + node.name;
            call.lastRejectionCode = Response.Code.BUSY;
            retries.backOff(call, nowMs);
            return;
        }
        call.pendingAttempts.add(attempt);
        call.attempts++;
        if (call.attempts > 1) {
            config.events().onRetry(call, node);
        }
        call.outcome.onAttemptSent();
        long failoverMs = nowMs + call.holdMs + config.failoverTimeoutMs();
        transitionToWaitState(call, Call.State.SENT, call.isPinnedToNode() ? call.deadlineMs : failoverMs);
    }

    /**
     * Puts a call into a waiting state until {@code untilMs} at the latest, and stops it waiting for a connection.
     * Every state transition except the one to DONE goes through this method.
     */
    void transitionToWaitState(Call call, Call.State state, long untilMs) {
        call.stopAwaitingConnection();
        call.state = state;
        call.nextCheckMs = Math.min(untilMs, call.deadlineMs);
        scheduleTimerNoLaterThan(call.nextCheckMs);
    }

    @Override
    public void onResponse(Call.Attempt attempt, Response response) {
        handleResponse(attempt, response);
        flow.sendWaitingLargeWrites(attempt.node);
    }

    private void handleResponse(Call.Attempt attempt, Response response) {
        Call call = attempt.call;
        call.pendingAttempts.remove(attempt);
        if (response instanceof Response.Refused refused) {
            retries.onRejected(attempt, refused);
            return;
        }
        NodeLink node = attempt.node;
        Result result = call.toResult(response, node);
        if (result.isStale() && call.watermark.isWatermarkNewerThanRead(result)) {
            retries.onRejected(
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
            result = call.toResult(connections.updateShardMap(reply), node);
        } else if (groupId != Call.NO_GROUP && !result.isStale() && !call.allowsAnyReplica()) {
            connections.updateCachedLeader(groupId, node.nodeId);
        }
        finishCall(call, result, null);
    }

    @Override
    public void onShardMapChanged(@Nullable ShardMap previous) {
        for (Call call : flow.activeCalls()) {
            if (call.state == Call.State.AWAITING_MAP) {
                route(call);
            } else if (call.shardId >= 0 && previous != null) {
                retries.rerouteAfterMapChange(call, previous);
            }
        }
    }

    @Override
    public void onConnected(NodeLink node) {
        while (node.state == NodeLink.State.OPEN && !node.unsentCalls.isEmpty()) {
            Call call = node.unsentCalls.poll();
            call.awaitedLink = null;
            if (call.pinnedNodeId == 0 || call.pinnedNodeId == node.nodeId || call.pinnedAddress != null) {
                send(call, node);
            } else {
                route(call); // The address now leads to another node.
            }
        }
    }

    @Override
    public void onDisconnected(NodeLink node, List<Call> unsentCalls, List<Call.Attempt> pendingAttempts) {
        connections.invalidateCachedLeader(node);
        for (Call call : unsentCalls) {
            call.awaitedLink = null;
            retries.retryAfterDisconnect(call);
        }
        for (Call.Attempt attempt : pendingAttempts) {
            Call call = attempt.call;
            call.pendingAttempts.remove(attempt);
            if (call.state == Call.State.SENT) {
                retries.retryAfterDisconnect(call);
            }
        }
        if (connections.shardMap() == null) {
            failCallsIfBootstrapFailed();
            connections.connectToNextEndpoint(transport.nowMs());
        }
    }

    /**
     * Fails the calls that are waiting for the first shard map if every endpoint has failed with an error that retrying
     * will not fix.
     */
    private void failCallsIfBootstrapFailed() {
        for (Call call : flow.activeCalls()) {
            if (call.state == Call.State.AWAITING_MAP && connections.allEndpointsFailedPermanently(call.startedMs)) {
                finishCall(call, null, ClientErrors.timeoutOrUnavailableError(call, connections, transport.nowMs()));
            }
        }
    }

    void scheduleTimerNoLaterThan(long atMs) {
        if (atMs < nextTimerMs) {
            nextTimerMs = atMs;
            transport.wakeAt(atMs);
        }
    }

    /** Processes all retries, call deadlines and connection timeouts that are due, and schedules the next timer. */
    void onTimer() {
        long nowMs = transport.nowMs();
        nextTimerMs = Long.MAX_VALUE;
        for (Call call : flow.activeCalls()) {
            if (call.state != Call.State.DONE && call.nextCheckMs <= nowMs) {
                retries.processDueCall(call, nowMs);
            }
        }
        flow.failExpiredQueuedCalls(nowMs);
        for (NodeLink node : List.copyOf(connections.allLinks())) {
            flow.sendWaitingLargeWrites(node);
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
        if (connections.shardMap() == null && flow.hasActiveCalls()) {
            connections.connectToNextEndpoint(nowMs);
            scheduleTimerNoLaterThan(nowMs + config.endpointStaggerDelayMs());
        }
        flow.scheduleNextCheck();
    }

    /** Completes a call and releases its resources. Exactly one of {@code result} and {@code failure} is non-null. */
    void finishCall(Call call, @Nullable Result result, @Nullable KvException failure) {
        call.stopAwaitingConnection();
        call.state = Call.State.DONE;
        for (Call.Attempt attempt : call.pendingAttempts) {
            attempt.node.removeAttempt(attempt.correlationId);
            if (call.largeBytes > 0) {
                scheduleTimerNoLaterThan(transport.nowMs());
            }
        }
        call.pendingAttempts.clear();
        flow.release(call);
        if (call.session != null) {
            sessions.releaseSequenceNumber(call, failure);
        }
        if (!call.internal) {
            onCallFinished.run();
        }
        if (failure == null) {
            config.events().onCallSucceeded(call);
            call.future.complete(result);
        } else {
            if (!closed) {
                config.events().onCallFailed(call, failure, connections);
            }
            call.future.completeExceptionally(failure);
        }
        flow.activateQueuedCalls();
    }

    /**
     * Fails all unfinished calls and watches, and rejects new ones. {@code failureMapper} receives each call with its default
     * "client closed" exception, and returns the exception to fail it with.
     */
    void close(BiFunction<Call, KvException, KvException> failureMapper) {
        closed = true;
        for (Call call : flow.takeUnfinishedCalls()) {
            if (call.state != Call.State.DONE) {
                finishCall(call, null, failureMapper.apply(call, ClientErrors.clientClosedError(call)));
            }
        }
        failWatchesOfClosedViews();
    }

    void onTransportFailure(Throwable cause) {
        config.events().onTransportFailure(cause);
        closed = true;
        if (watches != null) {
            watches.failWatchesOfClosedViews(ClientErrors.internalError(cause, KvException.Outcome.NOT_APPLIED, null));
        }
        close((call, failure) -> ClientErrors.internalError(
                cause, failure.outcome(), failure.requestId().orElse(null)));
    }
}
