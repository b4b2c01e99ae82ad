package kvctl.node.core;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.IntPredicate;
import java.util.function.Supplier;
import kvctl.node.control.DiskSpaceTracker;
import kvctl.node.kv.KvStateMachine;
import kvctl.node.topology.Topology;
import kvctl.protocol.Feature;
import kvctl.protocol.Response.Code;
import kvctl.protocol.Response.Refused;
import kvctl.protocol.ShardMap;
import kvctl.raft.MultiRaft;
import org.jspecify.annotations.Nullable;

/**
 * Answers the questions that all request handlers have about the node's groups: which of them serves a shard, and why a
 * group cannot take a request. Only the node's event loop thread uses this class.
 */
final class LocalGroups {
    private final Topology.Node self;
    private final MultiRaft raft;
    private final ReplicaManager replicaManager;
    private final LeaderTracker leaders;
    private final NodeStatusReporter reporter;
    private final Supplier<ShardMap> latestMap;

    /**
     * Creates the view of a node's groups.
     *
     * @param latestMap supplies the latest shard map that this node knows, without leader hints
     */
    LocalGroups(
            MultiRaft raft,
            ReplicaManager replicaManager,
            LeaderTracker leaders,
            NodeStatusReporter reporter,
            Supplier<ShardMap> latestMap) {
        this.self = replicaManager.localNode();
        this.raft = raft;
        this.replicaManager = replicaManager;
        this.leaders = leaders;
        this.reporter = reporter;
        this.latestMap = latestMap;
    }

    MultiRaft raft() {
        return raft;
    }

    ReplicaManager replicaManager() {
        return replicaManager;
    }

    LeaderTracker leaders() {
        return leaders;
    }

    NodeStatusReporter reporter() {
        return reporter;
    }

    ShardMap latestMap() {
        return latestMap.get();
    }

    /** Returns the state machine of the local replica of a data group, or null if there is none. */
    @Nullable
    KvStateMachine stateMachine(int groupId) {
        return replicaManager.stateMachinesByGroup().get(groupId);
    }

    /** Returns the rejection of a request that a group has refused because it has too many pending ones. */
    Refused tooBusyRejection(int groupId) {
        return new Refused(Code.BUSY, leaders.groupName(groupId) + " has too many pending requests.", 0);
    }

    /**
     * Returns the group to which requests for a shard are routed. It prefers a local group that serves the shard
     * according to its applied state, and otherwise uses the shard map. Whether the group really serves the shard is
     * decided later, when the write is applied or the read is served (HAZARDS G4).
     */
    int groupIdForShard(int shardId) {
        int owner = latestMap.get().shardGroups()[shardId];
        KvStateMachine ownerMachine = replicaManager.stateMachinesByGroup().get(owner);
        if (ownerMachine != null && ownerMachine.servesShard(shardId)) {
            return owner;
        }
        for (Map.Entry<Integer, KvStateMachine> each :
                replicaManager.stateMachinesByGroup().entrySet()) {
            if (each.getValue().servesShard(shardId)) {
                return each.getKey();
            }
        }
        int target = latestMap.get().movingTo()[shardId];
        return ownerMachine != null || !replicaManager.stateMachinesByGroup().containsKey(target) ? owner : target;
    }

    int shardCount() {
        return leaders.shardMap().shardGroups().length;
    }

    Refused noReplicaRejection(int groupId) {
        if (!replicaManager.isNodeAdmitted()) {
            return new Refused(Code.WRONG_GROUP, reporter.nodeNotAdmittedMessage(), 0);
        }
        int member = replicaManager.findRedirectNodeId(groupId);
        if (member != 0) { // Redirect the client, or one with an outdated map would keep retrying this node.
            String message = "%s no longer has a replica of %s, but %s does."
                    .formatted(self.name(), leaders.groupName(groupId), leaders.nodeName(member));
            return new Refused(Code.NOT_LEADER, message, member);
        }
        return new Refused(
                Code.WRONG_GROUP, "%s has no replica of %s.".formatted(self.name(), leaders.groupName(groupId)), 0);
    }

