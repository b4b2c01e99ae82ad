package kvctl.node.gateway;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.ShardMap;

/**
 * Finds the leader of a group, so that HTTP and RESP clients can be redirected to it. The result is only a hint, because
 * leadership can change at any time. It must be used only on the gateway's event loop.
 */
public final class LeaderLocator {
    private static final Duration LEADER_LOOKUP_TIMEOUT = Duration.ofMillis(500);

    private final ClusterView cluster;
    private final EmbeddedClients clients;

    LeaderLocator(ClusterView cluster, EmbeddedClients clients) {
        this.cluster = cluster;
        this.clients = clients;
    }

    /**
     * Finds the leader of a group. If this node has no replica of the group, the group's members are queried.
     *
     * @return the leader's node id, or 0 if the leader is unknown or this node has no connection to it
     */
    public CompletableFuture<Integer> findLeader(int groupId) {
        ShardMap.Group group = cluster.shardMap().group(groupId);
        if (group == null || groupId == ShardMap.NO_GROUP) {
            return CompletableFuture.completedFuture(0);
        }
        if (group.nodeIds().contains(cluster.localNode().id())) {
            return CompletableFuture.completedFuture(nodeIdIfReachable(group.leaderId()));
        }
        CompletableFuture<Integer> found = new CompletableFuture<>();
        List<CompletableFuture<?>> queries = new ArrayList<>();
        for (int member : group.nodeIds()) {
            queries.add(clients.sharedClient()
                    .admin()
                    .statusAsync(member, LEADER_LOOKUP_TIMEOUT)
                    .handle((status, failure) -> {
                        int leaderId = status == null ? 0 : nodeIdIfReachable(leaderIdFromStatus(status, groupId));
                        return leaderId != 0 && found.complete(leaderId);
                    }));
        }
        CompletableFuture.allOf(queries.toArray(new CompletableFuture<?>[0])).thenRun(() -> found.complete(0));
        return found;
    }

    private int nodeIdIfReachable(int nodeId) {
        return cluster.isReachable(nodeId) ? nodeId : 0;
    }

    private static int leaderIdFromStatus(NodeStatus status, int groupId) {
        return status.replicas().stream()
                .filter(replica -> replica.groupId() == groupId)
                .mapToInt(NodeStatus.Replica::leaderId)
                .findFirst()
                .orElse(0);
    }
}
