package kvctl.ops.diagnosis;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import kvctl.cluster.SlowMotion;
import kvctl.cluster.view.NetworkPartitions;
import kvctl.node.health.GroupDiagnosis;
import kvctl.node.health.Network;
import kvctl.node.health.NodeCondition;
import kvctl.node.health.NodeReport;
import kvctl.node.health.ReplicaActivity;
import kvctl.protocol.Fault;
import kvctl.protocol.FaultEffect;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.MigrationStatus;
import kvctl.protocol.NodeDiagnostics;
import kvctl.protocol.PlacementTask;
import kvctl.protocol.RefusalText;
import kvctl.protocol.ReplicaState;
import kvctl.protocol.ShardMap;
import kvctl.protocol.SlowNode;
import kvctl.text.Suggestion;
import org.jspecify.annotations.Nullable;

/**
 * The state of a cluster's nodes, groups and network, with the causes of their problems and the commands that remove
 * them. {@link DiagnosisText} puts it into words. Immutable.
 */
public final class Diagnosis {
    private final ShardMap map;
    private final Map<Integer, NodeReport> reports;
    private final Map<Integer, NodeContact> contacts;
    private final List<FaultStatus> faults;
    private final Network network;
    private final List<GroupDiagnosis> groups;
    private final List<ShardDiagnosis> shards;
    private final List<List<Integer>> sides;
    private final List<NodeDiagnosis> nodes;

    private Diagnosis(
            ShardMap map,
            Map<Integer, NodeReport> reports,
            Map<Integer, NodeContact> contacts,
            List<FaultStatus> faults,
            Network network) {
        this.map = map;
        this.reports = reports;
        this.contacts = contacts;
        this.faults = faults;
        this.network = network;
        this.groups = map.groups().stream()
                .sorted(Comparator.comparingInt(ShardMap.Group::groupId))
                .map(group -> GroupDiagnosis.of(group, reports, network))
                .toList();
        Map<Integer, MigrationStatus> migrations = MigrationStatus.merge(
                map,
                reports.values().stream()
                        .flatMap(report -> report.migrations().stream())
                        .toList());
        this.shards = IntStream.range(0, map.shardGroups().length)
                .mapToObj(id -> ShardDiagnosis.of(
                        id, groupOf(map.owner(id)), groupOf(map.taker(id)), migrations.get(id), this::hasStalledReads))
                .toList();
        this.sides = network.sidesOf(nodeIds(report -> report.condition().responds()));
        List<Integer> mainSide = findMainSide();
        this.nodes = reports.keySet().stream()
                .map(id -> diagnoseNode(id, contacts.get(id), mainSide))
                .toList();
    }

    /**
     * Diagnoses a cluster.
     *
     * @param contacts the result of asking each node of the map, by node id and in the order of the map
     * @param faults the active faults, as each node has reported them
     */
    public static Diagnosis of(ShardMap map, Map<Integer, NodeContact> contacts, Collection<FaultStatus> faults) {
        Map<Integer, NodeReport> reports = new LinkedHashMap<>();
        contacts.forEach((id, contact) -> reports.put(id, contact.report()));
        Network network = Network.of(map, reports, faults);
        Map<Integer, NodeReport> weighed = new LinkedHashMap<>(reports);
        contacts.forEach((id, contact) -> {
            if (contact.isUnknown(id, map.nodeName(id), reports, network)) {
                weighed.put(id, NodeReport.ofUnresponsive(NodeCondition.UNKNOWN));
            }
        });
        return new Diagnosis(map, weighed, contacts, mergeById(faults), network);
    }

    private @Nullable GroupDiagnosis groupOf(ShardMap.@Nullable Group group) {
        return group == null ? null : group(group.groupId());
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

    private NodeDiagnosis diagnoseNode(int id, NodeContact contact, List<Integer> mainSide) {
        NodeReport report = reports.get(id);
        NodeCondition condition = report.condition();
        List<Integer> unreachable = condition.responds()
                ? nodeIds(peer -> peer.condition().responds()).stream()
                        .filter(peer -> !network.areConnected(id, peer))
                        .toList()
                : List.of();
        boolean isCutOff = (condition == NodeCondition.UP || condition == NodeCondition.FULL)
                && !unreachable.isEmpty()
                && isCutOff(id, mainSide);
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
                contact.process(),
                contact.rejectsClient(),
                contact.hasLostData(),
                unreachable,
                causes);
    }

