package kvctl.node.topology;

import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import kvctl.protocol.ShardMap;

/**
 * The failure domains of a cluster: the sets of nodes that can fail together. A node's domain is its zone, or else its
 * host. If that puts all nodes into one domain, the hosts are the domains, and on a single host the nodes themselves.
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

    private final Map<Integer, Domain> byNodeId = new LinkedHashMap<>();

    private FailureDomains(List<ShardMap.Node> nodes, Function<ShardMap.Node, Domain> domainOf) {
        nodes.forEach(node -> byNodeId.put(node.nodeId(), domainOf.apply(node)));
    }

    public static FailureDomains of(List<ShardMap.Node> nodes) {
        FailureDomains zones = new FailureDomains(
                nodes, node -> node.zone().isEmpty() ? hostOf(node) : new Domain(Kind.ZONE, node.zone()));
        if (zones.domains().size() > 1) {
            return zones;
        }
        return isOnOneHost(nodes) ? ofSeparateNodes(nodes) : new FailureDomains(nodes, FailureDomains::hostOf);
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

    /** Returns whether some domain has several nodes. */
    public boolean isAnyShared() {
        return domains().size() < byNodeId.size();
    }

    /** Returns how many of a group's members are in the same domain as a node, which need not be a member. */
    public int countInDomainOf(int nodeId, Collection<Integer> memberIds) {
        Domain domain = domainOf(nodeId);
        int count = 0;
        for (int memberId : memberIds) {
            count += domain.equals(domainOf(memberId)) ? 1 : 0;
        }
        return count;
    }

    /** Returns whether a group is spread at least as evenly after one of its replicas has moved to another node. */
    public boolean keepsSpread(Collection<Integer> memberIds, int fromNodeId, int toNodeId) {
        return domainOf(fromNodeId).equals(domainOf(toNodeId))
                || countInDomainOf(toNodeId, memberIds) < countInDomainOf(fromNodeId, memberIds);
    }

    /**
     * Chooses the node for a group's next replica: one in the domain with the fewest members, then the one with the
     * fewest replicas, then the one with the lowest id. This rule must never change, because the initial groups of a
     * topology with zones are derived by it.
     *
     * @param replicaCounts the candidates' ids, and the number of replicas that each has
     * @return the id of the node, or 0 if all candidates are members already
     */
    public int chooseNode(Collection<Integer> memberIds, Map<Integer, Integer> replicaCounts) {
        return replicaCounts.keySet().stream()
                .filter(nodeId -> !memberIds.contains(nodeId))
                .min(Comparator.comparing((Integer nodeId) -> countInDomainOf(nodeId, memberIds))
                        .thenComparing(replicaCounts::get)
                        .thenComparing(nodeId -> nodeId))
                .orElse(0);
    }
}
