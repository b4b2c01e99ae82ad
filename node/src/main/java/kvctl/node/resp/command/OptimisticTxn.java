package kvctl.node.resp.command;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import kvctl.protocol.Limits;
import kvctl.protocol.Txn;
import kvctl.protocol.Txn.Condition;
import kvctl.protocol.Txn.Write;

/**
 * One attempt of an optimistic transaction on a single shard, run by {@link OptimisticTxnRunner}. It buffers the
 * changes that commands make until they are committed, and it never blocks. A command that needs a key that has not
 * been fetched aborts the attempt with {@link AttemptAbortedException}, and the next attempt has that key.
 *
 * <p>An attempt may speculate instead of reading: it assumes that a condition holds and adds the condition to the
 * transaction, and it delegates one increment to the shard. Most commands therefore need one log entry and no read.
 */
public final class OptimisticTxn {
    static final String TOO_MANY =
            "ERR a transaction can have " + Limits.MAX_TXN_STEPS + " keys at most: nothing was written";

    /**
     * Limit on the total size of the values that the commands of one attempt create or return, because the event loop
     * copies them (HAZARDS A1).
     */
    private static final long WORK_MAX_BYTES = 16L * Limits.MAX_VALUE_BYTES;

    private final Map<Key, Found> fetched;
    private final int shards;
    private final long dateMs;

    private final Set<Key> read = new LinkedHashSet<>();
    private final Set<Key> lacking = new LinkedHashSet<>();
    private final Map<Key, Change> changes = new LinkedHashMap<>();
    private final List<Condition> guesses = new ArrayList<>();
    private final List<Write> messages = new ArrayList<>();
    private byte[] firstKey;
    private long workBytes;
    private Reply refusal;

    private final boolean mayGuess;

    /**
     * The index of the first assumption that the shard found to be false, or negative if there is none. All earlier
     * assumptions held.
     */
    private int wrongGuess = -1;

    private Sum sum;

    /**
     * The state of a key as read from its shard.
     *
     * @param value the value, or null if the key does not exist
     * @param ttlMs the remaining TTL, or 0 if the key does not expire
     */
    record Found(byte[] value, long version, long ttlMs) {}

    /** The combined effect of the attempt's commands on one key, which is written on commit. */
    private static final class Change {
        boolean hasValue;

        /** The new value. If it is null while {@link #hasValue} is true, the key is deleted. */
        byte[] value;

        long ttlMs = Txn.KEEP_TTL;

        /** The increment that the shard applies to the value, or null if there is none. */
        Long added;
    }

    /**
     * The reply to an increment that is delegated to the shard. Its value is filled in once the transaction has
     * committed.
     */
    private static final class Sum implements Reply {
        long number;

        @Override
        public void to(RespWriter out) {
            out.number(number);
        }
    }

    /**
     * Aborts an attempt because a key has not been fetched or the transaction was rejected. The {@link OptimisticTxn}
     * records the cause, so catching this exception loses no information.
     */
    public static final class Stop extends RuntimeException {
        private static final long serialVersionUID = 1;

        private Stop() {
            super(null, null, false, false);
        }
    }

    /**
     * Creates an attempt that can read the keys fetched so far.
     *
     * @param wallClockMs the current Unix time, used to convert absolute expiry times to TTLs
     */
    OptimisticTxn(Map<Key, Found> fetched, int shards, long dateMs, boolean mayGuess) {
        this.fetched = fetched;
        this.shards = shards;
        this.dateMs = dateMs;
        this.mayGuess = mayGuess;
    }

    /** Returns true if the command can run in an optimistic transaction. */
    public static boolean runs(RedisCommand verb) {
        return KeyCommands.has(verb);
    }

    /**
     * Executes a command whose argument count has been validated. An invalid command returns an error reply and changes
     * nothing.
     *
     * @throws AttemptAbortedException if a key must be fetched first, or the transaction is rejected
     */
    public Reply answer(RedisCommand verb, byte[][] words) {
        try {
            verb.keys(words).forEach(this::name);
            Reply reply = KeyCommands.run(verb, words, this);
            spend(reply.bytes());
            return reply;
        } catch (RedisCommandException e) {
            return Reply.error(e.getMessage());
        }
    }

    /**
     * Requests that these keys be fetched together, which is faster than one attempt per key. Only the keys that a
     * command then reads become conditions of the transaction.
     *
     * @throws AttemptAbortedException unless all keys have already been fetched
     */
    void fetch(List<byte[]> keys) {
        boolean lacks = false;
        for (byte[] key : keys) {
            Key name = name(key);
            if (!fetched.containsKey(name)) {
                lacking.add(name);
                lacks = true;
            }
        }
        if (lacks) {
            throw new Stop();
        }
    }

