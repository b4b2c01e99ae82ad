package kvctl.node.core;

import java.util.function.IntUnaryOperator;
import kvctl.node.flow.BackgroundBudget;
import kvctl.node.flow.PendingRequest;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Response.Code;
import kvctl.protocol.Response.Refused;
import kvctl.protocol.Shards;
import kvctl.raft.MultiRaft;

/**
 * Passes each client request to the {@link WriteHandler}, the {@link ReadHandler}, the {@link WatchHandler} or the
 * {@link AdminHandler}, and
 * drives their timers. Only the node's event loop thread uses this class.
 */
final class RequestRouter {
    private final LocalGroups groups;
    private final ExpiryScheduler expiryScheduler;
    private final KeyVersionFloorEnforcer versionFloor;
    private final WriteHandler writes;
    private final ReadHandler reads;
    private final WatchManager watches;
    private final WatchHandler watchHandler;
    private final AdminHandler admin;
    private long nowMs;

    /** The difference between the replica clock and the clock of the requests' deadlines. */
    private long clockOffsetMs;

    /**
     * Creates a request router for the node's groups.
     *
     * @param views the shard snapshots that clients read page by page
     * @param findSpareNode implements {@link PlacementAgent#findSpareNode}
     */
    RequestRouter(
            LocalGroups groups,
            ShardSnapshotRegistry views,
            BackgroundBudget budget,
            ClusterVersionGate versionGate,
            IntUnaryOperator findSpareNode) {
        MultiRaft raft = groups.raft();
        ReplicaManager replicaManager = groups.replicaManager();
        ConsistencyLevelHandler consistency = new ConsistencyLevelHandler(raft, replicaManager, groups.leaders());
        this.groups = groups;
        this.expiryScheduler = new ExpiryScheduler(
                raft, replicaManager, budget, groupId -> groups.checkDiskSpace(groupId, true) == null);
        this.versionFloor = new KeyVersionFloorEnforcer(raft, replicaManager);
        this.writes =
                new WriteHandler(groups, versionGate, consistency, expiryScheduler, versionFloor, budget.progress());
        this.reads = new ReadHandler(groups, consistency, expiryScheduler, versionFloor, views, findSpareNode);
        this.watches = new WatchManager(groups);
        this.watchHandler = new WatchHandler(groups, expiryScheduler, versionFloor, watches, this::realMs);
        this.admin = new AdminHandler(groups, reads, writes);
    }

    KeyVersionFloorEnforcer keyVersionFloorEnforcer() {
        return versionFloor;
    }

    /** Sets the current time on the replica clock, the monotonic clock that drives Raft timers. */
    void setNowMs(long replicaMs) {
        nowMs = replicaMs;
        groups.replicaManager().setNowMs(replicaMs);
        writes.admission().setNowMs(realMs());
        reads.setRealMs(realMs());
    }

    /** Accounts for time that the replica clock did not count, because the deadlines of requests have kept running. */
    void onTimeSkipped(long ms) {
        clockOffsetMs -= ms;
    }

    private long realMs() {
        return nowMs - clockOffsetMs;
    }

    /**
     * Handles one client request. The response is sent immediately or at the end of an event-loop iteration.
     *
     * @param realMs the current time on the clock that the request's deadline refers to
     * @param replicaMs the current time on the replica clock
     */
    void handleRequest(PendingRequest pending, long realMs, long replicaMs) {
        if (realMs >= pending.deadlineMs()) {
            pending.respond(
                    new Refused(Code.EXPIRED, "The time limit of this request had passed before it was started.", 0));
            return;
        }
        clockOffsetMs = replicaMs - realMs;
        setNowMs(replicaMs);
        Request request = pending.request();
        boolean isWrite = request.isKeyWrite()
                || request instanceof Request.Restore
                || request instanceof Request.RestoreSessions;
        if (!isWrite && !(request instanceof Request.Get)) {
            writes.proposeQueuedPuts();
        }
        dispatch(pending);
    }

