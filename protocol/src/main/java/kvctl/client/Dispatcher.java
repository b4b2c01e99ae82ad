package kvctl.client;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BiFunction;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;

/**
 * Drives each call to completion: it routes the request, sends it, retries it and times it out. The dispatcher runs on
 * the transport's event loop and has no threads, clock or random source of its own, so the simulator can run it
 * unmodified.
 *
 * <p>A call is in one {@link Call.State} at a time, but it may have several attempts pending at different nodes, all
 * with the same tag. The first successful response wins. An attempt is in doubt until it is definitely rejected, and a
 * write that fails while an attempt is in doubt has an unknown outcome (HAZARDS E10, E11). Every call has a time at
 * which it is next checked, and a single timer serves all calls.
 */
final class Dispatcher implements ConnectionManager.Events {
    /**
     * The minimum interval between resending a group's waiting calls because of a new leader hint. Without it, two
     * nodes with conflicting hints would cause a retry storm.
     */
    private static final long LEADER_NEWS_MS = 20;

    private final Transport transport;
    private final ClientConfig config;
    private final ConnectionManager nodes;
    private final Routes routes;
    private final Runnable finished;
    private final List<Call> active = new ArrayList<>();
    private final ArrayDeque<Call> queued = new ArrayDeque<>();
    private final Map<Integer, Session> sessions = new TreeMap<>();
    private final Map<Integer, Long> leaderNewsMs = new TreeMap<>();
    private long wakeAtMs = Long.MAX_VALUE;
    private int nextRotation;
    private long refreshedMs = Long.MIN_VALUE / 2;
    private boolean refreshing;
    private boolean admitting;
    private boolean closed;

    /**
     * Creates a dispatcher on the given transport.
     *
     * @param onCallFinished runs whenever one of the user's calls finishes
     */
    Dispatcher(Transport transport, ClientConfig config, Runnable finished) {
        this.transport = transport;
        this.config = config;
        this.finished = finished;
        this.nodes = new ConnectionManager(transport, config, this);
        this.routes = new Routes(nodes);
        this.nextRotation = transport.random().nextInt(1 << 16);
    }

    ShardMap map() {
        return nodes.map();
    }

    void submit(Call call) {
        long nowMs = transport.nowMs();
        call.startedMs = nowMs;
        call.deadlineMs = Math.min(nowMs + call.timeoutMs, call.task.untilMs());
        call.nextMs = call.deadlineMs;
        call.rotation = nextRotation++ & 0xffff;
        if (closed) {
            finish(call, null, ErrorMessages.closed(call));
        } else if (active.size() >= config.maxInFlight()) {
            queued.add(call);
            wakeBy(call.deadlineMs);
        } else {
            admit(call);
        }
    }

    private void admit(Call call) {
        call.slot = active.size();
        active.add(call);
        route(call);
    }

    /** Chooses the next destination of a call and sends the call there, or makes it wait if no node is available. */
    private void route(Call call) {
        long nowMs = transport.nowMs();
        if (call.fixedAddress != null) {
            sendOrPark(call, nodes.at(call.fixedAddress), nowMs);
        } else if (nodes.map() == null) {
            await(call, Call.State.NO_MAP, call.deadlineMs);
            nodes.seekMap(nowMs);
            wakeBy(nowMs + config.nextEndpointMs());
        } else {
            String missing = routes.locate(call);
            NodeLink target = missing != null || call.groupId == Call.NOBODY ? null : routes.choose(call, nowMs);
            if (missing != null) {
                finish(call, null, ErrorMessages.of(call, KvException.Code.BAD_REQUEST, missing));
            } else if (target != null) {
                sendOrPark(call, target, nowMs);
            } else {
                lookElsewhere(call, nowMs);
                backOff(call, nowMs);
            }
        }
    }

    private void sendOrPark(Call call, NodeLink node, long nowMs) {
        if (node.state == NodeLink.State.OPEN) {
            send(call, node);
            return;
        }
        if (node.state == NodeLink.State.IDLE) {
            nodes.connect(node, nowMs);
            wakeBy(nowMs + config.requestTimeoutMs());
        }
        await(call, Call.State.PARKED, call.fixed() ? call.deadlineMs : nowMs + config.silentMs());
        node.parked.add(call);
        call.parkedAt = node;
    }

