package kvctl.node.core;

import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.random.RandomGenerator.SplittableGenerator;
import kvctl.node.control.ControlMessage;
import kvctl.node.control.ControlMessageSender;
import kvctl.node.control.DiskSpaceTracker;
import kvctl.node.control.ShardMapCache;
import kvctl.node.controller.Controller;
import kvctl.node.controller.DesiredMembership;
import kvctl.node.flow.BackgroundBudget;
import kvctl.node.flow.CopyPacer;
import kvctl.node.flow.PendingRequest;
import kvctl.node.flow.ReplicationWindow;
import kvctl.node.kv.KvStateMachine;
import kvctl.node.kv.ShardState;
import kvctl.node.kv.WatchEventBuffer;
import kvctl.node.memory.CoreLimits;
import kvctl.node.memory.MemoryBudget;
import kvctl.node.memory.MemoryBudget.Share;
import kvctl.node.migration.MembershipReconciler;
import kvctl.node.migration.MigrationLimits;
import kvctl.node.migration.ShardMigrator;
import kvctl.node.placement.NodeLoad;
import kvctl.node.placement.PlacementLog;
import kvctl.node.topology.Topology;
import kvctl.protocol.Hello;
import kvctl.protocol.NodeDiagnostics;
import kvctl.protocol.PlacementTask;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.protocol.SlowNode;
import kvctl.raft.Message;
import kvctl.raft.MultiRaft;
import kvctl.raft.Outbox;
import kvctl.raft.RaftObserver;
import kvctl.raft.RaftStatus;
import kvctl.storage.Storage;
import kvctl.storage.common.CodeProbe;
import org.jspecify.annotations.Nullable;

/**
 * The deterministic core of a node: its replicas, request handling, the shard map and shard migrations. It has no
 * threads, clocks, random source or sockets of its own, so it runs identically in a real process and in the simulator.
 *
 * <p>The caller, which is {@code IterationDriver} in a node and in the simulator, drives the same loop as for
 * {@link MultiRaft}: pass in all pending input, then call {@link #beginIteration}, {@link #persistState} and
 * {@link #finishIteration}. Not thread-safe, except for {@link #shardMap} and {@link #hasLedSinceStartup}.
 */
public final class NodeCore {
    private final int nodeId;
    private final Storage storage;
    private final DataVersion dataVersion;
    private final ClusterVersionGate versionGate;
    private final MultiRaft raft;
    private final BackgroundBudget budget = new BackgroundBudget(this::countClientOperations);
    private final CopyPacer pacer;
    private final ReplicationWindow window;
    private final ReplicaManager replicaManager;
    private final ShardMapCache mapCache;
    private final DiskSpaceTracker watermarks;
    private final PeerTransport transport;
    private final ShardMigrator migrator;
    private final MembershipReconciler membership;
    private final LeaderTracker leaders;
    private final ShardSnapshotRegistry views;
    private final NodeStatusReporter reporter;
    private final RequestRouter router;
    private final NodeLoad load;
    private final LeaderChallenger challenger;
    private final PlacementAgent placement;
    private final MemoryBudget memory;
    private final long maxEntryDelayMs;
    private final RaftOutbox outbox;
    private boolean wasControllerLeader;

    private long broadcastRevision = -1;
    private long sessionCount;

    /** The last time at which the node could accept entries. */
    private long lastCanAcceptMs;

    /** The transport to the other nodes, which carries Raft messages and control messages. */
    public interface PeerTransport extends Outbox, ControlMessageSender {
        /**
         * Returns whether a peer rejects this node's handshake because it remembers this node with a different data
         * directory, or did so before it readmitted this node.
         */
        default boolean isRejectedForDiskLoss() {
            return false;
        }

        /**
         * Returns whether this node has completed a handshake with the given node, in which neither node's data
         * directory had been replaced. Each node records the id of the other's directory to detect a replacement.
         */
        default boolean hasHandshakedWith(int nodeId) {
            return true;
        }

