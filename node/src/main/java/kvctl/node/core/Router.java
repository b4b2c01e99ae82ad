package kvctl.node.core;

import java.util.Map;
import java.util.function.LongFunction;
import java.util.function.Supplier;
import kvctl.node.controller.Controller;
import kvctl.node.kv.KvMachine;
import kvctl.node.kv.command.RestoreCommand;
import kvctl.node.kv.command.TxnCommand;
import kvctl.node.topology.Topology;
import kvctl.protocol.Ack;
import kvctl.protocol.Freshness;
import kvctl.protocol.Hello;
import kvctl.protocol.Limits;
import kvctl.protocol.Op;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Response.Code;
import kvctl.protocol.Response.Refused;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;
import kvctl.protocol.Txn;
import kvctl.raft.CompletionCallback;
import kvctl.raft.MultiRaft;

/**
 * Routes client requests to the local replicas. It finds the group that serves a key, proposes writes, starts reads,
 * and converts the results to responses. Only the node's event loop thread uses this class.
 */
final class Router {
    private final Topology.Node self;
    private final MultiRaft turn;
    private final ReplicaManager groups;
    private final Leaders leaders;
    private final NodeReport report;
    private final ShardViews views;
    private final ExpiryScheduler timekeeper;
    private final Watches watches;
    private final Consistency consistency;
    private final UpgradePolicy upgrades;
    private final VersionFloorEnforcer versionFloor;
    private final Supplier<ShardMap> newest;
    private long nowMs;

    /**
     * Creates a request router for the node's replicas.
     *
     * @param reporter builds the node's status responses
     * @param views the shard snapshots that clients read page by page
     * @param latestMap supplies the latest shard map that this node knows, without leader hints
     */
    Router(
            MultiRaft turn,
            ReplicaManager groups,
            Leaders leaders,
            NodeReport report,
            ShardViews views,
            Supplier<ShardMap> newest) {
        this.self = groups.self();
        this.turn = turn;
        this.groups = groups;
        this.leaders = leaders;
        this.report = report;
        this.views = views;
        this.timekeeper = new ExpiryScheduler(turn, groups, groupId -> noRoom(groupId, true) == null);
        this.watches = new Watches(groups);
        this.consistency = new Consistency(turn, groups, leaders);
        this.upgrades = new UpgradePolicy(groups, report);
        this.versionFloor = new VersionFloorEnforcer(turn, groups);
        this.newest = newest;
    }

    VersionFloorEnforcer versionFloor() {
        return versionFloor;
    }

    /** Sets the current time on the replica clock. */
    void now(long replicaMs) {
        nowMs = replicaMs;
        groups.now(replicaMs);
    }

    /**
     * Handles one client request. The response is sent immediately or at the end of an event-loop iteration.
     *
     * @param realMs the current time on the clock that the request's deadline refers to
     * @param replicaMs the current time on the replica clock
     */
    void take(PendingRequest pending, long realMs, long replicaMs) {
        if (realMs >= pending.deadlineMs()) {
            pending.answer(
                    refused(Code.EXPIRED, "The time limit of this request had passed before it was started.", 0));
            return;
        }
        now(replicaMs);
        Request request = pending.request();
        if (request instanceof Request.Write write) {
            write(pending, write);
        } else if (request instanceof Request.Get get) {
            get(pending, get);
        } else if (request instanceof Request.Transact transact) {
            transact(pending, transact);
        } else if (request instanceof Request.Watch watch) {
            watch(pending, watch);
        } else if (request instanceof Request.Scan scan) {
            scan(pending, scan);
        } else if (request instanceof Request.ReadView view) {
            readView(pending, view);
        } else if (request instanceof Request.Restore restore) {
            restore(pending, restore);
        } else {
            takeOfCluster(pending, request);
        }
    }

