package kvctl.node.core;

import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import java.util.function.IntUnaryOperator;
import java.util.function.LongSupplier;
import java.util.stream.IntStream;
import kvctl.node.controller.Controller;
import kvctl.node.flow.PendingRequest;
import kvctl.node.flow.ReadScheduler;
import kvctl.node.kv.KvStateMachine;
import kvctl.protocol.Freshness;
import kvctl.protocol.LatencyEstimate;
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
import kvctl.storage.common.Prefetch;
import org.jspecify.annotations.Nullable;

/**
 * Handles the requests that read replicated state: gets, scans and the views of backups. It has Raft confirm
 * that the local state is recent enough, and then serves the read. Only the node's event loop thread uses this class.
 */
final class ReadHandler implements RequestCallback.Handler {
    private final LocalGroups groups;
    private final MultiRaft raft;
    private final ReplicaManager replicaManager;
    private final ConsistencyLevelHandler consistency;
    private final ExpiryScheduler expiryScheduler;
    private final KeyVersionFloorEnforcer versionFloor;
    private final ShardSnapshotRegistry views;
    private final ReadScheduler scheduler;
    private final IntUnaryOperator findSpareNode;
    private final long smallValueBytes;

    /** The current time on the clock of the requests' deadlines. */
    private long realMs;

    ReadHandler(
            LocalGroups groups,
            ConsistencyLevelHandler consistency,
            ExpiryScheduler expiryScheduler,
            KeyVersionFloorEnforcer versionFloor,
            ShardSnapshotRegistry views,
            IntUnaryOperator findSpareNode) {
        this.findSpareNode = findSpareNode;
        this.groups = groups;
        this.raft = groups.raft();
        this.replicaManager = groups.replicaManager();
        this.consistency = consistency;
        this.expiryScheduler = expiryScheduler;
        this.versionFloor = versionFloor;
        this.views = views;
        this.scheduler = new ReadScheduler(replicaManager.limits(), replicaManager.startDiskWaitTimer());
        this.smallValueBytes = replicaManager.limits().smallValueBytes();
    }

    ReadScheduler scheduler() {
        return scheduler;
    }

    void setRealMs(long currentMs) {
        realMs = currentMs;
    }

    void handleGet(PendingRequest pending, Request.Get get) {
        String problem = Limits.validateKey(get.key());
        if (problem == null) {
            startRead(pending, Shards.forKey(get.key(), groups.shardCount()));
        } else {
            pending.respond(new Refused(Code.BAD_REQUEST, problem, 0));
        }
    }

    void handleGetMany(PendingRequest pending, Request.GetMany get) {
        String problem =
                get.keys().isEmpty() ? "A read needs a key." : Txn.findCrossShardError(get.keys(), groups.shardCount());
        for (byte[] key : get.keys()) {
            problem = problem == null ? Limits.validateKey(key) : problem;
        }
        if (problem == null) {
            startRead(pending, shardIdOfRead(get));
        } else {
            pending.respond(new Refused(Code.BAD_REQUEST, problem, 0));
        }
    }

    void handleScan(PendingRequest pending, Request.Scan scan) {
        String problem = findScanProblem(scan.shardId(), scan.limit() == Request.Scan.COUNT ? 1 : scan.limit());
        if (problem == null) {
            startRead(pending, scan.shardId());
        } else {
            pending.respond(new Refused(Code.BAD_REQUEST, problem, 0));
        }
    }

    void handleMergedScan(PendingRequest pending, Request.MergedScan scan) {
        List<Integer> shardIds = scan.shardIds();
        String problem;
        if (shardIds.isEmpty() || !isStrictlyAscending(shardIds)) {
            problem = "A merged scan needs shards in ascending order.";
        } else if (!consistency.isLinearizableRead(pending)) {
            problem = "A merged scan needs linearizable reads.";
        } else {
            problem = findScanProblem(shardIds.getLast(), scan.limit());
        }
        if (problem == null) {
            startRead(pending, shardIds.get(0));
        } else {
            pending.respond(new Refused(Code.BAD_REQUEST, problem, 0));
        }
    }