    /** Returns whether the network keeps a node from being useful. A node that is part of any majority is not cut off. */
    private boolean isCutOff(int id, List<Integer> mainSide) {
        if (isInAnyMajority(id) || mayFollowUnaskedLeader(id)) {
            return false;
        }
        boolean isOnServingSide = sides.stream()
                .anyMatch(
                        side -> side.contains(id) && !groupsWithMajorityIn(side).isEmpty());
        return !mainSide.contains(id) && !isOnServingSide
                || groups.stream().anyMatch(group -> isCutOffInGroup(id, group));
    }

    /** Returns whether a node is linked to a member that has not responded, and on which its group's majority depends. */
    private boolean mayFollowUnaskedLeader(int id) {
        List<Integer> silent = nodeIds(report -> report.condition() == NodeCondition.NOT_RESPONDING);
        return groups.stream()
                .filter(group -> group.state() == GroupDiagnosis.State.UNKNOWN
                        && group.members().contains(id))
                .anyMatch(group ->
                        network.connectedTo(id, group.members()).stream().anyMatch(silent::contains));
    }

    boolean isInAnyMajority(int id) {
        return groups.stream()
                .anyMatch(group -> group.hasMajority() && group.connected().contains(id));
    }

    /** Returns whether a member cannot reach its leader or, if there is no majority, the other working members. */
    private boolean isCutOffInGroup(int id, GroupDiagnosis group) {
        if (!group.members().contains(id)) {
            return false;
        }
        if (group.hasMajority()) {
            return group.leaderId() == 0
                    ? network.connectedTo(id, group.connected()).isEmpty()
                    : !network.areConnected(id, group.leaderId());
        }
        // A member on another side is cut off only if that is not the main side.
        return !group.connected().contains(id)
                && sides.stream().anyMatch(side -> side.contains(id) && side.containsAll(group.connected()))
                && network.connectedTo(id, group.connected()).size()
                        < group.connected().size();
    }

