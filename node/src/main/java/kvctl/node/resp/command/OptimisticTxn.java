package kvctl.node.resp.command;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import kvctl.protocol.AbsoluteExpiry;
import kvctl.protocol.Limits;
import kvctl.protocol.Txn;
import kvctl.protocol.Txn.Condition;
import kvctl.protocol.Txn.Write;
import org.jspecify.annotations.Nullable;

/**
 * One attempt of an optimistic transaction on a single shard, run by {@link OptimisticTxnRunner}. It buffers the
 * changes that commands make until they are committed, and it never blocks. A command that needs a key that has not
 * been fetched aborts the attempt with {@link AttemptAbortedException}, and the next attempt has that key.
 *
 * <p>An attempt may speculate instead of reading: it assumes that a condition holds and adds the condition to the
 * transaction, and it delegates one increment to the shard. Most commands therefore need one log entry and no read.
 */
public final class OptimisticTxn {
    static final String TOO_MANY_KEYS_ERROR =
            "ERR a transaction can have " + Limits.MAX_TXN_STEPS + " keys at most: nothing was written";

    /**
     * Limit on the total size of the values that the commands of one attempt create or return, because the event loop
     * copies them (HAZARDS A1).
     */
    private static final long MAX_WORK_BYTES = 16L * Limits.MAX_VALUE_BYTES;

    private final Map<Key, FetchedKey> fetched;
    private final int shardCount;
    private final long wallClockMs;

    private final Set<Key> readKeys = new LinkedHashSet<>();
    private final Set<Key> missingKeys = new LinkedHashSet<>();
    private final Map<Key, BufferedWrite> changes = new LinkedHashMap<>();
    private final List<Condition> assumptions = new ArrayList<>();
    /** The conditions that replace the version checks of watched keys that were read and are missing. */
    private final Map<Key, Condition> absenceChecks = new LinkedHashMap<>();

    private final List<Write> messages = new ArrayList<>();
    private byte @Nullable [] firstKey;
    private long workBytes;
    private @Nullable Reply rejection;

    private final boolean maySpeculate;

    /**
     * The index of the first assumed condition that the shard found to be false, or negative if there is none. Assumed
     * conditions are those added to the transaction without reading their keys. All earlier ones held.
     */
    private int failedAssumption = -1;

    private @Nullable IncrementReply incrementReply;

    /**
     * The state of a key as read from its shard.
     *
     * @param value the value, or null if the key does not exist
     * @param ttlMs the remaining TTL or the {@link AbsoluteExpiry}, or 0 if the key does not expire
     */
    record FetchedKey(byte @Nullable [] value, long version, long ttlMs) {}

    /** The combined effect of the attempt's commands on one key, which is written on commit. */
    private static final class BufferedWrite {
        boolean hasValue;

        /** The new value. If it is null while {@link #hasValue} is true, the key is deleted. */
        byte @Nullable [] value;

        long ttlMs = Txn.KEEP_TTL;

        /** The increment that the shard applies to the value, or null if there is none. */
        @Nullable
        Long increment;
    }

    /**
     * The reply to an increment that is delegated to the shard. Its value is filled in once the transaction has
     * committed.
     */
    private static final class IncrementReply implements Reply {
        long number;

        @Override
        public void writeTo(RespWriter out) {
            out.writeInteger(number);
        }
    }

    /**
     * Aborts an attempt because a key has not been fetched or the transaction was rejected. The {@link OptimisticTxn}
     * records the cause, so catching this exception loses no information.
     */
    public static final class AttemptAbortedException extends RuntimeException {
        private static final long serialVersionUID = 1;

        private AttemptAbortedException() {
            super(null, null, false, false);
        }
    }

    /**
     * Creates an attempt that can read the keys fetched so far.
     *
     * @param wallClockMs the current Unix time, used to compare absolute expiry times with TTLs
     */
    OptimisticTxn(Map<Key, FetchedKey> fetched, int shardCount, long wallClockMs, boolean maySpeculate) {
        this.fetched = fetched;
        this.shardCount = shardCount;
        this.wallClockMs = wallClockMs;
        this.maySpeculate = maySpeculate;
    }