        /** Returns whether this node has a working connection to the given node. */
        default boolean isConnected(int nodeId) {
            return true;
        }

        /** Returns the last known protocol version of a node, or 0 if it has not connected since this node started. */
        default int protocolVersionOf(int nodeId) {
            return Hello.VERSION;
        }

        /** Makes the transport refuse the handshakes of peers that do not support the given protocol version. */
        default void requirePeerVersion(int version) {}

        /** Notifies the transport that this node has bootstrapped a new cluster, and is about to serve it. */
        default void onClusterBootstrapped() {}

        /**
         * Notifies the transport that the set of nodes or their disk incarnations have changed.
         *
         * @param isUnadmitted true if this node has not been admitted to the cluster with its current disk, and holds
         *     no cluster data
         */
        default void updatePeers(
                List<ShardMap.Node> nodes, SortedMap<Integer, Long> incarnations, boolean isUnadmitted) {}
    }

    /**
     * The dependencies through which the core accesses the outside world.
     *
     * @param random the random source for election timeouts
     * @param processInfo supplies the process details for status responses
     * @param memory the node's memory budget, in which the core records what it uses
     */
    public record Dependencies(
            Storage storage,
            PeerTransport transport,
            SplittableGenerator random,
            Supplier<ProcessDetails> processInfo,
            MemoryBudget memory,
            CoreLimits limits) {
        /** Creates the dependencies with the limits that follow from the budget. */
        public Dependencies(
                Storage storage,
                PeerTransport transport,
                SplittableGenerator random,
                Supplier<ProcessDetails> processInfo,
                MemoryBudget memory) {
            this(storage, transport, random, processInfo, memory, memory.coreLimits());
        }
    }

    /**
     * Details of the node's process, for status responses. A byte count is 0 if it cannot be determined.
     *
     * @param otherBytes the size of the data directory, excluding logs and tables
     * @param faults the ids of the active injected faults
     * @param version the kvctl release that the process runs
     */
    public record ProcessDetails(
            long pid, long uptimeMs, long otherBytes, long rssBytes, List<String> faults, String version) {}

    /**
     * Creates the core and starts the node's replicas from storage.
     *
     * @param nodeId the id of one of the topology's nodes
     * @param nowMs the current time on the replica clock
     */
    public NodeCore(Topology topology, int nodeId, Dependencies dependencies, long nowMs) {
        this(topology, nodeId, MigrationLimits.DEFAULT, dependencies, nowMs);
    }

