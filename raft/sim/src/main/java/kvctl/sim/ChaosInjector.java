package kvctl.sim;

import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Injects random faults into simulated processes, disks and network links at the rates given by {@link FaultRates} and
 * {@link LinkFaults}, and repairs all of them when it is stopped. It works on a single Raft group or on a whole
 * cluster; {@link Target} hides the differences. Injected faults are recorded in a {@link FaultSchedule}, which can be
 * replayed completely or in part.
 */
public final class ChaosInjector {
    private static final int SHORT_DOWNTIME_MS = 50;
    private static final int LONG_DOWNTIME_MS = 800;
    private static final int SHORT_PAUSE_MS = 200;
    private static final int SHORT_PARTITION_MS = 300;
    private static final int SLOW_DISK_LATENCY_US = 20_000;
    private static final ToLongFunction<RandomGenerator> DOWNTIME_US =
            Fault.randomDurationGenerator(SHORT_DOWNTIME_MS, LONG_DOWNTIME_MS);

    /** The simulated system, a Raft group or a whole cluster, into which faults are injected. */
    public interface Target {
        List<Integer> nodeIds();

        SimProcess nodeProcess(int nodeId);

        SimNetwork<?> network();

        /** Returns the id of a node that is currently a leader, or 0 if there is none. */
        int findLeader(RandomGenerator rng);

        void crashNode(int nodeId);

        /**
         * Creates a fault that crashes a node and discards writes that its disk had reported as durable. May return
         * null if the rollback would lose committed data.
         */
        @Nullable
        Fault createDiskRollbackFault(int nodeId, RandomGenerator rng);

        /** Creates a fault that makes one of the node's next disk writes fail, which terminates its process. */
        Fault createDiskErrorFault(int nodeId, RandomGenerator rng);

        /** Sets the handler that is called after a disk error has terminated a process. */
        void setDiskFailureHandler(Consumer<SimProcess> handler);

        /** Sets the mean latency of a durable write on the node's disk. A value of 0 restores the default latency. */
        void setDiskLatency(int nodeId, long meanUs);

        /**
         * Creates an action that requests a leadership transfer, or returns null if there is no leader to send the
         * request to.
         */
        @Nullable
        Fault createLeadershipTransferAction(RandomGenerator rng);
    }

    /**
     * Receives a callback when a fault becomes active and when it ends. Every start is matched by exactly one end,
     * unless fault injection stops first.
     */
    public interface FaultListener {
        void onFaultStarted(Fault.Kind kind);

        void onFaultEnded(Fault.Kind kind);
    }

    /**
     * Selects the faults of an earlier run that are to be replayed.
     *
     * @param faultNumbers the numbers, in {@code schedule}, of the faults to inject; all others are skipped
     */
    public record FaultReplaySelection(FaultSchedule schedule, Set<Integer> faultNumbers) {}

    private static final FaultListener NO_OP_LISTENER = new FaultListener() {
        @Override
        public void onFaultStarted(Fault.Kind kind) {}

        @Override
        public void onFaultEnded(Fault.Kind kind) {}
    };

    private final Simulation simulation;
    private final List<ActiveFault> activePartitions = new ArrayList<>();
    private final Target target;
    private final LinkFaults links;
    private final FaultRates faults;
    private final RandomGenerator random;
    private final FaultSchedule schedule;

    /** The numbers of the faults to replay, or null if faults are generated at random and recorded in the schedule. */
    private final @Nullable Set<Integer> replayedFaults;

    private final TreeMap<Integer, Iterator<Long>> replayedDowntimesUs = new TreeMap<>();
    private FaultListener listener = NO_OP_LISTENER;
    private int permanentFaultCount;
    private int nextSeriesIndex;
    private boolean stopped;
    private int faultCount;

    /** Creates an injector that generates random faults from the simulation's seed. */
    public ChaosInjector(Simulation simulation, Target target, LinkFaults links, FaultRates faults) {
        this(simulation, target, links, faults, null);
    }

    /**
     * Creates an injector that can replay the faults of an earlier run. The link faults and fault rates must be the
     * same as in that run.
     *
     * @param replay the faults to replay, or null to generate random faults
     */
    public ChaosInjector(
            Simulation simulation,
            Target target,
            LinkFaults links,
            FaultRates faults,
            @Nullable FaultReplaySelection replay) {
        this.simulation = simulation;
        this.target = target;
        this.links = links;
        this.faults = faults;
        this.random = simulation.newRandom("chaos");
        this.schedule = replay == null ? new FaultSchedule() : replay.schedule();
        this.replayedFaults = replay == null ? null : Set.copyOf(replay.faultNumbers());
    }

    /** Sets the listener that is notified when faults start and end. */
    public void setListener(FaultListener newListener) {
        listener = newListener;
    }

