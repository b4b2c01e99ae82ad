package kvctl.node.core;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import kvctl.node.control.ControlMessage;
import kvctl.node.control.DiskSpaceTracker;
import kvctl.node.controller.Controller;
import kvctl.node.kv.KvStateMachine;
import kvctl.node.placement.LeaderPlanner;
import kvctl.node.placement.LinkMonitor;
import kvctl.node.placement.NodeLoad;
import kvctl.node.placement.PlacementLog;
import kvctl.node.placement.PlacementManager;
import kvctl.node.topology.FailureDomains;
import kvctl.protocol.Change;
import kvctl.protocol.PlacementTask;
import kvctl.protocol.Request;
import kvctl.protocol.ShardMap;
import kvctl.raft.CompletionCallback;
import kvctl.raft.MultiRaft;
import kvctl.raft.RaftStatus;
import kvctl.storage.Storage;
import org.jspecify.annotations.Nullable;

/**
 * A node's part in automatic placement. It responds to the polls of the controller's leader and carries out its
 * leadership transfers. While this node leads the controller, it also runs the {@link PlacementManager}. Only the
 * node's event loop thread uses this class.
 */
final class PlacementAgent implements PlacementManager.Host {
    /** New replicas leave at least one in this many bytes of the node's space free. */
    private static final int RESERVE_DIVISOR = 5;

    /** The space that is counted for a key or a session in addition to its bytes. It dominates for small rows. */
    private static final int ROW_OVERHEAD_BYTES = 64;

    private final int nodeId;
    private final MultiRaft raft;
    private final ReplicaManager replicas;
    private final LeaderTracker leaders;
    private final Storage storage;
    private final NodeCore.PeerTransport sender;
    private final LinkMonitor links;
    private final long startMs;
    private final NodeLoad load;
    private final LeaderChallenger challenger;
    private long intervalMs = PlacementManager.POLL_INTERVAL_MS;
    private PlacementLog log = message -> {};
    private @Nullable PlacementManager manager;
    private Map<Integer, Integer> attempts = Map.of();
    private long nowMs;

    /** The commit index of each group at the last check of the replicas' progress. */
    private Map<Integer, Long> earlierCommitIndexes = Map.of();

    private List<Integer> readyGroupIds = List.of();
    private long nextProgressCheckMs;

    /** The transfers that would balance the leaders, for {@link #findSpareNode}. */
    private List<LeaderPlanner.Transfer> balancingPlan = List.of();

    private long nextPlanMs = Long.MIN_VALUE;

    PlacementAgent(
            LocalGroups groups,
            NodeCore.Dependencies dependencies,
            NodeLoad load,
            LeaderChallenger challenger,
            long nowMs) {
        this.nodeId = groups.replicaManager().localNode().id();
        this.raft = groups.raft();
        this.replicas = groups.replicaManager();
        this.leaders = groups.leaders();
        this.storage = dependencies.storage();
        this.sender = dependencies.transport();
        this.links = new LinkMonitor(sender, replicas.localNode().settings().electionMs());
        this.startMs = nowMs;
        this.load = load;
        this.challenger = challenger;
        this.nextProgressCheckMs = nowMs;
    }

    void setIntervalMs(long newIntervalMs) {
        intervalMs = newIntervalMs;
    }

    void setLog(PlacementLog newLog) {
        log = newLog;
    }

    // --- The manager, on the controller's leader ---

    /** Runs the manager if that is due. Must be called before Raft collects the iteration's output. */
    void tick(ShardMap map, long newNowMs) {
        nowMs = newNowMs;
        if (intervalMs == 0 || !raft.isLeaderWithNoopApplied(ShardMap.CONTROLLER)) {
            manager = null;
            return;
        } else if (manager == null) {
            manager = new PlacementManager(
                    intervalMs, replicas.clusterServiceSettings().replaceAfterMs(), this);
        }
        if (nowMs >= manager.nextTickMs()) {
            manager.tick(map, replicas.controllerStateMachine().desiredMembership(), nowMs);
        }
    }

    long nextDeadlineMs() {
        return manager == null ? Long.MAX_VALUE : manager.nextTickMs();
    }

    List<PlacementTask> tasks() {
        return Stream.concat(manager == null ? Stream.of() : manager.tasks().stream(), challenger.tasks().stream())
                .toList();
    }

    @Override
    public int nodeId() {
        return nodeId;
    }

    @Override
    public void send(int toNodeId, ControlMessage.OfPlacement message) {
        if (toNodeId == nodeId) {
            handleMessage(nodeId, message, nowMs);
        } else {
            sender.send(toNodeId, message);
        }
    }

