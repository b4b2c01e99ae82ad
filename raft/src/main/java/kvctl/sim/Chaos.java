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

/**
 * Injects random faults into simulated processes, disks and network links at the rates given by {@link FaultRates} and
 * {@link LinkFaults}, and repairs all of them when it is stopped. It works on a single Raft group or on a whole
 * cluster; {@link Target} hides the differences. Injected faults are recorded in a {@link FaultSchedule}, which can be
 * replayed completely or in part.
 */
public final class Chaos {
    private static final int SOON_MS = 50;
    private static final int LATER_MS = 800;
    private static final int SHORT_PAUSE_MS = 200;
    private static final int SHORT_PARTITION_MS = 300;
    private static final int SLOW_DISK_US = 20_000;
    private static final ToLongFunction<RandomGenerator> DOWN_US = Fault.about(SOON_MS, LATER_MS);

    /** The simulated system, a Raft group or a whole cluster, into which faults are injected. */
    public interface Target {
        List<Integer> nodeIds();

        SimProcess process(int nodeId);

        SimNetwork<?> network();

        /** Returns the id of a node that is currently a leader, or 0 if there is none. */
        int leader(RandomGenerator dice);

        void crash(int nodeId);

        /**
         * Creates a fault that crashes a node and discards writes that its disk had reported as durable. May return
         * null if the rollback would lose committed data.
         */
        Fault rollBack(int nodeId, RandomGenerator dice);

        /** Creates a fault that makes one of the node's next disk writes fail, which terminates its process. */
        Fault breakDisk(int nodeId, RandomGenerator dice);

        /** Sets the handler that is called after a disk error has terminated a process. */
        void onDiskFailure(Consumer<SimProcess> reaction);

        /** Sets the mean latency of a durable write on the node's disk. A value of 0 restores the default latency. */
        void diskLatency(int nodeId, long meanUs);

        /**
         * Creates an action that requests a leadership transfer, or returns null if there is no leader to send the
         * request to.
         */
        Fault transfer(RandomGenerator dice);
    }

    /**
     * Receives a callback when a fault becomes active and when it ends. Every start is matched by exactly one end,
     * unless fault injection stops first.
     */
    public interface Watcher {
        void begins(Fault.Kind kind);

        void ends(Fault.Kind kind);
    }

    /**
     * Selects the faults of an earlier run that are to be replayed.
     *
     * @param faultNumbers the numbers, in {@code schedule}, of the faults to inject; all others are skipped
     */
    public record Again(FaultSchedule timetable, Set<Integer> kept) {}

    private static final Watcher NOBODY = new Watcher() {
        @Override
        public void begins(Fault.Kind kind) {}

        @Override
        public void ends(Fault.Kind kind) {}
    };

    private final Simulation simulation;
    private final List<InForce> cuts = new ArrayList<>();
    private final Target target;
    private final LinkFaults links;
    private final FaultRates faults;
    private final RandomGenerator random;
    private final FaultSchedule timetable;

    /** The numbers of the faults to replay, or null if faults are generated at random and recorded in the schedule. */
    private final Set<Integer> kept;

    private final TreeMap<Integer, Iterator<Long>> restartsUs = new TreeMap<>();
    private Watcher watcher = NOBODY;
    private int standing;
    private int streams;
    private boolean over;
    private int count;

    /** Creates an injector that generates random faults from the simulation's seed. */
    public Chaos(Simulation simulation, Target target, LinkFaults links, FaultRates faults) {
        this(simulation, target, links, faults, null);
    }

    /**
     * Creates an injector that can replay the faults of an earlier run. The link faults and fault rates must be the
     * same as in that run.
     *
     * @param replay the faults to replay, or null to generate random faults
     */
    public Chaos(Simulation simulation, Target target, LinkFaults links, FaultRates faults, Again again) {
        this.simulation = simulation;
        this.target = target;
        this.links = links;
        this.faults = faults;
        this.random = simulation.random("chaos");
        this.timetable = again == null ? new FaultSchedule() : again.timetable();
        this.kept = again == null ? null : Set.copyOf(again.kept());
    }

