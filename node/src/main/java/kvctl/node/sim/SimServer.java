package kvctl.node.sim;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.LongConsumer;
import java.util.random.RandomGenerator;
import kvctl.node.auth.KnownPeers;
import kvctl.node.control.ControlMessage;
import kvctl.node.core.Core;
import kvctl.node.core.PendingRequest;
import kvctl.node.fault.SimFaults;
import kvctl.node.loop.InboundMessage;
import kvctl.node.migration.MigrationLimits;
import kvctl.node.topology.Topology;
import kvctl.protocol.Hello;
import kvctl.protocol.HelloReply;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.raft.Message;
import kvctl.sim.SimProcess;
import kvctl.sim.Simulation;
import kvctl.storage.MemoryDisk;
import kvctl.storage.Storage;
import kvctl.storage.StorageConfig;
import kvctl.storage.StorageException;
import kvctl.storage.StorageIdentity;

/**
 * A simulated node process. It runs the real {@link Core} in an event loop like the production one, with a simulated
 * network and disk, and can be killed at any point of an iteration.
 */
public final class SimServer extends SimProcess {
    private static final long TIMER_GRID_MS = 20;
    private static final long WATCH_EVERY_MS = 20;
    private static final long MAINTAIN_EVERY_MS = 1000;
    private static final long SLOW_SYNC_STEP_US = 2_000;
    private static final long WIPED = 1_000_000;

    /** Interval between the handshake attempts of a node that its peers reject. */
    private static final long DIAL_MS = 500;

    /** Receives the lifecycle events and the outgoing Raft messages of a simulated node. */
    interface Watcher {
        /** Called after the node has started and after each event-loop iteration. */
        void stepped(SimServer server);

        /** Called after an injected disk fault has crashed the process. */
        void diskFailed(SimServer server);

        /**
         * Called when the process has crashed.
         *
         * @param lostTasks the number of tasks that the storage's background thread had not finished
         */
        void crashed(SimServer server, int lostTasks);

        /** Called when the node's disk is rolled back to an older state. */
        void forgot(SimServer server);

        void sent(Message message);
    }

    /** Passes the node's outgoing packets to the simulated network. */
    interface Sender {
        void send(int from, int to, Envelope envelope);
    }

    /** Storage settings with small log segments, so that a run rolls over many segments. */
    private static final StorageConfig STORAGE = new StorageConfig(
            StorageConfig.DEFAULT.cacheBytes(),
            StorageConfig.DEFAULT.lockWaitMs(),
            StorageConfig.DEFAULT.snapshotIdleTimeoutMs(),
            StorageConfig.DEFAULT.dropRowsPerCommit(),
            256 << 10);

    private final Topology topology;
    private final MigrationLimits pace;
    private final Topology.Node self;
    private final Sender sender;
    private final Watcher watcher;
    private final RandomGenerator dice;
    private MemoryDisk disk = new MemoryDisk();
    private KnownPeers peers = new KnownPeers();
    private long born;
    private final List<SimTransport.Connection> connections = new ArrayList<>();
    private final List<Runnable> unsent = new ArrayList<>();

    private Storage storage;
    private Core core;

    /** The faults injected by CLI commands. They are discarded when the process restarts. */
    private SimFaults faults;

    private boolean obeysCommands;
    private boolean isDiskFilled;

    /** True while the disk is syncing the writes of the current iteration. */
    private boolean saving;

    /** True if a peer has rejected this node's handshake. */
    private boolean refused;

    private long refusedAtMs;

    private boolean outside;
    private final Set<Integer> met = new TreeSet<>();
    private int forgot;
    private long diskMeanUs = 300;
    private long watchedMs;
    private long maintainedMs;
    private long leadersSeen;

    SimServer(
            Topology topology,
            int nodeId,
            MigrationLimits pace,
            Simulation simulation,
            Sender sender,
            Watcher watcher) {
        super(simulation, nodeId, "n" + nodeId);
        this.topology = topology;
        this.pace = pace;
        this.self = topology.node(nodeId);
        this.sender = sender;
        this.watcher = watcher;
        this.dice = simulation.newRandom("server " + nodeId);
        this.born = nodeId;
    }

