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
 * The deterministic core of a node: its replicas, request handling, the shard map and shard migrations. It has no
 * threads, clocks, random source or sockets of its own, so it runs identically in a real process and in the simulator.
 *
 * <p>The caller drives the same loop as for {@link MultiRaft}: pass in all pending input, then call {@link #prepare},
 * {@link #save} and {@link #finish}. Not thread-safe, except for {@link #map} and {@link #hasLed}.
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

    /** The transport to the other nodes, which carries Raft messages and control messages. */
    public interface Links extends Outbox, ControlSender {
        /**
         * The number of bytes that may be queued for a peer before further log entries and snapshot chunks for that
         * peer are dropped.
         */
        long LOG_QUEUE_BYTES = 8 << 20;

        /**
         * Returns whether a peer rejects this node because it remembers the node with a different disk, or did so
         * before it readmitted the node.
         */
        default boolean isRefused() {
            return false;
        }

        /**
         * Returns whether this node and the given node have accepted each other with their original disks. Each of them
         * remembers the other's disk.
         */
        default boolean hasMet(int nodeId) {
            return true;
        }

        /**
         * Notifies the transport that the set of nodes or their disk incarnations have changed.
         *
         * @param isUnadmitted true if this node has not been admitted to the cluster with its current disk, and holds
         *     no cluster data
         */
        default void know(List<ShardMap.Node> nodes, SortedMap<Integer, Long> incarnations, boolean isOutside) {}
    }

    /**
     * The dependencies through which the core accesses the outside world.
     *
     * @param random the random source for election timeouts
     * @param processInfo supplies the process details for status responses
     */
    public record Ports(Storage storage, Links links, SplittableGenerator random, Supplier<Facts> facts) {}

    /**
     * Details of the node's process, for status responses. A byte count is 0 if it cannot be determined.
     *
     * @param otherBytes the size of the data directory, excluding logs and tables
     * @param faults the ids of the active injected faults
     * @param version the kvctl release that the process runs
     */
    public record Facts(long pid, long uptimeMs, long otherBytes, long rssBytes, List<String> faults, String version) {
        /** Describes a process that has no active faults and an empty release version. */
        public Facts(long pid, long uptimeMs, long otherBytes, long rssBytes) {
            this(pid, uptimeMs, otherBytes, rssBytes, List.of(), "");
        }
    }

    /**
     * Creates the core and starts the node's replicas from storage.
     *
     * @param nodeId the id of one of the topology's nodes
     * @param nowMs the current time on the replica clock
     */
    public Core(Topology topology, int nodeId, Ports ports, long nowMs) {
        this(topology, nodeId, MigrationLimits.DEFAULT, ports, nowMs);
    }

    /** Creates the core with custom limits for shard migrations, for use in simulations. */
    public Core(Topology topology, int nodeId, MigrationLimits pace, Ports ports, long nowMs) {
        this.nodeId = nodeId;
        this.storage = ports.storage();
        if (storage.metadata().get(ShardMapCache.FACT) == null
                && storage.groupIds().stream().anyMatch(groupId -> storage.replicaId(groupId) != 0)) {
            // Without the stored map, the node would delete these replicas and start them again empty (HAZARDS D11).
            throw storage.lostFileException(ShardMapCache.FACT);
        }
        this.links = ports.links();
        Topology.Node self = topology.node(nodeId);
        this.room = topology.isInMemory()
                ? new DiskWatermarks(nodeId, self.settings().memoryBytes() / 8, true, ports.links())
                : new DiskWatermarks(nodeId, ports.links());
        this.turn = new MultiRaft(nodeId, storage, this::send);
        this.groups = new ReplicaManager(topology, self, turn, storage, room, ports.random());
        this.directory = new ShardMapCache(nodeId, topology.shardMap(), storage.metadata(), ports.links(), nowMs);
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

    /**
     * Sends a Raft message unless the recipient has no disk space for it. Raft treats such a drop like any other
     * message loss (HAZARDS D12).
     */
    private void send(int groupId, int to, Message message) {
        if (room.sends(to, message)) {
            witness.send(groupId, to, message);
            links.send(groupId, to, message);
        }
    }

    /**
     * Reports that up to {@code ms} milliseconds have passed that the replica clock did not count. Call it before
     * passing in the iteration's input.
     */
    public void skip(long ms) {
        turn.addSkippedTime(ms);
    }

    /** Sets the version floor of a node that was restored from a checkpoint; 0 means none. Call it before the first request. */
    public void setVersionFloor(long floor) {
        router.versionFloor().setFloor(floor);
    }

    // --- Input ---

    /** Processes a Raft message from another node's replica. */
    public void receive(int groupId, int from, Message message, long nowMs) {
        if (room.takes(message)) {
            turn.receive(groupId, from, message, nowMs);
        }
    }

    /** Processes a control message from another node. */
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
     * Handles a client request. The response is sent immediately or at the end of an event-loop iteration.
     *
     * @param realMs the current time on the clock that the request's deadline refers to
     */
    public void take(PendingRequest pending, long realMs, long nowMs) {
        router.take(pending, realMs, nowMs);
    }

    /** Returns the id of the group to which requests for the key are routed. */
    public int groupOf(byte[] key) {
        return router.groupOf(key);
    }

    // --- Event-loop iteration ---

    /** Fires due timers and sends the messages that do not depend on unsaved state. */
    public void prepare(long nowMs) {
        router.now(nowMs);
        room.look(storage.freeBytes(), directory.map(), nowMs);
        router.versionFloor().proposeWhereNeeded();
        turn.prepare(nowMs);
    }

    /**
     * Returns whether a local leader has committed entries that it has not announced to its followers yet. See
     * {@link MultiRaft#hasUnannouncedCommits}.
     */
    public boolean hasUntoldCommits() {
        return turn.hasUnannouncedCommits();
    }

    /**
     * Makes the local leaders announce their new commit indexes in this iteration. Call it before {@link #prepare}. See
     * {@link MultiRaft#announceCommits}.
     */
    public void tellCommits(long nowMs) {
        turn.announceCommits(nowMs);
    }

    /** Returns whether {@link #save} has anything to write. */
    public boolean hasSaves() {
        return turn.hasUnsavedState();
    }

    /** Persists all state that the rest of this event-loop iteration depends on. */
    public void save() {
        turn.save();
    }

    /**
     * Sends the messages that had to wait for {@link #save}, applies committed entries, responds to clients, and
     * advances shard migrations and membership changes.
     */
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

    /** Brings the local replicas and peer links in line with the current shard map and desired membership. */
    private void obey(long nowMs) {
        groups.follow(directory.map(), directory.roster(), nowMs);
        links.know(groups.neighbours(directory.map()), directory.roster().incarnations(), !groups.isKnown());
        leaders.refreshMap();
    }

    /**
     * Broadcasts the shard map if this node leads the controller group and either the map has changed or the node has
     * just become the leader.
     */
    private void tellIfLeading() {
        boolean leads = groups.controller() != null && turn.leaderId(ShardMap.CONTROLLER) == nodeId;
        if (leads && (!ledController || directory.map().revision() != toldRevision)) {
            toldRevision = directory.map().revision();
            directory.tell();
        }
        ledController = leads;
    }

    /** Returns the time at which the next event-loop iteration must run if no input arrives. It may be in the past. */
    public long nextDeadlineMs() {
        long movesMs = Math.min(migrator.nextDeadlineMs(), membership.nextDeadlineMs());
        return Math.min(nextTimerMs(), Math.min(movesMs, router.nextDeadlineMs()));
    }

    /**
     * Returns the earliest deadline of the timers that may fire slightly late. Unlike {@link #nextDeadlineMs}, it
     * ignores migrations, membership changes and key expiry.
     */
    public long nextTimerMs() {
        return Math.min(turn.nextDeadlineMs(), Math.min(directory.nextDeadlineMs(), router.nextTimerMs()));
    }

    /** Performs periodic housekeeping. Call it about once a second. */
    public void maintain(long nowMs) {
        if (room.givesUpSnapshots()) {
            turn
                    .abortIncomingSnapshots(); // A partial snapshot may occupy the very space that its remaining chunks
                                               // need.
        }
        views.expire(nowMs);
        storage.runMaintenance(nowMs);
        if (room.of(nodeId) != DiskWatermarks.Level.ENOUGH) {
            DiskWatermarks.Level better =
                    DiskWatermarks.Level.values()[room.of(nodeId).ordinal() - 1];
            handOver(better, nowMs);
        }
    }

    /** Fails all pending requests. No response is sent after this method returns (HAZARDS A9). */
    public void stop() {
        turn.stop();
        router.stop();
        views.close();
    }

    // --- Queries for status output and for the event loop ---

    /** Returns the latest shard map, including the leaders that this node knows. May be called from any thread. */
    public ShardMap map() {
        return leaders.map();
    }

    /**
     * Returns whether this node leads the group or has led it since the node started. May be called from any thread.
     */
    public boolean hasLed(int groupId) {
        return leaders.hasLed(groupId);
    }

    /** Copies the currently known leaders into the published shard map. Call it whenever a leader has changed. */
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

    /** Rejects a request that was never started because the node is shutting down. */
    public void refuseAtStop(PendingRequest pending) {
        router.refuseAtStop(pending);
    }

    /**
     * Builds the rejection of a fault-injection request for a node that does not allow faults. A node that allows them
     * handles such requests before they reach the core.
     */
    public static Response.Refused obeysNoFaults(String name) {
        String message = "%s does not allow faults. Put 'faults: true' under 'node:' in the topology, and restart the "
                + "node.";
        return new Response.Refused(Response.Code.BAD_REQUEST, message.formatted(name), 0);
    }

    /** Returns the ids of the groups that have a replica on this node, in ascending order. */
    public List<Integer> groups() {
        return turn.groupIds();
    }

    /** Returns a copy of the Raft state of the group's local replica. */
    public RaftStatus status(int groupId) {
        return turn.status(groupId);
    }

    /** Returns diagnostics for each local replica, including a summary of its log. */
    public List<NodeSight.Replica> sight(long nowMs) {
        return report.sight(nowMs);
    }

    /** Sets an observer that sees each outgoing Raft message before it is sent. */
    public void show(Outbox newWitness) {
        witness = newWitness;
    }

    /** Returns the state machine of the group's local replica, or null if there is none. */
    public KvMachine machine(int groupId) {
        return groups.machines().get(groupId);
    }

    /** Returns the state machine of the local controller replica, or null if there is none. */
    public Controller controller() {
        return groups.controller();
    }

    /** Returns the free-space level of this node's disk. */
    public DiskWatermarks.Level room() {
        return room.of(nodeId);
    }

    /**
     * Starts a leadership transfer to the most up-to-date follower in every group that this node leads, and returns the
     * ids of the groups in which a transfer was started.
     */
    public List<Integer> handOver(long nowMs) {
        return handOver(DiskWatermarks.Level.NONE, nowMs);
    }

    private List<Integer> handOver(DiskWatermarks.Level needed, long nowMs) {
        List<Integer> handed = new ArrayList<>();
        int last = 0;
        for (int groupId : turn.groupIds()) {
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