    private void dispatch(PendingRequest pending) {
        NodeStatusReporter reporter = groups.reporter();
        String name = groups.replicaManager().localNode().name();
        switch (pending.request()) {
            case Request.Get get -> reads.handleGet(pending, get);
            case Request.Write _, Request.PutMany _, Request.Transact _, Request.Restore _, Request.RestoreSessions _ ->
                writes.submit(pending);
            case Request.GetMany get -> reads.handleGetMany(pending, get);
            case Request.Watch watch -> watchHandler.handleShardPoll(pending, watch);
            case Request.PollStream poll -> watchHandler.handleStreamPoll(pending, poll);
            case Request.InterruptPoll interrupt -> watchHandler.handleInterrupt(pending, interrupt);
            case Request.Scan scan -> reads.handleScan(pending, scan);
            case Request.MergedScan scan -> reads.handleMergedScan(pending, scan);
            case Request.OfSnapshot view -> reads.handleSnapshotRead(pending, view);
            case Request.GetMap _ -> pending.respond(admin.handleGetMap());
            case Request.GetStatus _ -> pending.respond(new Response.StatusReply(reporter.status(nowMs)));
            case Request.GetVersion _ -> pending.respond(new Response.VersionReply(reporter.releaseVersion()));
            case Request.GetShards _ -> pending.respond(new Response.ShardsReply(reporter.shardStatuses()));
            case Request.GetMigrations _ ->
                pending.respond(new Response.MigrationsReply(reporter.migrationStatuses(nowMs)));
            case Request.GetEntryTexts get -> pending.respond(admin.handleGetEntryTexts(pending, get.count()));
            case Request.TransferLeadership transfer -> pending.respond(admin.handleLeadershipTransfer(transfer));
            case Request.Campaign campaign -> pending.respond(admin.handleStartElection(campaign.groupId()));
            case Request.CompactLog compact -> pending.respond(admin.handleCompactLog(compact.groupId()));
            case Request.Reconfigure _,
                    Request.GetConfiguration _,
                    Request.SetMigrationSettings _,
                    Request.CancelMigrations _ -> admin.handleControllerRequest(pending);
            case Request.OfFaults _ -> pending.respond(NodeCore.faultsDisabledRejection(name));
            case Request.OfPrograms _ ->
                pending.respond(new Refused(
                        Code.BAD_REQUEST, name + " is a kvctl node and does not run an external program.", 0));
            // A node unwraps or answers these requests before they reach its core.
            case Request.ReadAs _,
                    Request.AckBy _,
                    Request.Explain _,
                    Request.GetTrace _,
                    Request.GetDiagnostics _,
                    Request.OfMachine _ ->
                pending.respond(new Refused(Code.BAD_REQUEST, name + " does not support this request.", 0));
        }
    }

    int groupIdForKey(byte[] key) {
        return groups.groupIdForShard(Shards.forKey(key, groups.shardCount()));
    }

    /** Starts the writes and serves the reads that have been waiting for memory. Called once per iteration. */
    void startWaitingRequests() {
        writes.admission().startWaitingWrites();
        reads.scheduler().serveWaitingReads(realMs());
    }

    /** Proposes the puts that have been queued in this event-loop iteration. */
    void proposeQueuedPuts() {
        writes.proposeQueuedPuts();
    }

    /** Responds to the watches that are ready, and has keys expired and sessions evicted where that is due. */
    void finishIteration() {
        watches.respondToReadyWatches(nowMs);
        expiryScheduler.proposeDueClockTicks(nowMs);
        writes.sessionEvictions().proposeDueEvictions();
    }

    /** Returns the time at which the next pending watch times out. This timer may fire slightly late. */
    long nextWatchTimeoutMs() {
        return watches.nextTimeoutMs();
    }

    /** Returns the time at which the next key is due to expire, or waiting requests must be checked. */
    long nextDeadlineMs() {
        if (watches.hasReadyWatches()) {
            return nowMs;
        }
        long waitingMs =
                Math.min(writes.admission().nextDeadlineMs(), reads.scheduler().nextDeadlineMs(realMs()));
        return Math.min(
                expiryScheduler.nextExpiryCheckMs(),
                waitingMs == Long.MAX_VALUE ? waitingMs : waitingMs + clockOffsetMs);
    }

    void stop() {
        watches.stop(this::rejectOnShutdown);
        writes.admission().stop(this::rejectOnShutdown);
        reads.scheduler().stop(this::rejectOnShutdown);
    }

    /** Rejects a request that was never started because the node is shutting down. */
    void rejectOnShutdown(PendingRequest pending) {
        pending.respond(
                new Refused(Code.NOT_LEADER, groups.replicaManager().localNode().name() + " is stopping.", 0));
    }
}
