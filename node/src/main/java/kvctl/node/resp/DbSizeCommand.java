package kvctl.node.resp;

import java.util.BitSet;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import kvctl.client.KvClient;
import kvctl.client.Reads;
import kvctl.node.gateway.Gateway;
import kvctl.node.resp.command.Reply;

/**
 * Implements {@code DBSIZE} with a linearizable count of each shard. The reply is exact or an error, unlike the key
 * counts in a node's status, which are estimates after many recent puts.
 */
final class DbSizeCommand {
    /** Limits how often the count of one shard is started. Each attempt has the time limit of one request. */
    private static final int MAX_ATTEMPTS = 20;

    private static final byte[] EMPTY_KEY = {};

    /** A prefix that keys are unlikely to have, so that the read that tests a shard's availability returns no value. */
    private static final byte[] PROBE_PREFIX = {-1, -1, -1, -1};

    private final Gateway gateway;
    private final RespSession session;

    private DbSizeCommand(Gateway gateway, RespSession session) {
        this.gateway = gateway;
        this.session = session;
    }

    static CompletableFuture<Reply> run(Gateway gateway, RespSession session) {
        DbSizeCommand command = new DbSizeCommand(gateway, session);
        Map<Integer, CompletableFuture<Long>> counts = new TreeMap<>();
        ScanCommands.shardsOfThisNode(gateway.cluster()).stream()
                .forEach(shardId -> counts.put(shardId, command.countShard(shardId, 1)));
        return CompletableFuture.allOf(counts.values().toArray(new CompletableFuture<?>[0]))
                .thenApply(done -> {
                    // If another node has won an election in the meantime, that node counts the group's keys.
                    BitSet shards = ScanCommands.shardsOfThisNode(gateway.cluster());
                    return Reply.ofInteger(counts.entrySet().stream()
                            .filter(count -> shards.get(count.getKey()))
                            .mapToLong(count -> count.getValue().join())
                            .sum());
                });
    }

    /**
     * Counts the keys of a shard. After many puts, the leader may need longer than one request may take, but it keeps
     * its progress. A count that fails is therefore repeated as long as the shard can be read.
     */
    private CompletableFuture<Long> countShard(int shardId, int attempt) {
        CompletableFuture<?> probe = newClient().admin().scanPageAsync(shardId, PROBE_PREFIX, EMPTY_KEY, 1);
        CompletableFuture<Long> count = newClient()
                .admin()
                .scanShard(shardId, EMPTY_KEY, EMPTY_KEY, Long.MAX_VALUE)
                .count();
        return attempt == MAX_ATTEMPTS
                ? count
                : count.exceptionallyCompose(failure -> probe.thenCompose(page -> countShard(shardId, attempt + 1)));
    }

    private KvClient newClient() {
        return gateway.clients().clientForRequest(session.channel).with(Reads.LINEARIZABLE);
    }
}
