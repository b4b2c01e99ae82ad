package kvctl.node.core;

import java.util.List;
import java.util.function.LongFunction;
import java.util.function.Supplier;
import kvctl.node.flow.AdmissionController;
import kvctl.node.flow.JobProgressMonitor;
import kvctl.node.flow.JobProgressMonitor.Writers;
import kvctl.node.flow.PendingRequest;
import kvctl.node.kv.KvStateMachine;
import kvctl.node.kv.command.LogCommand;
import kvctl.node.kv.command.RestoreCommand;
import kvctl.node.kv.command.RestoreSessionsCommand;
import kvctl.node.kv.command.ShardFormatUpgradeCommand;
import kvctl.node.kv.command.TxnCommand;
import kvctl.node.kv.command.WriteCommand;
import kvctl.node.topology.Topology;
import kvctl.protocol.AbsoluteExpiry;
import kvctl.protocol.Ack;
import kvctl.protocol.Limits;
import kvctl.protocol.Op;
import kvctl.protocol.RefusalFact;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Response.Code;
import kvctl.protocol.Response.Refused;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;
import kvctl.protocol.Txn;
import kvctl.raft.CompletionCallback;
import kvctl.raft.Entry;
import kvctl.raft.MultiRaft;
import kvctl.raft.UnappliedProposals;
import org.jspecify.annotations.Nullable;

/**
 * Handles the requests that change replicated state. A write passes admission control, is validated and proposed, and is
 * answered when its entry has been applied. Only the node's event loop thread uses this class.
 */
final class WriteHandler implements RequestCallback.Handler {
    private final Topology.Node self;
    private final LocalGroups groups;
    private final MultiRaft raft;
    private final LeaderTracker leaders;
    private final ConsistencyLevelHandler consistency;
    private final ExpiryScheduler expiryScheduler;
    private final KeyVersionFloorEnforcer versionFloor;
    private final ClusterVersionGate versionGate;
    private final SessionEvictionScheduler evictions;
    private final PutBatcher batcher;
    private final AdmissionController admission;
    private final PendingExpiries pendingExpiries = new PendingExpiries();

    /** The number of proposed restores of sessions, which may expire the session of any later write (HAZARDS E15). */
    private int pendingSessionRestores;

    WriteHandler(
            LocalGroups groups,
            ClusterVersionGate versionGate,
            ConsistencyLevelHandler consistency,
            ExpiryScheduler expiryScheduler,
            KeyVersionFloorEnforcer versionFloor,
            JobProgressMonitor jobs) {
        ReplicaManager replicaManager = groups.replicaManager();
        this.self = replicaManager.localNode();
        this.groups = groups;
        this.raft = groups.raft();
        this.leaders = groups.leaders();
        this.consistency = consistency;
        this.expiryScheduler = expiryScheduler;
        this.versionFloor = versionFloor;
        this.versionGate = versionGate;
        this.evictions = new SessionEvictionScheduler(groups);
        this.batcher = new PutBatcher(raft);
        this.admission = new AdmissionController(
                replicaManager.limits(),
                jobs,
                raft::hasLogCapacity,
                replicaManager::writePressure,
                this::handleAdmittedWrite);
    }

    AdmissionController admission() {
        return admission;
    }

    SessionEvictionScheduler sessionEvictions() {
        return evictions;
    }

    /** Proposes the puts that have been queued in this event-loop iteration. */
    void proposeQueuedPuts() {
        batcher.proposeQueued();
    }

    /** Passes a write to admission control, unless this node does not lead, or not every node could apply it. */
    void submit(PendingRequest pending) {
        Request request = pending.request();
        int shardId = shardIdOfWrite(request);
        int groupId =
                shardId >= 0 && shardId < groups.shardCount() ? groups.groupIdForShard(shardId) : ShardMap.NO_GROUP;
        KvStateMachine machine = groups.stateMachine(groupId);
        boolean isLeader = machine != null && leaders.isLeader(groupId);
        Refused unsupported = isLeader ? versionGate.check(request.leastVersion()) : null;
        if (!isLeader) {
            handleAdmittedWrite(pending, 0);
        } else if (unsupported != null) {
            pending.respond(unsupported);
        } else {
            long readBytes = request instanceof Request.PutMany puts
                    ? new OrderedPuts(puts, groups.shardCount()).estimateReadBytes(machine)
                    : machine.writes().estimateReadBytes(shardId, request);
            admission.submit(pending, readBytes, new Writers(groupId, shardId));
        }
    }

