package kvctl.sim;

import java.util.ArrayDeque;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The base class for a simulated process with an event loop. A process can start, terminate and pause. It handles
 * inputs in batches, and waits for its disk and for its next deadline. Its clock has an arbitrary offset and may run
 * fast or slow.
 */
public abstract class SimProcess {
    /** The maximum number of inputs handled in one iteration before timers are checked (HAZARDS C9). */
    private static final int MAX_INPUTS_PER_ITERATION = 256;
    /** The capacity of the inbox. Further messages are dropped, as they would be by a full socket buffer. */
    private static final int MAX_INBOX_SIZE = 4_096;

    private static final long ITERATION_DELAY_US = 20;

    private enum Phase {
        /** The process is not running. */
        DOWN,
        /** The event loop is waiting for input or for its next deadline. */
        IDLE,
        /** The event loop is in the middle of an iteration, waiting for the disk. */
        AWAITING_DISK
    }

    private final Simulation simulation;
    private final int nodeId;
    private final String name;
    private final ArrayDeque<LongConsumer> inbox = new ArrayDeque<>();

    /** Background tasks that became due while the process was paused. */
    private final ArrayDeque<Runnable> deferredTasks = new ArrayDeque<>();

    private Phase phase = Phase.DOWN;
    private boolean paused;
    /**
     * The remaining work of an event-loop iteration whose disk write completed while the process was paused; null if
     * there is none.
     */
    private @Nullable Runnable deferredContinuation;

    private int incarnation;
    /** The virtual time of the next iteration. Wake-ups that were scheduled for a later time are ignored. */
    private long wakeAtUs = Long.MAX_VALUE;

    private boolean clockWasSetBack;
    private double clockRate = 1;
    private long clockResolutionUs = 1;
    private long clockOffsetMs;

    /**
     * Creates a process that is initially down.
     *
     * @param name the display name used in traces and reports
     */
    protected SimProcess(Simulation simulation, int nodeId, String name) {
        this.simulation = simulation;
        this.nodeId = nodeId;
        this.name = name;
    }

    /**
     * Starts the process from the state on its disk. Implementations call {@link #beginStartup}, create their
     * components, and then call {@link #finishStartup}.
     */
    public abstract void start();

    /**
     * Runs one event-loop iteration. Implementations call {@link #processInputs}, then {@link #awaitDisk} any number of
     * times, then {@link #markIdle} and {@link #sleepUntil}.
     */
    protected abstract void runIteration();

    public final int nodeId() {
        return nodeId;
    }

    /** Returns the display name used in traces and reports. */
    public final String name() {
        return name;
    }

    public final boolean isUp() {
        return phase != Phase.DOWN;
    }

    public final boolean isPaused() {
        return paused;
    }

    /** Returns true if the process is up and not paused. */
    public final boolean isUpAndNotPaused() {
        return isUp() && !paused;
    }

    /** Returns the number of times the process has been started. */
    public final int startCount() {
        return incarnation;
    }

    // --- clock ---

    /**
     * Makes the process's clock run {@code rate} times as fast as virtual time, with the given offset. The clock
     * changes immediately, but a wake-up that is already scheduled is not moved.
     */
    public final void setClock(double rate, long offsetMs) {
        long beforeMs = nowMs();
        clockRate = rate;
        clockOffsetMs = offsetMs;
        clockWasSetBack |= nowMs() < beforeMs;
    }

    /** Makes the clock advance, and timers fire, only in steps of the given length. */
    public final void setClockResolution(long us) {
        clockResolutionUs = us;
    }

    /** Moves the process's clock forward and wakes the event loop, so that expired timers fire. */
    public final void advanceClock(long ms) {
        clockOffsetMs += ms;
        scheduleWakeUp();
    }

    /**
     * Returns true if the clock was ever set back, which simulates time passing while the clock is stopped. After that,
     * the staleness that the process reports for its local reads cannot be checked (HAZARDS C7).
     */
    final boolean clockWasSetBack() {
        return clockWasSetBack;
    }

    public final long nowMs() {
        return clockOffsetMs
                + (long) ((simulation.nowUs() - simulation.nowUs() % clockResolutionUs) * clockRate / 1000);
    }

    private long toVirtualTimeUs(long ms) {
        long exactUs = (long) StrictMath.ceil((ms - clockOffsetMs) * 1000 / clockRate);
        // A deadline that is never reached must not overflow.
        return Math.max(exactUs, exactUs + Math.floorMod(-exactUs, clockResolutionUs));
    }

    // --- lifecycle ---

    protected final void beginStartup() {
        phase = Phase.IDLE;
        paused = false;
        incarnation++;
    }

