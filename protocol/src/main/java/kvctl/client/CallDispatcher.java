package kvctl.client;

import static kvctl.client.ClientErrors.require;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import kvctl.client.Call.State;
import kvctl.client.RetryPolicy.Action;
import kvctl.protocol.RefusalFact;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import org.jspecify.annotations.Nullable;

/**
 * The owner of every {@link Call}: it admits, sends and completes calls, and leaves their destinations to
 * {@link NodeChooser} and their retries to {@link CallRetrier}. Only these three change a call, except that {@code TimeoutExtender} moves
 * deadlines; the policies return decisions.
 * It runs on the transport's event
 * loop and has no threads, clock or random source of its own, so the simulator can run it unmodified.
 *
 * <p>A call is in one {@link Call.State} at a time, but it may have several attempts pending at different nodes, all
 * with the same request id. The first successful response wins, and {@link OutcomeTracker} decides whether a failed
 * write may have been applied. Every call has a time at which it is next checked, and a single timer serves all calls.
 */
final class CallDispatcher implements ConnectionManager.ConnectionListener, MetadataRefresher.Requester {
    /** State that a higher layer keeps on the event loop for all views of a client. */
    interface Extension {
        /** Fails the work of the views that have been closed, or all work if the client has been closed. */
        void onClosed(KvException failure);

        /** Fails the work that depends on the state of the old cluster. The extension is not used again. */
        void onClusterReplaced();

        void checkInvariants();
    }

    /** Limits the calls and watches in one check of the invariants, which keeps a saturated simulation fast. */
    static final int MAX_CHECKED = 32;

    final Transport transport;
    final ClientConfig config;
    final TaskScheduler scheduler;

    /** The client's watches. Null until the first one, which keeps a short-lived CLI command from loading their classes. */
    @Nullable
    Extension extension;

    private final ClientEventListener events;
    private final Runnable onCallFinished;
    private final Consumer<Call> onSubmit = this::submit;
    final ConnectionManager connections;
    private final CallRouter router;
    private final FlowController flow;
    private final SessionManager sessions;
    private final MetadataRefresher metadata;
    private final RetryPolicy retries;
    private final NodeChooser chooser;
    private final CallRetrier retrier;
    private final ArrayDeque<Call> queued = new ArrayDeque<>();

    /** The calls that have been admitted and have not finished. */
    private final List<Call> active = new ArrayList<>();

    /** The queues of the links that are connecting or open. It is never iterated, because its order is arbitrary. */
    private final Map<NodeLink, NodeQueue> nodeQueues = new HashMap<>();

    private int nextRoundRobinIndex;
    private boolean isAdmitting;
    private boolean isSendingLargeWrites;
    private boolean closed;

    /** Creates a dispatcher that runs {@code onCallFinished} whenever one of the user's calls finishes. */
    CallDispatcher(Transport transport, ClientConfig config, ClientEventListener events, Runnable onCallFinished) {
        this.transport = transport;
        this.config = config;
        this.events = events;
        this.onCallFinished = onCallFinished;
        this.scheduler = new TaskScheduler(transport);
        this.connections = new ConnectionManager(transport, config, scheduler, this, events);
        this.router = new CallRouter(config, connections);
        this.flow = new FlowController(config.maxInFlight());
        this.sessions = new SessionManager(transport);
        this.metadata = new MetadataRefresher(this, config, connections);
        this.retries = new RetryPolicy(config, connections, router);
        this.chooser = new NodeChooser(transport, router, this);
        this.retrier = new CallRetrier(this, connections, router, sessions, metadata, retries);
        this.nextRoundRobinIndex = transport.random().nextInt(1 << 16);
    }

    /** Returns the latest shard map, or null if none has been received. May be called from any thread. */
    @Nullable
    ShardMap shardMap() {
        return connections.shardMap();
    }

    /** Returns the lifetime id of the cluster, or 0 if no node has reported one. May be called from any thread. */
    long lifetimeId() {
        return connections.lifetimeId();
    }

    void refreshShardMap() {
        metadata.refreshShardMap(transport.nowMs());
    }

