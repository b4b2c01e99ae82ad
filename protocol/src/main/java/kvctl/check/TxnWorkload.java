package kvctl.check;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import kvctl.check.TxnOperation.Answer;
import kvctl.check.TxnOperation.Outcome;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.Result;
import kvctl.protocol.Response;
import kvctl.protocol.Txn;
import kvctl.protocol.Txn.Condition;
import kvctl.protocol.Txn.Write;

/**
 * A random transaction workload: generates requests on keys that share a hash tag, sends them and records the history.
 * Each tag has a {@value #LOCK}, a pair {@code a} and {@code b} that are updated together, a counter {@code n}, and a
 * session {@code s} whose TTL is repeatedly set and removed. Written values are unique, so each read identifies the
 * write that it observed. Thread-safe.
 */
public final class TxnWorkload {
    /**
     * The name of the lock key of each hash tag. The lock is acquired if the key is missing, and renewed or released if
     * it has the holder's value.
     */
    public static final String LOCK = "lock";

    /** The names of the keys of each hash tag. A full key is the tag followed by one of these names. */
    public static final List<String> NAMES = List.of(LOCK, "a", "b", "n", "s");

    /**
     * The number of writes with an unknown outcome after which a hash tag is replaced by a new one, because each of
     * them can double the search space.
     */
    private static final int UNKNOWN_WRITES = 6;

    private static final Answer NOTHING_SEEN = new Answer(Outcome.READ, "", 0, 0);

    private final String prefix;
    private final int ttlMaxMs;
    private final LongSupplier clockNs;
    private final int[] unknownWrites;
    private final List<TxnOperation> operations = new ArrayList<>();

    /**
     * The last value that any client read or wrote for each key. Conditions are built from these, so that they often
     * hold.
     */
    private final Map<String, Answer> seen = new HashMap<>();

    private long values;

    /**
     * Creates a workload that spreads its requests over {@code tags} hash tags.
     *
     * @param prefix the prefix of all keys; it must differ for each run, because a history starts with keys that do not
     *     exist
     * @param maxTtlMs the maximum TTL; most TTLs are much shorter
     * @param clockNs a monotonic clock in nanoseconds
     */
    public TxnWorkload(String prefix, int tags, int ttlMaxMs, LongSupplier clockNs) {
        this.prefix = prefix;
        this.ttlMaxMs = ttlMaxMs;
        this.clockNs = clockNs;
        this.unknownWrites = new int[tags];
    }

    /**
     * Returns all operations invoked so far, in invocation order. Operations that are still in flight have an unknown
     * outcome.
     */
    public synchronized List<TxnOperation> operations() {
        return List.copyOf(operations);
    }

    /**
     * Sends and records one random transaction or single-key write.
     *
     * @param client a client that waits for writes to be acknowledged by a majority
     * @return a future that fails with a {@link KvException} if the request failed or received no response
     */
    public CompletableFuture<TxnOperation> write(KvClient client, int process, RandomGenerator dice) {
        int number = dice.nextInt(unknownWrites.length);
        Draw draw = draw(number, dice);
        CompletableFuture<TxnOperation> sent;
        if (dice.nextInt(8) == 0) {
            sent = sendPlain(client, process, draw);
        } else {
            Txn txn = draw.txn();
            sent = record(process, null, txn, () -> client.txnAsync(txn, null));
        }
        return sent.whenComplete((operation, thrown) -> {
            if (thrown != null && isUnknown(thrown)) {
                unsettled(number);
            }
        });
    }

    /** Returns a random key from those currently in use. */
    public String anyKey(RandomGenerator dice) {
        return tag(dice.nextInt(unknownWrites.length)) + NAMES.get(dice.nextInt(NAMES.size()));
    }

    /**
     * Reads a key and records the operation. The future fails in the same way as that of {@link #write}.
     *
     * @param client a client that performs linearizable reads
     */
    public CompletableFuture<TxnOperation> get(KvClient client, int process, String key) {
        return record(process, key, null, () -> client.getAsync(TxnOperation.bytes(key)));
    }

    private synchronized Draw draw(int number, RandomGenerator dice) {
        return new Draw(tag(number), "x" + ++values, dice);
    }

    private synchronized String tag(int number) {
        int life = unknownWrites[number] / UNKNOWN_WRITES;
        return prefix + "{" + number + (life == 0 ? "" : "-" + life) + "}";
    }

    private synchronized void unsettled(int number) {
        unknownWrites[number]++;
    }

    private synchronized Answer seen(byte[] key) {
        return seen.getOrDefault(TxnOperation.text(key), NOTHING_SEEN);
    }

    /**
     * Sends a non-transactional write, so that the write requests of older releases are also tested against keys with a
     * TTL. The write is recorded as the equivalent transaction.
     */
    private CompletableFuture<TxnOperation> sendPlain(KvClient client, int process, Draw draw) {
        byte[] key = draw.key("s");
        byte[] value = draw.value;
        long version = seen(key).version();
        return switch (draw.dice.nextInt(4)) {
            case 0 -> record(process, null, Txn.of(Write.put(key, value)), () -> client.putAsync(key, value));
            case 1 -> record(process, null, Txn.of(Write.append(key, value)), () -> client.appendAsync(key, value));
            case 2 -> {
                Txn same = Txn.when(Condition.exists(key)).then(Write.delete(key));
                yield record(process, null, same, () -> client.deleteAsync(key));
            }
            default -> {
                Txn same = Txn.when(Condition.version(key, version)).then(Write.put(key, value));
                yield record(process, null, same, () -> client.casAsync(key, version, value));
            }
        };
    }

