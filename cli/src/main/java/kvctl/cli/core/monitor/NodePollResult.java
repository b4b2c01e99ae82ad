package kvctl.cli.core.monitor;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.IntToLongFunction;
import kvctl.cli.core.shell.Connection;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.protocol.NodeSight;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.ShardMap;

/**
 * The result of requesting one node's diagnostics.
 *
 * @param diagnostics the node's diagnostics, or null if it did not respond
 * @param isOlderRelease whether the node's release does not support the request. The diagnostics are then derived from
 *     its status and contain no log entries.
 * @param failure the reason why the node did not respond, or null if it did
 */
public record NodePollResult(NodeSight sight, boolean older, KvException problem) {
    /** A short request timeout for polls, since a healthy node responds immediately. */
    public static final long QUICK_MS = 500;

    /**
     * Sends a query to several nodes concurrently and returns the results in the order of the node ids.
     *
     * @param query returns a future that must never complete exceptionally
     */
    public static <T> List<T> ofEach(
            Connection connection,
            List<Integer> nodeIds,
            BiFunction<KvClient, Integer, CompletableFuture<T>> question) {
        return connection.ask(client -> {
            List<CompletableFuture<T>> asked =
                    nodeIds.stream().map(id -> question.apply(client, id)).toList();
            return CompletableFuture.allOf(asked.toArray(CompletableFuture<?>[]::new))
                    .thenApply(
                            done -> asked.stream().map(CompletableFuture::join).toList());
        });
    }

    /**
     * Requests the diagnostics of all nodes concurrently.
     *
     * @param lastEventNumber maps a node id to the number of the last event already received; see
     *     {@link KvClient#sightAsync}
     */
    public static Map<ShardMap.Node, NodePollResult> all(
            Connection connection, ShardMap map, IntToLongFunction after, long limitMs) {
        List<Integer> ids = map.nodes().stream().map(ShardMap.Node::nodeId).toList();
        List<NodePollResult> answers =
                ofEach(connection, ids, (client, id) -> ask(client, id, after.applyAsLong(id), limitMs));
        Map<ShardMap.Node, NodePollResult> looks = new LinkedHashMap<>();
        for (int i = 0; i < answers.size(); i++) {
            looks.put(map.nodes().get(i), answers.get(i));
        }
        return looks;
    }

    /**
     * Requests one node's diagnostics. The future always completes normally, with either the diagnostics or the
     * failure.
     *
     * @param lastEventNumber the number of the last event already received; see {@link KvClient#sightAsync}
     */
    public static CompletableFuture<NodePollResult> ask(KvClient client, int nodeId, long after, long limitMs) {
        return client.sightAsync(nodeId, after, limitMs)
                .handle((sight, error) -> new NodePollResult(sight, false, problem(error)))
                .thenCompose(look -> look.sight != null || look.isSilent()
                        ? CompletableFuture.completedFuture(look)
                        : askOlder(client, nodeId, limitMs));
    }

    /** Polls a node whose release does not support the diagnostics request, by requesting its status instead. */
    public static CompletableFuture<NodePollResult> askOlder(KvClient client, int nodeId, long limitMs) {
        return client.statusAsync(nodeId, limitMs).handle((status, error) -> of(status, problem(error)));
    }

    /**
     * Derives a poll result from a node's status.
     *
     * @param status the node's status, or null if it did not respond
     */
    public static NodePollResult of(NodeStatus status, KvException problem) {
        return new NodePollResult(status == null ? null : sight(status), status != null, problem);
    }

    /** Returns whether the poll timed out, in which case the node may be running but unresponsive. */
    public boolean isSilent() {
        return problem != null && problem.code() == KvException.Code.TIMED_OUT;
    }

    public NodeSight.Replica replica(int groupId) {
        return sight == null ? null : sight.replica(groupId);
    }

    private static KvException problem(Throwable error) {
        return error == null ? null : KvClient.failure(error);
    }

    private static NodeSight sight(NodeStatus status) {
        List<NodeSight.Replica> replicas =
                status.replicas().stream().map(NodePollResult::replica).toList();
        return new NodeSight(status.nodeId(), System.currentTimeMillis(), replicas, List.of());
    }

    private static NodeSight.Replica replica(NodeStatus.Replica status) {
        return new NodeSight.Replica(
                status.groupId(),
                status.role(),
                status.term(),
                0,
                status.leaderId(),
                0,
                0,
                Math.min(status.commitIndex(), status.lastLogIndex()),
                status.lastApplied(),
                status.firstLogIndex(),
                status.lastLogIndex(),
                List.of(),
                0,
                0,
                status.peers().stream()
                        .map(peer -> new NodeSight.Peer(
                                peer.nodeId(), peer.matchIndex(), peer.matchIndex() + 1, peer.alive()))
                        .toList());
    }
}
