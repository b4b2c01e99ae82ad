package kvctl.node.core;

import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import kvctl.node.control.ControlMessage;
import kvctl.node.control.DiskSpaceTracker;
import kvctl.node.placement.LatencyComparison;
import kvctl.node.placement.LatencyMonitor;
import kvctl.node.placement.NodeLoad;
import kvctl.protocol.Feature;
import kvctl.protocol.ShardMap;
import kvctl.protocol.SlowNode;
import kvctl.raft.Members;
import kvctl.raft.Message;
import kvctl.raft.MultiRaft;
import kvctl.raft.RaftStatus;
import org.jspecify.annotations.Nullable;

/**
 * Takes a group over from a leader that is much slower than this node would be (HAZARDS M17). The follower decides,
 * because the bad node may also lead the controller, and may not receive or do anything in time.
 *
 * <p>The follower first requests a leadership transfer. If the leader stays, and a majority is better off without it,
 * each follower of that majority ignores the leader for a while, which ends in an ordinary election. To Raft this is a
 * partition, so it affects neither safety nor leases. Only the node's event loop thread uses this class.
 */
final class LeaderChallenger implements LatencyMonitor.Groups {
    /** The number of maximum election timeouts for which a leader may hand over by itself. */
    private static final int TRANSFER_TIMEOUTS = 3;

    /**
     * The number of maximum election timeouts for which a leader is ignored. It is limited in case the others cannot
     * elect a leader after all, and exceeds {@link #TRANSFER_TIMEOUTS} so that the followers' periods overlap.
     */
    private static final int IGNORE_TIMEOUTS = 5;

    /** The first wait between challenges that no majority needs, in maximum election timeouts. */
    private static final int FIRST_BACKOFF_TIMEOUTS = 10;

    private static final int MAX_BACKOFF_DOUBLINGS = 6;

    private static final class Challenge {
        final int leaderId;
        final long startMs;
        long nextRequestMs;
        boolean hasRequested;
        boolean isIgnoring;

        Challenge(int leaderId, long startMs) {
            this.leaderId = leaderId;
            this.startMs = startMs;
        }
    }

    private final int nodeId;
    private final long timeoutMs;
    private final MultiRaft raft;
    private final LeaderTracker leaders;
    private final DiskSpaceTracker diskSpace;
    private final NodeCore.PeerTransport sender;
    private final NodeLoad load;
    private final Map<Integer, Challenge> challenges = new TreeMap<>();
    private Consumer<String> log = message -> {};
    private @Nullable LatencyMonitor monitor;
    private LatencyComparison comparison = LatencyComparison.EMPTY;
    private long lastOptionalStartMs = Long.MIN_VALUE / 2;
    private int backoffDoublings;

    LeaderChallenger(LocalGroups groups, NodeCore.PeerTransport sender, NodeLoad load) {
        this.nodeId = groups.replicaManager().localNode().id();
        this.timeoutMs = groups.replicaManager().localNode().settings().electionMaxMs();
        this.raft = groups.raft();
        this.leaders = groups.leaders();
        this.diskSpace = groups.replicaManager().diskWatermarks();
        this.sender = sender;
        this.load = load;
        this.monitor = new LatencyMonitor(nodeId, LatencyMonitor.ROUND_MS, load, this, sender);
    }

    /** Sets the interval between latency probes. With 0, this node neither measures nor takes over. */
    void setRoundMs(long roundMs) {
        monitor = roundMs == 0 ? null : new LatencyMonitor(nodeId, roundMs, load, this, sender);
    }

    void setLog(Consumer<String> newLog) {
        log = newLog;
    }

    long nextDeadlineMs() {
        return monitor == null ? Long.MAX_VALUE : monitor.nextTickMs();
    }

    void handleMessage(int from, ControlMessage message, long nowMs) {
        if (monitor != null && message instanceof ControlMessage.LatencyProbe probe) {
            monitor.onProbe(from, probe, nowMs);
        } else if (monitor != null && message instanceof ControlMessage.LatencyReport report) {
            monitor.onReport(from, report, nowMs);
        }
    }

