package kvctl.node.sim;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import kvctl.node.core.NodeCore;
import kvctl.node.sim.LastingFault.Kind;
import kvctl.node.topology.FailureDomains;
import kvctl.protocol.ShardMap;
import org.jspecify.annotations.Nullable;

/**
 * Says what the manual lets a user expect of automatic placement. It looks at the live replicas and the injected faults,
 * and never at the reports from which the controller decides.
 */
record PlacementOracle(SimKvCluster cluster, LastingFaultInjector faults) {
    /**
     * The availability of a group at one moment.
     *
     * @param currentReplicas the number of voters that follow the leader over a working link
     * @param gatewayIds the nodes that can serve the group's keys, because they reach its leader
     */
    record Service(long currentReplicas, List<Integer> gatewayIds) {
        boolean isAtLeast(Service other) {
            // Members come first, because progress is promised through them, and not through the other nodes.
            return currentReplicas > other.currentReplicas
                    || currentReplicas == other.currentReplicas && gatewayIds.containsAll(other.gatewayIds);
        }
    }

    Service serviceOf(int groupId) {
        int leaderId = cluster.leaderId(groupId);
        List<Integer> linked = leaderId == 0 ? List.of() : faults.linkedTo(leaderId);
        long current = voterIds(groupId).stream()
                .filter(id -> linked.contains(id) && core(id).localGroupIds().contains(groupId))
                .filter(id -> core(id).raftStatus(groupId).leaderId() == leaderId)
                .count();
        return new Service(current, linked);
    }

    private NodeCore core(int nodeId) {
        return cluster.server(nodeId).core();
    }

    /** Returns the voters according to the group's leader, or none if it has no leader. */
    List<Integer> voterIds(int groupId) {
        int leaderId = cluster.leaderId(groupId);
        return leaderId == 0
                ? List.of()
                : core(leaderId).raftStatus(groupId).members().voterNodeIds();
    }

    /** Returns whether a group has a leader that reaches a majority with space. */
    boolean canCommit(ShardMap.Group group) {
        int leaderId = cluster.leaderId(group.groupId());
        List<Integer> voterIds = voterIds(group.groupId());
        long working = voterIds.stream()
                .filter(id -> faults.areLinked(leaderId, id) && !faults.has(id, Kind.FULL_DISK))
                .count();
        return 2 * working > voterIds.size();
    }

    /** Returns whether so few of the nodes that matter are lost that a partition is unlikely. */
    boolean mayReplace(ShardMap map) {
        List<Integer> lostIds =
                cluster.nodeIds().stream().filter(faults::isLost).toList();
        long withReplicas = lostIds.stream()
                .filter(id ->
                        map.groups().stream().anyMatch(group -> group.nodeIds().contains(id)))
                .count();
        return 2 * withReplicas <= map.nodes().size() - lostIds.size();
    }

    /** Returns the number of ordered pairs of members that share a failure domain. */
    long crowding(List<Integer> memberIds) {
        FailureDomains domains = FailureDomains.of(cluster.shardMap().nodes());
        return memberIds.stream()
                .flatMap(a -> memberIds.stream().filter(b -> domains.domainOf(a).equals(domains.domainOf(b))))
                .count();
    }

    /** Returns what automatic placement has still to do, or null if there is nothing. */
    @Nullable
    String findProblem() {
        ShardMap map = cluster.shardMap();
        if (!canCommit(map.group(ShardMap.CONTROLLER))) {
            return null;
        }
        List<Integer> slowIds = findSlowNodes(map);
        for (ShardMap.Group group :
                map.groups().stream().filter(this::canCommit).toList()) {
            int leaderId = cluster.leaderId(group.groupId());
            if (slowIds != null && slowIds.contains(leaderId) && group.nodeIds().size() > 1) {
                return group.name() + " has a slow leader";
            } else if (slowIds != null && !findNodesReportedSlow().equals(slowIds)) {
                return "the wrong nodes count as slow";
            } else if (mayReplace(map) && canBeRepaired(group.groupId())) {
                return group.name() + " has not got its voters back: " + voterIds(group.groupId());
            }
        }
        return FailureDomains.isOnOneHost(map.nodes()) || areLeadersBalanced(map) ? null : "the leaders are uneven";
    }

