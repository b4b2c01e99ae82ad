package kvctl.node.resp;

import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.Reads;
import kvctl.client.Result;
import kvctl.node.gateway.Gateway;
import kvctl.node.resp.command.KeyLockQueue;
import kvctl.node.resp.command.OptimisticTxnRunner;
import kvctl.node.resp.command.RedisCommand;
import kvctl.node.resp.command.Reply;
import kvctl.protocol.Ack;
import kvctl.protocol.Limits;
import kvctl.protocol.Txn;
import org.jspecify.annotations.Nullable;

/**
 * Translates one Redis key command into requests of the node's embedded client. Most writes run as an optimistic
 * transaction through {@link OptimisticTxnRunner}. Commands that accept keys from different shards process each key
 * separately.
 */
final class KeyCommandExecutor {
    private final Gateway gateway;
    private final RespSession session;
    private final long startMs;
    private final KeyLockQueue keyLocks;

    /** The embedded client. It stops retrying at the command's deadline, or when the connection is closed. */
    private KvClient client;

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
            case MGET -> getAll(args, get);
            case EXISTS, TOUCH -> countExisting(args, get);
            case APPEND ->
                trackIfOutcomeUnknown(key, quorumClient().appendAsync(key, args[2]))
                        .thenApply(done -> Reply.ofInteger(done.valueBytes()));
            case DEL, UNLINK ->
                writeInBatches(
                        args.length - 1,
                        i -> trackIfOutcomeUnknown(args[i + 1], quorumClient().deleteAsync(args[i + 1])),
                        deleted -> Reply.ofInteger(deleted));
            case MSET -> setAll(args);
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

    /**
     * Runs plain {@code SET}s of different keys in one shard as one transaction. If a node of an older release prevents
     * transactions, or the old values are too large for one transaction, it returns no replies, and the caller runs the
     * commands one at a time.
     */
    CompletableFuture<List<Reply>> runSetBatch(List<Command> sets) {
        Txn txn = Txn.of(sets.stream()
                .map(set -> Txn.Write.put(set.args()[1], set.args()[2]))
                .toArray(Txn.Write[]::new));
        return trackIfOutcomeUnknown(txn.firstKey(), client.txnAsync(txn, null))
                .thenApply(committed -> Collections.nCopies(sets.size(), Reply.OK))
                .exceptionallyCompose(thrown -> switch (KvClient.failure(thrown).code()) {
                    case CONFLICT, BAD_REQUEST -> CompletableFuture.completedFuture(List.of());
                    default -> CompletableFuture.failedFuture(thrown);
                });
    }

    /** Reads the versions of the keys that a transaction watches. */
    CompletableFuture<Reply> readWatchedVersions(byte[][] args, RedisTransaction transaction) {
        IntFunction<CompletableFuture<?>> read = i -> client.with(Reads.LINEARIZABLE)
                .getAsync(args[i + 1])
                .thenAccept(found -> transaction.recordWatchedVersion(args[i + 1], found.version()));
        return sendPerKeyInBatches(0, args.length - 1, read, () -> false).thenApply(done -> Reply.OK);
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
        Reads replica = Reads.STALE.from(
                gateway.cluster().hasStableLocalReplica(key)
                        ? gateway.cluster().localNode().id()
                        : Reads.BEST);
        return client.with(replica).getAsync(key);
    }

    /**
     * Returns a client that waits for a quorum regardless of the topology's {@code ack} setting, because only a write
     * that has been applied can report the new length of a value, or whether a deleted key existed.
     */
    private KvClient quorumClient() {
        return client.with(Ack.QUORUM);
    }

    /**
     * Sends one request per key, identified by its position in the command, in batches until all are done or
     * {@code shouldStop} is true. Each batch gets a fresh time limit, which is safe because these requests are
     * idempotent.
     */
    private CompletableFuture<Void> sendPerKeyInBatches(
            int from, int count, IntFunction<CompletableFuture<?>> request, BooleanSupplier shouldStop) {
        client = from == 0 ? client : gateway.clients().clientForRequest(session.channel);
        int to = Math.min(count, from + OptimisticTxnRunner.KEY_BATCH_SIZE);
        return CompletableFuture.allOf(
                        IntStream.range(from, to).mapToObj(request).toArray(CompletableFuture<?>[]::new))
                .thenCompose(done -> to == count || shouldStop.getAsBoolean()
                        ? CompletableFuture.completedFuture(done)
                        : sendPerKeyInBatches(to, count, request, shouldStop));
    }

    /** Replies with the number of the given keys that exist. Their values are not retained. */
    private CompletableFuture<Reply> countExisting(byte[][] args, Function<byte[], CompletableFuture<Result>> request) {
        int[] count = new int[1];
        return sendPerKeyInBatches(
                        0,
                        args.length - 1,
                        i -> request.apply(args[i + 1]).thenAccept(result -> count[0] += result.done() ? 1 : 0),
                        () -> false)
                .thenApply(done -> Reply.ofInteger(count[0]));
    }

