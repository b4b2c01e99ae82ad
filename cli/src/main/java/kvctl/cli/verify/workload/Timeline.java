package kvctl.cli.verify.workload;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The faults, leaders and shard owners of a cluster during a workload, timed by the same clock as the workload's
 * history.
 *
 * @param startNs when the workload started
 * @param endNs when the workload ended
 * @param faults the intervals during which faults were active; a fault that was not healed ends at {@code endNs}
 * @param leaders the intervals during which each node led a group
 * @param owners the intervals during which each group owned a shard
 */
public record Timeline(long startNs, long endNs, List<Trouble> faults, List<Lead> leaders, List<Owner> owners) {
    /**
     * A fault and the interval during which it was active.
     *
     * @param text the command that injected the fault, with roles such as {@code leader(g1)} resolved to nodes where
     *     they are known
     */
    public record Trouble(String text, long fromNs, long toNs) {}

    /**
     * An interval during which a group had the same leader and term.
     *
     * @param node the leader's name, or null if the group had no leader
     */
    public record Lead(String group, String node, long term, long fromNs, long toNs) {}

    /**
     * An interval during which a shard had the same owner.
     *
     * @param group the name of the owning group, or null if the shard had no owner
     */
    public record Owner(int shard, String group, long fromNs, long toNs) {}

    /**
     * A change of a group's leader or of a shard's owner.
     *
     * @param group the group that elected a new leader or received the shard
     * @param shard the migrated shard, or -1 for a leader change
     * @param fromNs when the previous leader or owner was last observed
     * @param atNs when the new leader or owner was first observed
     */
    public record Change(String text, String group, int shard, long fromNs, long atNs) {}

    /** Returns the leader elections in chronological order. */
    public List<Change> elections() {
        Map<String, Lead> last = new HashMap<>();
        List<Change> changes = new ArrayList<>();
        for (Lead lead : leaders.stream()
                .filter(lead -> lead.node() != null)
                .sorted(Comparator.comparingLong(Lead::fromNs))
                .toList()) {
            Lead before = last.put(lead.group(), lead);
            if (before != null && (!before.node().equals(lead.node()) || before.term() != lead.term())) {
                String who = before.node().equals(lead.node()) ? lead.node() : before.node() + " → " + lead.node();
                String text = "leader of " + lead.group() + ": " + who + ", term " + lead.term();
                long fromNs = Math.min(before.toNs(), lead.fromNs());
                changes.add(new Change(text, lead.group(), -1, fromNs, lead.fromNs()));
            }
        }
        return changes;
    }

    /** Returns the shard migrations in chronological order. */
    public List<Change> moves() {
        Map<Integer, Owner> last = new HashMap<>();
        List<Change> changes = new ArrayList<>();
        for (Owner owner : owners.stream()
                .filter(owner -> owner.group() != null)
                .sorted(Comparator.comparingLong(Owner::fromNs))
                .toList()) {
            Owner before = last.put(owner.shard(), owner);
            if (before != null && !before.group().equals(owner.group())) {
                String text = "shard " + owner.shard() + ": " + before.group() + " → " + owner.group();
                changes.add(new Change(text, owner.group(), owner.shard(), before.toNs(), owner.fromNs()));
            }
        }
        return changes;
    }
}