    @Override
    public boolean isClosed() {
        return closed;
    }

    @Override
    public int roundRobinIndex() {
        return nextRoundRobinIndex & 0xffff;
    }

    // --- Sending ---

    /** Creates a call that starts when it is run on the event loop. May be called from any thread. */
    Call createCall(Call.Builder builder) {
        return new Call(builder, new ClientFuture<>(transport), onSubmit);
    }

    @Override
    public void submitInternal(Call.Builder builder, BiConsumer<Result, Throwable> onComplete) {
        builder.internal = true;
        Call call = createCall(builder);
        call.future.whenComplete(onComplete);
        submit(call);
    }

    private void submit(Call call) {
        long nowMs = transport.nowMs();
        call.startedMs = nowMs;
        call.deadlineMs = Math.min(nowMs + call.timeoutMs, call.sharedDeadline.deadlineMs());
        call.nextCheckMs = call.deadlineMs;
        call.roundRobinIndex = nextRoundRobinIndex++ & 0xffff;
        if (closed) {
            fail(call, ClientErrors.clientClosedError(call));
        } else if (flow.tryAdmit(call)) {
            activate(call);
        } else {
            queued.add(call);
            scheduler.checkNoLaterThan(call.deadlineMs);
        }
    }

    private void activate(Call call) {
        call.activeIndex = active.size();
        active.add(call);
        route(call);
    }

    /** Chooses the next destination of a call and sends the call there, or makes it wait if no node is available. */
    void route(Call call) {
        long nowMs = transport.nowMs();
        if (call.pinnedAddress != null) {
            sendWhenConnected(call, connections.linkByAddress(call.pinnedAddress), nowMs);
            return;
        }
        if (shardMap() == null) {
            await(call, State.AWAITING_MAP, call.deadlineMs);
            connectToNextEndpoint(nowMs);
            return;
        }
        call.targetsExternalProgram = shardMap().isOfPrograms();
        String routingError = router.findRoutingError(call);
        if (routingError != null) {
            // The node or group may be newer than the cached map, and nothing else would refresh that map.
            metadata.refreshShardMap(nowMs);
            fail(call, ClientErrors.createCallError(call, KvException.Code.BAD_REQUEST, routingError));
            return;
        }
        call.shardId = router.chooseShard(call);
        if (call.attempts == 0 && call.shardId >= 0 && !call.isReadProbe && router.isReplicaRead(call)) {
            chooser.bypassDefaultReplicaIfSlow(call, nowMs);
        }
        call.groupId = router.chooseGroup(call);
        NodeLink target = call.groupId == Call.NO_OWNER ? null : chooser.chooseNode(call, nowMs);
        if (target != null) {
            sendWhenConnected(call, target, nowMs);
        } else {
            metadata.refreshMapIfGroupMayHaveChanged(call, nowMs);
            retrier.backOff(call, nowMs);
        }
    }

    private void connectToNextEndpoint(long nowMs) {
        connections.connectToNextEndpoint(nowMs);
        scheduler.checkNoLaterThan(nowMs + config.endpointStaggerDelayMs());
    }

    private NodeQueue queueOf(NodeLink node) {
        return nodeQueues.computeIfAbsent(node, NodeQueue::new);
    }

    void sendWhenConnected(Call call, NodeLink node, long nowMs) {
        if (node.state == NodeLink.State.OPEN) {
            send(call, queueOf(node));
            return;
        }
        if (node.state == NodeLink.State.IDLE) {
            connections.connect(node, nowMs);
            scheduler.checkNoLaterThan(nowMs + config.requestTimeoutMs());
        }
        long untilMs = call.isPinnedToNode() ? call.deadlineMs : nowMs + config.failoverTimeoutMs();
        awaitInQueue(call, State.AWAITING_CONNECTION, untilMs, queueOf(node));
    }

