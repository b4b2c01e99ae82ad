package kvctl.node.core;

import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.function.Supplier;
import java.util.random.RandomGenerator.SplittableGenerator;
import kvctl.node.control.ControlMessage;
import kvctl.node.control.ControlSender;
import kvctl.node.control.DiskWatermarks;
import kvctl.node.control.ShardMapCache;
import kvctl.node.controller.Controller;
import kvctl.node.controller.DesiredMembership;
import kvctl.node.kv.KvMachine;
import kvctl.node.migration.Membership;
import kvctl.node.migration.MigrationLimits;
import kvctl.node.migration.Migrator;
import kvctl.node.topology.Topology;
import kvctl.protocol.NodeSight;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.raft.Message;
import kvctl.raft.MultiRaft;
import kvctl.raft.Outbox;
import kvctl.raft.RaftStatus;
import kvctl.storage.Storage;

/**
 * All that a node decides: its replicas, what they serve, who owns which shard, and the moves. No threads, clocks, dice or
 * sockets of its own, so that it runs the same in a process and in the simulator. The caller's loop is that of {@link
 * MultiRaft}: everything that has come, {@link #prepare}, {@link #save}, {@link #finish}. Not thread-safe, except {@link #map}.
 */
public final class Core {
    private final int nodeId;
    private final Storage storage;
    private final MultiRaft turn;
    private final ReplicaManager groups;
    private final ShardMapCache directory;
    private final DiskWatermarks room;
    private final Links links;
    private final Migrator migrator;
    private final Membership membership;
    private final Leaders leaders;
    private final ShardViews views;
    private final NodeReport report;
    private final Router router;
    private Outbox witness = (groupId, to, message) -> {};
    private boolean ledController;

    private long toldRevision = -1;

    /** To the other nodes: messages of replicas, and notes. */
    public interface Links extends Outbox, ControlSender {
        /** Bytes that may wait for a peer before entries and snapshot chunks for it are dropped. */
        long LOG_QUEUE_BYTES = 8 << 20;

        /** Another node knows this one by another disk, or did so before it let it in. */
        default boolean isRefused() {
            return false;
        }

        /** This node and the other one have let each other in with their first disks, which each remembers. */
        default boolean hasMet(int nodeId) {
            return true;
        }

        /**
         * Which nodes there are has changed, or which disks they have.
         *
         * @param isOutside this node has no part in the cluster with the disk that it has, and holds nothing of it
         */
        default void know(List<ShardMap.Node> nodes, SortedMap<Integer, Long> incarnations, boolean isOutside) {}
    }

    /**
     * The surroundings of a node.
     *
     * @param random dice of the election timeouts
     * @param facts of the process, for answers about its status
     */
    public record Ports(Storage storage, Links links, SplittableGenerator random, Supplier<Facts> facts) {}

    /**
     * The state of a process; bytes are 0 where they can't be read.
     *
     * @param otherBytes what is in the data directory beside the logs and tables
     * @param faults ids of those in force
     * @param version the release that it runs
     */
    public record Facts(long pid, long uptimeMs, long otherBytes, long rssBytes, List<String> faults, String version) {
        /** Of a sound one. */
        public Facts(long pid, long uptimeMs, long otherBytes, long rssBytes) {
            this(pid, uptimeMs, otherBytes, rssBytes, List.of(), "");
        }
    }

    /**
     * Starts the node's replicas from what is stored.
     *
     * @param nodeId of one of the topology's nodes
     * @param nowMs now, on the clock that the replicas are given
     */
    public Core(Topology topology, int nodeId, Ports ports, long nowMs) {
        this(topology, nodeId, MigrationLimits.DEFAULT, ports, nowMs);
    }

    /** As the other one, with moves cut in another way; for simulations. */
    public Core(Topology topology, int nodeId, MigrationLimits pace, Ports ports, long nowMs) {
        this.nodeId = nodeId;
        this.storage = ports.storage();
        if (storage.facts().get(ShardMapCache.FACT) == null
                && storage.groups().stream().anyMatch(groupId -> storage.replica(groupId) != 0)) {
            throw storage.forgot(
                    ShardMapCache.FACT); // It would delete these replicas, and begin them anew (HAZARDS D11).
        }
        this.links = ports.links();
        Topology.Node self = topology.node(nodeId);
        this.room = topology.isInMemory()
                ? new DiskWatermarks(nodeId, self.settings().memoryBytes() / 8, true, ports.links())
                : new DiskWatermarks(nodeId, ports.links());
        this.turn = new MultiRaft(nodeId, storage, this::send);
        this.groups = new ReplicaManager(topology, self, turn, storage, room, ports.random());
        this.directory = new ShardMapCache(nodeId, topology.shardMap(), storage.facts(), ports.links(), nowMs);
        this.migrator = new Migrator(nodeId, pace, turn, groups, directory::map, ports.links());
        this.membership = new Membership(turn, nodeId, groups, directory::map, directory::roster, ports.links());
        this.leaders = new Leaders(self, turn, room, directory::map);
        this.report = new NodeReport(ports, turn, groups, migrator, leaders);
        this.views = new ShardViews(ports.random());
        this.router = new Router(turn, groups, leaders, report, views, directory::map);
        router.now(nowMs);
        groups.found(directory.map(), links::hasMet);
        obey(nowMs);
        followController(nowMs);
    }