    /** Sets the listener that is notified when faults start and end. */
    public void watch(Watcher newWatcher) {
        watcher = newWatcher;
    }

    /** Returns the schedule of the faults injected so far or, during a replay, the schedule being replayed. */
    public FaultSchedule timetable() {
        return timetable;
    }

    /** Returns the number of faults injected so far, excluding per-message link faults. */
    public int count() {
        return count;
    }

    /** Gives every process a random clock drift and offset. Must be called before the processes are started. */
    public void setClocks() {
        RandomGenerator clocks = simulation.random("clocks");
        double most = faults.clockDrift();
        boolean drifts = stands(Fault.Kind.CLOCK, most > 0, "clocks run up to " + percent(most) + " fast or slow");
        for (int nodeId : target.nodeIds()) {
            double drift = most * (2 * clocks.nextDouble() - 1);
            target.process(nodeId).clock(1 + (drifts ? drift : 0), clocks.nextInt(100_000));
        }
    }

    static String percent(double share) {
        return Math.round(share * 100) + " %";
    }

    public void begin() {
        LinkFaults standingLinks = links;
        for (Fault.Kind kind : LinkFaults.KINDS) {
            if (links.has(kind) && !stands(kind, true, "links: " + links.text(kind))) {
                standingLinks = standingLinks.without(kind);
            }
        }
        target.network().faults(standingLinks);
        target.onDiskFailure(this::diskFailed);
        every(faults.crashMs(), this::kill);
        every(faults.powerCutMs(), this::powerCut);
        every(faults.rollbackMs(), () -> target.rollBack(victim(), random));
        every(faults.pauseMs(), this::pause);
        every(faults.partitionMs(), this::partition);
        every(faults.diskErrorMs(), () -> target.breakDisk(victim(), random));
        every(faults.slowDiskMs(), this::slowDisk);
        every(faults.transferMs(), () -> target.transfer(random));
    }

    /** Stops injecting faults, heals all links, restores disk latencies, and restarts or resumes every process. */
    public void end() {
        over = true;
        target.onDiskFailure(SimProcess::start);
        target.network().faults(LinkFaults.NONE);
        target.network().healAll();
        for (int nodeId : target.nodeIds()) {
            target.diskLatency(nodeId, 0);
            SimProcess process = target.process(nodeId);
            if (!process.up()) {
                process.start();
            } else if (process.paused()) {
                process.resume();
            }
        }
    }

    // --- scheduling ---

    /**
     * Registers a fault that stays active for the rest of the run, and returns true if the caller should apply it.
     * Returns false if the fault is not enabled for this seed or is excluded from the replay.
     */
    public boolean stands(Fault.Kind kind, boolean isDrawn, String text) {
        if (!isDrawn) {
            return false;
        }
        standing++;
        if (kept == null) {
            timetable.standing(kind, text);
        } else if (!kept.contains(standing)) {
            return false;
        }
        watcher.begins(kind);
        tell("fault " + standing + ": " + text);
        return true;
    }

    /**
     * Injects a fault from {@code generator} at random intervals until fault injection stops, and counts each one. Does
     * nothing if {@code meanMs} is 0.
     *
     * @param generator may return null to skip an injection
     */
    public void every(int meanMs, Supplier<Fault> drawn) {
        every(random, meanMs, drawn);
    }

    /**
     * Injects faults at random intervals using a separate random generator, so that the random sequence of the other
     * fault types is not affected.
     */
    public void every(RandomGenerator dice, int meanMs, Supplier<Fault> drawn) {
        if (kept != null) {
            again(timetable.stream(streams++).iterator());
            return;
        }
        List<FaultSchedule.Firing> stream = timetable.stream();
        simulation.repeat(dice, meanMs, () -> over, () -> {
            count++;
            FaultSchedule.Firing firing = new FaultSchedule.Firing(simulation.nowUs(), drawn.get());
            stream.add(firing);
            fire(firing, dice);
        });
    }

