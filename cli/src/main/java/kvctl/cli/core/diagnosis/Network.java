package kvctl.cli.core.diagnosis;

import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import kvctl.cluster.view.NetworkPartitions;
import kvctl.protocol.Fault;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Role;

/**
 * The links between the nodes. A link is blocked if an injected fault lets no message through, or if the nodes' reports
 * show that it does not work. Two nodes are connected if messages pass in both directions. Immutable.
 */
public final class Network {
    private final Set<List<Integer>> blockedLinks;

    /** The blocked links that no injected fault explains. */
    private final Set<List<Integer>> brokenLinks;

    private Network(Collection<FaultStatus> faults, Set<List<Integer>> brokenLinks) {
        this.brokenLinks = brokenLinks;
        this.blockedLinks = new HashSet<>(brokenLinks);
        for (Fault rule : NetworkPartitions.linkBlockingRules(faults, false)) {
            Fault.OfLink link = (Fault.OfLink) rule;
            blockedLinks.add(List.of(link.from(), link.to()));
        }
    }

    static Network of(Map<Integer, NodeReport> reports, Collection<FaultStatus> faults) {
        List<Fault> rules = NetworkPartitions.linkBlockingRules(faults, true);
        Set<List<Integer>> brokenLinks = new HashSet<>();
        reports.forEach((from, report) -> reports.forEach((to, peer) -> {
            if (isSettled(report)
                    && isSettled(peer)
                    && (report.disconnectedPeers().contains(to) || hasLostFollower(report, from, peer, to))
                    && rules.stream().noneMatch(rule -> rule instanceof Fault.OfLink && rule.parts(from, to))) {
                brokenLinks.add(List.of(from, to));
                brokenLinks.add(List.of(to, from));
            }
        }));
        return new Network(faults, brokenLinks);
    }

    private static boolean isSettled(NodeReport node) {
        return (node.condition() == NodeCondition.UP || node.condition() == NodeCondition.FULL)
                && !node.hasJustStarted();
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
    Network withFaults(Collection<FaultStatus> faults) {
        return new Network(faults, brokenLinks);
    }

    public boolean isBlocked(int from, int to) {
        return blockedLinks.contains(List.of(from, to));
    }

    public boolean areConnected(int a, int b) {
        return !isBlocked(a, b) && !isBlocked(b, a);
    }

    public boolean hasBlockedLinks() {
        return !blockedLinks.isEmpty();
    }

    /** Returns whether the link between two nodes does not work although no injected fault affects it. */
    public boolean isBroken(int a, int b) {
        return brokenLinks.contains(List.of(a, b));
    }

    /** Returns the candidates that are connected to the node, which includes the node itself if it is one. */
    List<Integer> connectedTo(int nodeId, Collection<Integer> candidates) {
        return candidates.stream().filter(id -> areConnected(nodeId, id)).toList();
    }

    /** Divides nodes into sides, between which no two nodes are connected. The sides keep the order of the nodes. */
    List<List<Integer>> sidesOf(List<Integer> nodes) {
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
