package kvctl.sim;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A record of every fault that {@link ChaosInjector} injected in a run. It has enough detail to replay any subset of
 * the faults at the same times and on the same nodes. Faults are numbered from 1 in chronological order.
 */
public final class FaultSchedule {
    /** The value of {@link InjectedFault#atUs} for a fault that is active during the whole run. */
    public static final long ALWAYS = -1;

    /**
     * A fault that was injected, as shown in reports.
     *
     * @param atUs the virtual time of the injection, or {@link #ALWAYS}
     * @param durationUs the time until the longest step of the fault was repaired; 0 if no repair was scheduled
     */
    public record InjectedFault(int number, Fault.Kind kind, String description, long atUs, long durationUs) {
        @Override
        public String toString() {
            String at = atUs == ALWAYS ? "always" : String.format(Locale.ROOT, "%,d ms", atUs / 1000);
            String duration =
                    durationUs == 0 ? "" : String.format(Locale.ROOT, "   for %,d ms", (durationUs + 999) / 1000);
            return String.format(Locale.ROOT, "#%-3d %9s  %s%s", number, at, description, duration);
        }
    }

    /** An attempt to inject a fault at a given virtual time. It is recorded even if no fault could be applied. */
    static final class InjectionAttempt {
        final long atUs;

        /** The generated fault, or null if the generator produced none. */
        final @Nullable Fault fault;

        /** The number of the fault in the schedule, or 0 if the fault was not applied. */
        int number;

        /** The duration of each step of the fault, or {@link #NOT_APPLIED} for a step that was not applied. */
        final long[] durationsUs;

        static final long NOT_APPLIED = -1;

        InjectionAttempt(long atUs, @Nullable Fault fault) {
            this.atUs = atUs;
            this.fault = fault;
            this.durationsUs = new long[fault == null ? 0 : fault.steps().size()];
            Arrays.fill(durationsUs, NOT_APPLIED);
        }

        private InjectedFault toInjectedFault() {
            long longestUs = 0;
            for (long each : durationsUs) {
                longestUs = Math.max(longestUs, each);
            }
            return new InjectedFault(number, fault.kind(), fault.description(), atUs, longestUs);
        }
    }

    private final List<InjectedFault> permanentFaults = new ArrayList<>();
    private final List<List<InjectionAttempt>> allSeries = new ArrayList<>();
    private final TreeMap<Integer, InjectionAttempt> applied = new TreeMap<>();
    private final Map<Integer, List<Long>> downtimesUs = new TreeMap<>();

    /** Returns all faults that were injected, ordered by number. */
    public List<InjectedFault> injectedFaults() {
        List<InjectedFault> faults = new ArrayList<>(permanentFaults);
        applied.values().forEach(injection -> faults.add(injection.toInjectedFault()));
        return faults;
    }

    private int nextFaultNumber() {
        return permanentFaults.size() + applied.size() + 1;
    }

    /** Records a fault that is active during the whole run. */
    void addPermanentFault(Fault.Kind kind, String description) {
        permanentFaults.add(new InjectedFault(nextFaultNumber(), kind, description, ALWAYS, 0));
    }

    /**
     * Starts recording a new series, the list of injection attempts of one periodic fault generator, and returns that
     * list.
     */
    List<InjectionAttempt> startFaultSeries() {
        List<InjectionAttempt> series = new ArrayList<>();
        allSeries.add(series);
        return series;
    }

    List<InjectionAttempt> faultSeriesAt(int number) {
        // The series is missing if the recorded run failed before it started this series of faults.
        return number < allSeries.size() ? allSeries.get(number) : List.of();
    }

    /** Records that a fault was actually applied, and assigns it a number if it has none yet. */
    void markFaultApplied(InjectionAttempt injection) {
        if (injection.number == 0) {
            injection.number = nextFaultNumber();
            applied.put(injection.number, injection);
        }
    }

    /** Returns the mutable list of a node's downtimes after disk errors, in the order in which the errors occurred. */
    List<Long> diskErrorDowntimesUs(int nodeId) {
        return downtimesUs.computeIfAbsent(nodeId, id -> new ArrayList<>());
    }
}
