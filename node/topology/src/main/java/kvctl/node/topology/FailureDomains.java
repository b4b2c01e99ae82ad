package kvctl.node.topology;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import kvctl.protocol.ShardMap;

/**
 * The failure domains of a cluster: the sets of nodes that can fail together. A node's domain is its zone, or else the
 * only zone on its host, or else its host. If that puts all nodes into one domain, the hosts are the domains, and on a
 * single host the nodes themselves.
 *
 * <p>A group is spread first over the domains, and then over the hosts. Keeping a minority on each host takes precedence
 * over both, so that zones never reduce the tolerance of a lost host, even if a host has several zones.
 * This class is internal and immutable.
 */
public final class FailureDomains {
    /** The property that the nodes of a domain share. */
    public enum Kind {
        ZONE,
        HOST,
        NODE
    }

    /** A failure domain, with the name of its zone, host or node. */
    public record Domain(Kind kind, String name) {}

    /** Exceeds the size of any group, so that the criteria of {@link #placementCost} are compared in order. */
    private static final int COST_RADIX = 1 << 10;

    private final Map<Integer, Domain> byNodeId = new LinkedHashMap<>();

    /** The host of each node. The map is empty if hosts are ignored. */
    private final Map<Integer, Domain> hostsByNodeId = new LinkedHashMap<>();

    private FailureDomains(List<ShardMap.Node> nodes, Function<ShardMap.Node, Domain> domainOf) {
        nodes.forEach(node -> byNodeId.put(node.nodeId(), domainOf.apply(node)));
    }

    public static FailureDomains of(List<ShardMap.Node> nodes) {
        FailureDomains domains = ofZones(nodes, node -> node.zone().isEmpty() ? zoneOfHost(node, nodes) : node.zone());
        if (!isOnOneHost(nodes)) {
            nodes.forEach(node -> domains.hostsByNodeId.put(node.nodeId(), hostOf(node)));
        }
        return domains;
    }

    /**
     * Returns domains in which no node inherits a zone, and the hosts within a zone are ignored. The nodes that
     * {@link #chooseNode} chooses for them must never change, because they form the initial groups of a topology.
     */
    static FailureDomains forInitialPlacement(List<ShardMap.Node> nodes) {
        return ofZones(nodes, ShardMap.Node::zone);
    }

    private static FailureDomains ofZones(List<ShardMap.Node> nodes, Function<ShardMap.Node, String> zoneOf) {
        FailureDomains zones = new FailureDomains(nodes, node -> {
            String zone = zoneOf.apply(node);
            return zone.isEmpty() ? hostOf(node) : new Domain(Kind.ZONE, zone);
        });
        if (zones.domains().size() > 1) {
            return zones;
        }
        return isOnOneHost(nodes) ? ofSeparateNodes(nodes) : new FailureDomains(nodes, FailureDomains::hostOf);
    }

    /** Returns the zone of a node's host, or an empty string if the host has no zone or several. */
    private static String zoneOfHost(ShardMap.Node node, List<ShardMap.Node> nodes) {
        List<String> zones = nodes.stream()
                .filter(other -> !other.zone().isEmpty() && hostOf(other).equals(hostOf(node)))
                .map(ShardMap.Node::zone)
                .distinct()
                .toList();
        return zones.size() == 1 ? zones.get(0) : "";
    }

    /** Returns domains of one node each, regardless of zones and hosts. */
    public static FailureDomains ofSeparateNodes(List<ShardMap.Node> nodes) {
        return new FailureDomains(nodes, node -> new Domain(Kind.NODE, node.name()));
    }

    /** Returns whether all nodes have the same host. Names are not resolved. */
    public static boolean isOnOneHost(List<ShardMap.Node> nodes) {
        return nodes.stream().map(FailureDomains::hostOf).distinct().count() <= 1;
    }

    private static Domain hostOf(ShardMap.Node node) {
        String host = node.host().toLowerCase(Locale.ROOT);
        return new Domain(Kind.HOST, host.equals("localhost") || host.equals("::1") ? Topology.DEFAULT_HOST : host);
    }

    /** Returns the domains in the order of their first nodes. */
    public List<Domain> domains() {
        return byNodeId.values().stream().distinct().toList();
    }

    public Domain domainOf(int nodeId) {
        return byNodeId.get(nodeId);
    }

    public List<Integer> nodeIdsIn(Domain domain) {
        return byNodeId.keySet().stream()
                .filter(nodeId -> domainOf(nodeId).equals(domain))
                .toList();
    }

    /** Returns whether several nodes share a domain, or one of several hosts. */
    public boolean isAnyShared() {
        return domains().size() < byNodeId.size()
                || hostsByNodeId.values().stream().distinct().count() < hostsByNodeId.size();
    }