    /** Creates the core with custom limits for shard migrations, for use in simulations. */
    public NodeCore(
            Topology topology, int nodeId, MigrationLimits migrationLimits, Dependencies dependencies, long nowMs) {
        this.nodeId = nodeId;
        this.storage = dependencies.storage();
        if (storage.nodeMetadata().get(ShardMapCache.METADATA_KEY) == null
                && storage.groupIds().stream().anyMatch(groupId -> storage.replicaId(groupId) != 0)) {
            // The stored shard map is missing. Without it, the node would delete its replicas and start them again
            // empty (HAZARDS D11).
            throw storage.newLostFileException(ShardMapCache.METADATA_KEY);
        }
        this.transport = dependencies.transport();
        this.load = new NodeLoad(storage);
        Topology.Node self = topology.node(nodeId);
        this.watermarks = topology.isInMemory()
                ? new DiskSpaceTracker(nodeId, self.settings().memoryBytes() / 8, true, dependencies.transport())
                : new DiskSpaceTracker(nodeId, dependencies.transport());
        this.memory = dependencies.memory();
        this.maxEntryDelayMs = self.settings().electionMs() / 3;
        this.dataVersion = new DataVersion(storage.nodeMetadata());
        this.pacer = new CopyPacer(transport, load::markBusy, budget);
        this.window = new ReplicationWindow(pacer, this::newEntryBytesInFlightTo);
        this.outbox = new RaftOutbox(transport, watermarks, pacer, window, this::isSlow);
        this.raft = new MultiRaft(nodeId, storage, outbox, dependencies.limits().fullLogBytes());
        this.replicaManager = new ReplicaManager(topology, self, raft, watermarks, dependencies);
        this.mapCache = new ShardMapCache(nodeId, topology, storage.nodeMetadata(), dependencies.transport(), nowMs);
        this.migrator = new ShardMigrator(nodeId, migrationLimits, raft, replicaManager, mapCache::shardMap, pacer);
        this.membership = new MembershipReconciler(
                raft,
                nodeId,
                replicaManager,
                mapCache::shardMap,
                mapCache::desiredMembership,
                dependencies.transport());
        this.leaders = new LeaderTracker(self, raft, watermarks, mapCache::shardMap);
        this.reporter =
                new NodeStatusReporter(dependencies, raft, replicaManager, migrator, leaders, this::placementTasks);
        this.views = new ShardSnapshotRegistry(dependencies.random(), storage, budget, this::countStoredBytes);
        LocalGroups groups = new LocalGroups(raft, replicaManager, leaders, reporter, mapCache::shardMap);
        this.versionGate = new ClusterVersionGate(groups, transport, dataVersion);
        versionGate.adopt(mapCache.desiredMembership().clusterVersion());
        this.challenger = new LeaderChallenger(groups, transport, load);
        this.placement = new PlacementAgent(groups, dependencies, load, challenger, nowMs);
        this.router = new RequestRouter(groups, views, budget, versionGate, placement::findSpareNode);
        router.setNowMs(nowMs);
        tryBootstrapCluster();
        reconcileWithShardMap(nowMs);
        syncMapFromController(nowMs);
    }

    /** Returns the protocol version that a release needs to read this node's data. Any thread may call this. */
    public int dataVersion() {
        return dataVersion.get();
    }

    /** Returns null if log entries of a protocol version may be proposed, and otherwise the rejection of such a write. */
    public Response.@Nullable Refused checkVersion(int version) {
        return versionGate.check(version);
    }

    private long newEntryBytesInFlightTo(int peerId) {
        return raft.newEntryBytesInFlightTo(peerId, replicaManager.nowMs());
    }

    private boolean isSlow(int peerId) {
        return leaders.isSlow(peerId);
    }

    private long countStoredBytes() {
        return replicaManager.stateMachinesByGroup().values().stream()
                .flatMap(machine -> machine.shardStates().stream())
                .mapToLong(ShardState::estimatedBytes)
                .sum();
    }

    /**
     * Reports that up to {@code ms} milliseconds have passed that the clock for Raft timers did not count, for example
     * during a process pause. Call it before passing in the event-loop iteration's input.
     */
    public void reportProcessPauseTime(long ms) {
        raft.addPauseTimeToLeaseClock(ms);
        router.onTimeSkipped(ms);
    }

    /**
     * Sets the lowest key version that a node restored from a checkpoint may assign; 0 means no minimum. Call it before
     * the first request.
     */
    public void setMinKeyVersionAfterRestore(long floor) {
        router.keyVersionFloorEnforcer().setMinKeyVersion(floor);
    }

    /**
     * Lets the lowest member of each initial group campaign at once, if all nodes share a machine. Simulations keep the
     * random timeouts, which explore more first elections.
     */
    public NodeCore withEagerFirstElection() {
        replicaManager.enableEagerFirstElection();
        return this;
    }

    /** Sets the source of the Unix time for absolute expiry times. The default, for simulations, is the replica clock. */
    public void setWallClock(LongSupplier unixMs) {
        replicaManager.setWallClock(unixMs);
    }

    /** Changes the poll interval of automatic placement, for use in simulations. An interval of 0 turns it off. */
    public void setPlacementIntervalMs(long intervalMs) {
        placement.setIntervalMs(intervalMs);
    }

    /** Changes the interval between latency probes, for use in simulations. With 0, slow leaders are not replaced. */
    public void setLatencyRoundMs(long roundMs) {
        challenger.setRoundMs(roundMs);
    }