    /**
     * Replays a recorded series of faults. An event is scheduled for every recorded time, even if its fault is skipped,
     * so that the order of all simulation events matches the original run.
     */
    private void again(Iterator<FaultSchedule.Firing> stream) {
        if (!stream.hasNext()) {
            return;
        }
        FaultSchedule.Firing firing = stream.next();
        simulation.after(firing.atUs - simulation.nowUs(), () -> {
            if (!over) {
                if (kept.contains(firing.number)) {
                    count++;
                    fire(firing, random);
                }
                again(stream);
            }
        });
    }

    private void fire(FaultSchedule.Firing firing, RandomGenerator dice) {
        Fault fault = firing.fault;
        for (int i = 0; fault != null && i < fault.parts().size(); i++) {
            Runnable end = fault.parts().get(i).deed().doTo(target);
            if (end == null) {
                continue;
            }
            if (kept == null) {
                timetable.done(firing);
            }
            tell("fault " + firing.number + ": " + fault.text());
            if (end == Fault.NO_END) {
                firing.lastsUs[i] = 0;
                continue;
            }
            if (kept == null) {
                firing.lastsUs[i] = fault.parts().get(i).lastsUs().applyAsLong(dice);
            }
            watcher.begins(fault.kind());
            InForce now = new InForce(firing, i, simulation.nowUs());
            if (fault.kind().cutsLinks()) {
                cuts.add(now);
            }
            long lastsUs = firing.lastsUs[i] == FaultSchedule.Firing.NOT_DONE ? SOON_MS * 1000 : firing.lastsUs[i];
            later(lastsUs, () -> {
                end.run();
                if (fault.kind().cutsLinks()) {
                    cuts.forEach(this::ended);
                    cuts.clear();
                } else {
                    ended(now);
                }
            });
        }
    }

    /** A step of a fault that is currently active, and the virtual time at which it started. */
    private record InForce(FaultSchedule.Firing firing, int part, long sinceUs) {}

    private void ended(InForce fault) {
        if (kept == null) {
            fault.firing.lastsUs[fault.part] = Math.max(1, simulation.nowUs() - fault.sinceUs);
        }
        watcher.ends(fault.firing.fault.kind());
        tell("fault " + fault.firing.number + " ends");
    }

    private void tell(String what) {
        simulation.trace().comment(simulation.nowUs(), () -> what);
    }

    /** Schedules a repair action, which is skipped if fault injection has stopped by then. */
    private void later(long us, Runnable repair) {
        simulation.after(us, () -> {
            if (!over) {
                repair.run();
            }
        });
    }

    private void diskFailed(SimProcess process) {
        int nodeId = process.nodeId();
        long downUs;
        if (kept == null) {
            downUs = DOWN_US.applyAsLong(random);
            timetable.restartsUs(nodeId).add(downUs);
        } else {
            Iterator<Long> drawn = restartsUs.computeIfAbsent(
                    nodeId, id -> timetable.restartsUs(id).iterator());
            downUs = drawn.hasNext() ? drawn.next() : SOON_MS * 1000;
        }
        watcher.begins(Fault.Kind.DISK_ERROR);
        later(downUs, () -> {
            start(process);
            watcher.ends(Fault.Kind.DISK_ERROR);
        });
    }

    // --- fault types ---

    /** Returns the node ids in random order. */
    public List<Integer> shuffled() {
        List<Integer> order = new ArrayList<>(target.nodeIds());
        for (int i = order.size() - 1; i > 0; i--) {
            order.set(i, order.set(random.nextInt(i + 1), order.get(i)));
        }
        return order;
    }

    /** Formats the display names of the given nodes as a comma-separated list, sorted by node id. */
    public String names(List<Integer> nodeIds) {
        return nodeIds.stream()
                .sorted()
                .map(nodeId -> target.process(nodeId).name())
                .collect(Collectors.joining(","));
    }

    /**
     * Picks the node that a fault will hit. Half of the time it picks a leader, because faults on leaders are the most
     * disruptive.
     */
    private int victim() {
        int leader = target.leader(random);
        return leader != 0 && random.nextBoolean()
                ? leader
                : 1 + random.nextInt(target.nodeIds().size());
    }