    private static boolean isStrictlyAscending(List<Integer> numbers) {
        return IntStream.range(1, numbers.size()).allMatch(i -> numbers.get(i - 1) < numbers.get(i));
    }

    private @Nullable String findScanProblem(int shardId, int limit) {
        if (shardId < 0 || shardId >= groups.shardCount()) {
            return "There is no shard %d; shards are 0 to %d.".formatted(shardId, groups.shardCount() - 1);
        }
        return limit < 1 || limit > Limits.MAX_BULK_PAGE_ROWS
                ? "A page must have 1 to %d rows, not %d.".formatted(Limits.MAX_BULK_PAGE_ROWS, limit)
                : null;
    }

    private void startRead(PendingRequest pending, int shardId) {
        int groupId = groups.groupIdForShard(shardId);
        if (groups.stateMachine(groupId) == null) {
            pending.respond(groups.noReplicaRejection(groupId));
        } else if (consistency.isLinearizableLeaderRead(pending)) {
            raft.readLinearizableOnLeader(groupId, newRequestCallback(pending, groupId));
        } else {
            consistency.startRead(newRequestCallback(pending, groupId), replicaManager.nowMs());
        }
    }

    /**
     * Opens a snapshot view of a shard or reads its next page. Followers serve this request too, so that replicas can
     * be compared.
     */
    void handleSnapshotRead(PendingRequest pending, Request.OfSnapshot view) {
        if (view.viewId() != 0) {
            readNextPage(pending, view);
            return;
        }
        int groupId = ShardMap.NO_GROUP;
        if (view.shardId() < groups.shardCount()) {
            groupId = isStaleRead(pending)
                    ? findGroupWithLatestCopy(view.shardId())
                    : groups.groupIdForShard(view.shardId());
        }
        boolean isLocal = groups.stateMachine(groupId) != null;
        if (isLocal && isStaleRead(pending)) {
            // A stale read does not involve the leader, so that it works even if the group has lost most of its disks
            // and cannot elect one.
            newRequestCallback(pending, groupId).onSuccess(0, null);
        } else if (isLocal) {
            raft.readLinearizableOnAnyReplica(groupId, newRequestCallback(pending, groupId));
        } else {
            pending.respond(groups.noReplicaRejection(groupId));
        }
    }

    private void readNextPage(PendingRequest pending, Request.OfSnapshot view) {
        if (pending.isSinkFull()) {
            pending.respond(PendingRequest.SLOW_CLIENT_REJECTION);
            return;
        }
        int maxBytes = views.pageBytes(view.viewId(), replicaManager.nowMs());
        Prefetch prefetch = views.prefetchPage(view, maxBytes);
        BooleanSupplier isReady = () -> scheduler.canServe(pending) && views.tryStartPage(view.viewId());
        LongSupplier serve = () -> {
            pending.respond(views.readPage(view.viewId(), view, maxBytes, replicaManager.nowMs()));
            return maxBytes;
        };
        if (prefetch.isDone() && isReady.getAsBoolean()) {
            scheduler.onServed(serve.getAsLong());
        } else {
            delay(pending, prefetch, isReady, serve);
        }
    }

    private void delay(PendingRequest pending, Prefetch prefetch, BooleanSupplier isReady, LongSupplier serve) {
        long giveUpMs = realMs + LatencyEstimate.maxWaitMs(pending.deadlineMs() - realMs, 0);
        scheduler.add(pending, giveUpMs, prefetch, isReady, serve);
    }

    private static boolean isStaleRead(PendingRequest pending) {
        return pending.freshness() != null && pending.freshness().level() == Freshness.Level.STALE;
    }

    /** Returns the local group with the latest complete copy of a shard, or the shard's usual group if none has one. */
    private int findGroupWithLatestCopy(int shardId) {
        int groupId = groups.groupIdForShard(shardId);
        long bestRank = -1;
        for (Map.Entry<Integer, KvStateMachine> each :
                replicaManager.stateMachinesByGroup().entrySet()) {
            long rank = each.getValue().reader().rankCopy(shardId);
            if (rank > bestRank) {
                bestRank = rank;
                groupId = each.getKey();
            }
        }
        return groupId;
    }

