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
import kvctl.node.net.Gateway;
import kvctl.node.resp.command.KeyLockQueue;
import kvctl.node.resp.command.OptimisticTxnRunner;
import kvctl.node.resp.command.RedisCommand;
import kvctl.node.resp.command.Reply;
import kvctl.protocol.Ack;
import kvctl.protocol.Limits;
import kvctl.protocol.Txn;

/**
 * Translates one Redis key command into requests of the node's embedded client. Most writes run as an optimistic
 * transaction through {@link OptimisticTxnRunner}. Commands that accept keys from different shards process each key
 * separately.
 */
final class KeyRequests {
    private final Gateway node;
    private final RespSession caller;
    private final long sinceMs;
    private final KeyLockQueue turns;

    /** The embedded client. It stops retrying at the command's deadline, or when the connection is closed. */
    private KvClient client;

    /**
     * Creates the executor for one command.
     *
     * @param session the connection that sent the command
     * @param startMs when the command's time limit started
     * @param keyLocks the per-key locks shared by all commands on this node
     */
    KeyRequests(Gateway node, RespSession caller, long sinceMs, KeyLockQueue turns) {
        this.node = node;
        this.caller = caller;
        this.sinceMs = sinceMs;
        this.turns = turns;
        this.client = node.client(caller.channel, sinceMs);
    }

    /**
     * Executes a key command and returns its reply.
     *
     * @param allowStale whether a read may be served by a local replica, whose data may be stale
     */
    CompletableFuture<Reply> run(RedisCommand verb, byte[][] words, boolean here) {
        byte[] key = words[1];
        Function<byte[], CompletableFuture<Result>> get = here ? this::getHere : this::get;
        return switch (verb) {
            case MGET -> getAll(words, get);
            case EXISTS, TOUCH -> count(words, get);
            case APPEND ->
                tracked(key, sure().appendAsync(key, words[2])).thenApply(done -> Reply.number(done.valueBytes()));
            case DEL, UNLINK ->
                writeAll(
                        words.length - 1,
                        i -> tracked(words[i + 1], sure().deleteAsync(words[i + 1])),
                        deleted -> Reply.number(deleted));
            case MSET -> setAll(words);
            default ->
                verb.kind == RedisCommand.Kind.READ && verb.lastKey == 1
                        ? get.apply(key).thenApply(found -> OptimisticTxnRunner.read(verb, words, found))
                        : drafted(verb, words);
        };
    }

    /** Runs single-key reads as a {@link ReadBatch}. */
    CompletableFuture<List<Reply>> readBatch(List<Command> reads) {
        return new ReadBatch(reads, caller.readOnly ? this::getHere : this::get, node::kept).run();
    }

    /**
     * Runs plain {@code SET}s of different keys in one shard as one transaction. Returns no replies, so that the
     * commands run one at a time, if a node of an older release prevents transactions or the old values are too large for one.
     */
    CompletableFuture<List<Reply>> setBatch(List<Command> sets) {
        Txn txn = Txn.of(sets.stream()
                .map(set -> Txn.Write.put(set.words()[1], set.words()[2]))
                .toArray(Txn.Write[]::new));
        return tracked(txn.firstKey(), client.txnAsync(txn, null))
                .thenApply(committed -> Collections.nCopies(sets.size(), Reply.OK))
                .exceptionallyCompose(thrown -> switch (KvClient.failure(thrown).code()) {
                    case CONFLICT, BAD_REQUEST -> CompletableFuture.completedFuture(List.of());
                    default -> CompletableFuture.failedFuture(thrown);
                });
    }

    /** Reads the versions of the keys that a transaction watches. */
    CompletableFuture<Reply> watch(byte[][] words, Transaction transaction) {
        IntFunction<CompletableFuture<?>> read = i -> client.with(Reads.LINEARIZABLE)
                .getAsync(words[i + 1])
                .thenAccept(found -> transaction.saw(words[i + 1], found.version()));
        return each(0, words.length - 1, read, () -> false).thenApply(done -> Reply.OK);
    }

    /**
     * Creates a runner that executes this command as an optimistic transaction.
     *
     * @param requestBytes the size of the arguments that the client sent for the command
     */
    OptimisticTxnRunner drafting(long givenBytes) {
        return new OptimisticTxnRunner(node, turns, client, sinceMs, givenBytes);
    }

    private CompletableFuture<Reply> drafted(RedisCommand verb, byte[][] words) {
        return tracked(words[1], drafting(RespReader.bytes(words)).run(draft -> draft.answer(verb, words)));
    }

    private <T> CompletableFuture<T> tracked(byte[] key, CompletableFuture<T> write) {
        return caller.unknownWrites.track(key, write);
    }

    private CompletableFuture<Result> get(byte[] key) {
        return client.getAsync(key);
    }

    private CompletableFuture<Result> getHere(byte[] key) {
        Reads replica = Reads.STALE.from(node.holds(key) ? node.node().id() : Reads.BEST);
        return client.with(replica).getAsync(key);
    }

    /**
     * Returns a client that waits for a quorum regardless of the topology's {@code ack} setting. Only an applied write
     * can report the new length of a value, or whether a deleted key existed.
     */
    private KvClient sure() {
        return client.with(Ack.QUORUM);
    }

