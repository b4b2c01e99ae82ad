package kvctl.node.migration;

import kvctl.node.control.ControlMessage;
import kvctl.node.control.ControlMessageSender;
import kvctl.protocol.ShardMap;
import kvctl.raft.MultiRaft;

/** Delivers reports to a group's leader, which the reporting node may neither know nor reach. */
record LeaderReporter(int nodeId, MultiRaft raft, ControlMessageSender sender) {
    /** Sends a report to all nodes, because a group whose replicas are moving may be led by one that is not listed for it. */
    void send(ShardMap map, ControlMessage report, Runnable handleLocally) {
        for (ShardMap.Node to : map.nodes()) {
            if (to.nodeId() == nodeId) {
                handleLocally.run();
            } else {
                sender.send(to.nodeId(), report);
            }
        }
    }

    /** Forwards a report to the group's leader, unless another node has forwarded it already. */
    void forward(int groupId, int from, int originId, ControlMessage report) {
        int leaderId = raft.leaderId(groupId);
        if (from == originId && leaderId != 0 && leaderId != nodeId && leaderId != from) {
            sender.send(leaderId, report);
        }
    }
}