    public String address() {
        return self.address();
    }

    /** Returns the node's core, or null while the process is down. */
    public Core core() {
        return core;
    }

    /** Returns the node's storage, or null while the process is down. */
    public Storage storage() {
        return storage;
    }

    public MemoryDisk disk() {
        return disk;
    }

    /** Sets the mean time that the disk takes to sync an iteration's writes. */
    void diskLatency(long meanUs) {
        diskMeanUs = meanUs;
    }

    // --- lifecycle ---

    @Override
    public void start() {
        beginStartup();
        faults = new SimFaults(self.id(), self.name(), topology.nodes().size(), new Host());
        if (obeysCommands) {
            faults.useReplicaClock();
        }
        obeyFullDisk();
        guarded(() -> {
            StorageIdentity identity = new StorageIdentity(topology.cluster(), self.name(), self.id());
            storage = Storage.openSimulated(disk, identity, born, STORAGE);
            SplittableRandom random = new SplittableRandom(dice.nextLong());
            Core.Ports ports = new Core.Ports(storage, new Links(), random, this::facts);
            core = new Core(topology, self.id(), pace, ports, nowMs());
            watchedMs = nowMs();
            maintainedMs = nowMs();
            watcher.stepped(this);
            finishStartup();
        });
    }

    private Core.Facts facts() {
        return new Core.Facts(0, 0, 0, 0, faults.inForce().ids(), "");
    }

    /**
     * Simulates a power failure. Pending background writes to the tables may or may not have completed, and a log write
     * in progress may be torn.
     */
    void crash() {
        if (saving) {
            disk.tearNextWrite(dice);
            try {
                core.save();
            } catch (StorageException e) {
                // Expected: the torn write is the last thing that the process does.
            }
        }
        crash(dice.nextInt(disk.pendingTaskCount() + 1));
    }

    /**
     * Kills the process and rolls its disk back, so that acknowledged writes are lost (HAZARDS D4). The disk loses all
     * unsynced writes and up to {@code syncedCommits} synced commits.
     *
     * @return the number of synced commits that were lost
     */
    int forget(int syncedCommits) {
        crash(0);
        forgot++;
        watcher.forgot(this);
        return disk.crashAndLoseWrites(syncedCommits);
    }

    /** Kills the process and replaces its data directory with a backup (HAZARDS D20). */
    void putBack(MemoryDisk backup) {
        crash(0);
        forgot++;
        disk = backup;
    }

    /**
     * Kills the process and empties its data directory, so that the node restarts as a new incarnation (HAZARDS D11).
     */
    public void wipe() {
        crash(0);
        forgot++;
        disk = new MemoryDisk();
        peers = new KnownPeers();
        refused = false;
        outside = true;
        met.clear();
        born += WIPED;
    }

    /**
     * Simulates the peer handshake between two nodes. Returns true if they accept each other, which requires that each
     * still has the incarnation that the other one knows, if they have met before.
     */
    boolean talksTo(SimServer other) {
        boolean both = accepts(other) & other.accepts(this);
        if (both) {
            met.add(other.nodeId());
            other.met.add(nodeId());
        } else {
            met.remove(other.nodeId());
            other.met.remove(nodeId());
        }
        return both;
    }

    private boolean accepts(SimServer other) {
        if (peers.accepts(other.nodeId(), other.born)) {
            return true;
        }
        other.refused = true;
        if (other.outside && nowMs() - other.refusedAtMs >= DIAL_MS) {
            other.refusedAtMs = nowMs();
            execute(nowMs ->
                    core.receive(nodeId(), new ControlMessage.Lost(other.nodeId(), other.born, nodeId()), nowMs));
        }
        return false;
    }

    /** Returns how many times the disk has been rolled back, restored from a backup or wiped. */
    int forgot() {
        return forgot;
    }

    private void crash(int finished) {
        core = null;
        storage = null;
        saving = false;
        unsent.clear();
        watcher.crashed(this, disk.pendingTaskCount() - finished);
        disk.crash(finished);
        terminate("crash");
        closeConnections();
    }

    // --- input ---