    /** Returns the schedule of the faults injected so far or, during a replay, the schedule being replayed. */
    public FaultSchedule faultSchedule() {
        return schedule;
    }

    /** Returns the number of faults injected so far, excluding per-message link faults. */
    public int faultCount() {
        return faultCount;
    }

    /** Gives every process a random clock drift and offset. Must be called before the processes are started. */
    public void randomizeClocks() {
        RandomGenerator clocks = simulation.newRandom("clocks");
        double maxDrift = faults.clockDrift();
        boolean drifts = registerPermanentFault(
                Fault.Kind.CLOCK, maxDrift > 0, "clocks run up to " + formatPercent(maxDrift) + " fast or slow");
        for (int nodeId : target.nodeIds()) {
            double drift = maxDrift * (2 * clocks.nextDouble() - 1);
            target.nodeProcess(nodeId).setClock(1 + (drifts ? drift : 0), clocks.nextInt(100_000));
        }
    }

    static String formatPercent(double fraction) {
        return Math.round(fraction * 100) + " %";
    }

    public void start() {
        LinkFaults activeLinks = links;
        for (Fault.Kind kind : LinkFaults.MESSAGE_FAULT_KINDS) {
            if (links.isFaultEnabled(kind)
                    && !registerPermanentFault(kind, true, "links: " + links.describeFault(kind))) {
                activeLinks = activeLinks.withFaultDisabled(kind);
            }
        }
        target.network().setFaults(activeLinks);
        target.setDiskFailureHandler(this::handleDiskFailure);
        injectPeriodically(faults.crashMs(), this::createKillFault);
        injectPeriodically(faults.powerCutMs(), this::createPowerCutFault);
        injectPeriodically(faults.rollbackMs(), () -> target.createDiskRollbackFault(pickVictim(), random));
        injectPeriodically(faults.pauseMs(), this::createPauseFault);
        injectPeriodically(faults.partitionMs(), this::createPartitionFault);
        injectPeriodically(faults.diskErrorMs(), () -> target.createDiskErrorFault(pickVictim(), random));
        injectPeriodically(faults.slowDiskMs(), this::createSlowDiskFault);
        injectPeriodically(faults.transferMs(), () -> target.createLeadershipTransferAction(random));
    }

    /** Stops injecting faults, heals all links, restores disk latencies, and restarts or resumes every process. */
    public void stopAndHeal() {
        stopped = true;
        target.setDiskFailureHandler(SimProcess::start);
        target.network().setFaults(LinkFaults.NONE);
        target.network().healAll();
        for (int nodeId : target.nodeIds()) {
            target.setDiskLatency(nodeId, 0);
            SimProcess process = target.nodeProcess(nodeId);
            if (!process.isUp()) {
                process.start();
            } else if (process.isPaused()) {
                process.resume();
            }
        }
    }

    // --- scheduling ---

    /**
     * Registers a fault that stays active for the rest of the run, and returns true if the caller should apply it.
     * Returns false if the fault is not enabled for this seed or is excluded from the replay.
     */
    public boolean registerPermanentFault(Fault.Kind kind, boolean enabled, String text) {
        if (!enabled) {
            return false;
        }
        permanentFaultCount++;
        if (replayedFaults == null) {
            schedule.addPermanentFault(kind, text);
        } else if (!replayedFaults.contains(permanentFaultCount)) {
            return false;
        }
        listener.onFaultStarted(kind);
        addTraceComment("fault " + permanentFaultCount + ": " + text);
        return true;
    }

    /**
     * Injects a fault from {@code generator} at random intervals with mean {@code meanMs} until fault injection stops,
     * and adds each one to the fault count. Does nothing if {@code meanMs} is 0.
     *
     * @param generator may return null to skip an injection
     */
    public void injectPeriodically(int meanMs, Supplier<Fault> generator) {
        injectPeriodically(random, meanMs, generator);
    }

    /**
     * Injects faults at random intervals using a separate random generator, so that the random sequence of the other
     * fault types is not affected.
     */
    public void injectPeriodically(RandomGenerator rng, int meanMs, Supplier<Fault> generator) {
        if (replayedFaults != null) {
            replayFaultSeries(schedule.faultSeriesAt(nextSeriesIndex++).iterator());
            return;
        }
        List<FaultSchedule.InjectionAttempt> series = schedule.startFaultSeries();
        simulation.scheduleAtRandomIntervals(rng, meanMs, () -> stopped, () -> {
            FaultSchedule.InjectionAttempt injection =
                    new FaultSchedule.InjectionAttempt(simulation.nowUs(), generator.get());
            faultCount += injection.fault == null ? 0 : 1;
            series.add(injection);
            inject(injection, rng);
        });
    }