    /** Returns the domains, followed by the hosts that have nodes in several domains, unless there is only one host. */
    public List<Domain> domainsAndSpanningHosts() {
        List<Domain> all = new ArrayList<>(domains());
        Map<Domain, Domain> domainsByHost = new HashMap<>();
        hostsByNodeId.forEach((nodeId, host) -> {
            Domain previous = domainsByHost.put(host, domainOf(nodeId));
            if (previous != null && !previous.equals(domainOf(nodeId)) && !all.contains(host)) {
                all.add(host);
            }
        });
        return all;
    }

    /** Returns how many of a group's members are in the same domain as a node, which need not be a member. */
    public int countInDomainOf(int nodeId, Collection<Integer> memberIds) {
        return countIn(byNodeId, domainOf(nodeId), memberIds);
    }

    /** Returns how many of the given nodes fail together with a domain or host. */
    public int countLostWith(Domain domain, Collection<Integer> nodeIds) {
        return Math.max(countIn(byNodeId, domain, nodeIds), countIn(hostsByNodeId, domain, nodeIds));
    }

    /** Returns the domains and hosts without which a group has no majority, or none if the group is empty. */
    public List<Domain> domainsNeededBy(Collection<Integer> memberIds) {
        return domainsAndSpanningHosts().stream()
                .filter(domain -> !memberIds.isEmpty() && 2 * countLostWith(domain, memberIds) >= memberIds.size())
                .toList();
    }

    private static int countIn(Map<Integer, Domain> domainsByNodeId, Domain domain, Collection<Integer> nodeIds) {
        int count = 0;
        for (int nodeId : nodeIds) {
            count += domain.equals(domainsByNodeId.get(nodeId)) ? 1 : 0;
        }
        return count;
    }

    /**
     * Ranks a node as a member of a group, where lower is better. The criteria are whether its host would hold half or
     * more of the group, then the number of other members in its domain, and then the number on its host.
     */
    private int placementCost(int nodeId, Collection<Integer> otherIds) {
        int inDomain = countInDomainOf(nodeId, otherIds);
        int onHost = hostsByNodeId.isEmpty() ? 0 : countIn(hostsByNodeId, hostsByNodeId.get(nodeId), otherIds);
        boolean needsHost = onHost > 0 && 2 * (onHost + 1) >= otherIds.size() + 1;
        return ((needsHost ? COST_RADIX : 0) + inDomain) * COST_RADIX + onHost;
    }

    private static List<Integer> without(Collection<Integer> memberIds, Integer nodeId) {
        List<Integer> otherIds = new ArrayList<>(memberIds);
        otherIds.remove(nodeId);
        return otherIds;
    }

    /** Returns whether a group is spread at least as well after one of its replicas has moved to another node. */
    public boolean keepsSpread(Collection<Integer> memberIds, int fromNodeId, int toNodeId) {
        List<Integer> otherIds = without(memberIds, fromNodeId);
        return placementCost(toNodeId, otherIds) <= placementCost(fromNodeId, otherIds);
    }

    /**
     * Chooses the node for a group's next replica: one that spreads the group best, then the one with the fewest
     * replicas, then the one with the lowest id. {@link #forInitialPlacement} depends on this order.
     *
     * @param replicaCounts the candidates' ids, and the number of replicas that each has
     * @return the id of the node, or 0 if all candidates are members already
     */
    public int chooseNode(Collection<Integer> memberIds, Map<Integer, Integer> replicaCounts) {
        return replicaCounts.keySet().stream()
                .filter(nodeId -> !memberIds.contains(nodeId))
                .min(Comparator.comparing((Integer nodeId) -> placementCost(nodeId, memberIds))
                        .thenComparing(replicaCounts::get)
                        .thenComparing(nodeId -> nodeId))
                .orElse(0);
    }

    /**
     * Moves a group's replicas until no single move improves its spread, and updates both arguments.
     *
     * @param replicaCounts the number of replicas on each member and each candidate
     */
    public void spread(List<Integer> memberIds, Map<Integer, Integer> replicaCounts) {
        while (tryImproveSpread(memberIds, replicaCounts)) {
            // Each move lowers the group's total cost, so the loop ends.
        }
    }

    private boolean tryImproveSpread(List<Integer> memberIds, Map<Integer, Integer> replicaCounts) {
        List<Integer> worstFirst = new ArrayList<>(memberIds);
        worstFirst.sort(Comparator.comparing((Integer nodeId) -> -placementCost(nodeId, without(memberIds, nodeId)))
                .thenComparing(nodeId -> -replicaCounts.get(nodeId)));
        for (int from : worstFirst) {
            List<Integer> otherIds = without(memberIds, from);
            int cost = placementCost(from, otherIds);
            int to = cost == 0 ? from : chooseNode(otherIds, replicaCounts);
            if (placementCost(to, otherIds) < cost) {
                memberIds.set(memberIds.indexOf(from), to);
                replicaCounts.merge(from, -1, Integer::sum);
                replicaCounts.merge(to, 1, Integer::sum);
                return true;
            }
        }
        return false;
    }
}
