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
import kvctl.node.net.Gateway;
import kvctl.protocol.Ack;
import kvctl.protocol.Limits;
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
    public static final int AT_A_TIME = 64;

    /** Limit on the total size of the values that one command may read. It equals the maximum size of a command. */
    public static final int VALUES_MAX_BYTES = 2 * Limits.MAX_VALUE_BYTES;

    private static final int TRIES = 100;

    /** The number of bytes by which a transaction may exceed the size of its command without reserving memory. */
    private static final int SMALL_BYTES = 16 << 10;

    private final Gateway node;
    private final KeyLockQueue turns;
    private final KvClient client;
    private final long sinceMs;
    private final long givenBytes;
    private final Map<Key, OptimisticTxn.Found> fetched = new HashMap<>();

    private Function<OptimisticTxn, Reply> work;
    private boolean mayGuess = true;
    private boolean hasTurn;
    private int tries;
    private int keptBytes;

    /**
     * Creates a runner for one command or {@code MULTI} block.
     *
     * @param client a client that stops retrying at the command's deadline
     * @param startMs when the command's time limit started
     * @param requestBytes the size of the command's arguments, for which memory is already reserved
     */
    public OptimisticTxnRunner(Gateway node, KeyLockQueue turns, KvClient client, long sinceMs, long givenBytes) {
        this.node = node;
        this.turns = turns;
        this.client = client;
        this.sinceMs = sinceMs;
        this.givenBytes = givenBytes;
    }

    /** Computes the reply to a single-key read command from the result of reading that key. */
    public static Reply read(RedisCommand verb, byte[][] words, Result result) {
        Map<Key, OptimisticTxn.Found> one = Map.of(new Key(words[1]), found(result));
        return new OptimisticTxn(one, 1, System.currentTimeMillis(), false).answer(verb, words);
    }

    private static OptimisticTxn.Found found(Result result) {
        return new OptimisticTxn.Found(result.value(), result.version(), result.ttlMs());
    }

    /**
     * Runs the commands, retrying as needed, and returns the reply of the final attempt. The future may fail with a
     * {@link KvException}.
     */
    public CompletableFuture<Reply> run(Function<OptimisticTxn, Reply> commands) {
        work = commands;
        return attempt().whenComplete((reply, failure) -> forget());
    }

    private CompletableFuture<Reply> attempt() {
        return attempt(
                new OptimisticTxn(fetched, node.map().shardGroups().length, System.currentTimeMillis(), mayGuess));
    }

    private CompletableFuture<Reply> attempt(OptimisticTxn draft) {
        Reply reply;
        try {
            reply = work.apply(draft);
        } catch (OptimisticTxn.Stop stop) {
            reply = null;
        }
        if (draft.isRefused()) {
            return completedFuture(draft.refusal());
        }
        if (!draft.lacking().isEmpty()) {
            return fetch(draft.lacking());
        }
        if (draft.isSettled()) {
            return completedFuture(reply);
        }
        return draft.isCorrected() ? attempt() : commit(draft, reply);
    }

    private CompletableFuture<Reply> fetch(Set<Key> names) {
        if (fetched.size() + names.size() > Limits.MAX_TXN_STEPS) {
            return completedFuture(Reply.error(OptimisticTxn.TOO_MANY));
        }
        List<Key> all = List.copyOf(names);
        if (hasTurn) {
            return fetch(all, 0);
        }
        hasTurn = true;
        return turns.take(all.get(0).bytes(), sinceMs, () -> fetch(all, 0));
    }

    private CompletableFuture<Reply> fetch(List<Key> names, int from) {
        int to = Math.min(names.size(), from + AT_A_TIME);
        KvClient latest = client.with(Reads.LINEARIZABLE);
        return CompletableFuture.allOf(names.subList(from, to).stream()
                        .map(name -> latest.getAsync(name.bytes()).thenAccept(result -> keep(name, result)))
                        .toArray(CompletableFuture<?>[]::new))
                .thenCompose(done -> {
                    if (keptBytes > VALUES_MAX_BYTES) {
                        return completedFuture(Reply.TOO_MUCH);
                    }
                    if (fetched.size() > 1 && !node.mayHold(keptBytes)) {
                        // Fail instead of waiting, because other half-finished commands may need the same memory.
                        return completedFuture(Reply.FULL);
                    }
                    return to < names.size() ? fetch(names, to) : attempt();
                });
    }

    /** Stores a fetched value and charges it to the memory budget for unread responses (HAZARDS A1). */
    private void keep(Key name, Result result) {
        if (keptBytes <= VALUES_MAX_BYTES) {
            fetched.put(name, found(result));
            keptBytes += result.valueBytes();
            node.kept(result.valueBytes());
        }
    }

    private void forget() {
        fetched.clear();
        node.kept(-keptBytes);
        keptBytes = 0;
    }

    private CompletableFuture<Reply> commit(OptimisticTxn draft, Reply reply) {
        Txn txn = draft.txn();
        // A short command can produce a 4 MiB value, which must reserve memory as if the client had sent it (HAZARDS
        // A1).
        long grown = txn.bytes() - givenBytes;
        long room = grown > SMALL_BYTES ? grown : 0;
        if (txn.problem() != null) {
            return mayGuess ? withoutGuesses() : completedFuture(Reply.error("ERR " + txn.problem()));
        }
        if (!node.tryRoom(room)) {
            return completedFuture(Reply.error(Reply.NO_ROOM));
        }
        return send(txn)
                .handle((result, thrown) -> {
                    node.giveBack(room);
                    if (thrown != null) {
                        return failed(KvClient.failure(thrown));
                    }
                    if (!result.done()) {
                        return unmet(draft, result.response() instanceof Response.Unmet unmet ? unmet.condition() : 0);
                    }
                    draft.committed(result.sum());
                    return completedFuture(reply);
                })
                .thenCompose(next -> next);
    }

    /**
     * Sends the transaction as a plain put, CAS or delete where that is equivalent, because a cluster that has a node
     * of an older release accepts only those.
     */
    private CompletableFuture<Result> send(Txn txn) {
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
     * Retries without speculation if the shard rejected an increment or the cluster rejected the transaction, and
     * propagates other failures. An attempt that reads its keys can identify the failing increment, and may reduce to a
     * plain CAS on a cluster that does not accept transactions.
     */
    private CompletableFuture<Reply> failed(KvException failure) {
        String why = failure.getMessage();
        boolean ofSum = failure.code() == KvException.Code.BAD_REQUEST
                && (why.contains(Txn.NO_INTEGER) || why.contains(Txn.OVERFLOW));
        boolean refused = ofSum || failure.code() == KvException.Code.CONFLICT;
        if (!mayGuess || !refused || failure.outcome() != KvException.Outcome.NOT_APPLIED) {
            return CompletableFuture.failedFuture(failure);
        }
        return withoutGuesses();
    }

    private CompletableFuture<Reply> withoutGuesses() {
        mayGuess = false;
        return attempt();
    }

    private CompletableFuture<Reply> unmet(OptimisticTxn draft, int condition) {
        mayGuess = false;
        if (fetched.isEmpty()) {
            return attempt(draft.corrected(condition));
        }
        if (++tries == TRIES) {
            return completedFuture(
                    Reply.error("TRYAGAIN other clients changed the key " + TRIES + " times in between"));
        }
        Set<Key> again = new LinkedHashSet<>(fetched.keySet());
        forget();
        return fetch(again);
    }
}