    /**
     * Replays a recorded series of faults. An event is scheduled for every recorded time, even if its fault is skipped,
     * so that the order of all simulation events matches the original run.
     */
    private void replayFaultSeries(Iterator<FaultSchedule.InjectionAttempt> series) {
        if (!series.hasNext()) {
            return;
        }
        FaultSchedule.InjectionAttempt injection = series.next();
        simulation.schedule(injection.atUs - simulation.nowUs(), () -> {
            if (!stopped) {
                if (replayedFaults.contains(injection.number)) {
                    faultCount++;
                    inject(injection, random);
                }
                replayFaultSeries(series);
            }
        });
    }

    private void inject(FaultSchedule.InjectionAttempt injection, RandomGenerator rng) {
        Fault fault = injection.fault;
        for (int i = 0; fault != null && i < fault.steps().size(); i++) {
            Runnable undo = fault.steps().get(i).action().injectInto(target);
            if (undo == null) {
                continue;
            }
            if (replayedFaults == null) {
                schedule.markFaultApplied(injection);
            }
            addTraceComment("fault " + injection.number + ": " + fault.description());
            if (undo == Fault.NO_REPAIR) {
                injection.durationsUs[i] = 0;
                continue;
            }
            if (replayedFaults == null) {
                injection.durationsUs[i] = fault.steps().get(i).durationUs().applyAsLong(rng);
            }
            listener.onFaultStarted(fault.kind());
            ActiveFault active = new ActiveFault(injection, i, simulation.nowUs());
            if (fault.kind().cutsLinks()) {
                activePartitions.add(active);
            }
            long durationUs = injection.durationsUs[i] == FaultSchedule.InjectionAttempt.NOT_APPLIED
                    ? SHORT_DOWNTIME_MS * 1000
                    : injection.durationsUs[i];
            scheduleRepair(durationUs, () -> {
                undo.run();
                if (fault.kind().cutsLinks()) {
                    activePartitions.forEach(this::recordFaultEnded);
                    activePartitions.clear();
                } else {
                    recordFaultEnded(active);
                }
            });
        }
    }

    /** A step of a fault that is currently active, and the virtual time at which it started. */
    private record ActiveFault(FaultSchedule.InjectionAttempt injection, int step, long sinceUs) {}

    private void recordFaultEnded(ActiveFault fault) {
        if (replayedFaults == null) {
            fault.injection.durationsUs[fault.step] = Math.max(1, simulation.nowUs() - fault.sinceUs);
        }
        listener.onFaultEnded(fault.injection.fault.kind());
        addTraceComment("fault " + fault.injection.number + " ends");
    }

    private void addTraceComment(String description) {
        simulation.trace().addComment(simulation.nowUs(), () -> description);
    }

    /** Schedules a repair action, which is skipped if fault injection has stopped by then. */
    private void scheduleRepair(long us, Runnable repair) {
        simulation.schedule(us, () -> {
            if (!stopped) {
                repair.run();
            }
        });
    }

    private void handleDiskFailure(SimProcess process) {
        int nodeId = process.nodeId();
        long downUs;
        if (replayedFaults == null) {
            downUs = DOWNTIME_US.applyAsLong(random);
            schedule.diskErrorDowntimesUs(nodeId).add(downUs);
        } else {
            Iterator<Long> recorded = replayedDowntimesUs.computeIfAbsent(
                    nodeId, id -> schedule.diskErrorDowntimesUs(id).iterator());
            downUs = recorded.hasNext() ? recorded.next() : SHORT_DOWNTIME_MS * 1000;
        }
        listener.onFaultStarted(Fault.Kind.DISK_ERROR);
        scheduleRepair(downUs, () -> {
            startProcessIfDown(process);
            listener.onFaultEnded(Fault.Kind.DISK_ERROR);
        });
    }

    // --- fault types ---

    /** Returns the node ids in random order. */
    public List<Integer> shuffledNodeIds() {
        List<Integer> order = new ArrayList<>(target.nodeIds());
        for (int i = order.size() - 1; i > 0; i--) {
            order.set(i, order.set(random.nextInt(i + 1), order.get(i)));
        }
        return order;
    }

    /** Formats the display names of the given nodes as a comma-separated list, sorted by node id. */
    public String formatNodeNames(List<Integer> nodeIds) {
        return nodeIds.stream()
                .sorted()
                .map(nodeId -> target.nodeProcess(nodeId).name())
                .collect(Collectors.joining(","));
    }

    /**
     * Picks the node that a fault will hit. Half of the time it picks a leader, because faults on leaders are the most
     * disruptive.
     */
    private int pickVictim() {
        int leader = target.findLeader(random);
        return leader != 0 && random.nextBoolean()
                ? leader
                : 1 + random.nextInt(target.nodeIds().size());
    }

    private static void startProcessIfDown(SimProcess process) {
        if (!process.isUp()) {
            process.start();
        }
    }