    /** Returns the nodes that {@code status} would name as slow. */
    List<Integer> findNodesReportedSlow() {
        return cluster.nodeIds().stream()
                .filter(id -> !faults.isLost(id))
                .flatMap(id -> core(id).slowNodeIds().stream())
                .distinct()
                .sorted()
                .toList();
    }

    /**
     * Returns the nodes that must count as slow, or null if a second fault can hide a disk's peers or its writes, or can
     * leave a node with no link but a slow one.
     */
    private @Nullable List<Integer> findSlowNodes(ShardMap map) {
        boolean isUncertain = faults.hasAny(Kind.SLOW_DISK)
                        && (faults.all().size() > 1 || map.owner(0).nodeIds().size() == 1)
                || faults.hasAny(Kind.LOSSY_LINK, Kind.DELAYED_LINK)
                        && faults.all().size() > 1;
        return isUncertain
                ? null
                : cluster.nodeIds().stream()
                        .filter(id -> faults.has(id, Kind.SLOW_DISK))
                        .toList();
    }

    private boolean canBeRepaired(int groupId) {
        List<Integer> voterIds = voterIds(groupId);
        List<Integer> sourceIds = new ArrayList<>(findSuccessors(groupId));
        sourceIds.add(cluster.leaderId(groupId));
        for (int lostId : voterIds.stream().filter(faults::isLost).toList()) {
            for (int id : cluster.nodeIds()) {
                List<Integer> members = new ArrayList<>(voterIds);
                members.set(members.indexOf(lostId), id);
                if (!voterIds.contains(id)
                        && hasGoodDisk(id)
                        && !faults.has(id, Kind.SMALL_DISKS)
                        && sourceIds.stream().anyMatch(source -> faults.areLinked(source, id))
                        && crowding(members) <= crowding(voterIds)) {
                    return true;
                }
            }
        }
        return false;
    }

    private boolean hasGoodDisk(int nodeId) {
        return !faults.has(nodeId, Kind.FULL_DISK) && !faults.has(nodeId, Kind.SLOW_DISK);
    }

    /** Returns the voters without any fault that could lead a group instead of a leader that no user has chosen. */
    private List<Integer> findSuccessors(int groupId) {
        return core(cluster.leaderId(groupId)).isLeadershipPinned(groupId)
                ? List.of()
                : voterIds(groupId).stream()
                        .filter(id -> hasGoodDisk(id) && !faults.isLost(id) && !faults.has(id, Kind::isOnLink))
                        .toList();
    }

    /** Returns whether no chain of transfers leads from any node to one that leads at least two groups fewer. */
    private boolean areLeadersBalanced(ShardMap map) {
        Map<Integer, Integer> counts = new TreeMap<>();
        Map<Integer, Set<Integer>> reachable = new TreeMap<>();
        cluster.nodeIds().forEach(id -> reachable.put(id, new TreeSet<>()));
        for (ShardMap.Group group : map.dataGroups()) {
            int leaderId = cluster.leaderId(group.groupId());
            if (leaderId != 0) {
                counts.merge(leaderId, 1, Integer::sum);
                reachable.get(leaderId).addAll(canCommit(group) ? findSuccessors(group.groupId()) : List.of());
            }
        }
        for (int via : cluster.nodeIds()) {
            List<Integer> next = List.copyOf(reachable.get(via));
            reachable.values().stream().filter(ids -> ids.contains(via)).forEach(ids -> ids.addAll(next));
        }
        return counts.keySet().stream()
                .allMatch(from -> reachable.get(from).stream()
                        .allMatch(to -> counts.get(from) - counts.getOrDefault(to, 0) <= 1));
    }
}
