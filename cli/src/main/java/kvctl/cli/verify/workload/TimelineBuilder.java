package kvctl.cli.verify.workload;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.LongSupplier;

/**
 * Builds a {@link Timeline} of leaders, shard owners and faults from successive snapshots of a cluster. This class is
 * not thread-safe.
 */
final class TimelineBuilder {
    /** The maximum delay between injecting a fault and first observing it. Unresponsive nodes delay a poll. */
    private static final long SEEN_LATE_NS = 5_000_000_000L;

    private final LongSupplier clockNs;
    private final Map<String, Timeline.Lead> leading = new LinkedHashMap<>();
    private final Map<Integer, Timeline.Owner> owning = new TreeMap<>();
    private final Map<String, Long> broken = new LinkedHashMap<>();
    private final List<Timeline.Trouble> seen = new ArrayList<>();
    private final List<Timeline.Lead> leads = new ArrayList<>();
    private final List<Timeline.Owner> owners = new ArrayList<>();

    TimelineBuilder(LongSupplier clockNs) {
        this.clockNs = clockNs;
    }

    /** Adds the next cluster snapshot. A null snapshot, which means that no node responded, is ignored. */
    void saw(SystemUnderTest.Look look) {
        if (look == null) {
            return;
        }
        long nowNs = clockNs.getAsLong();
        sawFaults(look.faults(), nowNs);
        look.leaders().forEach((group, leader) -> {
            Timeline.Lead old = leading.get(group);
            if (old == null || !Objects.equals(old.node(), leader.node()) || old.term() != leader.term()) {
                if (old != null) {
                    leads.add(new Timeline.Lead(group, old.node(), old.term(), old.fromNs(), nowNs));
                }
                leading.put(group, new Timeline.Lead(group, leader.node(), leader.term(), nowNs, nowNs));
            }
        });
        for (int shard = 0; shard < look.owners().length; shard++) {
            String owner = look.owners()[shard];
            Timeline.Owner old = owning.get(shard);
            if (old == null || !Objects.equals(old.group(), owner)) {
                if (old != null) {
                    owners.add(new Timeline.Owner(shard, old.group(), old.fromNs(), nowNs));
                }
                owning.put(shard, new Timeline.Owner(shard, owner, nowNs, nowNs));
            }
        }
    }

    private void sawFaults(Map<String, Long> faults, long nowNs) {
        broken.entrySet().removeIf(each -> {
            boolean healed = !faults.containsKey(each.getKey());
            if (healed) {
                seen.add(new Timeline.Trouble(each.getKey(), each.getValue(), nowNs));
            }
            return healed;
        });
        faults.forEach(broken::putIfAbsent);
    }

    /**
     * Merges the faults that this shell injected, whose times are exact, with any others that were only observed by
     * polling.
     */
    private List<Timeline.Trouble> faults(long startNs, long endNs, List<Timeline.Trouble> made) {
        broken.forEach((text, fromNs) -> seen.add(new Timeline.Trouble(text, fromNs, endNs)));
        broken.clear();
        List<Timeline.Trouble> all = new ArrayList<>(made);
        for (Timeline.Trouble each : seen) {
            boolean known = made.stream()
                    .anyMatch(one -> verb(one).equals(verb(each))
                            && each.fromNs() >= one.fromNs()
                            && each.fromNs() <= one.fromNs() + SEEN_LATE_NS);
            if (!known && each.toNs() > startNs) {
                all.add(new Timeline.Trouble(each.text(), Math.max(startNs, each.fromNs()), each.toNs()));
            }
        }
        all.sort(Comparator.comparingLong(Timeline.Trouble::fromNs));
        return all;
    }

    private static String verb(Timeline.Trouble trouble) {
        return trouble.text().split(" ", 2)[0];
    }

    /**
     * Returns the timeline of everything observed so far.
     *
     * @param endNs when the workload and the polling ended; intervals that are still open end at this time, although
     *     they may have lasted longer
     * @param injected the faults that this shell injected
     */
    Timeline end(long startNs, long endNs, List<Timeline.Trouble> made) {
        List<Timeline.Lead> allLeads = new ArrayList<>(leads);
        leading.values()
                .forEach(lead ->
                        allLeads.add(new Timeline.Lead(lead.group(), lead.node(), lead.term(), lead.fromNs(), endNs)));
        List<Timeline.Owner> allOwners = new ArrayList<>(owners);
        owning.values()
                .forEach(owner ->
                        allOwners.add(new Timeline.Owner(owner.shard(), owner.group(), owner.fromNs(), endNs)));
        return new Timeline(startNs, endNs, faults(startNs, endNs, made), allLeads, allOwners);
    }
}
