package kvctl.node.resp;

import java.util.BitSet;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.Reads;
import kvctl.node.net.Gateway;
import kvctl.node.resp.command.RedisCommand;
import kvctl.node.resp.command.Reply;
import kvctl.protocol.Ack;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;

/**
 * Implements {@code FLUSHALL} and {@code FLUSHDB}. It goes through the shards in order and deletes each key separately,
 * so the command is not atomic.
 */
final class Flush {
    /** The number of keys deleted per batch. Requests of other clients run between batches. */
    private static final int KEYS_AT_A_TIME = 64;

    private static final byte[] BEGINNING = {};

    private static final Reply OUTDATED_VIEW = Reply.error(
            "ERR the masters have changed, so it is unclear which keys are"
                    + " meant, and nothing was deleted: send CLUSTER SLOTS and then this command on one connection to each master");

    private final Gateway node;
    private final RespSession caller;
    private final BitSet shards;

    /**
     * True once a delete has been sent. A later failure is then reported as an unknown outcome, not as a failure
     * without effect (HAZARDS E10).
     */
    private boolean isBegun;

    private Flush(Gateway node, RespSession caller, BitSet shards) {
        this.node = node;
        this.caller = caller;
        this.shards = shards;
    }

    /**
     * Checks the arguments and the scope of the flush command, then deletes the keys.
     *
     * @param visible the shards whose keys {@code KEYS} and {@code SCAN} return on this connection
     */
    static CompletableFuture<Reply> run(Gateway node, RespSession caller, BitSet visible, byte[][] words) {
        boolean isPlain = words.length == 1
                || words.length == 2 && List.of("SYNC", "ASYNC").contains(RedisCommand.upper(words[1]));
        if (!isPlain) {
            return CompletableFuture.completedFuture(Reply.error("ERR syntax error"));
        }
        Reply refusal = ClusterCommands.isProxy(node) ? null : checkScope(node, visible);
        if (refusal != null) {
            return CompletableFuture.completedFuture(refusal);
        }
        Flush flush = new Flush(node, caller, visible);
        return flush.from(0, BEGINNING).exceptionally(flush::problem);
    }

    /**
     * Returns an error unless the connection sees exactly the shards that this node leads, which {@code DBSIZE} counts.
     * Otherwise the client may mean either set: one would delete keys of other masters, the other would leave keys behind.
     */
    private static Reply checkScope(Gateway node, BitSet visible) {
        if (ClusterCommands.master(node) != 0) {
            return Reply.error("READONLY You can't write against a read only replica.");
        }
        ShardMap map = node.map();
        BitSet led = new BitSet();
        for (int shardId = 0; shardId < map.shardGroups().length; shardId++) {
            ShardMap.Group owner = map.owner(shardId);
            ShardMap.Group target = map.taker(shardId);
            led.set(shardId, ClusterCommands.leads(node, owner));
            if (target != null && (led.get(shardId) || ClusterCommands.leads(node, target))) {
                return Reply.error("TRYAGAIN shard " + shardId + " is moving, so nothing was deleted");
            }
            if (owner != null
                    && owner.leaderId() == 0
                    && owner.nodeIds().contains(node.node().id())) {
                return Reply.error("TRYAGAIN " + owner.name() + " has no leader, so nothing was deleted");
            }
        }
        return led.equals(visible) ? null : OUTDATED_VIEW;
    }

    private CompletableFuture<Reply> from(int least, byte[] key) {
        int shardId = shards.nextSetBit(least);
        if (shardId < 0) {
            return CompletableFuture.completedFuture(Reply.OK);
        }
        KvClient client = node.client(caller.channel).with(Ack.QUORUM).with(Reads.LINEARIZABLE);
        return client.pageAsync(shardId, BEGINNING, key, KEYS_AT_A_TIME).thenCompose(result -> {
            Response.Page page = (Response.Page) result.response();
            boolean isLast = !page.more();
            byte[] next = isLast
                    ? BEGINNING
                    : Scans.behind(page.rows().get(page.rows().size() - 1).key());
            isBegun |= !page.rows().isEmpty();
            return CompletableFuture.allOf(page.rows().stream()
                            .map(row -> caller.unknownWrites.track(row.key(), client.deleteAsync(row.key())))
                            .toArray(CompletableFuture<?>[]::new))
                    .thenCompose(deleted -> from(isLast ? shardId + 1 : shardId, next));
        });
    }

    private Reply problem(Throwable thrown) {
        KvException failure = KvClient.failure(thrown);
        return isBegun
                ? Reply.error("UNKNOWN some keys were deleted, maybe not all: " + failure.getMessage())
                : Reply.of(failure);
    }
}