    private void send(Call call, NodeQueue queue) {
        long nowMs = transport.nowMs();
        if (call.sharedDeadline.isExpiredOrCancelled(nowMs)) {
            fail(call, ClientErrors.sharedDeadlineError(call));
            return;
        }
        if (call.isWrite && call.tag == null) {
            DeduplicationSession session = sessions.sessionFor(call);
            if (!session.hasWindowCapacity()) {
                session.waitingWrites.add(call);
                await(call, State.AWAITING_WINDOW, call.deadlineMs);
                return;
            }
            call.tag = session.allocateRequestIds(call.requestIdCount);
            if (call.future.requestId.trySet(call.tag)) {
                call.session = session;
            } else {
                session.markCompleted(call.tag.seq(), call.requestIdCount);
                call.tag = call.future.requestId.pinnedTag();
            }
        }
        if (call.request == null) {
            call.buildProtocolRequest(connections.sessionWatermark(call.shardId));
        }
        if (queue.node.isTooOldFor(call.request)) {
            retrier.onNodeTooOld(call, queue.node, false, nowMs);
        } else if (call.largeBytes == 0) {
            transmit(call, queue, nowMs);
        } else if (queue.waitingLargeWrites.isEmpty() && FlowController.hasCapacityForLargeWrite(queue)) {
            transmitLargeWrite(call, queue, nowMs);
        } else {
            awaitInQueue(call, State.AWAITING_CAPACITY, nowMs + config.failoverTimeoutMs(), queue);
        }
    }

    private void sendWaitingLargeWrites(NodeQueue queue) {
        if (isSendingLargeWrites) {
            return; // Avoid recursion when a write fails immediately; the outer loop continues.
        }
        isSendingLargeWrites = true;
        while (!closed && !queue.waitingLargeWrites.isEmpty() && FlowController.hasCapacityForLargeWrite(queue)) {
            transmitLargeWrite(queue.waitingLargeWrites.element(), queue, transport.nowMs());
        }
        isSendingLargeWrites = false;
    }

    private void transmitLargeWrite(Call call, NodeQueue queue, long nowMs) {
        if (call.sharedDeadline.isExpiredOrCancelled(nowMs)) {
            fail(call, ClientErrors.sharedDeadlineError(call));
        } else if (!FlowController.isTooLateToSend(call, queue.node.largeWriteLatency.latencyMs(), nowMs)) {
            transmit(call, queue, nowMs);
        } else if (call.attempts == 0) {
            fail(call, ClientErrors.overloadError(call, queue.node, nowMs));
        } else {
            failAsUnavailable(call, nowMs);
        }
    }

    private void transmit(Call call, NodeQueue queue, long nowMs) {
        long correlationId = connections.send(queue.node, call.request, Math.max(0, call.deadlineMs - nowMs));
        if (correlationId == ConnectionManager.NOT_SENT) {
            call.lastRejection = "too many requests are waiting for " + queue.node.name;
            call.lastRejectionCode = Response.Code.BUSY;
            retrier.backOff(call, nowMs);
            return;
        }
        Call.Attempt attempt = new Call.Attempt(call, queue, correlationId, transport.nowMs());
        queue.addAttempt(attempt);
        call.pendingAttempts.add(attempt);
        call.firstSentMs = call.attempts == 0 ? attempt.sentMs : call.firstSentMs;
        call.attempts++;
        if (call.attempts > 1) {
            events.onRetry(call, queue.node);
        }
        call.outcome.onAttemptSent();
        long failoverMs = nowMs + call.holdMs + config.failoverTimeoutMs();
        await(call, State.SENT, call.isPinnedToNode() ? call.deadlineMs : failoverMs);
    }

    /** Puts a call into a waiting state, and has it checked at {@code untilMs} or its deadline. */
    void await(Call call, State state, long untilMs) {
        call.transitionTo(state);
        call.nextCheckMs = Math.min(untilMs, call.deadlineMs);
        scheduler.checkNoLaterThan(call.nextCheckMs);
    }

    /** Makes a call wait in a connection's queue, which it leaves with its next transition. */
    private void awaitInQueue(Call call, State state, long untilMs, NodeQueue queue) {
        await(call, state, untilMs);
        queue.callsIn(state).add(call);
        call.awaitedQueue = queue;
    }