    /**
     * Adds a pub/sub message that is committed together with the writes. Its channel must be in the same shard as the
     * keys.
     */
    public void publish(byte[] channel, byte[] message) {
        name(channel);
        spend(message.length);
        messages.add(Write.publish(channel, message));
        limit(messages.size());
    }

    /**
     * Rejects the whole transaction with this error, so that nothing is written. The caller must throw the returned
     * exception.
     */
    public Stop refuse(String message) {
        refusal = refusal == null ? Reply.error(message) : refusal;
        return new Stop();
    }

    public boolean isRefused() {
        return refusal != null;
    }

    /**
     * Returns true if the keys have the given versions, where 0 means that the key does not exist. Must be called
     * before any command runs.
     *
     * @throws AttemptAbortedException if a key must be fetched first, or the transaction is rejected
     */
    public boolean hasVersions(Map<Key, Long> versions) {
        if (!mayGuess) {
            fetch(versions.keySet().stream().map(Key::bytes).toList());
        }
        return versions.entrySet().stream()
                .allMatch(each -> holds(Condition.version(each.getKey().bytes(), each.getValue())));
    }

    long dateMs() {
        return dateMs;
    }

    /** Returns the key's value including this attempt's changes, or null if the key does not exist. */
    byte[] value(byte[] key) {
        Change change = changes.get(name(key));
        return change != null && change.hasValue ? change.value : found(key).value();
    }

    /** Returns the key's remaining TTL, or 0 if the key has no TTL or does not exist. */
    long ttlMs(byte[] key) {
        Change change = changes.get(name(key));
        return change != null && change.ttlMs != Txn.KEEP_TTL
                ? change.ttlMs
                : found(key).ttlMs();
    }

    /** Returns true if a command in this attempt has set or removed the key's TTL. */
    boolean hasSetTtl(byte[] key) {
        Change change = changes.get(name(key));
        return change != null && change.ttlMs != Txn.KEEP_TTL;
    }

    boolean exists(byte[] key) {
        Change change = changes.get(name(key));
        return change == null ? found(key).value() != null : !change.hasValue || change.value != null;
    }

    /**
     * Evaluates the condition of a conditional write. Where possible, it assumes that the condition holds and lets the
     * shard check it on commit.
     */
    boolean holds(Condition test) {
        byte[] key = test.key();
        int most = wrongGuess < 0 ? Limits.MAX_TXN_STEPS : wrongGuess + 1;
        if (mayLeaveToShard(key) && guesses.size() < most) {
            guesses.add(test);
            return guesses.size() - 1 != wrongGuess;
        }
        Change change = changes.get(name(key));
        boolean onlyAdded = change != null && change.added != null && change.ttlMs == Txn.KEEP_TTL;
        if (onlyAdded
                && test.test() == Txn.Test.TTL_ABOVE
                && test.number() == Condition.hasNoTtl(key).number()) {
            // INCR followed by EXPIRE NX is a rate limiter, whose counter usually has a TTL already.
            guesses.add(Condition.hasTtl(key));
            return false;
        }
        return switch (test.test()) {
            case VERSION_IS -> test.number() == 0 ? !exists(key) : found(key).version() == test.number();
            case VERSION_IS_NOT -> exists(key); // Commands use this test only with version 0.
            case VALUE_IS -> Arrays.equals(value(key), test.value());
            case VALUE_IS_NOT -> !Arrays.equals(value(key), test.value());
            case TTL_BELOW -> exists(key) && leftMs(key) < test.number();
            case TTL_ABOVE -> exists(key) && leftMs(key) > test.number();
        };
    }

    private long leftMs(byte[] key) {
        return ttlMs(key) == 0 ? Long.MAX_VALUE : ttlMs(key);
    }

    private boolean mayLeaveToShard(byte[] key) {
        Key name = name(key);
        return mayGuess && !fetched.containsKey(name) && !changes.containsKey(name);
    }

    /**
     * Buffers a write of the key.
     *
     * @param ttlMs the new TTL, 0 for no expiry, or {@link Txn#KEEP_TTL}
     */
    void put(byte[] key, byte[] value, long ttlMs) {
        if (ttlMs == Txn.KEEP_TTL && !mayLeaveToShard(key)) {
            // Read the TTL: a key that is known to have none can be written with a CAS, which older nodes also support.
            ttlMs(key);
        }
        spend(value.length);
        Change change = setValue(key, value);
        change.ttlMs = ttlMs == Txn.KEEP_TTL ? change.ttlMs : ttlMs;
    }

