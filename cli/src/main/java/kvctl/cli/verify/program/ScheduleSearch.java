package kvctl.cli.verify.program;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Queue;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import kvctl.cli.verify.harness.CaseLog;
import kvctl.cli.verify.program.ScenarioFailure.Kind;
import org.jspecify.annotations.Nullable;

/**
 * The scenario {@code Search}, which executes random schedules until one reveals a violation or a crash, and then
 * shrinks that schedule. A cluster spends most of its time waiting for timers, so several run concurrently. That loads
 * the machine, so a hang is reported only if it also occurs when its schedule runs alone.
 */
final class ScheduleSearch implements AutoCloseable {
    static final String NAME = "Search";

    private static final int SCHEDULES = 90;

    /** The factor by which {@code --full} multiplies the number of schedules and the time limit. */
    private static final int FULL_FACTOR = 10;

    /** The number of schedules that must finish for the search to count as passed. */
    private static final int MIN_CONCURRENT_SCHEDULES = 15;

    private static final int MIN_SEQUENTIAL_SCHEDULES = 5;

    private static final int CONCURRENT_CLUSTERS = 20;
    private static final int MAX_REPEATED_HANGS = 2;

    /** The time limits for searching and for shrinking, as multiples of the limit for making progress. */
    private static final int SEARCH_PROGRESS_LIMITS = 9;

    private static final int SHRINK_PROGRESS_LIMITS = 3;

    private final GradingOptions options;
    private final ProgramProfile profile;
    private final CaseLog caseLog;
    private final BooleanSupplier stopRequested;
    private final StartThrottle startThrottle = new StartThrottle();
    private final AtomicInteger completedSchedules = new AtomicInteger();
    private final Queue<Schedule> hungSchedules = new ConcurrentLinkedQueue<>();
    private boolean isSequential;
    private boolean isCutShort;

    /** The failure to report: a violation rather than another kind, and then the one with the fewest steps. */
    private volatile @Nullable Failure bestFailure;

    private record Failure(Schedule schedule, ScenarioExecution execution) {
        boolean isViolation() {
            return execution.failure().kind() == Kind.VIOLATION;
        }

        boolean isBetterThan(Failure other) {
            return isViolation() != other.isViolation()
                    ? isViolation()
                    : schedule.steps().size() < other.schedule.steps().size();
        }
    }

    ScheduleSearch(GradingOptions options, ProgramProfile profile, CaseLog caseLog, BooleanSupplier stopRequested) {
        this.options = options;
        this.profile = profile;
        this.caseLog = caseLog;
        this.stopRequested = stopRequested;
    }

    /** Returns the execution that failed, which is valid until {@link #close}, or null if none did. */
    @Nullable
    ScenarioExecution run() throws IOException {
        isSequential = sharesStateBetweenClusters();
        int clusters = isSequential ? 1 : CONCURRENT_CLUSTERS;
        ExecutorService pool = Executors.newFixedThreadPool(clusters);
        try {
            search(pool, clusters);
            if (bestFailure != null) {
                caseLog.logStep(
                        "a schedule of " + bestFailure.schedule().steps().size() + " steps fails; shrink it");
                BooleanSupplier isTimeUp = stopAfter(SHRINK_PROGRESS_LIMITS);
                new BatchShrinker(batch -> findFailing(
                                pool, batch.stream().map(schedule -> () -> schedule), () -> false, isTimeUp))
                        .shrink(bestFailure.schedule());
            }
        } finally {
            pool.shutdown();
        }
        for (int i = 0; i < MAX_REPEATED_HANGS && bestFailure == null && !hungSchedules.isEmpty(); i++) {
            caseLog.logStep("the program hung after a schedule; run that schedule alone");
            if (startThrottle.awaitTurn(stopRequested)) {
                fails(hungSchedules.remove(), stopRequested, /* isAlone= */ true);
            }
        }
        isCutShort = stopRequested.getAsBoolean();
        if (bestFailure == null) {
            return null;
        }
        caseLog.logStep("these " + bestFailure.schedule().steps().size()
                + " steps fail; nodes are paused while they take no part, and other messages are held:");
        bestFailure.execution().steps().forEach(step -> caseLog.logStep("  " + step.text()));
        return bestFailure.execution();
    }

    private void search(ExecutorService pool, int clusters) {
        int factor = options.isFull() ? FULL_FACTOR : 1;
        caseLog.logStep("try " + factor * SCHEDULES + " random schedules, " + clusters + " at a time");
        Stream<Supplier<Schedule>> schedules = Stream.generate(new SplittableRandom(options.seed())::split)
                .limit((long) factor * SCHEDULES)
                .map(random -> () -> ScheduleGenerator.generate(
                        random,
                        options.program().keepsData(),
                        profile.classifier().hasNoOp()));
        // After the time limit, the running schedules may finish, and more are started only to reach the minimum.
        BooleanSupplier isTimeUp = stopAfter(factor * SEARCH_PROGRESS_LIMITS);
        BooleanSupplier isOvertimeUp = stopAfter(2 * factor * SEARCH_PROGRESS_LIMITS);
        findFailing(
                pool,
                schedules,
                () -> isTimeUp.getAsBoolean() && hasEnoughSchedules(),
                () -> bestFailure != null || isOvertimeUp.getAsBoolean());
        caseLog.metrics().recordMax("schedules", completedSchedules.get());
    }