    @Override
    public boolean propose(Change change, long expectedNumber) {
        // The number serves as the request id, because at most one change can follow a configuration.
        Request.Reconfigure request = new Request.Reconfigure(0, expectedNumber, expectedNumber, false, change);
        long lastIndex = raft.replicaStatus(ShardMap.CONTROLLER).lastLogIndex();
        boolean isIdle = lastIndex == replicas.controllerStateMachine().lastApplied();
        boolean overlaps = replicas.controllerStateMachine().overlapsMigrations(change);
        if (!isIdle) {
            return false;
        }
        byte[] command = Controller.encodeReconfigure(request, overlaps);
        raft.propose(ShardMap.CONTROLLER, command, CompletionCallback.IGNORE);
        return true;
    }

    @Override
    public PlacementLog placementLog() {
        return log;
    }

    // --- Scans ---

    /**
     * Returns the follower that should serve the scans of a group, or 0 if this node should. The leaders on one host are
     * not balanced, so a busy leader names the node to which balancing would have moved the group.
     */
    int findSpareNode(int groupId) {
        if (!load.isLoopBusy() || !leaders.isLeader(groupId)) {
            return 0;
        }
        if (nowMs >= nextPlanMs) {
            nextPlanMs = nowMs + PlacementManager.POLL_INTERVAL_MS;
            balancingPlan =
                    FailureDomains.isOnOneHost(leaders.shardMap().nodes()) ? planBalancingOfLocalGroups() : List.of();
        }
        for (LeaderPlanner.Transfer transfer : balancingPlan) {
            if (transfer.groupId() == groupId) {
                return transfer.toNodeId();
            }
        }
        return 0;
    }

    private List<LeaderPlanner.Transfer> planBalancingOfLocalGroups() {
        return LeaderPlanner.plan(raft.groupIds().stream()
                .filter(groupId -> groupId != ShardMap.CONTROLLER && raft.leaderId(groupId) != 0)
                .map(groupId -> new LeaderPlanner.Leadership(
                        groupId,
                        raft.leaderId(groupId),
                        leaders.isLeader(groupId) ? findBalancingTargetIds(raft.replicaStatus(groupId)) : List.of()))
                .toList());
    }

    // --- Messages ---

    void handleMessage(int from, ControlMessage.OfPlacement message, long newNowMs) {
        nowMs = newNowMs;
        if (!(message instanceof ControlMessage.Relayed relayed)) {
            handle(from, message, response -> send(from, response));
        } else if (relayed.toNodeId() != nodeId) {
            send(relayed.toNodeId(), relayed);
        } else {
            int originId = relayed.fromNodeId();
            handle(originId, relayed.message(), response -> {
                send(from, new ControlMessage.Relayed(nodeId, originId, response));
                // This node also misses the shard maps that the controller's leader broadcasts.
                sender.send(
                        from,
                        new ControlMessage.ShardMapRequest(leaders.shardMap().revision()));
            });
        }
    }

    private void handle(int from, ControlMessage.OfPlacement message, Consumer<ControlMessage.OfPlacement> respond) {
        switch (message) {
            case ControlMessage.DetailedPoll poll -> {
                respond.accept(answer(poll));
                if (leaders.isSlow(nodeId)) {
                    respond.accept(new ControlMessage.SlowNodeReport());
                }
            }
            case ControlMessage.LeadershipTransferRequest request -> transferLeadership(from, request);
            case ControlMessage.Ping ping -> links.onPing(from, ping, nowMs);
            case ControlMessage.DetailedReport report when manager != null -> manager.onReport(from, report, nowMs);
            case ControlMessage.SlowNodeReport _ when manager != null -> manager.onSlowNode(from, nowMs);
            case ControlMessage.OfLatency _ -> challenger.handleMessage(from, message, nowMs);
            case ControlMessage.DetailedReport _, ControlMessage.PingReceipt _, ControlMessage.Relayed _ -> {}
        }
    }

    /**
     * Starts a transfer unless the request is outdated. A transfer to a node that lags would block writes. A pin yields
     * only to a follower that finds this node too slow.
     */
    private void transferLeadership(int from, ControlMessage.LeadershipTransferRequest request) {
        int groupId = request.groupId();
        if (!leaders.isLeader(groupId) || leaders.isPinned(groupId) && from != request.toNodeId()) {
            return;
        }
        RaftStatus status = raft.replicaStatus(groupId);
        if (status.currentTerm() == request.term()
                && findCandidateIds(status).contains(request.toNodeId())
                && !challenger.isKeptBySnapshot(request.toNodeId(), status)) {
            boolean isTakeover = from == request.toNodeId() && from != raft.leaderId(ShardMap.CONTROLLER);
            raft.observer()
                    .onTransferStarted(
                            groupId,
                            isTakeover
                                    ? "that node is faster or reaches more nodes"
                                    : "automatic placement prefers that node");
            raft.transferLeadership(groupId, request.toNodeId(), nowMs);
        }
    }

