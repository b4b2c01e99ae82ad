package kvctl.node.sim;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import kvctl.check.TxnHistory;
import kvctl.node.control.DiskWatermarks;
import kvctl.node.core.ReplicaClock;
import kvctl.node.sim.Coverage.Operation;
import kvctl.protocol.Change;
import kvctl.protocol.ShardMap;
import kvctl.sim.ChaosInjector;
import kvctl.sim.Fault;
import kvctl.sim.FaultSchedule;
import kvctl.sim.LinkFaults;
import kvctl.sim.SimNetwork;
import kvctl.sim.SimProcess;
import kvctl.sim.Simulation;
import kvctl.storage.MemoryDisk;

/**
 * Injects cluster-level faults into a simulated cluster. It reconfigures the cluster and partitions clients at the
 * rates given by a {@link ShardSwarm}, while {@link ChaosInjector} injects faults into the nodes. At the end of the run it
 * removes all faults.
 */
final class ClusterChaos implements ChaosInjector.Target {
    /**
     * Number of groups at which a planned join is replaced by a leave. The limit is raised to the initial group count
     * plus one if that is larger.
     */
    private static final int GROUPS_MAX = 4;

    private static final int CLIENT_CUT_MS = 700;
    private static final int JUMP_EVERY_MS = 700;
    private static final int FULL_MAX_US = 3_000_000;
    private static final int USUAL_DISK_US = 300;

    /** Smallest mean delay on client connections that counts as an injected fault. */
    private static final int CLIENT_DELAY_MS = 5;

    private final KvCluster cluster;
    private final Simulation simulation;
    private final ShardSwarm swarm;
    private final CoverageTracker underway;
    private final ChaosInjector chaos;
    private final RandomGenerator random;
    private final List<KvCluster.Client> administrators = new ArrayList<>();
    private final List<Made> made = new ArrayList<>();
    private final List<TxnHistory.Jump> jumps = new ArrayList<>();
    private int joined;

    /** A configuration change that the controller has committed, but whose shard migrations may still be running. */
    private record Made(Operation change, long number) {}

    /**
     * Creates the fault injector for a cluster.
     *
     * @param replay the recorded fault schedule to replay, or null to generate random faults from the seed
     */
    ClusterChaos(KvCluster cluster, ShardSwarm swarm, ChaosInjector.Replay again) {
        this.cluster = cluster;
        this.simulation = cluster.simulation();
        this.swarm = swarm;
        this.underway = cluster.underway();
        this.chaos = new ChaosInjector(simulation, this, swarm.links(), swarm.faults(), again);
        chaos.setListener(underway);
        cluster.checks().onChange(this::endChanges);
        this.random = simulation.newRandom("changes");
        this.joined = swarm.groups();
        administrators.add(cluster.client());
        administrators.add(cluster.client());
    }

    /** Returns the number of faults injected so far, excluding link faults. */
    int count() {
        return chaos.faultCount();
    }

    /** Returns the schedule of all faults and admin requests issued so far. */
    FaultSchedule timetable() {
        return chaos.schedule();
    }

    /** Gives every node its own clock offset and drift. Must be called before the nodes start. */
    void setClocks() {
        chaos.randomizeClocks();
    }

    void begin() {
        chaos.start();
        setClientLinks();
        chaos.injectPeriodically(swarm.changeMs(), this::change);
        chaos.injectPeriodically(swarm.steerMs(), this::steer);
        chaos.injectPeriodically(swarm.clientCutMs(), this::cutClient);
        RandomGenerator disks = simulation.newRandom("full disks");
        chaos.injectPeriodically(disks, disks.nextInt(3) == 0 ? swarm.clientCutMs() : 0, () -> fillDisk(disks));
    }