    /** A message that another node has no room for is not sent: to Raft that is a loss like others (HAZARDS D12). */
    private void send(int groupId, int to, Message message) {
        if (room.sends(to, message)) {
            witness.send(groupId, to, message);
            links.send(groupId, to, message);
        }
    }

    /** So much time has passed, or may have, that {@code nowMs} does not count; before what has come is passed in. */
    public void skip(long ms) {
        turn.skip(ms);
    }

    /** Sets the version floor of a node that was restored from a checkpoint; 0 means none. Call it before the first request. */
    public void setVersionFloor(long floor) {
        router.versionFloor().setFloor(floor);
    }

    // --- what has come ---

    /** A message of another node's replica. */
    public void receive(int groupId, int from, Message message, long nowMs) {
        if (room.takes(message)) {
            turn.receive(groupId, from, message, nowMs);
        }
    }

    /** A note of another node. */
    public void receive(int from, ControlMessage note, long nowMs) {
        if (note instanceof ControlMessage.MapWanted wanted) {
            directory.answer(from, wanted);
        } else if (note instanceof ControlMessage.MapNews news) {
            follow(news.map(), news.roster(), nowMs);
        } else if (note instanceof ControlMessage.RoomLeft left) {
            room.hear(from, left);
        } else if (note instanceof ControlMessage.Placed || note instanceof ControlMessage.Lost) {
            membership.receive(from, note, nowMs);
        } else {
            migrator.receive(from, note, nowMs);
        }
    }

    /**
     * A client's request; it is answered now or at the end of a turn.
     *
     * @param realMs now, on the clock of the request's deadline
     */
    public void take(PendingRequest pending, long realMs, long nowMs) {
        router.take(pending, realMs, nowMs);
    }

    /** The group that is asked for a key. */
    public int groupOf(byte[] key) {
        return router.groupOf(key);
    }

    // --- the turn ---

    /** Fires timers and sends what promises nothing that is not durable yet. */
    public void prepare(long nowMs) {
        router.now(nowMs);
        room.look(storage.freeBytes(), directory.map(), nowMs);
        router.versionFloor().proposeWhereNeeded();
        turn.prepare(nowMs);
    }

    /** See {@link MultiRaft#hasUntoldCommits}. */
    public boolean hasUntoldCommits() {
        return turn.hasUntoldCommits();
    }

    /** See {@link MultiRaft#tellCommits}; before {@link #prepare}. */
    public void tellCommits(long nowMs) {
        turn.tellCommits(nowMs);
    }

    /** True if {@link #save} will write. */
    public boolean hasSaves() {
        return turn.hasSaves();
    }

    /** Makes everything durable that the rest of this turn stands on. */
    public void save() {
        turn.save();
    }

    /** Sends what had to wait for the disk, applies, answers, and takes the moves on. */
    public void finish(long nowMs) {
        router.now(nowMs);
        turn.finish(nowMs);
        if (!groups.isKnown() && groups.found(directory.map(), links::hasMet)) {
            obey(nowMs);
        }
        followController(nowMs);
        tellIfLeading();
        directory.tick(nowMs);
        router.tick();
        migrator.tick(nowMs);
        membership.tick(nowMs);
    }

    private void followController(long nowMs) {
        if (groups.controller() != null) {
            follow(groups.controller().map(), groups.controller().roster(), nowMs);
        }
    }

    private void follow(ShardMap news, DesiredMembership roster, long nowMs) {
        if (directory.learn(news, roster)) {
            obey(nowMs);
        }
    }

    /** Does what the map and the roster say of this node. */
    private void obey(long nowMs) {
        groups.follow(directory.map(), directory.roster(), nowMs);
        links.know(groups.neighbours(directory.map()), directory.roster().incarnations(), !groups.isKnown());
        leaders.refreshMap();
    }

