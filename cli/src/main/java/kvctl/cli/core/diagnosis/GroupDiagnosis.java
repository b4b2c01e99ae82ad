package kvctl.cli.core.diagnosis;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.QuorumHealth;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Voice;

/**
 * Whether a group can serve requests. It is derived from the nodes and links that work, so it is correct right after a
 * fault, before the replicas have noticed.
 *
 * @param leaderId the leader, or 0 if no replica that leads is connected to a majority
 * @param members the voting members. While replicas move, these differ from the nodes in the shard map.
 * @param working the members that have space and are connected to the leader, or to the best candidate
 * @param full the members that would be working if they had space, if that is what keeps the group from writing
 * @param margin the number of further members that may fail. If it is negative, that many must return.
 */
public record GroupDiagnosis(
        ShardMap.Group group,
        State state,
        int leaderId,
        List<Integer> members,
        List<Integer> working,
        List<Integer> full,
        int margin) {
    /** The availability of a group, with the one word that all output for people uses for it. */
    public enum State {
        AVAILABLE("available"),
        /** A majority is connected, and is about to elect a leader. */
        ELECTING("electing a leader"),
        /** The group serves reads, but too few of its connected members have space for writes. */
        FULL("full"),
        NO_MAJORITY("no majority"),
        /** The nodes run an external program that does not report roles. */
        UNKNOWN("unknown");

        private final String word;

        State(String word) {
            this.word = word;
        }

        public String word() {
            return word;
        }
    }

    static GroupDiagnosis of(ShardMap.Group group, Map<Integer, NodeReport> reports, Network network) {
        Map<Integer, NodeReport.Replica> replicas = new LinkedHashMap<>();
        reports.forEach((id, report) -> {
            NodeReport.Replica replica = report.replicas().get(group.groupId());
            if (replica != null) {
                replicas.put(id, replica);
            }
        });
        Integer leader = Voice.leader(replicas);
        List<Integer> members = leader == null ? group.nodeIds() : votingMembers(group, leader, replicas);
        List<Integer> voters = members.stream()
                .filter(id -> replicas.containsKey(id)
                        && Role.of(replicas.get(id).role()).votes())
                .toList();
        // A leader in term 0 was not elected, and needs no majority. A Redis master that runs as a program is one.
        int quorum = leader != null && replicas.get(leader).term() == 0 ? 1 : members.size() / 2 + 1;
        boolean isLed = leader != null && network.connectedTo(leader, voters).size() >= quorum;
        List<Integer> connected =
                isLed ? network.connectedTo(leader, voters) : bestElectorate(voters, replicas, network, quorum);
        List<Integer> withSpace = connected.stream()
                .filter(id -> reports.get(id).condition() != NodeCondition.FULL)
                .toList();
        // A full leader accepts no writes, so members that are connected only through it do not form a majority.
        List<Integer> working = withSpace.stream()
                .map(id -> network.connectedTo(id, withSpace))
                .max(Comparator.comparingInt(List::size))
                .orElse(List.of());
        State state;
        if (QuorumHealth.allRolesUnknown(replicas.values())) {
            state = State.UNKNOWN;
        } else if (working.size() < quorum) {
            state = connected.size() < quorum ? State.NO_MAJORITY : State.FULL;
        } else {
            state = isLed ? State.AVAILABLE : State.ELECTING;
        }
        List<Integer> full = connected.stream()
                .filter(id -> state == State.FULL && !withSpace.contains(id))
                .toList();
        return new GroupDiagnosis(group, state, isLed ? leader : 0, members, working, full, working.size() - quorum);
    }

    /**
     * Returns the members whose votes count. While replicas move, the shard map already lists the new members, but the
     * leader commits with the old ones until the new ones have caught up.
     */
    private static List<Integer> votingMembers(
            ShardMap.Group group, int leader, Map<Integer, NodeReport.Replica> replicas) {
        List<NodeStatus.Peer> followers = replicas.get(leader).followers();
        boolean isMoving = !group.nodeIds().contains(leader)
                || followers.stream().anyMatch(peer -> !group.nodeIds().contains(peer.nodeId()))
                || replicas.values().stream().anyMatch(replica -> replica.is(Role.LEARNER));
        if (!isMoving || followers.isEmpty() && group.nodeIds().contains(leader)) {
            return group.nodeIds();
        }
        List<Integer> members = new ArrayList<>(List.of(leader));
        for (NodeStatus.Peer peer : followers) {
            NodeReport.Replica replica = replicas.get(peer.nodeId());
            boolean isOld = peer.matchIndex() > 0 || !group.nodeIds().contains(peer.nodeId());
            if (replica == null ? isOld : !replica.is(Role.LEARNER)) {
                members.add(peer.nodeId());
            }
        }
        members.sort(null);
        return members;
    }

    /**
     * Returns the largest set of voters that are connected to one candidate. A candidate whose log is too short for the
     * votes of a majority counts only with the voters that would vote for it.
     */
    private static List<Integer> bestElectorate(
            List<Integer> voters, Map<Integer, NodeReport.Replica> replicas, Network network, int quorum) {
        List<Integer> best = List.of();
        for (int candidate : voters) {
            long lastIndex = replicas.get(candidate).lastLogIndex();
            List<Integer> connected = network.connectedTo(candidate, voters);
            List<Integer> votes = connected.stream()
                    .filter(id -> lastIndex == NodeReport.Replica.UNKNOWN_INDEX
                            || replicas.get(id).lastLogIndex() <= lastIndex)
                    .toList();
            List<Integer> electorate = votes.size() >= quorum ? connected : votes;
            best = electorate.size() > best.size() ? electorate : best;
        }
        return best;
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
}