    /** Returns a node as it would be diagnosed for its full disk alone, or null unless a fault has filled that disk. */
    public @Nullable NodeDiagnosis asFilledByFault(NodeDiagnosis node) {
        List<FaultStatus> causes = faults.stream()
                .filter(fault -> hasRule(fault, rule -> fillsDisk(rule, node.nodeId())))
                .toList();
        return causes.isEmpty()
                ? null
                : new NodeDiagnosis(
                        node.nodeId(),
                        node.name(),
                        NodeCondition.FULL,
                        node.process(),
                        false,
                        false,
                        List.of(),
                        causes);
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

    /** Returns the shard map in which a shard that has been handed over already belongs to its target. */
    public ShardMap servingMap() {
        int[] groupIds = map.shardGroups().clone();
        shards.stream()
                .filter(ShardDiagnosis::isHandedOver)
                .forEach(shard ->
                        groupIds[shard.shardId()] = shard.server().group().groupId());
        return new ShardMap(
                map.revision(),
                map.number(),
                map.clusterId(),
                groupIds,
                map.movingTo(),
                map.groups(),
                map.nodes(),
                map.migrationSettings());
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

    /** Diagnoses a group that has not joined yet, as it would be once its nodes had created their replicas. */
    public GroupDiagnosis predictGroup(String name, List<Integer> nodeIds) {
        return predictGroup(name, nodeIds, fault -> false);
    }

    /** Diagnoses a group that has not joined yet, as it would be without the faults that match {@code isIgnored}. */
    public GroupDiagnosis predictGroup(String name, List<Integer> nodeIds, Predicate<FaultStatus> isIgnored) {
        List<FaultStatus> remaining = faults.stream().filter(isIgnored.negate()).toList();
        ShardMap.Group group = new ShardMap.Group(Integer.MAX_VALUE, name, nodeIds, 0);
        Map<Integer, NodeReport> joined = new LinkedHashMap<>(reports);
        joined.replaceAll((id, report) -> report.condition().responds() && report.condition() != NodeCondition.WIPED
                ? report.withCondition(
                        regainsSpace(id, remaining) ? NodeCondition.UP : report.condition(),
                        Map.of(group.groupId(), NodeReport.Replica.FOLLOWER))
                : report);
        return GroupDiagnosis.of(group, joined, network.withFaults(remaining));
    }

    /** Returns whether a node is full because of an injected fault that is not among the remaining ones. */
    private boolean regainsSpace(int nodeId, List<FaultStatus> remaining) {
        return reports.get(nodeId).condition() == NodeCondition.FULL
                && faults.stream().anyMatch(fault -> hasRule(fault, rule -> fillsDisk(rule, nodeId)))
                && remaining.stream().noneMatch(fault -> hasRule(fault, rule -> fillsDisk(rule, nodeId)));
    }

    /** Returns the shards in the order of their ids. */
    public List<ShardDiagnosis> shards() {
        return shards;
    }

    /** Returns whether the cluster may have lost a node for good: it is not running, or no other node reaches it. */
    public boolean mayBeLost(int nodeId) {
        return node(nodeId) != null
                && node(nodeId).condition() != NodeCondition.UNKNOWN
                && node(nodeId).condition() != NodeCondition.FOREIGN
                && !isStalledByFault(nodeId);
    }

    private boolean isStalledByFault(int nodeId) {
        return node(nodeId).condition() == NodeCondition.NOT_RESPONDING
                && network.effectBetween(nodeId, nodeId) != FaultEffect.NONE;
    }

    /** Returns the names of the nodes that should get a replica of a group, and that no node is known to reach. */
    public List<String> missingTargets(GroupDiagnosis group) {
        return nodes.stream()
                .filter(node -> group.group().nodeIds().contains(node.nodeId())
                        && !group.members().contains(node.nodeId()))
                .filter(node -> !node.condition().responds() && node.condition() != NodeCondition.UNKNOWN)
                .map(NodeDiagnosis::name)
                .toList();
    }

    /** Returns the node that acts as a group's leader and appends writes, even without a majority, or 0 if none does. */
    public int actingLeaderId(GroupDiagnosis group) {
        Map<Integer, NodeReport.Replica> replicas = new LinkedHashMap<>();
        reports.forEach((id, report) -> replicas.compute(
                id, (unused, old) -> report.replicas().get(group.group().groupId())));
        Integer leaderId = ReplicaState.leader(replicas);
        return leaderId == null ? 0 : leaderId;
    }

    /** Returns the connected member with the most up-to-date log, or 0 if no election is possible or no log was polled. */
    int findCandidate(GroupDiagnosis group) {
        if (group.leaderId() != 0 || !group.hasMajority() || group.needsRepair()) {
            return 0;
        }
        Map<Integer, NodeDiagnostics.Replica> logs = new TreeMap<>();
        for (int id : group.connected()) {
            NodeDiagnostics poll = activityOf(id).latest();
            logs.compute(
                    id,
                    (unused, old) ->
                            poll == null ? null : poll.replica(group.group().groupId()));
        }
        Comparator<NodeDiagnostics.Replica> byRecency = Comparator.<NodeDiagnostics.Replica>comparingLong(
                        log -> log.termAt(log.lastIndex()))
                .thenComparingLong(NodeDiagnostics.Replica::lastIndex);
        return logs.entrySet().stream()
                .max(Map.Entry.comparingByValue(byRecency))
                .map(Map.Entry::getKey)
                .orElse(0);
    }

    /** Returns the groups whose majority a client at a node reaches neither directly nor through another node. */
    List<GroupDiagnosis> groupsBeyondReachOf(int nodeId) {
        List<Integer> firstHops =
                network.connectedTo(nodeId, nodeIds(report -> report.condition().responds()));
        return groups.stream()
                .filter(group -> !group.isController() && group.hasMajority())
                .filter(group -> (group.leaderId() == 0 ? group.connected() : List.of(group.leaderId()))
                        .stream()
                                .allMatch(
                                        id -> network.connectedTo(id, firstHops).isEmpty()))
                .toList();
    }

    public DomainDiagnosis domains() {
        return new DomainDiagnosis(this);
    }

    /**
     * Returns whether a node is cut off because its peers know it with another data directory. That happens if a node
     * starts once without its disk, is readmitted with an empty directory, and then gets the disk back.
     */
    public boolean hasSupersededDirectory(NodeDiagnosis node) {
        return node.condition() == NodeCondition.CUT_OFF
                && reports.get(node.nodeId()).links().stream()
                        .anyMatch(link -> RefusalText.isDirectoryUnknown(node.name(), link));
    }

    /** Returns the nodes that have stayed much slower than their peers. */
    public List<Integer> slowNodeIds() {
        return map().nodes().stream()
                .map(ShardMap.Node::nodeId)
                .filter(id -> findSlowNode(id) != null || hasSlowDisk(id))
                .toList();
    }

    private boolean hasSlowDisk(int nodeId) {
        NodeReport report = reports.get(nodeId);
        return report != null && report.status() != null && report.status().hasSlowDisk();
    }

    boolean hasStalledReads(int nodeId) {
        SlowNode slow = findSlowNode(nodeId);
        return slow != null && slow.cause() == SlowNode.Cause.STALLED_READS;
    }

    /**
     * Returns any node's measurement of a slow node, preferably one of stalled reads, or null.
     */
    public @Nullable SlowNode findSlowNode(int nodeId) {
        return reports.values().stream()
                .filter(report -> report.status() != null)
                .flatMap(report -> report.status().slowNodes().stream())
                .filter(slow -> slow.nodeId() == nodeId)
                .max(Comparator.comparing(slow -> slow.cause() == SlowNode.Cause.STALLED_READS))
                .orElse(null);
    }

    /** Returns what automatic placement is doing or waiting for, according to the leaders that decide it. */
    public List<PlacementTask> placementTasks() {
        List<PlacementTask> tasks = new ArrayList<>();
        reports.forEach((nodeId, report) -> {
            if (report.status() != null) {
                report.status().placementTasks().stream()
                        .filter(task -> group(task.groupId()) != null)
                        .filter(task -> leads(nodeId, ShardMap.CONTROLLER) || leads(nodeId, task.groupId()))
                        .forEach(tasks::add);
            }
        });
        return tasks;
    }

    private boolean leads(int nodeId, int groupId) {
        return group(groupId) != null && group(groupId).leaderId() == nodeId;
    }

    /** Returns the sides into which the responding nodes are divided. Without a partition there is at most one. */
    public List<List<Integer>> sides() {
        return sides;
    }

    /** Returns whether a partition is best shown as its sides, which is not so if it has only cut off single nodes. */
    public boolean isSplit() {
        return sides.stream()
                        .filter(side -> side.size() > 1 || node(side.get(0)).condition() != NodeCondition.CUT_OFF)
                        .count()
                > 1;
    }

    /** Returns the injected faults that block a link between two sides. */
    List<FaultStatus> faultsBetweenSides() {
        return faults.stream()
                .filter(fault -> hasRule(
                        fault,
                        rule -> rule instanceof Fault.OfLink link
                                && FaultEffect.of(rule) == FaultEffect.BLOCKS
                                && sides.stream()
                                        .anyMatch(side -> side.contains(link.from()) != side.contains(link.to()))
                                && reports.containsKey(link.from())
                                && reports.containsKey(link.to())
                                && node(link.from()).condition().responds()
                                && node(link.to()).condition().responds()))
                .toList();
    }

    /** Returns the groups whose majority is on one side of a partition. */
    List<GroupDiagnosis> groupsWithMajorityIn(List<Integer> side) {
        return groups.stream()
                .filter(group ->
                        group.hasMajority() && group.connected().stream().anyMatch(side::contains))
                .toList();
    }

    /** Returns the kinds of the {@link #otherFaults} that target a node, such as {@code delay}, without slow motion. */
    public List<String> otherFaultKinds(int nodeId) {
        return otherFaults().stream()
                .filter(fault -> !fault.id().equals(SlowMotion.ID))
                .filter(fault -> isTarget(fault, nodeId))
                .flatMap(fault -> fault.rules().stream().map(FaultStatus.Rule::fault))
                .filter(rule -> rule.concerns(nodeId))
                .map(rule -> rule.text(String::valueOf).split(" ", 2)[0])
                .distinct()
                .toList();
    }

    /** Returns whether no node has more links under a fault. Under {@code delay n3}, each peer of n3 has only one. */
    private static boolean isTarget(FaultStatus fault, int nodeId) {
        Map<Integer, Set<Integer>> peers = new HashMap<>();
        for (FaultStatus.Rule rule : fault.rules()) {
            if (rule.fault() instanceof Fault.OfLink link) {
                peers.computeIfAbsent(link.from(), id -> new HashSet<>()).add(link.to());
                peers.computeIfAbsent(link.to(), id -> new HashSet<>()).add(link.from());
            }
        }
        int own = peers.getOrDefault(nodeId, Set.of()).size();
        return peers.values().stream().allMatch(others -> others.size() <= own);
    }

    /** Returns the diagnosis with the activity that one more poll of the nodes has shown. */
    public Diagnosis withPoll(Map<Integer, NodeDiagnostics> diagnostics) {
        Map<Integer, NodeReport> observed = new LinkedHashMap<>(reports);
        diagnostics.forEach((id, poll) ->
                observed.put(id, reports.get(id).withActivity(activityOf(id).after(poll))));
        return new Diagnosis(map, observed, contacts, faults, network);
    }

    ReplicaActivity activityOf(int nodeId) {
        return reports.containsKey(nodeId) ? reports.get(nodeId).activity() : ReplicaActivity.NONE;
    }

    /** Returns the active faults, the oldest first, each with the rules of all nodes that respond. */
    public List<FaultStatus> faults() {
        return faults;
    }

    /** Returns the faults that have at least the given effect inside one of the nodes, or between two of them. */
    List<FaultStatus> faultsAmong(Collection<Integer> nodeIds, FaultEffect effect) {
        Predicate<Fault> isAmong = rule -> rule instanceof Fault.OfLink link
                ? nodeIds.contains(link.from()) && nodeIds.contains(link.to())
                : nodeIds.stream().anyMatch(rule::concerns);
        return faults.stream()
                .filter(fault ->
                        hasRule(fault, isAmong.and(rule -> FaultEffect.of(rule).isAtLeast(effect))))
                .toList();
    }

    /** Returns the active faults that are not the cause of any node's condition or of a split, such as delays. */
    public List<FaultStatus> otherFaults() {
        List<FaultStatus> splitting = isSplit() ? faultsBetweenSides() : List.of();
        return faults.stream()
                .filter(fault -> !splitting.contains(fault))
                .filter(fault -> nodes.stream().noneMatch(node -> node.causes().contains(fault)))
                .toList();
    }

    /** Returns whether all nodes are up, all groups and shards are available, no fault is active and no move waits. */
    public boolean isHealthy() {
        return faults.isEmpty()
                && !network.hasBlockedLinks()
                && nodes.stream().allMatch(node -> node.condition() == NodeCondition.UP)
                && groups.stream()
                        .allMatch(group -> group.state() == GroupDiagnosis.State.AVAILABLE || !group.reportsRoles())
                && shards.stream().noneMatch(shard -> shard.isFrozen() || shard.hasStalledReads())
                && placementTasks().stream().noneMatch(PlacementTask::isOverdue)
                && !areMovesPaused();
    }

    /**
     * Returns whether every shard has a leader that is connected to a majority with space, and that sends its replies, and
     * none is frozen. A fault may still delay a write beyond its timeout.
     */
    public boolean isWritable() {
        return shards.stream().map(ShardDiagnosis::server).allMatch(group -> group != null && acceptsWrites(group));
    }

    /** Returns whether every shard {@linkplain #isWritable is writable}, and nothing is known to make requests fail. */
    public boolean servesRequests() {
        return isWritable()
                && shards.stream().noneMatch(ShardDiagnosis::hasStalledReads)
                && SevereFaults.find(this).isEmpty();
    }

    private boolean acceptsWrites(GroupDiagnosis group) {
        Predicate<Fault> dropsReplies = rule -> rule instanceof Fault.DropReplies && rule.concerns(group.leaderId());
        if (faults.stream().anyMatch(fault -> hasRule(fault, dropsReplies))) {
            return false;
        }
        return group.state() == GroupDiagnosis.State.AVAILABLE
                || group.state() == GroupDiagnosis.State.UNKNOWN
                        && !group.waitsForCopy()
                        && (group.leaderId() != 0 || !group.reportsRoles() && group.hasMajority())
                        && group.connected().stream()
                                .allMatch(id -> reports.get(id).condition() == NodeCondition.UP);
    }

    public boolean areAllNodesPaused() {
        return nodes.stream().allMatch(node -> node.condition() == NodeCondition.PAUSED);
    }

    /** Returns whether shards are moving, and will not arrive until someone resumes the migrations. */
    public boolean areMovesPaused() {
        return map.moves() > 0 && map.migrationSettings().needsResume();
    }

    // --- remedies ---

    /**
     * Returns the commands, each of which alone lets all of the given groups accept writes again.
     * If only a combination does, the result is {@code mend}. It is empty if no command on this machine is known to.
     */
    public List<Suggestion> remediesFor(Collection<GroupDiagnosis> broken) {
        Set<Suggestion> candidates = new LinkedHashSet<>();
        nodes.stream()
                .map(NodeDiagnosis::processRemedy)
                .filter(command -> command != null)
                .forEach(candidates::add);
        faults.forEach(fault -> candidates.add(healCommand(fault)));
        List<Suggestion> remedies = candidates.stream()
                .filter(command -> areRepairedBy(broken, Set.of(command)))
                .toList();
        return remedies.isEmpty() && !candidates.isEmpty() && areRepairedBy(broken, candidates)
                ? List.of(Suggestion.of("mend"))
                : remedies;
    }

    private static Suggestion healCommand(FaultStatus fault) {
        return Suggestion.of("heal", fault.id());
    }

    /** Diagnoses the cluster as it would be after the commands, and returns whether the groups would accept writes. */
    private boolean areRepairedBy(Collection<GroupDiagnosis> broken, Set<Suggestion> commands) {
        List<FaultStatus> remaining = faults.stream()
                .filter(fault -> !commands.contains(healCommand(fault)))
                .toList();
        boolean isInMemory = reports.values().stream()
                .anyMatch(report ->
                        report.status() != null && !report.status().store().isDurable());
        Map<Integer, NodeReport> repaired = new LinkedHashMap<>(reports);
        for (NodeDiagnosis node : nodes) {
            int id = node.nodeId();
            NodeReport report = reports.get(id);
            if (node.processRemedy() != null && commands.contains(node.processRemedy())) {
                boolean keepsData = !isInMemory || node.condition() == NodeCondition.PAUSED;
                repaired.put(
                        id, report.withCondition(NodeCondition.UP, keepsData ? followerOfAllGroups(id) : Map.of()));
            } else if (regainsSpace(id, remaining)) {
                repaired.put(id, report.withCondition(NodeCondition.UP, report.replicas()));
            }
        }
        Network repairedNetwork = network.withFaults(remaining);
        return broken.stream()
                .map(group -> GroupDiagnosis.of(group.group(), repaired, repairedNetwork))
                .filter(group -> !group.waitsForCopy())
                .noneMatch(group ->
                        group.needsRepair() || group.state() == GroupDiagnosis.State.UNKNOWN && group.reportsRoles());
    }

    private Map<Integer, NodeReport.Replica> followerOfAllGroups(int nodeId) {
        Map<Integer, NodeReport.Replica> replicas = new LinkedHashMap<>();
        for (GroupDiagnosis group : groups) {
            if (group.members().contains(nodeId) || group.group().nodeIds().contains(nodeId)) {
                replicas.put(group.group().groupId(), NodeReport.Replica.FOLLOWER);
            }
        }
        return replicas;
    }
}
