package kvctl.cli.core.diagnosis;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import kvctl.cluster.SlowMotion;
import kvctl.cluster.view.NetworkPartitions;
import kvctl.protocol.Fault;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;
import org.jspecify.annotations.Nullable;

/**
 * The state of a cluster's nodes, groups and network, with the causes of their problems and the commands that remove
 * them. {@link DiagnosisText} puts it into words. Immutable.
 */
public final class Diagnosis {
    private final ShardMap map;
    private final Map<Integer, NodeReport> reports;
    private final List<FaultStatus> faults;
    private final Network network;
    private final List<GroupDiagnosis> groups;
    private final List<List<Integer>> sides;
    private final List<NodeDiagnosis> nodes;

    private Diagnosis(ShardMap map, Map<Integer, NodeReport> reports, List<FaultStatus> faults, Network network) {
        this.map = map;
        this.reports = reports;
        this.faults = faults;
        this.network = network;
        this.groups = map.groups().stream()
                .sorted(Comparator.comparingInt(ShardMap.Group::groupId))
                .map(group -> GroupDiagnosis.of(group, reports, network))
                .toList();
        this.sides = network.sidesOf(nodeIds(report -> report.condition().responds()));
        List<Integer> mainSide = findMainSide();
        this.nodes =
                reports.keySet().stream().map(id -> diagnoseNode(id, mainSide)).toList();
    }

    /**
     * Diagnoses a cluster.
     *
     * @param reports a report for every node of the map, by node id and in the order of the map
     * @param faults the active faults, as each node has reported them
     */
    public static Diagnosis of(ShardMap map, Map<Integer, NodeReport> reports, Collection<FaultStatus> faults) {
        return new Diagnosis(map, reports, mergeById(faults), Network.of(reports, faults));
    }

    /** Combines the rules that the nodes report for the same fault, and puts the oldest fault first. */
    private static List<FaultStatus> mergeById(Collection<FaultStatus> reported) {
        Map<String, FaultStatus> byId = new LinkedHashMap<>();
        for (FaultStatus fault : reported) {
            byId.merge(fault.id(), fault, (first, next) -> {
                List<FaultStatus.Rule> rules = new ArrayList<>(first.rules());
                rules.addAll(next.rules());
                return new FaultStatus(
                        first.id(),
                        first.description(),
                        first.seed(),
                        Math.max(first.ageMs(), next.ageMs()),
                        Math.max(first.leftMs(), next.leftMs()),
                        rules);
            });
        }
        return byId.values().stream()
                .sorted((a, b) -> Long.compare(b.ageMs(), a.ageMs()))
                .toList();
    }

    private List<Integer> nodeIds(Predicate<NodeReport> filter) {
        return reports.keySet().stream()
                .filter(id -> filter.test(reports.get(id)))
                .toList();
    }

    /**
     * Returns the side that has the majority of the most groups, or else the most nodes. A node that does not respond
     * counts for each side that it could reach if it did. The result is empty if two sides are equal.
     */
    private List<Integer> findMainSide() {
        List<Integer> best = List.of();
        long bestScore = -1;
        for (List<Integer> side : sides) {
            long majorities = groupsWithMajorityIn(side).size();
            long absent = nodeIds(report -> !report.condition().responds()).stream()
                    .filter(id -> !network.connectedTo(id, side).isEmpty())
                    .count();
            long score = majorities * (reports.size() + 1) + side.size() + absent;
            best = score > bestScore ? side : score == bestScore ? List.of() : best;
            bestScore = Math.max(score, bestScore);
        }
        return best;
    }