    private void send(Call call, NodeLink node) {
        long nowMs = transport.nowMs();
        if (call.task.isOver(nowMs)) {
            finish(call, null, ErrorMessages.tooLate(call));
            return;
        }
        if (call.write && call.tag == null && !openSession(call)) {
            return;
        }
        if (call.request == null) {
            call.word(nodes.seen(call.shardId));
        }
        if (call.request.leastVersion() > node.version) {
            String older = node.name + " runs an older release of kvctl, which can't do this.";
            finish(call, null, ErrorMessages.of(call, KvException.Code.CONFLICT, older));
            return;
        }
        Call.Attempt attempt = nodes.send(node, call, Math.max(0, call.deadlineMs - nowMs));
        if (attempt == null) {
            call.lastRefusal = "too many requests are waiting for " + node.name;
            call.lastCode = Response.Code.BUSY;
            backOff(call, nowMs);
            return;
        }
        call.open.add(attempt);
        call.attempts++;
        call.exposed += call.write || call.change ? 1 : 0;
        await(call, Call.State.SENT, call.fixed() ? call.deadlineMs : nowMs + config.silentMs());
    }

    /**
     * Assigns a write the next tag of its shard's session. Returns false if the session's window is full, in which case
     * the call is queued on the session.
     */
    private boolean openSession(Call call) {
        Session session = sessions.get(call.shardId);
        if (session == null || session.retired()) {
            session = new Session(transport.epochMs(), transport.random().nextLong());
            sessions.put(call.shardId, session);
        }
        if (!session.hasRoom()) {
            session.waiting.add(call);
            await(call, Call.State.WINDOW, call.deadlineMs);
            return false;
        }
        call.session = session;
        call.tag = session.nextTag();
        return true;
    }

    /**
     * Puts a call into a waiting state until {@code untilMs} at the latest, and stops it waiting for a connection.
     * Every state transition except the one to DONE goes through this method.
     */
    private void await(Call call, Call.State state, long untilMs) {
        call.unpark();
        call.state = state;
        call.nextMs = Math.min(untilMs, call.deadlineMs);
        wakeBy(call.nextMs);
    }

    private void backOff(Call call, long nowMs) {
        int doubled = Math.min(call.backoffs++ / 2, 10);
        long waitMs = Math.min(ClientConfig.BACKOFF_MAX_MS, ClientConfig.BACKOFF_MS << doubled);
        if (call.wrongGroups > 0) {
            routes.alternate(call);
        }
        // Wait 0.5 to 1.5 times the delay, so that calls that failed together do not retry together (HAZARDS A4).
        rest(call, nowMs + waitMs / 2 + transport.random().nextLong(waitMs + 1));
    }

    private void rest(Call call, long untilMs) {
        call.hops = 0;
        await(call, Call.State.BACKOFF, untilMs);
    }

    @Override
    public void answered(Call.Attempt attempt, Response response) {
        Call call = attempt.call;
        call.open.remove(attempt);
        if (response instanceof Response.Refused refused) {
            refused(attempt, refused);
            return;
        }
        NodeLink node = attempt.node;
        Result result = Result.of(response, call, node);
        if (result.isStale() && call.seen.isAheadOf(result)) {
            refused(
                    attempt,
                    new Response.Refused(
                            Response.Code.TOO_OLD,
                            "Its data is older than what this client has " + "already seen.",
                            0));
            return;
        }
        nodes.saw(result);
        int groupId = result.groupId() == Result.NO_GROUP ? attempt.groupId : result.groupId();
        if (response instanceof Response.MapReply reply) {
            result = Result.of(nodes.learn(reply), call, node);
        } else if (groupId != Call.NO_GROUP && !result.isStale() && !call.anyReplica()) {
            nodes.setLeader(groupId, node.nodeId);
        }
        finish(call, result, null);
    }

