package kvctl.node.core;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.IntPredicate;
import java.util.function.LongSupplier;
import java.util.random.RandomGenerator;
import java.util.random.RandomGenerator.SplittableGenerator;
import kvctl.node.control.DiskSpaceTracker;
import kvctl.node.control.ShardMapCache;
import kvctl.node.controller.Controller;
import kvctl.node.controller.DesiredMembership;
import kvctl.node.controller.MigrationAmendment;
import kvctl.node.controller.ReplicaAssignment;
import kvctl.node.kv.KvStateMachine;
import kvctl.node.kv.WatchEventBuffer;
import kvctl.node.memory.CoreLimits;
import kvctl.node.memory.MemoryBudget.Share;
import kvctl.node.memory.MemoryShare;
import kvctl.node.migration.ShardMigrator;
import kvctl.node.topology.Topology;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Configuration;
import kvctl.protocol.ShardMap;
import kvctl.raft.ElectionTimeoutSource;
import kvctl.raft.Members;
import kvctl.raft.Members.Member;
import kvctl.raft.MultiRaft;
import kvctl.raft.RaftConfig;
import kvctl.raft.RaftStatus;
import kvctl.raft.RaftStore.WritePressure;
import kvctl.raft.StateMachine;
import kvctl.storage.Storage;
import kvctl.storage.common.DiskWaitTimer;
import org.jspecify.annotations.Nullable;

/**
 * Manages the lifecycle of this node's replicas according to the shard map and the desired membership. It starts a
 * replica that is assigned to this node, and stops and deletes a replica that its group no longer needs (HAZARDS G11, M16).
 * Group ids and replica ids are never reused, so a deleted replica is never needed again.
 */
final class ReplicaManager implements ShardMigrator.LocalReplicas {
    /** The node metadata key that records that the node started with an empty disk. */
    private static final String EMPTY_DISK_KEY = "late";

    /**
     * The node metadata key that records that the cluster was bootstrapped with this disk. It takes precedence over
     * {@link #EMPTY_DISK_KEY}. Its value is not used.
     */
    private static final String BOOTSTRAPPED_KEY = "founded";

    /**
     * The node metadata key that records the group and the map revision of the latest deletion before it begins. A
     * partly deleted replica has lost its id and its votes, and must not be started again.
     */
    private static final String DELETION_KEY = "deletion";

    /** The sessions of all groups may take one of this many parts of the storage. */
    private static final int SESSION_SPACE_DIVISOR = 8;

    private final Topology topology;
    private final Topology.Node self;
    private final ShardMap initialMap;
    private final MultiRaft raft;
    private final Storage storage;
    private final CoreLimits limits;
    private final DiskSpaceTracker watermarks;
    private final SplittableGenerator random;

    /**
     * The election timeout jitter that all local replicas share, so that groups tend to elect the same node. Null if
     * the nodes run on separate machines, where it is better to spread the leaders.
     */
    private final @Nullable ElectionTimeoutSource sharedJitter;

    private boolean isFirstElectionEager;

    private final TreeMap<Integer, KvStateMachine> machines = new TreeMap<>();

    /** The groups whose local replica still runs although the map does not list it. */
    private final SortedSet<Integer> unlistedGroupIds = new TreeSet<>();

    /** The groups whose deleted replica still has tables on the disk. A successor waits for the background flush. */
    private final SortedSet<Integer> deletingGroupIds = new TreeSet<>();

    private final ReplicaRemovalGuard removalGuard;
    private @Nullable Controller controller;
    private DesiredMembership desiredMembership = DesiredMembership.INITIAL;
    private boolean isBootstrapMember;
    private final WatchEventBuffer events;
    private final MemoryShare watchMemory;
    private long nowMs;
    private LongSupplier wallClock = this::nowMs;