    /** Sets the receiver of the messages that describe each automatic action and its reason. */
    public void setPlacementLog(PlacementLog log) {
        placement.setLog(log);
        challenger.setLog(log);
    }

    // --- Input ---

    /**
     * Returns whether received entries should stay queued for now, because there is no memory for them yet. This slows
     * the leaders down without losing anything. The delay is limited, because heartbeats are queued behind the
     * entries. Call it once per iteration.
     */
    public boolean shouldDelayEntries(long nowMs) {
        if (!raft.isBacklogged()) {
            lastCanAcceptMs = nowMs;
            return false;
        }
        CodeProbe.ENTRIES_DELAYED.hit();
        return nowMs - lastCanAcceptMs < maxEntryDelayMs;
    }

    /** Processes a Raft message from another node's replica. */
    public void receive(int groupId, int from, Message message, long nowMs) {
        if (watermarks.hasSpaceForMessage(message) && !challenger.shouldIgnore(groupId, from, message)) {
            raft.receive(groupId, from, message, nowMs);
        }
    }

    /** Processes a control message from another node. */
    public void receive(int from, ControlMessage message, long nowMs) {
        pacer.setNowMs(nowMs);
        switch (message) {
            case ControlMessage.ShardMapRequest request -> mapCache.handleMapRequest(from, request);
            case ControlMessage.ShardMapUpdate update -> updateShardMap(update.map(), update.roster(), nowMs);
            case ControlMessage.ClusterVersionRequest request -> versionGate.store(request.version());
            case ControlMessage.FreeSpaceReport report -> watermarks.recordPeerSpaceLevel(from, report);
            case ControlMessage.MembershipChangeReport _, ControlMessage.DiskLossReport _ ->
                membership.handleMessage(from, message, nowMs);
            case ControlMessage.Ping ping when ping.round() == CopyPacer.PING_ROUND -> pacer.onPing(from, ping);
            case ControlMessage.PingReceipt receipt -> pacer.onPingReceipt(from, receipt, load.syncMs());
            case ControlMessage.OfPlacement placementMessage -> placement.handleMessage(from, placementMessage, nowMs);
            case ControlMessage.ShardChunkLimit _,
                    ControlMessage.ShardChunkRequest _,
                    ControlMessage.ShardChunkResponse _,
                    ControlMessage.ShardMigrationReport _,
                    ControlMessage.ShardCancellationReport _ -> migrator.handleMessage(from, message, nowMs);
            case ControlMessage.LinkProbe _ -> {}
        }
    }

    /**
     * Handles a client request. The response is sent immediately or at the end of an event-loop iteration.
     *
     * @param realMs the current time on the clock that the request's deadline refers to
     */
    public void handleRequest(PendingRequest pending, long realMs, long nowMs) {
        router.handleRequest(pending, realMs, nowMs);
    }

    /** Returns the id of the group to which requests for the key are routed. */
    public int groupIdForKey(byte[] key) {
        return router.groupIdForKey(key);
    }

    // --- Event-loop iteration ---

    /** Fires due timers and sends the messages that do not depend on unsaved state. */
    public void beginIteration(long nowMs) {
        router.setNowMs(nowMs);
        router.startWaitingRequests();
        router.proposeQueuedPuts();
        watermarks.updateLocalSpaceLevel(storage.freeBytes(), mapCache.shardMap(), nowMs);
        router.keyVersionFloorEnforcer().proposeVersionRaiseWhereNeeded();
        placement.tick(mapCache.shardMap(), nowMs);
        challenger.tick(nowMs);
        pacer.tick(nowMs);
        window.beginIteration();
        raft.tickAndCollectSaves(nowMs);
    }

    /**
     * Returns whether a local leader has committed entries that it has not announced to its followers yet. See
     * {@link MultiRaft#hasUnannouncedCommits}.
     */
    public boolean hasUnannouncedCommits() {
        return raft.hasUnannouncedCommits();
    }

