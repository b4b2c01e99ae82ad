package kvctl.lab.check;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import kvctl.lab.workload.SystemUnderTest;
import kvctl.ops.SignalDispatcher;
import kvctl.text.ExitCode;
import kvctl.text.Suggestion;
import kvctl.text.Text;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/**
 * A fault injector, named after Jepsen's nemesis. It executes a {@link NemesisSchedule} on a dedicated thread by calling the
 * operations behind kvctl's commands. It always removes all faults when it finishes, even if it is stopped early.
 */
public final class Nemesis implements AutoCloseable {
    private static final long READINESS_POLL_INTERVAL_MS = 50;
    private static final long MAX_READINESS_WAIT_MS = 10_000;
    private static final long RETRY_INTERVAL_MS = 250;
    private static final long MAX_RETRY_TIME_MS = 5_000;

    /** Influences and observes the faults. All methods are called on the nemesis thread. */
    interface Listener {
        Listener NONE = new Listener() {};

        /** Returns false to postpone the next fault, and with it the rest of the schedule, for up to ten seconds. */
        default boolean isReadyForFault() {
            return true;
        }

        /** Returns true to shift the schedule by the time that an injection takes, which would shorten the fault. */
        default boolean needsFullDuration() {
            return false;
        }

        /** Returns the action that injects the fault. */
        default NemesisAction beforeInjection(NemesisSchedule.ScheduledFault fault) {
            return fault.action();
        }

        default void onInjectionFailed(NemesisSchedule.ScheduledFault fault, String command, UserException problem) {}

        /** Called while an injected fault is still active, just before it is removed. */
        default void beforeHealing(NemesisSchedule.ScheduledFault fault, long injectedNs) {}
    }

    private final NemesisSchedule schedule;
    private final Listener listener;
    private final SystemUnderTest cluster;
    private final Consumer<String> logger;
    private final CountDownLatch stopRequested = new CountDownLatch(1);
    private final Thread thread;
    private final SignalDispatcher.Registration healOnSignal;
    private final Set<NemesisSchedule.FaultType> injectedTypes = ConcurrentHashMap.newKeySet();
    private final Set<NemesisSchedule.FaultType> completedTypes = ConcurrentHashMap.newKeySet();
    private final Map<NemesisSchedule.FaultType, Text> lastErrors = new ConcurrentHashMap<>();
    private long startNs;
    private volatile boolean healed;
    private int injectedFaultCount;
    private @Nullable String failure;

    public Nemesis(NemesisSchedule schedule, SystemUnderTest cluster, Consumer<String> logger) {
        this(schedule, cluster, logger, Listener.NONE);
    }

    /**
     * Starts the thread that injects the scheduled faults.
     *
     * @param cluster the cluster, whose session only the nemesis thread may use
     * @param logger receives a human-readable line for each fault command
     */
    Nemesis(NemesisSchedule schedule, SystemUnderTest cluster, Consumer<String> logger, Listener listener) {
        this.schedule = schedule;
        this.listener = listener;
        this.cluster = cluster;
        this.logger = logger;
        this.startNs = System.nanoTime();
        this.thread = new Thread(this::run, "kvctl-nemesis");
        thread.setDaemon(true);
        this.healOnSignal = SignalDispatcher.on(SignalDispatcher.Event.TERMINATE, this::close);
        thread.start();
    }

    private void run() {
        try {
            do {
                NemesisSchedule.ScheduledFault previous = null;
                for (NemesisSchedule.ScheduledFault fault : schedule.faults()) {
                    if (sleepUntilTimeOrStop(fault.atMs())
                            || !fault.directlyFollows(previous) && postponeUntilReadyOrStop(fault)) {
                        return;
                    }
                    injectWithRetries(fault);
                    previous = fault;
                }
                startNs += TimeUnit.MILLISECONDS.toNanos(schedule.periodMs());
            } while (schedule.periodMs() > 0 && !sleepUntilTimeOrStop(0));
        } catch (RuntimeException e) {
            failure = e.toString();
        } finally {
            healAll();
            healOnSignal.close();
        }
    }

    /** Shifts the schedule until the listener is ready for the fault. Returns true if the nemesis was stopped. */
    private boolean postponeUntilReadyOrStop(NemesisSchedule.ScheduledFault fault) {
        for (long ms = 0; ms < MAX_READINESS_WAIT_MS && !listener.isReadyForFault(); ms += READINESS_POLL_INTERVAL_MS) {
            startNs += TimeUnit.MILLISECONDS.toNanos(READINESS_POLL_INTERVAL_MS);
            if (sleepUntilTimeOrStop(fault.atMs())) {
                return true;
            }
        }
        return false;
    }

    /**
     * Runs a fault. Until its type has run once, a failed action is repeated and postpones the schedule, because the
     * cluster may still be recovering from the previous fault.
     */
    private void injectWithRetries(NemesisSchedule.ScheduledFault fault) {
        long deadlineNs = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(MAX_RETRY_TIME_MS);
        while (injectAndHeal(fault) && !completedTypes.contains(fault.kind()) && System.nanoTime() - deadlineNs < 0) {
            startNs = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(RETRY_INTERVAL_MS - fault.atMs());
            if (sleepUntilTimeOrStop(fault.atMs())) {
                return;
            }
        }
    }

