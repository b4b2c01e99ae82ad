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
import kvctl.storage.Identity;
import kvctl.storage.MemoryDisk;
import kvctl.storage.Storage;
import kvctl.storage.StorageConfig;
import kvctl.storage.StorageException;

/**
 * One node's process: the real {@link Core} in a loop as production has it, with a simulated network and disk. It can be
 * killed at any point of a turn.
 */
public final class SimServer extends SimProcess {
    private static final long TIMER_GRID_MS = 20;
    private static final long WATCH_EVERY_MS = 20;
    private static final long MAINTAIN_EVERY_MS = 1000;
    private static final long SLOW_SYNC_STEP_US = 2_000;
    private static final long WIPED = 1_000_000;

    /** Between the hellos of a node that is refused. */
    private static final long DIAL_MS = 500;

    /** Is told of what the node did. */
    interface Watcher {
        /** After its start and after each turn. */
        void stepped(SimServer server);

        /** An injected fault of its disk has ended the process. */
        void diskFailed(SimServer server);

        /** Its process has ended. @param lostTasks of the storage's second thread that it had not done */
        void crashed(SimServer server, int lostTasks);

        /** Its disk comes back too old. */
        void forgot(SimServer server);

        void sent(Message message);
    }

    /** Where its messages go. */
    interface Sender {
        void send(int from, int to, Envelope envelope);
    }

    /** Small segments, so that a run sees many. */
    private static final StorageConfig STORAGE = new StorageConfig(
            StorageConfig.DEFAULT.cacheBytes(),
            StorageConfig.DEFAULT.lockWaitMs(),
            StorageConfig.DEFAULT.snapshotMaxMs(),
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

    /** Those that commands have made; they end with the process. */
    private SimFaults faults;

    private boolean obeysCommands;
    private boolean isDiskFilled;

    /** The disk is writing what this turn saves. */
    private boolean saving;

    /** Another node did not let it in. */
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
        this.dice = simulation.random("server " + nodeId);
        this.born = nodeId;
    }

    public String address() {
        return self.address();
    }

    /** The running node; null while the process is down. */
    public Core core() {
        return core;
    }

    /** Of the running process. */
    public Storage storage() {
        return storage;
    }

    public MemoryDisk disk() {
        return disk;
    }

    /** A save takes so long in the mean. */
    void diskLatency(long meanUs) {
        diskMeanUs = meanUs;
    }

    // --- life ---

    @Override
    public void start() {
        begin();
        faults = new SimFaults(self.id(), self.name(), topology.nodes().size(), new Host());
        if (obeysCommands) {
            faults.useReplicaClock();
        }
        obeyFullDisk();
        guarded(() -> {
            Identity identity = new Identity(topology.cluster(), self.name(), self.id());
            storage = Storage.inMemory(disk, identity, born, STORAGE);
            SplittableRandom random = new SplittableRandom(dice.nextLong());
            Core.Ports ports = new Core.Ports(storage, new Links(), random, this::facts);
            core = new Core(topology, self.id(), pace, ports, nowMs());
            watchedMs = nowMs();
            maintainedMs = nowMs();
            watcher.stepped(this);
            begun();
        });
    }

    private Core.Facts facts() {
        return new Core.Facts(0, 0, 0, 0, faults.inForce().ids(), "");
    }

    /** Cuts the power; what was under way to the tables has arrived or not, and a write of logs may be torn. */
    void crash() {
        if (saving) {
            disk.tearNextWrite(dice);
            try {
                core.save();
            } catch (StorageException e) {
                // It was the last thing that the process did.
            }
        }
        crash(dice.nextInt(disk.unfinished() + 1));
    }

    /**
     * Kills the process, and the disk comes back older than it promised (HAZARDS D4): without what was not synced, and
     * without up to {@code syncedCommits} more; returns how many more.
     */
    int forget(int syncedCommits) {
        crash(0);
        forgot++;
        watcher.forgot(this);
        return disk.forget(syncedCommits);
    }

    /** Kills the process, and its data directory comes from a backup (HAZARDS D20). */
    void putBack(MemoryDisk backup) {
        crash(0);
        forgot++;
        disk = backup;
    }

    /** Kills the process and empties its data directory: what is started on it is another incarnation (HAZARDS D11). */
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