    /** Starts injecting forward clock jumps, in half of all seeds. Must be called after {@link #startIfDown}. */
    void beginJumps() {
        RandomGenerator clocks = simulation.newRandom("jumps");
        chaos.injectPeriodically(clocks, clocks.nextBoolean() ? JUMP_EVERY_MS : 0, () -> jumpClock(clocks));
    }

    /** Returns the clock jumps injected so far. */
    List<TxnHistory.Jump> jumps() {
        return jumps;
    }

    private Fault jumpClock(RandomGenerator dice) {
        int nodeId = dice.nextInt(1, nodeIds().size() + 1);
        // Replicas cap a clock step at this value, so a longer jump would have no further effect.
        long ms = dice.nextLong(1, ReplicaClock.LONGEST_STEP_MS + 1);
        return Fault.withoutRepair(
                Fault.Kind.CLOCK, "clock of %s jumps %d ms ahead".formatted(name(nodeId), ms), on -> {
                    long nowNs = of(on).simulation().nowUs() * 1000;
                    ((ClusterChaos) on).jumps.add(new TxnHistory.Jump(nowNs, nowNs, ms));
                    on.process(nodeId).advanceClock(ms);
                    return Fault.NO_REPAIR;
                });
    }

    private void setClientLinks() {
        boolean drops = chaos.registerPermanentFault(
                Fault.Kind.CLIENT_DROP,
                swarm.clientLoss() > 0,
                "clients: a request or answer in %.0f breaks their connection".formatted(1 / swarm.clientLoss()));
        boolean delays = chaos.registerPermanentFault(
                Fault.Kind.CLIENT_DELAY,
                swarm.clientDelayMs() >= CLIENT_DELAY_MS,
                "clients: requests and answers are some " + swarm.clientDelayMs() + " ms on their way");
        boolean usual = swarm.clientDelayMs() < CLIENT_DELAY_MS;
        long meanUs = (delays || usual ? swarm.clientDelayMs() * 1000L : 0) + 200;
        LinkFaults links = new LinkFaults(100, meanUs, drops ? swarm.clientLoss() : 0, 0, 0, 0, 0);
        cluster.clients().forEach(client -> client.transport().faults(links));
    }

    /** Stops injecting faults and heals all links, disks and processes. */
    void end() {
        cluster.healLinks();
        cluster.servers().forEach(server -> server.disk().setFreeBytes(Long.MAX_VALUE));
        freeMoves();
        chaos.stopAndHeal();
        underway.end();
    }

    /**
     * Resumes and unthrottles shard migrations. This repeats periodically, because an earlier pause request may still
     * be in flight.
     */
    private void freeMoves() {
        if (!cluster.map().steering().equals(ShardMap.Steering.FREE)) {
            administrators.get(0).kv().steerMovesAsync(false, 0);
        }
        simulation.schedule(100_000, this::freeMoves);
    }

    // --- configuration changes ---

    private Fault change() {
        Change change = next();
        int asks = random.nextInt(2);
        return asked(text(change), on -> on.ask(asks, change));
    }

    private void ask(int administrator, Change change) {
        Operation operation = change instanceof Change.Join
                ? Operation.JOIN
                : change instanceof Change.Leave ? Operation.LEAVE : Operation.MOVE;
        underway.begins(operation);
        administrators
                .get(administrator)
                .kv()
                .reconfigureAsync(change, 0, false)
                .whenComplete((reply, thrown) -> {
                    if (thrown == null) {
                        made.add(new Made(operation, reply.after().number()));
                        endChanges();
                    } else {
                        underway.ends(operation);
                    }
                });
    }

    /** Reports a configuration change as finished to the coverage tracker once all of its shards have migrated. */
    private void endChanges() {
        ShardMap newest = cluster.map();
        made.removeIf(each -> {
            boolean over = newest.number() > each.number || newest.number() == each.number && newest.moves() == 0;
            if (over) {
                underway.ends(each.change);
            }
            return over;
        });
    }