    /**
     * Creates a fault step that terminates a process and restarts it after a random downtime.
     *
     * @param terminate terminates the process, or returns false if that is not possible
     */
    public static Fault.TimedAction createStopAndRestartStep(int nodeId, Predicate<Target> terminate) {
        return new Fault.TimedAction(
                on -> terminate.test(on) ? () -> startProcessIfDown(on.nodeProcess(nodeId)) : null, DOWNTIME_US);
    }

    private static Fault.TimedAction createKillStep(int nodeId) {
        return createStopAndRestartStep(nodeId, on -> {
            boolean up = on.nodeProcess(nodeId).isUp();
            if (up) {
                on.crashNode(nodeId);
            }
            return up;
        });
    }

    private Fault createKillFault() {
        int nodeId = pickVictim();
        return new Fault(Fault.Kind.KILL, "kill " + formatNodeNames(List.of(nodeId)), List.of(createKillStep(nodeId)));
    }

    private Fault createPowerCutFault() {
        List<Fault.TimedAction> steps =
                target.nodeIds().stream().map(ChaosInjector::createKillStep).toList();
        return new Fault(Fault.Kind.POWER_CUT, "power cut: kill all", steps);
    }

    private Fault createPauseFault() {
        int nodeId = pickVictim();
        ToLongFunction<RandomGenerator> durationGenerator =
                Fault.randomDurationGenerator(SHORT_PAUSE_MS, faults.longMs());
        return Fault.createSingleStepFault(
                Fault.Kind.PAUSE, "pause " + formatNodeNames(List.of(nodeId)), durationGenerator, on -> {
                    SimProcess process = on.nodeProcess(nodeId);
                    if (!process.isUpAndNotPaused()) {
                        return null;
                    }
                    process.pause();
                    int incarnation = process.startCount();
                    return () -> {
                        if (process.isPaused() && process.startCount() == incarnation) {
                            process.resume();
                        }
                    };
                });
    }

    private Fault createSlowDiskFault() {
        int nodeId = pickVictim();
        long meanUs = random.nextBoolean() ? SLOW_DISK_LATENCY_US : faults.longMs() * 200L;
        String text = "disk of " + formatNodeNames(List.of(nodeId)) + " is slow: a write takes about " + meanUs / 1000
                + " ms";
        return Fault.createSingleStepFault(
                Fault.Kind.SLOW_DISK, text, Fault.randomDurationGenerator(faults.longMs() * 2 / 3), on -> {
                    on.setDiskLatency(nodeId, meanUs);
                    return () -> on.setDiskLatency(nodeId, 0);
                });
    }

    private Fault createPartitionFault() {
        List<Integer> order = shuffledNodeIds();
        int split = 1 + random.nextInt(order.size() - 1);
        List<Integer> left = order.subList(0, split);
        List<Integer> right = order.subList(split, order.size());
        String sides = formatNodeNames(left) + " | " + formatNodeNames(right);
        return switch (random.nextInt(5)) {
            case 0 -> createLinkCutFault(Fault.Kind.PARTITION, sides, net -> net.partition(List.of(left, right)));
            case 1 -> {
                List<List<Integer>> sets = List.of(left, addBridgeToPartitionSide(left.get(0), right));
                String bridge = sides + ", " + formatNodeNames(left.subList(0, 1)) + " reaches both sides";
                yield createLinkCutFault(Fault.Kind.BRIDGE, bridge, net -> net.partition(sets));
            }
            case 2 -> {
                int isolated = pickVictim();
                yield createLinkCutFault(
                        Fault.Kind.ISOLATE, formatNodeNames(List.of(isolated)), net -> net.isolate(isolated));
            }
            case 3 -> createOneWayCutFault(order.get(0), List.of(order.get(1)));
            default -> createOneWayCutFault(left.get(0), right);
        };
    }

    private static List<Integer> addBridgeToPartitionSide(int bridge, List<Integer> side) {
        List<Integer> joined = new ArrayList<>(side);
        joined.add(bridge);
        return joined;
    }

    private Fault createOneWayCutFault(int from, List<Integer> to) {
        String links = formatNodeNames(List.of(from)) + ">" + formatNodeNames(to);
        return createLinkCutFault(Fault.Kind.ONE_WAY, links, net -> to.forEach(each -> net.cutLink(from, each)));
    }

    private Fault createLinkCutFault(Fault.Kind kind, String description, Consumer<SimNetwork<?>> cut) {
        String verb = kind == Fault.Kind.ONE_WAY ? "cut" : kind.cliName();
        return Fault.createSingleStepFault(
                kind,
                verb + " " + description,
                Fault.randomDurationGenerator(SHORT_PARTITION_MS, faults.longMs()),
                on -> {
                    cut.accept(on.network());
                    return () -> on.network().healAll();
                });
    }
}