    private static void start(SimProcess process) {
        if (!process.up()) {
            process.start();
        }
    }

    /**
     * Creates a fault step that terminates a process and restarts it after a random downtime.
     *
     * @param terminate terminates the process, or returns false if that is not possible
     */
    public static Fault.Part down(int nodeId, Predicate<Target> ends) {
        return new Fault.Part(on -> ends.test(on) ? () -> start(on.process(nodeId)) : null, DOWN_US);
    }

    private static Fault.Part killed(int nodeId) {
        return down(nodeId, on -> {
            boolean up = on.process(nodeId).up();
            if (up) {
                on.crash(nodeId);
            }
            return up;
        });
    }

    private Fault kill() {
        int nodeId = victim();
        return new Fault(Fault.Kind.KILL, "kill " + names(List.of(nodeId)), List.of(killed(nodeId)));
    }

    private Fault powerCut() {
        List<Fault.Part> parts = target.nodeIds().stream().map(Chaos::killed).toList();
        return new Fault(Fault.Kind.POWER_CUT, "power cut: kill all", parts);
    }

    private Fault pause() {
        int nodeId = victim();
        ToLongFunction<RandomGenerator> lastsUs = Fault.about(SHORT_PAUSE_MS, faults.longMs());
        return Fault.of(Fault.Kind.PAUSE, "pause " + names(List.of(nodeId)), lastsUs, on -> {
            SimProcess process = on.process(nodeId);
            if (!process.runs()) {
                return null;
            }
            process.pause();
            int incarnation = process.incarnation();
            return () -> {
                if (process.paused() && process.incarnation() == incarnation) {
                    process.resume();
                }
            };
        });
    }

    private Fault slowDisk() {
        int nodeId = victim();
        long meanUs = random.nextBoolean() ? SLOW_DISK_US : faults.longMs() * 200L;
        String text = "disk of " + names(List.of(nodeId)) + " slow, a save takes some " + meanUs / 1000 + " ms";
        return Fault.of(Fault.Kind.SLOW_DISK, text, Fault.about(faults.longMs() * 2 / 3), on -> {
            on.diskLatency(nodeId, meanUs);
            return () -> on.diskLatency(nodeId, 0);
        });
    }

    private Fault partition() {
        List<Integer> order = shuffled();
        int split = 1 + random.nextInt(order.size() - 1);
        List<Integer> left = order.subList(0, split);
        List<Integer> right = order.subList(split, order.size());
        String sides = names(left) + " | " + names(right);
        return switch (random.nextInt(5)) {
            case 0 -> cut(Fault.Kind.PARTITION, sides, net -> net.partition(List.of(left, right)));
            case 1 -> {
                List<List<Integer>> parts = List.of(left, bridged(left.get(0), right));
                String bridge = sides + ", " + names(left.subList(0, 1)) + " reaches both";
                yield cut(Fault.Kind.BRIDGE, bridge, net -> net.partition(parts));
            }
            case 2 -> {
                int alone = victim();
                yield cut(Fault.Kind.ISOLATE, names(List.of(alone)), net -> net.isolate(alone));
            }
            case 3 -> oneWay(order.get(0), List.of(order.get(1)));
            default -> oneWay(left.get(0), right);
        };
    }

    private static List<Integer> bridged(int bridge, List<Integer> part) {
        List<Integer> joined = new ArrayList<>(part);
        joined.add(bridge);
        return joined;
    }

    private Fault oneWay(int from, List<Integer> to) {
        String links = names(List.of(from)) + ">" + names(to);
        return cut(Fault.Kind.ONE_WAY, links, net -> to.forEach(each -> net.cut(from, each)));
    }

    private Fault cut(Fault.Kind kind, String what, Consumer<SimNetwork<?>> cut) {
        String verb = kind == Fault.Kind.ONE_WAY ? "cut" : kind.word();
        return Fault.of(kind, verb + " " + what, Fault.about(SHORT_PARTITION_MS, faults.longMs()), on -> {
            cut.accept(on.network());
            return () -> on.network().healAll();
        });
    }
}