    void receive(int from, Envelope envelope) {
        if (isUp() && !faults.inForce().cutFrom(from)) {
            InboundMessage mail = envelope.open(from);
            execute(nowMs -> {
                if (mail.note() == null) {
                    core.receive(mail.groupId(), from, mail.message(), nowMs);
                } else if (mail.note() instanceof ControlMessage.Probe probe) {
                    faults.inForce().probeArrived(from, probe.number());
                } else {
                    core.receive(from, mail.note(), nowMs);
                }
            });
        }
    }

    /**
     * Submits a client request along the same path as a request from the network. Fault injection requests bypass the
     * event loop, so that a node whose disk hangs can still be healed.
     */
    void take(PendingRequest pending) {
        if (obeysCommands && pending.request() instanceof Request.OfFaults request) {
            scheduleBackgroundTask(0, () -> faults.answer(request, pending::answer));
        } else if (pending.request() instanceof Request.NoteBackup) {
            scheduleBackgroundTask(0, () -> pending.answer(new Response.Ok()));
        } else {
            execute(nowMs -> core.take(pending, nowMs(), nowMs));
        }
    }

    /**
     * Makes the node accept fault injection requests from its next start on; see {@link KvCluster#enableFaultCommands}.
     */
    void obeyCommands() {
        obeysCommands = true;
    }

    /** Returns the command-injected faults of the running process, or of the last one if the node is down. */
    SimFaults faults() {
        return faults;
    }

    /**
     * Queues a task for the next event-loop iteration. If the input queue is full the task is dropped, as it would be
     * by a full socket buffer.
     */
    void execute(LongConsumer request) {
        if (!isInboxFull()) {
            enqueueInput(request);
        }
    }

    void opened(SimTransport.Connection connection) {
        connections.add(connection);
    }

    void closed(SimTransport.Connection connection) {
        connections.remove(connection);
    }

    /** Closes all client connections. */
    void closeConnections() {
        List<SimTransport.Connection> lost = List.copyOf(connections);
        connections.clear();
        lost.forEach(SimTransport.Connection::lost);
    }

    HelloReply welcome() {
        return new HelloReply.Accepted(
                Hello.VERSION, topology.cluster(), self.id(), self.name(), storage.incarnation(), core.map());
    }

    // --- event loop ---

    @Override
    protected void runIteration() {
        guarded(() -> {
            long nowMs = faults.replicaMs();
            long skippedMs = faults.takeSkippedMs();
            if (skippedMs > 0) {
                core.skip(skippedMs);
            }
            processInputs(nowMs);
            core.prepare(nowMs);
            send();
            saving = core.hasSaves();
            if (saving) {
                awaitSync(50 + Simulation.sampleExponential(dice, diskMeanUs), nowMs());
            } else {
                finish();
            }
        });
    }

    /**
     * Waits for the disk sync. A slow-disk fault delays the sync for its configured duration, or until the fault is
     * removed.
     */
    private void awaitSync(long us, long sinceMs) {
        awaitDisk(us, () -> {}, () -> {
            if (nowMs() - sinceMs < faults.syncMs()) {
                awaitSync(SLOW_SYNC_STEP_US, sinceMs);
            } else {
                guarded(this::save);
            }
        });
    }

    /**
     * Persists the iteration's writes and then pauses briefly, so that the node can be killed between the sync and the
     * first message that depends on it.
     */
    private void save() {
        saving = false;
        if (faults.failsSyncs()) {
            disk.failNthSync(1);
        }
        core.save();
        awaitDisk(1 + Simulation.sampleExponential(dice, diskMeanUs / 8), () -> {}, () -> guarded(this::finish));
    }

    /**
     * Sends the buffered outgoing messages. As in the production event loop, a phase of the iteration that fails midway
     * has sent none of its messages.
     */
    private void send() {
        unsent.forEach(Runnable::run);
        unsent.clear();
    }

