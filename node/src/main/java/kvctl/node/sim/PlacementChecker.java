package kvctl.node.sim;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.random.RandomGenerator;
import kvctl.node.control.DiskSpaceTracker;
import kvctl.node.topology.FailureDomains;
import kvctl.protocol.ShardMap;
import org.jspecify.annotations.Nullable;

/**
 * Checks automatic placement at the end of a run. Among random faults, an outage cannot be attributed to an automatic
 * action. This class therefore injects one lasting fault into the healed cluster, and waits for the expected response
 * while an {@link AvailabilityProbe} writes to every group. It then removes the fault, after which the cluster must
 * become balanced and stay idle.
 */
final class PlacementChecker {
    static final int POLL_INTERVAL_MS = 50;
    static final int REPLACE_AFTER_MS = 12 * POLL_INTERVAL_MS;

    /** This exceeds the time for which a node is left alone after it has started. */
    private static final int QUIET_MS = 16 * POLL_INTERVAL_MS;

    private static final int TIMEOUT_MS = 20_000;
    private static final int SLOW_SYNC_MS = 55;

    private final SimKvCluster cluster;
    private final RandomGenerator random;
    private final int flushStepMs;
    private final Set<Integer> lostIds = new TreeSet<>();
    private final Set<Integer> slowIds = new TreeSet<>();
    private int fullId;
    private long actionCount;
    private long lastActionMs;
    private String lastAction = "";

    /** Turns automatic placement on. Must be called before the nodes start. */
    PlacementChecker(SimKvCluster cluster, SimLimits limits) {
        this.flushStepMs = limits.flushStepMs();
        this.cluster = cluster;
        this.random = cluster.simulation().newRandom("placement");
        cluster.enableAutomaticPlacement(POLL_INTERVAL_MS, message -> {
            actionCount++;
            lastActionMs = nowMs();
            lastAction = message;
            cluster.simulation().trace().addComment(cluster.simulation().nowUs(), () -> message);
        });
    }

    long actionCount() {
        return actionCount;
    }

    private long nowMs() {
        return cluster.simulation().nowUs() / 1000;
    }

    /**
     * Runs the checks on a cluster whose random faults have been healed.
     *
     * @param hadFullDisks whether a node may have missed the report that a full disk has space again
     */
    void run(boolean hadFullDisks) {
        cluster.servers().forEach(server -> server.disk().cancelPendingFailures());
        cluster.runFor(hadFullDisks ? DiskSpaceTracker.REPORT_TTL_MS : 0);
        cluster.withClientTimeout(TIMEOUT_MS);
        awaitExpectedPlacement();
        ShardMap before = cluster.shardMap();
        int pinnedId = before.dataGroups().get(0).groupId();
        int pinnedLeaderId = cluster.leaderId(pinnedId);
        cluster.await(cluster.newClient().kv().admin().transferLeadershipAsync(pinnedId, 0), TIMEOUT_MS);

        boolean hasSlowDisks = injectLastingFault();
        AvailabilityProbe probe = new AvailabilityProbe(cluster, flushStepMs + (hasSlowDisks ? SLOW_SYNC_MS : 0));
        awaitExpectedPlacement();
        checkReplacements(before);
        boolean mayMove =
                slowIds.contains(pinnedLeaderId) || losesLeaderOrMajority(before.group(pinnedId), pinnedLeaderId);
        check(mayMove || cluster.leaderId(pinnedId) == pinnedLeaderId, "a pinned leader has moved");

        cluster.startAllNodes();
        cluster.servers().forEach(server -> server.setMinSyncMs(0));
        cluster.servers().forEach(server -> server.disk().setFreeBytes(Long.MAX_VALUE));
        lostIds.clear();
        slowIds.clear();
        fullId = 0;
        awaitExpectedPlacement();
        probe.stop();
        long count = actionCount;
        cluster.runFor(3 * QUIET_MS);
        check(actionCount == count && findProblem() == null, "the balanced cluster has acted again");
    }

    /** Loses a node or a failure domain, or slows one or all disks down. Returns whether any disk is slow. */
    private boolean injectLastingFault() {
        int nodeId = 1 + random.nextInt(cluster.nodeIds().size());
        int kind = random.nextInt(6);
        ShardMap.Group written = cluster.shardMap().owner(0); // An idle disk is not measured.
        if (kind == 0 || kind == 1 && written.nodeIds().size() == 1) {
            cluster.servers().forEach(server -> server.setMinSyncMs(SLOW_SYNC_MS));
        } else if (kind == 1) {
            slowIds.add(written.nodeIds().get(nodeId % written.nodeIds().size()));
            slowIds.forEach(id -> cluster.server(id).setMinSyncMs(SLOW_SYNC_MS));
        } else {
            lostIds.addAll(kind == 2 ? domains().nodeIdsIn(domains().domainOf(nodeId)) : List.of(nodeId));
            lostIds.forEach(cluster::crashNode);
        }
        if (kind == 3) {
            fullId = 1 + nodeId % cluster.nodeIds().size();
            cluster.server(fullId).disk().setFreeBytes(2 * DiskSpaceTracker.DISK_LOW_WATERMARK_BYTES);
        }
        return kind <= 1;
    }