    /** Returns whether a message must be dropped, because its sender is being replaced as the group's leader. */
    boolean shouldIgnore(int groupId, int from, Message message) {
        Challenge challenge = challenges.isEmpty() ? null : challenges.get(groupId);
        return challenge != null
                && challenge.isIgnoring
                && challenge.leaderId == from
                && !(message instanceof Message.TimeoutNow);
    }

    /** Returns whether a follower would be worse for any other member than this node, which leads the group. */
    boolean isWorseLeader(int followerId, Members members) {
        return leaders.isSlow(followerId)
                || !findMembersSlowedBy(followerId, nodeId, members).isEmpty();
    }

    /** Measures the links and advances the challenges if that is due. */
    void tick(long nowMs) {
        LatencyComparison updated = monitor == null ? null : monitor.tick(nowMs);
        if (updated == null) {
            return;
        }
        comparison = updated;
        updateSlowNodes();
        challenges.keySet().retainAll(raft.groupIds());
        for (int groupId : raft.groupIds()) {
            Challenge challenge = comparison.canVote(nodeId, groupId) ? advance(groupId, nowMs) : null;
            challenges.compute(groupId, (id, old) -> challenge);
        }
    }

    private void updateSlowNodes() {
        boolean wasSlow = leaders.isSlow(nodeId);
        leaders.setSlowNodes(comparison.findSlowNodes());
        SlowNode slow = leaders.findSlowNode(nodeId);
        if (wasSlow != (slow != null)) {
            String name = leaders.nodeName(nodeId);
            log.accept(wasSlow ? name + " is no longer slower than its peers" : slow.describe(name));
        }
    }

    /** Takes the next step against a group's leader. Returns the challenge, or null if there is no reason for one. */
    private @Nullable Challenge advance(int groupId, long nowMs) {
        RaftStatus status = raft.replicaStatus(groupId);
        int leaderId = status.leaderId();
        Challenge challenge = challenges.get(groupId);
        if (challenge != null
                && (nowMs - challenge.startMs >= (TRANSFER_TIMEOUTS + IGNORE_TIMEOUTS) * timeoutMs
                        || leaderId != challenge.leaderId && (leaderId != 0 || !challenge.isIgnoring))) {
            challenge = null;
        }
        if (challenge != null && challenge.isIgnoring) {
            return challenge;
        } else if (leaderId == 0 || leaderId == nodeId || !isBetterLeader(leaderId, status.members())) {
            return null;
        }
        boolean isOutvoted = isOutvoted(leaderId, status);
        if (challenge == null) {
            if (!isOutvoted && !leaders.isSlow(leaderId) && !tryStartOptionalChallenge(nowMs)) {
                return null;
            }
            challenge = new Challenge(leaderId, nowMs);
            // The followers take turns, so that the groups of one leader stay together.
            long rank = status.members().nodeIds().headSet(nodeId).stream()
                    .filter(id -> id != leaderId)
                    .count();
            challenge.nextRequestMs = nowMs + Math.min(rank, 2) * timeoutMs;
        }
        if (nowMs - challenge.startMs < TRANSFER_TIMEOUTS * timeoutMs) {
            requestTransferIfDue(challenge, status, nowMs);
        } else if (isOutvoted) {
            challenge.isIgnoring = true;
            log.accept(leaders.nodeName(nodeId) + " ignores " + leaders.nodeName(leaderId) + ", which has not handed "
                    + leaders.groupName(groupId) + " over, so that another leader is elected");
        }
        return challenge;
    }

    private void requestTransferIfDue(Challenge challenge, RaftStatus status, long nowMs) {
        if (nowMs < challenge.nextRequestMs) {
            return;
        }
        if (!challenge.hasRequested) {
            String leader = leaders.nodeName(challenge.leaderId);
            SlowNode slow = leaders.findSlowNode(challenge.leaderId);
            log.accept(leaders.nodeName(nodeId) + " asks " + leader + " to hand " + leaders.groupName(status.groupId())
                    + " over, because "
                    + (slow == null ? leader + " has a slow or broken link" : slow.describe(leader)));
        }
        challenge.hasRequested = true;
        challenge.nextRequestMs = nowMs + timeoutMs;
        sender.send(
                challenge.leaderId,
                new ControlMessage.LeadershipTransferRequest(status.groupId(), status.currentTerm(), nodeId));
    }