    /**
     * Makes the local leaders announce their new commit indexes in this iteration. Call it before {@link #beginIteration}. See
     * {@link MultiRaft#announceCommits}.
     */
    public void announceCommits(long nowMs) {
        raft.announceCommits(nowMs);
    }

    /** Returns whether {@link #finishIteration} has committed entries to apply, even if nothing more is saved. */
    public boolean hasEntriesToApply() {
        return raft.hasEntriesToApply();
    }

    /** Returns true if committed entries are waiting for a flush to free memory. */
    public boolean isApplyDeferred() {
        return raft.isApplyDeferred();
    }

    /** Returns whether {@link #persistState} has anything to write. */
    public boolean hasUnsavedState() {
        return raft.hasUnsavedState() || load.isSyncRequested();
    }

    /** Persists all state that the rest of this event-loop iteration depends on. */
    public void persistState() {
        if (load.isSyncRequested() && !raft.hasUnsavedState()) {
            storage.syncUnchangedHardState();
        }
        raft.save();
    }

    /** Returns the measurements in which the caller records its iterations and the time of {@link #persistState}. */
    public NodeLoad load() {
        return load;
    }

    /** Returns the budget for background work, in which the caller records its idle and busy times. */
    public BackgroundBudget backgroundBudget() {
        return budget;
    }

    private long countClientOperations() {
        long operations = 0;
        for (KvStateMachine machine : replicaManager.stateMachinesByGroup().values()) {
            operations += machine.readCount() + machine.writeCount();
        }
        return operations;
    }

    /**
     * Sends the messages that had to wait for {@link #persistState}, applies committed entries, responds to clients, and
     * advances shard migrations and membership changes.
     */
    public void finishIteration(long nowMs) {
        router.setNowMs(nowMs);
        pacer.setNowMs(nowMs);
        raft.finishIteration(nowMs);
        if (!replicaManager.isNodeAdmitted() && tryBootstrapCluster()) {
            reconcileWithShardMap(nowMs);
        }
        syncMapFromController(nowMs);
        if (replicaManager.deleteRemovedReplicas(mapCache.shardMap(), nowMs)) {
            reconcileWithShardMap(nowMs);
        }
        versionGate.storeForLaterNodes(mapCache.desiredMembership());
        broadcastMapIfLeader();
        mapCache.pollIfDue(nowMs);
        router.finishIteration();
        migrator.tick(nowMs);
        membership.tick(nowMs);
        recordMemoryUse();
    }

    private boolean tryBootstrapCluster() {
        boolean isNew = replicaManager.tryMarkClusterBootstrapped(mapCache.shardMap(), transport::hasHandshakedWith);
        if (isNew) {
            transport.onClusterBootstrapped();
            versionGate.onClusterBootstrapped();
        }
        return isNew;
    }

    private void recordMemoryUse() {
        memory.share(Share.MEMTABLES).set(storage.memtableBytes());
        memory.share(Share.CACHES).set(storage.cacheBytes() + replicaManager.cachedSessionBytes());
        memory.share(Share.RAFT_LOGS).set(raft.logBytes());
        memory.share(Share.WATCH_HISTORY).set(replicaManager.watchHistoryBytes());
    }

    private void syncMapFromController(long nowMs) {
        if (replicaManager.controllerStateMachine() != null) {
            updateShardMap(
                    replicaManager.controllerStateMachine().shardMap(),
                    replicaManager.controllerStateMachine().desiredMembership(),
                    nowMs);
        }
    }

    private void updateShardMap(ShardMap newMap, DesiredMembership desiredMembership, long nowMs) {
        if (desiredMembership.clusterVersion() > dataVersion.get()) {
            versionGate.adopt(desiredMembership.clusterVersion());
        }
        if (mapCache.updateIfNewer(newMap, desiredMembership)) {
            reconcileWithShardMap(nowMs);
        }
    }