    /** Generates one random request for a given hash tag and unique value. */
    private final class Draw {
        final String tag;
        final byte[] value;
        final RandomGenerator dice;

        Draw(String tag, String value, RandomGenerator dice) {
            this.tag = tag;
            this.value = TxnOperation.bytes(value);
            this.dice = dice;
        }

        byte[] key(String name) {
            return TxnOperation.bytes(tag + name);
        }

        long ttlMs() {
            return 1L + dice.nextInt(Math.max(1, ttlMaxMs >> (2 * dice.nextInt(3))));
        }

        Condition sameValue(byte[] key) {
            return Condition.value(key, TxnOperation.bytes(seen(key).value()));
        }

        Condition sameVersion(byte[] key) {
            return Condition.version(key, seen(key).version());
        }

        Txn txn() {
            return switch (dice.nextInt(4)) {
                case 0 -> onLock(key(LOCK));
                case 1 -> onPair(key("a"), key("b"));
                case 2 -> onCounter(key("n"));
                default -> onSession(key("s"));
            };
        }

        Txn onLock(byte[] lock) {
            return switch (dice.nextInt(8)) {
                case 0 -> Txn.when(sameValue(lock)).then(Write.delete(lock));
                case 1 -> Txn.when(sameValue(lock)).then(Write.expire(lock, ttlMs()));
                default -> Txn.when(Condition.absent(lock)).then(Write.put(lock, value, ttlMs()), count());
            };
        }

        Txn onPair(byte[] a, byte[] b) {
            Txn unchanged = Txn.when(sameVersion(a), sameValue(b));
            return switch (dice.nextInt(6)) {
                case 0 -> unchanged;
                // The transaction is rejected after its first write if {@code b} does not hold an integer.
                case 1 -> Txn.of(Write.put(a, value), Write.incr(b, 1));
                case 2 -> Txn.of(Write.put(a, value), Write.put(b, value), Write.publish(key("news"), value));
                case 3 -> {
                    long ttlMs = ttlMs();
                    yield Txn.of(Write.put(a, value, ttlMs), Write.put(b, value, ttlMs));
                }
                default -> unchanged.then(Write.put(a, value), count(), Write.put(b, value));
            };
        }

        Txn onCounter(byte[] counter) {
            return dice.nextInt(8) == 0 ? Txn.of(count(), Write.expire(counter, ttlMs())) : Txn.of(count());
        }

        Write count() {
            return Write.incr(key("n"), 1 + dice.nextInt(9));
        }

        Txn onSession(byte[] session) {
            return switch (dice.nextInt(8)) {
                case 0 -> Txn.of(Write.put(session, value, Txn.KEEP_TTL));
                case 1 -> Txn.of(Write.append(session, value));
                case 2 -> Txn.of(Write.expire(session, ttlMs()));
                case 3 -> Txn.when(Condition.hasTtl(session)).then(Write.persist(session));
                case 4 -> Txn.of(Write.delete(session));
                default -> Txn.of(Write.put(session, value, ttlMs()));
            };
        }
    }

    // --- recording ---

    private CompletableFuture<TxnOperation> record(
            int process, String key, Txn txn, Supplier<CompletableFuture<Result>> send) {
        int place = begin(process, key, txn);
        return send.get().handle((result, thrown) -> {
            Answer answer = thrown == null ? answer(txn, result) : Answer.of(outcome(thrown));
            TxnOperation operation = end(place, answer);
            if (thrown != null && answer.outcome() != Outcome.REFUSED) {
                throw new CompletionException(KvClient.failure(thrown));
            }
            return operation;
        });
    }

    private synchronized int begin(int process, String key, Txn txn) {
        operations.add(
                new TxnOperation(process, key, txn, clockNs.getAsLong(), Operation.OPEN, Answer.of(Outcome.UNKNOWN)));
        return operations.size() - 1;
    }

    private synchronized TxnOperation end(int place, Answer answer) {
        TxnOperation call = operations.get(place);
        long endNs = answer.outcome() == Outcome.UNKNOWN ? Operation.OPEN : clockNs.getAsLong();
        operations.set(place, new TxnOperation(call.process(), call.key(), call.txn(), call.startNs(), endNs, answer));
        if (answer.outcome() == Outcome.READ) {
            seen.put(call.key(), answer.value() == null ? NOTHING_SEEN : answer);
        } else if (answer.outcome() == Outcome.COMMITTED) {
            for (Write write : call.txn().writes()) {
                if (write.action() == Txn.Action.PUT) {
                    String value = TxnOperation.text(write.value());
                    seen.put(TxnOperation.text(write.key()), new Answer(Outcome.READ, value, answer.version(), 0));
                }
            }
        }
        return operations.get(place);
    }

    private static Answer answer(Txn txn, Result result) {
        if (txn == null) {
            String value = result.value() == null ? null : TxnOperation.text(result.value());
            return new Answer(Outcome.READ, value, result.version(), result.ttlMs());
        }
        if (result.done()) {
            return new Answer(Outcome.COMMITTED, null, result.version(), result.sum());
        }
        int place = result.response() instanceof Response.Unmet unmet ? unmet.condition() : 0;
        return new Answer(Outcome.UNMET, null, result.version(), place);
    }

    private static Outcome outcome(Throwable thrown) {
        if (isUnknown(thrown)) {
            return Outcome.UNKNOWN;
        }
        return KvClient.failure(thrown).getMessage().contains(Txn.NO_INTEGER) ? Outcome.REFUSED : Outcome.FAILED;
    }

    private static boolean isUnknown(Throwable thrown) {
        return KvClient.failure(thrown).outcome() == KvException.Outcome.UNKNOWN;
    }
}