    private CompletableFuture<Reply> getAll(byte[][] args, Function<byte[], CompletableFuture<Result>> get) {
        MgetCollector values = new MgetCollector(args.length - 1);
        return sendPerKeyInBatches(
                        0,
                        args.length - 1,
                        i -> get.apply(args[i + 1]).thenAccept(found -> values.put(i, found)),
                        () -> values.error != null)
                .whenComplete((done, failure) -> values.releaseMemory())
                .thenApply(done ->
                        values.error == null ? new Reply.ArrayReply(Arrays.asList(values.replies)) : values.error);
    }

    /**
     * Collects the values of an {@code MGET}. Until the command is answered, they count against the memory budget for
     * unread responses. If they grow too large the command fails instead of waiting, because other half-finished
     * commands may be waiting for the same memory (HAZARDS A1).
     */
    private final class MgetCollector {
        Reply @Nullable [] replies;

        @Nullable
        Reply error;

        private int bytes;

        MgetCollector(int count) {
            replies = new Reply[count];
        }

        void put(int index, Result result) {
            if (error != null) {
                return;
            }
            replies[index] = Reply.ofBulkString(result.value());
            int addedBytes = RespReader.ARG_OVERHEAD_BYTES + result.valueBytes();
            bytes += addedBytes;
            gateway.memory().adjustPartialResultBytes(addedBytes);
            if (bytes > OptimisticTxnRunner.MAX_READ_BYTES || !gateway.memory().canBufferPartialResult(bytes)) {
                error = bytes > OptimisticTxnRunner.MAX_READ_BYTES
                        ? Reply.REPLY_TOO_LARGE
                        : Reply.RESPONSE_BUDGET_EXCEEDED;
                replies = null;
                releaseMemory();
            }
        }

        void releaseMemory() {
            gateway.memory().adjustPartialResultBytes(-bytes);
            bytes = 0;
        }
    }

    /**
     * Executes {@code MSET}: atomically if the keys fit in one transaction and the cluster accepts transactions,
     * otherwise key by key.
     */
    private CompletableFuture<Reply> setAll(byte[][] args) {
        List<byte[]> keys = RedisCommand.MSET.extractKeys(args);
        if (keys.size() > Limits.MAX_TXN_STEPS
                || RespReader.commandMemoryBytes(args) > Limits.MAX_ENTRY_BYTES
                || Txn.apart(keys, gateway.cluster().shardMap().shardGroups().length) != null) {
            return setKeysIndividually(args);
        }
        return runAsTxn(RedisCommand.MSET, args)
                .exceptionallyCompose(thrown -> KvClient.failure(thrown).code() == KvException.Code.CONFLICT
                        ? setKeysIndividually(args)
                        : CompletableFuture.failedFuture(thrown));
    }

    private CompletableFuture<Reply> setKeysIndividually(byte[][] args) {
        return writeInBatches(
                args.length / 2,
                i -> trackIfOutcomeUnknown(args[2 * i + 1], client.putAsync(args[2 * i + 1], args[2 * i + 2])),
                written -> Reply.OK);
    }

    /**
     * Sends {@code count} independent writes in batches, and stops after the first batch in which a write fails.
     *
     * @param toReply builds the reply from the number of keys that were deleted or written
     */
    private CompletableFuture<Reply> writeInBatches(
            int count, IntFunction<CompletableFuture<Result>> write, IntFunction<Reply> toReply) {
        WriteOutcomes writes = new WriteOutcomes();
        return sendPerKeyInBatches(
                        0, count, i -> write.apply(i).handle(writes::recordOutcome), () -> writes.failure != null)
                .thenApply(done ->
                        writes.failure == null ? toReply.apply(writes.affectedKeys) : writes.failureReply(count));
    }

    /** Collects the outcomes of the independent writes of a multi-key command. */
    private static final class WriteOutcomes {
        int affectedKeys;

        @Nullable
        KvException failure;

        private int completed;

        Void recordOutcome(Result result, @Nullable Throwable thrown) {
            if (thrown == null) {
                completed++;
                affectedKeys += result.done() ? 1 : 0;
            } else if (failure == null || failure.outcome() == KvException.Outcome.NOT_APPLIED) {
                failure = KvClient.failure(thrown);
            }
            return null;
        }

        /**
         * Returns the error for a failed multi-key write. Once any key has been written, the error is {@code UNKNOWN},
         * because the command has had an effect (HAZARDS E10).
         */
        Reply failureReply(int count) {
            String prefix = "UNKNOWN at least " + completed + " of " + count + " keys were written: ";
            return completed == 0 ? Reply.fromException(failure) : Reply.error(prefix + failure.getMessage());
        }
    }
}
