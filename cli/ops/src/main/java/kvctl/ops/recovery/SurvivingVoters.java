package kvctl.ops.recovery;

import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import kvctl.node.OfflineNode;
import kvctl.raft.Members;
import kvctl.raft.RaftStore.LogStart;
import org.jspecify.annotations.Nullable;

/** The voters of a group that still have everything that they acknowledged, according to the group's newest log. */
final class SurvivingVoters {
    private static final Comparator<LogStart> BY_POSITION =
            Comparator.comparingLong(LogStart::term).thenComparingLong(LogStart::index);

    private final List<OfflineNode.Replica> replicas;
    private final List<Members.Member> intact;
    private final OfflineNode.@Nullable Replica newest;

    /** Examines a group. The replicas on {@code excludedNodeIds} do not count as survivors. */
    SurvivingVoters(List<OfflineNode.Replica> all, int groupId, Set<Integer> excludedNodeIds) {
        replicas = all.stream().filter(replica -> replica.groupId() == groupId).toList();
        intact = replicas.stream()
                .filter(replica -> !replica.isRecovering())
                .map(OfflineNode.Replica::member)
                .filter(member -> !excludedNodeIds.contains(member.nodeId()))
                .toList();
        newest = replicas.stream()
                .max(Comparator.comparing(OfflineNode.Replica::lastEntry, BY_POSITION))
                .orElse(null);
    }

    /** Returns whether the survivors can elect a leader. */
    boolean isMajority() {
        return holdsForEachVoterSet(voters -> countIntact(voters) > voters.size() / 2);
    }

    /**
     * Returns whether a replica has every committed entry. That holds if it has reached the end of every log and the
     * lost voters are no majority, because each commit then involved a survivor. The logs of lost voters count too, because
     * they may reveal that a survivor's disk is stale.
     */
    boolean provesComplete(OfflineNode.Replica replica) {
        return holdsForEachVoterSet(voters -> voters.size() - countIntact(voters) <= voters.size() / 2)
                && replicas.stream().allMatch(each -> BY_POSITION.compare(each.logEnd(), replica.lastEntry()) <= 0);
    }

    private boolean holdsForEachVoterSet(Predicate<List<Members.Member>> condition) {
        Members members = newest == null ? Members.UNKNOWN : newest.members();
        return !members.voters().isEmpty()
                && condition.test(members.voters())
                && (members.outgoing().isEmpty() || condition.test(members.outgoing()));
    }

    private long countIntact(List<Members.Member> voters) {
        return voters.stream().filter(intact::contains).count();
    }
}