    ReplicaManager(
            Topology topology,
            Topology.Node self,
            MultiRaft raft,
            DiskSpaceTracker watermarks,
            NodeCore.Dependencies dependencies) {
        this.topology = topology;
        this.self = self;
        this.initialMap = topology.shardMap();
        this.limits = dependencies.limits();
        this.events = WatchEventBuffer.withMaxCapacity(limits.watchHistoryBytes());
        this.watchMemory = dependencies.memory().share(Share.WATCHES);
        this.raft = raft;
        this.storage = dependencies.storage();
        this.watermarks = watermarks;
        this.removalGuard =
                new ReplicaRemovalGuard(self.settings().electionMs(), dependencies.transport()::isConnected);
        this.random = dependencies.random();
        this.sharedJitter =
                topology.isOnOneMachine() ? ElectionTimeoutSource.createSharedByReplicas(random.split()) : null;
        boolean isEmpty =
                storage.groupIds().isEmpty() && storage.nodeMetadata().get(ShardMapCache.METADATA_KEY) == null;
        if (isEmpty
                && storage.nodeMetadata().get(BOOTSTRAPPED_KEY) == null
                && storage.nodeMetadata().get(EMPTY_DISK_KEY) == null) {
            // Persist the fact that this node started with an empty disk before it receives any cluster state from a
            // peer.
            storage.nodeMetadata().put(EMPTY_DISK_KEY, new byte[] {1});
        }
        byte[] bootstrapRecord = storage.nodeMetadata().get(BOOTSTRAPPED_KEY);
        this.isBootstrapMember =
                bootstrapRecord != null || storage.nodeMetadata().get(EMPTY_DISK_KEY) == null;
    }

    /**
     * Returns whether the same node should lead all Raft groups where possible, instead of spreading the leaders over
     * the nodes.
     */
    boolean prefersColocatedLeaders() {
        return sharedJitter != null;
    }

    Topology.Node localNode() {
        return self;
    }

    CoreLimits limits() {
        return limits;
    }

    @Override
    public WritePressure writePressure() {
        return storage.writePressure();
    }

    boolean isDiskSlow() {
        return storage.isDiskSlow();
    }

    DiskWaitTimer startDiskWaitTimer() {
        return storage.startDiskWaitTimer();
    }

    WatchEventBuffer watchHistory() {
        return events;
    }

    long watchHistoryBytes() {
        return events.sizeBytes();
    }

    long watchHistoryTurnoverCount() {
        return events.turnoverCount();
    }

    MemoryShare watchMemory() {
        return watchMemory;
    }

    long cachedSessionBytes() {
        long bytes = 0;
        for (KvStateMachine machine : machines.values()) {
            bytes += machine.cachedSessionBytes();
        }
        return bytes;
    }

    /**
     * Returns the space that the sessions of all local groups may take. A disk that is small or nearly full counts as
     * at least the size that {@code storage: memory} would have.
     */
    long maxSessionBytes() {
        long diskShareBytes =
                storage.diskUsage().bytes() / SESSION_SPACE_DIVISOR + watermarks.freeBytes() / SESSION_SPACE_DIVISOR;
        long shareBytes = Math.max(diskShareBytes, self.settings().memoryBytes() / SESSION_SPACE_DIVISOR);
        return Math.min(limits.maxSessionBytes(), shareBytes);
    }

    Topology.Service clusterServiceSettings() {
        return topology.service();
    }

    /** Returns a live view of the state machines of this node's replicas, excluding the controller, by group id. */
    @Override
    public SortedMap<Integer, KvStateMachine> stateMachinesByGroup() {
        return machines;
    }

    /** Returns the state machine of the local controller replica, or null if there is none. */
    @Override
    public @Nullable Controller controllerStateMachine() {
        return controller;
    }

    @Override
    public DiskSpaceTracker diskWatermarks() {
        return watermarks;
    }

    @Override
    public MigrationAmendment migrationAmendment() {
        return desiredMembership.migrations();
    }

    /**
     * Returns the id of a node that hosts a replica of the group, for redirecting clients after the group has left this
     * node. Returns 0 if the group's membership has never changed.
     */
    int findRedirectNodeId(int groupId) {
        ReplicaAssignment assignment = desiredMembership.assignments().get(groupId);
        return assignment == null ? 0 : assignment.members().get(0).nodeId();
    }