    /**
     * Sends one request per key, identified by its position in the command, in batches until all are done or
     * {@code shouldStop} is true. Each batch gets a fresh time limit, which is safe because these requests are
     * idempotent.
     */
    private CompletableFuture<Void> each(
            int from, int count, IntFunction<CompletableFuture<?>> ask, BooleanSupplier over) {
        client = from == 0 ? client : node.client(caller.channel);
        int to = Math.min(count, from + OptimisticTxnRunner.AT_A_TIME);
        return CompletableFuture.allOf(IntStream.range(from, to).mapToObj(ask).toArray(CompletableFuture<?>[]::new))
                .thenCompose(done -> to == count || over.getAsBoolean()
                        ? CompletableFuture.completedFuture(done)
                        : each(to, count, ask, over));
    }

    /** Replies with the number of the given keys that exist. Their values are not retained. */
    private CompletableFuture<Reply> count(byte[][] words, Function<byte[], CompletableFuture<Result>> ask) {
        int[] count = new int[1];
        return each(
                        0,
                        words.length - 1,
                        i -> ask.apply(words[i + 1]).thenAccept(one -> count[0] += one.done() ? 1 : 0),
                        () -> false)
                .thenApply(done -> Reply.number(count[0]));
    }

    private CompletableFuture<Reply> getAll(byte[][] words, Function<byte[], CompletableFuture<Result>> get) {
        Values values = new Values(words.length - 1);
        return each(
                        0,
                        words.length - 1,
                        i -> get.apply(words[i + 1]).thenAccept(found -> values.put(i, found)),
                        () -> values.problem != null)
                .whenComplete((done, failure) -> values.release())
                .thenApply(
                        done -> values.problem == null ? new Reply.All(Arrays.asList(values.found)) : values.problem);
    }

    /**
     * Collects the values of an {@code MGET}. Until the command is answered, they count against the memory budget for
     * unread responses. If they grow too large the command fails instead of waiting, because other half-finished
     * commands may be waiting for the same memory (HAZARDS A1).
     */
    private final class Values {
        Reply[] found;
        Reply problem;
        private int bytes;

        Values(int count) {
            found = new Reply[count];
        }

        void put(int at, Result one) {
            if (problem != null) {
                return;
            }
            found[at] = Reply.bulk(one.value());
            int more = RespReader.OVERHEAD_BYTES + one.valueBytes();
            bytes += more;
            node.kept(more);
            if (bytes > OptimisticTxnRunner.VALUES_MAX_BYTES || !node.mayHold(bytes)) {
                problem = bytes > OptimisticTxnRunner.VALUES_MAX_BYTES ? Reply.TOO_MUCH : Reply.FULL;
                found = null;
                release();
            }
        }

        void release() {
            node.kept(-bytes);
            bytes = 0;
        }
    }

    /**
     * Executes {@code MSET}: atomically if the keys fit in one transaction and the cluster accepts transactions,
     * otherwise key by key.
     */
    private CompletableFuture<Reply> setAll(byte[][] words) {
        List<byte[]> keys = RedisCommand.MSET.keys(words);
        if (keys.size() > Limits.MAX_TXN_STEPS
                || RespReader.bytes(words) > Limits.MAX_ENTRY_BYTES
                || Txn.apart(keys, node.map().shardGroups().length) != null) {
            return setEach(words);
        }
        return drafted(RedisCommand.MSET, words)
                .exceptionallyCompose(thrown -> KvClient.failure(thrown).code() == KvException.Code.CONFLICT
                        ? setEach(words)
                        : CompletableFuture.failedFuture(thrown));
    }

    private CompletableFuture<Reply> setEach(byte[][] words) {
        return writeAll(
                words.length / 2,
                i -> tracked(words[2 * i + 1], client.putAsync(words[2 * i + 1], words[2 * i + 2])),
                written -> Reply.OK);
    }

    /**
     * Sends {@code count} independent writes in batches, and stops after the first batch in which a write fails.
     *
     * @param toReply builds the reply from the number of keys that were deleted or written
     */
    private CompletableFuture<Reply> writeAll(
            int count, IntFunction<CompletableFuture<Result>> write, IntFunction<Reply> tell) {
        Writes writes = new Writes();
        return each(0, count, i -> write.apply(i).handle(writes::ended), () -> writes.failure != null)
                .thenApply(over -> writes.failure == null ? tell.apply(writes.found) : writes.problem(count));
    }

    /** Collects the outcomes of the independent writes of a multi-key command. */
    private static final class Writes {
        int found;
        KvException failure;
        private int answered;

        Void ended(Result result, Throwable thrown) {
            if (thrown == null) {
                answered++;
                found += result.done() ? 1 : 0;
            } else if (failure == null || failure.outcome() == KvException.Outcome.NOT_APPLIED) {
                failure = KvClient.failure(thrown);
            }
            return null;
        }

        /**
         * Returns the error for a failed multi-key write. Once any key has been written, the error is {@code UNKNOWN},
         * because the command has had an effect (HAZARDS E10).
         */
        Reply problem(int count) {
            String some = "UNKNOWN at least " + answered + " of " + count + " keys were written: ";
            return answered == 0 ? Reply.of(failure) : Reply.error(some + failure.getMessage());
        }
    }
}