    private NodeDiagnosis diagnoseNode(int id, List<Integer> mainSide) {
        NodeReport report = reports.get(id);
        NodeCondition condition = report.condition();
        List<Integer> unreachable = condition.responds()
                ? nodeIds(peer -> peer.condition().responds()).stream()
                        .filter(peer -> !network.areConnected(id, peer))
                        .toList()
                : List.of();
        boolean isCutOff = (condition == NodeCondition.UP || condition == NodeCondition.FULL)
                && (!mainSide.contains(id) || groups.stream().anyMatch(group -> isCutOffInGroup(id, group)));
        List<FaultStatus> causes = faults.stream()
                .filter(fault -> hasRule(
                        fault,
                        rule -> isCutOff
                                ? NetworkPartitions.blocksAllMessages(rule)
                                        && unreachable.stream().anyMatch(peer -> rule.parts(id, peer))
                                : condition == NodeCondition.FULL && fillsDisk(rule, id)))
                .toList();
        return new NodeDiagnosis(
                id,
                map.nodeName(id),
                isCutOff ? NodeCondition.CUT_OFF : condition,
                report.process(),
                unreachable,
                causes);
    }

    /** Returns whether a member cannot reach its leader or, if there is no majority, the other working members. */
    private boolean isCutOffInGroup(int id, GroupDiagnosis group) {
        if (!group.members().contains(id)) {
            return false;
        }
        if (group.state() != GroupDiagnosis.State.NO_MAJORITY) {
            return group.leaderId() != 0 && !network.areConnected(id, group.leaderId());
        }
        // A member on another side is cut off only if that is not the main side.
        return !group.working().contains(id)
                && sides.stream().anyMatch(side -> side.contains(id) && side.containsAll(group.working()))
                && network.connectedTo(id, group.working()).size()
                        < group.working().size();
    }

    private static boolean fillsDisk(Fault rule, int nodeId) {
        return rule instanceof Fault.FullDisk && rule.concerns(nodeId);
    }

    private static boolean hasRule(FaultStatus fault, Predicate<Fault> filter) {
        return fault.rules().stream().anyMatch(rule -> filter.test(rule.fault()));
    }

    public ShardMap map() {
        return map;
    }

    public Network network() {
        return network;
    }

    /** Returns the nodes in the order of the shard map. */
    public List<NodeDiagnosis> nodes() {
        return nodes;
    }

    /** Returns a node, or null if the shard map does not have it. */
    public @Nullable NodeDiagnosis node(int nodeId) {
        return nodes.stream()
                .filter(node -> node.nodeId() == nodeId)
                .findFirst()
                .orElse(null);
    }

    /** Returns the groups in the order of their ids, which puts the controller first. */
    public List<GroupDiagnosis> groups() {
        return groups;
    }

    /** Returns a group, or null if the shard map does not have it. */
    public @Nullable GroupDiagnosis group(int groupId) {
        return groups.stream()
                .filter(each -> each.group().groupId() == groupId)
                .findFirst()
                .orElse(null);
    }

    public DomainDiagnosis domains() {
        return new DomainDiagnosis(this);
    }

    /** Returns the nodes whose disk has stayed much slower than those of their peers. */
    public List<Integer> slowDiskNodeIds() {
        return nodeIds(NodeReport::hasSlowDisk);
    }

    /** Returns the sides into which the responding nodes are divided. Without a partition there is at most one. */
    public List<List<Integer>> sides() {
        return sides;
    }

    /** Returns the groups whose majority is on one side of a partition. */
    List<GroupDiagnosis> groupsWithMajorityIn(List<Integer> side) {
        return groups.stream()
                .filter(group -> group.state() != GroupDiagnosis.State.NO_MAJORITY
                        && !group.working().isEmpty()
                        && side.containsAll(group.working()))
                .toList();
    }

    /** Returns the kinds of the {@link #otherFaults} that affect a node, such as {@code delay}, without slow motion. */
    public List<String> otherFaultKinds(int nodeId) {
        return otherFaults().stream()
                .filter(fault -> !fault.id().equals(SlowMotion.ID))
                .flatMap(fault -> fault.rules().stream())
                .filter(rule -> rule.fault().concerns(nodeId))
                .map(rule -> rule.fault().text(String::valueOf).split(" ", 2)[0])
                .distinct()
                .toList();
    }

