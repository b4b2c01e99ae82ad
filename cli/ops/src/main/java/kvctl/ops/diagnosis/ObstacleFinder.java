package kvctl.ops.diagnosis;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import java.util.stream.Stream;
import kvctl.node.health.GroupDiagnosis;
import kvctl.node.health.GroupDiagnosis.State;
import kvctl.node.health.NodeCondition;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.ShardMap;
import kvctl.text.Suggestion;

/**
 * Finds what keeps a cluster from reaching the state that a command waits for. Whatever passes by itself, such as an
 * election or a slow copy, is not an obstacle.
 */
public record ObstacleFinder(Diagnosis diagnosis, DiagnosisText text) {

    /** Returns why the selected groups accept no writes until something is repaired. */
    public List<Cause> ofGroups(Predicate<GroupDiagnosis> isNeeded) {
        return ofGroups(diagnosis.groups().stream().filter(isNeeded).toList());
    }

    public List<Cause> ofGroups(List<GroupDiagnosis> groups) {
        List<GroupDiagnosis> broken =
                groups.stream().filter(GroupDiagnosis::needsRepair).toList();
        List<Cause> causes = text.causeFinder()
                .among(
                        broken.stream()
                                .flatMap(group -> group.members().stream())
                                .toList(),
                        false);
        // A group that has just joined has no majority either, until its nodes have created their replicas.
        return causes.isEmpty() ? causes : concat(List.of(Cause.of(text.describeUnavailable(broken))), causes);
    }

    /** Returns why a group cannot elect a leader. */
    public List<Cause> ofLeader(int groupId) {
        return ofGroups(group -> group.group().groupId() == groupId && group.state() == State.NO_MAJORITY);
    }

    /** Returns why the selected nodes cannot follow the leaders of their groups. */
    public List<Cause> ofNodes(IntPredicate isNeeded) {
        List<Cause> outage = ofGroups(group ->
                group.state() == State.NO_MAJORITY && group.members().stream().anyMatch(isNeeded::test));
        return !outage.isEmpty()
                ? outage
                : diagnosis.nodes().stream()
                        .filter(node -> isNeeded.test(node.nodeId()) && node.condition() != NodeCondition.STARTING)
                        .flatMap(node -> node.condition().responds()
                                ? ofLinksToLeaders(node.nodeId()).stream()
                                : Stream.of(text.causeFinder().ofNodes(List.of(node))))
                        .distinct()
                        .toList();
    }

    /** Returns what separates a node from the leaders of its groups. */
    public List<Cause> ofLinksToLeaders(int nodeId) {
        List<Integer> leaders = diagnosis.groups().stream()
                .filter(group -> group.group().nodeIds().contains(nodeId))
                .map(GroupDiagnosis::leaderId)
                .filter(leaderId -> !diagnosis.network().areConnected(nodeId, leaderId))
                .toList();
        return leaders.isEmpty() ? List.of() : text.causeFinder().among(concat(List.of(nodeId), leaders), false);
    }

    /** Returns why some shard accepts no writes. */
    public List<Cause> ofWrites() {
        return concat(
                ofGroups(group -> diagnosis.shards().stream().anyMatch(shard -> group.equals(shard.server()))),
                diagnosis.shards().stream().anyMatch(ShardDiagnosis::isFrozen) ? ofShardMoves() : List.of());
    }

    /** Returns why some shard accepts no writes, or does not acknowledge them. */
    public List<Cause> ofAcknowledgements() {
        return ofWritesOr(SevereFaults.findReplyDrops(diagnosis).stream()
                .filter(fault -> fault.rules().stream()
                        .anyMatch(rule -> diagnosis.groups().stream()
                                .anyMatch(group -> rule.fault().concerns(group.leaderId()))))
                .toList());
    }

    /** Returns why requests fail. */
    public List<Cause> ofRequests() {
        return ofWritesOr(SevereFaults.find(diagnosis));
    }

    private List<Cause> ofWritesOr(List<FaultStatus> faults) {
        List<Cause> causes = ofWrites();
        return !causes.isEmpty() || faults.isEmpty()
                ? causes
                : List.of(text.causeFinder().ofFaults(faults));
    }

    /** Returns why the moves of shards or, once there are none, of replicas cannot finish. */
    public List<Cause> ofMoves() {
        return diagnosis.map().moves() > 0 ? ofShardMoves() : ofReplicaMoves();
    }

    public List<Cause> ofShardMoves() {
        CauseFinder finder = text.causeFinder();
        List<Integer> nodeIds = diagnosis.shards().stream()
                .filter(shard -> finder.findObstacle(shard) != null)
                .flatMap(shard -> Stream.of(shard.owner(), shard.target(), diagnosis.group(ShardMap.CONTROLLER)))
                .filter(Objects::nonNull)
                .flatMap(group -> group.needsRepair() ? group.members().stream() : Stream.of(group.leaderId()))
                .toList();
        List<Cause> causes = finder.among(nodeIds, false);
        return causes.isEmpty() ? finder.ofPausedMoves() : concat(finder.ofMoves(), causes);
    }

    public List<Cause> ofReplicaMoves() {
        List<GroupDiagnosis> changing = diagnosis.groups().stream()
                .filter(group -> !Set.copyOf(group.members())
                        .equals(Set.copyOf(group.group().nodeIds())))
                .toList();
        // A group of which no replica responds cannot report that it is changing.
        Predicate<GroupDiagnosis> isStuck = group -> group.state() == State.NO_MAJORITY
                && (group.isController() || changing.isEmpty() || changing.contains(group));
        List<Cause> outage = ofGroups(isStuck);
        if (!outage.isEmpty()) {
            return concat(
                    outage,
                    diagnosis.groups().stream()
                            .filter(isStuck.and(group -> !group.isController()))
                            .filter(group ->
                                    diagnosis.shards().stream().noneMatch(shard -> group.equals(shard.owner())))
                            .map(group -> Cause.of(
                                    group.name() + " has no shards, so ",
                                    Suggestion.of("leave", group.name()).quoted(),
                                    " can remove it instead."))
                            .toList());
        }
        List<Cause> causes = new ArrayList<>();
        List<String> targets = new ArrayList<>();
        for (NodeDiagnosis node : diagnosis.nodes()) {
            int id = node.nodeId();
            List<Cause> own = node.condition() == NodeCondition.FULL
                    ? text.causeFinder().among(List.of(id), false)
                    : ofNodes(each -> each == id);
            if (!own.isEmpty() && changing.stream().anyMatch(group -> isNeededForChange(group, id))) {
                targets.add(node.name());
                causes.addAll(own);
            }
        }
        Cause effect = Cause.of("The replicas can't move without " + DiagnosisText.list(targets, "and") + ".")
                .withAdvice(
                        Suggestion.of("rebalance --without", String.join(",", targets))
                                .quoted(),
                        " chooses other nodes.");
        return causes.isEmpty() ? causes : concat(List.of(effect), causes);
    }

    /** Returns whether a node is to get a replica, or is one of new members that have no majority. */
    private boolean isNeededForChange(GroupDiagnosis group, int nodeId) {
        List<Integer> planned = group.group().nodeIds();
        return planned.contains(nodeId)
                && (!group.members().contains(nodeId)
                        || !diagnosis.predictGroup(group.name(), planned).hasMajority());
    }

    private static <T> List<T> concat(List<T> first, List<T> second) {
        return Stream.concat(first.stream(), second.stream()).distinct().toList();
    }
}