    /** Starts a linearizable read of the controller's state: a configuration, or the plan for a change. */
    void handleControllerRead(PendingRequest pending) {
        raft.readLinearizableOnLeader(ShardMap.CONTROLLER, newRequestCallback(pending, ShardMap.CONTROLLER));
    }

    private RequestCallback newRequestCallback(PendingRequest pending, int groupId) {
        return new RequestCallback(this, pending, groupId, null);
    }

    /** Serves a read that Raft has confirmed, or queues it if its response has to wait. */
    @Override
    public void onSuccess(RequestCallback callback, long index, @Nullable Object reply) {
        PendingRequest pending = callback.pending();
        KvStateMachine machine = groups.stateMachine(callback.groupId());
        Prefetch prefetch =
                machine == null ? Prefetch.NONE : machine.reader().prefetch(pending.request(), groups.shardCount());
        if (!prefetch.isDone()) {
            delay(pending, prefetch, () -> canServe(pending, machine), () -> serveRead(callback, machine, reply));
        } else if (canServe(pending, machine)) {
            scheduler.onServed(serveRead(callback, machine, reply));
        } else {
            delay(pending, prefetch, () -> scheduler.canServe(pending), () -> serveRead(callback, machine, reply));
        }
    }

    private boolean canServe(PendingRequest pending, @Nullable KvStateMachine machine) {
        return scheduler.canServe(pending) || isSmallRead(pending, machine);
    }

    @Override
    public void onFailure(RequestCallback callback, CompletionCallback.Failure reason) {
        Response response = switch (reason) {
            case NOT_LEADER -> consistency.notLeaderRejection(callback, replicaManager.nowMs());
            case TOO_OLD -> consistency.replicaTooStaleRejection(callback, replicaManager.nowMs());
            case TOO_BUSY -> groups.tooBusyRejection(callback.groupId());
            case LOST_LEADERSHIP, STOPPED -> groups.leaders().notLeaderRejection(callback.groupId());
        };
        callback.pending().respond(response);
    }

    /** Returns whether a read is so small and quick that it need not wait for other reads. */
    private boolean isSmallRead(PendingRequest pending, @Nullable KvStateMachine machine) {
        if (pending.isSinkFull() && pending.sink().isExhausted()) {
            return false;
        }
        if (pending.request().op() == Op.GET) {
            byte[] key = pending.request().key();
            int shardId = shardIdOfRead(pending.request());
            return !(pending.request() instanceof Request.GetMany get
                            && get.keys().size() > 1)
                    && (scheduler.canReadDisk() || machine.reader().isInMemory(shardId, key))
                    && machine.reader().storedBytes(shardId, key) <= smallValueBytes;
        }
        return !(pending.request().op() == Op.SCAN || pending.request() instanceof Request.OfSnapshot);
    }

    /**
     * Responds to a confirmed read, and returns the number of bytes that it has read.
     *
     * @param machine the state machine for which the read was confirmed, or null for the controller
     */
    private long serveRead(RequestCallback callback, @Nullable KvStateMachine machine, @Nullable Object reply) {
        boolean isStillLocal = machine == null
                ? replicaManager.controllerStateMachine() != null
                : machine.equals(groups.stateMachine(callback.groupId()));
        if (!isStillLocal) {
            callback.pending().respond(groups.noReplicaRejection(callback.groupId()));
            return 0;
        }
        long bytesBefore = machine == null ? 0 : machine.reader().totalBytesServed();
        respond(callback, machine, reply);
        return machine == null ? 0 : machine.reader().totalBytesServed() - bytesBefore;
    }