    private void refused(Call.Attempt attempt, Response.Refused refused) {
        Call call = attempt.call;
        NodeLink node = attempt.node;
        long nowMs = transport.nowMs();
        if ((call.write || call.change) && refused.code().definite()) {
            call.exposed--;
        }
        if (attempt.groupId != call.groupId && !refused.code().equals(Response.Code.SESSION_EXPIRED)) {
            return; // The call has been rerouted to another group and awaits that group's response.
        }
        call.lastCode = refused.code();
        call.lastRefusal = node.name + ": " + refused.message();
        if (call.fixed()) {
            if (call.reads != null && Routes.passes(refused.code())) {
                backOff(call, nowMs);
            } else {
                finish(call, null, ErrorMessages.refused(call, node, refused));
            }
            return;
        }
        if (refused.code() == Response.Code.LOST_LEADERSHIP && call.toProgram) {
            finish(call, null, ErrorMessages.refused(call, node, refused));
            return;
        }
        switch (refused.code()) {
            case BAD_REQUEST, FORBIDDEN, CONFLICT -> finish(call, null, ErrorMessages.refused(call, node, refused));
            case NOT_LEADER -> notLeader(call, node, refused.leaderId(), nowMs);
            case SESSION_EXPIRED -> sessionExpired(call, refused.rememberedFromMs());
            case WRONG_GROUP -> wrongGroup(call, node, nowMs);
            case TOO_OLD -> tooOld(call, node, nowMs);
            case LOST_LEADERSHIP, STOPPING -> {
                nodes.forgetLeader(call.groupId, node);
                backOff(call, nowMs);
            }
            default -> backOff(call, nowMs);
        }
    }

    /**
     * Handles a WRONG_GROUP rejection, which means that the shard has migrated or is migrating. The other group is
     * tried immediately, and after that the two groups are tried alternately with backoff.
     */
    private void wrongGroup(Call call, NodeLink node, long nowMs) {
        refreshMap(nowMs);
        if (!nodes.isMember(call.groupId, node.nodeId)) {
            nodes.forgetLeader(call.groupId, node);
        }
        boolean first = call.wrongGroups++ == 0;
        if (routes.alternate(call) && first) {
            route(call);
            return;
        }
        long waitMs = Math.min(
                ClientConfig.WRONG_GROUP_MAX_MS, ClientConfig.WRONG_GROUP_MS << Math.min(call.wrongGroups - 1, 10));
        rest(call, nowMs + waitMs / 2 + transport.random().nextLong(waitMs / 2 + 1));
    }

    /**
     * Handles a replica whose data is too stale for a read. The other replicas are tried immediately, then the leader,
     * which has the latest data. If all of them fail, the round starts again after a backoff.
     */
    private void tooOld(Call call, NodeLink node, long nowMs) {
        if (call.anyReplica() && !routes.allTooOld(call)) {
            call.tooOld++;
            route(call);
        } else {
            call.tooOld = 0;
            nodes.forgetLeader(call.groupId, node);
            backOff(call, nowMs);
        }
    }

    private void notLeader(Call call, NodeLink node, int hint, long nowMs) {
        nodes.forgetLeader(call.groupId, node);
        // The hint may name the leader of a different group, which the node believes to own the shard.
        boolean member = call.groupId == Call.NO_GROUP || nodes.isMember(call.groupId, hint);
        if (hint != 0 && !member) {
            refreshMap(nowMs);
        }
        NodeLink hinted = hint == node.nodeId || !member ? null : nodes.byId(hint);
        boolean good = Routes.isGood(hinted, nowMs);
        boolean knownIsGood = Routes.isGood(nodes.byId(nodes.leader(call.groupId)), nowMs);
        // Keep a healthy known leader, whether it was hinted or responded itself, until it denies being the leader.
        boolean news = good && !knownIsGood && nodes.setLeader(call.groupId, hint);
        NodeLink leader = nodes.byId(nodes.leader(call.groupId));
        if ((good || knownIsGood) && call.hops < 3 && Routes.usable(call, leader, nowMs)) {
            call.hops++;
            sendOrPark(call, leader, nowMs);
        } else {
            backOff(call, nowMs);
        }
        if (news) {
            wakeGroup(call.groupId, nowMs);
        }
    }

    /** Immediately resends a group's calls that are backing off, because the group has a new leader. */
    private void wakeGroup(int groupId, long nowMs) {
        Long lastMs = leaderNewsMs.get(groupId);
        if (lastMs != null && nowMs < lastMs + LEADER_NEWS_MS) {
            return;
        }
        leaderNewsMs.put(groupId, nowMs);
        for (Call call : List.copyOf(active)) {
            if (call.state == Call.State.BACKOFF && call.groupId == groupId) {
                route(call);
            }
        }
    }