    /** Returns the active faults, the oldest first, each with the rules of all nodes that respond. */
    public List<FaultStatus> faults() {
        return faults;
    }

    /** Returns the active faults that are not the cause of any node's condition, such as delays. */
    public List<FaultStatus> otherFaults() {
        return faults.stream()
                .filter(fault -> nodes.stream().noneMatch(node -> node.causes().contains(fault)))
                .toList();
    }

    /** Returns whether all nodes are up, all groups have a leader, and no fault is active. */
    public boolean isHealthy() {
        return faults.isEmpty()
                && !network.hasBlockedLinks()
                && nodes.stream().allMatch(node -> node.condition() == NodeCondition.UP)
                && groups.stream()
                        .allMatch(group -> group.state() == GroupDiagnosis.State.AVAILABLE
                                || group.state() == GroupDiagnosis.State.UNKNOWN);
    }

    // --- remedies ---

    /**
     * Returns the commands, without {@code kvctl}, each of which alone lets all of the given groups accept writes again.
     * If only a combination does, the result is {@code mend}. It is empty if no command on this machine is known to.
     */
    public List<String> remediesFor(Collection<GroupDiagnosis> broken) {
        Set<String> candidates = new LinkedHashSet<>();
        nodes.stream()
                .map(NodeDiagnosis::processRemedy)
                .filter(command -> command != null)
                .forEach(candidates::add);
        faults.forEach(fault -> candidates.add(healCommand(fault)));
        List<String> remedies = candidates.stream()
                .filter(command -> areRepairedBy(broken, Set.of(command)))
                .toList();
        return remedies.isEmpty() && !candidates.isEmpty() && areRepairedBy(broken, candidates)
                ? List.of("mend")
                : remedies;
    }

    static String healCommand(FaultStatus fault) {
        return "heal " + fault.id();
    }

    /** Diagnoses the cluster as it would be after the commands, and returns whether the groups would accept writes. */
    private boolean areRepairedBy(Collection<GroupDiagnosis> broken, Set<String> commands) {
        List<FaultStatus> remaining = faults.stream()
                .filter(fault -> !commands.contains(healCommand(fault)))
                .toList();
        boolean isInMemory = reports.values().stream().anyMatch(NodeReport::isInMemory);
        Map<Integer, NodeReport> repaired = new LinkedHashMap<>(reports);
        for (NodeDiagnosis node : nodes) {
            int id = node.nodeId();
            NodeReport report = reports.get(id);
            if (node.processRemedy() != null && commands.contains(node.processRemedy())) {
                boolean keepsData = !isInMemory || node.condition() == NodeCondition.PAUSED;
                repaired.put(
                        id, report.withCondition(NodeCondition.UP, keepsData ? followerOfAllGroups(id) : Map.of()));
            } else if (report.condition() == NodeCondition.FULL
                    && faults.stream().anyMatch(fault -> hasRule(fault, rule -> fillsDisk(rule, id)))
                    && remaining.stream().noneMatch(fault -> hasRule(fault, rule -> fillsDisk(rule, id)))) {
                repaired.put(id, report.withCondition(NodeCondition.UP, report.replicas()));
            }
        }
        Network repairedNetwork = network.withFaults(remaining);
        return broken.stream()
                .noneMatch(group -> GroupDiagnosis.of(group.group(), repaired, repairedNetwork)
                        .needsRepair());
    }

    private Map<Integer, NodeReport.Replica> followerOfAllGroups(int nodeId) {
        Map<Integer, NodeReport.Replica> replicas = new LinkedHashMap<>();
        for (GroupDiagnosis group : groups) {
            if (group.members().contains(nodeId)) {
                replicas.put(
                        group.group().groupId(),
                        new NodeReport.Replica(
                                Role.FOLLOWER.word(), 0, 0, NodeReport.Replica.UNKNOWN_INDEX, List.of()));
            }
        }
        return replicas;
    }
}
