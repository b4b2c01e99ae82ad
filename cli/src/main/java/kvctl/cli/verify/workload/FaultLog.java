package kvctl.cli.verify.workload;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Records the faults that the nemeses of one shell have injected, and when, so that a concurrent check can include them
 * in its timeline. This class is thread-safe.
 */
public final class FaultLog {
    private final List<Timeline.Trouble> over = new ArrayList<>();
    private final Map<Long, Timeline.Trouble> inForce = new LinkedHashMap<>();
    private long begun;

    /** Records the start of a fault, and returns the ID to pass to {@link #end} or {@link #forget}. */
    public synchronized long begin(String command, long nowNs) {
        inForce.put(++begun, new Timeline.Trouble(command, nowNs, nowNs));
        return begun;
    }

    public synchronized void end(long number, long nowNs) {
        Timeline.Trouble trouble = inForce.remove(number);
        over.add(new Timeline.Trouble(trouble.text(), trouble.fromNs(), nowNs));
    }

    /** Removes the record of a fault whose injection failed. */
    public synchronized void forget(long number) {
        inForce.remove(number);
    }

    /** Returns the faults that were active between the two times, ordered by start time and clipped to that range. */
    public synchronized List<Timeline.Trouble> between(long fromNs, long toNs) {
        List<Timeline.Trouble> all = new ArrayList<>(over);
        inForce.values().forEach(each -> all.add(new Timeline.Trouble(each.text(), each.fromNs(), toNs)));
        return all.stream()
                .filter(each -> each.toNs() >= fromNs && each.fromNs() <= toNs)
                .map(each ->
                        new Timeline.Trouble(each.text(), Math.max(fromNs, each.fromNs()), Math.min(toNs, each.toNs())))
                .sorted(Comparator.comparingLong(Timeline.Trouble::fromNs))
                .toList();
    }
}
