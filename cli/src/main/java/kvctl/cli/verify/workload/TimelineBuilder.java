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
 * Turns looks at the cluster, one after the other, into who led, who owned and what was broken from when to when. One
 * thread at a time.
 */
final class TimelineBuilder {
    /** So long after a fault was made it may be seen for the first time: nodes that don't answer hold up a look. */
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

    /** Takes one look down; null if no node answered, which says nothing. */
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

    /** Faults of which it is known when they were made, and all others that were seen. */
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
     * What was seen.
     *
     * @param endNs of the load and of all looks; what was in force then may have gone on
     * @param made faults that this shell made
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
