package kvctl.protocol;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * An atomic, conditional transaction on keys of one shard. If all conditions hold, all writes are applied in order, as
 * one Raft log entry and with one version; otherwise nothing is written. Keys with the same <code>{tag}</code> are in
 * the same shard.
 *
 * <pre>{@code
 * Txn.when(Condition.absent("lock")).then(Write.put("lock", "ann", Duration.ofSeconds(30)))
 * }</pre>
 *
 * <p>Strings are encoded as UTF-8. Arrays are not copied; as long as they are not modified, a transaction, a condition
 * and a write are immutable and thread-safe.
 *
 * @param conditions the conditions that must all hold
 * @param writes the writes, in the order in which they are applied
 */
public record Txn(List<Condition> conditions, List<Write> writes) {
    /** A special TTL for a put that leaves the key's current TTL unchanged. */
    public static final long KEEP_TTL = -1;

    /**
     * The error message for an increment of a value that is not a canonical integer, such as {@code abc}, {@code 1.5}
     * or {@code 007}.
     */
    public static final String NO_INTEGER = "The value is not an integer, so nothing was written.";

    /** The error message for an increment whose result overflows 64 bits. */
    public static final String OVERFLOW = "The sum does not fit into 64 bits, so nothing was written.";

    private static final byte[] EMPTY_BYTES = new byte[0];

    /** The maximum encoded size of a condition or write, excluding its key and value. */
    private static final int STEP_OVERHEAD_BYTES = 20;

    private static final Test[] TESTS = Test.values();
    private static final Action[] ACTIONS = Action.values();

    /** Creates a transaction from copies of the two lists. */
    public Txn {
        conditions = List.copyOf(conditions);
        writes = List.copyOf(writes);
    }

    /**
     * The comparison that a condition performs. The ordinals are stored in logs on disk, so never reorder the
     * constants, and add new ones at the end.
     */
    public enum Test {
        /** The condition holds if the key has the given version, where version 0 means that the key does not exist. */
        VERSION_IS,
        /** The condition holds if the key does not have the given version. */
        VERSION_IS_NOT,
        /** The condition holds if the key exists and has the given value. */
        VALUE_IS,
        /** The condition holds if the key does not have the given value, or does not exist. */
        VALUE_IS_NOT,
        /**
         * The condition holds if the key exists and its remaining TTL is less than the given number of milliseconds. A
         * key without a TTL counts as having {@link Long#MAX_VALUE}.
         */
        TTL_BELOW,
        /**
         * The condition holds if the key exists and its remaining TTL is greater than the given number of milliseconds.
         */
        TTL_ABOVE,
        /**
         * The condition holds if the key has not existed at any time since its shard had the given version. It is
         * internal to Redis transactions. The leader checks it and never stores it in the log; if it does not hold, the
         * transaction is rejected with {@link RefusalFact#KEY_MAY_HAVE_EXISTED}.
         */
        @Internal
        ABSENT_SINCE
    }

    /**
     * A precondition on one key, which is evaluated before any write of the transaction.
     *
     * @param test the comparison
     * @param key the key to examine
     * @param number the version or the TTL in milliseconds to compare with; 0 for other comparisons
     * @param value the value to compare with; empty for other comparisons
     */
    public record Condition(Test test, byte[] key, long number, byte[] value) {
        /** Rejects a null key or value. */
        public Condition {
            Objects.requireNonNull(key, "The key must not be null.");
            Objects.requireNonNull(value, "The value must not be null.");
        }

        /** Creates a condition that holds if the key has the given version, where 0 means that it does not exist. */
        public static Condition version(byte[] key, long version) {
            return new Condition(Test.VERSION_IS, key, version, EMPTY_BYTES);
        }

        /** Creates a condition that holds if the key has the given version, where 0 means that it does not exist. */
        public static Condition version(String key, long version) {
            return version(utf8(key), version);
        }

        /** Creates a condition that holds if the key does not exist. */
        public static Condition absent(byte[] key) {
            return version(key, 0);
        }

        /** Creates a condition that holds if the key does not exist. */
        public static Condition absent(String key) {
            return absent(utf8(key));
        }

        /** Creates a condition that holds if the key exists. */
        public static Condition exists(byte[] key) {
            return new Condition(Test.VERSION_IS_NOT, key, 0, EMPTY_BYTES);
        }