    /** Counts the operation as in progress, for coverage, until its request completes. */
    private void during(Operation operation, CompletableFuture<?> asked) {
        underway.begins(operation);
        asked.whenComplete((reply, thrown) -> underway.ends(operation));
    }

    private static Fault asked(String text, Consumer<ClusterChaos> what) {
        return Fault.withoutRepair(Fault.Kind.ASKED, text, on -> {
            what.accept((ClusterChaos) on);
            return Fault.NO_REPAIR;
        });
    }

    private String text(Change change) {
        if (change instanceof Change.Join join) {
            return "join "
                    + join.groups().stream()
                            .map(group -> group.name() + " on " + chaos.formatNodeNames(group.nodeIds()))
                            .collect(Collectors.joining(", "));
        } else if (change instanceof Change.Leave leave) {
            return "leave " + String.join(", ", leave.groups());
        }
        Change.Move move = (Change.Move) change;
        return "move " + move.shardId() + " " + move.group();
    }

    private Change next() {
        List<ShardMap.Group> groups = cluster.map().dataGroups();
        String one = groups.get(random.nextInt(groups.size())).name();
        switch (random.nextInt(5)) {
            case 0, 1 -> {
                if (groups.size() < Math.max(GROUPS_MAX, swarm.groups() + 1)) {
                    return new Change.Join(List.of(newGroup()));
                }
                return new Change.Leave(List.of(one));
            }
            case 2, 3 -> {
                if (groups.size() > 1) {
                    return new Change.Leave(List.of(one));
                }
                return new Change.Join(List.of(newGroup(), newGroup()));
            }
            default -> {
                return new Change.Move(random.nextInt(swarm.shards()), one);
            }
        }
    }

    private Change.NewGroup newGroup() {
        List<Integer> nodes = chaos.shuffledNodeIds();
        int size = random.nextInt(4) == 0 ? 1 : 3;
        return new Change.NewGroup("g" + ++joined, nodes.subList(0, size), 1 + random.nextInt(2));
    }

    private Fault steer() {
        long bytesPerS = random.nextBoolean() ? 0 : 200_000;
        int asks = random.nextInt(2);
        boolean pause = random.nextInt(3) == 0;
        String rate = bytesPerS == 0 ? "" : ", throttled to " + bytesPerS / 1000 + " kB/s";
        String text = (pause ? "migrate pause" : "migrate resume") + rate;
        return asked(
                text,
                on -> on.during(
                        Operation.STEER, on.administrators.get(asks).kv().steerMovesAsync(pause, bytesPerS)));
    }

    private Fault cutClient() {
        int number = random.nextInt(cluster.clients().size());
        List<Integer> order = chaos.shuffledNodeIds();
        Set<Integer> from = new TreeSet<>(order.subList(0, 1 + random.nextInt(order.size())));
        String text = "client " + number + " is cut from " + chaos.formatNodeNames(List.copyOf(from));
        return Fault.of(Fault.Kind.CLIENT_CUT, text, Fault.randomDuration(CLIENT_CUT_MS), on -> {
            SimTransport client = of(on).clients().get(number).transport();
            client.cutFrom(from);
            return () -> client.cutFrom(Set.of());
        });
    }

    private static KvCluster of(ChaosInjector.Target on) {
        return ((ClusterChaos) on).cluster;
    }

    // --- fault injection target ---

    @Override
    public List<Integer> nodeIds() {
        return cluster.nodeIds();
    }

    @Override
    public SimProcess process(int nodeId) {
        return cluster.server(nodeId);
    }

    @Override
    public SimNetwork<?> network() {
        return cluster.network();
    }

    /** Returns the leader of a randomly chosen group, or 0 if that group has none. */
    @Override
    public int findLeader(RandomGenerator dice) {
        return cluster.leader(anyGroup(dice).groupId());
    }

    private ShardMap.Group anyGroup(RandomGenerator dice) {
        List<ShardMap.Group> groups = cluster.map().groups();
        return groups.get(dice.nextInt(groups.size()));
    }