    private void respond(RequestCallback callback, KvStateMachine machine, @Nullable Object reply) {
        PendingRequest pending = callback.pending();
        Request request = pending.request();
        if (callback.relaxedLevel() != Freshness.Level.STALE
                && versionFloor.isVersionRaisePending(callback.groupId(), shardIdOfRead(request))) {
            pending.respond(KeyVersionFloorEnforcer.restoreInProgressRejection(shardIdOfRead(request)));
        } else if (request.op() == Op.GET) {
            // A get of an expired key waits at most once for the log entry that deletes the key.
            boolean mayWait = reply == null && callback.relaxedLevel() != Freshness.Level.STALE;
            serveGet(callback, request, mayWait);
        } else if (request instanceof Request.Scan scan) {
            serveScan(callback, scan, machine);
        } else if (request instanceof Request.MergedScan scan) {
            serveMergedScan(callback, scan, machine);
        } else if (request instanceof Request.OfSnapshot view) {
            pending.respond(views.open(machine, view, isStaleRead(pending), replicaManager.nowMs()));
        } else if (request instanceof Request.GetConfiguration get) {
            pending.respond(replicaManager.controllerStateMachine().configuration(get.number()));
        } else {
            Controller controller = replicaManager.controllerStateMachine();
            pending.respond(controller.dryRun(controller.resolveSpread(
                    (Request.Reconfigure) request, groups.latestMap().nodes())));
        }
    }

    private void serveScan(RequestCallback callback, Request.Scan scan, KvStateMachine machine) {
        boolean isCount = scan.limit() == Request.Scan.COUNT;
        if (isCount
                && consistency.isLinearizableLeaderRead(callback.pending())
                && !machine.reader().prepareCount(scan)) {
            // Repeating the read takes a round of heartbeats, during which the event loop does other work.
            startRead(callback.pending(), scan.shardId());
            return;
        }
        Response result =
                isCount ? machine.reader().countKeys(scan) : machine.reader().scan(scan);
        callback.pending()
                .respond(consistency.finishRelaxedRead(callback, scan.shardId(), result, replicaManager.nowMs()));
    }

    private void serveMergedScan(RequestCallback callback, Request.MergedScan scan, KvStateMachine machine) {
        for (int shardId : scan.shardIds()) {
            if (versionFloor.isVersionRaisePending(callback.groupId(), shardId)) {
                callback.pending().respond(KeyVersionFloorEnforcer.restoreInProgressRejection(shardId));
                return;
            }
        }
        Response response = machine.reader().scan(scan);
        int spareNodeId = findSpareNode.applyAsInt(callback.groupId());
        callback.pending()
                .respond(response instanceof Response.MergedPage page ? page.withSpareNode(spareNodeId) : response);
    }

    /**
     * Serves a get of one or several keys from the local state machine.
     *
     * @param mayWait whether to wait for the entry that expires a key whose TTL has elapsed; the get is rejected if
     *     there is no disk space for that entry
     */
    private void serveGet(RequestCallback callback, Request get, boolean mayWait) {
        int groupId = callback.groupId();
        int shardId = Shards.forKey(get.key(), groups.shardCount());
        KvStateMachine machine = groups.stateMachine(groupId);
        List<byte[]> keys = get instanceof Request.GetMany many ? many.keys() : List.of(get.key());
        if (mayWait && expiryScheduler.expireKeysBeforeRead(groupId, shardId, keys, callback)) {
            return;
        }
        boolean isOverdue = mayWait
                && groups.leaders().isLeader(groupId)
                && machine.shardClocks().isAnyExpiryOverdue(shardId, keys);
        Response response = isOverdue ? groups.checkDiskSpace(groupId, true) : null;
        if (response == null) {
            Response found = get instanceof Request.GetMany many
                    ? machine.reader().getMany(shardId, many)
                    : machine.reader().get(shardId, (Request.Get) get);
            response = consistency.finishRelaxedRead(callback, shardId, found, replicaManager.nowMs());
        }
        callback.pending().respond(response);
    }

    /** Returns the shard that a get or a scan reads, or -1 for any other request. */
    private int shardIdOfRead(Request request) {
        if (request.op() == Op.GET) {
            return Shards.forKey(request.key(), groups.shardCount());
        }
        return request instanceof Request.Scan scan ? scan.shardId() : -1;
    }
}
