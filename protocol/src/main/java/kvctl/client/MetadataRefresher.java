package kvctl.client;

import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.BiConsumer;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;

/**
 * Requests the shard map and the leaders of groups when the cached ones seem to be outdated. It is confined to the
 * transport's event loop.
 */
final class MetadataRefresher {
    /** Runs the requests for the shard map. */
    interface Requester {
        /** Starts a call that the client issues itself. It is invisible to the user, and is never queued. */
        void submitInternal(Call.Builder builder, BiConsumer<Result, Throwable> onComplete);

        /** Returns a number that advances with every call, for spreading requests over nodes. */
        int roundRobinIndex();

        boolean isClosed();
    }

    private final Requester requester;
    private final ClientConfig config;
    private final ConnectionManager connections;

    /** The groups whose leader is being looked up for large writes. */
    private final Set<Integer> leaderLookups = new HashSet<>();

    private long lastMapRefreshMs = Long.MIN_VALUE / 2;
    private boolean refreshingMap;

    MetadataRefresher(Requester requester, ClientConfig config, ConnectionManager connections) {
        this.requester = requester;
        this.config = config;
        this.connections = connections;
    }

    /**
     * Refreshes the shard map when the group of a call cannot be reached. Its replicas or its shards may have moved
     * since the cached map was received. The request also connects to a node that can forward.
     */
    void refreshMapIfGroupMayHaveChanged(Call call, long nowMs) {
        if (call.shardId >= 0 || call.pinnedGroupId != Call.NO_GROUP) {
            refreshShardMap(nowMs);
        }
    }

    /**
     * Requests the shard map from the nodes in round-robin order. Refreshes are rate-limited, and only one is in flight
     * at a time, however many calls need it.
     */
    void refreshShardMap(long nowMs) {
        if (refreshingMap || nowMs < lastMapRefreshMs + ClientConfig.MIN_MAP_REFRESH_INTERVAL_MS) {
            return;
        }
        refreshingMap = true;
        lastMapRefreshMs = nowMs;
        requestMap(0, (result, failure) -> refreshingMap = false);
    }

    /**
     * Updates the cached leader after a node has reported that it does not lead a group, and returns true if the group
     * has a new leader. The hint is ignored while the cached leader is healthy.
     */
    boolean applyLeaderHint(int groupId, NodeLink node, int hint, long nowMs) {
        connections.invalidateCachedLeader(groupId, node);
        // The leader hint may name a node of a different group, which the responding node believes to own the shard.
        boolean hintIsMember = groupId == Call.NO_GROUP || connections.isNodeInGroup(groupId, hint);
        if (hint != 0 && !hintIsMember) {
            refreshShardMap(nowMs);
        }
        NodeLink hinted = hint == node.nodeId || !hintIsMember ? null : connections.linkById(hint);
        return CallRouter.isNodeHealthy(hinted, nowMs)
                && !CallRouter.isNodeHealthy(connections.linkById(connections.cachedLeaderId(groupId)), nowMs)
                && connections.updateCachedLeader(groupId, hint);
    }

    /**
     * Asks another replica who leads a group whose presumed leader is silent. Sending large writes to the other
     * replicas, as is done with small requests, would add to the overload that may be the cause.
     *
     * @param onNewLeader runs if the replica names another node, after that node has become the cached leader
     */
    void lookUpLeader(int groupId, NodeLink silent, Runnable onNewLeader) {
        ShardMap.Group group = connections.group(groupId);
        List<Integer> others = group == null
                ? List.of()
                : group.nodeIds().stream().filter(id -> id != silent.nodeId).toList();
        if (others.isEmpty() || !leaderLookups.add(groupId)) {
            return;
        }
        requestMap(others.get(requester.roundRobinIndex() % others.size()), (result, failure) -> {
            leaderLookups.remove(groupId);
            ShardMap.Group reported = result == null
                    ? null
                    : ((Response.MapReply) result.response()).map().group(groupId);
            boolean isNewLeader = reported != null && reported.leaderId() != 0 && reported.leaderId() != silent.nodeId;
            if (isNewLeader && !requester.isClosed()) {
                connections.updateCachedLeader(groupId, reported.leaderId());
                onNewLeader.run();
            }
        });
    }

    /** Requests the shard map from the node with the given id, or with 0 from any node. */
    private void requestMap(int nodeId, BiConsumer<Result, Throwable> onComplete) {
        Call.Builder builder = new Call.Builder("map", tag -> new Request.GetMap());
        builder.timeoutMs = 2 * config.failoverTimeoutMs();
        builder.nodeId = nodeId;
        requester.submitInternal(builder, onComplete);
    }
}
