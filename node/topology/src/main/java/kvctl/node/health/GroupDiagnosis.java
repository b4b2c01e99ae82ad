package kvctl.node.health;

import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.IntPredicate;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.ShardMap;

/**
 * Whether a group can serve requests. Only the replicas' own reports make a group available. The state of the processes
 * and the injected faults can only lower that verdict, which keeps it correct before the replicas have noticed a fault.
 *
 * @param leaderId the leader, or 0 if no replica that leads is connected to a majority
 * @param members the voting members. While replicas move, these differ from the nodes in the shard map.
 * @param connected the members that are connected to the leader, or to the best candidate
 * @param working the connected members that have space and have caught up, and that no fault disrupts
 * @param copying the connected members that must copy data before they can acknowledge writes
 * @param margin the number of further members that may fail. If it is negative, that many must return.
 * @param critical the members whose failure alone would take the majority away
 */
public record GroupDiagnosis(
        ShardMap.Group group,
        State state,
        Certainty certainty,
        int leaderId,
        List<Integer> members,
        List<Integer> connected,
        List<Integer> working,
        List<Integer> copying,
        int margin,
        List<Integer> critical) {
    /** The size of the smallest group that tolerates the failure of one node. */
    public static final int MIN_FAULT_TOLERANT_SIZE = 3;

    /** The availability of a group, with the one word that all output for people uses for it. */
    public enum State {
        AVAILABLE("available"),
        /** A majority is connected, and is about to elect a leader. */
        ELECTING("electing a leader"),
        /** Too few of the connected members have space for writes. */
        FULL("full"),
        NO_MAJORITY("no majority"),
        /** The majority depends on members that could not be asked, are disrupted or copying, or report no roles. */
        UNKNOWN("unknown");

        private final String word;

        State(String word) {
            this.word = word;
        }

        public String word() {
            return word;
        }
    }

    /** How much can be said about a group's future, in increasing order. */
    public enum Certainty {
        /** The nodes run an external program that does not report roles. */
        NO_ROLES,
        /** Nothing, because its majority depends on members that could not be asked, or that a fault disrupts. */
        NONE,
        /** Its leader has a majority that faults slow down. */
        SLOWED,
        /** Its leader has a majority that no fault affects, but a further failure or an election may change that. */
        PRESENT,
        /** The effect of elections and of further failures is known too. */
        FULL;

        public boolean isAtLeast(Certainty other) {
            return compareTo(other) >= 0;
        }
    }

    /**
     * Diagnoses a group.
     *
     * @param reports the reports by node id; a node without one counts as down
     */
    public static GroupDiagnosis of(ShardMap.Group group, Map<Integer, NodeReport> reports, Network network) {
        return new MajorityCalculation(group, reports, network).diagnose();
    }

    /** Diagnoses a group from the statuses of the nodes that respond. All others count as down. */
    public static GroupDiagnosis of(
            ShardMap.Group group, ShardMap map, Collection<NodeStatus> statuses, Collection<FaultStatus> faults) {
        Map<Integer, NodeReport> reports = new TreeMap<>();
        statuses.forEach(status -> reports.put(status.nodeId(), NodeReport.of(status)));
        return of(group, reports, Network.of(map, reports, faults));
    }

    /** Diagnoses a group as it would be if only the selected members were running, each with a complete log. */
    public static GroupDiagnosis assuming(ShardMap.Group group, IntPredicate isRunning, Network network) {
        NodeReport follower = NodeReport.ofUnresponsive(NodeCondition.DOWN)
                .withCondition(NodeCondition.UP, Map.of(group.groupId(), NodeReport.Replica.FOLLOWER));
        Map<Integer, NodeReport> reports = new TreeMap<>();
        group.nodeIds().stream().filter(isRunning::test).forEach(id -> reports.put(id, follower));
        return of(group, reports, network);
    }

    /** Returns whether the selected members would be a majority if all links worked. */
    public static boolean isMajority(ShardMap.Group group, IntPredicate isRunning) {
        return assuming(group, isRunning, Network.ofRules(List.of())).hasMajority();
    }

    /** Returns whether a majority of the members is known to be connected, whether or not it has space. */
    public boolean hasMajority() {
        return leaderId != 0 || connected.size() >= MajorityCalculation.majorityOf(members);
    }

    /** Returns whether writes wait until a member has caught up, which needs no repair. */
    public boolean waitsForCopy() {
        return state == State.UNKNOWN && certainty == Certainty.FULL && margin < 0 && !copying.isEmpty();
    }

    public String name() {
        return group.name();
    }

    public boolean isController() {
        return group.groupId() == ShardMap.CONTROLLER;
    }

    /** Returns whether writes fail until something is repaired. During an election they only wait. */
    public boolean needsRepair() {
        return state == State.NO_MAJORITY || state == State.FULL;
    }

    /**
     * Returns the margin that a node may report, which knows only its own faults and links. Without a leader, no failure
     * is known to be tolerated, and an outsider cannot even see whether the members are connected.
     */
    public int marginSeenBy(int nodeId) {
        return leaderId != 0 ? margin : Math.min(members.contains(nodeId) ? 0 : -1, margin);
    }

    public boolean reportsRoles() {
        return certainty != Certainty.NO_ROLES;
    }
}