    private void takeOfCluster(PendingRequest pending, Request request) {
        if (request instanceof Request.GetMap) {
            pending.answer(
                    report.isLost() ? refused(Code.BUSY, report.outside(), 0) : new Response.MapReply(leaders.map()));
        } else if (request instanceof Request.GetStatus) {
            pending.answer(new Response.StatusReply(report.status(nowMs)));
        } else if (request instanceof Request.GetVersion) {
            pending.answer(new Response.VersionReply(report.version()));
        } else if (request instanceof Request.TransferLeadership transfer) {
            pending.answer(transfer(transfer));
        } else if (request instanceof Request.Campaign campaign) {
            pending.answer(campaign(campaign.groupId()));
        } else if (request instanceof Request.GetEntryTexts get) {
            pending.answer(
                    pending.isDoorFull()
                            ? PendingRequest.DOOR_FULL
                            : new Response.EntryTextsReply(report.entryTexts(get.count())));
        } else if (request instanceof Request.GetShards) {
            pending.answer(new Response.ShardsReply(report.shards()));
        } else if (request instanceof Request.OfFaults) {
            pending.answer(Core.obeysNoFaults(self.name()));
        } else if (request instanceof Request.OfPrograms) {
            pending.answer(refused(Code.BAD_REQUEST, self.name() + " is a node of kvctl, and runs no program.", 0));
        } else {
            control(pending, request);
        }
    }

    /**
     * Responds to the watches that are ready and schedules key expiry. Called at the end of each event-loop iteration.
     */
    void tick() {
        watches.tick(nowMs);
        timekeeper.tick(nowMs);
    }

    /** Returns the time at which the next pending watch times out. This timer may fire slightly late. */
    long nextTimerMs() {
        return watches.nextDeadlineMs();
    }

    /** Returns the time at which the next key is due to expire. */
    long nextDeadlineMs() {
        return timekeeper.nextDeadlineMs();
    }

    void stop() {
        watches.stop(this::refuseAtStop);
    }

    // --- Controller requests ---

    private void control(PendingRequest pending, Request request) {
        Controller controller = groups.controller();
        if (controller == null) {
            pending.answer(notHere(ShardMap.CONTROLLER));
        } else if (request instanceof Request.SteerMoves steer) {
            turn.propose(ShardMap.CONTROLLER, Controller.steer(steer), waiting(pending, ShardMap.CONTROLLER));
        } else if (request instanceof Request.Reconfigure change && !change.planOnly()) {
            reconfigure(pending, change);
        } else {
            turn.read(ShardMap.CONTROLLER, waiting(pending, ShardMap.CONTROLLER));
        }
    }

    private void reconfigure(PendingRequest pending, Request.Reconfigure change) {
        Refused older = Controller.changesMembers(change.change()) ? older(Hello.CHANGES_MEMBERS, true) : null;
        if (older != null) {
            pending.answer(older);
            return;
        }
        Refused noRoom = leaders.leads(ShardMap.CONTROLLER) ? noRoom(ShardMap.CONTROLLER, true) : null;
        if (noRoom != null) {
            pending.answer(noRoom);
            return;
        }
        propose(pending, ShardMap.CONTROLLER, () -> Controller.reconfigure(change));
    }

    /**
     * Returns a rejection if some node runs a release that cannot decode entries of this protocol version, otherwise
     * null.
     */
    private Refused older(int version, boolean isThere) {
        String name = report.older(version, isThere);
        return name == null
                ? null
                : refused(
                        Code.CONFLICT,
                        name + " runs an older release of kvctl that does not support this; restart the node with "
                                + "this release first.",
                        0);
    }

    private void write(PendingRequest pending, Request.Write write) {
        String problem = write.op() == Op.CAS && pending.ack() == Ack.LEADER
                ? "A cas can't be acknowledged by the leader alone, because its result is known only when it is "
                        + "applied."
                : Limits.validateWrite(write.key(), write.value());
        if (problem != null) {
            pending.answer(refused(Code.BAD_REQUEST, problem, 0));
            return;
        }
        int shardId = Shards.forKey(write.key(), shards());
        int groupId = groupOf(shardId);
        Refused older = write.tag().isNamed() ? older(Hello.NAMES_WRITES, false) : null;
        Refused refusal = older == null ? refusal(groupId, shardId, write.op() == Op.DELETE) : older;
        if (refusal != null) {
            pending.answer(refusal);
            return;
        }
        byte[] command;
        try {
            command = upgrades.wrapIfDue(groupId, shardId, KvMachine.command(write, shardId), false);
        } catch (IllegalArgumentException e) {
            pending.answer(refused(Code.BAD_REQUEST, e.getMessage(), 0));
            return;
        }
        if (write.op() != Op.PUT) {
            timekeeper.endFirst(groupId, shardId, write.key());
        }
        if (consistency.isByLeaderAlone(pending, write, groups.machines().get(groupId), shardId)) {
            turn.proposeWithLeaderAck(groupId, command, waiting(pending, groupId));
        } else {
            turn.propose(groupId, command, waiting(pending, groupId));
        }
    }