        /** Creates a condition that holds if the key exists. */
        public static Condition exists(String key) {
            return exists(utf8(key));
        }

        /** Creates a condition that holds if the key exists and has the given value. */
        public static Condition value(byte[] key, byte[] value) {
            return new Condition(Test.VALUE_IS, key, 0, value);
        }

        /** Creates a condition that holds if the key exists and has the given value. */
        public static Condition value(String key, String value) {
            return value(utf8(key), utf8(value));
        }

        /** Creates a condition that holds if the key has a different value or does not exist. */
        public static Condition valueIsNot(byte[] key, byte[] value) {
            return new Condition(Test.VALUE_IS_NOT, key, 0, value);
        }

        /** Creates a condition that holds if the key has a different value or does not exist. */
        public static Condition valueIsNot(String key, String value) {
            return valueIsNot(utf8(key), utf8(value));
        }

        /** Creates a condition that holds if the key exists and expires in less than {@code ms} milliseconds. */
        public static Condition ttlBelow(byte[] key, long ms) {
            return new Condition(Test.TTL_BELOW, key, ms, EMPTY_BYTES);
        }

        /** Creates a condition that holds if the key exists and expires in less than {@code ttl}. */
        public static Condition ttlBelow(byte[] key, Duration ttl) {
            return ttlBelow(key, toMillis(ttl));
        }

        /** Creates a condition that holds if the key exists and expires in less than {@code ttl}. */
        public static Condition ttlBelow(String key, Duration ttl) {
            return ttlBelow(utf8(key), ttl);
        }

        /** Creates a condition that holds if the key exists and has no TTL or more than {@code ms} ms left. */
        public static Condition ttlAbove(byte[] key, long ms) {
            return new Condition(Test.TTL_ABOVE, key, ms, EMPTY_BYTES);
        }

        /** Creates a condition that holds if the key exists and has no TTL or more than {@code ttl} left. */
        public static Condition ttlAbove(byte[] key, Duration ttl) {
            return ttlAbove(key, toMillis(ttl));
        }

        /** Creates a condition that holds if the key exists and has no TTL or more than {@code ttl} left. */
        public static Condition ttlAbove(String key, Duration ttl) {
            return ttlAbove(utf8(key), ttl);
        }

        /** Creates a condition that holds if the key exists and has a TTL. */
        public static Condition hasTtl(byte[] key) {
            return ttlBelow(key, Long.MAX_VALUE);
        }

        /** Creates a condition that holds if the key exists and has a TTL. */
        public static Condition hasTtl(String key) {
            return hasTtl(utf8(key));
        }

        /** Creates a condition that holds if the key exists and has no TTL. */
        public static Condition hasNoTtl(byte[] key) {
            return ttlAbove(key, Long.MAX_VALUE - 1);
        }

        /** Creates a condition that holds if the key exists and has no TTL. */
        public static Condition hasNoTtl(String key) {
            return hasNoTtl(utf8(key));
        }

        @Override
        public String toString() {
            return "Condition[test=" + test + ", key=" + ByteArrayFormat.format(key) + ", number=" + number + ", value="
                    + ByteArrayFormat.format(value) + "]";
        }
    }

    /**
     * The type of a write in a transaction. The ordinals are stored in logs on disk, so never reorder the constants,
     * and add new ones at the end.
     */
    public enum Action {
        /**
         * Sets the key's value and its TTL in milliseconds. A TTL of 0 means no expiry, and {@link #KEEP_TTL} retains
         * the current TTL.
         */
        PUT,
        /** Appends to the key's value. The TTL is unchanged. */
        APPEND,
        /** Deletes the key if it exists. */
        DELETE,
        /**
         * Increments the key's value, which must be a decimal 64-bit integer, by the write's number. A missing key
         * counts as 0. The TTL is unchanged.
         */
        INCR,
        /** Sets the TTL of an existing key in milliseconds. A TTL of 0 removes the expiry. */
        EXPIRE,
        /** Publishes the value to message watchers, using the key as the channel. Nothing is stored. */
        PUBLISH
    }

