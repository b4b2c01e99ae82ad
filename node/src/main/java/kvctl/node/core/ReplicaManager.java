package kvctl.node.core;

import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.IntPredicate;
import java.util.random.RandomGenerator;
import java.util.random.RandomGenerator.SplittableGenerator;
import kvctl.node.control.DiskWatermarks;
import kvctl.node.control.ShardMapCache;
import kvctl.node.controller.Controller;
import kvctl.node.controller.DesiredMembership;
import kvctl.node.controller.Replicas;
import kvctl.node.kv.KvMachine;
import kvctl.node.kv.RecentEvents;
import kvctl.node.migration.Migrator;
import kvctl.node.topology.Topology;
import kvctl.protocol.Configuration;
import kvctl.protocol.Hello;
import kvctl.protocol.ShardMap;
import kvctl.raft.ElectionJitter;
import kvctl.raft.Members.Member;
import kvctl.raft.MultiRaft;
import kvctl.raft.RaftConfig;
import kvctl.raft.StateMachine;
import kvctl.storage.Storage;

/**
 * Manages the lifecycle of this node's replicas according to the shard map and the desired membership. It starts a
 * replica that is assigned to this node, and stops and deletes a replica that its group no longer needs (HAZARDS G11).
 * Group ids and replica ids are never reused, so a deleted replica is never needed again.
 */
final class ReplicaManager implements Migrator.Hosted {
    /** While there are no watches, the buffer of recent events may use the heap size divided by this number. */
    private static final int HEAP_PER_EVENTS = 32;

    /** The node metadata key that records that the node started with an empty disk. */
    private static final String LATE = "late";

    /**
     * The node metadata key that records that the cluster was bootstrapped with this disk. It takes precedence over
     * {@link #EMPTY_DISK_KEY}. Its value is the protocol version at bootstrap, or 1 if that was before version 6.
     */
    private static final String FOUNDED = "founded";

    private final Topology topology;
    private final Topology.Node self;
    private final ShardMap first;
    private final MultiRaft turn;
    private final Storage storage;
    private final DiskWatermarks room;
    private final SplittableGenerator random;

    /**
     * The election timeout jitter that all local replicas share, so that groups tend to elect the same node. Null if
     * the nodes run on separate machines, where it is better to spread the leaders.
     */
    private final ElectionJitter lot;

    private final TreeMap<Integer, KvMachine> machines = new TreeMap<>();
    private Controller controller;
    private DesiredMembership roster = DesiredMembership.FIRST;
    private boolean isFounder;
    private int foundingVersion;
    private final RecentEvents events;
    private long nowMs;

    ReplicaManager(
            Topology topology,
            Topology.Node self,
            MultiRaft turn,
            Storage storage,
            DiskWatermarks room,
            SplittableGenerator random) {
        this.topology = topology;
        this.self = self;
        this.first = topology.shardMap();
        this.events = new RecentEvents(self.settings().heapBytes() / HEAP_PER_EVENTS);
        this.turn = turn;
        this.storage = storage;
        this.room = room;
        this.random = random;
        this.lot = topology.isOnOneMachine() ? ElectionJitter.shared(random.split()) : null;
        boolean isEmpty = storage.groupIds().isEmpty() && storage.metadata().get(ShardMapCache.FACT) == null;
        if (isEmpty
                && storage.metadata().get(FOUNDED) == null
                && storage.metadata().get(LATE) == null) {
            // Record this before any peer can tell this node about the cluster.
            storage.metadata().put(LATE, new byte[] {1});
        }
        byte[] founded = storage.metadata().get(FOUNDED);
        this.foundingVersion = founded == null ? 0 : founded[0];
        this.isFounder = founded != null || storage.metadata().get(LATE) == null;
    }

    /** Returns whether one node should lead all groups where possible. */
    boolean shareLeader() {
        return lot != null;
    }

    Topology.Node self() {
        return self;
    }

    Topology.Service service() {
        return topology.service();
    }

    /** Returns a live view of the state machines of the local data groups, by group id. */
    @Override
    public SortedMap<Integer, KvMachine> machines() {
        return machines;
    }

    /** Returns the state machine of the local controller replica, or null if there is none. */
    @Override
    public Controller controller() {
        return controller;
    }

    @Override
    public DiskWatermarks room() {
        return room;
    }

    /**
     * Returns the id of a node that hosts a replica of the group, for redirecting clients after the group has left this
     * node. Returns 0 if the group's membership has never changed.
     */
    int memberElsewhere(int groupId) {
        Replicas replicas = roster.replicas().get(groupId);
        return replicas == null ? 0 : replicas.members().get(0).nodeId();
    }

    /** Starts and stops local replicas to match the shard map and the desired membership. */
    void follow(ShardMap map, DesiredMembership newRoster, long nowMs) {
        roster = newRoster;
        for (int groupId : turn.groupIds()) {
            ShardMap.Group group = map.group(groupId);
            if (group == null || !roster.of(group).keeps(here(groupId))) {
                stop(groupId);
            }
        }
        for (ShardMap.Group group : map.groups()) {
            if (!turn.groupIds().contains(group.groupId()) && isKnown()) {
                start(group, roster.of(group), map, nowMs);
            }
        }
        deleteLeftovers();
    }

    /** Returns the identity of this node's replica in the group's Raft membership. */
    private Member here(int groupId) {
        return new Member(self.id(), storage.replicaId(groupId));
    }