    /**
     * Returns the reason for rejecting a write to the shard without proposing it, or null if it may be proposed. A
     * write on a follower passes this check, because {@link MultiRaft} rejects it.
     */
    private Refused refusal(int groupId, int shardId, boolean small) {
        KvMachine machine = groups.machines().get(groupId);
        if (machine == null) {
            return notHere(groupId);
        }
        if (!leaders.leads(groupId)) {
            return null;
        }
        if (versionFloor.isPending(groupId, shardId)) {
            return restoring(shardId);
        }
        // Reject without proposing, because clients keep retrying until the shard has reached its new group.
        return machine.serves(shardId) ? noRoom(groupId, small) : notServed(groupId, shardId);
    }

    private void restore(PendingRequest pending, Request.Restore restore) {
        int groupId = restore.shardId() < shards() ? groupOf(restore.shardId()) : ShardMap.NO_GROUP;
        boolean hasEnds = Response.Row.anyEnds(restore.rows());
        Refused older = older(Hello.SHARD_UPGRADE_VERSION, false);
        Refused refusal = older == null ? refusal(groupId, restore.shardId(), false) : older;
        if (refusal != null) {
            pending.answer(refusal);
        } else if (hasEnds) {
            proposeStamped(
                    pending, groupId, restore.shardId(), stampMs -> RestoreCommand.encode(restore, shards(), stampMs));
        } else {
            propose(pending, groupId, () -> RestoreCommand.encode(restore, shards(), 0));
        }
    }

    private void transact(PendingRequest pending, Request.Transact transact) {
        Txn txn = transact.txn();
        String problem = txn.problem();
        problem = problem == null ? Txn.apart(txn.keys(), shards()) : problem;
        if (problem != null) {
            pending.answer(refused(Code.BAD_REQUEST, problem, 0));
            return;
        }
        int shardId = Shards.forKey(transact.key(), shards());
        int groupId = groupOf(shardId);
        boolean onlyDeletes = txn.writes().stream().allMatch(write -> write.action() == Txn.Action.DELETE);
        Refused older = older(Hello.KEEPS_TIME, false);
        Refused refusal = older == null ? refusal(groupId, shardId, onlyDeletes) : older;
        if (refusal == null) {
            proposeStamped(
                    pending,
                    groupId,
                    shardId,
                    stampMs -> upgrades.wrapIfDue(
                            groupId, shardId, new TxnCommand(shardId, transact.tag(), stampMs, txn).encode(), true));
        } else {
            pending.answer(refusal);
        }
    }

    /**
     * Proposes a command that carries the shard's current timestamp. A new leader rejects the request until it has
     * applied all entries that earlier leaders timestamped, because only then does it know the shard's time (HAZARDS
     * T2).
     */
    private void proposeStamped(PendingRequest pending, int groupId, int shardId, LongFunction<byte[]> command) {
        if (turn.isLeaderReady(groupId)) {
            propose(
                    pending,
                    groupId,
                    () -> command.apply(groups.machines().get(groupId).clocks().stamp(shardId)));
        } else if (turn.leaderId(groupId) == self.id()) {
            pending.answer(refused(
                    Code.BUSY,
                    "%s has only just been elected in %s.".formatted(self.name(), leaders.name(groupId)),
                    0));
        } else {
            pending.answer(leaders.notLeader(groupId));
        }
    }

    /**
     * Encodes and proposes a command, or rejects the request if it is invalid.
     *
     * @param command encodes the command; it throws {@link IllegalArgumentException} with a user-facing message if the
     *     request is invalid
     */
    private void propose(PendingRequest pending, int groupId, Supplier<byte[]> command) {
        byte[] bytes;
        try {
            bytes = command.get();
        } catch (IllegalArgumentException e) {
            pending.answer(refused(Code.BAD_REQUEST, e.getMessage(), 0));
            return;
        }
        turn.propose(groupId, bytes, waiting(pending, groupId));
    }

