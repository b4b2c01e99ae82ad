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
 * What one node said when it was asked what it sees.
 *
 * @param sight null if it did not answer
 * @param older the node's release does not know the question: the sight is made of its status and has no entries
 * @param problem why it did not answer; null if it did
 */
public record NodePollResult(NodeSight sight, boolean older, KvException problem) {
    /** One that works answers at once. */
    public static final long QUICK_MS = 500;

    /** Asks some nodes at the same time. @param question completes with an answer, whatever happens */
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

    /** Asks all nodes at the same time. @param after for the id of each, see {@link KvClient#sightAsync} */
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

    /** Asks; always completes with an answer or a problem. @param after see {@link KvClient#sightAsync} */
    public static CompletableFuture<NodePollResult> ask(KvClient client, int nodeId, long after, long limitMs) {
        return client.sightAsync(nodeId, after, limitMs)
                .handle((sight, error) -> new NodePollResult(sight, false, problem(error)))
                .thenCompose(look -> look.sight != null || look.isSilent()
                        ? CompletableFuture.completedFuture(look)
                        : askOlder(client, nodeId, limitMs));
    }

    /** As above, of a node whose release does not know the question. */
    public static CompletableFuture<NodePollResult> askOlder(KvClient client, int nodeId, long limitMs) {
        return client.statusAsync(nodeId, limitMs).handle((status, error) -> of(status, problem(error)));
    }

    /** What a node sees as far as its status tells. @param status null if it did not answer */
    public static NodePollResult of(NodeStatus status, KvException problem) {
        return new NodePollResult(status == null ? null : sight(status), status != null, problem);
    }

    /** It may be there, but says nothing. */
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