    // --- Events of the links ---

    @Override
    public void onResponse(NodeLink node, long correlationId, Response response) {
        Call.Attempt attempt = queueOf(node).removeAttempt(correlationId);
        if (attempt == null) {
            return;
        }
        if (attempt.call.largeBytes > 0) {
            node.largeWriteLatency.record(attempt.sentMs, node.lastResponseMs);
        }
        attempt.call.pendingAttempts.remove(attempt);
        if (response instanceof Response.Refused refused) {
            retrier.onRejected(attempt, refused);
        } else {
            onAnswered(attempt, response);
        }
        sendWaitingLargeWrites(attempt.queue);
    }

    private void onAnswered(Call.Attempt attempt, Response response) {
        Call call = attempt.call;
        Result result = call.toResult(response, attempt.node);
        if (result.isStale() && call.watermark.isWatermarkNewerThanRead(result)) {
            retrier.onRejected(attempt, RefusalFact.BEHIND_SESSION.refuse(ClientErrors.BEHIND_SESSION));
            return;
        }
        router.recordResponse(attempt, result, transport.nowMs());
        if (call.isReadProbe) {
            finish(call, result, null); // No caller sees the result, so it must not advance the watermark.
            return;
        }
        connections.advanceSessionWatermark(call.request, result);
        int groupId = result.groupId() == Result.NO_GROUP ? attempt.groupId : result.groupId();
        if (response instanceof Response.MapReply reply) {
            connections.updateShardMap(reply.map());
            if (shardMap().revision() > reply.map().revision()) { // The node lags behind this client.
                result = call.toResult(new Response.MapReply(shardMap()), attempt.node);
            }
        } else if (groupId != Call.NO_GROUP && !result.isStale() && !call.allowsAnyReplica()) {
            connections.updateCachedLeader(groupId, attempt.node.nodeId);
            connections.confirmCluster();
            if (call.shardId >= 0 && groupId != attempt.groupId && !call.pendingAttempts.isEmpty()) {
                // The shard has moved. With this map, the next call would wait for the same slow node again.
                metadata.refreshShardMap(transport.nowMs());
            }
        }
        finish(call, result, null);
    }

    @Override
    public void onShardMapChanged(@Nullable ShardMap previous) {
        for (Call call : List.copyOf(active)) {
            Action action =
                    call.shardId >= 0 && previous != null ? retries.afterMapChange(call, previous) : Action.NONE;
            if (action != Action.NONE) {
                call.useMigrationTarget = action == Action.FOLLOW_NEW_TARGET;
                call.wrongGroupCount = call.useMigrationTarget ? call.wrongGroupCount : 0;
            }
            // An attempt may still be pending at the shard's old owner. The retry has the same request id, so it is
            // safe if both arrive.
            boolean isRerouted =
                    action != Action.NONE && call.state != State.AWAITING_WINDOW && call.state != State.DONE;
            if (isRerouted || call.state == State.AWAITING_MAP) {
                route(call);
            }
        }
    }

    /**
     * Starts every call again in the new cluster, except the writes that a cluster that has disappeared may have applied.
     * A write that went to leftover nodes was meant for the new cluster all along.
     */
    @Override
    public void onClusterReplaced(boolean wasOutnumbered) {
        Extension previous = extension;
        extension = null;
        if (previous != null) {
            previous.onClusterReplaced();
        }
        nodeQueues.clear();
        List<Call> calls = List.copyOf(active);
        for (Call call : calls) {
            call.pendingAttempts.clear();
            call.request = null; // A read names the newest version that the client has seen.
            retrier.scheduleRetry(call, transport.nowMs());
        }
        for (Call call : calls) {
            if (!wasOutnumbered && call.state != State.DONE && call.attempts > 0 && call.outcome.isUnknown()) {
                fail(call, ClientErrors.clusterReplacedError(call));
            }
        }
    }