    /**
     * Handles a watch request. Every such request confirms leadership again, so that a watch does not wait long on a
     * partitioned node.
     */
    private void watch(PendingRequest pending, Request.Watch watch) {
        int groupId = watch.shardId() < shards() ? groupOf(watch.shardId()) : ShardMap.NO_GROUP;
        Refused refusal = groups.machines().containsKey(groupId) ? older(Hello.KEEPS_TIME, false) : notHere(groupId);
        if (watch.watched().length > Limits.MAX_KEY_BYTES) {
            pending.answer(refused(Code.BAD_REQUEST, Limits.validateKey(watch.watched()), 0));
        } else if (refusal != null) {
            pending.answer(refusal);
        } else if (!timekeeper.begin(groupId, watch.shardId(), waiting(pending, groupId))) {
            turn.read(groupId, waiting(pending, groupId));
        }
    }

    /**
     * Opens a snapshot view of a shard or reads its next page. Followers serve this request too, so that replicas can
     * be compared.
     */
    private void readView(PendingRequest pending, Request.ReadView view) {
        if (view.viewId() != 0) {
            pending.answer(
                    pending.isDoorFull() ? PendingRequest.DOOR_FULL : views.read(view.viewId(), view.from(), nowMs));
            return;
        }
        int groupId = view.shardId() < shards() ? groupOf(view.shardId()) : ShardMap.NO_GROUP;
        boolean isHere = groups.machines().containsKey(groupId);
        if (isHere && pending.freshness() != null && pending.freshness().level() == Freshness.Level.STALE) {
            // Needs no leader, because a group that has lost most of its disks cannot elect one.
            waiting(pending, groupId).onSuccess(0, null);
        } else if (isHere) {
            turn.readOnAnyReplica(groupId, waiting(pending, groupId));
        } else {
            pending.answer(notHere(groupId));
        }
    }

    private void read(PendingRequest pending, int shardId) {
        int groupId = groupOf(shardId);
        if (!groups.machines().containsKey(groupId)) {
            pending.answer(notHere(groupId));
        } else if (consistency.isPlain(pending)) {
            turn.read(groupId, waiting(pending, groupId));
        } else {
            consistency.read(waiting(pending, groupId), nowMs);
        }
    }

    private RequestCallback waiting(PendingRequest pending, int groupId) {
        return new RequestCallback(this, pending, groupId, null);
    }

    /**
     * Returns the group to which requests for a shard are routed. It prefers a local group that serves the shard
     * according to its applied state, and otherwise uses the shard map. Whether the group really serves the shard is
     * decided later, when the write is applied or the read is served (HAZARDS G4).
     */
    private int groupOf(int shardId) {
        int owner = newest.get().shardGroups()[shardId];
        KvMachine ofOwner = groups.machines().get(owner);
        if (ofOwner != null && ofOwner.serves(shardId)) {
            return owner;
        }
        for (Map.Entry<Integer, KvMachine> each : groups.machines().entrySet()) {
            if (each.getValue().serves(shardId)) {
                return each.getKey();
            }
        }
        int taker = newest.get().movingTo()[shardId];
        return ofOwner != null || !groups.machines().containsKey(taker) ? owner : taker;
    }

    int groupOf(byte[] key) {
        return groupOf(Shards.forKey(key, shards()));
    }

    private void get(PendingRequest pending, Request.Get get) {
        String problem = Limits.validateKey(get.key());
        if (problem == null) {
            read(pending, Shards.forKey(get.key(), shards()));
        } else {
            pending.answer(refused(Code.BAD_REQUEST, problem, 0));
        }
    }

    private void scan(PendingRequest pending, Request.Scan scan) {
        int shards = shards();
        if (scan.shardId() < 0 || scan.shardId() >= shards) {
            String message = "There is no shard %d; shards are 0 to %d.".formatted(scan.shardId(), shards - 1);
            pending.answer(refused(Code.BAD_REQUEST, message, 0));
        } else if (scan.limit() < 1 || scan.limit() > Limits.MAX_PAGE_ROWS && scan.limit() != Request.Scan.COUNT) {
            String message = "A page must have 1 to %d rows, not %d.".formatted(Limits.MAX_PAGE_ROWS, scan.limit());
            pending.answer(refused(Code.BAD_REQUEST, message, 0));
        } else {
            read(pending, scan.shardId());
        }
    }