    /**
     * Handles a write whose session the nodes have evicted. If no other attempt is in doubt, the write was not applied
     * and is retried with a new tag. Otherwise its outcome is unknown (HAZARDS E4).
     */
    private void sessionExpired(Call call, long rememberedFromMs) {
        call.exposed--;
        if (call.exposed > 0) {
            call.exposed++;
            finish(call, null, ErrorMessages.sessionExpired(call));
            return;
        }
        Session old = call.session;
        if (!old.retired()) {
            old.retire();
            sessions.put(
                    call.shardId, old.next(transport.epochMs(), rememberedFromMs, call.backoffs, transport.random()));
            releaseWindow(old);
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
    private void lookElsewhere(Call call, long nowMs) {
        if (call.shardId >= 0) {
            refreshMap(nowMs);
        }
    }

    /**
     * Requests the shard map from the nodes in round-robin order. Refreshes are rate-limited, and only one is in flight
     * at a time, however many calls need it.
     */
    private void refreshMap(long nowMs) {
        if (refreshing || nowMs < refreshedMs + ClientConfig.REFRESH_MS) {
            return;
        }
        refreshing = true;
        refreshedMs = nowMs;
        Call.Builder builder = new Call.Builder("map", tag -> new Request.GetMap());
        builder.timeoutMs = 2 * config.silentMs();
        Call refresh = new Call(this, builder);
        refresh.internal = true;
        refresh.startedMs = nowMs;
        refresh.deadlineMs = nowMs + refresh.timeoutMs;
        refresh.rotation = nextRotation++ & 0xffff;
        admit(refresh);
    }

    @Override
    public void mapChanged(ShardMap before) {
        for (Call call : List.copyOf(active)) {
            if (call.state == Call.State.NO_MAP) {
                route(call);
            } else if (call.shardId >= 0 && before != null) {
                follow(call, before);
            }
        }
    }

    /** Reroutes a waiting call to its shard's new owner, or to the target group of the shard's migration. */
    private void follow(Call call, ShardMap before) {
        ShardMap map = nodes.map();
        boolean waits =
                call.state == Call.State.BACKOFF || call.state == Call.State.PARKED || call.state == Call.State.SENT;
        if (map.shardGroups()[call.shardId] != before.shardGroups()[call.shardId]) {
            call.atTarget = false;
            call.wrongGroups = 0;
        } else if (call.state == Call.State.BACKOFF
                && (call.wrongGroups > 0 || call.groupId == Call.NOBODY)
                && map.movingTo()[call.shardId] != before.movingTo()[call.shardId]) {
            call.atTarget = true;
        } else {
            return;
        }
        if (waits) {
            // An attempt may still be pending at the old owner. Both have the same tag, so it is safe if both arrive.
            route(call);
        }
    }

    @Override
    public void opened(NodeLink node) {
        while (node.state == NodeLink.State.OPEN && !node.parked.isEmpty()) {
            Call call = node.parked.poll();
            call.parkedAt = null;
            send(call, node);
        }
    }

    @Override
    public void closed(NodeLink node, List<Call> parked, List<Call.Attempt> open) {
        nodes.forgetLeader(node);
        for (Call call : parked) {
            call.parkedAt = null;
            elsewhere(call);
        }
        for (Call.Attempt attempt : open) {
            Call call = attempt.call;
            call.open.remove(attempt);
            if (call.state == Call.State.SENT) {
                elsewhere(call);
            }
        }
        if (nodes.map() == null) {
            giveUpIfHopeless();
            nodes.seekMap(transport.nowMs());
        }
    }

    private void elsewhere(Call call) {
        long nowMs = transport.nowMs();
        if (call.fixed()) {
            finish(call, null, ErrorMessages.atDeadline(call, nodes, nowMs));
        } else if (call.hops < 3) {
            call.hops++;
            route(call);
        } else {
            backOff(call, nowMs);
        }
    }

    /**
     * Fails the calls that are waiting for the first shard map if every endpoint has failed with an error that retrying
     * will not fix.
     */
    private void giveUpIfHopeless() {
        for (Call call : List.copyOf(active)) {
            if (call.state == Call.State.NO_MAP && nodes.areHopeless(call.startedMs)) {
                finish(call, null, ErrorMessages.atDeadline(call, nodes, transport.nowMs()));
            }
        }
    }

    private void wakeBy(long atMs) {
        if (atMs < wakeAtMs) {
            wakeAtMs = atMs;
            transport.wakeAt(atMs);
        }
    }

    /** Processes all retries, call deadlines and connection timeouts that are due, and schedules the next timer. */
    void wake() {
        long nowMs = transport.nowMs();
        wakeAtMs = Long.MAX_VALUE;
        for (Call call : List.copyOf(active)) {
            if (call.state != Call.State.DONE && call.nextMs <= nowMs) {
                due(call, nowMs);
            }
        }
        for (Iterator<Call> i = queued.iterator(); i.hasNext(); ) {
            Call call = i.next();
            if (call.deadlineMs <= nowMs) {
                i.remove();
                finish(call, null, ErrorMessages.neverTaken(call));
            }
        }
        for (NodeLink node : List.copyOf(nodes.all())) {
            if (node.state == NodeLink.State.CONNECTING) {
                long untilMs = node.connectStartedMs + config.requestTimeoutMs();
                if (untilMs <= nowMs) {
                    nodes.drop(node, "did not answer the greeting");
                } else {
                    wakeBy(untilMs);
                }
            }
        }
        if (nodes.map() == null && !active.isEmpty()) {
            nodes.seekMap(nowMs);
            wakeBy(nowMs + config.nextEndpointMs());
        }
        active.forEach(call -> wakeBy(call.nextMs));
        queued.forEach(call -> wakeBy(call.deadlineMs));
    }

    private void due(Call call, long nowMs) {
        if (call.deadlineMs <= nowMs) {
            List<Call.Attempt> open = List.copyOf(call.open);
            finish(call, null, ErrorMessages.atDeadline(call, nodes, nowMs));
            for (Call.Attempt attempt : open) {
                NodeLink node = attempt.node;
                if (node.state == NodeLink.State.OPEN && node.heardMs + config.requestTimeoutMs() <= nowMs) {
                    nodes.drop(node, "did not respond");
                }
            }
            return;
        }
        boolean silent = call.state == Call.State.PARKED;
        if (silent) {
            suspect(call.parkedAt, nowMs);
        }
        for (Call.Attempt attempt : call.open) {
            if (attempt.node.heardMs + config.silentMs() <= nowMs) {
                suspect(attempt.node, nowMs);
                silent = true;
            }
        }
        if (silent) {
            lookElsewhere(call, nowMs);
        }
        if (call.wrongGroups > 0 && call.state != Call.State.BACKOFF) {
            // This group is unresponsive, and the migration's other group may be serving the shard.
            routes.alternate(call);
        }
        route(call);
    }

    private void suspect(NodeLink node, long nowMs) {
        node.suspectUntilMs = nowMs + 2 * config.silentMs();
    }

    /** Completes a call and releases its resources. Exactly one of {@code result} and {@code failure} is non-null. */
    private void finish(Call call, Result result, KvException failure) {
        call.state = Call.State.DONE;
        for (Call.Attempt attempt : call.open) {
            attempt.node.open.remove(attempt.correlationId);
        }
        call.open.clear();
        call.unpark();
        if (call.slot >= 0) {
            Call last = active.remove(active.size() - 1);
            if (last != call) {
                active.set(call.slot, last);
                last.slot = call.slot;
            }
        }
        if (call.session != null) {
            settle(call, failure);
        }
        if (call.internal) {
            refreshing = false;
        } else {
            finished.run();
        }
        if (failure == null) {
            call.future.complete(result);
        } else {
            call.future.completeExceptionally(failure);
        }
        admitQueued();
    }

    private void admitQueued() {
        if (admitting) {
            return; // Avoid recursion when an admitted call finishes immediately; the outer loop continues.
        }
        admitting = true;
        while (!closed && !queued.isEmpty() && active.size() < config.maxInFlight()) {
            admit(queued.poll());
        }
        admitting = false;
    }

    /**
     * Releases a finished write's sequence number. If the outcome is unknown, the session is retired instead, because
     * the write may still be retried with its request id.
     */
    private void settle(Call call, KvException failure) {
        if (failure != null && failure.outcome() == KvException.Outcome.UNKNOWN) {
            call.session.retire();
        } else {
            call.session.answered(call.tag.seq());
        }
        releaseWindow(call.session);
    }

    private void releaseWindow(Session session) {
        while (!session.waiting.isEmpty() && (session.retired() || session.hasRoom())) {
            Call call = session.waiting.poll();
            if (call.state == Call.State.WINDOW) {
                route(call);
            }
        }
    }

    /**
     * Fails all unfinished calls and rejects new ones. {@code failureMapper} receives each call with its default
     * "client closed" exception, and returns the exception to fail it with.
     */
    void close(BiFunction<Call, KvException, KvException> failure) {
        closed = true;
        List<Call> rest = new ArrayList<>(active);
        rest.addAll(queued);
        queued.clear();
        for (Call call : rest) {
            if (call.state != Call.State.DONE) {
                finish(call, null, failure.apply(call, ErrorMessages.closed(call)));
            }
        }
    }
}
