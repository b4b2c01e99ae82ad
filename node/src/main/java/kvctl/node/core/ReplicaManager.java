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
 * The groups that have a replica on this node. They come and go with the map and the roster: a replica that is to be here is
 * started, one that its group needs no more is stopped and its data deleted (HAZARDS G11). Ids of groups and numbers of
 * replicas are never used again, so one that was deleted is never missed.
 */
final class ReplicaManager implements Migrator.Hosted {
    /** The heap is so many times what the latest events take while nobody watches. */
    private static final int HEAP_PER_EVENTS = 32;

    /** A fact that is kept: the disk was empty when the node got it. */
    private static final String LATE = "late";

    /** A fact that is kept, and outweighs the other: the cluster began with this disk. Holds the protocol version; 1 before version 6. */
    private static final String FOUNDED = "founded";

    private final Topology topology;
    private final Topology.Node self;
    private final ShardMap first;
    private final MultiRaft turn;
    private final Storage storage;
    private final DiskWatermarks room;
    private final SplittableGenerator random;

    /** The election timeout that all groups share; null if the nodes have machines of their own: there, leaders are better spread. */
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
        boolean isEmpty = storage.groups().isEmpty() && storage.facts().get(ShardMapCache.FACT) == null;
        if (isEmpty && storage.facts().get(FOUNDED) == null && storage.facts().get(LATE) == null) {
            storage.facts().put(LATE, new byte[] {1}); // Before any other node can tell it of the cluster.
        }
        byte[] founded = storage.facts().get(FOUNDED);
        this.foundingVersion = founded == null ? 0 : founded[0];
        this.isFounder = founded != null || storage.facts().get(LATE) == null;
    }

    /** One node is to lead all groups, if it can. */
    boolean shareLeader() {
        return lot != null;
    }

    Topology.Node self() {
        return self;
    }

    Topology.Service service() {
        return topology.service();
    }

    /** State machines of the groups that own shards; a view that changes with them. */
    @Override
    public SortedMap<Integer, KvMachine> machines() {
        return machines;
    }

    /** The controller's replica here; null if there is none. */
    @Override
    public Controller controller() {
        return controller;
    }

    @Override
    public DiskWatermarks room() {
        return room;
    }

    /** A node with a replica of a group whose members have changed, and are not here; 0: there is none. */
    int memberElsewhere(int groupId) {
        Replicas replicas = roster.replicas().get(groupId);
        return replicas == null ? 0 : replicas.members().get(0).nodeId();
    }

    /** Starts and stops replicas as map and roster say. */
    void follow(ShardMap map, DesiredMembership newRoster, long nowMs) {
        roster = newRoster;
        for (int groupId : turn.groups()) {
            ShardMap.Group group = map.group(groupId);
            if (group == null || !roster.of(group).keeps(here(groupId))) {
                stop(groupId);
            }
        }
        for (ShardMap.Group group : map.groups()) {
            if (!turn.groups().contains(group.groupId()) && isKnown()) {
                start(group, roster.of(group), map, nowMs);
            }
        }
        deleteLeftovers();
    }

    /** This node's replica of the group, as the group's members know it. */
    private Member here(int groupId) {
        return new Member(self.id(), storage.replica(groupId));
    }

    /** Deletes what is left of groups that a crash kept from being deleted: the map is kept before a group is begun. */
    private void deleteLeftovers() {
        for (int groupId : storage.groups()) {
            if (!turn.groups().contains(groupId)) {
                storage.remove(groupId);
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
            storage.remove(groupId);
            storage.join(groupId, wanted.replica());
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
        turn.add(
                groupId,
                raftConfig(replicas.founders(), Math.max(1, here)),
                machine,
                dice,
                lot == null ? dice::nextInt : lot,
                nowMs);
    }

    private void stop(int groupId) {
        turn.remove(groupId);
        machines.remove(groupId);
        controller = groupId == ShardMap.CONTROLLER ? null : controller;
        storage.remove(groupId);
    }

    /** Now, on the clock that the replicas are given; their machines count the times of shards by it. */
    void now(long replicaMs) {
        nowMs = replicaMs;
    }

    long nowMs() {
        return nowMs;
    }

    // --- whether the cluster knows this disk

    /** False: the node has no part in the cluster with this disk, and holds nothing of it (HAZARDS D11, D19). */
    boolean isKnown() {
        Long known = roster.incarnations().get(self.id());
        if (known != null) {
            return known == storage.incarnation();
        }
        return self.added() ? roster.added().containsKey(self.id()) : isFounder;
    }

    /**
     * A cluster begins once: when each of its nodes has a new disk and has met all others, which remember it. So a node that
     * has been a part of it refuses all who come with another disk, and while it is away they wait for it (HAZARDS D19).
     *
     * @param hasMet whether this node and the one with that id have let each other in
     * @return true if it has begun just now
     */
    boolean found(ShardMap map, IntPredicate hasMet) {
        boolean hasMetAll =
                neighbours(map).stream().noneMatch(node -> node.nodeId() != self.id() && !hasMet.test(node.nodeId()));
        if (isFounder || self.added() || !hasMetAll) {
            return false;
        }
        storage.facts().put(FOUNDED, new byte[] {Hello.VERSION});
        isFounder = true;
        foundingVersion = Hello.VERSION;
        return true;
    }

    /** Returns whether this node took part in creating the cluster, and ran at least this protocol version then. */
    boolean wasFoundedWith(int version) {
        return foundingVersion >= version;
    }

    /** The nodes that this one talks to: before it has a part in the cluster also those that only the topology names. */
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

    /** The shards that the group owns in configuration 1. */
    private SortedSet<Integer> firstShards(int groupId) {
        SortedSet<Integer> shards = new TreeSet<>();
        for (int shard = 0; shard < first.shardGroups().length; shard++) {
            if (first.shardGroups()[shard] == groupId) {
                shards.add(shard);
            }
        }
        return shards;
    }

    /** Limits so that all groups together fit in the heap and in the peers' queues. */
    private RaftConfig raftConfig(List<Integer> founders, int groups) {
        Topology.Settings settings = self.settings();
        RaftConfig.Limits some = RaftConfig.Limits.DEFAULT;
        long share = settings.heapBytes() / (topology.isInMemory() ? 8 : 4) / groups;
        RaftConfig.Limits limits = new RaftConfig.Limits(
                some.messageBytes(),
                some.inflightMessages(),
                Math.max(64 << 10, Math.min(some.inflightBytes(), Core.Links.LOG_QUEUE_BYTES / groups)),
                Math.max(8 << 20, Math.min(some.uncommittedBytes(), share)),
                some.waitingReads(),
                some.applyBytes(),
                (int) Math.min(Integer.MAX_VALUE, settings.snapshotEntries()),
                Math.min(settings.snapshotBytes(), share),
                (int) Math.min(some.keptEntries(), settings.snapshotEntries() / 2),
                some.chunkBytes());
        return new RaftConfig(
                self.id(), founders, settings.heartbeatMs(), settings.electionMs(), settings.electionMaxMs(), limits);
    }
}