    /**
     * A write to one key, which sees the effects of the earlier writes in the transaction.
     *
     * @param action the type of the write
     * @param key the key, or the channel of a message
     * @param value the value, or empty if the action takes none
     * @param number the TTL or the increment, depending on the action; otherwise 0
     */
    public record Write(Action action, byte[] key, byte[] value, long number) {
        /** Rejects a null key or value. */
        public Write {
            Objects.requireNonNull(key, "The key must not be null.");
            Objects.requireNonNull(value, "The value must not be null.");
        }

        /** Creates a write that sets the value of a key and removes any TTL. */
        public static Write put(byte[] key, byte[] value) {
            return put(key, value, 0);
        }

        /** Creates a write that sets the value of a key and removes any TTL. */
        public static Write put(String key, String value) {
            return put(utf8(key), utf8(value));
        }

        /**
         * Creates a write that sets the value and the TTL of a key.
         *
         * @param ttlMs the TTL in milliseconds, 0 for no expiry, or {@link Txn#KEEP_TTL}
         */
        public static Write put(byte[] key, byte[] value, long ttlMs) {
            return new Write(Action.PUT, key, value, ttlMs);
        }

        /**
         * Creates a write that sets the value and the TTL of a key.
         *
         * @throws IllegalArgumentException if the TTL is less than 1 ms
         */
        public static Write put(byte[] key, byte[] value, Duration ttl) {
            return put(key, value, toPositiveMillis(ttl));
        }

        /**
         * Creates a write that sets the value and the TTL of a key.
         *
         * @throws IllegalArgumentException if the TTL is less than 1 ms
         */
        public static Write put(String key, String value, Duration ttl) {
            return put(utf8(key), utf8(value), ttl);
        }

        /** Creates a write that appends to the value of a key. A missing key is created, and a TTL is kept. */
        public static Write append(byte[] key, byte[] value) {
            return new Write(Action.APPEND, key, value, 0);
        }

        /** Creates a write that appends to the value of a key. A missing key is created, and a TTL is kept. */
        public static Write append(String key, String value) {
            return append(utf8(key), utf8(value));
        }

        /** Creates a write that deletes a key if it exists. */
        public static Write delete(byte[] key) {
            return new Write(Action.DELETE, key, EMPTY_BYTES, 0);
        }

        /** Creates a write that deletes a key if it exists. */
        public static Write delete(String key) {
            return delete(utf8(key));
        }

        /** Creates a write that adds to the decimal integer stored at a key. A missing key counts as 0. */
        public static Write incr(byte[] key, long delta) {
            return new Write(Action.INCR, key, EMPTY_BYTES, delta);
        }

        /** Creates a write that adds to the decimal integer stored at a key. A missing key counts as 0. */
        public static Write incr(String key, long delta) {
            return incr(utf8(key), delta);
        }

        /** Creates a write that sets the TTL of a key in milliseconds, if it exists. Zero removes the TTL. */
        public static Write expire(byte[] key, long ttlMs) {
            return new Write(Action.EXPIRE, key, EMPTY_BYTES, ttlMs);
        }

        /**
         * Creates a write that sets the TTL of a key if it exists.
         *
         * @throws IllegalArgumentException if the TTL is less than 1 ms
         */
        public static Write expire(byte[] key, Duration ttl) {
            return expire(key, toPositiveMillis(ttl));
        }

        /**
         * Creates a write that sets the TTL of a key if it exists.
         *
         * @throws IllegalArgumentException if the TTL is less than 1 ms
         */
        public static Write expire(String key, Duration ttl) {
            return expire(utf8(key), ttl);
        }

        /** Creates a write that removes the TTL of a key if it exists. */
        public static Write persist(byte[] key) {
            return expire(key, 0);
        }

        /** Creates a write that removes the TTL of a key if it exists. */
        public static Write persist(String key) {
            return persist(utf8(key));
        }

        /** Creates a write that publishes a message on a pub/sub channel. Nothing is stored. */
        public static Write publish(byte[] channel, byte[] message) {
            return new Write(Action.PUBLISH, channel, message, 0);
        }

        /** Creates a write that publishes a message on a pub/sub channel. Nothing is stored. */
        public static Write publish(String channel, String message) {
            return publish(utf8(channel), utf8(message));
        }