    private void awaitExpectedPlacement() {
        long startMs = nowMs();
        String problem;
        do {
            cluster.runFor(POLL_INTERVAL_MS);
            problem = nowMs() - Math.max(startMs, lastActionMs) < QUIET_MS ? "the cluster keeps acting" : findProblem();
            check(problem == null || nowMs() - startMs < TIMEOUT_MS, problem);
        } while (problem != null);
    }

    private void check(boolean condition, String problem) {
        RuleViolationException.throwUnless(
                condition,
                ClusterRule.SETTLED_PLACEMENT,
                "%s; lost %s, slow %s, the last action was '%s'; %s",
                problem,
                lostIds,
                slowIds,
                lastAction,
                cluster);
    }

    private FailureDomains domains() {
        return FailureDomains.of(cluster.shardMap().nodes());
    }

    private boolean hasMajority(ShardMap.Group group) {
        return group.nodeIds().stream().filter(id -> !lostIds.contains(id)).count() >= group.majority();
    }

    private boolean losesLeaderOrMajority(ShardMap.Group group, int leaderId) {
        return lostIds.contains(leaderId) || !hasMajority(group);
    }

    private boolean mayReplace(ShardMap map) {
        long silent = lostIds.stream()
                .filter(id ->
                        map.groups().stream().anyMatch(group -> group.nodeIds().contains(id)))
                .count();
        return 2 * silent <= map.nodes().size() - lostIds.size();
    }

    /** Returns the number of ordered pairs of members that share a failure domain. */
    private int crowding(List<Integer> memberIds) {
        FailureDomains domains = domains();
        return memberIds.stream()
                .mapToInt(id -> domains.countInDomainOf(id, memberIds))
                .sum();
    }

    private void checkReplacements(ShardMap before) {
        for (ShardMap.Group old : before.groups()) {
            List<Integer> now = cluster.shardMap().group(old.groupId()).nodeIds();
            boolean isAllowed = mayReplace(before)
                    && now.size() == old.nodeIds().size()
                    && crowding(now) <= crowding(old.nodeIds())
                    && old.nodeIds().stream().allMatch(id -> now.contains(id) || lostIds.contains(id))
                    && (old.nodeIds().contains(fullId) || !now.contains(fullId));
            RuleViolationException.throwUnless(
                    isAllowed || now.equals(old.nodeIds()),
                    ClusterRule.HARMLESS_PLACEMENT,
                    "%s moved from %s to %s while %s were lost",
                    old.name(),
                    old.nodeIds(),
                    now,
                    lostIds);
        }
    }

    /** Returns what automatic placement has still to do, or null if there is nothing. */
    private @Nullable String findProblem() {
        ShardMap map = cluster.shardMap();
        if (!hasMajority(map.group(ShardMap.CONTROLLER))) {
            return null;
        }
        for (ShardMap.Group group :
                map.groups().stream().filter(this::hasMajority).toList()) {
            int leaderId = cluster.leaderId(group.groupId());
            if (leaderId == 0 || slowIds.contains(leaderId) && group.nodeIds().size() > 1) {
                return group.name() + " has no leader, or a slow one";
            } else if (!cluster.server(leaderId).core().slowNodeIds().equals(List.copyOf(slowIds))) {
                return "the wrong nodes count as slow";
            } else if (mayReplace(map) && canReplaceLostReplica(group)) {
                return "a replica of " + group.name() + " is not replaced";
            }
        }
        return FailureDomains.isOnOneHost(map.nodes()) || areLeadersBalanced(map) ? null : "the leaders are uneven";
    }

    private boolean canReplaceLostReplica(ShardMap.Group group) {
        for (int lostId : group.nodeIds().stream().filter(lostIds::contains).toList()) {
            for (int id : cluster.nodeIds()) {
                List<Integer> members = new ArrayList<>(group.nodeIds());
                members.set(members.indexOf(lostId), id);
                if (id != fullId
                        && !lostIds.contains(id)
                        && !group.nodeIds().contains(id)
                        && crowding(members) <= crowding(group.nodeIds())) {
                    return true;
                }
            }
        }
        return false;
    }

    /** Returns whether no chain of transfers leads from any node to one that leads at least two groups fewer. */
    private boolean areLeadersBalanced(ShardMap map) {
        Map<Integer, Integer> counts = new TreeMap<>();
        Map<Integer, Set<Integer>> reachable = new TreeMap<>();
        cluster.nodeIds().forEach(id -> reachable.put(id, new TreeSet<>()));
        for (ShardMap.Group group :
                map.dataGroups().stream().filter(this::hasMajority).toList()) {
            int leaderId = cluster.leaderId(group.groupId());
            counts.merge(leaderId, 1, Integer::sum);
            if (!cluster.server(leaderId).core().isLeadershipPinned(group.groupId())) {
                group.nodeIds().stream()
                        .filter(id -> !lostIds.contains(id) && !slowIds.contains(id))
                        .forEach(reachable.get(leaderId)::add);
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
