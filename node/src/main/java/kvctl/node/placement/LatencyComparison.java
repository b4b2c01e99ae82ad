package kvctl.node.placement;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import kvctl.node.control.ControlMessage.FullLink;
import kvctl.node.control.ControlMessage.LatencyReport;
import kvctl.node.control.ControlMessage.LinkLatency;
import kvctl.protocol.SlowNode;
import org.jspecify.annotations.Nullable;

/**
 * Compares nodes by the latencies of their links, which include their disks and their event loops. Something counts as
 * slow only above an absolute floor and in relation to an alternative, so nothing is slow if everything is (HAZARDS
 * M17).
 *
 * @param reports the recent reports of the local node and of the peers that respond, by node id
 * @param slowDiskIds the nodes whose disks have been much slower than those of the others throughout the measurement
 */
public record LatencyComparison(Map<Integer, LatencyReport> reports, Set<Integer> slowDiskIds) {
    public static final LatencyComparison EMPTY = new LatencyComparison(Map.of(), Set.of());

    static final int MIN_SLOW_MS = 50;

    /** The floor for a busy node or link. The node's own work makes it slow, and a successor would inherit that work. */
    static final int MIN_SLOW_BUSY_MS = 1_000;

    /** The number of pieces per full link that a message to another peer may have to wait for. */
    private static final int MAX_QUEUED_PIECES = 4;

    private static final int MIN_SLOWDOWN = 4;

    static boolean isMuchSlower(long latencyMs, long otherMs, int floorMs) {
        return latencyMs >= floorMs && latencyMs >= MIN_SLOWDOWN * otherMs;
    }

    /** Returns whether a node's latest syncs or reads are much slower than those of most other nodes. */
    static boolean hasSlowDisk(int nodeId, Map<Integer, LatencyReport> reports) {
        return isMuchSlower(reports.get(nodeId).syncMs(), peerDiskMs(nodeId, reports), MIN_SLOW_MS);
    }

    /** Returns the upper median of the times that the other nodes need for a sync or a read. */
    private static int peerDiskMs(int nodeId, Map<Integer, LatencyReport> reports) {
        List<Integer> times = reports.keySet().stream()
                .filter(id -> id != nodeId)
                .map(id -> reports.get(id).syncMs())
                .sorted()
                .toList();
        return times.isEmpty() ? Integer.MAX_VALUE : times.get(times.size() / 2);
    }

    /** Returns the latency of a link as the observer has measured it, or else the other end, or null. */
    private @Nullable LinkLatency findLink(int observerId, int nodeId) {
        boolean hasObserverReported = reports.containsKey(observerId);
        LatencyReport report = reports.get(hasObserverReported ? observerId : nodeId);
        int farId = hasObserverReported ? nodeId : observerId;
        for (LinkLatency link : report == null ? List.<LinkLatency>of() : report.links()) {
            if (link.nodeId() == farId) {
                return link;
            }
        }
        return null;
    }

    /** Returns a time that a round trip often exceeds, or 0 if the link has not been measured. */
    int lowMs(int observerId, int nodeId) {
        LinkLatency link = findLink(observerId, nodeId);
        return link == null ? 0 : link.lowMs();
    }

    /** Returns a time that a round trip hardly ever exceeds, which is unlimited if the link has not been measured. */
    int highMs(int observerId, int nodeId) {
        LinkLatency link = findLink(observerId, nodeId);
        return observerId == nodeId ? 0 : link == null ? Integer.MAX_VALUE : link.highMs();
    }

    /** Returns the latency from which a link counts as slow, given the load that one of its ends has reported. */
    private int floorMs(int nodeId, int peerId) {
        LatencyReport report = reports.get(nodeId);
        // A node that waits for its disk is slow, even if the wait keeps its event loop busy.
        if (report == null || slowDiskIds.contains(nodeId)) {
            return MIN_SLOW_MS;
        }
        if (report.isBusy() || report.fullLinks().stream().anyMatch(link -> link.nodeId() == peerId)) {
            return MIN_SLOW_BUSY_MS;
        }
        // The links may share one uplink, on which a message waits for the pieces that are sent to other peers.
        long transmissionMs =
                report.fullLinks().stream().mapToLong(FullLink::transmissionMs).sum();
        return (int) Math.min(MIN_SLOW_BUSY_MS, MIN_SLOW_MS + MAX_QUEUED_PIECES * transmissionMs);
    }

    /** Returns whether an observer's link to a node is known to be much slower than its link to an alternative. */
    boolean isSlowerFor(int observerId, int nodeId, int alternativeId) {
        int floorMs = Math.max(floorMs(observerId, nodeId), floorMs(nodeId, observerId));
        return isMuchSlower(lowMs(observerId, nodeId), highMs(observerId, alternativeId), floorMs);
    }

    /** Returns whether a node's own traffic fills one of its links, and so may delay all of them. */
    boolean hasFullLink(int nodeId) {
        return reports.containsKey(nodeId) && !reports.get(nodeId).fullLinks().isEmpty();
    }

    /** Returns whether a node responds, and can vote and store entries in a group. */
    public boolean canVote(int nodeId, int groupId) {
        return reports.containsKey(nodeId)
                && reports.get(nodeId).votingGroupIds().contains(groupId);
    }

    /** Returns the nodes that respond, but are slow for all of their peers. */
    public List<SlowNode> findSlowNodes() {
        List<SlowNode> slowNodes = new ArrayList<>();
        for (int nodeId : reports.keySet()) {
            SlowNode slow = judge(nodeId);
            if (slow != null) {
                slowNodes.add(slow);
            }
        }
        return slowNodes;
    }

    private @Nullable SlowNode judge(int nodeId) {
        LatencyReport report = reports.get(nodeId);
        List<Integer> peerIds = reports.keySet().stream()
                .filter(id -> id != nodeId
                        && findLink(id, nodeId) != null
                        && !findLink(id, nodeId).isSilent())
                .toList();
        int latencyMs = peerIds.stream()
                .mapToInt(id -> findLink(id, nodeId).lowMs())
                .min()
                .orElse(0);
        // A fast link to a node outside this node's groups also counts.
        boolean hasFastLink = report.links().stream()
                .anyMatch(link -> !reports.containsKey(link.nodeId()) && link.highMs() < MIN_SLOW_MS);
        if (latencyMs < MIN_SLOW_MS || hasFastLink) {
            return null;
        }
        SlowNode slowDisk = new SlowNode(nodeId, SlowNode.Cause.DISK, report.syncMs(), peerDiskMs(nodeId, reports));
        if (slowDiskIds.contains(nodeId)) {
            return slowDisk; // This verdict needs no third node, and holds under load too.
        }
        int peerLatencyMs = 0;
        for (int peerId : peerIds) {
            LinkLatency fastest = null;
            for (LinkLatency link : reports.get(peerId).links()) {
                fastest = fastest == null || link.highMs() < fastest.highMs() ? link : fastest;
            }
            if (!isSlowerFor(peerId, nodeId, fastest.nodeId())) {
                return null;
            }
            peerLatencyMs = Math.max(peerLatencyMs, fastest.highMs());
        }
        SlowNode.Cause cause = report.isStarved() ? SlowNode.Cause.CPU : SlowNode.Cause.LINKS;
        return hasSlowDisk(nodeId, reports) ? slowDisk : new SlowNode(nodeId, cause, latencyMs, peerLatencyMs);
    }
}