    /** Returns a rejection if the feature's gate does not allow its use yet, otherwise null. */
    @Nullable
    Refused checkNodesSupport(Feature feature) {
        return checkNodesSupport(feature, false);
    }

    /**
     * Returns a rejection if the feature's gate does not allow its use yet, otherwise null.
     *
     * @param isVersionRequired whether the cluster needs the feature's version already
     */
    @Nullable
    Refused checkNodesSupport(Feature feature, boolean isVersionRequired) {
        Refused outdated = outdatedNodeRejection(reporter.peers().findNodeWithout(feature));
        if (outdated != null || reporter.peers().canUse(feature, isVersionRequired)) {
            return outdated;
        }
        return new Refused(
                Code.CONFLICT,
                "A node is unreachable and may run an older release of kvctl that does not support this; start all "
                        + "nodes first.",
                0);
    }

    /** Returns a rejection if some node is known not to support this protocol version, otherwise null. */
    @Nullable
    Refused checkNodeProtocolVersions(int version) {
        return outdatedNodeRejection(reporter.peers().findOutdatedNode(version, false));
    }

    /**
     * Returns a rejection if a node could not follow a cancellation, or a membership change during the migrations.
     * A node that is down counts only if it must apply the entries, and never if it belongs to a target, which may be lost.
     */
    @Nullable
    Refused checkMigrationsCanBeAmended() {
        ShardMap map = latestMap.get();
        Set<Integer> applyingIds = new TreeSet<>(map.group(ShardMap.CONTROLLER).nodeIds());
        Set<Integer> targetIds = new TreeSet<>();
        for (int shard = 0; shard < map.movingTo().length; shard++) {
            if (map.taker(shard) != null && map.owner(shard) != null) {
                applyingIds.addAll(map.owner(shard).nodeIds());
                targetIds.addAll(map.taker(shard).nodeIds());
            }
        }
        applyingIds.removeAll(targetIds);
        return outdatedNodeRejection(map.nodes().stream()
                .filter(node -> reporter.peers()
                        .isOutdated(
                                node.nodeId(),
                                Feature.MIGRATION_AMENDMENTS.version(),
                                !applyingIds.contains(node.nodeId())))
                .map(ShardMap.Node::name)
                .findFirst()
                .orElse(null));
    }

    private static @Nullable Refused outdatedNodeRejection(@Nullable String name) {
        return name == null
                ? null
                : new Refused(
                        Code.CONFLICT,
                        name + " runs an older release of kvctl that does not support this; restart the node with "
                                + "this release first.",
                        0);
    }

    /**
     * Returns a rejection if the group, which this node leads, has too little disk space for the write, otherwise null
     * (HAZARDS D12).
     */
    @Nullable
    Refused checkDiskSpace(int groupId, boolean isSmall) {
        DiskSpaceTracker space = replicaManager.diskWatermarks();
        IntPredicate isAlive = id -> isMemberResponsive(groupId, id);
        List<Integer> voterIds = replicaManager.votersDuringChange(groupId);
        String fullNode = voterIds == null
                ? space.findFullNodeBlockingWrite(latestMap.get(), groupId, isSmall, isAlive)
                : space.findFullNodeBlockingWrite(latestMap.get(), voterIds, isSmall, isAlive);
        return fullNode == null
                ? null
                : new Refused(
                        Code.BUSY,
                        "%s accepts no writes: the %s of %s is nearly full."
                                .formatted(leaders.groupName(groupId), reporter.storageMedium(), fullNode),
                        0);
    }

    boolean isMemberResponsive(int groupId, int nodeId) {
        return nodeId == self.id()
                || raft.replicaStatus(groupId).peers().stream()
                        .anyMatch(peer ->
                                peer.nodeId() == nodeId && leaders.isFollowerResponsive(peer, replicaManager.nowMs()));
    }
}