        @Override
        public String toString() {
            return "Write[action=" + action + ", key=" + ByteArrayFormat.format(key) + ", value="
                    + ByteArrayFormat.format(value) + ", number=" + number + "]";
        }
    }

    /** Encodes a key or value. Null is passed on to the constructor, whose exception names the argument. */
    private static byte[] utf8(String text) {
        return text == null ? null : Utf8.encode(text, "key or value");
    }

    /** Converts a TTL to milliseconds without overflowing. It rounds up, because a key must never expire early. */
    private static long toMillis(Duration ttl) {
        long ttlMs = TimeUnit.MILLISECONDS.convert(ttl);
        return ttl.isNegative() || ttlMs == Long.MAX_VALUE || ttl.getNano() % 1_000_000 == 0 ? ttlMs : ttlMs + 1;
    }

    /** Converts the TTL of a write, in which 0 and -1 would mean "no expiry" and {@link #KEEP_TTL}. */
    private static long toPositiveMillis(Duration ttl) {
        if (TimeUnit.MILLISECONDS.convert(ttl) < 1) {
            throw new IllegalArgumentException("The TTL must be at least 1 ms, not " + ttl + ".");
        }
        return toMillis(ttl);
    }

    /** Creates a transaction with the given writes and no conditions. */
    public static Txn of(Write... writes) {
        return new Txn(List.of(), List.of(writes));
    }

    /** Creates a transaction with the given conditions and no writes. Use {@link #then} to add writes. */
    public static Txn when(Condition... conditions) {
        return new Txn(List.of(conditions), List.of());
    }

    /** Returns a copy of this transaction with the given writes appended. */
    public Txn then(Write... extraWrites) {
        List<Write> all = new ArrayList<>(writes);
        all.addAll(List.of(extraWrites));
        return new Txn(conditions, all);
    }

    /** Returns the keys of the conditions followed by the keys of the writes. The list may contain duplicates. */
    public List<byte[]> keys() {
        List<byte[]> keys = new ArrayList<>(conditions.size() + writes.size());
        conditions.forEach(condition -> keys.add(condition.key()));
        writes.forEach(write -> keys.add(write.key()));
        return keys;
    }

    /** Returns whether any condition is of the type {@link Test#ABSENT_SINCE}. */
    @Internal
    public boolean hasAbsentSinceCondition() {
        for (Condition condition : conditions) {
            if (condition.test() == Test.ABSENT_SINCE) {
                return true;
            }
        }
        return false;
    }

    /** Returns a copy in which each {@link Test#ABSENT_SINCE} condition only requires that its key does not exist. */
    @Internal
    public Txn withoutAbsentSinceConditions() {
        List<Condition> plain = new ArrayList<>();
        for (Condition condition : conditions) {
            plain.add(condition.test() == Test.ABSENT_SINCE ? Condition.absent(condition.key()) : condition);
        }
        return new Txn(plain, writes);
    }

    /** Returns whether the transaction involves a single key, and only sets or removes its TTL. */
    public boolean isTtlUpdate() {
        return !writes.isEmpty()
                && writes.stream().allMatch(write -> write.action() == Action.EXPIRE)
                && keys().stream().allMatch(key -> Arrays.equals(key, firstKey()));
    }

    /**
     * Returns the key that determines which shard the transaction is routed to, or an empty array if the transaction is
     * empty.
     */
    public byte[] firstKey() {
        if (!conditions.isEmpty()) {
            return conditions.get(0).key();
        }
        return writes.isEmpty() ? EMPTY_BYTES : writes.get(0).key();
    }

    /** Returns an upper bound on the transaction's encoded size in the Raft log. */
    public long bytes() {
        long bytes = 0;
        for (Condition condition : conditions) {
            bytes += STEP_OVERHEAD_BYTES + condition.key().length + condition.value().length;
        }
        for (Write write : writes) {
            bytes += STEP_OVERHEAD_BYTES + write.key().length + write.value().length;
        }
        return bytes;
    }

