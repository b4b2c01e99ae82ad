package kvctl.sim;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;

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
    public record Row(int number, Fault.Kind kind, String text, long atUs, long lastsUs) {
        @Override
        public String toString() {
            String at = atUs == ALWAYS ? "always" : String.format(Locale.ROOT, "%,d ms", atUs / 1000);
            String lasts = lastsUs == 0 ? "" : String.format(Locale.ROOT, "   for %,d ms", (lastsUs + 999) / 1000);
            return String.format(Locale.ROOT, "#%-3d %9s  %s%s", number, at, text, lasts);
        }
    }

    /** An attempt to inject a fault at a given virtual time. It is recorded even if no fault could be applied. */
    static final class Firing {
        final long atUs;

        /** The generated fault, or null if the generator produced none. */
        final Fault fault;

        /** The number of the fault in the schedule, or 0 if the fault was not applied. */
        int number;

        /** The duration of each step of the fault, or {@link #NOT_APPLIED} for a step that was not applied. */
        final long[] lastsUs;

        static final long NOT_DONE = -1;

        Firing(long atUs, Fault fault) {
            this.atUs = atUs;
            this.fault = fault;
            this.lastsUs = new long[fault == null ? 0 : fault.parts().size()];
            Arrays.fill(lastsUs, NOT_DONE);
        }

        private Row row() {
            long longestUs = 0;
            for (long each : lastsUs) {
                longestUs = Math.max(longestUs, each);
            }
            return new Row(number, fault.kind(), fault.text(), atUs, longestUs);
        }
    }

    private final List<Row> standing = new ArrayList<>();
    private final List<List<Firing>> streams = new ArrayList<>();
    private final TreeMap<Integer, Firing> done = new TreeMap<>();
    private final Map<Integer, List<Long>> restartsUs = new TreeMap<>();

    /** Returns all faults that were injected, ordered by number. */
    public List<Row> rows() {
        List<Row> rows = new ArrayList<>(standing);
        done.values().forEach(firing -> rows.add(firing.row()));
        return rows;
    }

    private int next() {
        return standing.size() + done.size() + 1;
    }

    /** Records a fault that is active during the whole run. */
    void standing(Fault.Kind kind, String text) {
        standing.add(new Row(next(), kind, text, ALWAYS, 0));
    }

    /** Starts recording a new series of periodically injected faults. */
    List<Firing> stream() {
        List<Firing> stream = new ArrayList<>();
        streams.add(stream);
        return stream;
    }

    List<Firing> stream(int number) {
        // The recorded run failed before this series started.
        return number < streams.size() ? streams.get(number) : List.of();
    }

    /** Records that a fault was actually applied, and assigns it a number if it has none yet. */
    void done(Firing firing) {
        if (firing.number == 0) {
            firing.number = next();
            done.put(firing.number, firing);
        }
    }

    /** Returns the mutable list of a node's downtimes after disk errors, in the order in which the errors occurred. */
    List<Long> restartsUs(int nodeId) {
        return restartsUs.computeIfAbsent(nodeId, id -> new ArrayList<>());
    }
}
