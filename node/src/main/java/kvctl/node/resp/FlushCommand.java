package kvctl.node.resp;

import java.util.BitSet;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.Reads;
import kvctl.node.gateway.ClusterView;
import kvctl.node.gateway.Gateway;
import kvctl.node.resp.command.RedisCommand;
import kvctl.node.resp.command.Reply;
import kvctl.protocol.Ack;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import org.jspecify.annotations.Nullable;

/**
 * Implements {@code FLUSHALL} and {@code FLUSHDB}. It goes through the shards in order and deletes each key separately,
 * so the command is not atomic.
 */
final class FlushCommand {
    /** The number of keys deleted per batch. Requests of other clients run between batches. */
    private static final int DELETE_BATCH_SIZE = 64;

    private static final byte[] EMPTY_KEY = {};

    private static final Reply STALE_SLOT_MAP_ERROR = Reply.error(
            "ERR the masters have changed, so it is unclear which keys are"
                    + " meant, and nothing was deleted: send CLUSTER SLOTS and then this command on one connection to each master");

    private final Gateway gateway;
    private final RespSession session;
    private final BitSet shards;

    /**
     * True once a delete has been sent. A later failure is then reported as an unknown outcome, not as a failure
     * without effect (HAZARDS E10).
     */
    private boolean hasSentDelete;

    private FlushCommand(Gateway gateway, RespSession session, BitSet shards) {
        this.gateway = gateway;
        this.session = session;
        this.shards = shards;
    }

    /**
     * Checks the arguments and the scope of the flush command, then deletes the keys.
     *
     * @param visible the shards whose keys {@code KEYS} and {@code SCAN} return on this connection
     */
    static CompletableFuture<Reply> run(Gateway gateway, RespSession session, BitSet visible, byte[][] args) {
        boolean isValid = args.length == 1
                || args.length == 2 && List.of("SYNC", "ASYNC").contains(RedisCommand.toUpperCase(args[1]));
        if (!isValid) {
            return CompletableFuture.completedFuture(Reply.error("ERR syntax error"));
        }
        Reply rejection = ClusterCommands.isProxyMode(gateway.cluster())
                ? null
                : validateShardsToFlush(gateway.cluster(), visible);
        if (rejection != null) {
            return CompletableFuture.completedFuture(rejection);
        }
        FlushCommand flush = new FlushCommand(gateway, session, visible);
        return flush.deleteKeysFromPosition(0, EMPTY_KEY).exceptionally(flush::failureReply);
    }

    /**
     * Returns an error unless the shards that {@code SCAN} lists on this connection are exactly those that this node
     * leads, which {@code DBSIZE} counts. Otherwise the flush is ambiguous: flushing the listed shards would delete
     * keys of other masters, and flushing only the led shards would leave listed keys behind.
     */
    private static @Nullable Reply validateShardsToFlush(ClusterView cluster, BitSet visible) {
        if (ClusterCommands.masterIdOfThisNode(cluster) != 0) {
            return Reply.error("READONLY You can't write against a read only replica.");
        }
        ShardMap map = cluster.shardMap();
        BitSet led = new BitSet();
        for (int shardId = 0; shardId < map.shardGroups().length; shardId++) {
            ShardMap.Group owner = map.owner(shardId);
            ShardMap.Group target = map.taker(shardId);
            led.set(shardId, ClusterCommands.isLeaderOf(cluster, owner));
            if (target != null && (led.get(shardId) || ClusterCommands.isLeaderOf(cluster, target))) {
                return Reply.error("TRYAGAIN shard " + shardId + " is moving, so nothing was deleted");
            }
            if (owner != null
                    && owner.leaderId() == 0
                    && owner.nodeIds().contains(cluster.localNode().id())) {
                return Reply.error("TRYAGAIN " + owner.name() + " has no leader, so nothing was deleted");
            }
        }
        return led.equals(visible) ? null : STALE_SLOT_MAP_ERROR;
    }

    private CompletableFuture<Reply> deleteKeysFromPosition(int firstShardId, byte[] key) {
        int shardId = shards.nextSetBit(firstShardId);
        if (shardId < 0) {
            return CompletableFuture.completedFuture(Reply.OK);
        }
        KvClient client = gateway.clients()
                .clientForRequest(session.channel)
                .with(Ack.QUORUM)
                .with(Reads.LINEARIZABLE);
        return client.admin()
                .scanPageAsync(shardId, EMPTY_KEY, key, DELETE_BATCH_SIZE)
                .thenCompose(result -> {
                    Response.Page page = (Response.Page) result.response();
                    boolean isLast = !page.more();
                    byte[] next = isLast
                            ? EMPTY_KEY
                            : ScanCommands.successorKey(page.rows().getLast().key());
                    hasSentDelete |= !page.rows().isEmpty();
                    return CompletableFuture.allOf(page.rows().stream()
                                    .map(row -> session.unknownWrites.trackIfOutcomeUnknown(
                                            row.key(), client.deleteAsync(row.key())))
                                    .toArray(CompletableFuture<?>[]::new))
                            .thenCompose(deleted -> deleteKeysFromPosition(isLast ? shardId + 1 : shardId, next));
                });
    }

    private Reply failureReply(Throwable thrown) {
        KvException failure = KvClient.failure(thrown);
        return hasSentDelete
                ? Reply.error("UNKNOWN some keys were deleted, maybe not all: " + failure.getMessage())
                : Reply.fromException(failure);
    }
}
