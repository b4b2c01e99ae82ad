package kvctl.cli.ui.timeline;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import kvctl.cli.core.monitor.GroupLogs;
import kvctl.cli.core.monitor.NodePollResult;
import kvctl.protocol.NodeSight;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Way;

/** Determines the replication status of the log entry of a write that received no response. */
final class PendingEntryLocator {
    private PendingEntryLocator() {}

    /**
     * Describes in one sentence which nodes have the entry, and whether it is committed or will be overwritten.
     *
     * @param pollResults the current state of all nodes
     */
    static String text(ShardMap.Group group, Way way, Map<ShardMap.Node, NodePollResult> looks) {
        GroupLogs logs = LogCommand.logs(group, looks);
        List<String> holders = new ArrayList<>();
        TreeSet<Integer> away = new TreeSet<>();
        boolean committed = false;
        boolean lost = false;
        for (Map.Entry<ShardMap.Node, NodePollResult> each : looks.entrySet()) {
            NodeSight.Replica replica = each.getValue().replica(group.groupId());
            if (replica == null) {
                away.add(each.getKey().nodeId());
                continue;
            }
            replica.peers().stream().filter(peer -> !peer.alive()).forEach(peer -> away.add(peer.nodeId()));
            if (replica.termAt(way.index()) == way.term()) {
                holders.add(each.getKey().name());
                committed |= logs.committed(replica) >= way.index();
                lost |= logs.lostFrom(replica) != 0 && logs.lostFrom(replica) <= way.index();
            }
        }
        away.retainAll(group.nodeIds());
        String where = String.join(", ", holders);
        if (committed) {
            return "Entry " + way.index() + " is committed: the write took effect, only its answer was lost.";
        } else if (holders.isEmpty()) {
            return "No node that responds has entry " + way.index() + " of term " + way.term() + ".";
        } else if (lost) {
            return "Entry " + way.index() + " on " + where
                    + " will be overwritten: a newer leader has another entry there.";
        }
        String why = away.isEmpty()
                ? "a majority does not have it yet"
                : away.size() + " of " + group.nodeIds().size()
                        + (away.size() == 1 ? " nodes does not respond" : " nodes do not respond");
        return "Entry " + way.index() + " is on " + where + ", but not committed: " + why + ".";
    }
}