    /** Brings the local replicas and peer links in line with the current shard map and desired membership. */
    private void reconcileWithShardMap(long nowMs) {
        replicaManager.reconcileWithShardMap(mapCache.shardMap(), mapCache.desiredMembership(), nowMs);
        transport.updatePeers(
                replicaManager.peerNodes(mapCache.shardMap()),
                mapCache.desiredMembership().incarnations(),
                !replicaManager.isNodeAdmitted());
        leaders.refreshLeaderHints();
    }

    /**
     * Broadcasts the shard map if this node leads the controller group and either the map has changed or the node has
     * just become the leader.
     */
    private void broadcastMapIfLeader() {
        boolean isLeader =
                replicaManager.controllerStateMachine() != null && raft.leaderId(ShardMap.CONTROLLER) == nodeId;
        if (isLeader && (!wasControllerLeader || mapCache.shardMap().revision() != broadcastRevision)) {
            broadcastRevision = mapCache.shardMap().revision();
            mapCache.broadcastMap();
        }
        wasControllerLeader = isLeader;
    }

    /** Returns the time at which the next event-loop iteration must run if no input arrives. It may be in the past. */
    public long nextDeadlineMs() {
        if (window.hasPendingTurn()) {
            return replicaManager.nowMs();
        }
        long copyMs =
                Math.min(pacer.nextDeadlineMs(), Math.min(migrator.nextDeadlineMs(), membership.nextDeadlineMs()));
        long waitingMs = Math.min(budget.nextDeadlineMs(), router.nextDeadlineMs());
        return Math.min(nextLowPrecisionTimerMs(), Math.min(copyMs, waitingMs));
    }

    /**
     * Returns the earliest deadline of the timers that may fire slightly late. Unlike {@link #nextDeadlineMs}, it
     * ignores migrations, membership changes, key expiry and waiting requests.
     */
    public long nextLowPrecisionTimerMs() {
        long pollMs =
                Math.min(mapCache.nextPollTimeMs(), Math.min(placement.nextDeadlineMs(), challenger.nextDeadlineMs()));
        return Math.min(raft.nextDeadlineMs(), Math.min(pollMs, router.nextWatchTimeoutMs()));
    }

    /** Performs periodic housekeeping. Call it about once a second. */
    public void runMaintenance(long nowMs) {
        if (watermarks.shouldDropPartialSnapshots()) {
            // Drop partly received snapshots, because they may be what fills the disk and leaves no space for their
            // remaining chunks.
            raft.abortIncomingSnapshots();
        }
        sessionCount = replicaManager.stateMachinesByGroup().values().stream()
                .mapToLong(KvStateMachine::sessionCount)
                .sum();
        views.closeIdleSnapshots(nowMs);
        views.closeSnapshotsThatFillDisk(storage.freeBytes() - watermarks.lowWatermarkBytes());
        storage.runMaintenance(nowMs);
        if (watermarks.freeSpaceLevelOf(nodeId) != DiskSpaceTracker.Level.ENOUGH) {
            DiskSpaceTracker.Level requiredLevel = DiskSpaceTracker.Level.values()[
                    watermarks.freeSpaceLevelOf(nodeId).ordinal() - 1];
            transferLeaderships(requiredLevel, "its storage is nearly full", nowMs);
        }
    }

    /** Fails all pending requests. No response is sent after this method returns (HAZARDS A9). */
    public void stop() {
        router.proposeQueuedPuts();
        raft.stop();
        router.stop();
        views.close();
    }

    // --- Queries for status output and for the event loop ---

    /** Returns the latest shard map, including the leaders that this node knows. May be called from any thread. */
    public ShardMap shardMap() {
        return leaders.shardMap();
    }

    /**
     * Returns whether this node leads the group or has led it since the node started. May be called from any thread.
     */
    public boolean hasLedSinceStartup(int groupId) {
        return leaders.hasLedSinceStartup(groupId);
    }

    /** Copies the currently known leaders into the published shard map, if any of them has changed. */
    public void refreshLeaderHints() {
        leaders.refreshLeaderHintsIfChanged();
    }

    public int nodeId() {
        return nodeId;
    }

    public String groupName(int groupId) {
        return leaders.groupName(groupId);
    }