    /**
     * Deletes the stored data of groups whose deletion was interrupted by a crash. This is safe because the shard map
     * is persisted before a new group is started.
     */
    private void deleteLeftovers() {
        for (int groupId : storage.groupIds()) {
            if (!turn.groupIds().contains(groupId)) {
                storage.removeGroup(groupId);
            }
        }
    }

    private void start(ShardMap.Group group, Replicas replicas, ShardMap map, long nowMs) {
        Member wanted = replicas.on(self.id());
        if (wanted == null) {
            return;
        }
        int groupId = group.groupId();
        if (!wanted.equals(here(groupId))) {
            storage.removeGroup(groupId);
            storage.joinGroup(groupId, wanted.replicaId());
        }
        int here = (int) map.groups().stream()
                .filter(each -> each.nodeIds().contains(self.id()))
                .count();
        StateMachine machine;
        if (groupId == ShardMap.CONTROLLER) {
            controller = new Controller(storage.tables(groupId), first, firstGroups());
            machine = controller;
        } else {
            KvMachine kv = new KvMachine(groupId, storage.tables(groupId), firstShards(groupId), events, this::nowMs);
            machines.put(groupId, kv);
            machine = kv;
        }
        RandomGenerator dice = random.split();
        turn.addGroup(
                groupId,
                raftConfig(replicas.founders(), Math.max(1, here)),
                machine,
                dice,
                lot == null ? dice::nextInt : lot,
                nowMs);
    }

    private void stop(int groupId) {
        turn.removeGroup(groupId);
        machines.remove(groupId);
        controller = groupId == ShardMap.CONTROLLER ? null : controller;
        storage.removeGroup(groupId);
    }

    /** Sets the current time on the replica clock, which the state machines use to advance their shard clocks. */
    void now(long replicaMs) {
        nowMs = replicaMs;
    }

    long nowMs() {
        return nowMs;
    }

    // --- Admission of this node's disk to the cluster ---

    /**
     * Returns whether this node has been admitted to the cluster with its current disk. If not, the node takes no part
     * in the cluster and holds none of its data (HAZARDS D11, D19).
     */
    boolean isKnown() {
        Long known = roster.incarnations().get(self.id());
        if (known != null) {
            return known == storage.incarnation();
        }
        return self.added() ? roster.added().containsKey(self.id()) : isFounder;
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
    boolean found(ShardMap map, IntPredicate hasMet) {
        boolean hasMetAll =
                neighbours(map).stream().noneMatch(node -> node.nodeId() != self.id() && !hasMet.test(node.nodeId()));
        if (isFounder || self.added() || !hasMetAll) {
            return false;
        }
        storage.metadata().put(FOUNDED, new byte[] {Hello.VERSION});
        isFounder = true;
        foundingVersion = Hello.VERSION;
        return true;
    }

    /** Returns whether this node took part in creating the cluster, and ran at least this protocol version then. */
    boolean wasFoundedWith(int version) {
        return foundingVersion >= version;
    }

    /**
     * Returns the nodes that this node connects to. Until it is admitted to the cluster, these include nodes that
     * appear only in the topology and not in the shard map.
     */
    List<ShardMap.Node> neighbours(ShardMap map) {
        List<ShardMap.Node> all = new ArrayList<>(map.nodes());
        if (!isKnown()) {
            topology.present().stream()
                    .filter(node -> all.stream().noneMatch(each -> each.nodeId() == node.id()))
                    .map(node -> new ShardMap.Node(node.id(), node.name(), node.host(), node.port()))
                    .forEach(all::add);
        }
        return all;
    }

    private List<Configuration.Group> firstGroups() {
        return topology.groups().stream()
                .map(group -> new Configuration.Group(group.id(), group.name(), group.nodeIds(), 1))
                .toList();
    }

    /** Returns the shards that the group owns in configuration 1. */
    private SortedSet<Integer> firstShards(int groupId) {
        SortedSet<Integer> shards = new TreeSet<>();
        for (int shard = 0; shard < first.shardGroups().length; shard++) {
            if (first.shardGroups()[shard] == groupId) {
                shards.add(shard);
            }
        }
        return shards;
    }

    /**
     * Builds a replica's Raft configuration, with limits chosen so that all local groups together fit in the heap and
     * in the peers' send queues.
     */
    private RaftConfig raftConfig(List<Integer> founders, int groups) {
        Topology.Settings settings = self.settings();
        RaftConfig.Limits some = RaftConfig.Limits.DEFAULT;
        long share = settings.heapBytes() / (topology.isInMemory() ? 8 : 4) / groups;
        RaftConfig.Limits limits = new RaftConfig.Limits(
                some.maxMessageBytes(),
                some.maxInflightMessages(),
                Math.max(64 << 10, Math.min(some.maxInflightBytes(), Core.Links.LOG_QUEUE_BYTES / groups)),
                Math.max(8 << 20, Math.min(some.maxUncommittedBytes(), share)),
                some.maxPendingReads(),
                some.maxApplyBytes(),
                (int) Math.min(Integer.MAX_VALUE, settings.snapshotEntries()),
                Math.min(settings.snapshotBytes(), share),
                (int) Math.min(some.retainedEntries(), settings.snapshotEntries() / 2),
                some.chunkBytes());
        return new RaftConfig(
                self.id(), founders, settings.heartbeatMs(), settings.electionMs(), settings.electionMaxMs(), limits);
    }
}