    /** Returns the shard of a write, transaction or restore, or -1 if the request is invalid because it has no key. */
    private int shardIdOfWrite(Request request) {
        if (request instanceof Request.Restore restore) {
            return restore.shardId();
        } else if (request instanceof Request.RestoreSessions restore) {
            return restore.shardId();
        }
        boolean isInvalid =
                request instanceof Request.Transact transact && transact.txn().problem() != null;
        return isInvalid ? -1 : Shards.forKey(request.key(), groups.shardCount());
    }

    private void handleAdmittedWrite(PendingRequest pending, long readBytes) {
        if (!isBatchablePut(pending)) {
            batcher.proposeQueued();
        }
        switch (pending.request()) {
            case Request.Write write -> handleWrite(pending, write, readBytes);
            case Request.PutMany puts -> handlePutMany(pending, new OrderedPuts(puts, groups.shardCount()), readBytes);
            case Request.Transact transact -> handleTransaction(pending, transact);
            case Request.RestoreSessions restore -> handleRestoreSessions(pending, restore);
            default -> handleRestore(pending, (Request.Restore) pending.request());
        }
    }

    /**
     * Returns whether the request is a put that may share its log entry. Tracing follows the entry of a single write.
     */
    private boolean isBatchablePut(PendingRequest pending) {
        return pending.request() instanceof Request.Write write
                && write.op() == Op.PUT
                && consistency.effectiveAck(pending) != Ack.LEADER
                && pending.traceId() == 0;
    }

    private void handleWrite(PendingRequest pending, Request.Write write, long readBytes) {
        String problem = findProblem(write, pending.ack());
        if (problem != null) {
            pending.respond(new Refused(Code.BAD_REQUEST, problem, 0));
            return;
        }
        int shardId = Shards.forKey(write.key(), groups.shardCount());
        int groupId = groups.groupIdForShard(shardId);
        Refused rejection = checkWritable(groupId, shardId, write.op() == Op.DELETE);
        if (rejection == null && write.op() != Op.PUT) {
            rejection = checkExpiryIsKnown(groupId, shardId, List.of(write.key()));
        }
        if (rejection != null) {
            pending.respond(rejection);
            return;
        }
        byte[] command;
        try {
            command = upgradeShardIfNeeded(groupId, shardId, WriteCommand.encode(write, shardId));
        } catch (IllegalArgumentException e) {
            pending.respond(new Refused(Code.BAD_REQUEST, e.getMessage(), 0));
            return;
        }
        if (write.op() != Op.PUT) {
            expiryScheduler.expireKeyBeforeWrite(groupId, shardId, write.key());
        }
        KvStateMachine machine = groups.stateMachine(groupId);
        // A batch cannot contain the command that upgrades the format of a shard.
        if (isBatchablePut(pending) && machine.isShardFormatUpgraded(shardId)) {
            batcher.add(groupId, command, (int) readBytes, newRequestCallback(pending, groupId));
        } else if (canAckWithoutQuorum(pending, write, groupId, shardId)) {
            raft.proposeWithLeaderOnlyAck(groupId, command, newRequestCallback(pending, groupId));
        } else {
            batcher.proposeQueued();
            raft.propose(groupId, command, newRequestCallback(pending, groupId));
        }
    }

    private void handlePutMany(PendingRequest pending, OrderedPuts puts, long readBytes) {
        String problem = puts.findProblem();
        if (problem != null) {
            pending.respond(new Refused(Code.BAD_REQUEST, problem, 0));
            return;
        }
        int shardId = shardIdOfWrite(pending.request());
        int groupId = groups.groupIdForShard(shardId);
        Refused rejection = checkWritable(groupId, shardId, false);
        if (rejection == null) {
            rejection = checkEstablishedLeader(groupId);
        }
        if (rejection != null) {
            pending.respond(rejection);
        } else if (readBytes <= Limits.MAX_TXN_ACCESSED_BYTES && canShareEntry(groupId, puts)) {
            propose(pending, groupId, puts::encode);
        } else {
            pending.respond(new Refused(Code.CONFLICT, "These puts can't share a log entry at the moment.", 0));
        }
    }