    public String nodeName(int id) {
        return leaders.nodeName(id);
    }

    public boolean isLeader(int groupId) {
        return leaders.isLeader(groupId);
    }

    /** Returns whether this node leads the group because a user chose it. */
    public boolean isLeadershipPinned(int groupId) {
        return leaders.isPinned(groupId);
    }

    /** Returns the slow nodes among this node and its peers. */
    public List<Integer> slowNodeIds() {
        return leaders.slowNodes().stream().map(SlowNode::nodeId).toList();
    }

    /** Returns what automatic placement is doing or waiting for. Only the controller's leader knows that. */
    public List<PlacementTask> placementTasks() {
        return placement.tasks();
    }

    /** Rejects a request that was never started because the node is shutting down. */
    public void rejectOnShutdown(PendingRequest pending) {
        router.rejectOnShutdown(pending);
    }

    /**
     * Builds the rejection of a fault-injection request for a node that does not allow faults. A node that allows them
     * handles such requests before they reach the core.
     */
    public static Response.Refused faultsDisabledRejection(String name) {
        String message = "%s does not allow faults. Put 'faults: true' under 'node:' in the topology, and restart the "
                + "node.";
        return new Response.Refused(Response.Code.BAD_REQUEST, message.formatted(name), 0);
    }

    /** Returns the ids of the groups that have a replica on this node, in ascending order. */
    public List<Integer> localGroupIds() {
        return raft.groupIds();
    }

    /** Returns a copy of the Raft state of the group's local replica. */
    public RaftStatus raftStatus(int groupId) {
        return raft.replicaStatus(groupId);
    }

    /** Returns diagnostics for each local replica, including a summary of its log. */
    public List<NodeDiagnostics.Replica> replicaDiagnostics(long nowMs) {
        return reporter.replicaDiagnostics(nowMs);
    }

    /** Sets an observer that sees the replicas' decisions, and each outgoing Raft message before it is sent. */
    public <T extends Outbox & RaftObserver> void setObserver(T observer) {
        outbox.setObserver(observer);
        raft.setObserver(observer);
    }

    public WatchEventBuffer watchHistory() {
        return replicaManager.watchHistory();
    }

    /** Returns the state machine of the group's local replica, or null if there is none. */
    public @Nullable KvStateMachine stateMachine(int groupId) {
        return replicaManager.stateMachinesByGroup().get(groupId);
    }

    /** Returns the state machine of the local controller replica, or null if there is none. */
    public @Nullable Controller controllerStateMachine() {
        return replicaManager.controllerStateMachine();
    }

    /** Returns the number of client sessions in the local replicas, as of the last {@link #runMaintenance}. */
    public long sessionCount() {
        return sessionCount;
    }

    /** Returns the free-space level of this node's disk. */
    public DiskSpaceTracker.Level freeSpaceLevel() {
        return watermarks.freeSpaceLevelOf(nodeId);
    }

    /**
     * Starts a leadership transfer to the most up-to-date follower in every group that this node leads, and returns the
     * ids of the groups in which a transfer was started.
     */
    public List<Integer> transferLeaderships(long nowMs) {
        return transferLeaderships(DiskSpaceTracker.Level.NONE, "it is shutting down", nowMs);
    }

    private List<Integer> transferLeaderships(DiskSpaceTracker.Level requiredLevel, String reason, long nowMs) {
        List<Integer> transferring = new ArrayList<>();
        int previousTarget = 0;
        for (int groupId : raft.groupIds()) {
            RaftStatus.FollowerStatus target =
                    leaders.selectTransferTarget(raft.replicaStatus(groupId), requiredLevel, previousTarget, nowMs);
            if (target != null) {
                raft.observer().onTransferStarted(groupId, reason);
                raft.transferLeadership(groupId, target.nodeId(), nowMs);
                transferring.add(groupId);
                previousTarget = replicaManager.prefersColocatedLeaders() ? target.nodeId() : 0;
            }
        }
        return transferring;
    }
}