    /** Completes the startup of the process and schedules its first event-loop iteration. */
    protected final void finishStartup() {
        traceEvent("start", 1);
        scheduleWakeUp();
    }

    /** Terminates the process and discards its queued work. Only its disk survives. */
    protected final void terminate(String description) {
        phase = Phase.DOWN;
        paused = false;
        deferredContinuation = null;
        inbox.clear();
        deferredTasks.clear();
        wakeAtUs = Long.MAX_VALUE;
        traceEvent(description, 2);
    }

    /** Pauses the process. Incoming messages are queued until it resumes. */
    public final void pause() {
        paused = true;
        traceEvent("pause", 3);
    }

    public final void resume() {
        paused = false;
        traceEvent("resume", 4);
        while (!deferredTasks.isEmpty()) {
            deferredTasks.remove().run();
        }
        if (deferredContinuation != null) {
            Runnable continuation = deferredContinuation;
            deferredContinuation = null;
            continuation.run();
        } else {
            scheduleWakeUp();
        }
    }

    private void traceEvent(String description, int code) {
        simulation.trace().addEvent(simulation.nowUs(), nodeId, code, () -> name + " " + description);
    }

    /**
     * Runs a task outside the event loop, as another thread would, after {@code delayMs} on the process's clock. The
     * task is deferred while the process is paused, and dropped if the process has terminated.
     */
    protected final void scheduleBackgroundTask(long delayMs, Runnable task) {
        int expectedIncarnation = incarnation;
        simulation.schedule(toVirtualTimeUs(nowMs() + delayMs) - simulation.nowUs(), () -> {
            if (expectedIncarnation == incarnation && paused) {
                deferredTasks.add(task);
            } else if (expectedIncarnation == incarnation && isUp()) {
                task.run();
            }
        });
    }

    // --- event loop ---

    /** Returns true if the inbox is full, in which case incoming messages should be dropped. */
    protected final boolean isInboxFull() {
        return inbox.size() >= MAX_INBOX_SIZE;
    }

    /**
     * Queues a task for the next event-loop iteration, which passes it the process's current time. The task is dropped
     * if the process is down.
     */
    protected final void enqueueInput(LongConsumer input) {
        if (isUp()) {
            inbox.add(input);
            wakeForInput();
        }
    }

    /** Schedules an iteration for input that has just been queued, unless one is already in progress. */
    protected final void wakeForInput() {
        scheduleWakeUp(simulation.nowUs() + ITERATION_DELAY_US);
    }

    private void scheduleWakeUp() {
        scheduleWakeUp(simulation.nowUs());
    }

    private void scheduleWakeUp(long atUs) {
        if (phase != Phase.IDLE || atUs >= wakeAtUs) {
            return;
        }
        wakeAtUs = atUs;
        int expectedIncarnation = incarnation;
        simulation.schedule(atUs - simulation.nowUs(), () -> {
            if (expectedIncarnation == incarnation && wakeAtUs == atUs && phase == Phase.IDLE) {
                wakeAtUs = Long.MAX_VALUE;
                if (!paused) {
                    runIteration();
                }
            }
        });
    }

    protected final void processInputs(long nowMs) {
        for (int i = 0; i < MAX_INPUTS_PER_ITERATION && !inbox.isEmpty(); i++) {
            inbox.remove().accept(nowMs);
        }
    }

    /**
     * Suspends the current event-loop iteration until a disk write completes.
     *
     * @param onDiskReady runs when the write completes, even if the process is paused
     * @param continuation the rest of the iteration; if the process is paused, it runs when the process resumes
     */
    protected final void awaitDisk(long diskUs, Runnable onDiskReady, Runnable continuation) {
        phase = Phase.AWAITING_DISK;
        int expectedIncarnation = incarnation;
        simulation.schedule(diskUs, () -> {
            if (expectedIncarnation == incarnation && isUp()) {
                onDiskReady.run();
                if (paused) {
                    deferredContinuation = continuation;
                } else {
                    continuation.run();
                }
            }
        });
    }

    /** Marks the event loop as idle, so that new inputs can trigger the next iteration. */
    protected final void markIdle() {
        phase = Phase.IDLE;
    }

    /**
     * Schedules the next event-loop iteration for {@code dueMs} on the process's clock, or for the next input if that
     * comes first.
     */
    protected final void sleepUntil(long dueMs) {
        long soonUs = simulation.nowUs() + ITERATION_DELAY_US;
        scheduleWakeUp(inbox.isEmpty() ? Math.max(soonUs, toVirtualTimeUs(dueMs)) : soonUs);
    }
}