    /**
     * Validates the transaction against the protocol limits. Returns the error as a sentence, or null if the
     * transaction is valid.
     */
    public @Nullable String problem() {
        int stepCount = Math.max(conditions.size(), writes.size());
        if (stepCount == 0 || stepCount > Limits.MAX_TXN_STEPS) {
            return "A transaction must have 1 to " + Limits.MAX_TXN_STEPS + " conditions or writes, not " + stepCount
                    + ".";
        }
        for (Condition condition : conditions) {
            String problem = Limits.validateWrite(condition.key(), condition.value());
            if (problem != null || condition.number() < 0) {
                return problem == null ? "A version or a TTL cannot be negative." : problem;
            }
        }
        for (Write write : writes) {
            String problem = Limits.validateWrite(write.key(), write.value());
            boolean keepsTtl = write.action() == Action.PUT && write.number() == KEEP_TTL;
            if (problem == null && write.action() != Action.INCR && !keepsTtl && !AbsoluteExpiry.isUsedBy(write)) {
                problem = Limits.validateTtl(write.number());
            }
            if (problem != null) {
                return problem;
            }
        }
        return bytes() <= Limits.MAX_ENTRY_BYTES
                ? null
                : "Transaction is " + ByteSizeFormat.formatRoundedUp(bytes()) + "; limit is "
                        + ByteSizeFormat.format(Limits.MAX_ENTRY_BYTES) + ".";
    }

    /**
     * Checks that all keys are in the same shard of a cluster with {@code shardCount} shards, as a transaction
     * requires. Returns the error as a sentence, or null if they are.
     */
    public static @Nullable String findCrossShardError(List<byte[]> keys, int shardCount) {
        int firstShard = keys.size() < 2 ? 0 : Shards.forKey(keys.get(0), shardCount);
        for (int i = 1; i < keys.size(); i++) {
            int shard = Shards.forKey(keys.get(i), shardCount);
            if (shard != firstShard) {
                return String.format(
                        Locale.ROOT,
                        "Key '%s' is in shard %d and '%s' in shard %d, but a transaction stays within one shard. Give the"
                                + " keys the same {tag}, as in {user1}:name and {user1}:age.",
                        toPrintableKey(keys.get(0)),
                        firstShard,
                        toPrintableKey(keys.get(i)),
                        shard);
            }
        }
        return null;
    }

    /**
     * Formats a key for an error message. Control characters are replaced, because the message may be written to a
     * terminal or a line-based protocol.
     */
    private static String toPrintableKey(byte[] key) {
        return new String(key, StandardCharsets.UTF_8).replaceAll("\\p{C}", "?");
    }

    /**
     * Parses a value as a 64-bit integer, or returns null if it is not one. As in Redis, only the canonical form is
     * accepted, so {@code 007} and {@code +7} are not integers.
     */
    public static @Nullable Long integer(byte[] value) {
        if (value.length > 20) {
            return null;
        }
        String text = new String(value, StandardCharsets.ISO_8859_1);
        try {
            long number = Long.parseLong(text);
            return Long.toString(number).equals(text) ? number : null;
        } catch (NumberFormatException e) {
            return null;
        }
    }

    /**
     * Encodes the transaction in the format that is used both on the wire and in the log: the list of conditions and
     * then the list of writes, each item with its components in declaration order.
     */
    public void write(BytesWriter out) {
        out.varint(conditions.size());
        for (Condition condition : conditions) {
            out.u8(condition.test().ordinal());
            out.bytes(condition.key());
            out.varint(condition.number());
            out.bytes(condition.value());
        }
        out.varint(writes.size());
        for (Write write : writes) {
            out.u8(write.action().ordinal());
            out.bytes(write.key());
            out.bytes(write.value());
            out.varint(write.number());
        }
    }

    /**
     * Decodes a transaction that was encoded by {@link #write}.
     *
     * @throws ProtocolException if the bytes are not a valid transaction
     */
    public static Txn read(BytesReader in) throws ProtocolException {
        return new Txn(
                in.readList(4, Limits.MAX_TXN_STEPS, Txn::decodeCondition),
                in.readList(4, Limits.MAX_TXN_STEPS, Txn::decodeWriteOperation));
    }

    private static Condition decodeCondition(BytesReader in) throws ProtocolException {
        return new Condition(TESTS[in.varint(TESTS.length - 1)], in.bytes(), in.varint(), in.bytes());
    }

    private static Write decodeWriteOperation(BytesReader in) throws ProtocolException {
        return new Write(ACTIONS[in.varint(ACTIONS.length - 1)], in.bytes(), in.bytes(), in.varint());
    }
}
