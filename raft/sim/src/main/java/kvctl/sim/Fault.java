package kvctl.sim;

import java.util.List;
import java.util.function.ToLongFunction;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * A randomly generated fault and the nodes that it affects. It holds only node ids and numeric parameters, not
 * references to the run that generated it, so that another run can replay it.
 *
 * @param description a short human-readable description
 * @param steps the steps of the fault, applied in order at the same virtual time
 */
public record Fault(Kind kind, String description, List<TimedAction> steps) {
    /**
     * The no-op repair task, returned by an {@link FaultAction} whose fault needs no repair or that schedules the repair
     * itself.
     */
    public static final Runnable NO_REPAIR = () -> {};

    /** The types of fault that the simulator can inject. */
    public enum Kind {
        /** A process is killed and restarted later. */
        KILL("kill"),
        /** All processes are killed at the same time. */
        POWER_CUT("power-cut"),
        /** A fault in which a process terminates and loses some of the writes that it had not yet synced. */
        LOST_WRITES("lost-writes"),
        /**
         * A disk loses writes that it had reported as durable. The fault is active until all replicas have recovered.
         */
        ROLLBACK("rollback"),
        /** A write or sync fails and terminates the process. The fault is active until the process is restarted. */
        DISK_ERROR("disk-error"),
        /** Durable writes to a disk have a high latency. */
        SLOW_DISK("slow-disk"),
        /** A fault that makes a disk full or nearly full. */
        FULL_DISK("full-disk"),
        /** A fault that pauses a process. */
        PAUSE("pause"),
        /** The clocks of the processes run fast or slow. */
        CLOCK("clock"),
        /** The network is split into two sides that cannot reach each other. */
        PARTITION("partition"),
        /** The network is split into two sides, but one node can reach both. */
        BRIDGE("bridge"),
        /** One node is cut off from all other nodes. */
        ISOLATE("isolate"),
        /** Some links are cut in one direction only. */
        ONE_WAY("one-way"),
        /** Messages between nodes are delayed. */
        DELAY("delay"),
        /** Messages between nodes are dropped. */
        DROP("drop"),
        /** Messages between nodes are delivered twice. */
        DUPLICATE("duplicate"),
        /** Messages between nodes are delivered out of order. */
        REORDER("reorder"),
        /** Some messages are delayed by several election timeouts. */
        LATE("late"),
        /** A fault that delivers old messages again. */
        REPLAY("replay"),
        /** A node's connection to a peer silently drops everything, until the node notices and opens a new one. */
        DEAD_CONNECTION("dead-connection"),
        /** All nodes are far apart, so every message takes half of a long round-trip time. */
        LONG_RTT("long-rtt"),
        /** A client cannot reach some of the nodes. */
        CLIENT_CUT("client-cut"),
        /** A fault that drops client connections. */
        CLIENT_DROP("client-drop"),
        /** A fault that delays client requests and responses. */
        CLIENT_DELAY("client-delay"),
        /**
         * An ordinary administrative request, such as a leadership transfer. It is scheduled like a fault but is not
         * one.
         */
        ASKED("asked");

        private final String cliName;

        Kind(String cliName) {
            this.cliName = cliName;
        }

        /**
         * Returns true for faults that cut network links. All such faults end together, because repairing one of them
         * heals every link.
         */
        boolean cutsLinks() {
            return this == PARTITION || this == BRIDGE || this == ISOLATE || this == ONE_WAY;
        }

        /** Returns the name of this fault type on the command line. */
        public String cliName() {
            return cliName;
        }
    }

    /** Applies one step of a fault to the simulated system. */
    public interface FaultAction {
        /**
         * Applies the fault and returns the task that repairs it, or {@link #NO_REPAIR}. Returns null, without changing
         * anything, if the fault cannot be applied in the current state.
         */
        @Nullable
        Runnable injectInto(ChaosInjector.Target target);
    }

    /**
     * One step of a fault: an action and its duration.
     *
     * @param durationUs generates the time until the repair; called only after the action has been applied
     */
    public record TimedAction(FaultAction action, ToLongFunction<RandomGenerator> durationUs) {}

    /** Creates a fault that consists of a single step. */
    public static Fault createSingleStepFault(
            Kind kind, String description, ToLongFunction<RandomGenerator> durationUs, FaultAction action) {
        return new Fault(kind, description, List.of(new TimedAction(action, durationUs)));
    }

    /**
     * Returns a generator of exponentially distributed durations, in microseconds, with a mean of {@code meanMs}
     * milliseconds.
     */
    public static ToLongFunction<RandomGenerator> randomDurationGenerator(int meanMs) {
        return rng -> Simulation.sampleExponential(rng, meanMs * 1000L);
    }

    /**
     * Returns a generator of exponentially distributed durations, in microseconds, that uses each of the two given
     * means half of the time.
     */
    static ToLongFunction<RandomGenerator> randomDurationGenerator(int firstMeanMs, int secondMeanMs) {
        return rng -> randomDurationGenerator(rng.nextBoolean() ? firstMeanMs : secondMeanMs)
                .applyAsLong(rng);
    }

    /**
     * Creates a fault for which no repair is scheduled, because it needs none or its action schedules the repair
     * itself.
     */
    public static Fault createWithoutRepair(Kind kind, String description, FaultAction action) {
        return createSingleStepFault(kind, description, rng -> 0, action);
    }
}
