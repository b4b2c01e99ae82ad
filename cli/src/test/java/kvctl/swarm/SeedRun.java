package kvctl.swarm;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The run of one seed on a cluster of its own. It has two steps: {@link #runLoad} needs the whole machine, whereas
 * {@link #finish} mostly waits and may overlap with the load of another seed.
 */
final class SeedRun {
    private static final Duration LOAD_TIME = Duration.ofSeconds(9);

    /** The time that a phase gets even if the earlier phases took longer than planned. */
    private static final Duration MIN_PHASE_TIME = Duration.ofSeconds(2);

    /** The time for which the busy key and the writes with idempotency keys may go on after the last phase. */
    private static final Duration AGEING_TIME = Duration.ofSeconds(20);

    private final SwarmOptions options;
    private final Scenario scenario;
    private final SwarmCluster cluster;
    private final Violations violations = new Violations();
    private final NodeMonitor monitor;
    private final DiskChecker disk;
    private final List<String> results = new ArrayList<>();
    private final List<String> summary = new ArrayList<>();

    /** The live data after the load, or null if the load did not get far enough to measure it. */
    private FinalState.@Nullable LiveData liveData;

    private long writtenBytes;

    SeedRun(long seed, Path home, SwarmOptions options) throws IOException {
        this.options = options;
        this.scenario = ScenarioGenerator.generate(seed);
        this.cluster = new SwarmCluster(scenario.layout(), home, options.executable());
        this.monitor = new NodeMonitor(cluster, violations, !options.hasOtherExecutable());
        this.disk = new DiskChecker(cluster, violations);
    }

    /** Starts the cluster, runs the fleet and the phases, and checks the data and the memory of the nodes. */
    void runLoad() throws InterruptedException {
        long startNs = System.nanoTime();
        RunContext context = new RunContext(scenario, cluster, new Model(violations), violations, new FaultTimeline());
        SplittableRandom random = new SplittableRandom(scenario.seed()).split();
        try {
            cluster.start();
            results.add("startup: " + TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNs) + " ms");
            monitor.start();
            try (FleetRunner fleet = new FleetRunner(context, random.split())) {
                runStages(context, fleet, random);
                if (!scenario.fleet().equals(Fleet.NONE)) {
                    results.add("result of the fleet: " + fleet.describe());
                }
            } finally {
                monitor.stop();
            }
        } catch (IOException | RuntimeException e) {
            violations.addException(e);
        }
        writtenBytes = context.model().writtenBytes();
        summary.add(0, TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - startNs) + " s");
    }

    private void runStages(RunContext context, FleetRunner fleet, SplittableRandom random) throws IOException {
        violations.setStage("fleet before the load");
        fleet.connectBeforeLoad();
        if (context.isAborted() || violations.contains(Property.CAPACITY) || violations.contains(Property.WATCH)) {
            return;
        }
        try (Probe probe = new Probe(context);
                ShortJobs jobs = new ShortJobs(context);
                BusyKey busyKey = new BusyKey(context);
                IdempotentWriter idempotentWriter = new IdempotentWriter(context)) {
            probe.start();
            jobs.start();
            fleet.startChanges();
            runPhases(context, random, () -> {
                busyKey.start();
                idempotentWriter.start();
            });
            violations.setStage("after the phases");
            long deadlineNs = System.nanoTime() + AGEING_TIME.toNanos();
            if (scenario.jobs().count() > 0) {
                results.add("result of the jobs: " + jobs.finish());
            }
            if (scenario.busyPeriods().count() > 0) {
                results.add("result of the busy key: " + busyKey.finish(deadlineNs));
            }
            if (scenario.idempotentWrites().count() > 0) {
                results.add("result of the idempotency keys: " + idempotentWriter.finish(deadlineNs));
            }
            fleet.finishChanges();
            verifyAndDelete(context, random, idempotentWriter.sessionBytes());
            summary.add("longest probe " + probe.longestWaitMs() + " ms");
        }
        if (!context.isAborted()) {
            monitor.allowElections();
            violations.setStage("fleet after the load");
            fleet.connectAfterLoad();
            violations.setStage("full collection");
            summary.add(new HeapChecker(context).check());
        }
    }

    /** Runs the phases. The additional load starts after a preload, which would otherwise store too few values in time. */
    private void runPhases(RunContext context, SplittableRandom random, Runnable startAdditionalLoad) {
        BackgroundRunner background = new BackgroundRunner(context);
        long endNs = System.nanoTime() + LOAD_TIME.toNanos();
        List<Phase> phases = scenario.phases();
        try {
            for (int i = 0; i < phases.size() && !context.isAborted(); i++) {
                disk.recordPhaseStart(context.model());
                if (i == (phases.get(0).isPreload() ? 1 : 0)) {
                    startAdditionalLoad.run();
                }
                if (i == scenario.backgroundPhase()) {
                    if (scenario.background().isDisruptive()) {
                        monitor.allowElections();
                    }
                    background.start();
                }
                violations.setStage("phase " + (i + 1));
                String result = new PhaseRunner(context, phases.get(i), random).run(phaseTime(i, endNs));
                results.add("result of phase " + (i + 1) + ": " + result);
            }
        } finally {
            background.finish();
        }
    }

    /** Divides the remaining time evenly, except that a preload leaves only the minimum for each later phase. */
    private Duration phaseTime(int index, long endNs) {
        long remainingNs = endNs - System.nanoTime();
        int laterPhases = scenario.phases().size() - index - 1;
        long shareNs = scenario.phases().get(index).isPreload()
                ? remainingNs - laterPhases * MIN_PHASE_TIME.toNanos()
                : remainingNs / (laterPhases + 1);
        return Duration.ofNanos(Math.max(MIN_PHASE_TIME.toNanos(), shareNs));
    }

    private void verifyAndDelete(RunContext context, SplittableRandom random, long sessionBytes) {
        monitor.checkAllNodes();
        violations.setStage("final scan");
        FinalState state = new FinalState(context);
        if (context.isAborted() || !state.verify()) {
            return;
        }
        violations.setStage("cleanup");
        if (scenario.deletedPercent() == 0 || (state.deleteKeys(random) && !context.isAborted() && state.verify())) {
            liveData = state.liveData(sessionBytes);
        }
    }

    /** Checks the disks of the idle nodes, and destroys the cluster. */
    void finish() throws IOException {
        violations.setStage("idle");
        try {
            if (liveData == null || cluster.hasNodeExited()) {
                summary.add("ended early, disks not checked");
            } else {
                if (!scenario.layout().isInMemory()) {
                    summary.add(disk.awaitIdle(liveData, options.idleTimeout()));
                    boolean migrates = scenario.background() == BackgroundOperation.JOIN
                            || scenario.background() == BackgroundOperation.LEAVE;
                    summary.add(disk.checkWriteAmplification(writtenBytes, migrates ? scenario.backgroundPhase() : -1));
                }
                monitor.checkAllNodes();
            }
            monitor.checkLogs();
        } finally {
            cluster.destroy();
        }
    }

    boolean hasPassed() {
        return violations.properties().isEmpty();
    }

    /** Returns one line, which for a failure is followed by everything that is needed to understand and repeat it. */
    String report() {
        String headline = "seed " + scenario.seed() + ": " + (hasPassed() ? "ok" : "FAILED " + violations.properties())
                + " (" + String.join("; ", summary) + ")\n";
        if (hasPassed() && !options.isVerbose()) {
            return headline;
        }
        return headline
                + scenario.describe()
                + results.stream().map(line -> "  " + line + "\n").collect(Collectors.joining())
                + violations.describe()
                + cluster.describeLogs()
                + "  repeat: " + options.repeatCommand(scenario.seed()) + "\n";
    }
}
