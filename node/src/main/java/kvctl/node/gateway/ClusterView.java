package kvctl.node.gateway;

import io.netty.channel.Channel;
import java.util.function.IntPredicate;
import kvctl.node.auth.AccessPolicy;
import kvctl.node.auth.LocalUserGuard;
import kvctl.node.auth.NodeIdentity;
import kvctl.node.core.NodeCore;
import kvctl.node.loop.NodeMetrics;
import kvctl.node.topology.Topology;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;

/**
 * A read-only view of the cluster as the local node knows it: the topology, the access policy, the latest shard map and the reachable
 * nodes. It never sends a request or blocks, and it may be out of date.
 */
public final class ClusterView {
    private final NodeIdentity self;
    private final NodeCore core;
    private final NodeMetrics metrics;
    private final IntPredicate isPeerConnected;

    ClusterView(NodeIdentity self, NodeCore core, NodeMetrics metrics, IntPredicate isPeerConnected) {
        this.self = self;
        this.core = core;
        this.metrics = metrics;
        this.isPeerConnected = isPeerConnected;
    }

    /** Returns the topology entry of the local node. */
    public Topology.Node localNode() {
        return self.node();
    }

    public Topology topology() {
        return self.topology();
    }

    /** Returns the policy for health checks and metrics, which treats all users of the machine alike. */
    public AccessPolicy monitoringPolicy() {
        return self.access();
    }

    /** Returns the policy for all other requests of a connection. */
    public AccessPolicy accessPolicy(Channel connection) {
        return LocalUserGuard.policyOf(connection, self.access());
    }

    /** Returns the node with the given id from the latest shard map. */
    public Topology.Node nodeById(int nodeId) {
        return shardMap().nodes().stream()
                .filter(each -> each.nodeId() == nodeId)
                .map(self::toTopologyNode)
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException("no node " + nodeId));
    }

    /** Returns the latest shard map, which includes the leaders of the groups that have a replica on this node. */
    public ShardMap shardMap() {
        return core.shardMap();
    }

    /** Returns whether this node has a replica of the key's shard and the shard is not migrating to another group. */
    public boolean hasStableLocalReplica(byte[] key) {
        ShardMap latest = shardMap();
        int shardId = Shards.forKey(key, latest.shardGroups().length);
        ShardMap.Group owner = latest.owner(shardId);
        return latest.movingTo()[shardId] == ShardMap.NO_GROUP
                && owner != null
                && owner.nodeIds().contains(self.nodeId());
    }

    /** Returns whether this node leads the group or has led it at any time since it started. */
    public boolean hasLocalNodeLed(int groupId) {
        return core.hasLedSinceStartup(groupId);
    }

    /** Returns a counter that increases whenever this node learns of a leader change or a change of shard ownership. */
    public long routingChangeCount() {
        return metrics.eventCount(NodeMetrics.CountedEvent.LEADER_CHANGED)
                + shardMap().revision();
    }

    /** Returns whether the given node is the local node or is connected to it. */
    public boolean isReachable(int nodeId) {
        return nodeId == self.nodeId() || nodeId != 0 && isPeerConnected.test(nodeId);
    }
}