    /** The outcome of a hello: whether the two have met before, and each is still the one that it was then. */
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

    /** How often the disk has come back too old. */
    int forgot() {
        return forgot;
    }

    private void crash(int finished) {
        core = null;
        storage = null;
        saving = false;
        unsent.clear();
        watcher.crashed(this, disk.unfinished() - finished);
        disk.crash(finished);
        end("crash");
        closeConnections();
    }

    // --- input ---

    void receive(int from, Envelope envelope) {
        if (up() && !faults.inForce().cutFrom(from)) {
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
     * A client's request; it goes the way of a request that came by the network. One about faults does not wait for the loop, so a
     * node whose disk hangs can be healed.
     */
    void take(PendingRequest pending) {
        if (obeysCommands && pending.request() instanceof Request.OfFaults request) {
            beside(0, () -> faults.answer(request, pending::answer));
        } else if (pending.request() instanceof Request.NoteBackup) {
            beside(0, () -> pending.answer(new Response.Ok()));
        } else {
            execute(nowMs -> core.take(pending, nowMs(), nowMs));
        }
    }

    /** From its next start on; see {@link KvCluster#obeyCommands}. */
    void obeyCommands() {
        obeysCommands = true;
    }

    /** Of the process that runs, or ran last. */
    SimFaults faults() {
        return faults;
    }

    /** Does something inside the next turn; what does not fit is dropped, as by a full socket. */
    void execute(LongConsumer request) {
        if (!isFull()) {
            input(request);
        }
    }

    void opened(SimTransport.Connection connection) {
        connections.add(connection);
    }

    void closed(SimTransport.Connection connection) {
        connections.remove(connection);
    }

    /** Closes all connections of clients. */
    void closeConnections() {
        List<SimTransport.Connection> lost = List.copyOf(connections);
        connections.clear();
        lost.forEach(SimTransport.Connection::lost);
    }

    HelloReply welcome() {
        return new HelloReply.Accepted(
                Hello.VERSION, topology.cluster(), self.id(), self.name(), storage.incarnation(), core.map());
    }

    // --- the loop ---

    @Override
    protected void turn() {
        guarded(() -> {
            long nowMs = faults.replicaMs();
            long skippedMs = faults.takeSkippedMs();
            if (skippedMs > 0) {
                core.skip(skippedMs);
            }
            takeInputs(nowMs);
            core.prepare(nowMs);
            send();
            saving = core.hasSaves();
            if (saving) {
                awaitSync(50 + Simulation.exponential(dice, diskMeanUs), nowMs());
            } else {
                finish();
            }
        });
    }

    /** A disk that was made slow holds the sync up for as long as it is to, or until it is healed. */
    private void awaitSync(long us, long sinceMs) {
        await(us, () -> {}, () -> {
            if (nowMs() - sinceMs < faults.syncMs()) {
                awaitSync(SLOW_SYNC_STEP_US, sinceMs);
            } else {
                guarded(this::save);
            }
        });
    }

    /** It may be killed between the save and the first message that tells of it. */
    private void save() {
        saving = false;
        if (faults.failsSyncs()) {
            disk.failSync(1);
        }
        core.save();
        await(1 + Simulation.exponential(dice, diskMeanUs / 8), () -> {}, () -> guarded(this::finish));
    }

    /** As the loop of a process does: what fails in the middle of its part of the turn has sent nothing of it. */
    private void send() {
        unsent.forEach(Runnable::run);
        unsent.clear();
    }

    private void finish() {
        turnEnds();
        long nowMs = faults.replicaMs();
        core.finish(nowMs);
        send();
        watcher.stepped(this); // Before anything can fail: others are on their way to act on this turn.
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

    /** An injected failure of the disk ends the process, anything else the run. */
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

    /** Room that a test has taken from the disk itself stays taken. */
    private void obeyFullDisk() {
        long freeBytes = faults.inForce().disk().freeBytes(Long.MAX_VALUE);
        if (isDiskFilled || freeBytes == 0) {
            disk.room(freeBytes);
        }
        isDiskFilled = freeBytes == 0;
    }

    /** The process, as its faults see it. */
    private final class Host implements SimFaults.Host {
        @Override
        public long nowMs() {
            return SimServer.this.nowMs();
        }

        @Override
        public void later(long ms, Runnable task) {
            beside(ms, task);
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