    /**
     * Returns whether the puts of one entry would all succeed or all be rejected. If one were rejected alone, its retry
     * would take effect after the puts that follow it (HAZARDS E13). The puts of a single shard always have the same
     * outcome, because they have the same session.
     */
    private boolean canShareEntry(int groupId, OrderedPuts puts) {
        KvStateMachine machine = groups.stateMachine(groupId);
        UnappliedProposals backlog = raft.unappliedProposals(groupId);
        int pendingEvictions = evictions.pendingEvictions(groupId);
        return puts.allMatch((put, shardId) -> machine.isShardFormatUpgraded(shardId))
                && (puts.isInOneShard()
                        || puts.allMatch((put, shardId) -> pendingSessionRestores == 0
                                && !versionFloor.isVersionRaisePending(groupId, shardId)
                                && machine.writes().isWriteCertainToSucceed(put, shardId, backlog, pendingEvictions)));
    }

    /** Wraps the first write to a shard, because every shard starts in the old format so that old logs replay alike. */
    private byte[] upgradeShardIfNeeded(int groupId, int shardId, byte[] command) {
        return groups.stateMachine(groupId).isShardFormatUpgraded(shardId)
                ? command
                : ShardFormatUpgradeCommand.wrap(command);
    }

    /** Returns why the write is invalid, or null if it is valid. */
    private static @Nullable String findProblem(Request.Write write, Ack ack) {
        if (write.op() == Op.CAS && ack == Ack.LEADER) {
            return "A cas can't be acknowledged by the leader alone, because its result is known only when it is "
                    + "applied.";
        }
        return Limits.validateWrite(write.key(), write.value());
    }

    /**
     * Returns whether the write is acknowledged as soon as it is on the leader's disk. That requires
     * {@link Ack#LEADER}, and the write must be certain to take effect after the entries that precede it.
     */
    private boolean canAckWithoutQuorum(PendingRequest pending, Request.Write write, int groupId, int shardId) {
        return consistency.effectiveAck(pending) == Ack.LEADER
                && pendingSessionRestores == 0
                && groups.stateMachine(groupId)
                        .writes()
                        .isWriteCertainToSucceed(
                                write, shardId, raft.unappliedProposals(groupId), evictions.pendingEvictions(groupId));
    }

    /**
     * Returns the reason for rejecting a write to the shard without proposing it, or null if it may be proposed. A
     * write on a follower passes this check, because {@link MultiRaft} rejects it.
     */
    private @Nullable Refused checkWritable(int groupId, int shardId, boolean isSmall) {
        KvStateMachine machine = groups.stateMachine(groupId);
        if (machine == null) {
            return groups.noReplicaRejection(groupId);
        }
        if (!leaders.isLeader(groupId)) {
            return null;
        }
        if (versionFloor.isVersionRaisePending(groupId, shardId)) {
            return KeyVersionFloorEnforcer.restoreInProgressRejection(shardId);
        }
        // If the group does not serve the shard, reject the write without proposing it, because clients keep retrying
        // until the shard has reached its new group.
        return machine.servesShard(shardId)
                ? groups.checkDiskSpace(groupId, isSmall)
                : shardNotServedRejection(groupId, shardId);
    }

    /**
     * Returns a rejection unless this node can tell from its applied state whether the keys have expired. A write that
     * depends on a key's value would otherwise see the key after its expiry time (HAZARDS T8).
     */
    private @Nullable Refused checkExpiryIsKnown(int groupId, int shardId, List<byte[]> keys) {
        if (raft.isLeaderWithNoopApplied(groupId)) {
            return pendingExpiries.isAnyDue(keys, () -> issueWallClock(groupId, shardId, true))
                    ? new Refused(Code.BUSY, "An earlier write to the key has not been committed yet.", 0)
                    : null;
        }
        boolean mayHaveExpired = leaders.isLeader(groupId)
                && (issueWallClock(groupId, shardId, false) != 0
                        || unappliedEntries(groupId).stream()
                                .filter(entry -> entry.kind() == Entry.EntryKind.COMMAND)
                                .anyMatch(entry -> LogCommand.maySetAbsoluteExpiry(entry.command())));
        return mayHaveExpired ? checkEstablishedLeader(groupId) : null;
    }

    private List<Entry> unappliedEntries(int groupId) {
        int count = (int) (raft.replicaStatus(groupId).lastLogIndex()
                - groups.stateMachine(groupId).lastApplied());
        return count == 0 ? List.of() : raft.logTail(groupId, count);
    }

    private Refused shardNotServedRejection(int groupId, int shardId) {
        return new Refused(
                Code.WRONG_GROUP,
                "%s does not serve shard %d at the moment.".formatted(leaders.groupName(groupId), shardId),
                0);
    }