    /** Starts and deletes local replicas to match the shard map and the desired membership. */
    void reconcileWithShardMap(ShardMap map, DesiredMembership newMembership, long nowMs) {
        desiredMembership = newMembership;
        resumeUnlistedReplicas(map, nowMs);
        unlistedGroupIds.clear();
        for (int groupId : raft.groupIds()) {
            if (isListed(groupId, map)) {
                removalGuard.reset(groupId);
            } else {
                unlistedGroupIds.add(groupId);
            }
        }
        deleteRemovedReplicas(map, nowMs);
        for (ShardMap.Group group : map.groups()) {
            if (!raft.groupIds().contains(group.groupId()) && isNodeAdmitted()) {
                startAssignedReplica(group.groupId(), desiredMembership.assignmentOf(group), nowMs);
            }
        }
        machines.values().forEach(machine -> machine.limitCaches(limits.groupCacheBytes() / machines.size()));
    }

    /** Returns the voters of a group while its membership is changing, and otherwise null. */
    @Nullable
    List<Integer> votersDuringChange(int groupId) {
        ReplicaAssignment assignment = desiredMembership.assignments().get(groupId);
        if (assignment == null || assignment.isComplete()) {
            return null;
        }
        Members members =
                raft.groupIds().contains(groupId) ? raft.replicaStatus(groupId).members() : Members.UNKNOWN;
        // A joint configuration needs its old voters too.
        List<Integer> voterIds =
                members.nodeIds().stream().filter(members::hasVoterOnNode).toList();
        // A new replica knows no membership until a leader has reached it.
        return voterIds.isEmpty() ? assignment.previousNodeIds() : voterIds;
    }

    /** Returns whether this node has had replicas, and the map assigns it none. */
    boolean isEmptied(ShardMap map) {
        return map.groups().stream().noneMatch(group -> group.nodeIds().contains(self.id()))
                && (!raft.groupIds().isEmpty() || storage.nodeMetadata().get(DELETION_KEY) != null);
    }

    /** Returns the identity of this node's replica in the group's Raft membership. */
    private Member localMember(int groupId) {
        return new Member(self.id(), storage.replicaId(groupId));
    }

    private boolean isListed(int groupId, ShardMap map) {
        ShardMap.Group group = map.group(groupId);
        return group != null && desiredMembership.assignmentOf(group).needsMember(localMember(groupId));
    }

    /**
     * Deletes the replicas that the map does not list and whose group confirms that. Must be called after every
     * event-loop iteration, and is cheap if all replicas are listed.
     *
     * @return true if a deletion has begun or ended, so that {@link #reconcileWithShardMap} may have to start a successor
     */
    boolean deleteRemovedReplicas(ShardMap map, long nowMs) {
        boolean hasDeletionEnded = !deletingGroupIds.isEmpty() && deletingGroupIds.removeIf(storage::isRemovalDurable);
        if (unlistedGroupIds.isEmpty() || storage.isSpaceExhausted()) {
            return hasDeletionEnded; // A deletion must write to the tables before it frees any space (HAZARDS D12).
        }
        List<Integer> removedIds = unlistedGroupIds.stream()
                .filter(groupId -> isRemovalConfirmed(groupId, map, nowMs))
                .toList();
        removedIds.forEach(groupId -> deleteReplica(groupId, map));
        return hasDeletionEnded || !removedIds.isEmpty();
    }

    private boolean isRemovalConfirmed(int groupId, ShardMap map, long nowMs) {
        RaftStatus status = raft.replicaStatus(groupId);
        return isDiskSuperseded()
                || ReplicaRemovalGuard.isConfirmedByLog(localMember(groupId), status, machines.get(groupId), map)
                || (!contradictsTopology(groupId, map) && removalGuard.isAbandoned(status, map, nowMs));
    }

    /** Returns whether the cluster has readmitted this node with another disk, so that no peer accepts this one. */
    private boolean isDiskSuperseded() {
        return desiredMembership.incarnations().containsKey(self.id()) && !isNodeAdmitted();
    }

    /** Returns whether the map gives a group other initial members than this node's topology does. */
    private boolean contradictsTopology(int groupId, ShardMap map) {
        ShardMap.Group initial = initialMap.group(groupId);
        ShardMap.Group current = map.group(groupId);
        return initial != null
                && current != null
                && !new TreeSet<>(desiredMembership.assignmentOf(current).initialNodeIds())
                        .equals(new TreeSet<>(initial.nodeIds()));
    }