    @Override
    public void onConnected(NodeLink node) {
        NodeQueue queue = queueOf(node);
        while (!queue.unsentCalls.isEmpty()) {
            Call call = queue.unsentCalls.element();
            if (call.pinnedNodeId == 0 || call.pinnedNodeId == node.nodeId || call.pinnedAddress != null) {
                send(call, queue);
            } else {
                route(call); // The address now leads to another node.
            }
        }
    }

    @Override
    public void onDisconnected(NodeLink node) {
        NodeQueue queue = queueOf(node);
        nodeQueues.remove(node);
        connections.invalidateCachedLeader(node);
        List<Call.Attempt> pendingAttempts = List.copyOf(queue.pendingAttempts.values());
        List<Call> unsentCalls = new ArrayList<>(queue.unsentCalls);
        unsentCalls.addAll(queue.waitingLargeWrites);
        unsentCalls.forEach(retrier::retryAfterDisconnect);
        for (Call.Attempt attempt : pendingAttempts) {
            attempt.call.pendingAttempts.remove(attempt);
            if (attempt.call.state == State.SENT) {
                retrier.retryAfterDisconnect(attempt.call);
            }
        }
        if (shardMap() == null) {
            for (Call call : List.copyOf(active)) {
                if (call.state == State.AWAITING_MAP && connections.allEndpointsFailedPermanently(call.startedMs)) {
                    failAsUnavailable(call, transport.nowMs());
                }
            }
            connections.connectToNextEndpoint(transport.nowMs());
        }
    }

    void reroute(int groupId, Predicate<Call> filter) {
        for (Call call : List.copyOf(active)) {
            if (call.groupId == groupId && filter.test(call)) {
                route(call);
            }
        }
    }

    void resumeWaitingWrites(DeduplicationSession session) {
        while (!session.waitingWrites.isEmpty() && (session.isRetired() || session.hasWindowCapacity())) {
            Call call = session.waitingWrites.poll();
            if (call.state == State.AWAITING_WINDOW) {
                route(call);
            }
        }
    }

    // --- Timeouts ---

    /** Processes all retries, call deadlines and connection timeouts that are due, and requests the next check. */
    void onTimer() {
        long nowMs = transport.nowMs();
        for (Call call : List.copyOf(active)) {
            if (call.state != State.DONE && call.deadlineMs <= nowMs) {
                timeOut(call, nowMs);
            } else if (call.state != State.DONE && call.nextCheckMs <= nowMs) {
                retrier.retryDueCall(call, nowMs);
            }
        }
        for (Iterator<Call> i = queued.iterator(); i.hasNext(); ) {
            Call call = i.next();
            if (call.deadlineMs <= nowMs) {
                i.remove();
                fail(call, ClientErrors.queueTimeoutError(call));
            }
        }
        for (NodeLink node : List.copyOf(connections.allLinks())) {
            if (node.state == NodeLink.State.OPEN) {
                sendWaitingLargeWrites(queueOf(node));
                connections.checkProbe(node, queueOf(node).pendingLargeBytes > 0, nowMs);
            }
            if (node.state == NodeLink.State.CONNECTING) {
                connections.checkHandshake(node, nowMs);
            }
        }
        if (shardMap() == null && !active.isEmpty()) {
            connectToNextEndpoint(nowMs);
        }
        active.forEach(call -> scheduler.checkNoLaterThan(call.nextCheckMs));
        queued.forEach(call -> scheduler.checkNoLaterThan(call.deadlineMs));
    }

    private void timeOut(Call call, long nowMs) {
        List<Call.Attempt> pendingAttempts = List.copyOf(call.pendingAttempts);
        if (call.state == State.AWAITING_CAPACITY) {
            fail(call, ClientErrors.overloadError(call, call.awaitedQueue.node, nowMs));
        } else {
            failAsUnavailable(call, nowMs);
        }
        for (Call.Attempt attempt : pendingAttempts) {
            NodeLink node = attempt.node;
            if (node.state == NodeLink.State.OPEN && node.lastResponseMs + config.requestTimeoutMs() <= nowMs) {
                connections.closeUnresponsiveConnection(node, "did not respond");
            }
        }
    }

    // --- Completion ---