    private void handleRestore(PendingRequest pending, Request.Restore restore) {
        int groupId =
                restore.shardId() < groups.shardCount() ? groups.groupIdForShard(restore.shardId()) : ShardMap.NO_GROUP;
        boolean hasTtls = Response.Row.anyEnds(restore.rows());
        boolean isAbsolute = AbsoluteExpiry.isUsedBy(restore.rows());
        Refused rejection = checkWritable(groupId, restore.shardId(), false);
        if (rejection != null) {
            pending.respond(rejection);
        } else if (hasTtls) {
            proposeWithTimestamp(
                    pending,
                    groupId,
                    restore.shardId(),
                    stampMs -> RestoreCommand.encode(
                            restore,
                            groups.shardCount(),
                            stampMs,
                            issueWallClock(groupId, restore.shardId(), isAbsolute)));
        } else {
            propose(pending, groupId, () -> RestoreCommand.encode(restore, groups.shardCount(), 0, 0));
        }
    }

    private void handleRestoreSessions(PendingRequest pending, Request.RestoreSessions restore) {
        int shardId = restore.shardId();
        int groupId = shardId < groups.shardCount() ? groups.groupIdForShard(shardId) : ShardMap.NO_GROUP;
        Refused rejection = checkWritable(groupId, shardId, false);
        if (rejection == null) {
            propose(pending, groupId, () -> {
                byte[] command = new RestoreSessionsCommand(shardId, restore.saved()).encode();
                pendingSessionRestores++;
                return command;
            });
        } else {
            pending.respond(rejection);
        }
    }

    private void onProposalFinished(RequestCallback callback) {
        if (callback.pending().request() instanceof Request.RestoreSessions) {
            pendingSessionRestores--;
        } else if (callback.pending().request() instanceof Request.Transact transact) {
            pendingExpiries.remove(transact.txn());
        }
    }

    private void handleTransaction(PendingRequest pending, Request.Transact transact) {
        Txn txn = transact.txn();
        String problem = txn.problem();
        if (problem == null) {
            problem = Txn.findCrossShardError(txn.keys(), groups.shardCount());
        }
        if (problem != null) {
            pending.respond(new Refused(Code.BAD_REQUEST, problem, 0));
            return;
        }
        int shardId = Shards.forKey(transact.key(), groups.shardCount());
        int groupId = groups.groupIdForShard(shardId);
        boolean onlyDeletes = txn.writes().stream().allMatch(write -> write.action() == Txn.Action.DELETE);
        Refused rejection = checkWritable(groupId, shardId, onlyDeletes);
        if (rejection == null) {
            rejection = checkExpiryIsKnown(groupId, shardId, txn.keys());
        }
        if (rejection == null && txn.hasAbsentSinceCondition()) {
            rejection = checkAbsentSince(groupId, shardId, transact);
        }
        if (rejection == null) {
            Txn logged = txn.hasAbsentSinceCondition() ? txn.withoutAbsentSinceConditions() : txn;
            proposeWithTimestamp(pending, groupId, shardId, stampMs -> {
                long wallClockMs = issueWallClock(groupId, shardId, AbsoluteExpiry.isUsedBy(txn));
                byte[] command = new TxnCommand(shardId, transact.tag(), stampMs, wallClockMs, logged).encode();
                pendingExpiries.add(txn, wallClockMs);
                return upgradeShardIfNeeded(groupId, shardId, command);
            });
        } else {
            pending.respond(rejection);
        }
    }

    private long issueWallClock(int groupId, int shardId, boolean usesAbsoluteExpiry) {
        return groups.stateMachine(groupId).shardClocks().issueWallClock(shardId, usesAbsoluteExpiry);
    }

    /**
     * Returns a rejection unless the transaction's {@link Txn.Test#ABSENT_SINCE} conditions hold at the end of the log.
     * A node that is not an established leader passes this check, because {@link #proposeWithTimestamp} rejects it.
     */
    private @Nullable Refused checkAbsentSince(int groupId, int shardId, Request.Transact transact) {
        if (!raft.isLeaderWithNoopApplied(groupId)) {
            return null;
        }
        return groups.stateMachine(groupId).mayProposeAbsentSince(shardId, transact, unappliedEntries(groupId))
                ? null
                : RefusalFact.KEY_MAY_HAVE_EXISTED.refuse(
                        "A watched key may have been created, so nothing was written.");
    }