    /** The controller's leader tells all nodes of each change, and a new leader what it has found. */
    private void tellIfLeading() {
        boolean leads = groups.controller() != null && turn.leaderId(ShardMap.CONTROLLER) == nodeId;
        if (leads && (!ledController || directory.map().revision() != toldRevision)) {
            toldRevision = directory.map().revision();
            directory.tell();
        }
        ledController = leads;
    }

    /** When to run the next turn if nothing comes; may be in the past. */
    public long nextDeadlineMs() {
        long movesMs = Math.min(migrator.nextDeadlineMs(), membership.nextDeadlineMs());
        return Math.min(nextTimerMs(), Math.min(movesMs, router.nextDeadlineMs()));
    }

    /** The same without the moves and the ends of keys: timers that may fire a little late. */
    public long nextTimerMs() {
        return Math.min(turn.nextDeadlineMs(), Math.min(directory.nextDeadlineMs(), router.nextTimerMs()));
    }

    /** Housekeeping, about every second. */
    public void maintain(long nowMs) {
        if (room.givesUpSnapshots()) {
            turn.dropReceived(); // The half that is here may be what the other half has no room for.
        }
        views.expire(nowMs);
        storage.maintain(nowMs);
        if (room.of(nodeId) != DiskWatermarks.Level.ENOUGH) {
            DiskWatermarks.Level better =
                    DiskWatermarks.Level.values()[room.of(nodeId).ordinal() - 1];
            handOver(better, nowMs);
        }
    }

    /** Fails all requests that wait; no answer is given afterwards (HAZARDS A9). */
    public void stop() {
        turn.stop();
        router.stop();
        views.close();
    }

    // --- what people and the loop ask ---

    /** The newest shard map with the leaders that are known here. May be called by any thread. */
    public ShardMap map() {
        return leaders.map();
    }

    /** This node leads the group, or has led it since it started. May be called by any thread. */
    public boolean hasLed(int groupId) {
        return leaders.hasLed(groupId);
    }

    /** Takes the leaders that are known now into the map; to be called when they have changed. */
    public void refreshMap() {
        leaders.refreshMap();
    }

    public int nodeId() {
        return nodeId;
    }

    public String name(int groupId) {
        return leaders.name(groupId);
    }

    public String nodeName(int id) {
        return leaders.nodeName(id);
    }

    public boolean leads(int groupId) {
        return leaders.leads(groupId);
    }

    /** Refuses a request that was never begun, because the node stops. */
    public void refuseAtStop(PendingRequest pending) {
        router.refuseAtStop(pending);
    }

    /** The answer to requests about faults where none are obeyed; a node that obeys them has answered at its door. */
    public static Response.Refused obeysNoFaults(String name) {
        String message = "%s does not allow faults. Put 'faults: true' under 'node:' in the topology, and restart the "
                + "node.";
        return new Response.Refused(Response.Code.BAD_REQUEST, message.formatted(name), 0);
    }

    /** Ids of the groups with a replica here, in order. */
    public List<Integer> groups() {
        return turn.groups();
    }

    /** A copy of a replica's state. */
    public RaftStatus status(int groupId) {
        return turn.status(groupId);
    }

    /** Its replicas with their logs, for who watches them. */
    public List<NodeSight.Replica> sight(long nowMs) {
        return report.sight(nowMs);
    }

    /** Has each message that leaves this node shown to somebody first. */
    public void show(Outbox newWitness) {
        witness = newWitness;
    }

    /** The state machine of a group's replica here; null if there is none. */
    public KvMachine machine(int groupId) {
        return groups.machines().get(groupId);
    }

    /** The controller's replica here; null if there is none. */
    public Controller controller() {
        return groups.controller();
    }

    /** The room on the node's own disk. */
    public DiskWatermarks.Level room() {
        return room.of(nodeId);
    }

    /** Hands every leadership to the follower that is closest behind; returns the groups concerned. */
    public List<Integer> handOver(long nowMs) {
        return handOver(DiskWatermarks.Level.NONE, nowMs);
    }

    private List<Integer> handOver(DiskWatermarks.Level needed, long nowMs) {
        List<Integer> handed = new ArrayList<>();
        int last = 0;
        for (int groupId : turn.groups()) {
            RaftStatus.Peer best = leaders.closest(turn.status(groupId), needed, last, nowMs);
            if (best != null) {
                turn.transferLeadership(groupId, best.nodeId(), nowMs);
                handed.add(groupId);
                last = groups.shareLeader() ? best.nodeId() : 0;
            }
        }
        return handed;
    }
}
