package kvctl.sim;

import java.util.function.BooleanSupplier;
import java.util.random.RandomGenerator;

/**
 * A deterministic discrete-event simulation: a virtual clock and a single queue of pending events, ordered by time and
 * sequence number. Time jumps from one event to the next. The same seed produces the same sequence of events on every
 * machine, which {@link Trace#hash()} verifies. A simulation is used by one thread, and different simulations share no
 * state.
 */
public final class Simulation {
    private final long seed;
    private final EventQueue queue = new EventQueue();
    private final Trace trace = new Trace();
    private Runnable afterEachEventHook = () -> {};
    private long nowUs;
    private long eventCount;

    public Simulation(long seed) {
        this.seed = seed;
    }

    public long nowUs() {
        return nowUs;
    }

    /** Returns the number of events processed so far. */
    public long eventCount() {
        return eventCount;
    }

    public Trace trace() {
        return trace;
    }

    /**
     * Creates the random generator for a named subsystem. Each name has its own sequence, so an extra random number
     * consumed by one subsystem does not affect the others.
     */
    public RandomGenerator newRandom(String subsystem) {
        long mixed = seed;
        for (int i = 0; i < subsystem.length(); i++) {
            mixed = Trace.mixIntoHash(mixed, subsystem.charAt(i));
        }
        return new SplitMixRandom(mixed);
    }

    /**
     * Schedules {@code action} to run after {@code delayUs} of virtual time, following all events already scheduled for
     * that instant.
     */
    public void schedule(long delayUs, Runnable action) {
        queue.add(nowUs + Math.max(0, delayUs), action);
    }

    /**
     * Runs {@code action} repeatedly, at random intervals with mean {@code meanMs}, until {@code isStopped} returns
     * true. Does nothing if the mean is 0.
     */
    public void scheduleAtRandomIntervals(
            RandomGenerator random, int meanMs, BooleanSupplier isStopped, Runnable action) {
        if (meanMs > 0) {
            schedule(sampleExponential(random, meanMs * 1000L), () -> {
                if (!isStopped.getAsBoolean()) {
                    action.run();
                    scheduleAtRandomIntervals(random, meanMs, isStopped, action);
                }
            });
        }
    }

    /** Sets a callback that runs after every event, typically to check invariants. */
    public void setAfterEventHook(Runnable check) {
        afterEachEventHook = check;
    }

    /** Processes the next event. Returns false if there is none. */
    public boolean step() {
        if (queue.isEmpty()) {
            return false;
        }
        nowUs = queue.nextTimeUs();
        eventCount++;
        queue.removeEarliest().run();
        afterEachEventHook.run();
        return true;
    }

    /** Advances virtual time by {@code us} microseconds, processing the events that become due. */
    public void runFor(long us) {
        runUntil(() -> false, us);
    }

    /**
     * Processes events until {@code condition} is true, for at most {@code limitUs} of virtual time. Returns whether
     * the condition is true.
     */
    public boolean runUntil(BooleanSupplier condition, long limitUs) {
        long endUs = nowUs + limitUs;
        while (!condition.getAsBoolean()) {
            if (queue.isEmpty() || queue.nextTimeUs() > endUs) {
                nowUs = endUs;
                return condition.getAsBoolean();
            }
            step();
        }
        return true;
    }

    /** Samples an exponential distribution with the given mean. The result is the same on every platform. */
    public static long sampleExponential(RandomGenerator random, long mean) {
        return mean <= 0 ? 0 : (long) (-mean * StrictMath.log(1 - random.nextDouble()));
    }
}
