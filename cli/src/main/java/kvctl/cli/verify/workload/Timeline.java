package kvctl.cli.verify.workload;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * What happened beside the operations of a history, on the same clock.
 *
 * @param startNs when the load began
 * @param endNs when it ended
 * @param faults what was broken when; those that were not healed end with the load
 * @param leaders which node led which group when
 * @param owners which group owned which shard when
 */
public record Timeline(long startNs, long endNs, List<Trouble> faults, List<Lead> leaders, List<Owner> owners) {
    /**
     * A fault.
     *
     * @param text the command that made it, with roles bound to nodes where that is known
     */
    public record Trouble(String text, long fromNs, long toNs) {}

    /** @param node name of the leader; null while none did */
    public record Lead(String group, String node, long term, long fromNs, long toNs) {}

    /** @param group name of the owner; null if it had none */
    public record Owner(int shard, String group, long fromNs, long toNs) {}

    /**
     * A node or group took the place of another one.
     *
     * @param group that has another leader, or that the shard came to
     * @param shard -1: a change of leaders
     * @param fromNs when the one before was seen for the last time
     * @param atNs when the new one was seen for the first time
     */
    public record Change(String text, String group, int shard, long fromNs, long atNs) {}

    /** Elections, in order. */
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

    /** Shards that came to another group, in order. */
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