    @Override
    public void crash(int nodeId) {
        cluster.crash(nodeId);
    }

    @Override
    public Fault createRollbackFault(int nodeId, RandomGenerator dice) {
        if (!mayForget(nodeId)) {
            return null;
        }
        int commits = 1 + dice.nextInt(10);
        String text = "kill %s, and its disk comes back %d commits older".formatted(name(nodeId), commits);
        Fault.Step part = ChaosInjector.downtimeStep(nodeId, on -> {
            boolean may = ((ClusterChaos) on).mayForget(nodeId);
            if (may) {
                of(on).server(nodeId).forget(commits);
            }
            return may;
        });
        return new Fault(Fault.Kind.ROLLBACK, text, List.of(part));
    }

    /**
     * Returns whether the node's disk may be rolled back without losing committed data. Data survives only while a
     * majority still has it, so only one node at a time may be recovering, and never the only member of a group.
     */
    private boolean mayForget(int nodeId) {
        boolean alone = cluster.map().groups().stream()
                .anyMatch(group -> group.nodeIds().equals(List.of(nodeId)));
        return !alone && cluster.servers().stream().noneMatch(this::mayBeForgetful);
    }

    private String name(int nodeId) {
        return chaos.formatNodeNames(List.of(nodeId));
    }

    /**
     * Returns whether the node may still be recovering from a disk rollback. A stopped node cannot be inspected, so it
     * is assumed to be. A running node may have hard state for a group that it has not learned about yet, so its
     * storage is checked too.
     */
    private boolean mayBeForgetful(SimServer server) {
        return !server.isUp()
                || cluster.map().groups().stream()
                        .anyMatch(group -> server.storage().isRecovering(group.groupId()))
                || server.core().groups().stream()
                        .anyMatch(groupId -> server.core().status(groupId).recovering());
    }

    @Override
    public Fault createDiskErrorFault(int nodeId, RandomGenerator dice) {
        int n = 1 + dice.nextInt(20);
        boolean write = dice.nextBoolean();
        String text = "disk of %s fails at %s %d from now".formatted(name(nodeId), write ? "write" : "sync", n);
        return Fault.withoutRepair(Fault.Kind.DISK_ERROR, text, on -> {
            if (write) {
                of(on).server(nodeId).disk().failNthWrite(n);
            } else {
                of(on).server(nodeId).disk().failNthSync(n);
            }
            return Fault.NO_REPAIR;
        });
    }

    private Fault fillDisk(RandomGenerator dice) {
        int nodeId = dice.nextInt(1, nodeIds().size() + 1);
        boolean full = dice.nextBoolean();
        String text = "disk of %s %s full".formatted(name(nodeId), full ? "is" : "is nearly");
        return Fault.of(Fault.Kind.FULL_DISK, text, each -> each.nextLong(FULL_MAX_US), on -> {
            MemoryDisk disk = of(on).server(nodeId).disk();
            disk.setFreeBytes(full ? 0 : DiskWatermarks.LITTLE_DISK_BYTES - 1);
            return () -> disk.setFreeBytes(Long.MAX_VALUE);
        });
    }

    @Override
    public void onDiskFailure(Consumer<SimProcess> reaction) {
        cluster.onDiskFailure(reaction);
    }

    @Override
    public void setDiskLatency(int nodeId, long meanUs) {
        cluster.server(nodeId).diskLatency(meanUs == 0 ? USUAL_DISK_US : meanUs);
    }

    @Override
    public Fault createLeaderTransfer(RandomGenerator dice) {
        ShardMap.Group group = anyGroup(dice);
        int to = group.nodeIds().get(dice.nextInt(group.nodeIds().size()));
        return asked(
                group.name() + " is to be led by " + name(to),
                on -> on.during(
                        Operation.TRANSFER, on.administrators.get(0).kv().transferAsync(group.groupId(), to)));
    }
}