    private List<Integer> findCandidateIds(RaftStatus status) {
        List<Integer> voterIds = status.members().voterNodeIds();
        return status.peers().stream()
                .filter(peer -> voterIds.contains(peer.nodeId())
                        && leaders.canTakeOver(status, peer, DiskSpaceTracker.Level.ENOUGH, nowMs))
                .map(RaftStatus.FollowerStatus::nodeId)
                .toList();
    }

    private ControlMessage.DetailedReport answer(ControlMessage.DetailedPoll poll) {
        Map<Integer, Integer> replacedAttempts = attempts.equals(poll.attempts()) ? Map.of() : attempts;
        attempts = poll.attempts();
        return new ControlMessage.DetailedReport(
                answer(poll.poll()),
                replicas.isEmptied(leaders.shardMap()),
                poll.needsLinks() ? measureLinks() : ControlMessage.Links.UNMEASURED,
                raft.groupIds().stream()
                        .filter(leaders::isLeader)
                        .flatMap(this::describeLearners)
                        .toList(),
                replacedAttempts);
    }

    private ControlMessage.Links measureLinks() {
        List<Integer> peerIds = leaders.shardMap().nodes().stream()
                .map(ShardMap.Node::nodeId)
                .filter(id -> id != nodeId)
                .toList();
        return links.measure(peerIds, intervalMs, nowMs);
    }

    private ControlMessage.PlacementReport answer(ControlMessage.PlacementPoll poll) {
        if (nowMs >= nextProgressCheckMs) {
            nextProgressCheckMs = nowMs + intervalMs / 2;
            checkProgress();
        }
        return new ControlMessage.PlacementReport(
                poll.pollMs(),
                Math.max(0, nowMs - startMs),
                load.syncMs(),
                spareBytes(),
                readyGroupIds,
                raft.groupIds().stream()
                        .filter(leaders::isLeader)
                        .map(this::describeLedGroup)
                        .toList());
    }

    /**
     * Finds the replicas that vote, and have applied the entries that were committed at the previous check. Unlike a
     * limit on the lag, this test does not depend on the load.
     */
    private void checkProgress() {
        Map<Integer, Long> commitIndexes = new TreeMap<>();
        List<Integer> ready = new ArrayList<>();
        for (int groupId : raft.groupIds()) {
            RaftStatus status = raft.replicaStatus(groupId);
            commitIndexes.put(groupId, status.groupCommitIndex());
            if (!status.recovering()
                    && status.leaderId() != 0
                    && status.lastApplied() >= earlierCommitIndexes.getOrDefault(groupId, Long.MAX_VALUE)) {
                ready.add(groupId);
            }
        }
        earlierCommitIndexes = commitIndexes;
        readyGroupIds = List.copyOf(ready);
    }

    private long spareBytes() {
        DiskSpaceTracker space = replicas.diskWatermarks();
        long reserveBytes =
                space.freeBytes() / RESERVE_DIVISOR + storage.diskUsage().bytes() / RESERVE_DIVISOR;
        return Math.max(0, space.freeBytes() - Math.max(reserveBytes, 2 * space.lowWatermarkBytes()));
    }

    private ControlMessage.LedGroup describeLedGroup(int groupId) {
        RaftStatus status = raft.replicaStatus(groupId);
        KvStateMachine machine = replicas.stateMachinesByGroup().get(groupId);
        long bytes = machine == null
                ? 0
                : machine.shardStates().stream()
                                .mapToLong(shard -> shard.estimatedBytes() + ROW_OVERHEAD_BYTES * shard.estimatedKeys())
                                .sum()
                        + ROW_OVERHEAD_BYTES * machine.sessionCount();
        return new ControlMessage.LedGroup(
                groupId,
                status.currentTerm(),
                leaders.isPinned(groupId),
                Math.max(0, bytes),
                status.members().voterNodeIds(),
                status.peers().stream()
                        .filter(peer -> leaders.isFollowerResponsive(peer, nowMs))
                        .map(RaftStatus.FollowerStatus::nodeId)
                        .toList(),
                findBalancingTargetIds(status));
    }

    private List<Integer> findBalancingTargetIds(RaftStatus status) {
        return findCandidateIds(status).stream()
                .filter(id -> challenger.mayBalanceTo(id, status, nowMs))
                .toList();
    }

    private Stream<ControlMessage.LearnerProgress> describeLearners(int groupId) {
        RaftStatus status = raft.replicaStatus(groupId);
        return status.peers().stream()
                .filter(peer -> !status.members().hasVoterOnNode(peer.nodeId()))
                .map(peer -> new ControlMessage.LearnerProgress(
                        groupId,
                        peer.nodeId(),
                        peer.matchIndex(),
                        peer.snapshotOffset(),
                        Math.max(0, status.commitIndex() - peer.matchIndex())));
    }
}
