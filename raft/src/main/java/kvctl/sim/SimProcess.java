package kvctl.sim;

import java.util.ArrayDeque;
import java.util.function.LongConsumer;

/**
 * The base class for a simulated process with an event loop. A process can start, terminate and pause. It handles
 * inputs in batches, and waits for its disk and for its next deadline. Its clock has an arbitrary offset and may run
 * fast or slow.
 */
public abstract class SimProcess {
    /** The maximum number of inputs handled in one iteration before timers are checked (HAZARDS C9). */
    private static final int INBOX_BATCH = 256;
    /** The capacity of the inbox. Further messages are dropped, as they would be by a full socket buffer. */
    private static final int INBOX_MAX = 4_096;

    private static final long TURN_US = 20;

    private enum Phase {
        /** The process is not running. */
        DOWN,
        /** The event loop is waiting for input or for its next deadline. */
        IDLE,
        /** The event loop is in the middle of an iteration, waiting for the disk. */
        IN_TURN
    }

    private final Simulation simulation;
    private final int nodeId;
    private final String name;
    private final ArrayDeque<LongConsumer> inbox = new ArrayDeque<>();

    /** Background tasks that became due while the process was paused. */
    private final ArrayDeque<Runnable> overdue = new ArrayDeque<>();

    private Phase phase = Phase.DOWN;
    private boolean paused;
    /** The rest of an iteration whose disk write completed while the process was paused; null if there is none. */
    private Runnable due;

    private int incarnation;
    /** The virtual time of the next iteration. Wake-ups that were scheduled for a later time are ignored. */
    private long wakeAtUs = Long.MAX_VALUE;

    private boolean clockStoodStill;
    private double clockRate = 1;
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
    protected abstract void turn();

    public final int nodeId() {
        return nodeId;
    }

    /** Returns the display name used in traces and reports. */
    public final String name() {
        return name;
    }

    public final boolean up() {
        return phase != Phase.DOWN;
    }

    public final boolean paused() {
        return paused;
    }

    /** Returns true if the process is up and not paused. */
    public final boolean runs() {
        return up() && !paused;
    }

    /** Returns the number of times the process has been started. */
    public final int incarnation() {
        return incarnation;
    }

    // --- clock ---

    /**
     * Makes the process's clock run {@code rate} times as fast as virtual time, with the given offset. The clock
     * changes immediately, but a wake-up that is already scheduled is not moved.
     */
    public final void clock(double rate, long offsetMs) {
        long beforeMs = nowMs();
        clockRate = rate;
        clockOffsetMs = offsetMs;
        clockStoodStill |= nowMs() < beforeMs;
    }

    /** Moves the process's clock forward and wakes the event loop, so that expired timers fire. */
    public final void jump(long ms) {
        clockOffsetMs += ms;
        wake();
    }

    /**
     * Returns true if the clock was ever set back, which simulates time passing while the clock is stopped. The data
     * ages that the process reports cannot be checked after that (HAZARDS C7).
     */
    final boolean clockStoodStill() {
        return clockStoodStill;
    }

    public final long nowMs() {
        return clockOffsetMs + (long) (simulation.nowUs() * clockRate / 1000);
    }

    private long simulatedUs(long ms) {
        return (long) StrictMath.ceil((ms - clockOffsetMs) * 1000 / clockRate);
    }

    // --- lifecycle ---

    protected final void begin() {
        phase = Phase.IDLE;
        paused = false;
        incarnation++;
    }

    /** Completes the startup of the process and schedules its first event-loop iteration. */
    protected final void begun() {
        note("start", 1);
        wake();
    }

    /** Terminates the process and discards its queued work. Only its disk survives. */
    protected final void end(String what) {
        phase = Phase.DOWN;
        paused = false;
        due = null;
        inbox.clear();
        overdue.clear();
        wakeAtUs = Long.MAX_VALUE;
        note(what, 2);
    }

    /** Pauses the process. Incoming messages are queued until it resumes. */
    public final void pause() {
        paused = true;
        note("pause", 3);
    }

    public final void resume() {
        paused = false;
        note("resume", 4);
        while (!overdue.isEmpty()) {
            overdue.remove().run();
        }
        if (due != null) {
            Runnable rest = due;
            due = null;
            rest.run();
        } else {
            wake();
        }
    }

    private void note(String what, int code) {
        simulation.trace().note(simulation.nowUs(), nodeId, code, () -> name + " " + what);
    }

    /**
     * Runs a task outside the event loop, as another thread would, after {@code delayMs} on the process's clock. The
     * task is deferred while the process is paused, and dropped if the process has terminated.
     */
    protected final void beside(long ms, Runnable task) {
        int started = incarnation;
        simulation.after(simulatedUs(nowMs() + ms) - simulation.nowUs(), () -> {
            if (started == incarnation && paused) {
                overdue.add(task);
            } else if (started == incarnation && up()) {
                task.run();
            }
        });
    }

    // --- event loop ---

    /** Returns true if the inbox is full, in which case incoming messages should be dropped. */
    protected final boolean isFull() {
        return inbox.size() >= INBOX_MAX;
    }

    /**
     * Queues a task for the next event-loop iteration, which passes it the process's current time. The task is dropped
     * if the process is down.
     */
    protected final void input(LongConsumer input) {
        if (up()) {
            inbox.add(input);
            wake(simulation.nowUs() + TURN_US);
        }
    }

    private void wake() {
        wake(simulation.nowUs());
    }

    private void wake(long atUs) {
        if (phase != Phase.IDLE || atUs >= wakeAtUs) {
            return;
        }
        wakeAtUs = atUs;
        int started = incarnation;
        simulation.after(atUs - simulation.nowUs(), () -> {
            if (started == incarnation && wakeAtUs == atUs && phase == Phase.IDLE) {
                wakeAtUs = Long.MAX_VALUE;
                if (!paused) {
                    turn();
                }
            }
        });
    }

    protected final void takeInputs(long nowMs) {
        for (int i = 0; i < INBOX_BATCH && !inbox.isEmpty(); i++) {
            inbox.remove().accept(nowMs);
        }
    }

    /**
     * Suspends the current event-loop iteration until a disk write completes.
     *
     * @param onDiskReady runs when the write completes, even if the process is paused
     * @param continuation the rest of the iteration; if the process is paused, it runs when the process resumes
     */
    protected final void await(long diskUs, Runnable ready, Runnable rest) {
        phase = Phase.IN_TURN;
        int started = incarnation;
        simulation.after(diskUs, () -> {
            if (started == incarnation && up()) {
                ready.run();
                if (paused) {
                    due = rest;
                } else {
                    rest.run();
                }
            }
        });
    }

    /** Marks the event loop as idle, so that new inputs can trigger the next iteration. */
    protected final void turnEnds() {
        phase = Phase.IDLE;
    }

    /**
     * Schedules the next event-loop iteration for {@code dueMs} on the process's clock, or for the next input if that
     * comes first.
     */
    protected final void sleepUntil(long dueMs) {
        long soonUs = simulation.nowUs() + TURN_US;
        wake(inbox.isEmpty() ? Math.max(soonUs, simulatedUs(dueMs)) : soonUs);
    }
}
