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
 * Keys of one shard as some commands leave them, before anything is written. A draft is one attempt of a {@link OptimisticTxnRunner}: it
 * never waits. A command that needs a key which was not fetched ends the attempt with
 * {@link Stop}, and the next draft has that key.
 *
 * <p>A draft may guess instead of reading: it assumes that a test holds and makes the test a condition of its transaction, and
 * it leaves one sum to the shard. So most commands take one entry of the log and no read.
 */
public final class OptimisticTxn {
    static final String TOO_MANY =
            "ERR a transaction can have " + Limits.TXN_STEPS_MAX + " keys at most: nothing was written";

    /** Bytes of all values that the commands of a draft make or return: the event loop copies them (HAZARDS A1). */
    private static final long WORK_MAX_BYTES = 16L * Limits.VALUE_MAX_BYTES;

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

    /** The place of the guess that the shard has found wrong, after those before it were right; negative: none. */
    private int wrongGuess = -1;

    private Sum sum;

    /**
     * A key as it was read.
     *
     * @param value null: there is no such key
     * @param ttlMs 0: it has no end
     */
    record Found(byte[] value, long version, long ttlMs) {}

    /** All that the commands did to one key, which becomes one write. */
    private static final class Change {
        boolean hasValue;

        /** Null with {@link #hasValue}: the key is deleted. */
        byte[] value;

        long ttlMs = Txn.KEEP_TTL;

        /** The shard adds this to the value; null: nothing. */
        Long added;
    }

    /** The reply to an increment that the shard carries out. It has its number once the transaction is committed. */
    private static final class Sum implements Reply {
        long number;

        @Override
        public void to(RespWriter out) {
            out.number(number);
        }
    }

    /** The end of an attempt: the draft lacks a key, or is refused. It knows which, so catching this hides nothing. */
    public static final class Stop extends RuntimeException {
        private static final long serialVersionUID = 1;

        private Stop() {
            super(null, null, false, false);
        }
    }

    /** @param dateMs the wall clock, by which dates become durations */
    OptimisticTxn(Map<Key, Found> fetched, int shards, long dateMs, boolean mayGuess) {
        this.fetched = fetched;
        this.shards = shards;
        this.dateMs = dateMs;
        this.mayGuess = mayGuess;
    }

    /** True if a draft can run the command. */
    public static boolean runs(RedisCommand verb) {
        return KeyCommands.has(verb);
    }

    /**
     * Runs a command whose number of words is right. A wrong one gets an error and changes nothing.
     *
     * @throws Stop if the attempt is over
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
     * Has these keys fetched together, where one attempt for each would take longer. Only those that a command then reads
     * become conditions.
     *
     * @throws Stop unless all are here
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

    /** Sends a message with the writes. Its channel counts as a key of the shard. */
    public void publish(byte[] channel, byte[] message) {
        name(channel);
        spend(message.length);
        messages.add(Write.publish(channel, message));
        limit(messages.size());
    }

    /** Ends the whole with this error, and nothing is written. The caller throws what it returns. */
    public Stop refuse(String message) {
        refusal = refusal == null ? Reply.error(message) : refusal;
        return new Stop();
    }

    public boolean isRefused() {
        return refusal != null;
    }

    /**
     * True if the keys have these versions; 0: the key does not exist. It is asked before any command.
     *
     * @throws Stop if the attempt is over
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

    /** Null: there is no such key. */
    byte[] value(byte[] key) {
        Change change = changes.get(name(key));
        return change != null && change.hasValue ? change.value : found(key).value();
    }

    /** 0: the key has no end, or does not exist. */
    long ttlMs(byte[] key) {
        Change change = changes.get(name(key));
        return change != null && change.ttlMs != Txn.KEEP_TTL
                ? change.ttlMs
                : found(key).ttlMs();
    }

    /** Returns true if a command of this draft has set or removed the key's TTL. */
    boolean hasSetTtl(byte[] key) {
        Change change = changes.get(name(key));
        return change != null && change.ttlMs != Txn.KEEP_TTL;
    }

    boolean exists(byte[] key) {
        Change change = changes.get(name(key));
        return change == null ? found(key).value() != null : !change.hasValue || change.value != null;
    }

    /** Tests a key for a command that writes if the test holds. */
    boolean holds(Condition test) {
        byte[] key = test.key();
        int most = wrongGuess < 0 ? Limits.TXN_STEPS_MAX : wrongGuess + 1;
        if (mayLeaveToShard(key) && guesses.size() < most) {
            guesses.add(test);
            return guesses.size() - 1 != wrongGuess;
        }
        Change change = changes.get(name(key));
        boolean onlyAdded = change != null && change.added != null && change.ttlMs == Txn.KEEP_TTL;
        if (onlyAdded
                && test.test() == Txn.Test.TTL_ABOVE
                && test.number() == Condition.hasNoTtl(key).number()) {
            guesses.add(
                    Condition.hasTtl(key)); // INCR and EXPIRE NX are a rate limit, whose counter mostly has its end.
            return false;
        }
        return switch (test.test()) {
            case VERSION_IS -> test.number() == 0 ? !exists(key) : found(key).version() == test.number();
            case VERSION_IS_NOT -> exists(key); // Commands ask this of version 0 only.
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

    /** @param ttlMs 0: the key has no end; or {@link Txn#KEEP_TTL} */
    void put(byte[] key, byte[] value, long ttlMs) {
        if (ttlMs == Txn.KEEP_TTL && !mayLeaveToShard(key)) {
            ttlMs(key); // A key that is known to have no end can be written by a cas, which older nodes know too.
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
            found(key); // The sum would be lost with the write that makes it.
        }
        change.hasValue = true;
        change.value = value;
        return change;
    }

    /** @param ttlMs of a key that exists; 0 takes its end away */
    void expire(byte[] key, long ttlMs) {
        change(key).ttlMs = ttlMs;
    }

    /** Leaves an increment to the shard, whose answer tells one sum. Null: the caller has to read and add. */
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
            String problem = Limits.keyProblem(key);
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

    /** Counts work, as the bytes that could be copied in its time. */
    void spend(int bytes) {
        workBytes += bytes;
        if (workBytes > WORK_MAX_BYTES) {
            throw refuse(
                    "ERR the commands of one transaction can handle 64 MiB of values at most: nothing was written");
        }
    }

    private void limit(int keys) {
        if (keys > Limits.TXN_STEPS_MAX) {
            throw refuse(TOO_MANY);
        }
    }

    /** Null: the draft is not refused. */
    Reply refusal() {
        return refusal;
    }

    Set<Key> lacking() {
        return lacking;
    }

    /** True if the replies need no transaction: nothing is written, and all that they say was seen at one moment. */
    boolean isSettled() {
        boolean oneMoment = wrongGuess >= 0 || guesses.isEmpty() && read.size() <= 1;
        return oneMoment && changes.isEmpty() && messages.isEmpty();
    }

    /** A draft for the same commands, which knows that the guess at this place was the first wrong one. */
    OptimisticTxn corrected(int place) {
        OptimisticTxn next = new OptimisticTxn(fetched, shards, dateMs, true);
        next.wrongGuess = place;
        return next;
    }

    boolean isCorrected() {
        return wrongGuess >= 0;
    }

    /** The guesses and the versions that were read as conditions, then the writes. */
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