    void delete(byte[] key) {
        setValue(key, null).ttlMs = 0;
    }

    private Change setValue(byte[] key, byte[] value) {
        Change change = change(key);
        if (change.added != null) {
            found(key); // Force a read: this write would replace the increment, whose result is still needed.
        }
        change.hasValue = true;
        change.value = value;
        return change;
    }

    /**
     * Buffers a TTL change for a key that exists.
     *
     * @param ttlMs the new TTL, or 0 to remove the TTL
     */
    void expire(byte[] key, long ttlMs) {
        change(key).ttlMs = ttlMs;
    }

    /**
     * Delegates an increment to the shard without reading the key. The shard's response carries only one sum, so this
     * works once per transaction. Returns null if the caller must read the value and add to it instead.
     */
    Reply addUnread(byte[] key, long by) {
        if (sum != null || !mayLeaveToShard(key)) {
            return null;
        }
        change(key).added = by;
        sum = new Sum();
        return sum;
    }

    private Change change(byte[] key) {
        Change change = changes.computeIfAbsent(name(key), none -> new Change());
        limit(changes.size());
        return change;
    }

    private Found found(byte[] key) {
        Key name = name(key);
        Found found = fetched.get(name);
        if (found == null) {
            lacking.add(name);
            throw new Stop();
        }
        read.add(name);
        return found;
    }

    private Key name(byte[] key) {
        if (key != firstKey) {
            String problem = Limits.validateKey(key);
            if (problem != null) {
                throw refuse("ERR " + problem);
            }
            firstKey = firstKey == null ? key : firstKey;
            String apart = Txn.apart(List.of(firstKey, key), shards);
            if (apart != null) {
                throw refuse("CROSSSLOT " + apart);
            }
        }
        return new Key(key);
    }

    /**
     * Charges work against the attempt's limit, measured as the number of bytes that could be copied in the same time.
     */
    void spend(int bytes) {
        workBytes += bytes;
        if (workBytes > WORK_MAX_BYTES) {
            throw refuse(
                    "ERR the commands of one transaction can handle 64 MiB of values at most: nothing was written");
        }
    }

    private void limit(int keys) {
        if (keys > Limits.MAX_TXN_STEPS) {
            throw refuse(TOO_MANY);
        }
    }

    /** Returns the error with which the transaction was rejected, or null if it was not rejected. */
    Reply refusal() {
        return refusal;
    }

    Set<Key> lacking() {
        return lacking;
    }

    /**
     * Returns true if the replies are valid without a commit, because nothing is written and everything they report was
     * observed at a single point in time.
     */
    boolean isSettled() {
        boolean oneMoment = wrongGuess >= 0 || guesses.isEmpty() && read.size() <= 1;
        return oneMoment && changes.isEmpty() && messages.isEmpty();
    }

    /**
     * Returns a new attempt for the same commands that treats the assumption at {@code index} as false and all earlier
     * ones as true.
     */
    OptimisticTxn corrected(int place) {
        OptimisticTxn next = new OptimisticTxn(fetched, shards, dateMs, true);
        next.wrongGuess = place;
        return next;
    }

    boolean isCorrected() {
        return wrongGuess >= 0;
    }

    /**
     * Builds the transaction to commit. Its conditions are the assumptions, followed by the versions of the keys that
     * were read.
     */
    Txn txn() {
        List<Condition> conditions = new ArrayList<>(guesses);
        read.forEach(name ->
                conditions.add(Condition.version(name.bytes(), fetched.get(name).version())));
        List<Write> writes = new ArrayList<>();
        changes.forEach((name, change) -> write(name, change, writes));
        writes.addAll(messages);
        return new Txn(conditions, writes);
    }

    private void write(Key name, Change change, List<Write> writes) {
        byte[] key = name.bytes();
        if (change.hasValue) {
            boolean endless = read.contains(name) && fetched.get(name).ttlMs() == 0;
            long ttlMs = change.ttlMs == Txn.KEEP_TTL && endless ? 0 : change.ttlMs;
            writes.add(change.value == null ? Write.delete(key) : Write.put(key, change.value, ttlMs));
            return;
        }
        if (change.added != null) {
            writes.add(Write.incr(key, change.added));
        }
        if (change.ttlMs != Txn.KEEP_TTL) {
            writes.add(Write.expire(key, change.ttlMs));
        }
    }

    void committed(long lastSum) {
        if (sum != null) {
            sum.number = lastSum;
        }
    }
}