    /** Injects a fault and removes it when its time is up. Returns true if it failed, and a retry may succeed. */
    private boolean injectAndHeal(NemesisSchedule.ScheduledFault fault) {
        NemesisAction action = listener.beforeInjection(fault).adaptTo(cluster);
        String command = action.commandLine();
        long faultId = cluster.faultLog().recordStart(action.kind(), command, System.nanoTime());
        boolean injected = false;
        try {
            UserException problem = attempt(action);
            long injectedNs = System.nanoTime();
            injected = problem == null;
            if (injected) {
                injectedTypes.add(fault.kind());
                logger.accept(command);
                countInjection();
            } else {
                logger.accept(command + "   (exit code " + problem.code().code() + ")");
                lastErrors.put(fault.kind(), Text.of("'", command, "' failed: ", describe(problem)));
                listener.onInjectionFailed(fault, command, problem);
                if (problem.code() != ExitCode.CONFLICT) {
                    // Skip a fault that failed. A conflict, for example with a configuration change in progress, does
                    // not count as a failure.
                    return problem.code() != ExitCode.USAGE;
                }
            }
            if (listener.needsFullDuration()) {
                startNs = injectedNs - TimeUnit.MILLISECONDS.toNanos(fault.atMs());
            }
            sleepUntilTimeOrStop(fault.healAtMs());
            if (injected) {
                listener.beforeHealing(fault, injectedNs);
            }
            if (action.repair() != null) {
                attempt(action.repair());
            }
            return false;
        } finally {
            if (injected) {
                completedTypes.add(fault.kind());
                cluster.faultLog().recordEnd(faultId, System.nanoTime());
            } else {
                cluster.faultLog().discard(faultId);
            }
        }
    }

    private void healAll() {
        // Only the result of heal counts, because resume and start always fail on a cluster that is not local.
        attempt(NemesisAction.RESUME_ALL);
        boolean isHealed = attempt(NemesisAction.HEAL) == null;
        attempt(NemesisAction.START_ALL);
        healed = isHealed;
    }

    /** Runs an action, and returns why it failed or null if it succeeded. No failure may prevent the repairs. */
    private @Nullable UserException attempt(NemesisAction action) {
        try {
            action.run(cluster);
            return null;
        } catch (RuntimeException e) {
            return cluster.session().explain(e);
        }
    }

    /** Returns the message and the hint of a problem as one line. */
    static Text describe(UserException problem) {
        Text hint = problem.hintText() == null ? Text.EMPTY : Text.of(" hint: ", problem.hintText());
        return Text.of(problem.messageText(), hint).mapProse(prose -> prose.replace('\n', ' '));
    }

    /**
     * Waits until {@code ms} milliseconds after the start of the schedule.
     *
     * @return true if the nemesis was stopped or interrupted before that time
     */
    private boolean sleepUntilTimeOrStop(long ms) {
        try {
            long remainingNs = startNs + ms * 1_000_000 - System.nanoTime();
            return stopRequested.await(Math.max(0, remainingNs), TimeUnit.NANOSECONDS);
        } catch (InterruptedException e) {
            return true;
        }
    }

    private synchronized void countInjection() {
        injectedFaultCount++;
    }

    /** Returns whether a fault of the type has been injected, and its time is up. */
    boolean hasRun(NemesisSchedule.FaultType type) {
        return completedTypes.contains(type);
    }

    boolean hasRunEveryType() {
        return completedTypes.containsAll(schedule.requestedTypes());
    }

    /** Returns which of the requested fault types have not run and what to do about it, or null if all have run. */
    @Nullable
    public Text describeOmittedTypes() {
        return describeOmittedTypes("run longer or without --for, or request fewer faults");
    }

    /** Returns the same description, with the caller's advice for a run that was too short. */
    @Nullable
    public Text describeOmittedTypes(String advice) {
        List<NemesisSchedule.FaultType> omitted = schedule.requestedTypes().stream()
                .filter(type -> !injectedTypes.contains(type))
                .toList();
        if (omitted.isEmpty()) {
            return null;
        }
        return Text.of(
                "these requested faults never ran: ",
                omitted.stream().map(NemesisSchedule.FaultType::optionName).collect(Collectors.joining(", ")),
                "; ",
                omitted.stream()
                        .filter(lastErrors::containsKey)
                        .map(lastErrors::get)
                        .findFirst()
                        .orElse(Text.of(advice)));
    }

    /** Returns the number of faults injected so far. */
    public synchronized int injectedFaultCount() {
        return injectedFaultCount;
    }

    /** Returns a line that says how many faults were injected and whether all of them have been removed. */
    public Text formatSummary() {
        Text injected = Text.of(injectedFaultCount(), " faults injected, ");
        return healed
                ? injected.append("all healed")
                : injected.append("but some may still be active. To remove them: ", Suggestion.of("mend"));
    }

    /**
     * Stops the nemesis and waits up to two minutes until all faults have been removed.
     *
     * @throws IllegalStateException if the nemesis thread failed with an exception
     */
    @Override
    public void close() {
        stop(TimeUnit.MINUTES.toMillis(2));
    }

    /** Stops the nemesis like {@link #close}, waiting at most {@code timeoutMs} for the faults to be removed. */
    void stop(long timeoutMs) {
        stopRequested.countDown();
        try {
            thread.join(timeoutMs);
        } catch (InterruptedException e) {
            throw new UserException(
                    ExitCode.INTERRUPTED,
                    "Interrupted while removing the faults: some faults may still be active.",
                    Suggestion.of("mend"),
                    e);
        }
        if (failure != null) {
            throw new IllegalStateException("the nemesis failed: " + failure);
        }
    }
}
