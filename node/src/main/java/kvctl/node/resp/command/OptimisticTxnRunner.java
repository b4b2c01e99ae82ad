package kvctl.node.resp.command;

import static java.util.concurrent.CompletableFuture.completedFuture;

import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.Reads;
import kvctl.client.Result;
import kvctl.node.gateway.Gateway;
import kvctl.node.memory.MemoryReservation;
import kvctl.protocol.Ack;
import kvctl.protocol.Limits;
import kvctl.protocol.RefusalFact;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Txn;

/**
 * Executes one command or {@code MULTI} block atomically with optimistic concurrency control. It runs the commands on
 * an {@link OptimisticTxn}, fetches any keys that they need, and commits the result as one {@link Txn}. It retries if
 * another client changed a key in the meantime, so the commands must have no side effects outside the
 * {@link OptimisticTxn}. Used only on the event loop.
 */
public final class OptimisticTxnRunner {
    /**
     * The number of keys that one command requests concurrently. Other users of the node's embedded client are served
     * between batches (HAZARDS A1).
     */
    public static final int KEY_BATCH_SIZE = 64;

    /** Limit on the total size of the values that one command may read. It equals the maximum size of a command. */
    public static final int MAX_READ_BYTES = 2 * Limits.MAX_VALUE_BYTES;

    private static final int MAX_CONFLICT_RETRIES = 100;

    /** The number of bytes by which a transaction may exceed the size of its command without reserving memory. */
    private static final int MAX_UNRESERVED_GROWTH_BYTES = 16 << 10;

    private final Gateway gateway;
    private final KeyLockQueue keyLocks;
    private final KvClient client;
    private final long startMs;
    private final long requestBytes;
    private final Map<Key, OptimisticTxn.FetchedKey> fetched = new HashMap<>();

    private Function<OptimisticTxn, Reply> work;
    private boolean maySpeculate = true;
    private boolean holdsKeyLock;
    private int conflicts;
    private int fetchedBytes;

    /**
     * Creates a runner for one command or {@code MULTI} block.
     *
     * @param client a client that stops retrying at the command's deadline
     * @param startMs when the command's time limit started
     * @param requestBytes the size of the command's arguments, for which memory is already reserved
     */
    public OptimisticTxnRunner(
            Gateway gateway, KeyLockQueue keyLocks, KvClient client, long startMs, long requestBytes) {
        this.gateway = gateway;
        this.keyLocks = keyLocks;
        this.client = client;
        this.startMs = startMs;
        this.requestBytes = requestBytes;
    }

    /** Computes the reply to a single-key read command from the result of reading that key. */
    public static Reply replyFromReadResult(RedisCommand command, byte[][] args, Result result) {
        return replyFromFetchedKey(command, args, toFetchedKey(result));
    }

    private static Reply replyFromFetchedKey(RedisCommand command, byte[][] args, OptimisticTxn.FetchedKey found) {
        Map<Key, OptimisticTxn.FetchedKey> singleKey = Map.of(new Key(args[1]), found);
        return new OptimisticTxn(singleKey, 1, System.currentTimeMillis(), false).execute(command, args);
    }

    private static OptimisticTxn.FetchedKey toFetchedKey(Result result) {
        return new OptimisticTxn.FetchedKey(result.value(), result.version(), result.ttlMs());
    }

    /**
     * Runs the commands, retrying as needed, and returns the reply of the final attempt. The future may fail with a
     * {@link KvException}.
     */
    public CompletableFuture<Reply> run(Function<OptimisticTxn, Reply> commands) {
        work = commands;
        return runAttempt().whenComplete((reply, failure) -> releaseFetchedValues());
    }

    private CompletableFuture<Reply> runAttempt() {
        return runAttempt(new OptimisticTxn(
                fetched, gateway.cluster().shardMap().shardGroups().length, System.currentTimeMillis(), maySpeculate));
    }

    private CompletableFuture<Reply> runAttempt(OptimisticTxn attempt) {
        Reply reply;
        try {
            reply = work.apply(attempt);
        } catch (OptimisticTxn.AttemptAbortedException aborted) {
            reply = null;
        }
        if (attempt.isRejected()) {
            return completedFuture(attempt.rejectionError());
        }
        if (!attempt.keysToFetch().isEmpty()) {
            return lockAndFetchKeys(attempt.keysToFetch());
        }
        if (attempt.canSkipCommit()) {
            return completedFuture(reply);
        }
        return attempt.hasFailedAssumption() ? runAttempt() : commit(attempt, reply);
    }

    private CompletableFuture<Reply> lockAndFetchKeys(Set<Key> keys) {
        if (fetched.size() + keys.size() > Limits.MAX_TXN_STEPS) {
            return completedFuture(Reply.error(OptimisticTxn.TOO_MANY_KEYS_ERROR));
        }
        List<Key> all = List.copyOf(keys);
        if (holdsKeyLock) {
            return fetchBatch(all, 0);
        }
        holdsKeyLock = true;
        return keyLocks.runExclusively(all.get(0).bytes(), startMs, () -> fetchBatch(all, 0));
    }

    private CompletableFuture<Reply> fetchBatch(List<Key> keys, int from) {
        int to = Math.min(keys.size(), from + KEY_BATCH_SIZE);
        KvClient latest = client.with(Reads.LINEARIZABLE);
        return CompletableFuture.allOf(keys.subList(from, to).stream()
                        .map(key -> fetch(latest, key.bytes()).thenAccept(found -> storeFetchedValue(key, found)))
                        .toArray(CompletableFuture<?>[]::new))
                .thenCompose(done -> {
                    if (fetchedBytes > MAX_READ_BYTES) {
                        return completedFuture(Reply.REPLY_TOO_LARGE);
                    }
                    if (fetched.size() > 1 && !gateway.memory().canBufferPartialResult(fetchedBytes)) {
                        // Fail the command instead of waiting for memory, because other half-finished commands may need
                        // the same memory.
                        return completedFuture(Reply.RESPONSE_BUDGET_EXCEEDED);
                    }
                    return to < keys.size() ? fetchBatch(keys, to) : runAttempt();
                });
    }