    void failAsUnavailable(Call call, long nowMs) {
        fail(call, ClientErrors.timeoutOrUnavailableError(call, connections, nowMs));
    }

    void fail(Call call, KvException failure) {
        finish(call, null, failure);
    }

    /** Completes a call and releases its resources. Exactly one of {@code result} and {@code failure} is non-null. */
    private void finish(Call call, @Nullable Result result, @Nullable KvException failure) {
        router.recordSilence(call, transport.nowMs());
        call.transitionTo(State.DONE);
        for (Call.Attempt attempt : call.pendingAttempts) {
            attempt.queue.removeAttempt(attempt.correlationId);
            if (call.largeBytes > 0) {
                scheduler.checkNoLaterThan(transport.nowMs());
            }
        }
        call.pendingAttempts.clear();
        if (call.activeIndex >= 0) {
            flow.release(call);
            Call last = active.removeLast();
            if (last != call) {
                active.set(call.activeIndex, last);
                last.activeIndex = call.activeIndex;
            }
        }

        if (!call.internal) {
            onCallFinished.run();
        }
        if (failure == null) {
            events.onCallSucceeded(call);
            call.future.complete(result);
        } else {
            if (!closed) {
                events.onCallFailed(call, failure, connections);
            }
            call.future.completeExceptionally(failure);
        }
        if (call.session != null) {
            // This follows the completion, so a caller that stops waiting either gets the result or pins the id in
            // time.
            sessions.releaseSequenceNumber(call, failure);
            resumeWaitingWrites(call.session);
        }
        if (!isAdmitting) { // Avoid recursion when a dequeued call finishes immediately; the outer loop continues.
            isAdmitting = true;
            while (!closed && !queued.isEmpty() && flow.tryAdmit(queued.element())) {
                activate(queued.remove());
            }
            isAdmitting = false;
        }
    }

    /** Fails all unfinished calls and watches, and rejects new ones. The mapper may replace each call's exception. */
    void close(UnaryOperator<KvException> failureMapper) {
        closed = true;
        List<Call> unfinished = new ArrayList<>(active);
        unfinished.addAll(queued);
        queued.clear();
        for (Call call : unfinished) {
            if (call.state != State.DONE) {
                fail(call, failureMapper.apply(ClientErrors.clientClosedError(call)));
            }
        }
        onViewClosed();
    }

    void onViewClosed() {
        if (extension != null) {
            extension.onClosed(ClientErrors.watchClientClosedError());
        }
    }

    void onTransportFailure(Throwable cause) {
        events.onTransportFailure(cause);
        closed = true;
        if (extension != null) {
            extension.onClosed(ClientErrors.internalError(cause, KvException.Outcome.NOT_APPLIED, null));
        }
        close(failure -> ClientErrors.internalError(
                cause, failure.outcome(), failure.requestId().orElse(null)));
    }

    /** Checks the invariants of the calls and watches, which hold between any two callbacks of the transport. */
    void checkInvariants() {
        require(queued.isEmpty() || !flow.hasCapacity(), "a call is queued only while the limit is reached");
        for (Call call : active.subList(Math.max(0, active.size() - MAX_CHECKED), active.size())) {
            State state = call.state;
            require(state != State.QUEUED && state != State.DONE, "an active call has started and has not finished");
            require(
                    scheduler.nextCheckMs() <= Math.min(call.nextCheckMs, call.deadlineMs),
                    "a call is checked in time");
            require(
                    (call.awaitedQueue != null)
                            == (state == State.AWAITING_CONNECTION || state == State.AWAITING_CAPACITY),
                    "exactly the calls that wait for a node have a queue");
            require(state != State.SENT || !call.pendingAttempts.isEmpty(), "a sent call has a pending attempt");
            for (Call.Attempt attempt : call.pendingAttempts) {
                require(nodeQueues.get(attempt.node) == attempt.queue, "a pending attempt has an open connection");
                require(!call.isWrite || call.tag != null && call.outcome.isUnknown(), "a pending write is in doubt");
            }
        }
        if (extension != null) {
            extension.checkInvariants();
        }
    }
}