    private int shards() {
        return leaders.map().shardGroups().length;
    }

    /**
     * Completes a request once its write has been applied or accepted by the leader, or once its read may be served.
     * Called by {@link RequestCallback#onSuccess}.
     */
    void done(RequestCallback waiting, long index, Object reply) {
        PendingRequest pending = waiting.pending();
        Request request = pending.request();
        KvMachine machine = groups.machines().get(waiting.groupId());
        if (!changes(request) && pending.isDoorFull()) {
            pending.answer(PendingRequest.DOOR_FULL);
        } else if (waiting.relaxedTo() != Freshness.Level.STALE
                && versionFloor.isPending(waiting.groupId(), shardRead(request))) {
            pending.answer(restoring(shardRead(request)));
        } else if (request instanceof Request.Get get) {
            // A read waits for at most one expiry tick.
            boolean mayWait = reply == null && waiting.relaxedTo() != Freshness.Level.STALE;
            serve(waiting, get, mayWait);
        } else if (request instanceof Request.Watch watch) {
            watches.add(pending, watch, waiting.groupId(), nowMs);
        } else if (request instanceof Request.Scan scan) {
            Response found = scan.limit() == Request.Scan.COUNT ? machine.count(scan) : machine.scan(scan);
            pending.answer(consistency.answer(waiting, scan.shardId(), found, nowMs));
        } else if (request instanceof Request.ReadView view) {
            pending.answer(views.open(machine, view.shardId(), nowMs));
        } else if (request instanceof Request.GetConfiguration get) {
            pending.answer(groups.controller().configuration(get.number()));
        } else if (request instanceof Request.Reconfigure change && change.planOnly()) {
            pending.answer(groups.controller().plan(change));
        } else {
            pending.answer(
                    reply instanceof Response answer
                            ? answer
                            : new Response.Accepted((Long) reply, waiting.groupId(), index));
        }
    }

    /** Returns the shard that a get, scan or watch reads, or -1 for any other request. */
    private int shardRead(Request request) {
        if (request instanceof Request.Get get) {
            return Shards.forKey(get.key(), shards());
        } else if (request instanceof Request.Scan scan) {
            return scan.shardId();
        }
        return request instanceof Request.Watch watch ? watch.shardId() : -1;
    }

    private static Refused restoring(int shardId) {
        return refused(Code.BUSY, "Shard " + shardId + " is still being restored from a checkpoint.", 0);
    }

    /**
     * Serves a get from the local state machine.
     *
     * @param mayWait whether to wait for the entry that expires the key if its TTL has elapsed; the get is rejected if
     *     there is no disk space for that entry
     */
    private void serve(RequestCallback waiting, Request.Get get, boolean mayWait) {
        int groupId = waiting.groupId();
        int shardId = Shards.forKey(get.key(), shards());
        KvMachine machine = groups.machines().get(groupId);
        if (mayWait && timekeeper.endFirst(groupId, shardId, get.key(), waiting)) {
            return;
        }
        boolean isOverdue =
                mayWait && leaders.leads(groupId) && machine.clocks().isOverdue(shardId, get.key());
        Response answer = isOverdue ? noRoom(groupId, true) : null;
        if (answer == null) {
            answer = consistency.answer(waiting, shardId, machine.get(shardId, get), nowMs);
        }
        waiting.pending().answer(answer);
    }

    /** Converts a Raft failure to a rejection and sends it to the client. Called by {@link RequestCallback#onFailure}. */
    void failed(RequestCallback waiting, CompletionCallback.Failure why) {
        int groupId = waiting.groupId();
        boolean write = changes(waiting.pending().request());
        Response answer = switch (why) {
            case NOT_LEADER -> write ? leaders.notLeader(groupId) : consistency.notLeader(waiting, nowMs);
            case TOO_OLD -> consistency.tooOld(waiting, nowMs);
            case TOO_BUSY -> refused(Code.BUSY, leaders.name(groupId) + " has too many requests waiting.", 0);
            case LOST_LEADERSHIP ->
                write
                        ? refused(
                                Code.LOST_LEADERSHIP,
                                "%s lost the leadership of %s during the write."
                                        .formatted(self.name(), leaders.name(groupId)),
                                turn.leaderId(groupId))
                        : leaders.notLeader(groupId);
            case STOPPED ->
                write ? refused(Code.STOPPING, self.name() + " is stopping.", 0) : leaders.notLeader(groupId);
        };
        waiting.pending().answer(answer);
    }