    /**
     * Starts the stored replicas that the map does not list after a restart, so that their groups can confirm the
     * removal. It first completes a deletion that a crash has interrupted.
     */
    private void resumeUnlistedReplicas(ShardMap map, long nowMs) {
        for (int groupId : storage.groupIds()) {
            if (raft.groupIds().contains(groupId) || (isListed(groupId, map) && isNodeAdmitted())) {
                continue;
            }
            List<Integer> initialNodeIds = isPartlyDeleted(groupId, map) ? null : findInitialNodeIds(groupId, map);
            if (initialNodeIds == null || isDiskSuperseded()) {
                storage.removeGroup(groupId);
            } else {
                startReplica(groupId, initialNodeIds, nowMs);
            }
        }
    }

    /** The tables are deleted last and in the background, so they may outlast both the map revision and the record. */
    private boolean isPartlyDeleted(int groupId, ShardMap map) {
        byte[] deletion = storage.nodeMetadata().get(DELETION_KEY);
        return deletion != null
                && (Arrays.equals(deletion, encodeDeletion(groupId, map)) || !storage.hasHardState(groupId));
    }

    /**
     * Returns the nodes with which to start a stored replica that the map does not list, or null if they are unknown.
     * They matter only to an initial member that has not stored its group's membership yet.
     */
    private @Nullable List<Integer> findInitialNodeIds(int groupId, ShardMap map) {
        if (storage.replicaId(groupId) != 0 || storage.loadMembers(groupId) != null) {
            return List.of(self.id());
        }
        ShardMap.Group initial = initialMap.group(groupId);
        ShardMap.Group current = map.group(groupId);
        List<Integer> nodeIds = initial != null
                ? initial.nodeIds()
                : current != null ? desiredMembership.assignmentOf(current).initialNodeIds() : List.of();
        return nodeIds.contains(self.id()) ? nodeIds : null;
    }

    private void startAssignedReplica(int groupId, ReplicaAssignment assignment, long nowMs) {
        Member assigned = assignment.memberOn(self.id());
        if (assigned == null || deletingGroupIds.contains(groupId)) {
            return;
        }
        ShardMap.Group initial = initialMap.group(groupId);
        if (assigned.replicaId() == 0 && initial != null && !initial.nodeIds().contains(self.id())) {
            return; // The map comes from another layout, and this replica could form a second group with the same id.
        }
        if (!assigned.equals(localMember(groupId))) {
            storage.removeGroup(groupId);
            storage.createJoiningReplica(groupId, assigned.replicaId());
        }
        startReplica(groupId, initial == null ? assignment.initialNodeIds() : initial.nodeIds(), nowMs);
    }

    void setWallClock(LongSupplier unixMs) {
        wallClock = unixMs;
        machines.values().forEach(machine -> machine.setWallClock(unixMs));
    }

    private void startReplica(int groupId, List<Integer> initialNodeIds, long nowMs) {
        StateMachine machine;
        if (groupId == ShardMap.CONTROLLER) {
            controller = new Controller(storage.groupTables(groupId), initialMap, initialGroups());
            machine = controller;
        } else {
            KvStateMachine kv = new KvStateMachine(
                    groupId,
                    storage.groupTables(groupId),
                    initialMap.shardsOf(groupId),
                    events,
                    this::nowMs,
                    limits.sessionsPerShard());
            kv.setWallClock(wallClock);
            machines.put(groupId, kv);
            machine = kv;
        }
        RandomGenerator groupRandom = random.split();
        ElectionTimeoutSource jitter = sharedJitter == null ? groupRandom::nextInt : sharedJitter;
        if (isFirstElectionEager
                && sharedJitter != null
                && initialMap.group(groupId) != null
                && initialNodeIds.stream().allMatch(id -> id >= self.id())) {
            jitter = ElectionTimeoutSource.createEager(jitter, self.settings().electionMs());
        }
        raft.addGroup(groupId, raftConfig(initialNodeIds), machine, groupRandom, jitter, nowMs);
    }

    void enableEagerFirstElection() {
        isFirstElectionEager = true;
    }