    private void finish() {
        markIdle();
        long nowMs = faults.replicaMs();
        core.finish(nowMs);
        send();
        // Must run before anything can fail, because peers are about to act on the messages just sent.
        watcher.stepped(this);
        watchLeaders(nowMs);
        if (nowMs - maintainedMs >= MAINTAIN_EVERY_MS) {
            maintainedMs = nowMs;
            core.maintain(nowMs);
        }
        long dueMs = core.nextDeadlineMs();
        sleepUntil(faults.sleep(dueMs <= nowMs ? 0 : onGrid(Math.min(dueMs, nowMs + 1000)) - nowMs));
    }

    private long onGrid(long dueMs) {
        return dueMs + Math.floorMod(self.id() * 7L - dueMs, TIMER_GRID_MS);
    }

    private void watchLeaders(long nowMs) {
        if (nowMs - watchedMs < WATCH_EVERY_MS) {
            return;
        }
        watchedMs = nowMs;
        long leaders = 0;
        for (int groupId : core.groups()) {
            leaders = leaders * 31 + groupId * 17L + core.status(groupId).leaderId();
        }
        if (leaders != leadersSeen) {
            leadersSeen = leaders;
            core.refreshMap();
        }
    }

    /**
     * Runs a step of the node. An injected disk failure crashes the process, while any other failure ends the
     * simulation run.
     */
    private void guarded(Runnable part) {
        try {
            part.run();
        } catch (StorageException e) {
            if (!injected(e)) {
                throw new RuleViolation(Rule.NODE_INVARIANT, "n" + nodeId() + ": " + e.getMessage(), e);
            }
            crash();
            watcher.diskFailed(this);
        } catch (IllegalStateException | IllegalArgumentException | NullPointerException e) {
            throw new RuleViolation(Rule.NODE_INVARIANT, "n" + nodeId() + ": " + e, e);
        }
    }

    private static boolean injected(Throwable e) {
        Throwable cause = e;
        while (cause.getCause() != null) {
            cause = cause.getCause();
        }
        return cause.getMessage() != null && cause.getMessage().startsWith("injected");
    }

    private void post(int to, Envelope envelope) {
        faults.toNode(to).pass(envelope.bytes().length, () -> sender.send(nodeId(), to, envelope));
    }

    /**
     * Applies or removes a command-injected full-disk fault. Without such a fault, a free space limit that a test set
     * directly on the disk is left unchanged.
     */
    private void obeyFullDisk() {
        long freeBytes = faults.inForce().disk().freeBytes(Long.MAX_VALUE);
        if (isDiskFilled || freeBytes == 0) {
            disk.setFreeBytes(freeBytes);
        }
        isDiskFilled = freeBytes == 0;
    }

    /** Gives {@link SimFaults} access to this process's clock, disk and connections. */
    private final class Host implements SimFaults.Host {
        @Override
        public long nowMs() {
            return SimServer.this.nowMs();
        }

        @Override
        public void later(long ms, Runnable task) {
            scheduleBackgroundTask(ms, task);
        }

        @Override
        public void obey() {
            obeyFullDisk();
            List.copyOf(connections).forEach(SimTransport.Connection::obey);
        }

        @Override
        public void probe(int to, long number) {
            post(to, Envelope.of(new ControlMessage.Probe(number)));
        }
    }

    private final class Links implements Core.Links {
        @Override
        public void send(int groupId, int to, Message message) {
            unsent.add(() -> {
                watcher.sent(message);
                post(to, Envelope.of(groupId, message));
            });
        }

        @Override
        public void send(int to, ControlMessage note) {
            unsent.add(() -> post(to, Envelope.of(note)));
        }

        @Override
        public boolean isRefused() {
            return refused;
        }

        @Override
        public boolean reachesOther(int nodeId, long incarnation) {
            return met.contains(nodeId) && peers.knowsOther(nodeId, incarnation);
        }

        @Override
        public boolean hasMet(int nodeId) {
            return met.contains(nodeId);
        }

        @Override
        public void know(List<ShardMap.Node> nodes, SortedMap<Integer, Long> incarnations, boolean isOutside) {
            Map<Integer, String> names = new TreeMap<>();
            nodes.forEach(node -> names.put(node.nodeId(), node.name()));
            peers.know(names, incarnations, false, isOutside);
            outside = isOutside;
            refused = false;
        }
    }
}