    /** Rejects a request that was never started because the node is shutting down. */
    void refuseAtStop(PendingRequest pending) {
        pending.answer(refused(Code.NOT_LEADER, self.name() + " is stopping.", 0));
    }

    /**
     * Returns whether the request changes replicated state. The proposal of such a request may still be applied after a
     * failure, so its outcome is unknown without a response (HAZARDS E10).
     */
    private static boolean changes(Request request) {
        return request instanceof Request.Write
                || request instanceof Request.Transact
                || request instanceof Request.Restore
                || request instanceof Request.SteerMoves
                || request instanceof Request.Reconfigure reconfigure && !reconfigure.planOnly();
    }

    private Refused notServed(int groupId, int shardId) {
        return refused(
                Code.WRONG_GROUP,
                "%s does not serve shard %d at the moment.".formatted(leaders.name(groupId), shardId),
                0);
    }

    private Refused notHere(int groupId) {
        if (!groups.isKnown()) {
            return refused(Code.WRONG_GROUP, report.outside(), 0);
        }
        int member = groups.memberElsewhere(groupId);
        if (member != 0) { // Redirect the client, or one with an outdated map would keep retrying this node.
            String message = "%s no longer has a replica of %s, but %s does."
                    .formatted(self.name(), leaders.name(groupId), leaders.nodeName(member));
            return refused(Code.NOT_LEADER, message, member);
        }
        return refused(Code.WRONG_GROUP, "%s has no replica of %s.".formatted(self.name(), leaders.name(groupId)), 0);
    }

    /**
     * Returns a rejection if the group, which this node leads, has too little disk space for the write, otherwise null
     * (HAZARDS D12).
     */
    private Refused noRoom(int groupId, boolean small) {
        String full = groups.room().fullNode(newest.get(), groupId, small, id -> isAlive(groupId, id));
        return full == null
                ? null
                : refused(
                        Code.BUSY,
                        "%s accepts no writes: the %s of %s is nearly full."
                                .formatted(leaders.name(groupId), report.place(), full),
                        0);
    }

    private boolean isAlive(int groupId, int nodeId) {
        return nodeId == self.id()
                || turn.status(groupId).peers().stream()
                        .anyMatch(peer -> peer.nodeId() == nodeId && leaders.isAlive(peer, nowMs));
    }

    private Response transfer(Request.TransferLeadership transfer) {
        int groupId = transfer.groupId();
        if (!turn.groupIds().contains(groupId)) {
            return notHere(groupId);
        }
        if (!newest.get().group(groupId).nodeIds().contains(transfer.toNodeId())) {
            return refused(
                    Code.BAD_REQUEST,
                    "Node %d has no replica of %s.".formatted(transfer.toNodeId(), leaders.name(groupId)),
                    0);
        }
        if (!leaders.leads(groupId)) {
            return leaders.notLeader(groupId);
        }
        if (isAlive(groupId, transfer.toNodeId())) {
            // Skip an unresponsive target, because writes are blocked until the target has caught up.
            turn.transferLeadership(groupId, transfer.toNodeId(), nowMs);
        }
        return new Response.Ok();
    }

    private Response campaign(int groupId) {
        if (!self.settings().faults()) {
            return Core.obeysNoFaults(self.name());
        } else if (!turn.groupIds().contains(groupId)) {
            return notHere(groupId);
        }
        String message = "%s can't stand for election in %s now: only a follower that may vote can.";
        return turn.forceElection(groupId, nowMs)
                ? new Response.Ok()
                : refused(Code.CONFLICT, message.formatted(self.name(), leaders.name(groupId)), 0);
    }

    private static Refused refused(Code code, String message, int leaderId) {
        return new Refused(code, message, leaderId);
    }
}
