package kvctl.node.core;

import kvctl.node.flow.BackgroundBudget;
import kvctl.node.flow.PendingRequest;
import kvctl.protocol.Request;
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
     */
    RequestRouter(LocalGroups groups, ShardSnapshotRegistry views, BackgroundBudget budget) {
        MultiRaft raft = groups.raft();
        ReplicaManager replicaManager = groups.replicaManager();
        ConsistencyLevelHandler consistency = new ConsistencyLevelHandler(raft, replicaManager, groups.leaders());
        this.groups = groups;
        this.expiryScheduler = new ExpiryScheduler(
                raft, replicaManager, budget, groupId -> groups.checkDiskSpace(groupId, true) == null);
        this.versionFloor = new KeyVersionFloorEnforcer(raft, replicaManager);
        this.writes = new WriteHandler(
                groups, groups.reporter().peers(), consistency, expiryScheduler, versionFloor, budget.progress());
        this.reads = new ReadHandler(groups, consistency, expiryScheduler, versionFloor, views);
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
        if (request instanceof Request.Get get) {
            reads.handleGet(pending, get);
            return;
        }
        if (request instanceof Request.Write
                || request instanceof Request.Transact
                || request instanceof Request.Restore
                || request instanceof Request.RestoreSessions) {
            writes.submit(pending);
            return;
        }
        writes.proposeQueuedPuts();
        if (request instanceof Request.GetMany get) {
            reads.handleGetMany(pending, get);
        } else if (request instanceof Request.Watch watch) {
            watchHandler.handleShardPoll(pending, watch);
        } else if (request instanceof Request.PollStream poll) {
            watchHandler.handleStreamPoll(pending, poll);
        } else if (request instanceof Request.InterruptPoll interrupt) {
            watchHandler.handleInterrupt(pending, interrupt);
        } else if (request instanceof Request.Scan scan) {
            reads.handleScan(pending, scan);
        } else if (request instanceof Request.MergedScan scan) {
            reads.handleMergedScan(pending, scan);
        } else if (request instanceof Request.OfSnapshot view) {
            reads.handleSnapshotRead(pending, view);
        } else {
            admin.handle(pending);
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