    private static byte[] encodeDeletion(int groupId, ShardMap map) {
        BytesWriter out = new BytesWriter();
        out.varint(groupId);
        out.varint(map.revision());
        return out.toBytes();
    }

    private void deleteReplica(int groupId, ShardMap map) {
        storage.nodeMetadata().put(DELETION_KEY, encodeDeletion(groupId, map));
        unlistedGroupIds.remove(groupId);
        removalGuard.reset(groupId);
        raft.removeGroup(groupId);
        machines.remove(groupId);
        controller = groupId == ShardMap.CONTROLLER ? null : controller;
        storage.removeGroup(groupId);
        deletingGroupIds.add(groupId);
    }

    /**
     * Sets the current time on the replica clock (the monotonic clock for Raft timers). The state machines use it to
     * advance the per-shard clocks that expire keys.
     */
    void setNowMs(long replicaMs) {
        nowMs = replicaMs;
    }

    long nowMs() {
        return nowMs;
    }

    // --- Cluster bootstrap, and readmission of this node after a disk loss ---

    /**
     * Returns whether this node has been admitted to the cluster with its current disk. If not, the node takes no part
     * in the cluster and holds none of its data (HAZARDS D11, D19).
     */
    boolean isNodeAdmitted() {
        Long admittedIncarnation = desiredMembership.incarnations().get(self.id());
        if (admittedIncarnation != null) {
            return admittedIncarnation == storage.incarnation();
        }
        return self.added() ? desiredMembership.addedNodes().containsKey(self.id()) : isBootstrapMember;
    }

    /**
     * Bootstraps the cluster on this node once the node has completed a handshake with all other nodes.
     *
     * <p>A cluster is bootstrapped only once: when every node has a new disk and has met all the others, which remember
     * that disk. A node that has been part of the cluster therefore rejects any peer that returns with a different
     * disk, and while that node is down, nodes with empty disks wait for it (HAZARDS D19).
     *
     * @param hasHandshaked tests whether this node and the node with the given id have accepted each other
     * @return true if this call bootstrapped the cluster
     */
    boolean tryMarkClusterBootstrapped(ShardMap map, IntPredicate hasHandshaked) {
        boolean hasHandshakedWithAll = peerNodes(map).stream()
                .noneMatch(node -> node.nodeId() != self.id() && !hasHandshaked.test(node.nodeId()));
        if (isBootstrapMember || self.added() || !hasHandshakedWithAll) {
            return false;
        }
        storage.nodeMetadata().put(BOOTSTRAPPED_KEY, new byte[] {1});
        isBootstrapMember = true;
        return true;
    }

    /**
     * Returns the nodes that this node connects to. Until it is admitted to the cluster, these include nodes that
     * appear only in the topology and not in the shard map.
     */
    List<ShardMap.Node> peerNodes(ShardMap map) {
        List<ShardMap.Node> all = new ArrayList<>(map.nodes());
        if (!isNodeAdmitted()) {
            topology.present().stream()
                    .filter(node -> all.stream().noneMatch(each -> each.nodeId() == node.id()))
                    .map(node -> new ShardMap.Node(node.id(), node.name(), node.host(), node.port()))
                    .forEach(all::add);
        }
        return all;
    }

    private List<Configuration.Group> initialGroups() {
        return topology.groups().stream()
                .map(group -> new Configuration.Group(group.id(), group.name(), group.nodeIds(), 1))
                .toList();
    }

    /** Builds a replica's Raft configuration. Its limits apply in addition to those that all groups share. */
    private RaftConfig raftConfig(List<Integer> initialNodeIds) {
        Topology.Settings settings = self.settings();
        RaftConfig.Limits defaults = RaftConfig.Limits.DEFAULT;
        RaftConfig.Limits limits = defaults.withSnapshotThresholds(
                (int) Math.min(Integer.MAX_VALUE, settings.snapshotEntries()), settings.snapshotBytes(), (int)
                        Math.min(defaults.retainedEntries(), settings.snapshotEntries() / 2));
        return new RaftConfig(
                self.id(),
                initialNodeIds,
                settings.heartbeatMs(),
                settings.electionMs(),
                settings.electionMaxMs(),
                limits);
    }
}