    /** Reads a key with its absolute expiry time. */
    private static CompletableFuture<OptimisticTxn.FetchedKey> fetch(KvClient reader, byte[] key) {
        return reader.admin()
                .getManyAsync(new Request.GetMany(List.of(key), true))
                .thenApply(result -> ((Response.Page) result.response())
                        .rows().stream()
                                .map(row -> new OptimisticTxn.FetchedKey(row.value(), row.version(), row.ttlMs()))
                                .findFirst()
                                .orElse(new OptimisticTxn.FetchedKey(null, 0, 0)));
    }

    /** Runs a single-key read command whose reply needs the key's absolute expiry time. */
    public static CompletableFuture<Reply> readExpiryTime(KvClient reader, RedisCommand command, byte[][] args) {
        return fetch(reader, args[1]).thenApply(found -> replyFromFetchedKey(command, args, found));
    }

    /** Stores a fetched value and charges it to the memory budget for unread responses (HAZARDS A1). */
    private void storeFetchedValue(Key key, OptimisticTxn.FetchedKey found) {
        if (fetchedBytes <= MAX_READ_BYTES) {
            int valueBytes = found.value() == null ? 0 : found.value().length;
            fetched.put(key, found);
            fetchedBytes += valueBytes;
            gateway.memory().adjustPartialResultBytes(valueBytes);
        }
    }

    private void releaseFetchedValues() {
        fetched.clear();
        gateway.memory().adjustPartialResultBytes(-fetchedBytes);
        fetchedBytes = 0;
    }

    private CompletableFuture<Reply> commit(OptimisticTxn attempt, Reply reply) {
        Txn txn = attempt.buildTxn();
        // A short command can produce a 4 MiB value, so reserve memory for that value as if the client had sent it
        // (HAZARDS A1).
        long growthBytes = txn.bytes() - requestBytes;
        long reservedBytes = growthBytes > MAX_UNRESERVED_GROWTH_BYTES ? growthBytes : 0;
        if (txn.problem() != null) {
            return maySpeculate ? retryWithoutSpeculation() : completedFuture(Reply.error("ERR " + txn.problem()));
        }
        MemoryReservation reservation = gateway.memory().tryReserve(reservedBytes);
        if (reservation == null) {
            return completedFuture(Reply.error(Reply.REQUEST_BUDGET_ERROR));
        }
        return sendTxn(txn)
                .handle((result, thrown) -> {
                    reservation.release();
                    if (thrown != null) {
                        return handleCommitFailure(KvClient.failure(thrown));
                    }
                    if (!result.done()) {
                        return handleFailedCondition(
                                attempt, result.response() instanceof Response.Unmet unmet ? unmet.condition() : 0);
                    }
                    attempt.onCommitted(result.sum());
                    return completedFuture(reply);
                })
                .thenCompose(next -> next);
    }

    /**
     * Sends the transaction as a plain put, CAS or delete where that is equivalent, because those are cheaper.
     */
    private CompletableFuture<Result> sendTxn(Txn txn) {
        if (txn.writes().size() != 1 || txn.conditions().size() > 1) {
            return client.txnAsync(txn, null);
        }
        Txn.Write write = txn.writes().get(0);
        boolean isPut = write.action() == Txn.Action.PUT && write.number() == 0;
        if (txn.conditions().isEmpty()) {
            return isPut ? client.putAsync(write.key(), write.value()) : client.txnAsync(txn, null);
        }
        Txn.Condition condition = txn.conditions().get(0);
        boolean onVersion = condition.test() == Txn.Test.VERSION_IS && Arrays.equals(condition.key(), write.key());
        if (onVersion && isPut) {
            return client.casAsync(write.key(), condition.number(), write.value());
        }
        return onVersion && write.action() == Txn.Action.DELETE && condition.number() != 0
                ? client.with(Ack.QUORUM).deleteAsync(write.key(), condition.number(), null)
                : client.txnAsync(txn, null);
    }

    /**
     * Retries without speculation if the shard rejected an increment, because an attempt that reads its keys can
     * identify the failing one. Propagates other failures.
     */
    private CompletableFuture<Reply> handleCommitFailure(KvException failure) {
        boolean isIncrementRejected =
                failure.states(RefusalFact.NOT_AN_INTEGER) || failure.states(RefusalFact.OVERFLOW);
        if (failure.states(RefusalFact.KEY_MAY_HAVE_EXISTED)) {
            return completedFuture(Reply.WATCHED_KEY_CHANGED);
        } else if (isIncrementRejected && maySpeculate) {
            return retryWithoutSpeculation();
        }
        return CompletableFuture.failedFuture(failure);
    }

    private CompletableFuture<Reply> retryWithoutSpeculation() {
        maySpeculate = false;
        return runAttempt();
    }

    private CompletableFuture<Reply> handleFailedCondition(OptimisticTxn attempt, int condition) {
        maySpeculate = false;
        if (fetched.isEmpty()) {
            return runAttempt(attempt.newAttemptAfterFailedAssumption(condition));
        }
        if (++conflicts == MAX_CONFLICT_RETRIES) {
            return completedFuture(Reply.error(
                    "TRYAGAIN other clients changed the key " + MAX_CONFLICT_RETRIES + " times in between"));
        }
        Set<Key> keysToRefetch = new LinkedHashSet<>(fetched.keySet());
        releaseFetchedValues();
        return lockAndFetchKeys(keysToRefetch);
    }
}
