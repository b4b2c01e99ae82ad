package kvctl.node.resp;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import kvctl.client.KvClient;
import kvctl.client.Reads;
import kvctl.client.Result;
import kvctl.node.gateway.Gateway;
import kvctl.node.resp.command.KeyLockQueue;
import kvctl.node.resp.command.OptimisticTxnRunner;
import kvctl.node.resp.command.RedisCommand;
import kvctl.node.resp.command.Reply;
import kvctl.protocol.Ack;

/**
 * Translates one Redis key command into requests of the node's embedded client. Most writes run as an optimistic
 * transaction through {@link OptimisticTxnRunner}. Commands that accept keys from different shards go to a {@link MultiKeyCommandExecutor}.
 */
final class KeyCommandExecutor {
    private final Gateway gateway;
    private final RespSession session;
    private final long startMs;
    private final KeyLockQueue keyLocks;

    /** The embedded client. It stops retrying at the command's deadline, or when the connection is closed. */
    private final KvClient client;

    /**
     * Creates the executor for one command.
     *
     * @param session the connection that sent the command
     * @param startMs when the command's time limit started
     * @param keyLocks the per-key locks shared by all commands on this node
     */
    KeyCommandExecutor(Gateway gateway, RespSession session, long startMs, KeyLockQueue keyLocks) {
        this.gateway = gateway;
        this.session = session;
        this.startMs = startMs;
        this.keyLocks = keyLocks;
        this.client = gateway.clients().clientForRequest(session.channel, startMs);
    }

    /**
     * Executes a key command and returns its reply.
     *
     * @param allowStale whether a read may be served by a local replica, whose data may be stale
     */
    CompletableFuture<Reply> run(RedisCommand command, byte[][] args, boolean allowStale) {
        byte[] key = args[1];
        Function<byte[], CompletableFuture<Result>> get = allowStale ? this::getStale : this::get;
        return switch (command) {
            case MGET, EXISTS, TOUCH, DEL, UNLINK, MSET ->
                new MultiKeyCommandExecutor(gateway, session, client, command, args, allowStale).run();
            case EXPIRETIME, PEXPIRETIME ->
                OptimisticTxnRunner.readExpiryTime(
                        allowStale ? client.with(staleReads(gateway, key)) : client, command, args);
            case APPEND ->
                trackIfOutcomeUnknown(key, quorumClient().appendAsync(key, args[2]))
                        .thenApply(done -> Reply.ofInteger(done.valueBytes()));
            default ->
                command.kind == RedisCommand.Kind.READ && command.lastKey == 1
                        ? get.apply(key)
                                .thenApply(found -> OptimisticTxnRunner.replyFromReadResult(command, args, found))
                        : runAsTxn(command, args);
        };
    }

    /** Runs single-key reads as a {@link ReadBatch}. */
    CompletableFuture<List<Reply>> runReadBatch(List<Command> reads) {
        return new ReadBatch(
                        reads,
                        session.readOnly ? this::getStale : this::get,
                        gateway.memory()::adjustPartialResultBytes)
                .run();
    }

    /** Runs plain {@code SET}s as a {@link SetBatch}. */
    CompletableFuture<List<Reply>> runSetBatch(List<Command> sets) {
        int shardCount = gateway.cluster().shardMap().shardGroups().length;
        return new SetBatch(client, session.unknownWrites, sets, shardCount).run();
    }

    /** Reads the versions of the keys that a transaction watches, in batches that each get a fresh time limit. */
    CompletableFuture<Reply> readWatchedVersions(byte[][] args, RedisTransaction transaction) {
        return readWatchedVersions(client, RedisCommand.WATCH.extractKeys(args), transaction);
    }

    private CompletableFuture<Reply> readWatchedVersions(
            KvClient batchClient, List<byte[]> keys, RedisTransaction transaction) {
        KvClient latest = batchClient.with(Reads.LINEARIZABLE);
        int count = Math.min(keys.size(), OptimisticTxnRunner.KEY_BATCH_SIZE);
        return CompletableFuture.allOf(keys.subList(0, count).stream()
                        .map(key -> latest.getAsync(key).thenAccept(found -> transaction.recordWatchedKey(key, found)))
                        .toArray(CompletableFuture<?>[]::new))
                .thenCompose(done -> count == keys.size()
                        ? CompletableFuture.completedFuture(Reply.OK)
                        : readWatchedVersions(
                                gateway.clients().clientForRequest(session.channel),
                                keys.subList(count, keys.size()),
                                transaction));
    }

    /**
     * Creates a runner that executes this command as an optimistic transaction.
     *
     * @param requestBytes the size of the arguments that the client sent for the command
     */
    OptimisticTxnRunner newTxnRunner(long requestBytes) {
        return new OptimisticTxnRunner(gateway, keyLocks, client, startMs, requestBytes);
    }

    private CompletableFuture<Reply> runAsTxn(RedisCommand command, byte[][] args) {
        return trackIfOutcomeUnknown(
                args[1],
                newTxnRunner(RespReader.commandMemoryBytes(args))
                        .run(optimisticTxn -> optimisticTxn.execute(command, args)));
    }

    private <T> CompletableFuture<T> trackIfOutcomeUnknown(byte[] key, CompletableFuture<T> write) {
        return session.unknownWrites.trackIfOutcomeUnknown(key, write);
    }

    private CompletableFuture<Result> get(byte[] key) {
        return client.getAsync(key);
    }

    private CompletableFuture<Result> getStale(byte[] key) {
        return client.with(staleReads(gateway, key)).getAsync(key);
    }

    /** Returns the options for a stale read of a key, which prefer this node's replica. */
    static Reads staleReads(Gateway gateway, byte[] key) {
        return Reads.STALE.from(
                gateway.cluster().hasStableLocalReplica(key)
                        ? gateway.cluster().localNode().id()
                        : Reads.BEST);
    }

    /**
     * Returns a client that waits for a quorum regardless of the topology's {@code ack} setting, because only a write
     * that has been applied can report the new length of a value.
     */
    private KvClient quorumClient() {
        return client.with(Ack.QUORUM);
    }
}