    /** Returns why a search without a failure has no verdict, or null if it passed. */
    @Nullable
    String findSkipReason() {
        return isCutShort || !hasEnoughSchedules() ? "only " + completedSchedules.get() + " schedules finished" : null;
    }

    /** Returns a warning if the search passed with far fewer schedules than planned, or null. */
    @Nullable
    String findWarning() {
        int planned = (options.isFull() ? FULL_FACTOR : 1) * SCHEDULES;
        return bestFailure == null && findSkipReason() == null && 3 * completedSchedules.get() < 2 * planned
                ? "Search finished only " + completedSchedules.get() + " of " + planned
                        + " schedules in time, so it may have missed a bug. Use a less busy machine or --full."
                : null;
    }

    private boolean hasEnoughSchedules() {
        return completedSchedules.get() >= (isSequential ? MIN_SEQUENTIAL_SCHEDULES : MIN_CONCURRENT_SCHEDULES);
    }

    /**
     * Returns whether a new cluster has a key that {@code Startup} wrote. Such a program keeps its data outside of
     * <code>{data}</code>, so concurrent clusters would corrupt each other.
     */
    private boolean sharesStateBetweenClusters() throws IOException {
        AtomicBoolean hasKey = new AtomicBoolean();
        Consumer<ScenarioContext> readFirstKey = context -> {
            context.start(context.nodes());
            ScenarioClient.Attempt read = context.retryUntilSuccess(
                    "read", context.nodes(), node -> context.client().read(node, profile.firstKey()));
            hasKey.set(read.toOperation().value() != null);
        };
        ScenarioExecution.run(options, profile, 3, readFirstKey, stopRequested, step -> {})
                .close();
        return hasKey.get();
    }

    private BooleanSupplier stopAfter(int progressLimits) {
        long startNs = System.nanoTime();
        long limitMs = progressLimits * profile.progressLimitMs(options.patience());
        return () -> stopRequested.getAsBoolean() || (System.nanoTime() - startNs) / 1_000_000 > limitMs;
    }

    /**
     * Executes schedules concurrently, and returns those that failed.
     *
     * @param isClosed whether the schedules that have not started yet are left out
     * @param isCancelled whether the running schedules are abandoned too
     */
    private Set<Schedule> findFailing(
            ExecutorService pool,
            Stream<Supplier<Schedule>> schedules,
            BooleanSupplier isClosed,
            BooleanSupplier isCancelled) {
        Set<Schedule> failing = ConcurrentHashMap.newKeySet();
        BooleanSupplier isLeftOut = () -> isClosed.getAsBoolean() || isCancelled.getAsBoolean();
        CompletableFuture<?>[] executions = schedules
                .map(supplier -> CompletableFuture.runAsync(
                        () -> {
                            Schedule schedule = isLeftOut.getAsBoolean() ? null : supplier.get();
                            if (schedule != null
                                    && startThrottle.awaitTurn(isLeftOut)
                                    && fails(schedule, isCancelled, /* isAlone= */ false)) {
                                failing.add(schedule);
                            }
                        },
                        pool))
                .toArray(CompletableFuture<?>[]::new);
        try {
            CompletableFuture.allOf(executions).join();
        } catch (CompletionException e) {
            throw e.getCause() instanceof RuntimeException cause ? cause : e;
        }
        return failing;
    }

    /** Executes a schedule whose turn to start has come. */
    private boolean fails(Schedule schedule, BooleanSupplier isCancelled, boolean isAlone) {
        AtomicBoolean hasStarted = new AtomicBoolean();
        Consumer<ScenarioContext> body = context -> {
            ScheduleExecutor executor = new ScheduleExecutor(context);
            executor.start();
            hasStarted.set(true);
            startThrottle.finishStart();
            executor.run(schedule);
        };
        try {
            ScenarioExecution execution =
                    ScenarioExecution.run(options, profile, schedule.nodeCount(), body, isCancelled, step -> {});
            ScenarioFailure failure = execution.failure();
            if (failure != null && failure.kind() == Kind.HANG && !isAlone) {
                hungSchedules.add(schedule);
            } else if (failure != null) {
                return recordFailure(new Failure(schedule, execution));
            } else if (execution.skipReason() == null) {
                completedSchedules.incrementAndGet();
            }
            execution.close();
            return false;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } finally {
            if (!hasStarted.get()) {
                startThrottle.finishStart();
            }
        }
    }

    /** Keeps the better of a failure and the best one so far, and returns whether it is as serious as that one. */
    private synchronized boolean recordFailure(Failure failure) throws IOException {
        Failure discarded = failure;
        if (bestFailure == null || failure.isBetterThan(bestFailure)) {
            discarded = bestFailure;
            bestFailure = failure;
        }
        if (discarded != null) {
            discarded.execution().close();
        }
        return failure.isViolation() == bestFailure.isViolation();
    }

    @Override
    public void close() throws IOException {
        if (bestFailure != null) {
            bestFailure.execution().close();
        }
    }
}