    /**
     * Returns the other members whose link to a node is much slower than their link to an alternative. Learners count,
     * because a membership change waits until they have caught up.
     */
    private List<Integer> findMembersSlowedBy(int slowId, int alternativeId, Members members) {
        return members.nodeIds().stream()
                .filter(id -> id != slowId && id != alternativeId)
                .filter(id -> comparison.isSlowerFor(id, slowId, alternativeId))
                .toList();
    }

    private boolean isBetterLeader(int leaderId, Members members) {
        int gain = findMembersSlowedBy(leaderId, nodeId, members).size()
                - findMembersSlowedBy(nodeId, leaderId, members).size();
        return !leaders.isSlow(nodeId) && (gain > 0 || gain == 0 && leaders.isSlow(leaderId));
    }

    /** Returns whether this node belongs to a majority whose members are all closer to it than to the leader. */
    private boolean isOutvoted(int leaderId, RaftStatus status) {
        List<Integer> allyIds = findMembersSlowedBy(leaderId, nodeId, status.members()).stream()
                .filter(id -> comparison.canVote(id, status.groupId()) && comparison.isSlowerFor(nodeId, leaderId, id))
                .toList();
        return status.members().isQuorum(id -> id == nodeId || allyIds.contains(id));
    }

    /**
     * Limits the challenges of a leader that has only some bad links. The fault may follow the leadership, as when a
     * link loses only large packets, so the wait doubles as long as challenges keep recurring.
     */
    private boolean tryStartOptionalChallenge(long nowMs) {
        long firstWaitMs = FIRST_BACKOFF_TIMEOUTS * timeoutMs;
        long sinceMs = nowMs - lastOptionalStartMs;
        if (sinceMs >= firstWaitMs << backoffDoublings) {
            boolean isRecurring = sinceMs < 2 * firstWaitMs << MAX_BACKOFF_DOUBLINGS;
            backoffDoublings = isRecurring ? Math.min(MAX_BACKOFF_DOUBLINGS, backoffDoublings + 1) : 0;
            lastOptionalStartMs = nowMs;
        }
        // The groups that share the link are challenged together.
        return nowMs - lastOptionalStartMs < TRANSFER_TIMEOUTS * timeoutMs;
    }

    // --- What the monitor measures ---

    @Override
    public Collection<Integer> peerIds() {
        Set<Integer> ids = new TreeSet<>();
        if (!hasOutdatedPeer()) {
            raft.groupIds()
                    .forEach(groupId ->
                            ids.addAll(raft.replicaStatus(groupId).members().nodeIds()));
            ids.remove(nodeId);
        }
        return ids;
    }

    @Override
    public Collection<Integer> leaderIds() {
        Set<Integer> ids = new TreeSet<>();
        ShardMap map = leaders.shardMap();
        for (int groupId : hasOutdatedPeer() ? List.<Integer>of() : raft.groupIds()) {
            if (map.group(groupId) != null && map.group(groupId).nodeIds().contains(nodeId)) {
                ids.add(raft.leaderId(groupId));
            }
        }
        ids.remove(nodeId);
        return ids;
    }

    /** Returns whether a node of an older release is connected. It would answer no probe, and so would seem slow. */
    private boolean hasOutdatedPeer() {
        return !sender.canUse(Feature.LATENCY_REPORTS);
    }

    @Override
    public List<Integer> votingGroupIds() {
        boolean hasSpace = diskSpace.freeSpaceLevelOf(nodeId) == DiskSpaceTracker.Level.ENOUGH;
        return raft.groupIds().stream()
                .map(raft::replicaStatus)
                .filter(status ->
                        hasSpace && !status.recovering() && status.members().hasVoterOnNode(nodeId))
                .map(RaftStatus::groupId)
                .toList();
    }
}