    /**
     * Proposes a command that carries the shard's current timestamp. A new leader rejects the request until it has
     * applied all entries that earlier leaders timestamped, because only then does it know the shard's time (HAZARDS
     * T2).
     */
    private void proposeWithTimestamp(PendingRequest pending, int groupId, int shardId, LongFunction<byte[]> command) {
        Refused rejection = checkEstablishedLeader(groupId);
        if (rejection == null) {
            propose(
                    pending,
                    groupId,
                    () -> command.apply(
                            groups.stateMachine(groupId).shardClocks().issueTimestamp(shardId)));
        } else {
            pending.respond(rejection);
        }
    }

    /** Returns a rejection unless this node leads the group and has applied all entries of earlier leaders. */
    private @Nullable Refused checkEstablishedLeader(int groupId) {
        if (raft.isLeaderWithNoopApplied(groupId)) {
            return null;
        } else if (raft.leaderId(groupId) != self.id()) {
            return leaders.notLeaderRejection(groupId);
        }
        String message = "%s has only just been elected in %s.".formatted(self.name(), leaders.groupName(groupId));
        return new Refused(Code.BUSY, message, 0);
    }

    /**
     * Encodes and proposes a command, or rejects the request if it is invalid.
     *
     * @param command encodes the command; it throws {@link IllegalArgumentException} with a user-facing message if the
     *     request is invalid
     */
    void propose(PendingRequest pending, int groupId, Supplier<byte[]> command) {
        byte[] bytes;
        try {
            bytes = command.get();
        } catch (IllegalArgumentException e) {
            pending.respond(new Refused(Code.BAD_REQUEST, e.getMessage(), 0));
            return;
        }
        raft.propose(groupId, bytes, newRequestCallback(pending, groupId));
    }

    private RequestCallback newRequestCallback(PendingRequest pending, int groupId) {
        return new RequestCallback(this, pending, groupId, null);
    }

    /** Responds to a write that has been applied, or that the leader alone has accepted. */
    @Override
    public void onSuccess(RequestCallback callback, long index, @Nullable Object reply) {
        onProposalFinished(callback);
        Object result = reply instanceof List<?> batch ? OrderedPuts.combineResponses(batch) : reply;
        if (result instanceof Response response) {
            boolean isMarked = callback.pending().sink().reportsDuplicates()
                    && !(response instanceof Response.WrittenMany)
                    && isDuplicate(callback.groupId(), index, response);
            callback.pending().respond(isMarked ? new Response.Duplicate(response) : response);
        } else {
            callback.pending().respond(new Response.Accepted((Long) reply, callback.groupId(), index));
        }
    }

    /**
     * Returns whether a response is the cached one of an earlier attempt. Such a response has the index of that attempt,
     * which can equal the retry's only by chance, after the shard has come from another group.
     */
    private boolean isDuplicate(int groupId, long index, Response response) {
        if (response.index() != index) {
            return response.index() != 0;
        }
        KvStateMachine machine = groups.stateMachine(groupId);
        return machine != null && machine.writes().recentOutcomes().isDuplicate(index);
    }

    /** Rejects a write. Once it has been proposed, it may still be applied, so its outcome is unknown (HAZARDS E10). */
    @Override
    public void onFailure(RequestCallback callback, CompletionCallback.Failure reason) {
        onProposalFinished(callback);
        int groupId = callback.groupId();
        Response response = switch (reason) {
            case NOT_LEADER, TOO_OLD -> leaders.notLeaderRejection(groupId);
            case TOO_BUSY -> busyRejection(groupId);
            case LOST_LEADERSHIP -> lostLeadershipRejection(groupId);
            case STOPPED -> new Refused(Code.STOPPING, self.name() + " is stopping.", 0);
        };
        callback.pending().respond(response);
    }

    /** A leadership transfer is no overload, so its rejection names the successor, and the client tries again. */
    private Refused busyRejection(int groupId) {
        int successorId = raft.transferTargetId(groupId);
        if (successorId == 0) {
            return groups.tooBusyRejection(groupId);
        }
        String message = "%s is transferring its leadership to %s."
                .formatted(leaders.groupName(groupId), leaders.nodeName(successorId));
        return new Refused(Code.BUSY, message, successorId);
    }

    private Refused lostLeadershipRejection(int groupId) {
        String message =
                "%s lost the leadership of %s during the write.".formatted(self.name(), leaders.groupName(groupId));
        return new Refused(Code.LOST_LEADERSHIP, message, raft.leaderId(groupId));
    }
}
