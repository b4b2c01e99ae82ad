package kvctl.node.health;

import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import kvctl.protocol.Fault;
import kvctl.protocol.FaultEffect;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;

/**
 * The links between the nodes. A link is blocked if an injected fault lets no message through, or if the nodes' reports
 * show that it does not work. Two nodes are connected if messages pass in both directions. Immutable.
 */
public final class Network {

    /** The effect of the faults on each direction of a link. A fault inside a node is that of its link to itself. */
    private final Map<List<Integer>, FaultEffect> effects = new HashMap<>();

    /** The blocked links that no injected fault explains. */
    private final Set<List<Integer>> brokenLinks;

    private Network(Collection<Fault> rules, Set<List<Integer>> brokenLinks) {
        this.brokenLinks = brokenLinks;
        brokenLinks.forEach(link -> effects.put(link, FaultEffect.BLOCKS));
        for (Fault rule : rules) {
            List<Integer> ends = rule instanceof Fault.OfLink link
                    ? List.of(link.from(), link.to())
                    : List.of(((Fault.OfNode) rule).node(), ((Fault.OfNode) rule).node());
            effects.merge(ends, FaultEffect.of(rule), FaultEffect::max);
        }
    }

    /** Returns the network that the faults and the reports of the nodes, by node id, describe. */
    public static Network of(ShardMap map, Map<Integer, NodeReport> reports, Collection<FaultStatus> faults) {
        Network injected = new Network(rulesOf(faults), Set.of());
        Set<List<Integer>> brokenLinks = new HashSet<>();
        reports.forEach((from, report) -> reports.forEach((to, peer) -> {
            if (isSettled(report)
                    && isSettled(peer)
                    && (report.reportsLink(map.nodeName(to), false) || hasLostFollower(report, from, peer, to))
                    && injected.effectBetween(from, to) == FaultEffect.NONE) {
                brokenLinks.add(List.of(from, to));
                brokenLinks.add(List.of(to, from));
            }
        }));
        return new Network(rulesOf(faults), brokenLinks);
    }

    /** Returns a network in which nothing but the given rules affects the links. */
    public static Network ofRules(Collection<Fault> rules) {
        return new Network(rules, Set.of());
    }

    private static List<Fault> rulesOf(Collection<FaultStatus> faults) {
        return faults.stream()
                .filter(fault -> !fault.id().equals(FaultEffect.SLOW_MOTION_ID))
                .flatMap(fault -> fault.rules().stream())
                .map(FaultStatus.Rule::fault)
                .toList();
    }

    private static boolean isSettled(NodeReport node) {
        return (node.condition() == NodeCondition.UP || node.condition() == NodeCondition.FULL) && !node.isConnecting();
    }

    /** Returns whether a leader gets no replies from a follower that has itself stopped waiting for a leader. */
    private static boolean hasLostFollower(NodeReport leader, int leaderId, NodeReport follower, int followerId) {
        for (Map.Entry<Integer, NodeReport.Replica> each : leader.replicas().entrySet()) {
            NodeReport.Replica other = follower.replicas().get(each.getKey());
            if (each.getValue().leaderId() == leaderId
                    && other != null
                    && other.is(Role.PRE_CANDIDATE)
                    && other.term() <= each.getValue().term()) {
                for (NodeStatus.Peer peer : each.getValue().followers()) {
                    if (peer.nodeId() == followerId && !peer.alive()) {
                        return true;
                    }
                }
            }
        }
        return false;
    }

    /** Returns the network as it would be if only the given faults were active. */
    public Network withFaults(Collection<FaultStatus> faults) {
        return new Network(rulesOf(faults), brokenLinks);
    }

    public boolean isBlocked(int from, int to) {
        return effectOn(from, to) == FaultEffect.BLOCKS;
    }

    private FaultEffect effectOn(int from, int to) {
        return effects.isEmpty() ? FaultEffect.NONE : effects.getOrDefault(List.of(from, to), FaultEffect.NONE);
    }

    /** Returns the worst effect on an exchange between two nodes, from their link or from inside either of them. */
    public FaultEffect effectBetween(int a, int b) {
        return effectOn(a, b).max(effectOn(b, a)).max(effectOn(a, a)).max(effectOn(b, b));
    }

    /** Returns the worst effect on the nodes and on those of the links between them that are not blocked. */
    FaultEffect timingEffectWithin(List<Integer> nodeIds) {
        return nodeIds.stream()
                .flatMap(a -> connectedTo(a, nodeIds).stream().map(b -> effectBetween(a, b)))
                .reduce(FaultEffect.NONE, FaultEffect::max);
    }

    public boolean areConnected(int a, int b) {
        return !isBlocked(a, b) && !isBlocked(b, a);
    }

    public boolean hasBlockedLinks() {
        return effects.containsValue(FaultEffect.BLOCKS);
    }

    /** Returns whether the link between two nodes does not work although no injected fault affects it. */
    public boolean isBroken(int a, int b) {
        return brokenLinks.contains(List.of(a, b));
    }

    /** Returns the candidates that are connected to the node, which includes the node itself if it is one. */
    public List<Integer> connectedTo(int nodeId, Collection<Integer> candidates) {
        return candidates.stream().filter(id -> areConnected(nodeId, id)).toList();
    }

    /** Divides nodes into sides, between which no two nodes are connected. The sides keep the order of the nodes. */
    public List<List<Integer>> sidesOf(List<Integer> nodes) {
        List<List<Integer>> sides = new ArrayList<>();
        Set<Integer> assigned = new HashSet<>();
        for (int first : nodes) {
            if (assigned.add(first)) {
                List<Integer> side = new ArrayList<>(List.of(first));
                for (int i = 0; i < side.size(); i++) {
                    connectedTo(side.get(i), nodes).stream()
                            .filter(assigned::add)
                            .forEach(side::add);
                }
                sides.add(nodes.stream().filter(side::contains).toList());
            }
        }
        return sides;
    }
}