    /** Returns true if the command can run in an optimistic transaction. */
    public static boolean supportsCommand(RedisCommand command) {
        return KeyCommands.supportsCommand(command);
    }

    /**
     * Executes a command whose argument count has been validated. An invalid command returns an error reply and changes
     * nothing.
     *
     * @throws AttemptAbortedException if a key must be fetched first, or the transaction is rejected
     */
    public Reply execute(RedisCommand command, byte[][] args) {
        try {
            command.extractKeys(args).forEach(this::validateKeyAndShard);
            Reply reply = KeyCommands.run(command, args, this);
            chargeCpuBudget(reply.retainedBytes());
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
    void abortUnlessFetched(List<byte[]> keys) {
        boolean anyMissing = false;
        for (byte[] key : keys) {
            Key mapKey = validateKeyAndShard(key);
            if (!fetched.containsKey(mapKey)) {
                missingKeys.add(mapKey);
                anyMissing = true;
            }
        }
        if (anyMissing) {
            throw new AttemptAbortedException();
        }
    }

    /**
     * Adds a pub/sub message that is committed together with the writes. Its channel must be in the same shard as the
     * keys.
     */
    public void publish(byte[] channel, byte[] message) {
        validateKeyAndShard(channel);
        chargeCpuBudget(message.length);
        messages.add(Write.publish(channel, message));
        checkKeyCount(messages.size());
    }

    /**
     * Rejects the whole transaction with this error, so that nothing is written. The caller must throw the returned
     * exception.
     */
    public AttemptAbortedException reject(String message) {
        rejection = rejection == null ? Reply.error(message) : rejection;
        return new AttemptAbortedException();
    }

    public boolean isRejected() {
        return rejection != null;
    }

    /**
     * Returns true if the conditions of all watched keys hold. Must be called before any command runs.
     *
     * @throws AttemptAbortedException if a key must be fetched first, or the transaction is rejected
     */
    public boolean checkWatchedKeys(Collection<Condition> conditions) {
        if (!maySpeculate) {
            abortUnlessFetched(conditions.stream().map(Condition::key).toList());
        }
        return conditions.stream().allMatch(this::checkCondition);
    }

    long wallClockMs() {
        return wallClockMs;
    }

    /** Returns the key's value including this attempt's changes, or null if the key does not exist. */
    byte @Nullable [] value(byte[] key) {
        BufferedWrite change = changes.get(validateKeyAndShard(key));
        return change != null && change.hasValue
                ? change.value
                : readFetchedKey(key).value();
    }

    /** Returns the key's remaining TTL or {@link AbsoluteExpiry}, or 0 if the key has no TTL or does not exist. */
    long ttlMs(byte[] key) {
        BufferedWrite change = changes.get(validateKeyAndShard(key));
        return change != null && change.ttlMs != Txn.KEEP_TTL
                ? change.ttlMs
                : readFetchedKey(key).ttlMs();
    }

    boolean exists(byte[] key) {
        BufferedWrite change = changes.get(validateKeyAndShard(key));
        return change == null ? readFetchedKey(key).value() != null : !change.hasValue || change.value != null;
    }

    /**
     * Evaluates the condition of a conditional write. Where possible, it assumes that the condition holds and lets the
     * shard check it on commit.
     */
    boolean checkCondition(Condition condition) {
        byte[] key = condition.key();
        int maxAssumptions = failedAssumption < 0 ? Limits.MAX_TXN_STEPS : failedAssumption + 1;
        if (canSkipReadingKey(key) && assumptions.size() < maxAssumptions) {
            assumptions.add(condition);
            return assumptions.size() - 1 != failedAssumption;
        }
        BufferedWrite change = changes.get(validateKeyAndShard(key));
        boolean onlyIncremented = change != null && change.increment != null && change.ttlMs == Txn.KEEP_TTL;
        if (onlyIncremented
                && condition.test() == Txn.Test.TTL_ABOVE
                && condition.number() == Condition.hasNoTtl(key).number()) {
            // Assume, without reading it, that the key already has a TTL. INCR followed by EXPIRE NX is the usual rate
            // limiter pattern, and its counter mostly has one.
            assumptions.add(Condition.hasTtl(key));
            return false;
        }
        return switch (condition.test()) {
            case VERSION_IS ->
                condition.number() == 0 ? !exists(key) : readFetchedKey(key).version() == condition.number();
            // Redis commands use VERSION_IS_NOT only with version 0, to test that the key exists.
            case VERSION_IS_NOT -> exists(key);
            case VALUE_IS -> Arrays.equals(value(key), condition.value());
            case VALUE_IS_NOT -> !Arrays.equals(value(key), condition.value());
            case TTL_BELOW -> exists(key) && ttlMsOrMax(key) < AbsoluteExpiry.toTtlMs(condition.number(), wallClockMs);
            case TTL_ABOVE -> exists(key) && ttlMsOrMax(key) > AbsoluteExpiry.toTtlMs(condition.number(), wallClockMs);
            case ABSENT_SINCE -> isAbsentSince(condition);
        };
    }

    /** A read shows only that the key is missing now, so the condition must be checked on commit too. */
    private boolean isAbsentSince(Condition condition) {
        boolean isAbsent = !exists(condition.key());
        if (isAbsent) {
            absenceChecks.put(new Key(condition.key()), condition);
        }
        return isAbsent;
    }

    private long ttlMsOrMax(byte[] key) {
        return ttlMs(key) == 0 ? Long.MAX_VALUE : AbsoluteExpiry.toTtlMs(ttlMs(key), wallClockMs);
    }

    private boolean canSkipReadingKey(byte[] key) {
        Key mapKey = validateKeyAndShard(key);
        return maySpeculate && !fetched.containsKey(mapKey) && !changes.containsKey(mapKey);
    }

    /**
     * Buffers a write of the key.
     *
     * @param ttlMs the new TTL, 0 for no expiry, or {@link Txn#KEEP_TTL}
     */
    void put(byte[] key, byte[] value, long ttlMs) {
        if (ttlMs == Txn.KEEP_TTL && !canSkipReadingKey(key)) {
            // Force a read of the key's TTL: a key that is known to have no TTL can be written with a CAS, which is
            // cheaper than a transaction.
            ttlMs(key);
        }
        chargeCpuBudget(value.length);
        BufferedWrite change = setValue(key, value);
        change.ttlMs = ttlMs == Txn.KEEP_TTL ? change.ttlMs : ttlMs;
    }

    void delete(byte[] key) {
        setValue(key, null).ttlMs = 0;
    }

    private BufferedWrite setValue(byte[] key, byte @Nullable [] value) {
        BufferedWrite change = bufferedWriteFor(key);
        if (change.increment != null) {
            // Force a read of the key: this write would replace a buffered increment, whose result is still needed for
            // its reply.
            readFetchedKey(key);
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
    void setTtl(byte[] key, long ttlMs) {
        bufferedWriteFor(key).ttlMs = ttlMs;
    }

    /**
     * Delegates an increment to the shard without reading the key. The shard's response carries only one sum, so this
     * works once per transaction. Returns null if the caller must read the value and add to it instead.
     */
    @Nullable
    Reply tryIncrementOnShard(byte[] key, long delta) {
        if (incrementReply != null || !canSkipReadingKey(key)) {
            return null;
        }
        bufferedWriteFor(key).increment = delta;
        incrementReply = new IncrementReply();
        return incrementReply;
    }

    private BufferedWrite bufferedWriteFor(byte[] key) {
        BufferedWrite change = changes.computeIfAbsent(validateKeyAndShard(key), none -> new BufferedWrite());
        checkKeyCount(changes.size());
        return change;
    }

    private FetchedKey readFetchedKey(byte[] key) {
        Key mapKey = validateKeyAndShard(key);
        FetchedKey entry = fetched.get(mapKey);
        if (entry == null) {
            missingKeys.add(mapKey);
            throw new AttemptAbortedException();
        }
        readKeys.add(mapKey);
        return entry;
    }

    private Key validateKeyAndShard(byte[] key) {
        if (key != firstKey) {
            String problem = Limits.validateKey(key);
            if (problem != null) {
                throw reject("ERR " + problem);
            }
            firstKey = firstKey == null ? key : firstKey;
            String crossShardError = Txn.findCrossShardError(List.of(firstKey, key), shardCount);
            if (crossShardError != null) {
                throw reject("CROSSSLOT " + crossShardError);
            }
        }
        return new Key(key);
    }

    /**
     * Charges CPU work against the limit of this transaction attempt. Work is measured as the number of bytes that
     * could be copied in the same time.
     */
    void chargeCpuBudget(int bytes) {
        workBytes += bytes;
        if (workBytes > MAX_WORK_BYTES) {
            throw reject(
                    "ERR the commands of one transaction can handle 64 MiB of values at most: nothing was written");
        }
    }

    private void checkKeyCount(int keyCount) {
        if (keyCount > Limits.MAX_TXN_STEPS) {
            throw reject(TOO_MANY_KEYS_ERROR);
        }
    }

    /** Returns the error with which the transaction was rejected, or null if it was not rejected. */
    @Nullable
    Reply rejectionError() {
        return rejection;
    }

    Set<Key> keysToFetch() {
        return missingKeys;
    }

    /**
     * Returns true if the replies are valid without a commit, because nothing is written and everything they report was
     * observed at a single point in time.
     */
    boolean canSkipCommit() {
        boolean isConsistent =
                failedAssumption >= 0 || assumptions.isEmpty() && absenceChecks.isEmpty() && readKeys.size() <= 1;
        return isConsistent && changes.isEmpty() && messages.isEmpty();
    }

    /**
     * Returns a new attempt for the same commands, after the shard has rejected a condition that was assumed to hold
     * without reading its key. The new attempt treats the condition at {@code index} as false and all earlier ones as
     * true.
     */
    OptimisticTxn newAttemptAfterFailedAssumption(int index) {
        OptimisticTxn next = new OptimisticTxn(fetched, shardCount, wallClockMs, true);
        next.failedAssumption = index;
        return next;
    }

    boolean hasFailedAssumption() {
        return failedAssumption >= 0;
    }

    /**
     * Builds the transaction to commit. It is guarded by the conditions that were assumed to hold without a read,
     * followed by version checks for the keys that were read.
     */
    Txn buildTxn() {
        List<Condition> conditions = new ArrayList<>(assumptions);
        readKeys.forEach(mapKey -> conditions.add(absenceChecks.getOrDefault(
                mapKey, Condition.version(mapKey.bytes(), fetched.get(mapKey).version()))));
        List<Write> writes = new ArrayList<>();
        changes.forEach((mapKey, change) -> appendWrites(mapKey, change, writes));
        writes.addAll(messages);
        return new Txn(conditions, writes);
    }

    private void appendWrites(Key mapKey, BufferedWrite change, List<Write> writes) {
        byte[] key = mapKey.bytes();
        if (change.hasValue) {
            boolean hasNoTtl = readKeys.contains(mapKey) && fetched.get(mapKey).ttlMs() == 0;
            long ttlMs = change.ttlMs == Txn.KEEP_TTL && hasNoTtl ? 0 : change.ttlMs;
            writes.add(change.value == null ? Write.delete(key) : Write.put(key, change.value, ttlMs));
            return;
        }
        if (change.increment != null) {
            writes.add(Write.incr(key, change.increment));
        }
        if (change.ttlMs != Txn.KEEP_TTL) {
            writes.add(Write.expire(key, change.ttlMs));
        }
    }

    void onCommitted(long lastSum) {
        if (incrementReply != null) {
            incrementReply.number = lastSum;
        }
    }
}
